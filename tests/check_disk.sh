#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Usage: tests/check_disk.sh DIRECTORY...
# Fails if a node with the default disk reserve would reject writes in one of the directories. Every test of real nodes would
# then wait for its timeout.
set -euo pipefail

for directory in "$@"; do
  sizes=$(df --block-size=1M --output=size,avail -- "$directory" | tail -n 1)
  read -r total free <<<"$sizes"
  # As disk_reserve_for in runtime/storage/disk_gauge.cpp.
  reserve=$((total / 50 > 1024 ? total / 50 : 1024))
  reserve=$((reserve < total / 8 ? reserve : total / 8))
  if ((free < reserve)); then
    echo "tests/run.sh: $directory has $free MiB free, and the tests' nodes reject writes below $reserve MiB." \
      "Free some space, or use another disk; TMPDIR sets the temporary directory." >&2
    exit 1
  fi
done
