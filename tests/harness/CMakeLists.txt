# SPDX-License-Identifier: BSD-3-Clause
file(GLOB_RECURSE sources CONFIGURE_DEPENDS "${CMAKE_CURRENT_SOURCE_DIR}/*.cpp")
# Editors leave hidden files behind.
list(FILTER sources EXCLUDE REGEX "/\\.[^/]*$")
set(process_sources ${sources})
list(FILTER process_sources INCLUDE REGEX "/harness/process/[^/]*$")
list(REMOVE_ITEM sources ${process_sources})
quorate_library(testing_core SOURCES ${sources} LINK quorate::core)
quorate_optimize(-O2 quorate_testing_core)
quorate_library(testing LINK quorate::testing_core quorate::quorate quorate::runtime)

if(QUORATE_TESTS)
  # Runs nodes as processes. Only our own tests use it.
  quorate_library(testing_processes NOT_INSTALLED SOURCES ${process_sources} LINK quorate::testing)
  quorate_compile_quickly(quorate_testing_processes)
endif()
