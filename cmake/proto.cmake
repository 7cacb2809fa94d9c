# SPDX-License-Identifier: BSD-3-Clause
# quorate_proto(<variable> <file.proto>...)
#
# Generates C++ from .proto files and puts the generated sources' names into <variable>. Imports and
# includes are written from the repository's root: actors/messages.proto gives "actors/messages.pb.h".
function(quorate_proto variable)
  set(out "${PROJECT_BINARY_DIR}/generated")
  set(generated "")
  foreach(proto IN LISTS ARGN)
    file(RELATIVE_PATH name "${PROJECT_SOURCE_DIR}" "${proto}")
    string(REGEX REPLACE "\\.proto$" "" stem "${name}")
    cmake_path(GET stem PARENT_PATH folder)
    file(MAKE_DIRECTORY "${out}/${folder}")
    # protoc's own dependency file does not escape spaces. Generated code depends only on direct imports.
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS "${proto}")
    file(STRINGS "${proto}" imports REGEX "^import ")
    string(REGEX MATCHALL "[a-z0-9_/]+[.]proto" imports "${imports}")
    list(FILTER imports EXCLUDE REGEX "^google/")
    list(TRANSFORM imports PREPEND "${PROJECT_SOURCE_DIR}/")
    add_custom_command(
      OUTPUT "${out}/${stem}.pb.cc" "${out}/${stem}.pb.h"
      COMMAND protobuf::protoc "--proto_path=${PROJECT_SOURCE_DIR}" "--cpp_out=${out}" "${name}"
      DEPENDS "${proto}" ${imports} protobuf::protoc
      WORKING_DIRECTORY "${PROJECT_SOURCE_DIR}"
      COMMENT "Generating ${stem}.pb.h"
      VERBATIM)
    list(APPEND generated "${out}/${stem}.pb.cc" "${out}/${stem}.pb.h")
    # Not our code, not our warnings.
    set_source_files_properties("${out}/${stem}.pb.cc" PROPERTIES COMPILE_OPTIONS "-w" SKIP_LINTING ON SKIP_UNITY_BUILD_INCLUSION ON)
  endforeach()
  set(${variable} "${generated}" PARENT_SCOPE)
endfunction()
