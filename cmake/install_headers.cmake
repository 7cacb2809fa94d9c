# SPDX-License-Identifier: BSD-3-Clause
# Run by cmake --install. Installs the headers with their includes of each other rewritten to relative paths. The compiler
# looks next to the including file first, so a program's own "actors/errors.hpp" cannot take the place of ours.
# Variables: quorate_source_dir, quorate_binary_dir, quorate_header_folders.
cmake_policy(VERSION 3.25)
set(staging "${quorate_binary_dir}/installed_headers")
file(LOCK "${staging}.lock")
list(JOIN quorate_header_folders "|" folders)

# Writes <root>/<header> to <staging>/<header>, and keeps the time of a file that does not change.
function(quorate_stage_header root header)
  file(READ "${root}/${header}" text)
  cmake_path(GET header PARENT_PATH folder)
  string(REGEX REPLACE "[^/]+" ".." top "${folder}")
  if(header MATCHES "^overlay/")
    string(REGEX REPLACE "#include_next <([^>]+)>" "#include \"${top}/\\1\"" text "${text}")
    string(REGEX MATCHALL "#include <(${folders})/[^>]+>" lines "${text}")
    foreach(line IN LISTS lines)
      string(REGEX REPLACE ".*<(.*)>" "\\1" path "${line}")
      if(EXISTS "${root}/overlay/${path}")
        set(path "overlay/${path}")
      endif()
      string(REPLACE "${line}" "#include \"${top}/${path}\"" text "${text}")
    endforeach()
  else()
    string(REGEX REPLACE "\n#include \"${folder}/([^/\"]+)\"" "\n#include \"\\1\"" text "${text}")
    string(REGEX REPLACE "\n#include \"(${folders})/" "\n#include \"${top}/\\1/" text "${text}")
  endif()
  set(before "")
  if(EXISTS "${staging}/${header}")
    file(READ "${staging}/${header}" before)
  endif()
  if(NOT text STREQUAL before)
    file(WRITE "${staging}/${header}" "${text}")
  endif()
endfunction()

# A macro, because file(INSTALL) adds to a variable of this scope: the list of installed files.
macro(quorate_install_headers root pattern)
  file(GLOB_RECURSE headers RELATIVE "${root}" "${root}/${pattern}")
  foreach(header IN LISTS headers)
    quorate_stage_header("${root}" "${header}")
    cmake_path(GET header PARENT_PATH parent)
    file(INSTALL "${staging}/${header}" DESTINATION "${CMAKE_INSTALL_PREFIX}/include/quorate/${parent}" TYPE FILE)
  endforeach()
endmacro()

foreach(header_folder IN LISTS quorate_header_folders)
  quorate_install_headers("${quorate_source_dir}" "${header_folder}/*.hpp")
  # The build directory also holds generated headers of tests and samples, which are not installed.
  quorate_install_headers("${quorate_binary_dir}/generated" "${header_folder}/*.pb.h")
endforeach()
quorate_install_headers("${quorate_binary_dir}/compat" "overlay/*.hpp")
file(LOCK "${staging}.lock" RELEASE)
