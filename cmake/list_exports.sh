#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Usage: list_exports.sh NM OUTPUT ARCHIVE...
# Writes a version script that exports the archives' symbols of Quorate and of its Protobuf files, except those that mention CAF.
# Patterns cannot express that: linkers disagree on whether a local pattern overrides a global one.
set -euo pipefail
"$1" --portability --defined-only --extern-only "${@:3}" | awk '
  BEGIN { print "{ global:" }
  $1 ~ /^[A-Za-z0-9_]+$/ && $1 ~ /7quorate|_2eproto/ && $1 !~ /3caf/ && !seen[$1]++ { print $1 ";" }
  END { print "local: *; };" }' >"$2"
