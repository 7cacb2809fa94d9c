# SPDX-License-Identifier: BSD-3-Clause
# Run by cmake --install. Installs the headers of cmake/public_headers, those that they include, and the .proto file of each
# generated one. Their includes of each other become relative paths. The compiler looks next to the including file first, so a
# program's own "actors/errors.hpp" cannot take the place of ours.
# Variables: quorate_source_dir, quorate_binary_dir.
cmake_policy(VERSION 4.4)
set(staging "${quorate_binary_dir}/installed_headers")
set(destination "${CMAKE_INSTALL_PREFIX}/include/quorate")
file(LOCK "${staging}.lock")

# Writes <text> to <staging>/<header> with relative includes, and keeps the time of a file that does not change.
function(quorate_stage_header header text)
  cmake_path(GET header PARENT_PATH folder)
  string(REGEX REPLACE "[^/]+" ".." top "${folder}")
  string(REGEX REPLACE "\n#include \"${folder}/([^/\"]+)\"" "\n#include \"\\1\"" text "${text}")
  string(REGEX REPLACE "\n#include \"(${folders})/" "\n#include \"${top}/\\1/" text "${text}")
  set(before "")
  if(EXISTS "${staging}/${header}")
    file(READ "${staging}/${header}" before)
  endif()
  if(NOT text STREQUAL before)
    file(WRITE "${staging}/${header}" "${text}")
  endif()
endfunction()

set(folders "quorate|actors|protocols|balancers|sync|runtime|tests")
file(STRINGS "${quorate_source_dir}/cmake/public_headers" pending REGEX "^[a-z]")
set(found ${pending})
while(pending)
  list(POP_BACK pending header)
  cmake_path(GET header PARENT_PATH parent)
  if(header MATCHES "^(.*)[.]pb[.]h$")
    file(INSTALL "${quorate_source_dir}/${CMAKE_MATCH_1}.proto" DESTINATION "${destination}/${parent}" TYPE FILE)
    file(READ "${quorate_binary_dir}/generated/${header}" text)
  else()
    file(READ "${quorate_source_dir}/${header}" text)
  endif()
  quorate_stage_header("${header}" "${text}")
  file(INSTALL "${staging}/${header}" DESTINATION "${destination}/${parent}" TYPE FILE)

  string(REGEX MATCHALL "\n#include \"(${folders})/[^\"]+" included "${text}")
  list(TRANSFORM included REPLACE "^[^\"]*\"" "")
  list(REMOVE_ITEM included ${found})
  list(APPEND found ${included})
  list(APPEND pending ${included})
endwhile()
file(LOCK "${staging}.lock" RELEASE)
