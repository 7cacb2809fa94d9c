#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Builds a release's node, CLI and nodes with actors from git, once per machine, and prints their directory, which is laid out like a build.
# Benchmarks compare against these programs, so they keep the release's own optimization.
# Exits with 77 if the checkout lacks the commit.
set -euo pipefail
cd "$(dirname "$0")/../.."

if [[ $# != 1 || ! $1 =~ ^[0-9a-f]{7,40}$ ]]; then
  echo "Usage: tests/released/build.sh COMMIT" >&2
  exit 2
fi

# The programs link the system's libraries, which differ between distributions.
system=$({ cat /etc/os-release; uname -m; } | sha256sum | cut -c1-8)
programs=$(cmake/setup.sh --cache-dir)/releases/$1-$system
mkdir -p "$(dirname "$programs")"
exec 9>"$programs.lock"
flock 9
if [[ ! -x $programs/runtime/node_runtime ]]; then
  if ! commit=$(git rev-parse --quiet --verify "$1^{commit}" 2>/dev/null); then
    echo "tests/released/build.sh: this checkout lacks the commit $1; fetch the whole history" >&2
    exit 77
  fi
  echo "Building release $1, once for this machine." >&2
  source=$(mktemp -d)
  trap 'rm -rf "$source"' EXIT
  git archive "$commit" | tar -x -C "$source"
  (
    environment=$PWD/tests/released/environment.sh
    cd "$source"
    # shellcheck source=/dev/null
    . "$environment"
    cmake --preset release >/dev/null
    wanted=(runtime/node_runtime runtime/quorate tests/scenarios/actor_node/actor_node)
    [[ ! -f tests/bench/peers/bank_node.cpp ]] || wanted+=(tests/bench/bank_node)
    cmake --build --preset release --target "${wanted[@]}"
    rm -rf "$programs.new"
    mkdir "$programs.new"
    cd build/release
    cp --parents "${wanted[@]}" "$programs.new"
  ) >&2
  rm -rf "$programs"
  mv "$programs.new" "$programs"
fi
echo "$programs"
