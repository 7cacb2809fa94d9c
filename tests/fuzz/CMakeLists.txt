# SPDX-License-Identifier: BSD-3-Clause
# Targets for libFuzzer: everything of ours that takes untrusted input. In the usual build they are a test that
# goes through the corpus; with QUORATE_FUZZ (preset `fuzz`, clang) nothing is built but one program for libFuzzer,
# from the few sources that it needs (sources.py).
file(GLOB targets CONFIGURE_DEPENDS "${CMAKE_CURRENT_SOURCE_DIR}/*targets.cpp" "${CMAKE_CURRENT_SOURCE_DIR}/*target.cpp")

if(NOT QUORATE_FUZZ)
  add_executable(fuzz_test fuzz_test.cpp ${targets})
  target_link_libraries(fuzz_test PRIVATE quorate_test_main quorate::runtime)
  quorate_compile_quickly(fuzz_test)
  add_test(NAME fuzz_test COMMAND fuzz_test)
  set_tests_properties(fuzz_test PROPERTIES TIMEOUT 300)
  return()
endif()

find_package(Python3 REQUIRED COMPONENTS Interpreter)
execute_process(COMMAND "${Python3_EXECUTABLE}" "${CMAKE_CURRENT_SOURCE_DIR}/sources.py" OUTPUT_VARIABLE sources
  OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
string(REPLACE "\n" ";" sources "${sources}")
list(TRANSFORM sources PREPEND "${PROJECT_SOURCE_DIR}/")
set(protos ${sources})
list(FILTER protos INCLUDE REGEX "\\.proto$")
list(FILTER sources EXCLUDE REGEX "\\.proto$")
quorate_proto(generated ${protos})
add_executable(quorate_fuzz fuzzer.cpp ${targets} ${sources} ${generated})
target_include_directories(quorate_fuzz PRIVATE "${PROJECT_SOURCE_DIR}")
target_include_directories(quorate_fuzz SYSTEM PRIVATE "${PROJECT_BINARY_DIR}/generated")
target_compile_options(quorate_fuzz PRIVATE -fsanitize=fuzzer,address,undefined -fno-sanitize-recover=undefined)
target_link_options(quorate_fuzz PRIVATE -fsanitize=fuzzer,address,undefined)
target_link_libraries(quorate_fuzz PRIVATE CAF::core protobuf::libprotobuf spdlog::spdlog RocksDB::rocksdb-shared
  nlohmann_json::nlohmann_json Boost::headers OpenSSL::SSL OpenSSL::Crypto sodium)
