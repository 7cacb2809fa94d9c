# SPDX-License-Identifier: BSD-3-Clause
# Creates a library for each line of cmake/units. cmake/rooms.cmake adds the sources.
set(quorate_units "")
# The fuzz targets need only a few folders, and Clang compiles only those.
if(QUORATE_UNITY AND NOT QUORATE_FUZZ)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS "${PROJECT_SOURCE_DIR}/cmake/units")
  file(STRINGS "${PROJECT_SOURCE_DIR}/cmake/units" lines REGEX "^[a-z]")
  foreach(line IN LISTS lines)
    string(REGEX REPLACE ":? +" ";" folders "${line}")
    list(POP_FRONT folders name optimization)
    quorate_library(unit_${name} STATIC)
    quorate_optimize(${optimization} quorate_unit_${name})
    # GCC limits inlining per unit. Units of this size reach the default before even string moves are inlined.
    if(optimization STREQUAL "-O2")
      target_compile_options(quorate_unit_${name} PRIVATE -fno-plt $<$<CXX_COMPILER_ID:GNU>:--param=inline-unit-growth=150>)
    endif()
    list(APPEND quorate_units quorate_unit_${name})
    foreach(folder IN LISTS folders)
      set("quorate_unit_of_${folder}" quorate_unit_${name})
    endforeach()
  endforeach()
endif()

# quorate_compiled_in(<variable> <folder>): the library that compiles the folder's files.
function(quorate_compiled_in variable folder)
  string(REPLACE "/" "_" library "quorate_${folder}")
  if(DEFINED "quorate_unit_of_${folder}")
    set(library "${quorate_unit_of_${folder}}")
  endif()
  set(${variable} ${library} PARENT_SCOPE)
endfunction()
