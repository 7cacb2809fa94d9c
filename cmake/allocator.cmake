# SPDX-License-Identifier: BSD-3-Clause
# quorate_fast_allocation(program): its memory comes from jemalloc, linked statically. What a busy node sends is allocated by one thread and freed by another,
# which costs the C library's allocator a fifth of the node's time (docs/architecture.md). Sanitizers bring their own.
find_library(QUORATE_ALLOCATOR NAMES libjemalloc_pic.a jemalloc)
if(NOT QUORATE_ALLOCATOR)
  message(STATUS "Quorate: building without jemalloc; busy nodes will be slower")
endif()
function(quorate_fast_allocation program)
  if(QUORATE_ALLOCATOR AND NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize")
    target_link_libraries(${program} PRIVATE "${QUORATE_ALLOCATOR}")
  endif()
endfunction()
