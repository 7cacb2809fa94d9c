#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Builds the measuring programs, runs one, and leaves tables and pictures.
set -euo pipefail
caller=$PWD
cd "$(dirname "$0")/../.."

usage() {
  cat <<'END'
Usage: tests/bench/run.sh docs|etcd|peers|wan|compare|failover|slow-member|client|kv|sync|sync-costs|length|steady|typed|pools|growth|admission|scale|backup|cost|micro [--smoke] [--output DIR] [--built DIR] [-- OPTION...]
       tests/bench/run.sh versus REV [--pairs N] [--seconds S] [--systems LIST] [--smoke] [--output DIR] [--built DIR]

  docs       run the benchmarks of docs/reference/benchmarks.md and rewrite its tables; -- --only=PARTS selects some
  etcd       Quorate and etcd through the same gRPC client: puts, YCSB, TLS, scans, faults and large stores; fails if a
             goal is missed. -- --only=PARTS selects parts, and -- --update-docs rewrites the tables of the manual
  peers      Quorate beside ZooKeeper, NATS JetStream and Restate, and beside its optimized build and last release; fails
             if a goal is missed or a write is lost. Select parts with -- --only=puts,actors,workflows,tasks,builds,release,handlers
  wan        each site's latency across regions, beside its limit and etcd, and the slowest request at a kill and a
             freeze; fails if a goal is missed. -- --topology=20,70,90 sets the round trips
  compare    durable writes over HTTP: each protocol, compared with the hardware baseline
  failover   kill, freeze, partition and slow down one of three processes, for each protocol; without options, it
             then runs slow-member
  slow-member  a member with a slow CPU or disk, and overload, beside etcd; fails if a goal is missed. -- --help lists filters
  client     durable commands through the C++ client, compared with the hardware baseline
  kv         the key-value store: put, get, transactions, scans, leases and 1,000 watchers
  sync       catch-up of an empty node and a lagging node to a state of 1 GiB while clients write
  sync-costs the messages of each sync strategy, in the simulator
  length     ten million entries: appends, mid-log reads, memory, restarts, catch-up of an empty node
  steady     tail latency at half load, throughput after 24 freezes, local reads at one node
  typed      replicated actors: a handle compared with the byte API, messages, timers, waits, workers, workflows and
             task queues; fails if a goal of its tables is missed.
             Select parts with -- --only=handle,messages,timers,wait,workers,busy,lateness,checkout,steps,queues
  pools      pools and singletons: CPU per call beside plain CAF, scaling, a burst, a rolling restart, a singleton's pauses and
             overload; fails if a goal is missed. Select rows with -- --only=cpu,scale,burst,rolling,pause,overload
  growth     CPU time of costly key-value requests at two sizes, and memory of stalled watchers; fails above the bounds
  admission  a node's memory and a client's p99 beside a client without credentials that floods both ports; fails
             above 64 MiB or twice the p99 of the quiet phases
  scale      a keyspace on 3, 6 and 12 nodes: cost per node, throughput under a CPU quota, idle shards, growth and
             failures under load; fails if a goal is missed. Select parts with -- --only=cost,quota,idle,faults,
             split,overhead,spread,auto
  backup     the pause of writes with 96 shards, and the client's memory for 2 GiB; fails above 100 ms or 64 MiB
  cost       each node's instructions, allocations, messages and rows per request, counted with valgrind.
             -- --against=BUILD compares with a build directory or a commit, and -- --top=N lists the largest functions
  micro      microbenchmarks of the actor shell, journal and batches (Google Benchmark)
  versus     check for a regression against REV by running compare and client on both builds in alternating pairs
             (Quorate protocols only). REV is built in a worktree under build/versus/. Reports the median ratio of
             throughput and of CPU time per command, its 90 % confidence interval, and whether it is within 3 %,
             per load and overall (see tests/bench/versus.py for the method)

  --pairs N       versus: run N pairs (default: 10, about 25 minutes)
  --seconds S     versus: run each load for S seconds (default: 3)
  --systems LIST  versus: measure only these protocols
  --smoke         only check that the benchmark runs; versus runs two pairs of this tree's programs
  --output DIR    write tables and charts to DIR (default: build/bench)
  --built DIR     use the programs in this build directory; install and build nothing
  -- OPTION...    pass options to the benchmark program (listed at the top of its source file)

etcd is taken from QUORATE_ETCD. Otherwise Debian's etcd 3.5 is unpacked into the cache directory (QUORATE_CACHE)
without being installed. If that fails and PATH has none either, etcd is skipped. The peers are fetched likewise.
Benchmarks use loopback or private network namespaces, and remove their temporary directories.
END
}

refuse() { echo "tests/bench/run.sh: $1 (see --help)" >&2; exit 2; }

what=
smoke=
output=build/bench
built=
rev=
pairs=
seconds=
systems=
while (($#)); do
  case "$1" in
    docs | etcd | peers | wan | compare | failover | slow-member | client | kv | sync | sync-costs | length | steady | typed | pools | growth | admission | scale | backup | cost | micro) [[ -z $what ]] || refuse "one measurement at a time"; what=$1 ;;
    versus)
      [[ -z $what ]] || refuse "one measurement at a time"
      what=$1 rev=${2:-}
      [[ -n $rev && $rev != -* ]] || refuse "versus needs a revision"
      shift
      ;;
    --pairs) pairs=${2:-}; [[ $pairs =~ ^[1-9][0-9]*$ ]] || refuse "--pairs needs a number"; shift ;;
    --seconds) seconds=${2:-}; [[ $seconds =~ ^[1-9][0-9]*$ ]] || refuse "--seconds needs a number"; shift ;;
    --systems) systems=${2:-}; [[ -n $systems ]] || refuse "--systems needs names"; shift ;;
    --smoke) smoke=--smoke ;;
    --output) output=$(cd "$caller" && realpath -m -- "${2:?--output needs a directory}"); shift ;;
    --output=*) output=$(cd "$caller" && realpath -m -- "${1#*=}") ;;
    --built) built=$(cd "$caller" && realpath -m -- "${2:?--built needs a directory}"); shift ;;
    --built=*) built=$(cd "$caller" && realpath -m -- "${1#*=}") ;;
    --) shift; break ;;
    --help | -h) usage; exit 0 ;;
    *) refuse "unknown option $1" ;;
  esac
  shift
done
[[ -n $what ]] || refuse "nothing to measure"
[[ $what == versus || -z $pairs$seconds$systems ]] || refuse "--pairs, --seconds and --systems are for versus"
[[ $what != docs || -z $smoke ]] || refuse "the figures of --smoke do not belong in the manual"
[[ $what != versus || $# == 0 ]] || refuse "versus accepts no options after --"
if [[ $what == versus && -z $smoke ]]; then
  rev=$(git rev-parse --quiet --verify "$rev^{commit}") || refuse "there is no such revision"
fi

# Leaves the path of etcd's program in QUORATE_ETCD, or says why there is none.
find_etcd() {
  [[ -z ${QUORATE_ETCD:-} ]] || return 0
  local directory
  if directory=$(tests/etcd/fetch.sh etcd); then
    export QUORATE_ETCD=$directory/etcd
  elif QUORATE_ETCD=$(command -v etcd); then
    export QUORATE_ETCD
  else
    echo "run.sh: skipping etcd, which could not be fetched" >&2
  fi
}

# measure DIR PROGRAMS: one side of a pair, with the programs of that build.
measure() {
  local place=$1 build=$2 loads=() outstanding=()
  mkdir -p "$place"
  if [[ -n $smoke ]]; then loads=(--clients=16) outstanding=(--outstanding=256); fi
  {
    "$build/tests/bench/compare" --systems="$systems" --seconds="$seconds" --output="$place" "${loads[@]}" &&
      "$build/tests/bench/client_load" --systems="$systems" --seconds="$seconds" --output="$place" "${outstanding[@]}"
  } >"$place/log" 2>&1 </dev/null || { tail -n 20 "$place/log" >&2; echo "run.sh: a measurement has failed" >&2; exit 1; }
}

# Pairs of measurements of the revision and of this tree, and what they say.
versus() {
  local place=$output/versus pair=0 first second side
  # Those that both sides know.
  systems=${systems:-mencius,paxos}
  if [[ -n $smoke ]]; then
    systems=paxos seconds=1 pairs=2 other=$built
  else
    seconds=${seconds:-3} pairs=${pairs:-10}
    other=$(tests/released/worktree.sh "$rev" node_runtime compare client_load) || { echo "run.sh: $rev does not build" >&2; exit 1; }
  fi
  rm -rf "$place"
  while read -r first second; do
    ((++pair))
    for side in "$first" "$second"; do
      echo "run.sh: pair $pair of $pairs, $side" >&2
      if [[ $side == before ]]; then measure "$place/$pair/$side" "$other"; else measure "$place/$pair/$side" "$built"; fi
    done
  done < <(tests/bench/versus.py order "$pairs")
  {
    [[ -n $smoke ]] || echo "After: this tree. Before: $(git log -1 --format='%h (%s)' "$rev"). Load average: $(cut -d' ' -f1-3 /proc/loadavg)."
    tests/bench/versus.py "$place"
  } | tee "$output/versus.md"
  echo "run.sh: results written to $output" >&2
}

case "$what" in
  docs) programs=(quorate_command actor_node benchmarks) ;;
  micro) programs=(micro_shell micro_journal micro_batch micro_state_hash) ;;
  etcd) programs=(quorate_command etcd_load http_load); find_etcd ;;
  peers) programs=(peers_load bank_node queue_load) ;;
  wan) programs=(quorate_command); find_etcd ;;
  failover | slow-member)
    programs=(http_load slow_sync slow_reads)
    [[ $what != failover ]] || programs=(failover "${programs[@]}")
    [[ -n $smoke ]] || find_etcd
    ;;
  client) programs=(client_load) ;;
  kv) programs=(kv_load) ;;
  length) programs=(length_load) ;;
  steady) programs=(steady_load) ;;
  typed) programs=(typed_load effects_load orders_load checkout_load inspection_load queue_load) ;;
  pools) programs=(pools_load quorate_command) ;;
  growth | admission | backup) programs=(quorate_command) ;;
  scale) programs=(quorate_command http_load) ;;
  cost) programs=(actor_node manual_clock) ;;
  sync) programs=(sync_load) ;;
  sync-costs) programs=(sync_costs) ;;
  versus) programs=(compare client_load) ;;
  *) programs=("$what") ;;
esac

if [[ -z $built ]]; then
  . cmake/setup.sh || exit 1
  cmake --preset release
  cmake --build --preset release --target node_runtime "${programs[@]}"
  built=build/release
fi
mkdir -p "$output"
if [[ $what == versus ]]; then versus; exit; fi
if [[ $what == micro ]]; then
  for program in "${programs[@]}"; do
    "$built/tests/bench/$program" ${smoke:+--benchmark_min_time=0.01} "$@" | tee "$output/$program.txt"
  done
elif [[ $what == docs ]]; then
  tests/bench/manual.py --built="$built" --output="$output" "$@"
elif [[ $what == etcd ]]; then
  QUORATE_BUILD=$built tests/bench/etcd.py $smoke --output="$output" "$@" | tee "$output/etcd.md"
elif [[ $what == peers ]]; then
  QUORATE_BUILD=$built tests/bench/peers/run.py $smoke --output="$output" "$@" | tee "$output/peers.md"
elif [[ $what == wan ]]; then
  QUORATE_BUILD=$built tests/bench/wan.py $smoke --output="$output" "$@" | tee "$output/wan.md"
elif [[ $what == backup ]]; then
  QUORATE_BUILD=$built tests/bench/cluster_backup.py $smoke --output="$output" "$@" | tee "$output/backup.md"
elif [[ $what == cost ]]; then
  QUORATE_BUILD=$built tests/bench/cost/run.py $smoke --output="$output" "$@" | tee "$output/cost.md"
elif [[ $what == typed ]]; then
  QUORATE_BUILD=$built tests/bench/typed.py $smoke "$@" | tee "$output/typed.txt"
elif [[ $what == growth || $what == admission || $what == scale || $what == pools ]]; then
  PYTHONUNBUFFERED=1 QUORATE_BUILD=$built "tests/bench/$what.py" $smoke "$@" | tee "$output/$what.md"
elif [[ $what != slow-member ]]; then
  "$built/tests/bench/${programs[0]}" $smoke --output="$output" "$@"
fi
if [[ $what == slow-member || ($what == failover && $# == 0) ]]; then
  QUORATE_BUILD=$built tests/bench/slow_member.py $smoke --output="$output" "$@" | tee "$output/slow-member.md"
fi
echo "run.sh: results written to $output" >&2
