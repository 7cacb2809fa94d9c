# SPDX-License-Identifier: BSD-3-Clause
# Finds CAF. As part of another project, builds it first if it is missing, into the cache that cmake/setup.sh uses.
string(COMPARE NOTEQUAL "${PROJECT_SOURCE_DIR}" "${CMAKE_SOURCE_DIR}" quorate_is_subproject)
option(QUORATE_FETCH_CAF "Download and build CAF if it is not on CMAKE_PREFIX_PATH" ${quorate_is_subproject})

# CAF's version file accepts equality only.
set(caf_request CAF 0.18.7 EXACT COMPONENTS core io)
find_package(${caf_request} QUIET)
if(NOT CAF_FOUND AND QUORATE_FETCH_CAF)
  message(STATUS "Quorate: getting CAF 0.18.7 with cmake/setup.sh")
  # Configuring a project must not install system packages.
  execute_process(
    COMMAND "${CMAKE_COMMAND}" -E env "CXX=${CMAKE_CXX_COMPILER}" QUORATE_SKIP_PACKAGES=1
            bash "${PROJECT_SOURCE_DIR}/cmake/setup.sh"
    OUTPUT_VARIABLE caf_prefix OUTPUT_STRIP_TRAILING_WHITESPACE RESULT_VARIABLE setup_status)
  if(NOT setup_status EQUAL 0)
    message(FATAL_ERROR "cmake/setup.sh could not build CAF 0.18.7. Fix the error above, or add your own build of CAF to "
      "CMAKE_PREFIX_PATH.")
  endif()
  list(APPEND CMAKE_PREFIX_PATH "${caf_prefix}")
  find_package(${caf_request} QUIET)
endif()
if(NOT CAF_FOUND)
  message(FATAL_ERROR "CAF 0.18.7 is not on CMAKE_PREFIX_PATH. `. ${PROJECT_SOURCE_DIR}/cmake/setup.sh` builds it, once "
    "for this machine, and sets that.")
endif()
