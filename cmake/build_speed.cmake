# SPDX-License-Identifier: BSD-3-Clause
# Settings that shorten the build without slowing a node's request path.

# GCC spends about a sixth of its time collecting garbage in its default heap. This heap size keeps a compiler under 3 GB.
add_compile_options($<$<CXX_COMPILER_ID:GNU>:--param=ggc-min-heapsize=524288>)

if(PROJECT_IS_TOP_LEVEL)
  include(CheckLinkerFlag)
  check_linker_flag(CXX -fuse-ld=lld QUORATE_HAVE_LLD)
  if(QUORATE_HAVE_LLD)
    add_link_options(-fuse-ld=lld)
  endif()
endif()

# quorate_compile_quickly(<target>...): optimizes lightly. For code that runs once per process or mostly waits.
function(quorate_compile_quickly)
  foreach(target IN LISTS ARGN)
    target_compile_options(${target} PRIVATE $<$<CONFIG:Release,RelWithDebInfo>:-Og>
      $<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>)
  endforeach()
endfunction()
