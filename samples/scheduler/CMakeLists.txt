# SPDX-License-Identifier: BSD-3-Clause
# Builds inside this tree, and alone against an installed quorate.
cmake_minimum_required(VERSION 4.4)
project(scheduler CXX)
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)

if(NOT TARGET quorate::core)
  find_package(quorate 0.7 REQUIRED COMPONENTS core)
endif()

add_executable(scheduler main.cpp)
target_link_libraries(scheduler PRIVATE quorate::core)
