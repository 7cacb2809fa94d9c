# SPDX-License-Identifier: BSD-3-Clause
# CPack runs this last. It writes the archive for samples/cloud/Containerfile beside the package.
set(archive "${CPACK_PACKAGE_DIRECTORY}/quorate-image.tar")
execute_process(COMMAND "${CMAKE_CURRENT_LIST_DIR}/../../samples/cloud/image_root.sh"
  "${CPACK_TEMPORARY_DIRECTORY}/ALL_COMPONENTS_IN_ONE/usr/bin" "${archive}" RESULT_VARIABLE failed)
if(failed)
  file(REMOVE "${archive}")
  message(WARNING "The Debian package is complete, but ${archive} could not be written; the reason is above.")
endif()
