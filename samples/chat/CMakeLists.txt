# SPDX-License-Identifier: BSD-3-Clause
# Chat rooms that a web page follows. Builds inside this tree, and alone against an installed Quorate.
cmake_minimum_required(VERSION 4.4)
project(chat CXX)
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)

if(NOT quorate_node_FOUND)
  find_package(quorate 0.7 REQUIRED)
endif()
find_package(doctest REQUIRED)
enable_testing()

add_executable(chat main.cpp)
target_link_libraries(chat PRIVATE quorate::quorate)
add_executable(chat_test chat_test.cpp)
target_link_libraries(chat_test PRIVATE quorate::testing_core doctest::doctest)
add_test(NAME chat_test COMMAND chat_test)
