# SPDX-License-Identifier: BSD-3-Clause
# Virtual actors. Builds inside this tree, and alone against an installed Quorate.
cmake_minimum_required(VERSION 4.4)
project(rate_limiter CXX)
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)

if(NOT quorate_node_FOUND)
  find_package(quorate 0.7 REQUIRED)
endif()
find_package(doctest REQUIRED)
enable_testing()

add_executable(rate_limiter main.cpp)
target_link_libraries(rate_limiter PRIVATE quorate::quorate)
add_executable(rate_limiter_test rate_limiter_test.cpp)
target_link_libraries(rate_limiter_test PRIVATE quorate::testing_core doctest::doctest)
add_test(NAME rate_limiter_test COMMAND rate_limiter_test)
