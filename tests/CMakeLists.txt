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

# quorate_test(<folder> <target>...): all .cpp files of one folder make one program and one CTest test.
function(quorate_test folder)
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS "${CMAKE_CURRENT_SOURCE_DIR}/${folder}/*.cpp")
  if(NOT sources)
    return()
  endif()
  add_executable(${folder}_test ${sources})
  target_link_libraries(${folder}_test PRIVATE quorate_test_main ${ARGN})
  # What takes time in a test is in the libraries.
  quorate_compile_quickly(${folder}_test)
  target_compile_definitions(${folder}_test PRIVATE DOCTEST_CONFIG_SUPER_FAST_ASSERTS)
  if(QUORATE_UNITY)
    set_target_properties(${folder}_test PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 32)
    target_compile_options(${folder}_test PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
    # What they specialise stands in others' namespaces; the system has some headers twice.
    foreach(source IN LISTS sources)
      file(STRINGS "${source}" special REGEX "^template <>|^#include <linux/" LIMIT_COUNT 1)
      if(special)
        set_source_files_properties("${source}" PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
      endif()
    endforeach()
  endif()
  if(folder MATCHES "^(simulation|shards|protocols|sync|balancers)$")
    # These only compute. They run on the processor time that the suites with real timeouts leave over, and the short
    # ones one at a time.
    add_test(NAME ${folder}_test COMMAND nice -n 19 "$<TARGET_FILE:${folder}_test>")
    if(NOT folder STREQUAL "simulation")
      set_tests_properties(${folder}_test PROPERTIES RESOURCE_LOCK processors)
    endif()
    quorate_fast_allocation(${folder}_test)
  else()
    add_test(NAME ${folder}_test COMMAND ${folder}_test)
  endif()
endfunction()

foreach(folder IN ITEMS actors protocols balancers sync runtime simulation shards process)
  quorate_test(${folder} quorate::testing quorate::runtime)
endforeach()
# The linker prefers a test's copy of a template to the library's, which would slow the simulator.
target_compile_options(simulation_test PRIVATE $<$<CONFIG:Release>:-O1>)
target_compile_options(shards_test PRIVATE $<$<CONFIG:Release>:-O1>)
# Reads source text only, so that it still builds when nothing else does.
quorate_test(tidy)
add_test(NAME tidy_format COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/tidy/format.sh")
add_test(NAME tidy_clang COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/lint/run.py" "${PROJECT_BINARY_DIR}")
add_test(NAME lint_test COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/lint/self_test.py")

if(TARGET process_test AND TARGET node_runtime)
  add_dependencies(process_test node_runtime own_node actor_node quorate_command)
  target_compile_definitions(process_test PRIVATE QUORATE_COMMAND="$<TARGET_FILE:quorate_command>")
  target_compile_definitions(process_test PRIVATE QUORATE_OWN_NODE="$<TARGET_FILE:own_node>")
endif()

# The public API, in a program of its own: it registers CAF's types before main.
quorate_test(api quorate::testing)
add_executable(host_program host_program/main.cpp)
target_link_libraries(host_program PRIVATE quorate::quorate)
quorate_compile_quickly(host_program)
add_dependencies(api_test node_runtime quorate_command host_program)
target_compile_definitions(api_test PRIVATE QUORATE_HOST_PROGRAM="$<TARGET_FILE:host_program>")
target_compile_definitions(api_test PRIVATE QUORATE_COMMAND="$<TARGET_FILE:quorate_command>")

# The samples that talk to real nodes.
quorate_test(samples quorate::testing quorate::runtime)
if(TARGET samples_test)
  foreach(program IN ITEMS map_reduce stream blob_node blob scheduler)
    string(TOUPPER ${program} name)
    target_compile_definitions(samples_test PRIVATE QUORATE_${name}="$<TARGET_FILE:${program}>")
    add_dependencies(samples_test ${program})
  endforeach()
  add_dependencies(samples_test node_runtime quorate_command)
  target_compile_definitions(samples_test PRIVATE QUORATE_COMMAND="$<TARGET_FILE:quorate_command>")
endif()

# Installs what was built and builds a small project outside of this tree with it, as a user would.
add_test(NAME package_test
  COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/package/run.sh" "${PROJECT_BINARY_DIR}" "${CMAKE_BUILD_TYPE}")

# The downloads of cmake/setup.sh, against a local server.
add_test(NAME setup_test COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/install/setup_test.py")

# The Debian package: built, installed, started, upgraded, removed.
add_test(NAME cloud_test COMMAND "${PROJECT_SOURCE_DIR}/samples/cloud/test.sh" "${PROJECT_BINARY_DIR}")

# The chart, the image and the Compose file; then the chart on a kubelet.
add_test(NAME deploy_test COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/deploy/run.py" "${PROJECT_BINARY_DIR}")
add_test(NAME kubelet_test COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/deploy/run.py" "${PROJECT_BINARY_DIR}" kubelet_test)
set_tests_properties(kubelet_test PROPERTIES LABELS full RUN_SERIAL TRUE)

# The rules and the dashboard in samples/observe, by Prometheus' own programs; the console, in a browser, on real nodes.
add_test(NAME observe_test COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/observe/run.sh")
add_test(NAME console_test COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/console/nodes.sh" "${PROJECT_BINARY_DIR}"
  "${CMAKE_CURRENT_SOURCE_DIR}/console/run.sh")

# The first command of the README, with the programs that are built.
add_test(NAME quickstart_test COMMAND "${PROJECT_SOURCE_DIR}/samples/quickstart.sh")
set_tests_properties(quickstart_test PROPERTIES RESOURCE_LOCK sample_ports
  ENVIRONMENT "QUORATE_NODE_RUNTIME=${PROJECT_BINARY_DIR}/runtime/node_runtime")

string(REGEX MATCH "-fsanitize" sanitized "${CMAKE_CXX_FLAGS}")
if(sanitized)
  # The manual's commands have the default timeouts, which nodes under a sanitizer meet only on an idle machine.
  set(docs_options --jobs=1)
endif()
add_test(NAME docs_test COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/docs/run.py" "${PROJECT_BINARY_DIR}" ${docs_options})
# It uses the Prometheus that observe_test fetches.
set_tests_properties(docs_test PROPERTIES DEPENDS observe_test)
add_test(NAME released_test COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/released/run.py" "${PROJECT_BINARY_DIR}")
add_test(NAME upgrade_test COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/upgrade" 4716c50)
set_tests_properties(upgrade_test PROPERTIES LABELS full RUN_SERIAL TRUE)
add_test(NAME report_test COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/report_test.py")
add_test(NAME full_test COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/full_test.py")
add_subdirectory(scenarios/actor_node)
add_library(slow_reads MODULE preload/slow_reads.cpp)
add_test(NAME scenarios_test COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/scenarios/run.py" "${PROJECT_BINARY_DIR}")
if(sanitized)
  # The scenarios' three clusters at a time leave no processor for another suite.
  set_tests_properties(scenarios_test docs_test PROPERTIES RUN_SERIAL TRUE)
endif()

# Minutes of faults against real processes, in namespaces of their own. Its slow disk is a library that is loaded
# into the nodes.
quorate_test(fire quorate::testing quorate::runtime)
if(TARGET fire_test)
  add_library(slow_sync MODULE preload/slow_sync.cpp)
  target_link_libraries(slow_sync PRIVATE ${CMAKE_DL_LIBS})
  # lifecycle_test also loads it into the last release, which has no sanitizer.
  target_compile_options(slow_sync PRIVATE -fno-sanitize=all)
  target_link_options(slow_sync PRIVATE -fno-sanitize=all)
  target_compile_definitions(fire_test PRIVATE QUORATE_SLOW_SYNC_LIBRARY="$<TARGET_FILE:slow_sync>")
  add_dependencies(fire_test slow_sync node_runtime)
endif()

# Every event in a cluster's life, with all features on.
add_test(NAME lifecycle_test COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/lifecycle/run.py" "${PROJECT_BINARY_DIR}")

# Power losses, on disks that a library which is loaded into the nodes records.
quorate_test(power quorate::testing quorate::runtime)
if(TARGET power_test)
  add_library(record_disk MODULE preload/record_disk.cpp preload/recording.cpp)
  target_include_directories(record_disk PRIVATE "${PROJECT_SOURCE_DIR}")
  target_link_libraries(record_disk PRIVATE ${CMAKE_DL_LIBS})
  target_compile_definitions(power_test PRIVATE QUORATE_RECORD_DISK_LIBRARY="$<TARGET_FILE:record_disk>")
  add_dependencies(power_test record_disk node_runtime)
endif()

add_subdirectory(fuzz)
add_subdirectory(bench EXCLUDE_FROM_ALL)

# These check sources and packaging, which do not depend on a sanitizer.
set_tests_properties(tidy_format report_test full_test observe_test package_test cloud_test deploy_test setup_test
  PROPERTIES LABELS tooling)
set_tests_properties(simulation_test shards_test PROPERTIES LABELS search)
set_tests_properties(tidy_clang lint_test PROPERTIES LABELS "tooling;lint")

# Suites start in the order of their times in tests/budget, the longest first.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS "${CMAKE_CURRENT_SOURCE_DIR}/budget")
file(STRINGS budget lines REGEX "^(run|full) ")
foreach(line IN LISTS lines)
  string(REPLACE " " ";" line "${line}")
  list(POP_FRONT line run suite seconds)
  if(TEST ${suite})
    set_tests_properties(${suite} PROPERTIES COST ${seconds} SKIP_RETURN_CODE 77)
  endif()
endforeach()

function(quorate_tests_below folder out)
  get_property(found DIRECTORY "${folder}" PROPERTY TESTS)
  get_property(folders DIRECTORY "${folder}" PROPERTY SUBDIRECTORIES)
  foreach(below IN LISTS folders)
    quorate_tests_below("${below}" more)
    list(APPEND found ${more})
  endforeach()
  set(${out} "${found}" PARENT_SCOPE)
endfunction()

function(quorate_check_budget)
  quorate_tests_below("${PROJECT_SOURCE_DIR}" suites)
  add_test(NAME tidy_budget COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/tests/tidy/budget.py" check tidy_budget ${suites})
endfunction()
cmake_language(DEFER DIRECTORY "${PROJECT_SOURCE_DIR}" CALL quorate_check_budget)
