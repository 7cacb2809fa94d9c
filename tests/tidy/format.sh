#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Fails where clang-format would lay out a source file in another way, and names the first lines.
# --fix lays them out.
set -euo pipefail
cd "$(dirname "$0")/../.."
. tests/tidy/tools.sh
find_tool clang-format || leave_out tidy_format "there is no clang-format 14, and Debian's could not be fetched"
files() { find actors balancers protocols quorate runtime samples sync tests \( -name '*.hpp' -o -name '*.cpp' \) -not -name '.*' -print0; }
if [[ ${1:-} == --fix ]]; then
  files | xargs -0 "$tool" -i
  exit 0
fi
# The hashes and names of the files that last passed with this tool and style.
cache=${QUORATE_CACHE:-${XDG_CACHE_HOME:-${HOME:-/var/tmp}/.cache}/quorate}
passed=$cache/format/$({ "$tool" --version; cat .clang-format; } | sha256sum | cut -c1-16)
log=$(mktemp)
hashes=$(mktemp)
trap 'rm -f "$log" "$hashes"' EXIT
files | xargs -0 sha256sum --zero | sort -z >"$hashes"
changed() { comm -z -23 "$hashes" <(sort -z "$passed" 2>/dev/null) | cut -z -c67-; }
if ! changed | xargs -0 -r -P 2 -n 40 "$tool" --dry-run -Werror >"$log" 2>&1; then
  grep 'error:' "$log" | head -n 40 || tail -n 20 "$log"
  echo "format.sh: tests/tidy/format.sh --fix mends these"
  exit 1
fi
# Without a writable cache, the next run checks everything again.
{ mkdir -p "$cache/format" && cp "$hashes" "$passed"; } 2>/dev/null || true
