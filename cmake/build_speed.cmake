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

# These passes take a third of the time of -O2 with GCC, and gain little in code that mostly moves messages and calls libraries.
set(quorate_slow_passes -fno-code-hoisting -fno-crossjumping -fno-cse-follow-jumps -fno-dse -fno-expensive-optimizations
  -fno-ext-dce -fno-gcse -fno-ipa-bit-cp -fno-ipa-cp -fno-ipa-icf -fno-ipa-modref -fno-ipa-vrp -fno-late-combine-instructions
  -fno-partial-inlining -fno-peephole2 -fno-rerun-cse-after-loop -fno-schedule-insns2 -fno-thread-jumps -fno-tree-bit-ccp
  -fno-tree-dominator-opts -fno-tree-pre -fno-tree-reassoc -fno-tree-sink -fno-tree-slsr -fno-tree-tail-merge -fno-tree-vectorize)
# Without these as well, -O1 compiles as quickly as -Og, but still inlines small functions.
set(quorate_slow_light_passes -fno-forward-propagate -fno-if-conversion -fno-if-conversion2 -fno-inline-functions-called-once
  -fno-move-loop-invariants -fno-tree-loop-optimize -fno-tree-pta --param=inline-unit-growth=0)

# quorate_optimize(<level> <target>...): the optimization of a release build. -O2 is for the request path, and -O1 for other code
# whose templates that path may share.
function(quorate_optimize level)
  set(gcc_options ${quorate_slow_passes})
  if(level STREQUAL "-O1")
    list(APPEND gcc_options ${quorate_slow_light_passes} -Wno-maybe-uninitialized)
  elseif(QUORATE_OPTIMIZE_STAGE)
    # cmake/optimize.sh trades build time for speed.
    set(gcc_options "")
  endif()
  foreach(target IN LISTS ARGN)
    target_compile_options(${target} PRIVATE "$<$<CONFIG:Release>:${level};$<$<CXX_COMPILER_ID:GNU>:${gcc_options}>>")
  endforeach()
endfunction()
