# SPDX-License-Identifier: BSD-3-Clause
cmake_minimum_required(VERSION 3.25)
project(outside CXX)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)

find_package(quorate 0.6 REQUIRED)
find_package(doctest REQUIRED)

add_executable(outside_test outside_test.cpp)
target_link_libraries(outside_test PRIVATE quorate::testing quorate::runtime doctest::doctest)
