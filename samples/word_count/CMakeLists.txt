# SPDX-License-Identifier: BSD-3-Clause
# A pool, a singleton and a fence. Builds inside this tree, and alone against an installed Quorate.
cmake_minimum_required(VERSION 4.4)
project(word_count CXX)
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)

if(NOT quorate_node_FOUND)
  find_package(quorate 0.7 REQUIRED)
endif()
find_package(doctest REQUIRED)
enable_testing()

add_executable(word_count main.cpp)
target_link_libraries(word_count PRIVATE quorate::quorate)
add_executable(word_count_test word_count_test.cpp)
target_link_libraries(word_count_test PRIVATE quorate::testing_core doctest::doctest)
add_test(NAME word_count_test COMMAND word_count_test)
