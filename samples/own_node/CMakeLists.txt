# SPDX-License-Identifier: BSD-3-Clause
# Builds inside this tree, and alone against an installed quorate.
cmake_minimum_required(VERSION 4.4)
project(own_node CXX)
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)

if(NOT quorate_node_FOUND)
  find_package(quorate 0.7 REQUIRED)
endif()

add_executable(own_node main.cpp)
target_link_libraries(own_node PRIVATE quorate::fast_node quorate::quorate)
