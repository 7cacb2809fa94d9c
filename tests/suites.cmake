# SPDX-License-Identifier: BSD-3-Clause
# Builds the doctest programs, and schedules the suites as tests/suites describes them.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS suites real_time_files)
file(STRINGS real_time_files quorate_real_time_files REGEX "^tests/")
file(STRINGS suites rows REGEX "^[a-z]")
set(quorate_suites "")
foreach(row IN LISTS rows)
  string(REGEX REPLACE "[ \t]+" ";" columns "${row}")
  list(POP_FRONT columns suite tier traits)
  string(REPLACE "," ";" quorate_labels_of_${suite} "${tier},${traits}")
  list(APPEND quorate_suites ${suite})
endforeach()

# Runs a command at the priority that tests/run.sh sets. That is low only beside suites with real timeouts, because on a busy machine
# it would starve the quick tier.
set(quorate_yielding sh -c [[exec nice -n "$((QUORATE_NICE))" "$@"]] sh)

# quorate_compile_tests(<target> <library>...): sets the options of a target that has doctest cases.
function(quorate_compile_tests target)
  target_link_libraries(${target} PRIVATE quorate_test_main ${ARGN})
  # What takes time in a test is in the libraries.
  quorate_compile_quickly(${target})
  # doctest reports the lines of failures by itself.
  target_compile_options(${target} PRIVATE $<$<CONFIG:Release>:-g0>)
  target_compile_definitions(${target} PRIVATE DOCTEST_CONFIG_SUPER_FAST_ASSERTS)
  if(QUORATE_UNITY)
    set_target_properties(${target} PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 32)
    target_compile_options(${target} PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
    # The kernel's headers clash with those of the C library.
    get_target_property(sources ${target} SOURCES)
    foreach(source IN LISTS sources)
      file(STRINGS "${source}" special REGEX "^#include <linux/" LIMIT_COUNT 1)
      if(special)
        set_source_files_properties("${source}" PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
      endif()
    endforeach()
  endif()
endfunction()

# quorate_add_suite(<suite> <program> <argument>...)
function(quorate_add_suite suite program)
  set(launcher "")
  if(quorate_labels_of_${suite} MATCHES "compute|search")
    set(launcher ${quorate_yielding})
  endif()
  add_test(NAME ${suite} COMMAND ${launcher} "$<TARGET_FILE:${program}>" ${ARGN})
endfunction()

# quorate_test(<folder> <library>...): builds the folder's .cpp files into the program and suite <folder>_test.
# The suite leaves out the cases of these parts, if tests/suites lists them:
#   <folder>_quick_test  the files that are not in tests/real_time_files; also a program, so that it builds without the others
#   <folder>_timed_test  the cases of the doctest suite "timed"
#   <folder>_<part>_test for each of quorate_parts_of_<folder>_test, the files that match quorate_files_of_<part>
function(quorate_test folder)
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS "${CMAKE_CURRENT_SOURCE_DIR}/${folder}/*.cpp")
  if(NOT sources)
    return()
  endif()
  set(excluded none)
  set(quick_cases "")
  if(${folder}_quick_test IN_LIST quorate_suites)
    list(JOIN quorate_real_time_files "|" real_time)
    set(quick_sources ${sources})
    list(FILTER quick_sources EXCLUDE REGEX "${real_time}")
    list(FILTER sources INCLUDE REGEX "${real_time}")
    set(quick_cases ${folder}_quick_cases)
    add_library(${quick_cases} OBJECT ${quick_sources})
    quorate_compile_tests(${quick_cases} ${ARGN})
    add_executable(${folder}_quick_test)
    target_link_libraries(${folder}_quick_test PRIVATE ${quick_cases} quorate_test_main ${ARGN})
    quorate_add_suite(${folder}_quick_test ${folder}_quick_test)
    # Excluding files, unlike selecting the others, cannot lose a case that a header defines.
    list(TRANSFORM quick_sources REPLACE "^.*/tests/${folder}/" "*tests/${folder}/")
    list(JOIN quick_sources "," excluded)
  endif()
  foreach(part IN LISTS quorate_parts_of_${folder}_test)
    quorate_add_suite(${folder}_${part}_test ${folder}_test
      "--source-file=${quorate_files_of_${part}}" "--source-file-exclude=${excluded}")
    string(APPEND excluded ",${quorate_files_of_${part}}")
  endforeach()
  set(filters "--source-file-exclude=${excluded}")
  add_executable(${folder}_test ${sources})
  quorate_compile_tests(${folder}_test ${quick_cases} ${ARGN})
  if(${folder}_timed_test IN_LIST quorate_suites)
    quorate_add_suite(${folder}_timed_test ${folder}_test --test-suite=timed)
    list(APPEND filters --test-suite-exclude=timed)
  endif()
  quorate_add_suite(${folder}_test ${folder}_test ${filters})
endfunction()

# quorate_schedule_suites(): gives the suites of the current directory their labels, order and share of the machine.
function(quorate_schedule_suites)
  include(ProcessorCount)
  ProcessorCount(cores)
  list(LENGTH quorate_suites cost)
  foreach(suite IN LISTS quorate_suites)
    set(labels ${quorate_labels_of_${suite}})
    if(TEST ${suite})
      set_tests_properties(${suite} PROPERTIES LABELS "${labels}" COST ${cost} SKIP_RETURN_CODE 77)
      if("alone" IN_LIST labels)
        set_tests_properties(${suite} PROPERTIES RUN_SERIAL TRUE)
      elseif("many" IN_LIST labels)
        set_tests_properties(${suite} PROPERTIES PROCESSORS ${cores})
      endif()
    endif()
    math(EXPR cost "${cost} - 1")
  endforeach()
endfunction()
