# SPDX-License-Identifier: BSD-3-Clause
# A workflow with a Python worker. Builds inside this tree, and alone against an installed Quorate.
cmake_minimum_required(VERSION 4.4)
project(checkout CXX)
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)

if(NOT quorate_node_FOUND)
  find_package(quorate 0.7 REQUIRED)
endif()
find_package(doctest REQUIRED)
enable_testing()

add_executable(checkout main.cpp)
target_link_libraries(checkout PRIVATE quorate::quorate)
add_executable(checkout_test checkout_test.cpp)
target_link_libraries(checkout_test PRIVATE quorate::testing_core doctest::doctest)
add_test(NAME checkout_test COMMAND checkout_test)
