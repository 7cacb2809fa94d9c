#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Usage: check_versions.sh COMPILER [TEST_TOOLS]
# Prints a line for each main tool or library that is missing or too old. Libraries are also searched in CMAKE_PREFIX_PATH.
set -euo pipefail
cxx=$1

includes=()
IFS=: read -ra prefixes <<<"${CMAKE_PREFIX_PATH:-}"
for prefix in "${prefixes[@]}"; do
  includes+=(-I "$prefix/include")
done

# require NAME OLDEST FOUND
require() {
  if [[ -z $3 ]]; then
    echo "$1 $2 or later is needed, and none was found."
  elif ! printf '%s\n' "$2" "$3" | sort --version-sort --check=quiet; then
    echo "$1 $2 or later is needed, but this system has $3."
  fi
}

# version_in HEADER MAJOR MINOR: evaluates two expressions of the header's macros. Prints nothing if they are not defined.
version_in() {
  local line
  line=$(printf '#include <%s>\n%s;%s\n' "$@" | "$cxx" "${includes[@]}" -std=c++17 -E -P -x c++ - 2>/dev/null | tail -n 1) || true
  if [[ $line =~ ^([0-9\ /%]+)\;([0-9\ /%]+)$ ]]; then
    echo "$((BASH_REMATCH[1])).$((BASH_REMATCH[2]))"
  fi
}

clang=$(version_in stddef.h __clang_major__ __clang_minor__)
if [[ -n $clang ]]; then
  require Clang 22 "$clang"
else
  require GCC 16 "$("$cxx" -dumpfullversion -dumpversion)"
fi
require CMake 4.4 "$(cmake --version 2>/dev/null | awk 'NR == 1 { print $3 }')"
[[ ! ${2:-} =~ ci|full|lint ]] || require Node.js 26 "$(node --print process.versions.node 2>/dev/null)"
require Protobuf 3.21 "$(version_in google/protobuf/stubs/common.h GOOGLE_PROTOBUF_VERSION/1000000 GOOGLE_PROTOBUF_VERSION/1000%1000)"
require RocksDB 7.8 "$(version_in rocksdb/version.h ROCKSDB_MAJOR ROCKSDB_MINOR)"
require Boost 1.74 "$(version_in boost/version.hpp BOOST_VERSION/100000 BOOST_VERSION/100%1000)"
require OpenSSL 3.0 "$(version_in openssl/opensslv.h OPENSSL_VERSION_MAJOR OPENSSL_VERSION_MINOR)"
require uriparser 0.9 "$(version_in uriparser/UriBase.h URI_VER_MAJOR URI_VER_MINOR)"
require spdlog 1.10 "$(version_in spdlog/version.h SPDLOG_VER_MAJOR SPDLOG_VER_MINOR)"
