#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Usage: tests/released/worktree.sh COMMIT TARGET...
# Builds targets of any commit in a worktree below build/versus, which is kept for the next run, and prints its build directory.
set -euo pipefail
cd "$(dirname "$0")/../.."
commit=${1:?usage: tests/released/worktree.sh COMMIT TARGET...}
shift
place=$PWD/build/versus/${commit:0:12}
environment=$PWD/tests/released/environment.sh

{
  if [[ ! -e $place/.git ]]; then
    rm -rf "$place"
    git worktree prune
    git worktree add --quiet --detach --force "$place" "$commit"
    # Older benchmarks round CPU times so much that a comparison would miss small differences.
    sed -Ei 's/number\(r\.cpu_(seconds|servers|client), [23]\)/number(r.cpu_\1, 5)/' "$place"/tests/bench/{compare,client_load}.cpp
  fi
  cd "$place"
  # shellcheck source=/dev/null
  . "$environment"
  cmake --preset release >/dev/null
  cmake --build --preset release --target "$@"
} >&2
echo "$place/build/release"
