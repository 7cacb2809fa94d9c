# SPDX-License-Identifier: BSD-3-Clause
# A replicated actor and its fault test. Builds inside this tree, and alone against an installed Quorate.
cmake_minimum_required(VERSION 4.4)
project(counter CXX)
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)

if(NOT TARGET quorate::core)
  find_package(quorate 0.7 REQUIRED COMPONENTS core OPTIONAL_COMPONENTS node)
endif()
find_package(doctest REQUIRED)
enable_testing()

add_executable(counter main.cpp)
target_link_libraries(counter PRIVATE quorate::core)
add_executable(counter_test counter_test.cpp)
target_link_libraries(counter_test PRIVATE quorate::testing_core doctest::doctest)
add_test(NAME counter_test COMMAND counter_test)

# Only a durable node needs RocksDB and the libraries of the ports.
if(quorate_node_FOUND)
  add_executable(durable_counter durable.cpp)
  target_link_libraries(durable_counter PRIVATE quorate::quorate)
endif()
