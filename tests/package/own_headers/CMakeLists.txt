# SPDX-License-Identifier: BSD-3-Clause
# A program of the third release, whose include path has a header of its own at each path of Quorate's internal ones.
cmake_minimum_required(VERSION 3.25)
project(own_headers CXX)
find_package(quorate 0.2 REQUIRED)

file(GLOB_RECURSE headers RELATIVE "${quorate_PROTO_DIR}" "${quorate_PROTO_DIR}/*.hpp" "${quorate_PROTO_DIR}/*.h")
list(FILTER headers EXCLUDE REGEX "^(quorate|overlay)/")
foreach(header IN LISTS headers)
  file(CONFIGURE OUTPUT "own/${header}" CONTENT "#error Quorate has included the program's own @header@\n" @ONLY)
endforeach()

add_library(own_headers OBJECT program.cpp later_macro.cpp)
target_include_directories(own_headers PRIVATE "${PROJECT_BINARY_DIR}/own")
target_link_libraries(own_headers PRIVATE quorate::testing)
