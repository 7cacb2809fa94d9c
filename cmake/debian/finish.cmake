# SPDX-License-Identifier: BSD-3-Clause
# CPack runs this on the staged files. It adds the changelog and the compression that Debian Policy requires.
set(share "${CPACK_TEMPORARY_DIRECTORY}/ALL_COMPONENTS_IN_ONE/usr/share")
set(changelog "${share}/doc/${CPACK_PACKAGE_NAME}/changelog")

string(TIMESTAMP date "%a, %d %b %Y %H:%M:%S +0000" UTC)
file(WRITE "${changelog}" "quorate (${CPACK_PACKAGE_VERSION}) unstable; urgency=medium

  * Release ${CPACK_PACKAGE_VERSION}. Before upgrading, see docs/operations/upgrading.md.

 -- ${CPACK_PACKAGE_CONTACT}  ${date}
")
file(CHMOD "${changelog}" PERMISSIONS OWNER_READ OWNER_WRITE GROUP_READ WORLD_READ)

file(GLOB pages "${share}/man/man1/*.1")
execute_process(COMMAND gzip -9n "${changelog}" ${pages} COMMAND_ERROR_IS_FATAL ANY)

# CPack strips only programs and shared libraries. Debug information is most of an archive, and slows down every link.
file(GLOB_RECURSE archives "${share}/../lib/*.a")
if(archives)
  execute_process(COMMAND "${CPACK_QUORATE_STRIP}" --strip-debug --enable-deterministic-archives ${archives}
    COMMAND_ERROR_IS_FATAL ANY)
endif()
# Nor does it strip libraries that were built elsewhere.
file(GLOB libraries "${share}/../lib/quorate/*.so.*")
if(libraries)
  execute_process(COMMAND "${CPACK_QUORATE_STRIP}" --strip-unneeded ${libraries} COMMAND_ERROR_IS_FATAL ANY)
endif()
