# SPDX-License-Identifier: BSD-3-Clause
# quorate_fast_allocation(program): its memory comes from jemalloc, linked statically. What a busy node sends is allocated by one thread and freed by another,
# which costs the C library's allocator a fifth of the node's time (docs/internals/architecture.md). Sanitizers bring their own.

# conda-forge's jemalloc replaces free but not aligned_alloc, so a node would crash when it frees such memory.
function(quorate_check_allocator result library)
  if(NOT library MATCHES "[.]a$")
    set(table --dynamic)
  endif()
  execute_process(COMMAND "${CMAKE_NM}" --defined-only ${table} "${library}" OUTPUT_VARIABLE symbols ERROR_QUIET)
  if(NOT symbols MATCHES " aligned_alloc[@\n]")
    set(${result} FALSE PARENT_SCOPE)
  endif()
endfunction()
# A compiler with a system root of its own cannot use the host's library.
include(CheckIncludeFileCXX)
check_include_file_cxx(jemalloc/jemalloc.h QUORATE_HAVE_JEMALLOC_HEADER)
if(NOT QUORATE_HAVE_JEMALLOC_HEADER)
  set(allocator_places NO_CMAKE_SYSTEM_PATH NO_SYSTEM_ENVIRONMENT_PATH)
endif()
find_library(QUORATE_ALLOCATOR NAMES libjemalloc_pic.a jemalloc VALIDATOR quorate_check_allocator ${allocator_places})
if(NOT QUORATE_ALLOCATOR)
  message(STATUS "Quorate: building without jemalloc; busy nodes will be slower")
endif()
function(quorate_fast_allocation program)
  if(QUORATE_ALLOCATOR AND NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize")
    target_link_libraries(${program} PRIVATE "${QUORATE_ALLOCATOR}")
  endif()
endfunction()
