#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Usage: tests/optimized.sh ORDINARY_BUILD OPTIMIZED_BUILD [SUITE...]
# Runs the suites that start real nodes on the programs of cmake/optimize.sh, whose --test calls this. The test programs come from
# the ordinary build. The suite mixed_cluster upgrades a cluster from the ordinary programs and rolls it back, one node at a time.
set -euo pipefail
here=$(dirname "$(realpath "$0")")

refuse() {
  echo "tests/optimized.sh: $1" >&2
  exit 2
}

(($# >= 2)) || refuse "usage: tests/optimized.sh ORDINARY_BUILD OPTIMIZED_BUILD [SUITE...]"
ordinary=$(realpath -m -- "$1")
optimized=$(realpath -m -- "$2")
suites=("${@:3}")
((${#suites[@]})) || suites=(smoke_test scenarios_test scenarios_timed_test process_test process_timed_test released_test docs_test
  power_test fire_test samples_test samples_timed_test api_test quickstart_test lifecycle_test mixed_cluster)
programs=(runtime/node_runtime runtime/quorate tests/scenarios/actor_node/actor_node)

[[ -f $ordinary/CTestTestfile.cmake ]] || refuse "$ordinary is not a build with tests; run cmake --preset release"
for program in "${programs[@]}"; do
  [[ -x $optimized/$program ]] || refuse "$optimized/$program is missing; run cmake/optimize.sh --test"
done
targets=()
for suite in "${suites[@]}"; do
  row=$(awk -v suite="${suite/#mixed_cluster/lifecycle_test}" '$1 == suite' "$here/suites")
  [[ -n $row ]] || refuse "unknown suite $suite; see tests/suites"
  read -ra columns <<<"$row"
  targets+=("${columns[@]:3}")
done
"$here/../cmake/build.sh" "$ordinary" node_programs "${targets[@]}"

# The tests find the nodes relative to their own programs, so they get a copy of the ordinary build with the optimized nodes in it.
combined=$optimized-tests
rm -rf "$combined"
mkdir "$combined"
copy=(cp --archive --parents "--target-directory=$combined")
# The programs take gigabytes, and no test writes to them.
share=("${copy[@]}")
[[ $(stat -c %d "$ordinary") != $(stat -c %d "$combined") ]] || share+=(--link)
(cd "$ordinary" && find . \( -name CMakeFiles -o -name Testing -o -path ./package -o -name '*.a' -o -name '*ninja*' \) -prune \
  -o -type f -executable -exec "${share[@]}" {} + -o ! -type d -exec "${copy[@]}" {} +)
(cd "$optimized" && cp --remove-destination --parents "${programs[@]}" "$combined")
while IFS= read -r -d '' file; do
  text=$(<"$file")
  printf '%s\n' "${text//"$ordinary"/"$combined"}" >"$file"
done < <(find "$combined" -name CTestTestfile.cmake -print0)
cat >>"$combined/CTestTestfile.cmake" <<END
add_test(mixed_cluster [[$here/lifecycle/run.py]] [[$combined]] upgrade [[--from-build=$ordinary]])
set_tests_properties(mixed_cluster PROPERTIES RUN_SERIAL TRUE SKIP_RETURN_CODE 77)
END

status=0
pattern=$(printf '%s|' "${suites[@]}")
# tests/report.py looks for skips in each suite's whole output.
ctest --test-dir "$combined" --tests-regex "^(${pattern%|})\$" --parallel "${CTEST_PARALLEL_LEVEL:-$(($(nproc) * 2))}" \
  --timeout 2400 --no-tests=error --no-label-summary --output-on-failure --output-junit "$combined/tests.xml" \
  --test-output-size-passed 100000000 --test-output-size-failed 100000000 || status=1
"$here/report.py" "$combined/tests.xml" || status=1
exit "$status"
