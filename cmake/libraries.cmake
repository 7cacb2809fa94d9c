# SPDX-License-Identifier: BSD-3-Clause
# Finds the libraries for which find_package alone does not do. Used by the build and by the installed package.

# Only Protobuf's own CMake files link Abseil. CMake's module, which runs afterwards, keeps their targets and adds its functions.
if(NOT TARGET protobuf::libprotobuf)
  find_package(Protobuf CONFIG QUIET)
endif()

# quorate_find_library(<name> <header>): defines quorate_external::<name>. A missing library fails only the programs that link it.
function(quorate_find_library name header)
  set(target quorate_external::${name})
  if(TARGET ${target})
    return()
  endif()
  find_library(QUORATE_LIBRARY_${name} ${name})
  find_path(QUORATE_HEADERS_${name} ${header})
  mark_as_advanced(QUORATE_LIBRARY_${name} QUORATE_HEADERS_${name})
  add_library(${target} INTERFACE IMPORTED GLOBAL)
  if(QUORATE_LIBRARY_${name} AND QUORATE_HEADERS_${name})
    target_link_libraries(${target} INTERFACE "${QUORATE_LIBRARY_${name}}")
    target_include_directories(${target} INTERFACE "${QUORATE_HEADERS_${name}}")
  else()
    target_link_libraries(${target} INTERFACE ${name})
  endif()
endfunction()

quorate_find_library(crypt crypt.h)
quorate_find_library(nghttp2 nghttp2/nghttp2.h)
# Debian's CMake files for it ask for libraries that only its own server needs.
quorate_find_library(prometheus-cpp-core prometheus/registry.h)
quorate_find_library(simdjson simdjson.h)
quorate_find_library(sodium sodium.h)
quorate_find_library(uriparser uriparser/Uri.h)
quorate_find_library(wslay wslay/wslay.h)
quorate_find_library(yaml-cpp yaml-cpp/yaml.h)
