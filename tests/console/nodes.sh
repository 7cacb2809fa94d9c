#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Three real nodes for what watches them:
#
#   tests/console/nodes.sh BUILD_DIR PROGRAM [ARGUMENT...]   runs the program while they run, and gives its exit code
#
# They speak TLS on free ports of loopback; the user alice is an administrator. The program finds in its environment
# QUORATE_CONSOLE_* (tests/console/console_test.mjs) and QUORATE_OBSERVE_* (tests/observe/live.py).
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)

if [[ ${1:-} == control ]]; then
  place=$2 what=$3 node=$4
  pid=$(cat "$place/$node.pid" 2>/dev/null || true)
  case "$what" in
    kill) kill -9 "$pid" ;;
    stop) kill "$pid" ;;
    wipe) rm -r "$place/data/$node" ;;
    start)
      cd "$place"
      options=(--config-file=cluster.conf)
      [[ $node != n4 ]] || options=(--config-file=n4.conf "--join=$(<n1.address)")
      setsid "$QUORATE_RUNTIME/node_runtime" "${options[@]}" --node="$node" --data-dir="data/$node" \
        >>"$node.log" 2>&1 </dev/null &
      echo $! >"$node.pid"
      exit 0
      ;;
  esac
  # Until it has ended; it may have been started by another process.
  for ((i = 0; i < 900; ++i)); do
    [[ -d /proc/$pid && $(awk '/^State/ { print $2 }' "/proc/$pid/status" 2>/dev/null) != Z ]] || exit 0
    sleep 0.1
  done
  exit 1
fi

(($# >= 2)) || { sed -n '3,9s/^# \{0,1\}//p' "$0" >&2; exit 2; }
QUORATE_RUNTIME=$(realpath "$1")/runtime
export QUORATE_RUNTIME
shift
# Where the caller stands.
program=$1
[[ $program != */* ]] || program=$(realpath "$program")
shift
place=$(mktemp -d)
end() {
  for node in n1 n2 n3 n4; do
    [[ ! -f $place/$node.pid ]] || kill "$(<"$place/$node.pid")" 2>/dev/null || true
  done
  sleep 1
  for node in n1 n2 n3 n4; do
    [[ ! -f $place/$node.pid ]] || kill -9 "$(<"$place/$node.pid")" 2>/dev/null || true
  done
  rm -rf "$place"
}
trap end EXIT

# Bound sockets that never listen reserve the ports while a node is down. They are closed when this script ends.
coproc python3 -c '
import socket
import sys
held = [socket.socket() for _ in range(8)]
for s in held:
    s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    s.bind(("127.0.0.1", 0))
print(*(s.getsockname()[1] for s in held), flush=True)
sys.stdin.read()
'
read -r -a ports <&"${COPROC[0]}"
cd "$place"
"$QUORATE_RUNTIME/quorate" cert init demo n1 n2 n3 n4 >/dev/null
{
  echo 'cluster {'
  echo '  name = "demo"'
  echo '  tls { ca = "certs/ca.pem", certificate = "certs/{node}.pem", key = "certs/{node}.key" }'
  echo '  nodes = ['
  for i in 1 2 3; do
    echo "    { name = \"n$i\", host = \"127.0.0.1\", port = ${ports[i + 2]}, http = \"127.0.0.1:${ports[i - 1]}\" },"
  done
  echo '  ]'
  echo '}'
} >cluster.conf
# A non-voting node, which the program may start.
row="name = \"n4\", host = \"127.0.0.1\", port = ${ports[6]}, http = \"127.0.0.1:${ports[7]}\""
sed "/^  ]/i { $row, zone = \"west\", votes = false, shards = false }" cluster.conf >n4.conf
echo "127.0.0.1:${ports[0]}" >n1.address
cat >control <<END
#!/bin/sh
exec "$here/nodes.sh" control "$place" "\$@"
END
chmod +x control
for node in n1 n2 n3; do ./control start "$node"; done

ask() { curl -sS --max-time 90 -K certs/curl.conf "$@"; }
home=https://127.0.0.1:${ports[0]}
for ((i = 0; i < 150; ++i)); do
  [[ $(ask "$home/readyz" 2>/dev/null) != *'"ok"'* ]] || break
  sleep 0.2
done
said=$(ask -X PUT "$home/access/users/alice?wait=true&timeout_ms=60000" \
  -d '{"password":"correct horse","roles":["admin"]}') || true
if [[ $said != *success* ]]; then
  echo "nodes.sh: the nodes do not serve: $said" >&2
  tail -n 5 ./*.log >&2
  exit 1
fi

export QUORATE_CONSOLE_NODES="$home,https://127.0.0.1:${ports[1]},https://127.0.0.1:${ports[2]}"
export QUORATE_CONSOLE_CONTROL=$place/control QUORATE_CONSOLE_USER=alice QUORATE_CONSOLE_PASSWORD="correct horse"
export QUORATE_OBSERVE_NODES=$QUORATE_CONSOLE_NODES QUORATE_OBSERVE_CA=$place/certs/ca.pem
export QUORATE_OBSERVE_CERT=$place/certs/admin.pem QUORATE_OBSERVE_KEY=$place/certs/admin.key
"$program" "$@"
