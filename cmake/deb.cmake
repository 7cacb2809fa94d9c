# SPDX-License-Identifier: BSD-3-Clause
# The Debian packages. `cpack` in the build folder writes that of a node, and the target `packages` also quorate-dev.
set(files "${PROJECT_SOURCE_DIR}/samples")
install(FILES "${files}/cloud/quorate@.service" "${files}/cloud/quorate-backup.service" "${files}/cloud/quorate-backup.timer"
  DESTINATION lib/systemd/system COMPONENT node EXCLUDE_FROM_ALL)
# There the certificates lie beside it.
file(READ "${files}/cluster.conf" conf)
string(REPLACE "../certs/" "certs/" conf "${conf}")
file(CONFIGURE OUTPUT "${PROJECT_BINARY_DIR}/deb/cluster.conf" CONTENT "${conf}" @ONLY)
install(FILES "${PROJECT_BINARY_DIR}/deb/cluster.conf" DESTINATION /etc/quorate COMPONENT node EXCLUDE_FROM_ALL)
install(DIRECTORY DESTINATION /etc/quorate/certs COMPONENT node EXCLUDE_FROM_ALL)
set(debian "${PROJECT_SOURCE_DIR}/cmake/debian")
install(FILES "${debian}/sysusers.conf" DESTINATION lib/sysusers.d RENAME quorate.conf COMPONENT node EXCLUDE_FROM_ALL)
install(FILES "${debian}/copyright" DESTINATION share/doc/quorate COMPONENT node EXCLUDE_FROM_ALL)

# The programs need the runtime libraries of their compiler. Unless those are Debian's, a server has only older ones.
separate_arguments(compiler_flags UNIX_COMMAND "${CMAKE_CXX_FLAGS}")
foreach(name IN ITEMS libstdc++.so.6 libgcc_s.so.1)
  execute_process(COMMAND "${CMAKE_CXX_COMPILER}" ${compiler_flags} "-print-file-name=${name}" OUTPUT_VARIABLE library
    OUTPUT_STRIP_TRAILING_WHITESPACE)
  if(NOT IS_ABSOLUTE "${library}")
    continue()
  endif()
  file(REAL_PATH "${library}" library)
  if(NOT library MATCHES "^(/usr)?/lib/[^/]*-gnu[^/]*/")
    install(FILES "${library}" DESTINATION lib/quorate RENAME ${name} COMPONENT node EXCLUDE_FROM_ALL)
  endif()
endforeach()

# quorate-dev has all that is installed without a component, and these. CAF gets a prefix of its own, because Debian's
# libcaf-dev is another version.
install(DIRECTORY "${caf_prefix}/include/caf" DESTINATION lib/quorate/caf/include COMPONENT dev EXCLUDE_FROM_ALL)
cmake_path(SET caf_libraries NORMALIZE "${CAF_DIR}/../..")
cmake_path(RELATIVE_PATH caf_libraries BASE_DIRECTORY "${caf_prefix}" OUTPUT_VARIABLE caf_library_folder)
file(GLOB caf_files "${caf_libraries}/libcaf_*")
install(FILES ${caf_files} DESTINATION "lib/quorate/caf/${caf_library_folder}" COMPONENT dev EXCLUDE_FROM_ALL)
install(DIRECTORY "${CAF_DIR}/" DESTINATION "lib/quorate/caf/${caf_library_folder}/cmake/CAF" COMPONENT dev EXCLUDE_FROM_ALL)
install(FILES "${debian}/copyright" DESTINATION share/doc/quorate-dev COMPONENT dev EXCLUDE_FROM_ALL)
configure_file("${debian}/dev_config.cmake.in" CPackDevConfig.cmake @ONLY)
add_custom_target(packages
  COMMAND "${CMAKE_CPACK_COMMAND}"
  COMMAND "${CMAKE_CPACK_COMMAND}" --config CPackDevConfig.cmake
  USES_TERMINAL VERBATIM)
add_dependencies(packages sdk)

set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_NAME quorate)
set(CPACK_PACKAGING_INSTALL_PREFIX /usr)
set(CPACK_COMPONENTS_ALL node)
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_COMPONENTS_GROUPING ALL_COMPONENTS_IN_ONE)
set(CPACK_STRIP_FILES ON)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_PACKAGE_CONTACT "The Quorate authors <maintainers@quorate.invalid>" CACHE STRING "The Debian package's maintainer")
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "leaderless replicated log and key-value store")
set(CPACK_DEBIAN_PACKAGE_DESCRIPTION "Any node of a Quorate cluster accepts any request, and the cluster stays
available while a majority of its nodes is running. This package contains
the server, its systemd units and the command-line client.")
set(CPACK_DEBIAN_PACKAGE_DEPENDS "systemd-standalone-sysusers | systemd-sysusers")
set(CPACK_DEBIAN_PACKAGE_SECTION database)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PACKAGE_CONTROL_EXTRA "${debian}/conffiles" "${debian}/postinst" "${debian}/prerm" "${debian}/postrm")
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)
set(CPACK_QUORATE_STRIP "${CMAKE_STRIP}")
set(CPACK_PRE_BUILD_SCRIPTS "${debian}/finish.cmake")
set(CPACK_POST_BUILD_SCRIPTS "${debian}/image.cmake")
include(CPack)
