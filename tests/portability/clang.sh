#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Builds the product and a sample with Clang in build/clang, and runs them.
set -euo pipefail
cd "$(dirname "$0")/../.."
export CXX=clang++-22
command -v $CXX >/dev/null || { echo "SKIPPED: Clang: $CXX is not installed"; exit 77; }
CXXFLAGS=$(tests/clang_flags.sh)
export CXXFLAGS
QUORATE_SKIP_PACKAGES=1 . cmake/setup.sh

# Without optimization, the build takes half the time.
cmake -S . -B build/clang -G Ninja -DCMAKE_BUILD_TYPE=None --log-level=WARNING
cmake/build.sh build/clang node_programs quorate_client counter_test
build/clang/samples/counter/counter_test
tests/scenarios/run.py build/clang smoke
