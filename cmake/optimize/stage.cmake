# SPDX-License-Identifier: BSD-3-Clause
# Turns any project's release build into a stage of cmake/optimize.sh, which passes this file as CMAKE_PROJECT_INCLUDE.
# QUORATE_OPTIMIZE_STAGE is `instrumented` or `optimized`. A target with the property QUORATE_NO_PROFILE is compiled as usual.
if(CMAKE_CXX_COMPILER_ID AND NOT CMAKE_CXX_COMPILER_ID STREQUAL GNU)
  message(FATAL_ERROR "The optimized build needs GCC, but ${CMAKE_BINARY_DIR} uses ${CMAKE_CXX_COMPILER}. Delete that folder, and "
    "choose g++.")
endif()

# A plain ar may be unable to list the symbols of objects for link-time optimization.
if(QUORATE_OPTIMIZE_STAGE STREQUAL optimized AND CMAKE_CXX_COMPILER_AR)
  set(CMAKE_AR "${CMAKE_CXX_COMPILER_AR}")
  set(CMAKE_RANLIB "${CMAKE_CXX_COMPILER_RANLIB}")
endif()
include_guard(GLOBAL)

function(quorate_stage_compilation target)
  get_property(excluded TARGET ${target} PROPERTY QUORATE_NO_PROFILE)
  if(NOT excluded)
    get_property(launcher TARGET ${target} PROPERTY CXX_COMPILER_LAUNCHER)
    set_property(TARGET ${target} PROPERTY CXX_COMPILER_LAUNCHER
      "${CMAKE_CURRENT_FUNCTION_LIST_DIR}/compile.sh" ${QUORATE_OPTIMIZE_STAGE} "${CMAKE_CXX_COMPILER}" ${launcher})
  endif()
endfunction()

function(quorate_stage_link target)
  if(QUORATE_OPTIMIZE_STAGE STREQUAL instrumented)
    target_sources(${target} PRIVATE $<TARGET_OBJECTS:quorate_patient_exit>)
    target_link_options(${target} PRIVATE -fprofile-generate LINKER:--wrap=_ZN7quorate9end_afterEjPKci)
    return()
  endif()
  # The link generates the code, so it needs the options for warnings and for paths in debug information.
  get_property(options TARGET ${target} PROPERTY COMPILE_OPTIONS)
  list(FILTER options INCLUDE REGEX "^-(W[^,]*$|f(file|debug)-prefix-map=)")
  # Code outside this share of all executed blocks is optimized for size. A node's profile is flat, so this is above GCC's 99 %.
  target_link_options(${target} PRIVATE --param=hot-bb-count-ws-permille=999)
  set(jobs auto)
  if("$ENV{CMAKE_BUILD_PARALLEL_LEVEL}" MATCHES "^[1-9][0-9]*$")
    set(jobs "$ENV{CMAKE_BUILD_PARALLEL_LEVEL}")
  endif()
  # lld cannot read GCC's objects for link-time optimization.
  target_link_options(${target} PRIVATE ${options} -Wno-error -flto=${jobs} -fuse-ld=bfd)
endfunction()

function(quorate_stage_directory directory)
  get_directory_property(targets DIRECTORY "${directory}" BUILDSYSTEM_TARGETS)
  foreach(target IN LISTS targets)
    get_property(type TARGET ${target} PROPERTY TYPE)
    if(type MATCHES "^(EXECUTABLE|SHARED_LIBRARY|MODULE_LIBRARY)$")
      quorate_stage_link(${target})
    endif()
    if(NOT type MATCHES "^(UTILITY|INTERFACE_LIBRARY)$")
      quorate_stage_compilation(${target})
    endif()
  endforeach()
  get_directory_property(children DIRECTORY "${directory}" SUBDIRECTORIES)
  foreach(child IN LISTS children)
    quorate_stage_directory("${child}")
  endforeach()
endfunction()

function(quorate_stage_project)
  quorate_stage_directory("${CMAKE_SOURCE_DIR}")
  add_library(quorate_patient_exit OBJECT EXCLUDE_FROM_ALL "${CMAKE_CURRENT_FUNCTION_LIST_DIR}/patient_exit.cpp")
  set_target_properties(quorate_patient_exit PROPERTIES POSITION_INDEPENDENT_CODE ON)
endfunction()

cmake_language(DEFER DIRECTORY "${CMAKE_SOURCE_DIR}" CALL quorate_stage_project)
