# SPDX-License-Identifier: BSD-3-Clause
# Actors with timers, messages and a worker. Builds inside this tree, and alone against an installed Quorate.
cmake_minimum_required(VERSION 4.4)
project(orders CXX)
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)

if(NOT quorate_node_FOUND)
  find_package(quorate 0.7 REQUIRED)
endif()
find_package(doctest REQUIRED)
enable_testing()

add_executable(orders main.cpp)
target_link_libraries(orders PRIVATE quorate::quorate)
add_executable(orders_test orders_test.cpp)
target_link_libraries(orders_test PRIVATE quorate::testing_core doctest::doctest)
add_test(NAME orders_test COMMAND orders_test)
