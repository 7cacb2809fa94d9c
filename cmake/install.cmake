# SPDX-License-Identifier: BSD-3-Clause
# cmake --install: headers, libraries, node_runtime, and a package that find_package(quorate) finds.
include(CMakePackageConfigHelpers)

install(CODE "
  set(quorate_source_dir [[${PROJECT_SOURCE_DIR}]])
  set(quorate_binary_dir [[${PROJECT_BINARY_DIR}]])
  include([[${CMAKE_CURRENT_LIST_DIR}/install_headers.cmake]])")
install(FILES "${PROJECT_SOURCE_DIR}/LICENSE" DESTINATION include/quorate)

# quorate-image, which packs a program into the container image.
set(cloud "${PROJECT_SOURCE_DIR}/samples/cloud")
install(PROGRAMS "${cloud}/quorate-image.sh" "${cloud}/image_root.sh" DESTINATION share/quorate/image)
install(FILES "${cloud}/Containerfile" "${cloud}/standalone.conf" cmake/debian/copyright DESTINATION share/quorate/image)
file(MAKE_DIRECTORY "${PROJECT_BINARY_DIR}/installed_links")
file(CREATE_LINK ../share/quorate/image/quorate-image.sh "${PROJECT_BINARY_DIR}/installed_links/quorate-image" SYMBOLIC)
install(DIRECTORY "${PROJECT_BINARY_DIR}/installed_links/" DESTINATION bin)

install(EXPORT quorate NAMESPACE quorate:: DESTINATION lib/cmake/quorate FILE quorate-targets.cmake)
configure_package_config_file("${PROJECT_SOURCE_DIR}/cmake/quorate-config.cmake.in"
  "${PROJECT_BINARY_DIR}/quorate-config.cmake" INSTALL_DESTINATION lib/cmake/quorate)
# A project that asks for an earlier version gets this one; CHANGELOG.md lists what it may have to change.
write_basic_package_version_file("${PROJECT_BINARY_DIR}/quorate-config-version.cmake"
  COMPATIBILITY AnyNewerVersion)
install(FILES "${PROJECT_BINARY_DIR}/quorate-config.cmake" "${PROJECT_BINARY_DIR}/quorate-config-version.cmake"
  cmake/libraries.cmake DESTINATION lib/cmake/quorate)

# Builds what is installed, and no test or sample.
if(PROJECT_IS_TOP_LEVEL)
  get_property(installed_libraries GLOBAL PROPERTY QUORATE_INSTALLED_LIBRARIES)
  add_custom_target(sdk)
  add_dependencies(sdk ${installed_libraries} node_runtime quorate_command)
endif()
