#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Prints the flag with which Clang and clang-tidy use the standard library of g++. Without it, they find only Debian's older one.
set -euo pipefail
library=$(g++ -print-libgcc-file-name)
echo "--gcc-install-dir=$(realpath "$(dirname "$library")")"
