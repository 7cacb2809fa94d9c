#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Runs clang-tidy over the new C++ files; see tests/lint/run.py.
set -euo pipefail
cd "$(dirname "$0")/../.."

usage() {
  cat <<'END'
Usage: tests/tidy/clang_tidy.sh [--since REV] [--most N] [--seconds S] [BUILD]

Runs tests/lint/run.py --language c++ BUILD (default: build/release), which checks every C++ file added after
release 4716c50. --since, --most and --seconds are accepted for compatibility and have no effect.
END
}
refuse() { echo "clang_tidy.sh: $1 (see --help)" >&2; exit 2; }

most=12 seconds= build=build/release
while (($#)); do
  case "$1" in
    --since) : "${2:?--since needs a revision}"; shift ;;
    --most) most=${2:?--most needs a number}; shift ;;
    --seconds) seconds=${2:?--seconds needs a number}; shift ;;
    --help | -h) usage; exit 0 ;;
    -*) refuse "unknown option $1" ;;
    *) build=$1 ;;
  esac
  shift
done
[[ $most =~ ^[0-9]+$ && ${seconds:-0} =~ ^[0-9]+$ ]] || refuse "a number is needed"

exec tests/lint/run.py --language c++ "$build"
