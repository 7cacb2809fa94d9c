# SPDX-License-Identifier: BSD-3-Clause
# Your own doctest suite with the test kit. Builds inside this tree, and alone against an installed quorate:
#   cmake -S samples/testing_kit -B build/kit -DCMAKE_PREFIX_PATH="/opt/quorate;<CAF's prefix>"
cmake_minimum_required(VERSION 4.4)
project(testing_kit CXX)
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)

if(NOT TARGET quorate::core)
  find_package(quorate 0.7 REQUIRED COMPONENTS core)
endif()
find_package(doctest REQUIRED)
enable_testing()

add_executable(testing_kit poll.cpp poll_test.cpp polls.cpp protocol_test.cpp)
target_link_libraries(testing_kit PRIVATE quorate::testing_core doctest::doctest)
add_test(NAME testing_kit COMMAND testing_kit)
