#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Installs what is missing, builds everything and runs all tests.
set -euo pipefail
caller=$PWD
cd "$(dirname "$0")/.."

usage() {
  cat <<'END'
Usage: tests/run.sh [--full] [--lint] [--asan | --tsan] [--only SUITE [-- ARGUMENT...]] [--seeds N]
       tests/run.sh (--seed S | --script FILE) [--local | --changes] [--trace] [--svg FILE] [--shrink]
       tests/run.sh --fire MINUTES | --fire-matrix | --power N

Install missing tools, build, and run the tests with fixed seeds. The run ends with a list of
everything skipped. If CI is set, a skip is a failure.

  --lint         Also run the linters and type checkers, and compile the benchmarks. Implied by --full, and if CI is set
  --full         Also explore more seeds, inject faults and power losses for longer, upgrade from the last release, fuzz,
                 smoke-test the benchmarks, run the chart on a kubelet, and test real nodes under sanitizers (QUORATE_FULL=1).
                 After an interruption or a failure it skips the stages that have passed for the same sources
  --asan         Build and test with AddressSanitizer and UBSan
  --tsan         Build and test the multi-threaded suites with ThreadSanitizer
  --only SUITE   Run one suite of tests/budget. Arguments after -- go to its program:
                 --only runtime_test -- --test-case="*journal*"
  --seeds N      Search N seeds in each large simulation, and all seeds of the others (QUORATE_SEEDS)
  --protocol P   Test only this protocol (QUORATE_PROTOCOL)
  --members M    Test only clusters of M nodes (QUORATE_MEMBERS)

  --seed S       Replay one seed (QUORATE_SEED)
  --script FILE  Replay a scenario file (QUORATE_SCRIPT)
  --local        Replay with actors on CAF's deterministic coordinator instead of the simulator
  --changes      Replay with membership and protocol changes (QUORATE_CHANGES=1)
  --trace        Print the replay as a space-time diagram (QUORATE_TRACE=1; =steps prints every effect)
  --svg FILE     Draw that diagram into FILE (QUORATE_SVG)
  --shrink       Minimize a failing run and write it to tests/scripts (QUORATE_SHRINK=1)

  --fire MIN     Inject faults into real processes for MIN minutes; --seed and --members repeat a plan
  --fire-matrix  Measure latency at healthy nodes while one node or link is faulty
  --power N      Simulate N power losses (QUORATE_POWER_LOSS_POINTS, QUORATE_POWER_LOSS_SEED)
  --help         Print this text

QUORATE_FUZZ_SECONDS=N fuzzes each target for N seconds, also without --full; 0 skips fuzzing.
END
}

refuse() { echo "tests/run.sh: $1 (see --help)" >&2; exit 2; }

# As the caller wrote it: relative to where the caller stands.
path() { (cd "$caller" && realpath -m -- "$1"); }
script() {
  QUORATE_SCRIPT=$(path "$1")
  [[ -f $QUORATE_SCRIPT ]] || refuse "--script needs a file, and $1 is not one"
  export QUORATE_SCRIPT
}
svg() { [[ -n $1 ]] || refuse "--svg needs a file"; QUORATE_SVG=$(path "$1"); export QUORATE_SVG; }

number() { [[ "${2:-}" =~ ^[0-9]+$ ]] || refuse "$1 needs a number"; }

preset=release
fire=
power=
fire_matrix=
local_run=
lint=${CI:-}
only=
only_words=()
while (($#)); do
  case "$1" in
    --asan) preset=asan ;;
    --tsan) preset=tsan; export QUORATE_TSAN=1 ;;
    --seeds) number "$@"; export QUORATE_SEEDS=$2; shift ;;
    --seeds=*) number --seeds "${1#*=}"; export QUORATE_SEEDS=${1#*=} ;;
    --lint) lint=1 ;;
    --full) export QUORATE_FULL=1 ;;
    --only) only=${2:-}; [[ -n $only ]] || refuse "--only needs the name of a suite"; shift ;;
    --only=*) only=${1#*=}; [[ -n $only ]] || refuse "--only needs the name of a suite" ;;
    --) shift; only_words=("$@"); break ;;
    --seed) number "$@"; export QUORATE_SEED=$2; shift ;;
    --seed=*) number --seed "${1#*=}"; export QUORATE_SEED=${1#*=} ;;
    --protocol) [[ -n ${2:-} ]] || refuse "--protocol needs a name"; export QUORATE_PROTOCOL=$2; shift ;;
    --protocol=*) export QUORATE_PROTOCOL=${1#*=} ;;
    --script) script "${2:-}"; shift ;;
    --script=*) script "${1#*=}" ;;
    --local) local_run=1 ;;
    --changes) export QUORATE_CHANGES=1 ;;
    --trace) export QUORATE_TRACE=1 ;;
    --svg) svg "${2:-}"; shift ;;
    --svg=*) svg "${1#*=}" ;;
    --shrink) export QUORATE_SHRINK=1 ;;
    --members) number "$@"; export QUORATE_MEMBERS=$2; shift ;;
    --members=*) number --members "${1#*=}"; export QUORATE_MEMBERS=${1#*=} ;;
    --fire) number "$@"; fire=$2; shift ;;
    --fire=*) number --fire "${1#*=}"; fire=${1#*=} ;;
    --power) number "$@"; power=$2; shift ;;
    --power=*) number --power "${1#*=}"; power=${1#*=} ;;
    --fire-matrix) fire_matrix=1 ;;
    --help | -h) usage; exit 0 ;;
    *) refuse "unknown option $1" ;;
  esac
  shift
done

[[ -z $local_run || -n ${QUORATE_SEED:-} ]] || refuse "--local needs --seed"
[[ -n $only || ${#only_words[@]} == 0 ]] || refuse "arguments after -- need --only"
if [[ -n $only ]]; then
  # Without Python: nothing is installed yet.
  suites=$(awk '$1 == "run" || $1 == "full" { print $2 }' tests/budget | sort)
  grep -qxF -- "$only" <<<"$suites" || refuse "unknown suite $only; the suites are: $(paste -sd' ' <<<"$suites")"
fi

full=${QUORATE_FULL:-}
[[ $full != 0 ]] || full=
[[ -z $full ]] || lint=1
# Set by tests/full.sh. The suites that this run starts must not inherit it.
stage=${QUORATE_STAGE:-}
unset QUORATE_STAGE
if [[ -n $full && $preset == release && -z $stage$only$fire$power$fire_matrix${QUORATE_SEED:-}${QUORATE_SCRIPT:-} ]]; then
  exec tests/full.sh
fi

# timed KIND NAME COMMAND...: notes how long the command has taken.
notes=()
timed() {
  local kind=$1 name=$2 from=$EPOCHREALTIME code=0
  shift 2
  "$@" || code=$?
  notes+=("$kind $name $(awk -v from="$from" -v to="$EPOCHREALTIME" 'BEGIN { printf "%.1f", to - from }')")
  return "$code"
}
prepare() { QUORATE_TEST_TOOLS=1 . cmake/setup.sh; }
timed build setup prepare || exit 1

if [[ $preset == asan ]]; then
  export ASAN_OPTIONS=${ASAN_OPTIONS:-detect_stack_use_after_return=1}
  export LSAN_OPTIONS=${LSAN_OPTIONS:-suppressions=$PWD/tests/lsan.supp:print_suppressions=0}
  export UBSAN_OPTIONS=${UBSAN_OPTIONS:-print_stacktrace=1}
fi
if [[ $preset == tsan ]]; then
  # A report ends the program: nothing that it says afterwards can be believed. A process that ends at once leaves its
  # threads to the system.
  export TSAN_OPTIONS=${TSAN_OPTIONS:-halt_on_error=1:report_thread_leaks=0:second_deadlock_stack=1:suppressions=$PWD/tests/tsan.supp}
fi
# A cached CAF_DIR may name a CAF built without ThreadSanitizer, which causes false reports.
cmake --preset "$preset" ${QUORATE_TSAN:+-U CAF_DIR}
build=$PWD/build/$preset
junit=$build/tests.xml
failed=0

# run_suites CTEST_OPTION...: keeps each suite's whole output, in which tests/report.py finds the skips.
run_suites() {
  # The timeout only ends a suite that hangs.
  local timeout=2400 output_bytes=100000000
  [[ $preset == release ]] || timeout=7200
  [[ -z $full${QUORATE_SEEDS:-} ]] || timeout=864000
  rm -f "$junit"
  ctest --preset "$preset" --timeout "$timeout" --output-junit "$junit" \
    --test-output-size-passed "$output_bytes" --test-output-size-failed "$output_bytes" "$@"
}
fuzz() {
  if [[ -n ${QUORATE_FUZZ_SECONDS:-} ]]; then
    tests/fuzz/run.sh "$QUORATE_FUZZ_SECONDS"
  else
    tests/fuzz/run.sh --in "$(tests/tidy/budget.py seconds fuzzing)"
  fi
}

if [[ $stage == fuzzing && ${QUORATE_FUZZ_SECONDS:-} == 0 ]]; then
  echo "Skipped: fuzzing: QUORATE_FUZZ_SECONDS is 0"
  [[ -z ${CI:-} ]]
  exit
fi
if [[ $only == fuzzing || $stage == fuzzing ]]; then
  fuzz
  exit
fi
if [[ -n $only ]]; then
  # Empty if the suite is a script.
  program=$(sed -n "s|^build ${only%_smoke}: phony \(.*/${only%_smoke}\)\$|\1|p" "$build/build.ninja")
  case "$only" in
    bench_*) targets=(benchmarks) ;;
    deploy_test | kubelet_test) targets=(node_runtime quorate_command) ;;
    tidy_clang) targets=(quorate_generated) ;;
    tidy_format | tidy_budget | lint_test | report_test | full_test | observe_test | upgrade_test) targets=() ;;
    *) targets=("${program:-all}") ;;
  esac
  if ((${#targets[@]})); then cmake --build --preset "$preset" --target "${targets[@]}"; fi
  if ((${#only_words[@]})); then
    [[ -n $program ]] || refuse "$only takes no arguments"
    exec "$build/$program" "${only_words[@]}"
  fi
  run_suites --verbose --tests-regex "^$only\$" || failed=1
  tests/report.py "$junit" || failed=1
  exit "$failed"
fi
if [[ -n $fire ]]; then
  cmake --build --preset "$preset" --target fire_test
  QUORATE_FIRE_SECONDS=$((fire * 60)) exec "build/$preset/tests/fire_test"
fi
if [[ -n $power ]]; then
  cmake --build --preset "$preset" --target power_test
  QUORATE_POWER_LOSS_POINTS=$power exec "build/$preset/tests/power_test" --test-case="one node*,*failed syncs*,three nodes*"
fi
if [[ -n $fire_matrix ]]; then
  cmake --build --preset "$preset" --target fire_test
  QUORATE_FIRE_MATRIX=1 exec "build/$preset/tests/fire_test" --test-case="the availability matrix*"
fi
if [[ -n $local_run ]]; then
  cmake --build --preset "$preset" --target protocols_test
  exec "build/$preset/tests/protocols_test" --test-case="one schedule*"
fi
if [[ -n ${QUORATE_SEED:-}${QUORATE_SCRIPT:-} ]]; then
  cmake --build --preset "$preset" --target simulation_test
  exec "build/$preset/tests/simulation_test" --test-case="one run*"
fi

targets=(all)
case "$preset" in
  tsan)
    targets=(actors_test runtime_test process_test)
    selection=(--tests-regex '^(actors|runtime|process)_test$')
    ;;
  asan)
    # The seed searches would take most of --full's time. They have no threads, sockets or files.
    selection=(--parallel 2 --label-exclude "full|tooling${stage:+|search}")
    ;;
  *)
    selection=(--parallel 4)
    if [[ $stage == benchmarks-and-upgrade ]]; then
      selection+=(--label-regex full)
    elif [[ -n $lint ]]; then
      selection+=(--label-exclude full)
    else
      selection+=(--label-exclude 'full|lint')
    fi
    [[ -z $lint ]] || targets+=(benchmarks)
    ;;
esac
timed build all cmake --build --preset "$preset" --target "${targets[@]}"
if [[ $preset == release && $stage != benchmarks-and-upgrade ]]; then
  # These fill the caches of package_test, tidy_clang and tidy_format.
  timed build package tests/package/run.sh "$build" Release --build || failed=1
  timed build release tests/released/build.sh 9d0d5fa >/dev/null || true # lifecycle_test reports a failure.
  [[ -z $lint ]] || timed build lint tests/lint/run.py "$build" || failed=1
  timed build format tests/tidy/format.sh >/dev/null || true # tidy_format reports the findings.
fi

began=$SECONDS
run_suites "${selection[@]}" || failed=1
if [[ $preset != release ]]; then
  echo "Mutants, simulated latencies, resource limits, static checks and packaging are tested only without sanitizers."
elif [[ -z $full ]]; then
  if [[ ${QUORATE_FUZZ_SECONDS:-0} != 0 ]] && ! fuzz; then
    echo "Failed: tests/run.sh --only fuzzing"
    failed=1
  fi
  printf '%s\n' "${notes[@]}" >"$build/used"
  tests/tidy/budget.py table "$build/used" "$junit" || failed=1
  [[ -n $lint ]] || echo "The linters did not run and the benchmarks were not compiled; --lint adds them."
fi

echo "The tests took $((SECONDS - began)) s after the build."
tests/report.py "$junit" || failed=1
exit "$failed"
