# SPDX-License-Identifier: BSD-3-Clause
# Generates the headers that keep programs of earlier releases compiling, from the table in cmake/compat_headers.
#
#   moved/    a forwarding header for each path that no longer exists
#   overlay/  a wrapper for each current header, which comes first on a user's include path
#
# A wrapper adds its row of the table only when the user's code includes it, not when one of our headers does. This rules out
# include cycles, and keeps former names such as `port` out of programs that never had them.
# Targets with the property QUORATE_NO_COMPAT, which include all of ours, do not use the overlay.
set(quorate_header_folders quorate actors protocols balancers sync runtime etcd tests/harness compat)
set(quorate_compat_dir "${PROJECT_BINARY_DIR}/compat")

define_property(TARGET PROPERTY QUORATE_NO_COMPAT INITIALIZE_FROM_VARIABLE QUORATE_NO_COMPAT)
set(QUORATE_NO_COMPAT ON)

# Puts the generated headers on the include path of the target's users. Call it before adding other include directories.
function(quorate_offer_compat_headers target)
  set(wanted "$<NOT:$<BOOL:$<TARGET_PROPERTY:QUORATE_NO_COMPAT>>>")
  target_include_directories(${target} INTERFACE
    "$<BUILD_INTERFACE:$<${wanted}:${quorate_compat_dir}/overlay>>"
    "$<BUILD_INTERFACE:$<${wanted}:${quorate_compat_dir}/moved>>"
    "$<INSTALL_INTERFACE:$<${wanted}:$<INSTALL_PREFIX>/include/quorate/overlay>>")
endfunction()

# Sets <variable> to the #include lines for the given entries of the table.
function(quorate_include_lines variable)
  set(lines "")
  foreach(entry IN LISTS ARGN)
    string(REGEX REPLACE "[<>?]" "" path "${entry}")
    if(entry MATCHES "[?]$")
      string(APPEND lines "#if __has_include(<caf/fwd.hpp>)\n#include <${path}>\n#endif\n")
    else()
      string(APPEND lines "#include <${path}>\n")
    endif()
  endforeach()
  set(${variable} "${lines}" PARENT_SCOPE)
endfunction()

function(quorate_generate_compat_headers)
  set(table "${PROJECT_SOURCE_DIR}/cmake/compat_headers")
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS "${table}")
  list(TRANSFORM quorate_header_folders REPLACE ".+" "${PROJECT_SOURCE_DIR}/\\0/*.hpp" OUTPUT_VARIABLE patterns)
  file(GLOB_RECURSE headers RELATIVE "${PROJECT_SOURCE_DIR}" CONFIGURE_DEPENDS ${patterns})
  file(GLOB_RECURSE stale "${quorate_compat_dir}/*.hpp")

  file(STRINGS "${table}" rows REGEX "^[a-z]")
  foreach(row IN LISTS rows)
    string(REGEX REPLACE ":? +" ";" entries "${row}")
    list(POP_FRONT entries header)
    quorate_include_lines(additions ${entries})
    set("additions_${header}" "${additions}")
    if(NOT header IN_LIST headers)
      list(REMOVE_ITEM stale "${quorate_compat_dir}/moved/${header}")
      file(CONFIGURE OUTPUT "${quorate_compat_dir}/moved/${header}" @ONLY CONTENT [[
// Generated from cmake/compat_headers. @header@ has moved to the first path below.
#pragma once
@additions@]])
    endif()
  endforeach()

  foreach(header IN LISTS headers)
    set(additions "${additions_${header}}")
    string(MAKE_C_IDENTIFIER "QUORATE_OVERLAY_${header}" guard)
    list(REMOVE_ITEM stale "${quorate_compat_dir}/overlay/${header}")
    file(CONFIGURE OUTPUT "${quorate_compat_dir}/overlay/${header}" @ONLY CONTENT [[
// Generated from cmake/compat_headers. Includes the real @header@, then what it provided in earlier releases.
#pragma GCC system_header
#if defined(QUORATE_INSIDE_HEADER)
#include_next <@header@>
#elif !defined(@guard@)
#define @guard@
#define QUORATE_INSIDE_HEADER
#include_next <@header@>
#undef QUORATE_INSIDE_HEADER
@additions@#endif
]])
  endforeach()

  if(stale)
    file(REMOVE ${stale})
  endif()
endfunction()

quorate_generate_compat_headers()
