# SPDX-License-Identifier: BSD-3-Clause
# Targets for libFuzzer: everything of ours that takes untrusted input. In the usual build they are a test that
# goes through the corpus; with QUORATE_FUZZ (preset `fuzz`, clang) they are one program for libFuzzer.
file(GLOB targets CONFIGURE_DEPENDS "${CMAKE_CURRENT_SOURCE_DIR}/*targets.cpp" "${CMAKE_CURRENT_SOURCE_DIR}/*target.cpp")

# Both programs link the libraries whose headers the targets include, and cmake/arrows adds their dependencies. So the
# fuzzer builds only part of the runtime.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${targets})
set(libraries "")
foreach(source IN LISTS targets)
  file(STRINGS "${source}" includes REGEX "^#include \"")
  foreach(line IN LISTS includes)
    string(REGEX REPLACE "^#include \"([^.]*).*" "\\1" stem "${line}")
    cmake_path(GET stem PARENT_PATH folder)
    # A file pair may have a library of its own.
    foreach(candidate IN ITEMS "${stem}" "${folder}")
      string(REPLACE "/" "_" library "quorate_${candidate}")
      if(TARGET ${library})
        list(APPEND libraries ${library})
        break()
      endif()
    endforeach()
  endforeach()
endforeach()
list(REMOVE_DUPLICATES libraries)

if(QUORATE_FUZZ)
  add_executable(quorate_fuzz fuzzer.cpp ${targets})
  target_link_options(quorate_fuzz PRIVATE -fsanitize=fuzzer,address,undefined)
  target_link_libraries(quorate_fuzz PRIVATE ${libraries})
else()
  add_executable(fuzz_test fuzz_test.cpp ${targets})
  target_link_libraries(fuzz_test PRIVATE quorate_test_main ${libraries})
  quorate_compile_quickly(fuzz_test)
  set_target_properties(fuzz_test PROPERTIES UNITY_BUILD ${QUORATE_UNITY} UNITY_BUILD_BATCH_SIZE 0)
  quorate_add_suite(fuzz_test fuzz_test)
  quorate_schedule_suites()
endif()
