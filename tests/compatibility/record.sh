#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Usage: tests/compatibility/record.sh [DOCTEST_ARGUMENT...]
# Compiles this folder's workloads against the last release in build/recorded, and rewrites results/ with its digests.
set -euo pipefail
cd "$(dirname "$0")/../.."
readonly release=41772bc6
readonly folder=$PWD/tests/compatibility
readonly source=$PWD/build/recorded/$release

if [[ ! -d $source ]]; then
  rm -rf "$source.new"
  mkdir -p "$source.new"
  git archive "$release" | tar -x -C "$source.new"
  rm -rf "$source.new/tests/compatibility"
  ln -s "$(realpath -m --relative-to="$source/tests" "$folder")" "$source.new/tests/compatibility"
  cat >>"$source.new/tests/CMakeLists.txt" <<'END'
file(GLOB workloads CONFIGURE_DEPENDS compatibility/*.cpp)
add_executable(record_results ${workloads})
quorate_compile_tests(record_results quorate::quorate)
target_compile_definitions(record_results PRIVATE QUORATE_RECORD_RESULTS)
END
  mv "$source.new" "$source"
fi
cd "$source"
{
  # shellcheck source=/dev/null
  . "$folder/../released/environment.sh"
  cmake --preset release >/dev/null
  cmake --build --preset release --target record_results
} >&2
build/release/tests/record_results "$@"
