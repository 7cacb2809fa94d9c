# SPDX-License-Identifier: BSD-3-Clause
# quorate_fast_allocation(program): its memory comes from jemalloc, linked statically. What a busy node sends is allocated by one thread and freed by another,
# which costs the C library's allocator a fifth of the node's time (docs/architecture.md). Sanitizers bring their own.
find_library(QUORATE_ALLOCATOR libjemalloc_pic.a REQUIRED)
function(quorate_fast_allocation program)
  if(NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize")
    target_link_libraries(${program} PRIVATE "${QUORATE_ALLOCATOR}")
  endif()
endfunction()
