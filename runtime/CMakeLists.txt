# SPDX-License-Identifier: BSD-3-Clause
# The program; the libraries are made of cmake/arrows (cmake/rooms.cmake).
add_executable(node_runtime main.cpp)
target_link_libraries(node_runtime PRIVATE quorate::fast_node quorate::program_core)
# No library calls the program's copy of RocksDB, whose exported names alone take a megabyte.
target_link_options(node_runtime PRIVATE LINKER:--exclude-libs,librocksdb.a,--gc-sections)
# Folding equal inline functions saves another. This program has no user's code, which might compare their addresses.
if(QUORATE_HAVE_LLD AND NOT QUORATE_OPTIMIZE_STAGE)
  target_link_options(node_runtime PRIVATE LINKER:--icf=all)
endif()
install(TARGETS node_runtime RUNTIME DESTINATION bin COMPONENT node)
# Under this name it takes etcd's flags. The link is not on the PATH, where it would replace an installed etcd unasked.
file(MAKE_DIRECTORY "${CMAKE_CURRENT_BINARY_DIR}/installed")
file(CREATE_LINK ../../bin/node_runtime "${CMAKE_CURRENT_BINARY_DIR}/installed/etcd" SYMBOLIC)
install(DIRECTORY "${CMAKE_CURRENT_BINARY_DIR}/installed/" DESTINATION libexec/quorate COMPONENT node)
add_executable(quorate_command cli/main.cpp)
set_target_properties(quorate_command PROPERTIES OUTPUT_NAME quorate)
target_link_libraries(quorate_command PRIVATE quorate::runtime_cli)
install(TARGETS quorate_command RUNTIME DESTINATION bin COMPONENT node)
install(FILES node_runtime.1 DESTINATION share/man/man1 COMPONENT node)
# The command prints its own man page, so it must be able to run on this machine.
if(QUORATE_INSTALL AND (NOT CMAKE_CROSSCOMPILING OR CMAKE_CROSSCOMPILING_EMULATOR))
  add_custom_command(TARGET quorate_command POST_BUILD
    COMMAND quorate_command help --man > quorate.1 BYPRODUCTS quorate.1 VERBATIM)
  install(FILES "${CMAKE_CURRENT_BINARY_DIR}/quorate.1" DESTINATION share/man/man1 COMPONENT node)
endif()
# The installed programs find the libraries that come with them here, wherever both are moved to. See also cmake/deb.cmake.
# With INSTALL_RPATH, CMake would pad the built programs' path with empty entries, which mean the working directory.
foreach(program IN ITEMS node_runtime quorate_command)
  target_link_options(${program} PRIVATE "LINKER:-rpath,$ORIGIN/../lib/quorate")
endforeach()
# A CAF of the builder's own may consist of shared libraries, in a place where nobody else can look.
foreach(part IN ITEMS CAF::core CAF::io)
  get_target_property(kind ${part} TYPE)
  if(kind STREQUAL "SHARED_LIBRARY")
    install(IMPORTED_RUNTIME_ARTIFACTS ${part} LIBRARY DESTINATION lib/quorate)
  endif()
endforeach()
