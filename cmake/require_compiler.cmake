# SPDX-License-Identifier: BSD-3-Clause
# Refuses a compiler that is too old, before it produces pages of errors. check_versions.sh has the same versions.
if((CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 16) OR
   (CMAKE_CXX_COMPILER_ID STREQUAL "Clang" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 22))
  message(FATAL_ERROR "Quorate needs GCC 16 or Clang 22, but ${CMAKE_CXX_COMPILER} has the version "
    "${CMAKE_CXX_COMPILER_VERSION}. Name a newer compiler in the environment variable CXX, and delete ${CMAKE_BINARY_DIR}.")
endif()
