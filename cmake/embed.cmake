# SPDX-License-Identifier: BSD-3-Clause
# Run as a script: writes OUT, a C++ file that holds the console's files in FOLDER and its libraries in LIBRARIES
# (runtime/server/console_files.hpp). Without the libraries it holds only a page that says so.
if(EXISTS "${LIBRARIES}/preact-htm.js")
  file(GLOB files "${FOLDER}/*" "${LIBRARIES}/*")
  list(FILTER files EXCLUDE REGEX "/(missing\\.html|package(-lock)?\\.json|node_modules)$")
else()
  message(WARNING "Building without the web console: Preact, htm and uPlot are not in ${LIBRARIES}. "
    "Run `cmake/setup.sh --console`, which needs npm, and build again.")
  set(files "${FOLDER}/missing.html")
endif()
list(SORT files)
set(rows "")
foreach(file IN LISTS files)
  get_filename_component(name "${file}" NAME)
  string(REPLACE "missing.html" "index.html" name "${name}")
  get_filename_component(extension "${file}" LAST_EXT)
  if(extension STREQUAL ".html")
    set(type "text/html; charset=utf-8")
  elseif(extension STREQUAL ".css")
    set(type "text/css; charset=utf-8")
  elseif(extension STREQUAL ".js")
    set(type "text/javascript; charset=utf-8")
  elseif(extension STREQUAL ".svg")
    set(type "image/svg+xml")
  else()
    set(type "text/plain; charset=utf-8")
  endif()
  file(READ "${file}" bytes HEX)
  string(LENGTH "${bytes}" digits)
  math(EXPR size "${digits} / 2")
  string(REGEX REPLACE "([0-9a-f][0-9a-f])" "\\\\x\\1" bytes "${bytes}")
  string(APPEND rows "    {\"${name}\", {std::string_view{\"${bytes}\", ${size}}, \"${type}\"}},\n")
endforeach()
file(WRITE "${OUT}" "#include \"runtime/ports/gateway/web_file.hpp\"

#include <optional>
#include <utility>

namespace quorate {

namespace {

constexpr std::pair<std::string_view, web_file> console_files[] = {
${rows}};

}  // namespace

std::optional<web_file> console_file(std::string_view name) {
  for (const auto& [known, file] : console_files)
    if (known == (name.empty() ? \"index.html\" : name))
      return file;
  return std::nullopt;
}

}  // namespace quorate
")
