#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Usage: cmake/build.sh BUILD_DIR TARGET...
# Builds the targets with as many compilers as fit into memory, and prints the progress with an estimate of the time left.
set -euo pipefail
build=${1:?usage: cmake/build.sh BUILD_DIR TARGET...}
shift
log=$build/build.log

# A compiler may need 3 GB. In a container, /proc/meminfo describes the host.
memory=$(($(awk '$1 == "MemAvailable:" { print $2 }' /proc/meminfo) * 1024))
limit=$(grep -sx '[0-9]*' /sys/fs/cgroup/memory.max) || limit=$memory
fit=$(((limit < memory ? limit : memory) / ${QUORATE_COMPILER_BYTES:-3000000000}))
cores=$(nproc)
jobs=${CMAKE_BUILD_PARALLEL_LEVEL:-$((fit < 1 ? 1 : fit < cores ? fit : cores))}

# weigh STEP: sets `weight` to the usual cost of such a step. A few large units take most of the time, so a count would mislead.
weigh() {
  case "$1" in
    *Building*quorate_unit_*/Unity/*) weight=50 ;;
    *Building*tests/*/Unity/*) weight=35 ;;
    *Building*.pb.cc.o) weight=5 ;;
    *Building*) weight=12 ;;
    *Linking*executable*) weight=2 ;;
    *) weight=0 ;;
  esac
}

show_progress() {
  local line total=0 finished=0 next=10 left minutes
  while IFS= read -r line; do
    weigh "$line"
    total=$((total + weight))
  done <<<"$plan"
  while IFS= read -r line; do
    [[ $line =~ ^\[([0-9]+)/([0-9]+)\] ]] || continue
    weigh "$line"
    finished=$((finished + weight))
    ((SECONDS >= next && finished > 0 && finished < total)) || continue
    # The other compilers are, on average, halfway through a similar step.
    left=$((SECONDS * total / (finished + (jobs - 1) * weight / 2) - SECONDS))
    minutes=$((left < 60 ? 1 : (left + 30) / 60))
    echo "   step ${BASH_REMATCH[1]} of ${BASH_REMATCH[2]} after $SECONDS s, about $minutes min left"
    next=$((SECONDS + 10))
  done
}

export NINJA_STATUS='[%f/%t] '
# Under its own name, the build file would make the dry run stop at "Re-running CMake".
ln -sf build.ninja "$build/plan.ninja"
plan=$(ninja -C "$build" -f plan.ninja -n "$@" 2>&1) || true
status=0
cmake --build "$build" --parallel "$jobs" --target "$@" </dev/null 2>&1 |
  tee "$log" | show_progress || status=$?
if ((status != 0)); then
  { grep -m 5 -B 2 -A 8 -E 'error:|CMake Error|undefined reference' "$log" || tail -n 30 "$log"; } | cut -c 1-400 >&2
  echo "The build has failed; the full log is in $log." >&2
fi
exit "$status"
