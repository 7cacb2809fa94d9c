# SPDX-License-Identifier: BSD-3-Clause
# Includes every header path of the earlier releases, and runs a node through the interface of the second.
cmake_minimum_required(VERSION 3.25)
project(released_paths CXX)
# Quorate's own sources are C++23, so this is the check that its headers are not.
set(CMAKE_CXX_STANDARD 20)
find_package(quorate 0.1 REQUIRED)

foreach(list IN ITEMS paths later_paths)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${list}.txt)
  file(STRINGS ${list}.txt includes REGEX "^[a-z]")
  list(TRANSFORM includes REPLACE ".+" "#include <\\0>")
  list(JOIN includes "\n" text)
  file(CONFIGURE OUTPUT all_${list}.hpp CONTENT "@text@\n" @ONLY)
endforeach()
# Apart from the others, because running_node names another class in the later headers.
file(CONFIGURE OUTPUT later_paths.cpp CONTENT "#include \"all_later_paths.hpp\"\n")
add_library(later_paths OBJECT "${PROJECT_BINARY_DIR}/later_paths.cpp")
target_link_libraries(later_paths PRIVATE quorate::testing)

add_executable(own_process own_process.cpp)
target_compile_options(own_process PRIVATE -include "${PROJECT_BINARY_DIR}/all_paths.hpp")
# Some of the headers include doctest, which this program does not run.
target_compile_definitions(own_process PRIVATE DOCTEST_CONFIG_DISABLE)
target_link_libraries(own_process PRIVATE quorate::testing quorate::runtime)

add_executable(own_running_node own_running_node.cpp)
target_link_libraries(own_running_node PRIVATE quorate::runtime_server)
