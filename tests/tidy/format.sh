#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Fails where clang-format would lay out a source file in another way, and names the first lines.
# --fix lays them out.
set -euo pipefail
cd "$(dirname "$0")/../.."
. tests/tidy/tools.sh
find_tool clang-format || leave_out tidy_format "there is no clang-format 14, and Debian's could not be fetched"
files() { find actors balancers compat protocols quorate runtime samples sync tests \( -name '*.hpp' -o -name '*.cpp' \) -not -name '.*' -print0; }
if [[ ${1:-} == --fix ]]; then
  files | xargs -0 "$tool" -i
  exit 0
fi
log=$(mktemp)
trap 'rm -f "$log"' EXIT
if ! files | xargs -0 -P 2 -n 40 "$tool" --dry-run -Werror >"$log" 2>&1; then
  grep 'error:' "$log" | head -n 40 || tail -n 20 "$log"
  echo "format.sh: tests/tidy/format.sh --fix mends these"
  exit 1
fi
