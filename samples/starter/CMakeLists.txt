# SPDX-License-Identifier: BSD-3-Clause
cmake_minimum_required(VERSION 4.4)
project(starter CXX)
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)

set(QUORATE_GIT_REPOSITORY "" CACHE STRING "Build Quorate from this repository, instead of using an installed one")
set(QUORATE_GIT_TAG main CACHE STRING "The commit or tag of that repository")
if(QUORATE_GIT_REPOSITORY)
  include(FetchContent)
  FetchContent_Declare(quorate GIT_REPOSITORY "${QUORATE_GIT_REPOSITORY}" GIT_TAG "${QUORATE_GIT_TAG}")
  FetchContent_MakeAvailable(quorate)
elseif(NOT quorate_node_FOUND)
  find_package(quorate 0.7 REQUIRED)
endif()

add_executable(starter main.cpp)
# fast_node adds node_runtime's allocator and link order. Leave it out with a sanitizer.
target_link_libraries(starter PRIVATE $<$<CONFIG:Release>:quorate::fast_node> quorate::quorate)

find_package(doctest REQUIRED)
enable_testing()
add_executable(starter_test starter_test.cpp)
target_link_libraries(starter_test PRIVATE quorate::testing_core doctest::doctest)
add_test(NAME starter_test COMMAND starter_test)
