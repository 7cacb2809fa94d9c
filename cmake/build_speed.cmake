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

# The request path gains next to nothing from these passes of GCC. Skipping the others of -O2 would add a tenth to a put's instructions.
set(quorate_needless_passes -fno-code-hoisting -fno-crossjumping -fno-cse-follow-jumps -fno-ext-dce -fno-gcse -fno-ipa-bit-cp
  -fno-ipa-icf -fno-ipa-vrp -fno-rerun-cse-after-loop -fno-schedule-insns2 -fno-tree-slsr -fno-tree-tail-merge)
# Without these, -O1 compiles as quickly as -Og, but still inlines small functions.
set(quorate_slow_light_passes -fno-dse -fno-forward-propagate -fno-if-conversion -fno-if-conversion2
  -fno-inline-functions-called-once -fno-ipa-modref -fno-move-loop-invariants -fno-thread-jumps -fno-tree-bit-ccp
  -fno-tree-dominator-opts -fno-tree-loop-optimize -fno-tree-pta -fno-tree-reassoc -fno-tree-sink -fno-tree-slsr
  --param=inline-unit-growth=0)

# quorate_optimize(<level> <target>...): the optimization of a release build. -O2 is for the request path, and -O1 for other code
# whose templates that path may share.
function(quorate_optimize level)
  set(gcc_options "")
  if(level STREQUAL "-O1")
    set(gcc_options ${quorate_slow_light_passes} -Wno-maybe-uninitialized)
  elseif(NOT QUORATE_OPTIMIZE_STAGE)
    set(gcc_options ${quorate_needless_passes})
  endif()
  foreach(target IN LISTS ARGN)
    target_compile_options(${target} PRIVATE "$<$<CONFIG:Release>:${level};$<$<CXX_COMPILER_ID:GNU>:${gcc_options}>>")
  endforeach()
endfunction()
