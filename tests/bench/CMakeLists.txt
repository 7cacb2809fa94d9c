# SPDX-License-Identifier: BSD-3-Clause
# Every .cpp file here is a benchmark program of its own; what they share is in parts/.
find_package(benchmark REQUIRED)
file(GLOB parts CONFIGURE_DEPENDS "${CMAKE_CURRENT_SOURCE_DIR}/parts/*.cpp")
add_library(bench_parts STATIC ${parts})
set_target_properties(bench_parts PROPERTIES UNITY_BUILD ${QUORATE_UNITY} UNITY_BUILD_BATCH_SIZE 0)
target_link_libraries(bench_parts PUBLIC quorate::testing_processes)
add_dependencies(bench_parts slow_sync quorate_command)
add_custom_target(benchmarks)
file(GLOB sources CONFIGURE_DEPENDS "${CMAKE_CURRENT_SOURCE_DIR}/*.cpp")
foreach(source IN LISTS sources)
  cmake_path(GET source STEM program)
  add_executable(${program} "${source}")
  target_link_libraries(${program} PRIVATE bench_parts)
  add_dependencies(benchmarks ${program})
  # That they run at all; nobody looks at the figures.
  if(program MATCHES "^micro_")
    target_link_libraries(${program} PRIVATE benchmark::benchmark)
    add_test(NAME ${program}_smoke COMMAND ${program} --benchmark_min_time=0.01)
    set_tests_properties(${program}_smoke PROPERTIES TIMEOUT 300)
  endif()
endforeach()

# As who wants that many commands a second from the C++ client would.
quorate_fast_allocation(checkout_load)
quorate_fast_allocation(client_load)
quorate_fast_allocation(effects_load)
quorate_fast_allocation(inspection_load)
quorate_fast_allocation(length_load)
quorate_fast_allocation(orders_load)
quorate_fast_allocation(pools_load)
quorate_fast_allocation(steady_load)
quorate_fast_allocation(typed_load)

# They include a sample's header.
foreach(program IN ITEMS checkout_load orders_load)
  target_include_directories(${program} PRIVATE "${PROJECT_SOURCE_DIR}")
endforeach()

set(whats compare failover client kv sync sync-costs length steady typed)
set(programs compare failover client_load kv_load sync_load sync_costs length_load steady_load typed_load)
# The programs that start whole clusters, through the script that people call.
add_dependencies(failover http_load slow_reads)
add_dependencies(typed_load streams_load effects_load orders_load checkout_load inspection_load actor_node fragile_node node_programs)
foreach(what program IN ZIP_LISTS whats programs)
  add_dependencies(${program} node_runtime)
  add_test(NAME bench_${what}_smoke
    COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/run.sh" ${what} --smoke
            --built "${PROJECT_BINARY_DIR}" --output "${PROJECT_BINARY_DIR}/bench-smoke")
  set_tests_properties(bench_${what}_smoke PROPERTIES TIMEOUT 300)
endforeach()

add_library(manual_clock MODULE cost/manual_clock.cpp)
add_dependencies(benchmarks manual_clock)

add_executable(peers_load peers/peers_load.cpp peers/ledger.cpp peers/socket_set.cpp peers/etcd_client.cpp
  peers/http_client.cpp peers/nats_client.cpp peers/zookeeper_client.cpp)
set_target_properties(peers_load PROPERTIES UNITY_BUILD ${QUORATE_UNITY} UNITY_BUILD_BATCH_SIZE 0)
target_link_libraries(peers_load PRIVATE bench_parts)
add_executable(bank_node peers/bank_node.cpp)
target_link_libraries(bank_node PRIVATE quorate::fast_node quorate::quorate)
add_executable(queue_load queues/queue_load.cpp)
target_link_libraries(queue_load PRIVATE quorate::fast_node quorate::quorate)
add_dependencies(benchmarks peers_load bank_node queue_load)

foreach(what IN ITEMS etcd growth admission scale wan backup cost pools peers)
  add_test(NAME bench_${what}_smoke
    COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/run.sh" ${what} --smoke
            --built "${PROJECT_BINARY_DIR}" --output "${PROJECT_BINARY_DIR}/bench-smoke")
  set_tests_properties(bench_${what}_smoke PROPERTIES TIMEOUT 300)
endforeach()
# Its first run also downloads the peers.
set_tests_properties(bench_peers_smoke PROPERTIES TIMEOUT 900)

# Two pairs of these very programs; the arithmetic is tested by itself.
add_test(NAME bench_versus_smoke
  COMMAND sh -c "\"$1/versus.py\" self-test && exec \"$1/run.sh\" versus HEAD --smoke --built \"$2\" --output \"$2/bench-smoke\""
          sh "${CMAKE_CURRENT_SOURCE_DIR}" "${PROJECT_BINARY_DIR}")
set_tests_properties(bench_versus_smoke PROPERTIES TIMEOUT 300)
quorate_schedule_suites()
