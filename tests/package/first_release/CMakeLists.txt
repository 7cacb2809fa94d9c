# SPDX-License-Identifier: BSD-3-Clause
# Programs written against the first release (22c6551). Do not update them to current paths or names.
cmake_minimum_required(VERSION 3.25)
project(first_release CXX)
find_package(quorate 0.1 REQUIRED)

add_executable(cluster cluster.cpp)
target_link_libraries(cluster PRIVATE quorate::runtime)
add_executable(parts parts.cpp)
target_link_libraries(parts PRIVATE quorate::protocols quorate::balancers quorate::sync)
add_executable(own_sync own_sync.cpp)
target_link_libraries(own_sync PRIVATE quorate::testing)
