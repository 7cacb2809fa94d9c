# SPDX-License-Identifier: BSD-3-Clause
cmake_minimum_required(VERSION 4.4)
project(quorate VERSION 0.7.0 LANGUAGES CXX)
include(cmake/require_compiler.cmake)

option(QUORATE_TESTS "Build the tests, the benchmarks and the samples" ${PROJECT_IS_TOP_LEVEL})
option(QUORATE_INSTALL "Generate install rules" ${PROJECT_IS_TOP_LEVEL})
option(QUORATE_FUZZ "Build nothing but the targets for libFuzzer; needs clang: see tests/fuzz/run.sh" OFF)

set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
# There are no modules. Scanning for them would preprocess every source twice, and keep it out of unity builds.
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)

if(PROJECT_IS_TOP_LEVEL)
  if(NOT CMAKE_BUILD_TYPE)
    set(CMAKE_BUILD_TYPE Release CACHE STRING "" FORCE)
  endif()
  # Line numbers in a crash report are worth the larger files.
  set(CMAKE_CXX_FLAGS_RELEASE "-O2 -g1 -DNDEBUG")
  # Not every compiler adds one. Without it, a node reads all its code at each start to identify its program.
  add_link_options(LINKER:--build-id)
  find_program(QUORATE_CCACHE ccache)
  if(QUORATE_CCACHE AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
    # With a base directory, ccache passes relative paths to the compiler, so that checkouts share their objects.
    # The locale, which the quick start sets, changes only the text of warnings.
    set(CMAKE_CXX_COMPILER_LAUNCHER env "CCACHE_BASEDIR=${PROJECT_SOURCE_DIR}" CCACHE_SLOPPINESS=locale "${QUORATE_CCACHE}")
    cmake_path(RELATIVE_PATH PROJECT_SOURCE_DIR BASE_DIRECTORY "${PROJECT_BINARY_DIR}" OUTPUT_VARIABLE relative_source)
    add_compile_options("-ffile-prefix-map=${relative_source}=.")
  endif()
endif()

if(NOT PROJECT_IS_TOP_LEVEL)
  # The enclosing project sees CAF::core, protobuf::protoc and the others, as it would after find_package(quorate).
  set(CMAKE_FIND_PACKAGE_TARGETS_GLOBAL ON)
endif()
include(cmake/libraries.cmake)
find_package(Protobuf REQUIRED)
find_package(spdlog REQUIRED)
if(PROJECT_IS_TOP_LEVEL OR QUORATE_TESTS OR QUORATE_INSTALL)
  find_package(RocksDB REQUIRED)
else()
  find_package(RocksDB QUIET)
endif()
# Versions of RocksDB differ in how they report damaged files: see runtime/storage/checked_iterator.hpp.
if(NOT RocksDB_FOUND)
  message(WARNING "Quorate: RocksDB was not found, so only quorate::core, quorate::testing_core and quorate::client can be "
    "built. Add Quorate with EXCLUDE_FROM_ALL, or install RocksDB.")
  add_library(RocksDB::rocksdb-shared INTERFACE IMPORTED)
elseif(NOT RocksDB_VERSION MATCHES "^(7[.]8|9[.]10|11[.]8)[.]")
  message(WARNING "Quorate is not tested with RocksDB ${RocksDB_VERSION}. Before you rely on it, run tests/run.sh --system, "
    "which includes the tests of damaged files and power losses.")
endif()
find_package(nlohmann_json REQUIRED)
find_package(Boost 1.74 REQUIRED)
find_package(OpenSSL REQUIRED)
find_package(Threads REQUIRED)
include(cmake/caf.cmake)

# No folder of the machine that builds gets into what is installed, neither as __FILE__ nor with debug information. The
# last one that fits counts.
cmake_path(SET caf_prefix NORMALIZE "${CAF_DIR}/../../..")
string(REGEX REPLACE "/$" "" caf_prefix "${caf_prefix}")
add_compile_options("-ffile-prefix-map=${PROJECT_SOURCE_DIR}=." "-ffile-prefix-map=${PROJECT_BINARY_DIR}=build"
  "-ffile-prefix-map=${caf_prefix}=caf")

# Other people's headers come from imported targets, which CMake treats as SYSTEM.
add_compile_options(-Wall -Wextra -Wconversion)
# Other compilers and libraries than those of CI cause other warnings, which must not stop a user's build.
set(quorate_werror_default OFF)
if("${CMAKE_CXX_COMPILER_ID} ${CMAKE_CXX_COMPILER_VERSION}" MATCHES "^GNU 16[.]" AND RocksDB_VERSION MATCHES "^7[.]8[.]")
  set(quorate_werror_default ${PROJECT_IS_TOP_LEVEL})
endif()
option(QUORATE_WERROR "Treat compiler warnings as errors" ${quorate_werror_default})
if(QUORATE_WERROR)
  add_compile_options(-Werror)
endif()
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # It assumes that a returned reference points into any temporary argument, such as the key of a lookup.
  add_compile_options(-Wno-dangling-reference)
else()
  # GCC leaves this out of -Wconversion.
  add_compile_options(-Wno-sign-conversion)
endif()

# What is installed is for whoever runs it, whatever the umask of whoever installs it.
set(CMAKE_INSTALL_DEFAULT_DIRECTORY_PERMISSIONS
  OWNER_READ OWNER_WRITE OWNER_EXECUTE GROUP_READ GROUP_EXECUTE WORLD_READ WORLD_EXECUTE)

include(cmake/build_speed.cmake)
include(cmake/proto.cmake)
# What a project's own .proto files find their imports below, as the installed package says it.
set(quorate_PROTO_DIR "${PROJECT_SOURCE_DIR}" CACHE INTERNAL "The import path of Quorate's .proto files")
set(quorate_node_FOUND "${RocksDB_FOUND}" CACHE INTERNAL "Whether durable nodes can be built")

if(QUORATE_FUZZ)
  add_compile_options(-fsanitize=fuzzer-no-link,address,undefined -fno-sanitize-recover=undefined)
endif()

include(cmake/rooms.cmake)
include(cmake/commit.cmake)
include(cmake/starter.cmake)
if(QUORATE_FUZZ)
  add_subdirectory(tests/fuzz)
  return()
endif()
include(cmake/allocator.cmake)
include(cmake/fast_node.cmake)
include(cmake/shared_client.cmake)
include(cmake/optimize/exclusions.cmake)
if(QUORATE_INSTALL)
  add_subdirectory(runtime)
else()
  # CMake ignores the install rules of an excluded directory. Its programs are still built.
  add_subdirectory(runtime EXCLUDE_FROM_ALL)
  get_directory_property(quorate_excluded EXCLUDE_FROM_ALL)
  if(NOT quorate_excluded)
    set_target_properties(node_runtime quorate_command PROPERTIES EXCLUDE_FROM_ALL OFF)
  endif()
endif()
if(QUORATE_TESTS)
  enable_testing()
endif()
# Also without our tests: the harness is there for users' own.
add_subdirectory(tests)
if(QUORATE_TESTS)
  add_subdirectory(samples)
  add_subdirectory(tests/package)
endif()

if(QUORATE_INSTALL)
  include(cmake/install.cmake)
endif()
if(QUORATE_INSTALL AND PROJECT_IS_TOP_LEVEL)
  include(cmake/deb.cmake)
endif()
