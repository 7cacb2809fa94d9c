# SPDX-License-Identifier: BSD-3-Clause
# Sourced in a subshell, in the source tree of an earlier version: runs that version's setup in place of ours.

# It may need another CAF.
unset QUORATE_CAF_PREFIX CMAKE_PREFIX_PATH QUORATE_TSAN
# Versions before C++23 install Debian's compiler and CMake, and the oldest build only with those.
[[ -e cmake/require_compiler.cmake ]] || PATH=/usr/bin:$PATH
# shellcheck source=/dev/null
. cmake/setup.sh
