# SPDX-License-Identifier: BSD-3-Clause
# Checks what add_subdirectory gives the enclosing project. Only configured, never built.
cmake_minimum_required(VERSION 3.25)
project(subproject CXX)
add_subdirectory(../../.. quorate)

foreach(target IN ITEMS quorate::core quorate::testing_core quorate::runtime quorate::testing
    quorate::runtime_client quorate::actors CAF::core protobuf::protoc)
  if(NOT TARGET ${target})
    message(FATAL_ERROR "there is no target ${target}")
  endif()
endforeach()
if(NOT EXISTS "${quorate_PROTO_DIR}/actors/messages.proto")
  message(FATAL_ERROR "quorate_PROTO_DIR (${quorate_PROTO_DIR}) has no actors/messages.proto")
endif()
