# SPDX-License-Identifier: BSD-3-Clause
# Builds inside this tree, and alone against an installed quorate.
cmake_minimum_required(VERSION 4.4)
project(blobs CXX)
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)

if(NOT quorate_node_FOUND)
  find_package(quorate 0.7 REQUIRED)
endif()
find_package(OpenSSL REQUIRED)

add_executable(blob_node node.cpp)
target_link_libraries(blob_node PRIVATE quorate::quorate OpenSSL::Crypto)
add_executable(blob blob.cpp)
target_link_libraries(blob PRIVATE quorate::core OpenSSL::Crypto)
