# SPDX-License-Identifier: BSD-3-Clause
# A workflow whose signals have responses. Builds inside this tree, and alone against an installed Quorate.
cmake_minimum_required(VERSION 4.4)
project(cart CXX)
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)

if(NOT quorate_node_FOUND)
  find_package(quorate 0.7 REQUIRED)
endif()
find_package(doctest REQUIRED)
enable_testing()

add_executable(cart_test cart_test.cpp)
target_link_libraries(cart_test PRIVATE quorate::testing_core doctest::doctest)
add_test(NAME cart_test COMMAND cart_test)
