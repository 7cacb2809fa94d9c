#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Runs both commands of the README, and the tests of damaged files and power losses, in the environment of environment.yml.
# It works on a copy of the sources, so that build/release keeps its compiler, and then lets both builds open each other's data.
# Needs no root.
set -euo pipefail
cd "$(dirname "$0")/../.."
work=$PWD/build/conda
system_build=$PWD/build/release
export CONDA_PREFIX=$work/env

if ! cmp -s environment.yml "$CONDA_PREFIX/environment.yml"; then
  manager=$(type -P micromamba || type -P mamba || type -P conda || type -P "${MAMBA_EXE:-${CONDA_EXE:-}}") || {
    echo "tests/run.sh: --conda needs micromamba, mamba or conda on the PATH; see docs/operations/installing.md" >&2
    exit 2
  }
  rm -rf "$work"
  CONDA_PREFIX='' "$manager" env create --yes --quiet --prefix "$work/env" --file environment.yml
  cp environment.yml "$CONDA_PREFIX/"
fi

# Files keep their times, so that the next run is incremental.
mkdir -p "$work/source"
find "$work/source" -mindepth 1 -maxdepth 1 ! -name build -exec rm -rf {} +
tar -c --exclude=./{build,certs,.git} . | tar -x -C "$work/source"
cd "$work/source"

export PATH=$CONDA_PREFIX/bin:$PATH
unset CXX CMAKE_PREFIX_PATH CI QUORATE_FULL
samples/quickstart.sh
failed=0
tests/run.sh || failed=1
tests/run.sh --only runtime_test -- --source-file='*/storage/*,*/recovery/*,*/edges/*' || failed=1
tests/run.sh --only power_test || failed=1
tests/scenarios/run.py build/release damaged_state_test cli_tools_test etcd_responses_test http_standards_test || failed=1
if [[ -x $system_build/runtime/node_runtime ]]; then
  tests/portability/formats.py "$system_build" build/release || failed=1
else
  echo "SKIPPED: data of the other build: run samples/quickstart.sh with the system's libraries first"
fi
exit "$failed"
