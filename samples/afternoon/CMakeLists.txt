# SPDX-License-Identifier: BSD-3-Clause
# A protocol, a balancing policy and a sync strategy: see docs/internals/plugins.md. Builds inside this tree, and alone
# against an installed quorate.
cmake_minimum_required(VERSION 4.4)
project(afternoon CXX)
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)

if(NOT quorate_node_FOUND)
  find_package(quorate 0.7 REQUIRED)
endif()
find_package(Protobuf REQUIRED)
find_package(doctest REQUIRED)
enable_testing()

# Where the .proto files stand that ours imports.
set(Protobuf_IMPORT_DIRS "${quorate_PROTO_DIR}")
protobuf_generate_cpp(sources headers afternoon.proto)
set_source_files_properties(${sources} PROPERTIES COMPILE_OPTIONS "-w")

add_library(afternoon STATIC member.cpp plug.cpp plugins.cpp ${sources})
target_include_directories(afternoon PUBLIC "${CMAKE_CURRENT_SOURCE_DIR}")
target_include_directories(afternoon SYSTEM PUBLIC "${CMAKE_CURRENT_BINARY_DIR}")
target_link_libraries(afternoon PUBLIC quorate::core)

add_executable(afternoon_node main.cpp)
target_link_libraries(afternoon_node PRIVATE afternoon quorate::quorate)

add_executable(afternoon_embedded embedded.cpp)
target_link_libraries(afternoon_embedded PRIVATE afternoon quorate::quorate)

add_executable(plugins_test plugins_test.cpp)
target_link_libraries(plugins_test PRIVATE afternoon quorate::testing_core doctest::doctest)
add_test(NAME plugins_test COMMAND plugins_test)

add_executable(afternoon_test afternoon_test.cpp mistakes_test.cpp)
target_link_libraries(afternoon_test PRIVATE afternoon quorate::testing_core doctest::doctest)
add_test(NAME afternoon_test COMMAND afternoon_test)
