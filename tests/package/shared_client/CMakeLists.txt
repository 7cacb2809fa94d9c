# SPDX-License-Identifier: BSD-3-Clause
# The static libraries inside a shared object, in a project whose own default for char is Arm's.
cmake_minimum_required(VERSION 3.25)
project(shared_object CXX)
find_package(quorate 0.6 REQUIRED)
add_compile_options(-funsigned-char)
add_library(module MODULE module.cpp)
target_compile_definitions(module PRIVATE STATIC_LIBRARIES)
target_link_libraries(module PRIVATE quorate::runtime_client)
