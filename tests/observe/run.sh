#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Checks samples/observe with Prometheus' own programs. See --help.
set -euo pipefail
cd "$(dirname "$0")/../.."

usage() {
  cat <<'END'
Usage: tests/observe/run.sh [live]

Configuration, rules and their tests, every query of the dashboard, and every name of a metric. Then Prometheus scrapes
three pretend nodes that have all metrics, for five seconds, and is asked what the dashboard asks.

  live   ask real nodes instead, and nothing else: tests/observe/live.py says how

Prometheus is Debian's package: QUORATE_PROMETHEUS (a folder) or the PATH says where its programs are, else it is
downloaded and unpacked into build/prometheus, and not installed. Where it cannot be had, nothing is checked.
END
}

# Leaves the folder of the programs in QUORATE_PROMETHEUS, or says in $reason why there is none.
find_prometheus() {
  if [[ -n ${QUORATE_PROMETHEUS:-} ]]; then
    [[ -x $QUORATE_PROMETHEUS/promtool ]] || { echo "run.sh: there is no $QUORATE_PROMETHEUS/promtool" >&2; exit 2; }
    return
  fi
  if command -v promtool >/dev/null && command -v prometheus >/dev/null; then
    QUORATE_PROMETHEUS=$(dirname "$(command -v prometheus)")
    return
  fi
  local place=$PWD/build/prometheus
  if [[ ! -d $place ]]; then
    echo "run.sh: fetching Debian's prometheus into build/prometheus" >&2
    local scratch
    mkdir -p build
    scratch=$(mktemp -d "$PWD/build/prometheus.XXXXXX")
    # Unpacked beside and moved into place: another run may do the same. Nothing is installed, so no service starts.
    if (cd "$scratch" && timeout 120 apt-get -q download prometheus && dpkg-deb -x prometheus_*.deb unpacked) \
      >"$scratch/log" 2>&1 </dev/null; then
      mv -T "$scratch/unpacked" "$place" 2>/dev/null || true
    else
      reason=$(grep -m1 '^E:' "$scratch/log" || tail -n 1 "$scratch/log")
    fi
    rm -rf "$scratch"
  fi
  QUORATE_PROMETHEUS=$place/usr/bin
  [[ -x $QUORATE_PROMETHEUS/promtool ]]
}

case "$*" in
  '' | live) ;;
  --help | -h) usage; exit 0 ;;
  *) echo "tests/observe/run.sh: unknown option $1 (see --help)" >&2; exit 2 ;;
esac
reason="build/prometheus has no promtool"
find_prometheus || { echo "SKIPPED: samples/observe: Prometheus is not available: $reason"; exit 77; }
export QUORATE_PROMETHEUS PYTHONDONTWRITEBYTECODE=1
[[ $* != live ]] || exec tests/observe/live.py

failed=
check() {
  local said
  said=$("${@:2}" 2>&1) || { printf '%s:\n%s\n' "$1" "$said"; failed=yes; }
}

place=$(mktemp -d)
trap 'rm -rf "$place"' EXIT
# promtool wants to see the files that are named.
mkdir -p "$place/certs" "$place/samples"
cp -r samples/observe "$place/samples"
touch "$place"/certs/{ca.pem,prometheus.pem,prometheus.key}

promtool=$QUORATE_PROMETHEUS/promtool
check "prometheus.yml and rules.yml" "$promtool" check config --lint-fatal "$place/samples/observe/prometheus.yml"
check "rules_test.yml" "$promtool" test rules samples/observe/rules_test.yml
samples/observe/dashboard.py >"$place/made.json"
check "grafana.json is not what dashboard.py makes" diff samples/observe/grafana.json "$place/made.json"
tests/observe/sample.py rules "$place/panels.yml"
check "queries of the dashboard" "$promtool" check rules --lint-fatal "$place/panels.yml"
check "names and links" tests/observe/sample.py check
check "a Prometheus and three pretend nodes" \
  env QUORATE_OBSERVE_NODES=fake QUORATE_OBSERVE_SECONDS=5 tests/observe/live.py
[[ -z $failed ]] || exit 1
echo "run.sh: samples/observe is in order"
