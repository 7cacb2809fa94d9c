# SPDX-License-Identifier: BSD-3-Clause
# Finds the commit that --version prints.
set(QUORATE_COMMIT "" CACHE STRING "The commit that --version prints; by default it comes from git")

# `git archive` replaces this placeholder (.gitattributes).
set(commit "$Format:%h$")
if(QUORATE_COMMIT)
  set(commit "${QUORATE_COMMIT}")
elseif(EXISTS "${PROJECT_SOURCE_DIR}/.git")
  execute_process(COMMAND git -C "${PROJECT_SOURCE_DIR}" rev-parse --short HEAD
    OUTPUT_VARIABLE commit OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
  execute_process(COMMAND git -C "${PROJECT_SOURCE_DIR}" rev-parse --path-format=absolute --git-path logs/HEAD
    OUTPUT_VARIABLE reflog OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
  if(EXISTS "${reflog}")
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS "${reflog}")
  endif()
endif()
if(commit MATCHES "^[A-Za-z0-9.+-]+$")
  target_compile_definitions(quorate_runtime_base_version PRIVATE QUORATE_COMMIT="${commit}")
endif()
