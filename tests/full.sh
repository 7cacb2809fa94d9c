#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Runs the stages of tests/run.sh --full, which passes its arguments on. A stage that has passed is not repeated until all
# have passed or the sources change.
set -euo pipefail
cd "$(dirname "$0")/.."

# ASan comes first, because a memory error can explain a failure in any other stage.
stages=(asan suites benchmarks-and-upgrade fuzzing tsan etcd-clients)

# Prints what the results depend on. Outside a git checkout, nothing is resumed.
inputs() {
  git rev-parse HEAD 2>/dev/null || { date +%s%N; return; }
  git diff HEAD --binary
  git ls-files --others --exclude-standard -z | xargs -0 -r sha256sum
  env | grep -E '^(CI|QUORATE_(SEEDS|FIRST|PROTOCOL|MEMBERS|FUZZ_SECONDS))=' | sort || true
}

run_stage() {
  case "$1" in
    asan | tsan) env -u QUORATE_FULL QUORATE_STAGE="$1" tests/run.sh "--$1" ;;
    *) QUORATE_FULL=1 QUORATE_STAGE=$1 tests/run.sh ;;
  esac
}

passed=build/full/$(inputs | sha256sum | cut -c1-16)
[[ -d $passed ]] || rm -rf build/full
mkdir -p "$passed"

summary=()
failed=0
for stage in "${stages[@]}"; do
  began=$SECONDS
  if [[ -f $passed/$stage ]]; then
    summary+=("$stage: passed earlier, in $(<"$passed/$stage") s")
  elif run_stage "$stage"; then
    echo $((SECONDS - began)) >"$passed/$stage"
    summary+=("$stage: passed in $(<"$passed/$stage") s")
  else
    status=$?
    # The stage was ended by a signal.
    ((status <= 128)) || exit "$status"
    summary+=("$stage: FAILED")
    failed=1
  fi
done

printf '%s\n' "${summary[@]}"
if ((failed)); then
  echo "Running tests/run.sh --full again repeats only the failed stages, unless the sources have changed."
  exit 1
fi
rm -rf build/full
