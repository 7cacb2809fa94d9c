# SPDX-License-Identifier: BSD-3-Clause
# A project that asks only for the core, with subdirectories that need durable nodes. Only configured, never built.
cmake_minimum_required(VERSION 3.25)
project(components CXX)
find_package(quorate 0.6 REQUIRED COMPONENTS core)
if(TARGET RocksDB::rocksdb-shared OR quorate_node_FOUND)
  message(FATAL_ERROR "the component core has looked for RocksDB")
endif()

add_subdirectory(../../../samples/own_node own_node)
add_subdirectory(../../../samples/orders orders)
