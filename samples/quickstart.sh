#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# From a fresh clone to a cluster of three processes that has lost one and missed nothing. See --help.
set -euo pipefail
# Paths in the environment are the caller's.
[[ -z "${QUORATE_SPEC:-}" ]] || QUORATE_SPEC=$(realpath -m "$QUORATE_SPEC")
[[ -z "${QUORATE_NODE_RUNTIME:-}" ]] || QUORATE_NODE_RUNTIME=$(realpath -m "$QUORATE_NODE_RUNTIME")
cd "$(dirname "$0")/.."
# EPOCHREALTIME has a decimal point only here.
export LC_ALL=C
# It may name credentials that this script has yet to create.
unset QUORATE_CURL_CONF

usage() {
  cat <<'TEXT'
Usage: samples/quickstart.sh [--keep]

Installs missing dependencies (cmake/setup.sh), builds node_runtime, and starts the three nodes of
samples/cluster.conf on this machine, with empty data directories and certificates in certs/.
Appends and reads through each node, kills and restarts one node under load, and replaces a node that
lost its disk. Then runs the workflows of samples/checkout on three more nodes with free ports, kills
one of these, and checks that each workflow took effect exactly once. Finally stops all nodes.
The first run takes many minutes to build; later runs take seconds.

  --keep   leave the first three nodes running and print commands to use and stop them
  --help   show this help

Environment:
  QUORATE_SPEC=FILE           use another three-node config file, for example with other ports
  QUORATE_NODE_RUNTIME=FILE   run this node_runtime; install and build nothing, and skip the workflows
TEXT
}

say() { printf '%s\n' "$*"; }
step() { printf '\n== %s\n' "$*"; }
die() { printf 'quickstart: %s\n' "$*" >&2; exit 1; }

keep=no
while (($#)); do
  case "$1" in
    --keep) keep=yes ;;
    --help | -h) usage; exit 0 ;;
    *) echo "quickstart: unknown option $1 (see --help)" >&2; exit 2 ;;
  esac
  shift
done

readonly spec=${QUORATE_SPEC:-samples/cluster.conf}
declare -A host=() port=() http=() etcd=() pid=()
nodes=()
cluster= certs=

# One node stands on one line of the spec.
read_spec() {
  [[ -r "$spec" ]] || die "QUORATE_SPEC names a file that cannot be read: $spec."
  local line key='name = "([^"]+)", host = "([^"]+)", port = ([0-9]+), http = "([^"]+)"'
  while IFS= read -r line; do
    [[ ! "$line" =~ ^[[:space:]]*# ]] || continue
    [[ -n "$cluster" || ! "$line" =~ ^[[:space:]]*name\ =\ \"([^\"]+)\" ]] || cluster=${BASH_REMATCH[1]}
    [[ ! "$line" =~ certificate\ =\ \"([^\"]+)/\{node\}\.pem\" ]] || certs=${BASH_REMATCH[1]}
    [[ "$line" =~ $key ]] || continue
    nodes+=("${BASH_REMATCH[1]}")
    host[${BASH_REMATCH[1]}]=${BASH_REMATCH[2]}
    port[${BASH_REMATCH[1]}]=${BASH_REMATCH[3]}
    http[${BASH_REMATCH[1]}]=${BASH_REMATCH[4]}
    [[ ! "$line" =~ etcd\ =\ \"([^\"]+)\" ]] || etcd[${nodes[-1]}]=${BASH_REMATCH[1]}
  done <"$spec"
  ((${#nodes[@]} == 3)) || die "$spec must describe three nodes, each on one line."
  # What is relative begins at the spec.
  [[ -z "$certs" || "$certs" == /* ]] || certs=$(realpath -m "$(dirname "$spec")/$certs")
}

# With certificates in the spec: they are made once, and kept.
make_certificates() {
  [[ -n "$certs" && ! -e "$certs/ca.pem" ]] || return 0
  step "Creating certificates"
  # A node program of one's own has no quorate command beside it.
  local quorate
  quorate=$(PATH="$(dirname "$runtime"):build/release/runtime:$PATH" command -v quorate) ||
    die "The quorate command is needed for the certificates: cmake --build --preset release --target quorate_command"
  "$quorate" cert --dir="$certs" init "$cluster" "${nodes[@]}" >"$data/certificates" ||
    die "The certificates could not be created; the reason is above."
  say "The CA and the certificates for each node and the user admin are in ${certs#"$PWD"/}."
}

# --- what must not outlive us -----------------------------------------------------------------------

data=
appenders=()
kept=no

running() { kill -0 "$1" 2>/dev/null; }

stop_all() {
  local p tries=0 left
  # The jobs are failover.py, and any process whose start a signal has interrupted before it was recorded.
  mapfile -t left < <(jobs -pr)
  left+=("${appenders[@]}" "${pid[@]}")
  for p in "${left[@]}"; do kill -TERM "$p" 2>/dev/null || true; done
  for p in "${left[@]}"; do
    while running "$p" && ((tries++ < 100)); do sleep 0.05; done
    running "$p" && kill -KILL "$p" 2>/dev/null
  done
  appenders=()
  pid=()
}

leave() {
  local code=$?
  trap - EXIT INT TERM HUP
  if [[ $kept == no ]]; then
    stop_all
    if [[ -n $data ]]; then
      # Done, or interrupted.
      if ((code == 0 || code > 128)); then
        rm -rf "$data"
      else
        echo "quickstart: The nodes' logs and data are left in $data." >&2
      fi
    fi
  fi
  exit "$code"
}
trap leave EXIT
trap 'exit 130' INT
trap 'exit 143' TERM
trap 'exit 129' HUP

# --- the build --------------------------------------------------------------------------------------

build() {
  step "Installing dependencies and building"
  say "Debian packages and CAF come first, then node_runtime and the checkout sample, in build/release."
  say "The first run takes about $((2 + 24 / $(nproc))) minutes; the build prints a better estimate as it goes."
  # It has said why in one sentence.
  . cmake/setup.sh || exit 1
  mkdir -p build/release
  local log=build/release/quickstart.log
  cmake --preset release >"$log" 2>&1 || {
    tail -n 20 "$log" >&2
    die "CMake could not prepare the build; its last lines are above, the full log is in $log."
  }
  cmake/build.sh build/release node_runtime quorate checkout || exit 1
  runtime=build/release/runtime/node_runtime
  say "$runtime is up to date."
}

# --- the cluster ------------------------------------------------------------------------------------

refuse_taken_ports() {
  local node address
  for node in "${nodes[@]}"; do
    for address in "${host[$node]}:${port[$node]}" "${http[$node]}" ${etcd[$node]:+"${etcd[$node]}"}; do
      if (exec 3<>"/dev/tcp/${address%:*}/${address##*:}") 2>/dev/null; then
        die "Port ${address##*:} on ${address%:*} is in use by another program, and $spec needs it for $node."
      fi
    done
  done
}

start() {
  local node=$1
  # A session of its own, so that it can outlive this terminal with --keep.
  setsid "$runtime" --config-file="$spec" --node="$node" --data-dir="$data/$node" \
    </dev/null >>"$data/$node.log" 2>&1 &
  pid[$node]=$!
  # The shell is not to comment on how it ends; it may have ended already.
  disown "$!" 2>/dev/null || true
}

# request <node> <path> [<body>]; prints the answer's body; fails where there is none.
request() {
  local node=$1 path=$2
  shift 2
  local body=()
  (($# == 0)) || body=(--data-raw "$1")
  # A proxy would not reach this machine's loopback.
  curl --silent --noproxy '*' --max-time 15 "${who[@]}" "${body[@]}" "$scheme://${http[$node]}$path"
}

await_health() {
  local node=$1 tries answer=
  for ((tries = 0; tries < 600; ++tries)); do
    running "${pid[$node]}" || die "$node has stopped: $(tail -n 1 "$data/$node.log")"
    answer=$(request "$node" /healthz) || true
    [[ "$answer" != *'"status":"ok"'* ]] || return 0
    [[ "$answer" != *'"error":"disk_full"'* ]] ||
      die "$node rejects writes, because its disk is nearly full. Free some space, or lower cluster.limits.disk-reserve in $spec."
    sleep 0.1
  done
  die "$node was not healthy within a minute: ${answer:-no response}"
}

# The whole log of one node, an entry a line.
read_log() {
  local node=$1 consistency=$2 from=0 page
  while true; do
    page=$(request "$node" "/log?from=$from&limit=1000&consistency=$consistency") || return 1
    [[ "$page" =~ ^'{"entries":['(.*)'],"first":'[0-9]+',"next":'([0-9]+)',"end":'([0-9]+)'}'$ ]] || return 1
    [[ -z "${BASH_REMATCH[1]}" ]] || sed 's/},{"index"/}\n{"index"/g' <<<"${BASH_REMATCH[1]}"
    from=${BASH_REMATCH[2]}
    ((from < BASH_REMATCH[3])) || return 0
  done
}

append_through_each() {
  step "Appending through each node"
  local node answer body
  for node in "${nodes[@]}"; do
    body="{\"key\":\"greeting\",\"value\":\"hello from $node\"}"
    answer=$(request "$node" /append_log "$body") || die "$node did not respond to an append."
    say "   $node  POST /append_log $body"
    say "       $answer"
    [[ "$answer" == *'"status":"success"'* ]] || die "$node rejected an append: $answer"
  done
}

compare_logs() {
  step "Reading the log from each node"
  local node
  for node in "${nodes[@]}"; do
    read_log "$node" linearizable >"$data/$node.entries" || die "$node did not return its log."
  done
  sed 's/^/   /' "$data/${nodes[0]}.entries"
  for node in "${nodes[@]:1}"; do
    cmp -s "$data/${nodes[0]}.entries" "$data/$node.entries" || die "$node and ${nodes[0]} have different logs."
  done
  say "All three nodes return the same $(wc -l <"$data/${nodes[0]}.entries") entries at the same indices."
}

# Appends one entry after another until told to stop; notes when each was acknowledged, and at which index.
keep_appending() {
  local node=$1 count=0 answer
  while [[ ! -e "$data/enough" ]]; do
    count=$((count + 1))
    answer=$(request "$node" /append_log "{\"key\":\"load\",\"value\":\"$node $count\"}") || true
    if [[ "$answer" =~ '"status":"success","index":'([0-9]+) ]]; then
      echo "$EPOCHREALTIME {\"index\":${BASH_REMATCH[1]},\"key\":\"load\",\"value\":\"$node $count\"}"
    else
      echo "${answer:-no response}" >>"$data/refused"
    fi
  done >"$data/$node.acknowledged"
}

kill_one() {
  local victim=${nodes[1]} others=("${nodes[0]}" "${nodes[2]}") node
  step "Killing $victim while appends continue through ${others[0]} and ${others[1]}"
  for node in "${others[@]}"; do
    keep_appending "$node" &
    appenders+=($!)
    disown "$!" 2>/dev/null || true
  done
  sleep 1
  local died=$EPOCHREALTIME
  kill -KILL "${pid[$victim]}"
  say "$victim (process ${pid[$victim]}) got SIGKILL."
  unset "pid[$victim]"
  sleep 3
  : >"$data/enough"
  local p
  for p in "${appenders[@]}"; do while running "$p"; do sleep 0.02; done; done
  appenders=()

  [[ ! -e "$data/refused" ]] || die "An append through a surviving node failed: $(head -n 1 "$data/refused")"
  local files=("$data/${others[0]}.acknowledged" "$data/${others[1]}.acknowledged") figures
  # Each client waits for one answer before it sends the next, so a gap is a wait of that client.
  figures=$(awk -v died="$died" '
    FNR == 1 { last = 0 }
    { if ($1 > died) { ++after; if (last && $1 - last > gap) gap = $1 - last } else ++before; last = $1 }
    END { printf "%d %d %d", before, after, gap * 1000 + 0.5 }' "${files[@]}")
  local before after gap
  read -r before after gap <<<"$figures"
  ((after > 0)) || die "No append was acknowledged after $victim had died."
  say "$before appends were acknowledged in the second before, and $after in the three seconds after."
  say "The longest gap between a client's acknowledgements was about $gap ms."

  read_log "${others[0]}" linearizable | sort >"$data/entries" || die "${others[0]} did not return its log."
  cut -d ' ' -f 2- "${files[@]}" | sort >"$data/expected"
  [[ -z $(comm -13 "$data/entries" "$data/expected") ]] ||
    die "An acknowledged append is missing from the log: $(comm -13 "$data/entries" "$data/expected" | head -n 1)"
  say "Each acknowledged append is in the log, at the index returned to its client."
}

restart_one() {
  local node=${nodes[1]} other=${nodes[0]} tries
  step "Restarting $node"
  local begun=$EPOCHREALTIME
  start "$node"
  await_health "$node"
  read_log "$other" linearizable >"$data/$other.entries" || die "$other did not return its log."
  for ((tries = 0; tries < 300; ++tries)); do
    read_log "$node" local >"$data/$node.entries" || die "$node did not return its log."
    ! cmp -s "$data/$other.entries" "$data/$node.entries" || break
    sleep 0.1
  done
  cmp -s "$data/$other.entries" "$data/$node.entries" || die "$node has not caught up within 30 seconds."
  say "$node is back as process ${pid[$node]}. Its own copy of the log, read with consistency=local, has all" \
    "$(wc -l <"$data/$node.entries") entries, $(awk -v a="$begun" -v b="$EPOCHREALTIME" \
      'BEGIN { printf "%.1f", b - a }') s after its start."
}

# One call has an empty disk take the place of a lost one.
replace_one() {
  local node=${nodes[2]} other=${nodes[0]} answer
  step "Wiping the data of $node and replacing the node"
  kill -KILL "${pid[$node]}"
  while running "${pid[$node]}"; do sleep 0.02; done
  rm -rf "${data:?}/$node"
  start "$node"
  for ((tries = 0; tries < 200; ++tries)); do
    answer=$(curl -s --noproxy '*' -m 10 "${who[@]}" -X POST "$scheme://${http[$other]}/cluster/nodes/$node/replace") || true
    [[ "$answer" != *'"status":"success"'* ]] || break
    sleep 0.1
  done
  [[ "$answer" == *'"status":"success"'* ]] || die "$node was not replaced: $answer"
  await_health "$node"
  say "POST /cluster/nodes/$node/replace: $answer"
  say "$node has caught up on its new disk, and votes again."
}

# --- the actors -------------------------------------------------------------------------------------

run_workflows() {
  step "Running the workflows of samples/checkout on three more nodes, and killing one"
  if [[ -n "${QUORATE_NODE_RUNTIME:-}" ]]; then
    say "Skipped, because with QUORATE_NODE_RUNTIME the sample is not built."
    return 0
  fi
  # cmake/setup.sh installs Python, except on systems where it installs nothing.
  if ! python3 -c 'import ctypes, ssl, sys; sys.exit(sys.version_info < (3, 9))' 2>/dev/null; then
    say "Skipped, because the sample's client and worker need Python 3.9 or later."
    return 0
  fi
  # In the background, because bash delays its traps while it runs a command in the foreground.
  PYTHONPATH=samples/python python3 -B -u samples/checkout/failover.py \
    build/release/samples/checkout/checkout "$data/checkout" &
  wait "$!" || die "The checkout sample has failed; the reason is above."
  rm -rf "${data:?}/checkout"
  say "The sample's nodes are stopped. Its workflow is one function in samples/checkout/checkout.hpp."
}

# ----------------------------------------------------------------------------------------------------

read_spec
# Before the long build, not after it.
refuse_taken_ports
if [[ -n "${QUORATE_NODE_RUNTIME:-}" ]]; then
  runtime=$QUORATE_NODE_RUNTIME
  [[ -x "$runtime" ]] || die "QUORATE_NODE_RUNTIME is not an executable: $runtime."
else
  build
fi
refuse_taken_ports
mkdir -p build
data=$(mktemp -d "$PWD/build/quickstart.XXXXXX")
scheme=http who=()
if [[ -n "$certs" ]]; then
  make_certificates
  scheme=https who=(-K "$certs/curl.conf")
fi

step "Starting three nodes"
for node in "${nodes[@]}"; do
  start "$node"
  say "   $node  process ${pid[$node]}, clients on $scheme://${http[$node]}, peers on ${host[$node]}:${port[$node]}"
  [[ -z ${etcd[$node]:-} ]] || say "       etcd clients on $scheme://${etcd[$node]}"
done
for node in "${nodes[@]}"; do await_health "$node"; done
say "The cluster is bootstrapped. Data and logs are in ${data#"$PWD"/}."

append_through_each
compare_logs
kill_one
restart_one
replace_one
run_workflows

if [[ $keep == yes ]]; then
  kept=yes
  rm -f "$data"/enough "$data"/*.entries "$data"/*.acknowledged "$data"/entries "$data"/expected
  step "All steps succeeded. The cluster is still running"
  pids=
  for node in "${nodes[@]}"; do pids+=" ${pid[$node]}"; done
  one=${http[${nodes[0]}]} two=${http[${nodes[1]}]} three=${http[${nodes[2]}]}
  ask="curl${who[*]:+ -K ${certs#"$PWD"/}/curl.conf}"
  etcd_example=
  if [[ -n ${etcd[${nodes[0]}]:-} ]]; then
    folder=${certs#"$PWD"/}
    etcd_example=$'\n'"   etcdctl --endpoints=$scheme://${etcd[${nodes[0]}]}"
    etcd_example+="${certs:+ --cacert=$folder/ca.pem --cert=$folder/admin.pem --key=$folder/admin.key} put k v"
  fi
  cat <<TEXT
Try:
   $ask $scheme://$one/append_log -d '{"key":"k","value":{"any":"JSON"}}'
   $ask '$scheme://$two/log?from=0&limit=10'
   $ask '$scheme://$three/log?key=k&consistency=local'
   $ask $scheme://$one/healthz
   $ask $scheme://$two/cluster$etcd_example
Connect the quorate command, the client libraries and the samples:
   export QUORATE_ENDPOINTS=$one,$two,$three${certs:+ QUORATE_CURL_CONF=$(printf %q "$certs/curl.conf")}
Stop it:
   kill$pids
   rm -r ${data}
TEXT
else
  step "Stopping everything"
  stop_all
  say "All steps succeeded: three nodes accepted appends, one was killed and caught up, and all are stopped."
  cat <<'TEXT'

Next steps:
   samples/quickstart.sh --keep   run again, keep the cluster up, and print curl commands to try
   tests/run.sh                   build and run the quick tests
   docs/tutorial/first-actor.md            write a replicated actor of your own
   README.md                      overview and links to the manual
TEXT
fi
