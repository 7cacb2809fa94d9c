# SPDX-License-Identifier: BSD-3-Clause
# quorate::fast_node: links a program the way node_runtime is linked.
quorate_library(fast_node SOURCES "${CMAKE_CURRENT_LIST_DIR}/allocator_options.cpp")
quorate_fast_allocation(quorate_fast_node)

# The linker keeps the first copy of each template and inline function. Without this order, the request path would call the
# copies of less optimized code: the program's own, or Quorate's start-up code.
set(linked_first "$<TARGET_FILE:$<TARGET_NAME:quorate_fast_node>>")
foreach(unit IN ITEMS core machines storage edges replica protocols role_actors routing http)
  if(TARGET quorate_unit_${unit})
    target_link_libraries(quorate_fast_node INTERFACE quorate_unit_${unit})
    string(APPEND linked_first ",$<TARGET_FILE:$<TARGET_NAME:quorate_unit_${unit}>>")
  endif()
endforeach()
target_link_options(quorate_fast_node INTERFACE "LINKER:--whole-archive,${linked_first},--no-whole-archive")
