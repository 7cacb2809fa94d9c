# SPDX-License-Identifier: BSD-3-Clause
# A workflow with workers in TypeScript and Python. Builds inside this tree, and alone against an installed Quorate.
cmake_minimum_required(VERSION 4.4)
project(render CXX)
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)

if(NOT quorate_node_FOUND)
  find_package(quorate 0.7 REQUIRED)
endif()

add_executable(render main.cpp)
target_link_libraries(render PRIVATE quorate::quorate)
