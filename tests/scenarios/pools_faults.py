#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Kills, freezes and cuts off the nodes of a pool and a singleton under load.

It then checks the instances' own logs: no call ran twice unless it is idempotent, none ran that was reported
as not executed, and no write with a stale token took effect. QUORATE_BUILD selects the build directory.
"""
import argparse
import collections
import random
import signal
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from cluster import Node, wait_until
from delayed_links import DelayedLinks
from pools_rig import PROGRAM, History, Lines, PoolCluster

FAULTS = ("kill", "freeze", "partition")
SETTINGS = 'pools = [{ name = "writer", lease = 2s }]'
PATHS = {"work": "worker/Work", "again": "worker/Again", "write": "writer/Write"}


def keep_calling(cluster: PoolCluster, node: Node, stop: threading.Event) -> Lines:
    outcomes = []
    while not stop.wait(0.02):
        outcomes += [[kind, *cluster.call(node, path, timeout_ms=1000)] for kind, path in PATHS.items()]
    return outcomes


def inject(cluster: PoolCluster, links: DelayedLinks, fault: str, seconds: float | None,
           chance: random.Random) -> None:
    """Hits the singleton's node until it has a successor, or any node for some `seconds`."""
    holder = cluster.holder(cluster.nodes[0])
    [victim] = [node for node in cluster.nodes if node.name == holder["node"]]
    if seconds is not None:
        victim = chance.choice(cluster.nodes)
    others = [node for node in cluster.nodes if node is not victim]
    if fault == "kill":
        victim.kill()
    elif fault == "freeze":
        victim.freeze()
    else:
        links.broken = {frozenset((victim.name, other.name)) for other in others}

    if seconds is None:
        wait_until("a successor", lambda: cluster.holder(others[0])["node"] != victim.name)
        wait_until("its write", lambda: cluster.write(others[0]) == "ok")
    else:
        time.sleep(seconds)

    links.broken = set()
    if fault == "kill":
        victim.start(program=PROGRAM, POOLS="process", POOLS_STRAGGLERS="1")
    victim.process.send_signal(signal.SIGCONT)
    victim.wait_until_ready()
    if seconds is None and fault != "kill":
        refusal = ["straggler", str(holder["token"]), "rejected"]
        wait_until("the stale token to be refused", lambda: refusal in cluster.lines("outcomes"))
    cluster.wait_for_calls("client-work", "client-again", "client-write")


def run(rounds: int = 1, seed: int = 1, protocol: str = "mencius") -> History:
    """Each round has each fault once. Every second round has short ones, which race with the lease's end."""
    chance = random.Random(seed)
    stop = threading.Event()
    # The cluster ends first, so that no caller waits for a frozen node after a failure.
    with ThreadPoolExecutor(3) as threads, PoolCluster(protocol=protocol, settings=SETTINGS, tls=False,
                                                       product_timeouts=True) as cluster:
        cluster.callback(stop.set)
        links = DelayedLinks(cluster, lambda one, other: 0)
        nodes = cluster.start_nodes(POOLS_STRAGGLERS="1")
        client = cluster.start_client(POOLS_IMPATIENT="1")
        callers = [threads.submit(keep_calling, cluster, node, stop) for node in nodes]
        cluster.wait_for_calls("client-work", "client-again", "client-write")
        for number in range(rounds):
            for fault in chance.sample(FAULTS, len(FAULTS)):
                print(f"round {number + 1}: {fault}", flush=True)
                inject(cluster, links, fault, chance.uniform(0, 3) if number % 2 else None, chance)
        stop.set()
        over_http = [line for caller in callers for line in caller.result()]
        cluster.stop_callers(client)
        history = cluster.history(nodes[0])
        history.outcomes += over_http
        return history


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=1, help="of three faults each (default: %(default)s)")
    parser.add_argument("--seed", type=int, default=1, help="chooses the order, victims and durations")
    parser.add_argument("--protocol", choices=("mencius", "paxos", "raft"), default="mencius")
    options = parser.parse_args()
    if options.rounds < 1:
        parser.error("--rounds must be at least 1")
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the nodes are stopped
    history = run(options.rounds, options.seed, options.protocol)
    for (kind, outcome), count in sorted(collections.Counter(
            (kind, outcome) for kind, _, outcome in history.outcomes).items()):
        print(f"{count:8} {kind} {outcome}")
    violations = history.violations()
    print(f"{len(history.ledger)} fenced writes with {len({token for _, token in history.ledger})} tokens")
    print(*violations, f"{len(violations)} violations", sep="\n")
    return 1 if violations else 0


if __name__ == "__main__":
    sys.exit(main())
