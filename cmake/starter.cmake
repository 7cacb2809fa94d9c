# SPDX-License-Identifier: BSD-3-Clause
# Builds the files of samples/starter into the command line, for `quorate new`.
set(starter_rows "")
foreach(name IN ITEMS CMakeLists.txt starter.hpp main.cpp starter_test.cpp README.md .gitignore)
  set(path "${PROJECT_SOURCE_DIR}/samples/starter/${name}")
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS "${path}")
  file(READ "${path}" text)
  string(APPEND starter_rows "{\"${name}\", R\"file(${text})file\"},\n")
endforeach()
set(starter_source "${PROJECT_BINARY_DIR}/generated/runtime/cli/starter_files.cpp")
file(CONFIGURE OUTPUT "${starter_source}" @ONLY CONTENT [[#include "runtime/cli/starter_files.hpp"
std::vector<quorate::cli::starter_file> quorate::cli::starter_files() { return {@starter_rows@}; }
]])
set_source_files_properties("${starter_source}" PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
target_sources(quorate_runtime_cli PRIVATE "${starter_source}")
