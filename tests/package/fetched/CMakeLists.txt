# SPDX-License-Identifier: BSD-3-Clause
# Gets Quorate from the git repository URL at COMMIT, and builds a program with it.
cmake_minimum_required(VERSION 3.25)
project(fetched CXX)

include(FetchContent)
FetchContent_Declare(quorate GIT_REPOSITORY "${URL}" GIT_TAG "${COMMIT}")
FetchContent_MakeAvailable(quorate)

add_executable(compose "${quorate_SOURCE_DIR}/samples/compose.cpp")
target_link_libraries(compose PRIVATE quorate::quorate)
