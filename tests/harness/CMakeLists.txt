# SPDX-License-Identifier: BSD-3-Clause
file(GLOB_RECURSE sources CONFIGURE_DEPENDS "${CMAKE_CURRENT_SOURCE_DIR}/*.cpp")
# Editors leave hidden files behind.
list(FILTER sources EXCLUDE REGEX "/\\.[^/]*$")
quorate_library(testing SOURCES ${sources} LINK quorate::quorate quorate::runtime)
