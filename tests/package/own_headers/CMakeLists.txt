# SPDX-License-Identifier: BSD-3-Clause
# A program whose include path has a header of its own at each path of Quorate's internal ones. It asks for no version, and for C++20.
cmake_minimum_required(VERSION 4.4)
project(own_headers CXX)
set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
# The package needs neither of these.
set(CMAKE_DISABLE_FIND_PACKAGE_Boost ON)
set(CMAKE_DISABLE_FIND_PACKAGE_nlohmann_json ON)
find_package(quorate REQUIRED)

file(GLOB_RECURSE headers RELATIVE "${quorate_PROTO_DIR}" "${quorate_PROTO_DIR}/*.hpp" "${quorate_PROTO_DIR}/*.h")
list(FILTER headers EXCLUDE REGEX "^quorate/")
foreach(header IN LISTS headers)
  file(CONFIGURE OUTPUT "own/${header}" CONTENT "#error Quorate has included the program's own @header@\n" @ONLY)
endforeach()

add_library(own_headers OBJECT program.cpp later_macro.cpp)
target_include_directories(own_headers PRIVATE "${PROJECT_BINARY_DIR}/own")
target_link_libraries(own_headers PRIVATE quorate::testing)
