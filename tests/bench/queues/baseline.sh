#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Usage: tests/bench/queues/baseline.sh COMMIT|PREFIX
# Builds queue_load against another Quorate, in the cache directory, and prints the program's path.
# A commit is built and installed there first, once per machine.
set -euo pipefail
baseline=${1:?usage: tests/bench/queues/baseline.sh COMMIT|PREFIX}
[[ ! -d $baseline ]] || baseline=$(realpath "$baseline")
cd "$(dirname "$0")/../../.."
root=$PWD

if [[ $baseline != /* ]] && ! baseline=$(git rev-parse --quiet --verify "$1^{commit}"); then
  echo "baseline.sh: $1 is neither a directory nor a commit of this checkout" >&2
  exit 2
fi
# The program links the system's libraries, which differ between distributions.
place=$(cmake/setup.sh --cache-dir)/baselines/$({ echo "$baseline"; cat /etc/os-release; uname -m; } | sha256sum | cut -c1-12)
mkdir -p "$place"
exec 9>"$place.lock"
flock 9

{
  if [[ $baseline == /* ]]; then
    prefix=$baseline
    # shellcheck source=/dev/null
    . cmake/setup.sh
  else
    prefix=$place/prefix
    mkdir -p "$place/source"
    [[ -d $prefix ]] || git archive "$baseline" | tar -x -C "$place/source"
    cd "$place/source"
    # shellcheck source=/dev/null
    . "$root/tests/released/environment.sh"
    if [[ ! -d $prefix ]]; then
      echo "Building $1, once for this machine."
      cmake --preset release -DQUORATE_TESTS=OFF >/dev/null
      cmake --build --preset release
      cmake --install build/release --prefix "$prefix.new" >/dev/null
      mv "$prefix.new" "$prefix"
      rm -rf build
    fi
  fi
  cmake -S "$root/tests/bench/queues" -B "$place/build" -G Ninja -DCMAKE_BUILD_TYPE=Release \
    -Dquorate_ROOT="$prefix" >/dev/null
  cmake --build "$place/build"
} >&2
echo "$place/build/queue_load"
