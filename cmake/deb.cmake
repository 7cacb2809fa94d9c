# SPDX-License-Identifier: BSD-3-Clause
# The Debian package of a node: `cpack` in the build folder. What develops with Quorate is not in it.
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
set(CPACK_PRE_BUILD_SCRIPTS "${debian}/finish.cmake")
set(CPACK_POST_BUILD_SCRIPTS "${debian}/image.cmake")
include(CPack)
