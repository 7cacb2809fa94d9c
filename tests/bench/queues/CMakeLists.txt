# SPDX-License-Identifier: BSD-3-Clause
# A project of its own, with which baseline.sh builds queue_load against an installed Quorate.
cmake_minimum_required(VERSION 4.4)
project(queue_baseline LANGUAGES CXX)
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
# The optimization of Quorate's own release build.
set(CMAKE_CXX_FLAGS_RELEASE "-O2 -DNDEBUG")
find_package(quorate REQUIRED)
add_executable(queue_load queue_load.cpp)
target_link_libraries(queue_load PRIVATE quorate::fast_node quorate::quorate)
