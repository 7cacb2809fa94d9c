# SPDX-License-Identifier: BSD-3-Clause
# The libraries that cmake/optimize.sh compiles as usual, besides the lightly optimized ones. Other builds ignore the property.

# A new commit must not need a new training, and jemalloc's options are read by code that the optimizer does not see.
set(unprofiled quorate_runtime_base_version quorate_fast_node)
if(PROJECT_IS_TOP_LEVEL)
  # These are on the request path only of users' programs, and not of node_runtime.
  foreach(folder IN ITEMS runtime/client runtime/framework/pools runtime/embed quorate/node)
    quorate_compiled_in(library ${folder})
    list(APPEND unprofiled ${library})
  endforeach()
  list(APPEND unprofiled quorate_core)
endif()
set_target_properties(${unprofiled} PROPERTIES QUORATE_NO_PROFILE ON)
