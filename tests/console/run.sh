#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Tests the web console in a headless Chromium, against the nodes that run.py starts.
# Exits with 77 (skipped) if a tool is missing.
# The first argument names the script of this folder to run, which gets the others.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
place=$here/../../build/console

leave_out() { echo "SKIPPED: console: $1"; exit 77; }

for program in node npm; do
  command -v "$program" >/dev/null || leave_out "there is no $program"
done
(($(node -p 'process.versions.node.split(".")[0]') >= 18)) || leave_out "node is older than version 18"
QUORATE_CHROMIUM=${QUORATE_CHROMIUM:-$(command -v chromium chromium-browser google-chrome | head -n 1 || true)}
[[ -n $QUORATE_CHROMIUM ]] || leave_out "there is no chromium"
export QUORATE_CHROMIUM

[[ -d $("$here/../../cmake/setup.sh" --console-dir) ]] || leave_out "its libraries are missing; run cmake/setup.sh --console"

mkdir -p "$place"
# Two suites may run at once.
exec 9>"$place/lock"
flock 9
# npm ci writes beside the lock file, so that is copied; the last copy says what is installed.
if ! cmp -s "$here/package-lock.json" "$place/installed"; then
  cp "$here/package.json" "$here/package-lock.json" "$place"
  if ! (cd "$place" && npm ci --ignore-scripts --no-audit --no-fund) >"$place/npm.log" 2>&1; then
    # The files themselves are wrong: that is no lack of anything.
    if grep -qE 'code E(USAGE|INTEGRITY)' "$place/npm.log"; then cat "$place/npm.log"; exit 1; fi
    leave_out "npm cannot fetch its packages (build/console/npm.log)"
  fi
  cp "$place/package-lock.json" "$place/installed"
fi
exec 9>&-
NODE_PATH=$place/node_modules exec node "$here/$1" "${@:2}"
