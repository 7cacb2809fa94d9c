#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Installs what is missing, then builds and runs one tier of the tests (tests/suites).
set -euo pipefail
caller=$PWD
cd "$(dirname "$0")/.."

usage() {
  cat <<'END'
Usage: tests/run.sh [--quick | --system | --ci | --full] [--lint] [--asan | --tsan] [--seeds N] [--list]
       tests/run.sh --only SUITE [--full] [--asan | --tsan] [-- ARGUMENT...]
       tests/run.sh (--seed S | --script FILE) [--local | --changes] [--trace] [--svg FILE] [--shrink]
       tests/run.sh --fire MINUTES | --fire-matrix | --power N | --conda

Install missing tools, build, and run the tests with fixed seeds. The run ends with a list of
everything skipped. If CI is set, a skip is a failure. Each tier includes those before it:

  --quick        The default: deterministic tests, and a smoke test of three real nodes. Needs only the quick start's packages
  --system       Threads, sockets and real nodes under faults, data of past releases, and the manual's commands
  --ci           A cluster's life cycle, the console, packages, images and lint. Needs root. The default if CI is set
  --full         More seeds and faults, sanitizers, rolling upgrades, fuzzing, benchmarks, a kubelet and etcd's clients
                 (QUORATE_FULL=1). After an interruption or a failure it skips the stages that have passed for the same sources

  --list         Print the selected suites; install, build and run nothing
  --lint         Also run the linters and type checkers, and compile the benchmarks
  --asan         Build and test with AddressSanitizer and UBSan; by default the suites of --ci that run the product
  --tsan         Build and test the multi-threaded suites with ThreadSanitizer
  --conda        Run the quick start, the quick tier and the damage and power-loss tests with conda-forge's compiler and libraries
  --only SUITE   Run one suite of tests/suites. Arguments after -- go to its program:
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
CMAKE_BUILD_PARALLEL_LEVEL and CTEST_PARALLEL_LEVEL set how many compilers and suites run at once.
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
tier=
list=
lint=
only=
only_words=()
argument_count=$#
while (($#)); do
  case "$1" in
    --asan) preset=asan ;;
    --tsan) preset=tsan; export QUORATE_TSAN=1 ;;
    --seeds) number "$@"; export QUORATE_SEEDS=$2; shift ;;
    --seeds=*) number --seeds "${1#*=}"; export QUORATE_SEEDS=${1#*=} ;;
    --quick | --system | --ci) tier=${1#--} ;;
    --conda) ((argument_count == 1)) || refuse "--conda takes no other option"; exec tests/portability/conda.sh ;;
    --list) list=1 ;;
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

full=${QUORATE_FULL:-}
[[ $full != 0 ]] || full=
in_ci=${CI:-}
[[ ! ${in_ci,,} =~ ^(0|false)$ ]] || in_ci=
if [[ -n $full && $preset == release ]]; then
  tier=full
elif [[ -z $tier && ( -n $in_ci || $preset != release ) ]]; then
  tier=ci
fi
tier=${tier:-quick}
# Set by tests/full.sh. The suites that this run starts must not inherit it.
stage=${QUORATE_STAGE:-}
unset QUORATE_STAGE
single_program=$fire$power$fire_matrix${QUORATE_SEED:-}${QUORATE_SCRIPT:-}

# is_selected SUITE TIER TRAITS
is_selected() {
  if [[ -n $only ]]; then
    # A suite's name includes its parts: runtime_test includes runtime_quick_test.
    [[ $only == "$1" || $only == "${1/_[a-z]*_/_}" ]]
    return
  fi
  case "$preset" in
    tsan) [[ $1 =~ ^(actors_|runtime_|process_|api_test) ]] || return 1 ;;
    asan) [[ $3 != *tooling* && ( -z $stage || $3 != *search* ) ]] || return 1 ;;
  esac
  case "$stage" in
    suites) [[ $2 != full ]] ;;
    benchmarks-and-upgrade) [[ $2 == full && $1 != etcd_clients_test ]] ;;
    etcd-clients) [[ $1 == etcd_clients_test ]] ;;
    *) ((rank[$2] <= rank[$tier])) || [[ -n $lint && $3 == *lint* ]] ;;
  esac
}

declare -A rank=([quick]=0 [system]=1 [ci]=2 [full]=3)
known=(fuzzing)
suites=()
targets=()
tools=
starts_nodes=
while read -r suite suite_tier traits needs; do
  [[ -v rank[$suite_tier] ]] || refuse "tests/suites: $suite has the unknown tier $suite_tier"
  known+=("$suite")
  is_selected "$suite" "$suite_tier" "$traits" || continue
  suites+=("$suite")
  targets+=($needs)
  [[ ! $traits =~ nodes|many|alone ]] || starts_nodes=1
  if [[ $traits == *lint* ]]; then
    tools+=" lint"
  elif [[ $needs != "${suite/_[a-z]*_/_}" && $needs != "${suite%_smoke}" ]]; then
    # A script, unlike a test program, needs the tools of its tier.
    tools+=" $suite_tier"
  fi
done < <(grep -o '^[a-z][^#]*' tests/suites | tr -d '\r')
[[ $only != fuzzing ]] || suites=(fuzzing)
((${#suites[@]})) || refuse "unknown suite $only; the suites are: $(printf '%s\n' "${known[@]}" | sort | paste -sd' ')"
[[ -n $only || -z $single_program ]] || tools=
[[ -n $only || -z $lint ]] || targets+=(benchmarks)
if [[ -n $list ]]; then
  printf '%s\n' "${suites[@]}"
  exit
fi
[[ $tier != full || -n $stage$only$single_program ]] || exec tests/full.sh

check_disk() { [[ -z $starts_nodes || -n $single_program ]] || tests/check_disk.sh "${TMPDIR:-/tmp}" "$PWD"; }
check_disk
QUORATE_TEST_TOOLS=$tools . cmake/setup.sh || exit 1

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
cmake --preset "$preset" --log-level=WARNING ${QUORATE_TSAN:+-U CAF_DIR} >/dev/null
build=$PWD/build/$preset
junit=$build/tests.xml
failed=0

# run_program PATH ARGUMENT...: builds one program, and replaces this script with it.
run_program() {
  cmake/build.sh "$build" "$1"
  exec "$build/$1" "${@:2}"
}
fuzz() {
  if [[ -n ${QUORATE_FUZZ_SECONDS:-} ]]; then
    tests/fuzz/run.sh "$QUORATE_FUZZ_SECONDS"
  else
    tests/fuzz/run.sh --in 120
  fi
}

if [[ $stage == fuzzing && ${QUORATE_FUZZ_SECONDS:-} == 0 ]]; then
  echo "Skipped: fuzzing: QUORATE_FUZZ_SECONDS is 0"
  [[ -z $in_ci ]]
  exit
fi
if [[ $only == fuzzing || $stage == fuzzing ]]; then
  fuzz
  exit
fi
if ((${#only_words[@]})); then
  # Empty if the suite is a script.
  program=$(sed -n "s|^build ${only%_smoke}: phony \(.*/${only%_smoke}\)\$|\1|p" "$build/build.ninja")
  [[ -n $program ]] || refuse "$only is not the name of a program, so it takes no arguments"
  run_program "$program" "${only_words[@]}"
fi
if [[ -z $only ]]; then
  [[ -z $fire ]] || QUORATE_FIRE_SECONDS=$((fire * 60)) run_program tests/fire_test
  [[ -z $power ]] ||
    QUORATE_POWER_LOSS_POINTS=$power run_program tests/power_test --test-case="one node*,*failed syncs*,three nodes*"
  [[ -z $fire_matrix ]] || QUORATE_FIRE_MATRIX=1 run_program tests/fire_test --test-case="the availability matrix*"
  [[ -z $local_run ]] || run_program tests/protocols_test --test-case="one schedule*"
  [[ -z ${QUORATE_SEED:-}${QUORATE_SCRIPT:-} ]] || run_program tests/simulation_test --test-case="one run*"
fi

set_up=$SECONDS
if ((${#targets[@]})); then
  echo "Building in build/$preset."
  cmake/build.sh "$build" "${targets[@]}"
fi
if [[ " ${suites[*]} " == *" package_test "* ]]; then
  # Compiling beside the suites would stall their nodes.
  tests/package/run.sh "$build" Release --build || failed=1
fi
built=$SECONDS
# The build has used space.
check_disk

# Real nodes mostly wait, so a core has room for two clusters. One more suite can use the processor time that they leave.
jobs=$(($(nproc) * 2 + 1))
if [[ $preset == tsan || -n $only ]]; then
  jobs=1
elif [[ $preset == asan ]]; then
  jobs=$(nproc)
fi
[[ $tier == quick || -n $only ]] || export QUORATE_NICE=19
# The timeout only ends a suite that hangs.
timeout=7200
[[ $preset != release || $tier == quick ]] || timeout=2400
[[ -z $full${QUORATE_SEEDS:-} ]] || timeout=864000
# tests/report.py looks for skips in each suite's whole output.
output_bytes=100000000
rm -f "$junit"
ctest --preset "$preset" --tests-regex "^($(IFS='|' && echo "${suites[*]}"))\$" --parallel "${CTEST_PARALLEL_LEVEL:-$jobs}" ${only:+--verbose} \
  --timeout "$timeout" --no-label-summary --output-junit "$junit" \
  --test-output-size-passed "$output_bytes" --test-output-size-failed "$output_bytes" || failed=1

if [[ $preset == release && -z $full$only && ${QUORATE_FUZZ_SECONDS:-0} != 0 ]] && ! fuzz; then
  echo "Failed: tests/run.sh --only fuzzing"
  failed=1
fi

echo "Set-up took $set_up s, the build $((built - set_up)) s, and the tests $((SECONDS - built)) s."
tests/report.py "$junit" || failed=1
if [[ $preset != release ]]; then
  echo "Mutants, simulated latencies, resource limits, static checks and packaging are tested only without sanitizers."
elif [[ -z $only ]]; then
  case "$tier" in
    quick) echo "tests/run.sh --system adds threads, sockets, real nodes under faults, released data and the manual." ;&
    system) echo "tests/run.sh --ci also adds the life cycle, the console, packages, images and lint." ;&
    ci) echo "tests/run.sh --full also adds longer runs, sanitizers, upgrades, fuzzing, a kubelet and etcd's clients." ;;
  esac
fi
exit "$failed"
