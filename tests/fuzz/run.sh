#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Builds the fuzz targets with clang and runs each for some seconds, two at a time.
set -uo pipefail
cd "$(dirname "$0")/../.."

case "${1:-}" in
  --help | -h)
    cat <<'TEXT'
Usage: tests/fuzz/run.sh [SECONDS [TARGET...]]
       tests/fuzz/run.sh --in SECONDS
       tests/fuzz/run.sh --build

Builds the targets (preset fuzz, clang) and runs each for SECONDS (default: QUORATE_FUZZ_SECONDS, else 60), two
at a time, all of them unless some are named. With --in, SECONDS is the total for all targets (at least three
seconds each), and the random seed is fixed so that CI results are repeatable. --build only builds the targets.
New inputs are kept in build/fuzz/corpus. After a crash, the script prints a command to reproduce it and exits
with code 1. Add the input to tests/fuzz/corpus/TARGET to make it a regression test (fuzz_test).
TEXT
    exit 0
    ;;
esac
together= build_only= seed=0
case "${1:-}" in
  --in) together=1 seed=1; shift ;;
  --build) build_only=1; shift ;;
esac
seconds=${1:-${QUORATE_FUZZ_SECONDS:-60}}
shift || true
[[ $seconds =~ ^[1-9][0-9]*$ ]] || { echo "tests/fuzz/run.sh: $seconds is not a valid number of seconds" >&2; exit 2; }

export QUORATE_CLANG=1
. cmake/setup.sh || exit 1
CXXFLAGS=$(tests/clang_flags.sh) cmake --preset fuzz >/dev/null && cmake --build build/fuzz --target quorate_fuzz || exit 1
[[ -z $build_only ]] || exit 0
program=build/fuzz/tests/fuzz/quorate_fuzz
(($#)) || set -- $(QUORATE_FUZZ_TARGET=none "$program" 2>&1 | tail -n +2)
if [[ -n $together ]]; then
  # Two at a time; a target takes about a second more to begin and to end.
  seconds=$((seconds * 2 / ($# + $# % 2) - 1))
  ((seconds >= 3)) || seconds=3
  echo "fuzzing: $# targets, $seconds s each"
fi

export ASAN_OPTIONS=detect_leaks=1:allocator_may_return_null=1 UBSAN_OPTIONS=print_stacktrace=1
work=build/fuzz/corpus
fuzz() {
  local target=$1
  mkdir -p "$work/$target" "build/fuzz/crashes"
  # One allocation of 64 MiB for input of at most 4 KiB is a finding too.
  if QUORATE_FUZZ_TARGET=$target "$program" -seed="$seed" -max_total_time="$seconds" -timeout=10 -max_len=4096 \
    -rss_limit_mb=1024 -malloc_limit_mb=64 -print_final_stats=1 -artifact_prefix="build/fuzz/crashes/$target-" \
    "$work/$target" "tests/fuzz/corpus/$target" >"build/fuzz/$target.log" 2>&1; then
    echo "$target: $(awk '/stat::number_of_executed_units/ { print $2 }' "build/fuzz/$target.log") runs"
    return 0
  fi
  tail -n 40 "build/fuzz/$target.log" >&2
  local input
  input=$(sed -n 's/.*Test unit written to //p' "build/fuzz/$target.log" | tail -n 1)
  echo "$target failed; reproduce with: QUORATE_FUZZ_TARGET=$target $program $input" >&2
  return 1
}

failed=0 running=0
for target in "$@"; do
  fuzz "$target" &
  if ((++running == 2)); then
    wait -n || failed=1
    ((running--))
  fi
done
while ((running-- > 0)); do wait -n || failed=1; done
exit "$failed"
