# SPDX-License-Identifier: BSD-3-Clause
# A replicated actor and its fault test. Builds inside this tree, and alone against an installed Quorate.
cmake_minimum_required(VERSION 3.25)
project(counter CXX)

if(NOT TARGET quorate::quorate)
  find_package(quorate 0.3 REQUIRED)
endif()
find_package(doctest REQUIRED)
enable_testing()

add_executable(counter main.cpp)
target_link_libraries(counter PRIVATE quorate::quorate)
add_executable(durable_counter durable.cpp)
target_link_libraries(durable_counter PRIVATE quorate::quorate)
add_executable(counter_test counter_test.cpp)
target_link_libraries(counter_test PRIVATE quorate::testing doctest::doctest)
add_test(NAME counter_test COMMAND counter_test)
