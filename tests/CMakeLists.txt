# SPDX-License-Identifier: BSD-3-Clause
# The harness is public: users test their own state machines and protocols with it.
add_subdirectory(harness)

if(NOT QUORATE_TESTS)
  return()
endif()

find_package(doctest REQUIRED)
add_library(quorate_test_main OBJECT main.cpp known_seeds.cpp tier.cpp)
quorate_compile_quickly(quorate_test_main)
target_link_libraries(quorate_test_main PUBLIC doctest::doctest)
target_include_directories(quorate_test_main PUBLIC "${PROJECT_SOURCE_DIR}")
target_compile_definitions(quorate_test_main PRIVATE QUORATE_SOURCE_DIR="${PROJECT_SOURCE_DIR}")

include(suites.cmake)

add_custom_target(node_programs)
add_dependencies(node_programs node_runtime quorate_command)
get_property(installed_libraries GLOBAL PROPERTY QUORATE_INSTALLED_LIBRARIES)
add_custom_target(installed_files)
add_dependencies(installed_files node_programs ${installed_libraries})

# The simulations are half of the quick tier's work, so they run as three suites.
set(quorate_parts_of_simulation_test mutants latency)
set(quorate_files_of_mutants "*mutants_test.cpp,*/damaged_*,*/rare_*,*/replay_*")
set(quorate_files_of_latency "*latency_test.cpp,*/availability_*,*/slow_*,*/long_links_*,*/cuts_*")
foreach(folder IN ITEMS actors protocols balancers sync simulation shards cost compatibility)
  quorate_test(${folder} quorate::testing quorate::runtime)
endforeach()
foreach(folder IN ITEMS protocols balancers sync simulation shards)
  quorate_fast_allocation(${folder}_test)
endforeach()
# The allocations in cost/costs.txt hold for one toolchain.
target_compile_definitions(cost_test PRIVATE
  QUORATE_TOOLCHAIN="${CMAKE_CXX_COMPILER_ID} ${CMAKE_CXX_COMPILER_VERSION}, ${CMAKE_SYSTEM_PROCESSOR}, $<CONFIG>")
# The linker prefers a test's copy of a template to the library's, which would slow the simulator.
quorate_optimize(-O1 simulation_test shards_test)
# Reads source text only, so that it still builds when nothing else does.
quorate_test(tidy)
add_test(NAME tidy_format COMMAND ${quorate_yielding} "${CMAKE_CURRENT_SOURCE_DIR}/tidy/format.sh")
add_test(NAME tidy_clang COMMAND ${quorate_yielding} "${CMAKE_CURRENT_SOURCE_DIR}/lint/run.py" "${PROJECT_BINARY_DIR}")
# From an empty cache it has much to do, and yields to all other suites.
set_tests_properties(tidy_clang PROPERTIES TIMEOUT 7200)
add_test(NAME lint_test COMMAND ${quorate_yielding} "${CMAKE_CURRENT_SOURCE_DIR}/lint/self_test.py")

quorate_test(runtime quorate::testing_processes)
quorate_test(process quorate::testing_processes)
add_dependencies(process_test node_programs own_node actor_node)

# The public API, in a program of its own: it registers CAF's types before main.
quorate_test(api quorate::testing_processes)
add_executable(host_program host_program/main.cpp)
add_executable(global_client host_program/global_client.cpp)
target_link_libraries(host_program PRIVATE quorate::quorate)
target_link_libraries(global_client PRIVATE quorate::core OpenSSL::SSL)
quorate_compile_quickly(host_program global_client)
add_dependencies(api_test node_runtime quorate_command host_program global_client)

# Releases that change types, and where an actor's data is.
quorate_test(schema quorate::testing_core)

# Questions, callers and workflows, on the deterministic coordinator.
quorate_test(workflows quorate::testing_core)

# Pools and singletons: the simulation of their roles, and their API on the deterministic coordinator.
quorate_test(pools quorate::testing_core)
quorate_fast_allocation(pools_test)

# Changed releases and faulty handlers: the model of the agreement on results, and whole clusters.
quorate_test(programs quorate::testing_core)
quorate_fast_allocation(programs_test)

# The samples that talk to real nodes.
quorate_test(samples quorate::testing_processes)
add_dependencies(samples_test node_programs map_reduce stream blob_node blob scheduler)

# Installs what was built and builds a small project outside of this tree with it, as a user would.
add_test(NAME package_test
  COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/package/run.sh" "${PROJECT_BINARY_DIR}" "${CMAKE_BUILD_TYPE}")

# The package quorate-dev, with a project of `quorate new`.
add_test(NAME dev_package_test COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/package/dev_package.py" "${PROJECT_BINARY_DIR}")

# The downloads of cmake/setup.sh, against a local server.
add_test(NAME setup_test COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/install/setup_test.py")

# The stages of cmake/optimize.sh, on a tiny project.
add_test(NAME optimize_test COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/install/optimize_test.py")

# Other processors and compilers.
file(GENERATE OUTPUT "${PROJECT_BINARY_DIR}/exported_flags"
  CONTENT "$<JOIN:$<TARGET_PROPERTY:quorate_actors,INTERFACE_COMPILE_OPTIONS>, >" CONDITION $<COMPILE_LANGUAGE:CXX>)
add_test(NAME arm_test COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/portability/arm.sh" "${PROJECT_BINARY_DIR}")
add_test(NAME clang_test COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/portability/clang.sh")

# The Debian package: built, installed, started, upgraded, removed.
add_test(NAME cloud_test COMMAND "${PROJECT_SOURCE_DIR}/samples/cloud/test.sh" "${PROJECT_BINARY_DIR}")

# The chart, the image and the Compose file; then the chart on a kubelet.
add_test(NAME deploy_test COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/deploy/run.py" "${PROJECT_BINARY_DIR}")
add_test(NAME kubelet_test COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/deploy/run.py" "${PROJECT_BINARY_DIR}" kubelet_test)

# The rules and the dashboard in samples/observe, by Prometheus' own programs; the console, in a browser, on real nodes.
add_test(NAME observe_test COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/observe/run.sh")
add_test(NAME console_test COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/console/run.py" "${PROJECT_BINARY_DIR}")
add_test(NAME chat_page_test COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/console/chat.py" "${PROJECT_BINARY_DIR}")

# The TypeScript package, installed from its packed file, and samples/render.
add_test(NAME typescript_test COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/typescript/run.py" "${PROJECT_BINARY_DIR}")

# The first command of the README, with the programs that are built.
add_test(NAME quickstart_test COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/quickstart/run.py" "${PROJECT_BINARY_DIR}")

string(REGEX MATCH "-fsanitize" sanitized "${CMAKE_CXX_FLAGS}")
if(sanitized)
  # The manual's commands have the default timeouts, which nodes under a sanitizer meet only on an idle machine.
  set(docs_options --jobs=1)
endif()
add_test(NAME docs_test COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/docs/run.py" "${PROJECT_BINARY_DIR}" ${docs_options})
# It uses the Prometheus that observe_test fetches.
set_tests_properties(docs_test PROPERTIES DEPENDS observe_test)
add_test(NAME released_test COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/released/run.py" "${PROJECT_BINARY_DIR}")
add_executable(released_program released/41772bc/program/main.cpp)
target_link_libraries(released_program PRIVATE quorate::quorate)
quorate_compile_quickly(released_program)
# It drops the result of a step.
target_compile_options(released_program PRIVATE -Wno-unused-result)
add_test(NAME etcd_clients_test COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/etcd/run.py" "${PROJECT_BINARY_DIR}")
add_test(NAME smoke_test COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/scenarios/run.py" "${PROJECT_BINARY_DIR}" smoke)
add_test(NAME tiers_test COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/tiers_test.py" "${PROJECT_BINARY_DIR}")
add_test(NAME report_test COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/report_test.py")
add_test(NAME full_test COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/full_test.py")
add_subdirectory(scenarios/actor_node)
add_library(slow_reads MODULE preload/slow_reads.cpp)
add_library(hung_writes MODULE preload/hung_writes.cpp)
target_compile_options(hung_writes PRIVATE -fno-sanitize=all)
add_library(refused_links MODULE preload/refused_links.cpp)
add_library(shifted_clock MODULE preload/shifted_clock.cpp)
# A sanitizer reads the clock before it is ready for instrumented code.
target_compile_options(shifted_clock PRIVATE -fno-sanitize=all)
target_link_options(shifted_clock PRIVATE -fno-sanitize=all)
add_test(NAME scenarios_test COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/scenarios/run.py" "${PROJECT_BINARY_DIR}" --untimed)
add_test(NAME scenarios_timed_test COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/scenarios/run.py" "${PROJECT_BINARY_DIR}" --timed)
if(sanitized)
  # Their clusters leave no processor for another suite.
  set_tests_properties(scenarios_test docs_test PROPERTIES RUN_SERIAL TRUE)
endif()

# Minutes of faults against real processes, in namespaces of their own. Its slow disk is a library that is loaded
# into the nodes.
quorate_test(fire quorate::testing_processes)
if(TARGET fire_test)
  add_library(slow_sync MODULE preload/slow_sync.cpp)
  target_link_libraries(slow_sync PRIVATE ${CMAKE_DL_LIBS})
  # lifecycle_test also loads it into the last release, which has no sanitizer.
  target_compile_options(slow_sync PRIVATE -fno-sanitize=all)
  target_link_options(slow_sync PRIVATE -fno-sanitize=all)
  add_dependencies(fire_test slow_sync node_runtime)
endif()

# Every event in a cluster's life, with all features on.
add_test(NAME lifecycle_test COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/lifecycle/run.py" "${PROJECT_BINARY_DIR}")
set(upgrade "${CMAKE_CURRENT_SOURCE_DIR}/lifecycle/run.py" "${PROJECT_BINARY_DIR}" --from=41772bc6)
add_test(NAME upgrade_test COMMAND ${upgrade})
add_test(NAME upgrade_level_8_test COMMAND ${upgrade} --level=8 upgrade)

# Power losses, on disks that a library which is loaded into the nodes records.
quorate_test(power quorate::testing_processes)
if(TARGET power_test)
  add_library(record_disk MODULE preload/record_disk.cpp preload/recording.cpp)
  target_include_directories(record_disk PRIVATE "${PROJECT_SOURCE_DIR}")
  target_link_libraries(record_disk PRIVATE ${CMAKE_DL_LIBS})
  add_dependencies(power_test record_disk node_runtime)
endif()

add_subdirectory(fuzz)
add_subdirectory(bench EXCLUDE_FROM_ALL)

quorate_schedule_suites()
