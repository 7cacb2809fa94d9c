# SPDX-License-Identifier: BSD-3-Clause
# run.sh builds the projects in this folder. These targets only give clang-tidy and editors the files' compiler flags.
add_library(first_release_sources OBJECT EXCLUDE_FROM_ALL
  first_release/cluster.cpp first_release/own_sync.cpp first_release/parts.cpp outside/port_template.cpp released/own_protocol.cpp
  released_paths/own_process.cpp released_paths/own_running_node.cpp own_headers/program.cpp shared_client/module.cpp)
set_source_files_properties(own_headers/program.cpp PROPERTIES COMPILE_DEFINITIONS QUORATE_UNCHECKED_TYPES)
set_target_properties(first_release_sources PROPERTIES QUORATE_NO_COMPAT OFF)
target_link_libraries(first_release_sources PRIVATE quorate::testing)

file(GLOB headers CONFIGURE_DEPENDS "${PROJECT_SOURCE_DIR}/compat/*.hpp")
set_source_files_properties(${headers} PROPERTIES LANGUAGE CXX)
add_library(compat_sources OBJECT EXCLUDE_FROM_ALL ${headers})
set_target_properties(compat_sources PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0)
target_link_libraries(compat_sources PRIVATE quorate::testing)
