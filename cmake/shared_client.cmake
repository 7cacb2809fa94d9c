# SPDX-License-Identifier: BSD-3-Clause
# quorate::client: libquorate-client.so, linked from the static libraries. It contains CAF and exports nothing of it.
set(exported_libraries "")
foreach(folder IN ITEMS actors runtime/access runtime/client runtime/encoding runtime/base/http_client runtime/machines runtime/machines/kv
    runtime/messages runtime/shards runtime/base/sockets runtime/base/tls)
  quorate_compiled_in(library ${folder})
  list(APPEND exported_libraries "$<TARGET_FILE:${library}>")
endforeach()
list(REMOVE_DUPLICATES exported_libraries)

set(exports "${PROJECT_BINARY_DIR}/quorate-client.map")
add_custom_command(OUTPUT "${exports}"
  COMMAND bash "${CMAKE_CURRENT_LIST_DIR}/list_exports.sh" "${CMAKE_NM}" "${exports}" ${exported_libraries}
  DEPENDS ${exported_libraries} "${CMAKE_CURRENT_LIST_DIR}/list_exports.sh"
  VERBATIM)

add_library(quorate_client SHARED "${exports}")
add_library(quorate::client ALIAS quorate_client)
# Releases keep the source interface, not the binary one.
set_target_properties(quorate_client PROPERTIES OUTPUT_NAME quorate-client EXPORT_NAME client LINKER_LANGUAGE CXX
  SOVERSION ${PROJECT_VERSION} LINK_DEPENDS "${exports}")
quorate_set_usage(quorate_client INTERFACE)
list(JOIN exported_libraries "," archives)
# Protobuf keeps pointers to the library's tables, so it must stay loaded.
target_link_options(quorate_client PRIVATE
  "LINKER:--whole-archive,${archives},--no-whole-archive,--version-script=${exports},--as-needed,-z,nodelete")
target_link_libraries(quorate_client PRIVATE quorate_runtime_client PUBLIC protobuf::libprotobuf Threads::Threads)

if(QUORATE_INSTALL)
  # Exported apart, so that a project can load it without the targets of CAF 0.18.7.
  install(TARGETS quorate_client EXPORT quorate-client LIBRARY DESTINATION lib)
  install(EXPORT quorate-client NAMESPACE quorate:: DESTINATION lib/cmake/quorate FILE quorate-client-targets.cmake)
  set_property(GLOBAL APPEND PROPERTY QUORATE_INSTALLED_LIBRARIES quorate_client)
  configure_file(cmake/quorate-client.pc.in quorate-client.pc @ONLY)
  install(FILES "${PROJECT_BINARY_DIR}/quorate-client.pc" DESTINATION lib/pkgconfig)
endif()
