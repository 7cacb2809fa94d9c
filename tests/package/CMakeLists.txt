# SPDX-License-Identifier: BSD-3-Clause
# run.sh builds the projects in this folder. This target only gives clang-tidy and editors the files' compiler flags.
add_library(package_sources OBJECT EXCLUDE_FROM_ALL own_headers/program.cpp shared_client/module.cpp)
target_link_libraries(package_sources PRIVATE quorate::testing)
