# SPDX-License-Identifier: BSD-3-Clause
# Builds the unchanged samples and package test of the release unpacked in RELEASE against the installed package.
cmake_minimum_required(VERSION 3.25)
project(released CXX)
find_package(quorate 0.1 REQUIRED)
# In a release's own build, this lowers the optimization of its samples. It was never installed.
function(quorate_compile_quickly)
endfunction()
# The samples of 95101da read this option of the release's own build.
set(QUORATE_UNITY OFF)
add_subdirectory("${RELEASE}/samples" samples)
add_subdirectory("${RELEASE}/tests/package/outside" outside)

# The first release's Paxos under another name stands in for a complete protocol written by a user.
if(EXISTS "${RELEASE}/protocols/paxos/type_ids.hpp")
  file(GLOB originals "${RELEASE}/protocols/paxos/*pp" "${RELEASE}/protocols/paxos/*.proto")
  add_executable(own_protocol own_protocol.cpp)
  foreach(original IN LISTS originals)
    file(READ "${original}" text)
    string(REPLACE "protocols/paxos/" "" text "${text}")
    string(REPLACE "paxos" "synod" text "${text}")
    string(REPLACE "first_custom_type_id + 200" "first_custom_type_id + 1000" text "${text}")
    # That release had a single epoch, so its batch IDs would repeat after a reconfiguration (docs/internals/protocols.md#batch-ids).
    if(original MATCHES "/proposer.cpp$")
      string(REPLACE "const auto wrong =" "batches_ = context.batches_before();\n  const auto wrong =" text "${text}")
    endif()
    cmake_path(GET original FILENAME name)
    string(REPLACE "paxos" "synod" name "${name}")
    file(CONFIGURE OUTPUT "${name}" CONTENT "@text@" @ONLY)
    target_sources(own_protocol PRIVATE "${PROJECT_BINARY_DIR}/${name}")
  endforeach()
  add_custom_command(OUTPUT synod.pb.cc synod.pb.h
    COMMAND protobuf::protoc -I. "-I${quorate_PROTO_DIR}" --cpp_out=. synod.proto
    DEPENDS "${PROJECT_BINARY_DIR}/synod.proto")
  target_sources(own_protocol PRIVATE synod.pb.cc)
  target_include_directories(own_protocol PRIVATE "${PROJECT_BINARY_DIR}")
  target_link_libraries(own_protocol PRIVATE quorate::testing)

  # Every header that the release installed must still compile, except those of its RocksDB journal.
  set(patterns actors protocols balancers sync runtime tests/harness)
  list(TRANSFORM patterns REPLACE ".+" "${RELEASE}/\\0/*.hpp")
  file(GLOB_RECURSE includes RELATIVE "${RELEASE}" ${patterns})
  list(REMOVE_ITEM includes runtime/rocks_journal.hpp runtime/rocks_wal.hpp)
  # Its function `report` hides the struct in simulator.hpp, as it did in the release, so this header comes last.
  list(REMOVE_ITEM includes tests/harness/child_test.hpp)
  list(APPEND includes tests/harness/child_test.hpp)
  list(TRANSFORM includes REPLACE ".+" "#include <\\0>")
  list(JOIN includes "\n" text)
  file(CONFIGURE OUTPUT all_headers.cpp CONTENT "@text@\n" @ONLY)
  add_library(all_headers OBJECT "${PROJECT_BINARY_DIR}/all_headers.cpp")
  target_link_libraries(all_headers PRIVATE quorate::testing)
endif()
