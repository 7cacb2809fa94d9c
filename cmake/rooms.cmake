# SPDX-License-Identifier: BSD-3-Clause
# One library for each line of cmake/arrows: quorate_<folder>, alias quorate::<folder>, slashes written as underscores
# (quorate::runtime_ports_http), of all .cpp and .proto files that lie directly in that folder, so that a new file needs
# no edit here. A line that names no folder names a file pair. What they use of others' libraries stands below.
# No installed header includes these two.
set(boost $<BUILD_INTERFACE:Boost::headers>)
set(json $<BUILD_INTERFACE:nlohmann_json::nlohmann_json>)
set(external_actors protobuf::libprotobuf)
set(external_actors_shell CAF::core Threads::Threads)
set(external_runtime_framework_replicated_codec CAF::core protobuf::libprotobuf ${json})
set(external_runtime_framework_effects quorate_external::sodium)
set(external_runtime_encoding ${boost} quorate_external::sodium)
set(external_runtime_base_files OpenSSL::Crypto)
set(external_runtime_base_json ${json} quorate_external::simdjson)
set(external_runtime_base_sockets quorate_external::uriparser)
set(external_runtime_base_tls OpenSSL::SSL OpenSSL::Crypto)
set(external_runtime_base_http_client ${boost} OpenSSL::SSL OpenSSL::Crypto Threads::Threads)
set(external_runtime_base_secrets quorate_external::sodium quorate_external::crypt)
set(external_runtime_base_log spdlog::spdlog ${json} Threads::Threads)
# Its parser of configuration text.
set(external_runtime_spec CAF::core)
set(external_runtime_storage RocksDB::rocksdb-shared Threads::Threads)
set(external_runtime_observe ${json} quorate_external::prometheus-cpp-core)
set(external_runtime_ports_gateway Threads::Threads)
set(external_runtime_ports_http ${boost} Threads::Threads)
set(external_runtime_etcd_grpc quorate_external::nghttp2 OpenSSL::Crypto ${json} Threads::Threads)
set(external_runtime_etcd_api OpenSSL::Crypto)
set(external_runtime_etcd_files OpenSSL::Crypto)
set(external_runtime_etcd_mode quorate_external::yaml-cpp)
set(external_runtime_etcd_node quorate_external::prometheus-cpp-core)
set(external_runtime_ports_http_pages ${json} OpenSSL::Crypto)
# CLI11 has headers only, and nobody who links this needs them.
set(external_runtime_cli ${json} OpenSSL::Crypto Threads::Threads)
set(external_runtime_cli_requests ${json})
set(external_runtime_cli_doctor ${json} Threads::Threads)
set(external_runtime_backup ${boost} ${json} OpenSSL::Crypto Threads::Threads)
set(external_runtime_recovery ${json})
set(external_runtime_server ${json})
set(external_runtime_client ${json})
set(external_runtime_transport CAF::io OpenSSL::SSL OpenSSL::Crypto)

# Compiling many files together (cmake/units) takes less than half the time from nothing, but longer after a small change.
option(QUORATE_UNITY "Compile many files together" ON)

# For users, quorate::actors and these others link the folder with all its subfolders. The folder alone is quorate::<name>_core.
set(quorate_umbrellas actors protocols balancers sync)

option(QUORATE_PORTABLE_STATE "Compile Quorate and its users so that Arm computes the same state as x86" ON)

# quorate_set_usage(<target> <scope>): the language standard and include paths of Quorate's headers.
function(quorate_set_usage target scope)
  target_compile_features(${target} ${scope} cxx_std_23)
  # Installed, both stand below one folder, so that includes read the same: "actors/ids.hpp".
  target_include_directories(${target} ${scope}
    "$<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}>" "$<INSTALL_INTERFACE:include/quorate>")
  target_include_directories(${target} SYSTEM ${scope} "$<BUILD_INTERFACE:${PROJECT_BINARY_DIR}/generated>")
endfunction()

# quorate_library(<name> [STATIC] [NOT_INSTALLED] [SOURCES <file>...] [LINK <target>...]): a library of ours, installed with the others.
# STATIC: its sources are added later.
function(quorate_library name)
  cmake_parse_arguments(arg "STATIC;NOT_INSTALLED" "PUBLIC_NAME" "SOURCES;LINK" ${ARGN})
  if(arg_PUBLIC_NAME)
    set(public_name ${arg_PUBLIC_NAME})
  elseif(name IN_LIST quorate_umbrellas)
    set(public_name ${name}_core)
  else()
    set(public_name ${name})
  endif()
  set(target "quorate_${name}")
  if(arg_SOURCES OR arg_STATIC)
    add_library(${target} STATIC ${arg_SOURCES})
    set(scope PUBLIC)
    # So that it links into a shared object. In a program, the linker removes most of the cost.
    set_target_properties(${target} PROPERTIES POSITION_INDEPENDENT_CODE ON)
    target_compile_options(${target} PRIVATE -fno-semantic-interposition)
  else()
    # A static library must have a source; this folder has headers only.
    add_library(${target} INTERFACE)
    set(scope INTERFACE)
  endif()
  add_library(quorate::${public_name} ALIAS ${target})
  quorate_set_usage(${target} ${scope})
  if(QUORATE_PORTABLE_STATE)
    # On Arm, `char` is unsigned and a * b + c is rounded only once.
    target_compile_options(${target} ${scope} "$<$<COMPILE_LANGUAGE:CXX>:-fsigned-char;-ffp-contract=off>")
  endif()
  if(QUORATE_UNITY AND scope STREQUAL PUBLIC)
    set_target_properties(${target} PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0)
    # A type of a .cpp file may well have members whose types are that file's own.
    target_compile_options(${target} PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
  endif()
  target_link_libraries(${target} ${scope} ${arg_LINK})
  set_target_properties(${target} PROPERTIES EXPORT_NAME ${public_name})
  if(QUORATE_INSTALL AND NOT arg_NOT_INSTALLED)
    install(TARGETS ${target} EXPORT quorate ARCHIVE DESTINATION lib)
    if(scope STREQUAL PUBLIC)
      set_property(GLOBAL APPEND PROPERTY QUORATE_INSTALLED_LIBRARIES ${target})
    endif()
  endif()
endfunction()

include(cmake/units.cmake)

set_property(DIRECTORY "${PROJECT_SOURCE_DIR}" APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS "${PROJECT_SOURCE_DIR}/cmake/arrows")
file(STRINGS "${PROJECT_SOURCE_DIR}/cmake/arrows" rows REGEX "^[a-z].*:")
list(FILTER rows EXCLUDE REGEX "^tests/")
set(all_generated "")
foreach(row IN LISTS rows)
  string(REGEX MATCH "^([a-z_/]+): *(.*)$" matched "${row}")
  set(room "${CMAKE_MATCH_1}")
  string(REGEX REPLACE " +pure$" "" below "${CMAKE_MATCH_2}")
  separate_arguments(below)
  list(REMOVE_ITEM below pure)
  string(REPLACE "/" "_" name "${room}")

  if(IS_DIRECTORY "${PROJECT_SOURCE_DIR}/${room}")
    file(GLOB sources CONFIGURE_DEPENDS "${PROJECT_SOURCE_DIR}/${room}/*.cpp")
    file(GLOB protos CONFIGURE_DEPENDS "${PROJECT_SOURCE_DIR}/${room}/*.proto")
  elseif(EXISTS "${PROJECT_SOURCE_DIR}/${room}.cpp")
    set(sources "${PROJECT_SOURCE_DIR}/${room}.cpp")
    set(protos "")
  else()
    # A header that only includes others.
    continue()
  endif()
  # Editors leave hidden files behind.
  list(FILTER sources EXCLUDE REGEX "/\\.[^/]*$")
  # Lines of their own, and the program.
  foreach(other IN LISTS rows)
    string(REGEX REPLACE ":.*" "" other "${other}")
    if(NOT other STREQUAL room)
      list(REMOVE_ITEM sources "${PROJECT_SOURCE_DIR}/${other}.cpp")
    endif()
  endforeach()
  # Programs.
  list(FILTER sources EXCLUDE REGEX "/main\\.cpp$")
  quorate_proto(generated ${protos})
  list(APPEND all_generated ${generated})
  # The umbrella of all that runs a node has the short name.
  if(room STREQUAL runtime)
    set(name program_core)
  elseif(room STREQUAL quorate)
    set(name core)
  endif()

  list(TRANSFORM below REPLACE "^quorate$" core)
  list(TRANSFORM below REPLACE "/" "_")
  list(TRANSFORM below PREPEND "quorate_")
  list(APPEND below ${external_${name}})
  if(DEFINED "quorate_unit_of_${room}")
    set(unit "${quorate_unit_of_${room}}")
    foreach(source IN LISTS sources)
      cmake_path(RELATIVE_PATH source BASE_DIRECTORY "${PROJECT_SOURCE_DIR}" OUTPUT_VARIABLE file)
      if(DEFINED "quorate_unit_of_${file}")
        list(REMOVE_ITEM sources "${source}")
        target_sources(${quorate_unit_of_${file}} PRIVATE "${source}")
        list(APPEND below ${quorate_unit_of_${file}})
        target_link_libraries(${quorate_unit_of_${file}} PUBLIC ${unit})
      endif()
    endforeach()
    list(REMOVE_DUPLICATES below)
    target_sources(${unit} PRIVATE ${sources} ${generated})
    target_link_libraries(${unit} PUBLIC ${below})
    quorate_library(${name} LINK ${unit} ${below})
  else()
    quorate_library(${name} SOURCES ${sources} ${generated} LINK ${below})
  endif()
  string(REGEX REPLACE "/.*" "" top "${room}")
  list(APPEND quorate_parts_of_${top} quorate_${name})
endforeach()

quorate_compiled_in(grpc_library runtime/etcd/grpc)
# A compiler with a system root of its own cannot use the host's wslay, which CMake may still find.
include(CheckIncludeFileCXX)
check_include_file_cxx(wslay/wslay.h QUORATE_WEBSOCKETS)
if(QUORATE_WEBSOCKETS)
  target_link_libraries(${grpc_library} PUBLIC quorate_external::wslay)
  target_compile_definitions(${grpc_library} PRIVATE QUORATE_WEBSOCKETS)
else()
  message(STATUS "Quorate: building without wslay; the etcd port will refuse WebSockets")
endif()

quorate_optimize(-O2 quorate_core quorate_runtime_transport)
quorate_optimize(-O1 quorate_runtime_embed quorate_quorate_node)
quorate_compile_quickly(quorate_runtime_cli quorate_runtime_base_http_client quorate_runtime_etcd_mode)
# These run once per process, and CLI11 and the JSON parser are slow to optimize.
set_source_files_properties(runtime/command_line.cpp runtime/client/client_options.cpp PROPERTIES
  SKIP_UNITY_BUILD_INCLUSION ON COMPILE_OPTIONS $<$<CONFIG:Release>:-Og>)
# These messages are not on the request path.
foreach(source IN LISTS all_generated)
  if(source MATCHES "/runtime/(access|etcd/files|etcd/mode|members|placement|shards)/[^/]*[.]cc$")
    set_property(SOURCE "${source}" APPEND PROPERTY COMPILE_OPTIONS $<$<CONFIG:Release>:-Og>)
  endif()
endforeach()

# The program has the console's files in it.
set(QUORATE_CONSOLE_LIBRARIES "" CACHE PATH "The console's libraries; by default where cmake/setup.sh puts them")
set(console_libraries "${QUORATE_CONSOLE_LIBRARIES}")
if(NOT console_libraries)
  execute_process(COMMAND bash "${PROJECT_SOURCE_DIR}/cmake/setup.sh" --console-dir
    OUTPUT_VARIABLE console_libraries OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
  # The directory is named after a hash of these files.
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS runtime/console/package-lock.json cmake/fetch_console.sh)
endif()
file(GLOB console_files CONFIGURE_DEPENDS "${PROJECT_SOURCE_DIR}/runtime/console/*" "${console_libraries}/*")
# Libraries copied from another machine may be older than the output, so a changed list also triggers the command.
set(console_list "${PROJECT_BINARY_DIR}/console_files.txt")
file(CONFIGURE OUTPUT "${console_list}" CONTENT "@console_files@" @ONLY)
set(console_source "${PROJECT_BINARY_DIR}/generated/runtime/server/console_files.cpp")
add_custom_command(OUTPUT "${console_source}"
  COMMAND "${CMAKE_COMMAND}" "-DFOLDER=${PROJECT_SOURCE_DIR}/runtime/console" "-DOUT=${console_source}"
    "-DLIBRARIES=${console_libraries}" -P "${PROJECT_SOURCE_DIR}/cmake/embed.cmake"
  DEPENDS ${console_files} "${console_list}" "${PROJECT_SOURCE_DIR}/cmake/embed.cmake")
set_source_files_properties("${console_source}" PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
quorate_compiled_in(server_library runtime/server)
target_sources(${server_library} PRIVATE "${console_source}")

# Nodes serve the manual's OpenAPI description, which pages/openapi.cpp completes.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS docs/openapi.json)
file(READ "${PROJECT_SOURCE_DIR}/docs/openapi.json" openapi)
set(openapi_source "${PROJECT_BINARY_DIR}/generated/runtime/ports/http/pages/openapi_text.cpp")
file(CONFIGURE OUTPUT "${openapi_source}" @ONLY CONTENT [[#include <string>
namespace quorate::pages {
std::string written_openapi_text() { return R"json(@openapi@)json"; }
}
]])
set_source_files_properties("${openapi_source}" PROPERTIES
  SKIP_UNITY_BUILD_INCLUSION ON SKIP_PRECOMPILE_HEADERS ON COMPILE_OPTIONS -Wno-overlength-strings)
quorate_compiled_in(pages_library runtime/ports/http/pages)
target_sources(${pages_library} PRIVATE "${openapi_source}")

# A role and the actor that it becomes need each other, where the program is linked: the object behind `any_role` names
# its spawner (actors/role_host.hpp), and the spawner makes the role's actor. Of two libraries that need each other CMake
# lets one be compiled before the other's headers are generated, so the order is said here.
add_custom_target(quorate_generated DEPENDS ${all_generated})
foreach(row IN LISTS rows)
  string(REGEX REPLACE ":.*" "" room "${row}")
  file(GLOB role_actors "${PROJECT_SOURCE_DIR}/${room}/shell/*_actor.cpp")
  if(role_actors)
    quorate_compiled_in(roles "${room}")
    quorate_compiled_in(actors "${room}/shell")
    if(NOT roles STREQUAL actors)
      target_link_libraries(${roles} PUBLIC ${actors})
    endif()
    add_dependencies(${actors} quorate_generated)
  endif()
endforeach()

foreach(unit IN LISTS quorate_units)
  add_dependencies(${unit} quorate_generated)
endforeach()

# Not every compiler adds one. Without it, a node reads all its code at each start to identify its program.
target_link_options(quorate_actors INTERFACE $<INSTALL_INTERFACE:LINKER:--build-id>)

# Everything that a node is run with.
quorate_library(runtime LINK ${quorate_parts_of_runtime})

# quorate::core with embedded nodes and `run_process`.
quorate_library(quorate LINK quorate_core quorate_quorate_node quorate_program_core)

foreach(top IN LISTS quorate_umbrellas)
  quorate_library(${top}_all PUBLIC_NAME ${top} LINK ${quorate_parts_of_${top}} ${quorate_parts_of_actors} spdlog::spdlog)
endforeach()
