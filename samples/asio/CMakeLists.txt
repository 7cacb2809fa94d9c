# SPDX-License-Identifier: BSD-3-Clause
# Builds inside this tree, and alone against an installed Quorate.
cmake_minimum_required(VERSION 4.4)
project(asio_client CXX)
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)

if(NOT TARGET quorate::client)
  find_package(quorate 0.7 REQUIRED COMPONENTS client)
endif()
find_package(Boost 1.74 REQUIRED)

add_executable(asio_client main.cpp)
target_link_libraries(asio_client PRIVATE quorate::client Boost::headers)
# Boost 1.74 does not detect Clang's coroutines.
target_compile_definitions(asio_client PRIVATE BOOST_ASIO_HAS_CO_AWAIT BOOST_ASIO_HAS_STD_COROUTINE)
