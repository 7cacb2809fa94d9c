#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Measures pools and singletons with real processes. docs/reference/benchmarks.md describes the method."""
import argparse
import json
import os
import re
import signal
import statistics
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

from tables import ROOT, Report, progress

sys.path.append(str(ROOT / "tests/scenarios"))

from cluster import BUILD, TIMEOUT_SECONDS, Cluster, Node, wait_until  # noqa: E402

POOLS = ("lone", "wide", "sleepers", "reference", "only", "narrow", "blocking", "keyed")
INSTANCES = 4  # of the sleeping pools, on each node
LEASE_SECONDS = 5
ENDLESS = 10 ** 12
MIB = 1 << 20

Rows = list[list[str]]


class Process:
    """A copy of pools_load that has started."""

    def __init__(self, cluster: Cluster, name: str, *arguments: str, **environment: str) -> None:
        self.name = name
        with open(cluster.path / f"{name}.log", "a") as log:
            self.child = cluster.enter_context(subprocess.Popen(
                [BUILD / "tests/bench/pools_load", *arguments], cwd=cluster.path, text=True, stderr=log,
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, env=os.environ | environment))
        cluster.callback(self.child.kill)
        self.read()

    def read(self) -> Any:
        assert self.child.stdout
        line = self.child.stdout.readline()
        assert line, f"{self.name} has exited"
        return json.loads(line)

    def ask(self, *words: object) -> Any:
        print(*words, file=self.child.stdin, flush=True)
        return self.read()

    def start_load(self, pool: str, calls: int = ENDLESS, in_flight: int = 1, rate: int = 0,
                   size: int = 100, sleep_ms: int = 0, timeout_s: int = 30, keys: int = 0) -> None:
        self.ask("start", pool, calls, in_flight, rate, size, sleep_ms, timeout_s, keys)

    def finish_load(self, how: str = "wait") -> Any:
        """Returns the result of a load in which no call may fail."""
        result = self.ask(how)
        assert result["failed"] == 0, f"calls have failed: {result['errors']}"
        return result

    def warm_up(self, pool: str, calls: int = 50) -> None:
        self.start_load(pool, calls, in_flight=calls, sleep_ms=1)
        self.finish_load()

    def stop(self) -> None:
        assert self.child.stdin
        self.child.stdin.close()
        assert self.child.wait(TIMEOUT_SECONDS) == 0, f"{self.name} has failed"

    def resident_bytes(self) -> int:
        pages = Path(f"/proc/{self.child.pid}/statm").read_text().split()[1]
        return int(pages) * os.sysconf("SC_PAGE_SIZE")


class PoolCluster(Cluster):
    """Embedded nodes with the default timeouts. Only the pools in `placement` have instances."""

    def __init__(self, voters: int, **placement: list[str]) -> None:
        rows = [f'{{ name = "{pool}", nodes = {json.dumps(placement.get(pool, ["none*"]))} }}'
                for pool in POOLS]
        super().__init__(voters, settings=f"pools = [{', '.join(rows)}]", tls=False, product_timeouts=True)

    def launch(self, node: Node, **environment: str) -> Process:
        config = self.path / f"{node.name}.conf"
        config.write_text(self.config())
        join = [] if node.settings.get("votes", True) else [self.nodes[0].address]
        return Process(self, node.name, "node", str(config), node.name, str(node.directory), *join,
                       **environment)

    def launch_voters(self) -> list[Process]:
        return [ready(process) for process in list(map(self.launch, self.nodes))]

    def launch_non_voter(self, **environment: str) -> Process:
        return self.launch(self.add_node(votes=False), **environment)

    def client(self, name: str) -> Process:
        return Process(self, name, "client", **self.client_environment())

    def total(self, metric: str) -> float:
        """The sum over all nodes and labels."""
        text = "".join(node.ok("GET", "/metrics").body.decode() for node in self.nodes)
        return sum(map(float, re.findall(rf"(?m)^quorate_{metric}\b.* (\S+)$", text)))


def ready(process: Process) -> Process:
    assert process.ask("ready"), f"{process.name} is not ready"
    return process


def cpu_us_per_call(pair: list[Process], pool: str, in_flight: int, seconds: float, keys: int = 0) -> float:
    """The first process calls the second."""
    before = sum(process.ask("cpu") for process in pair)
    pair[0].start_load(pool, in_flight=in_flight, keys=keys)
    time.sleep(seconds)
    calls = pair[0].finish_load("stop")["succeeded"]
    return float(1e6 * (sum(process.ask("cpu") for process in pair) - before) / calls)


def cpu(smoke: bool, report: Report) -> Rows:
    rows = []
    with PoolCluster(2, lone=["n2"], wide=["n2"]) as cluster:
        nodes = cluster.launch_voters()
        port = str(cluster.reserve_port())
        server = Process(cluster, "caf-server", "caf-server", port)
        plain = [Process(cluster, "caf-client", "caf-client", port), server]
        for pool, in_flight, goal, title in (("lone", 1, 1.5, "1 in flight"),
                                             ("wide", 256, 0.75, "256 in flight, `concurrency` 64")):
            for pair in (nodes, plain):
                pair[0].warm_up(pool)
            rounds = [[cpu_us_per_call(pair, pool, in_flight, 0.2 if smoke else 1) for pair in (nodes, plain)]
                      for _ in range(1 if smoke else 7)]
            ours, theirs = map(statistics.median, zip(*rounds))
            ratio = statistics.median(one / other for one, other in rounds)
            rows.append([f"CPU per call / CAF's middleman; {title}", f"{ours:.1f} µs", f"{theirs:.1f} µs",
                         report.goal(ratio, at_most=goal)])
    return rows


def scale(smoke: bool, report: Report) -> Rows:
    with PoolCluster(3, sleepers=["*"], reference=["n2"]) as cluster:
        caller = cluster.launch_voters()[0]
        for process in [cluster.launch_non_voter() for _ in range(5)]:
            ready(process)
        rates = []
        for pool, nodes in (("sleepers", 8), ("reference", 1)):
            for calls in (100, 20 if smoke else 1000):  # The first round is a warm-up.
                caller.start_load(pool, calls * nodes, in_flight=32 * nodes, sleep_ms=20)
                result = caller.finish_load()
            rates.append(result["succeeded"] / result["seconds"])
    return [["calls on 8 nodes / on 1", f"{rates[0]:,.0f} /s", f"{rates[1]:,.0f} /s",
             report.goal(rates[0] / rates[1], at_least=7)]]


def burst(smoke: bool, report: Report) -> Rows:
    calls, sleep_ms, slowdown = 400 if smoke else 4000, 20, 5
    node_rate = INSTANCES * 1000 / sleep_ms
    early_rate = node_rate * (2 + 1 / slowdown)
    with PoolCluster(3, sleepers=["n2", "n3", "n4", "n5"]) as cluster:
        caller = cluster.launch_voters()[0]
        ready(cluster.launch_non_voter(SLOWDOWN=str(slowdown)))
        caller.warm_up("sleepers", 1000)
        begin = time.monotonic()
        caller.start_load("sleepers", calls, in_flight=calls, sleep_ms=sleep_ms)
        time.sleep(0.2 * calls / early_rate)
        cluster.launch_non_voter()
        joined = min(time.monotonic() - begin, calls / early_rate)
        seconds = caller.finish_load()["seconds"]
    ideal = joined + (calls - early_rate * joined) / (early_rate + node_rate)
    progress(f"the late node joined after {joined:.1f} s")
    return [["a burst with a slow and a late node / the ideal", f"{seconds:.2f} s", f"{ideal:.2f} s",
             report.goal(seconds / ideal, at_most=1.25)]]


def rolling(smoke: bool, report: Report) -> Rows:
    with PoolCluster(3, sleepers=["*"], only=["*"]) as cluster:
        processes = cluster.launch_voters()
        clients = {pool: cluster.client(f"client-{pool}") for pool in ("sleepers", "only")}
        for pool, client in clients.items():
            client.warm_up(pool)
        clients["sleepers"].start_load("sleepers", in_flight=32, sleep_ms=5)
        clients["only"].start_load("only", rate=500)
        for node, process in zip(cluster.nodes, processes):
            time.sleep(0.1 if smoke else 1)
            process.stop()
            ready(cluster.launch(node))
        results = [client.ask("stop") for client in clients.values()]
    failed = sum(result["failed"] for result in results)
    if failed:
        progress(f"errors of the pool and the singleton: {[result['errors'] for result in results]}")
    return [["failed calls in a rolling restart", report.goal(failed, at_most=0, digits=0),
             f"of {failed + sum(result['succeeded'] for result in results):,}", ""]]


def pause(smoke: bool, report: Report) -> Rows:
    rows = []
    with PoolCluster(3, only=["n2", "n3"]) as cluster:
        processes = {process.name: process for process in cluster.launch_voters()}
        caller = processes["n1"]
        for fault in ["clean stop"] if smoke else ["clean stop", "kill", "freeze"]:
            holder = processes[wait_until("the singleton", lambda: caller.ask("where"))]
            caller.start_load("only", rate=200)
            time.sleep(1)
            if fault == "clean stop":
                holder.stop()
            else:
                holder.child.send_signal(signal.SIGKILL if fault == "kill" else signal.SIGSTOP)
            wait_until("a successor", lambda: caller.ask("where") not in ("", holder.name))
            time.sleep(0.5)
            seconds = caller.ask("stop")["pause_seconds"]
            goal = 0.5 if fault == "clean stop" else LEASE_SECONDS + 1
            rows.append([f"a singleton's pause in seconds: {fault}", report.goal(seconds, at_most=goal),
                         "", ""])
            holder.child.kill()
            holder.child.wait()
            [node] = [node for node in cluster.nodes if node.name == holder.name]
            processes[node.name] = ready(cluster.launch(node))
    return rows


def overload(smoke: bool, report: Report) -> Rows:
    sleep_ms = 80
    capacity = 2 * INSTANCES * 1000 // sleep_ms
    limits_mib = 64 + 2 * 16  # a router's calls, and link-bytes for each peer
    with PoolCluster(3, sleepers=["n2", "n3"]) as cluster:
        nodes = cluster.launch_voters()
        client = cluster.client("client")
        client.warm_up("sleepers")
        counters = ("peer_dropped_messages_total", "peer_losses_total")
        lost = -sum(map(cluster.total, counters))
        before = [node.resident_bytes() for node in nodes]
        client.start_load("sleepers", rate=10 * capacity, size=32 << 10, sleep_ms=sleep_ms, timeout_s=5)
        growth = writes = failed = 0
        end = time.monotonic() + (1 if smoke else 15)
        while time.monotonic() < end:
            time.sleep(0.1)
            growth = max(growth, *(node.resident_bytes() - size for node, size in zip(nodes, before)))
            failed += cluster.nodes[writes % 3].request("PUT", "/kv/probe", "x").status != 200
            writes += 1
        result = client.ask("stop")
        lost += sum(map(cluster.total, counters))
    progress(f"{result['succeeded']} calls succeeded; the errors were {result['errors']}")
    return [["growth of a node at ten times the capacity / its limits", f"{growth / MIB:.0f} MiB",
             f"{limits_mib} MiB", report.goal(growth / MIB / limits_mib, at_most=1)],
            ["messages and peers lost meanwhile", report.goal(lost, at_most=0, digits=0), "", ""],
            ["failed writes meanwhile", report.goal(failed, at_most=0, digits=0), f"of {writes}", ""]]


def run_at_rate(caller: Process, pool: str, rate: int, sleep_ms: int, seconds: float) -> Any:
    caller.start_load(pool, calls=round(rate * seconds), rate=rate, sleep_ms=sleep_ms, timeout_s=1)
    return caller.ask("wait")


def bad(smoke: bool, report: Report) -> Rows:
    rows = []
    for fault in "one of three nodes fails at once", "one of three instances hangs":
        with PoolCluster(3, narrow=["*"]) as cluster:
            fails = {"FAILING": "1"} if "fails" in fault else {}
            processes = [cluster.launch(node, **fails if node.name == "n2" else {}) for node in cluster.nodes]
            caller = [ready(process) for process in processes][0]
            caller.warm_up("narrow")
            if not fails:
                caller.start_load("narrow", calls=1, sleep_ms=3_600_000, timeout_s=1)
                caller.ask("wait")
            else:
                run_at_rate(caller, "narrow", 200, 5, 1)
            result = run_at_rate(caller, "narrow", 200, 5, 1 if smoke else 10)
        calls = result["failed"] + result["succeeded"]
        rows.append([f"failed calls in % while {fault}",
                     report.goal(100 * result["failed"] / calls, at_most=2, digits=1), f"of {calls:,}", ""])
    return rows


def goodput(smoke: bool, report: Report) -> Rows:
    rows, sleep_ms = [], 40
    with PoolCluster(3, sleepers=["n2", "n3"], blocking=["n2"]) as cluster:
        caller = cluster.launch_voters()[0]
        for kind, pool, instances in (("pool", "sleepers", 2 * INSTANCES),
                                      ("detached singleton", "blocking", 1)):
            caller.warm_up(pool)
            results = [run_at_rate(caller, pool, factor * instances * 1000 // sleep_ms, sleep_ms,
                                   1 if smoke else 10) for factor in (10, 1)]
            beyond, at = (one["succeeded"] / one["seconds"] for one in results)
            rows.append([f"calls that a {kind} completes at ten times its capacity / at it",
                         f"{beyond:.0f} /s", f"{at:.0f} /s", report.goal(beyond / at, at_least=0.9)])
    return rows


def keys(smoke: bool, report: Report) -> Rows:
    rows, count = [], 2000 if smoke else 100_000
    with PoolCluster(2, lone=["n2"], wide=["n2"], keyed=["n2"]) as cluster:
        nodes = cluster.launch_voters()
        for pool in "lone", "wide", "keyed":
            nodes[0].warm_up(pool, 256)
        before = nodes[1].resident_bytes()
        nodes[0].start_load("keyed", calls=count, in_flight=256, keys=count)
        nodes[0].finish_load()
        kib = (nodes[1].resident_bytes() - before) / count / 1024
        for baseline, in_flight in ("lone", 1), ("wide", 256):
            rounds = [[cpu_us_per_call(nodes, pool, in_flight, 0.2 if smoke else 1, count)
                       for pool in ("keyed", baseline)] for _ in range(1 if smoke else 7)]
            ours, theirs = map(statistics.median, zip(*rounds))
            ratio = statistics.median(one / other for one, other in rounds)
            rows.append([f"CPU per call of an active key / of a pool; {in_flight} in flight",
                         f"{ours:.1f} µs", f"{theirs:.1f} µs", report.goal(ratio, at_most=1.25)])
    return [*rows, ["KiB of an idle instance without state", report.goal(kib, at_most=4), "", ""]]


def moves(smoke: bool, report: Report) -> Rows:
    count = 200 if smoke else 3000
    with PoolCluster(3, keyed=["*"]) as cluster:
        caller = cluster.launch_voters()[0]

        def settled_places() -> Any:
            def is_even() -> bool:
                held = [node.gauge('pool_instances_running{pool="keyed"}') for node in cluster.nodes]
                return sum(held) == 32 and max(held) - min(held) <= 1
            wait_until("even partitions", is_even)
            return caller.ask("places", count)

        before = settled_places()
        ready(cluster.launch_non_voter())
        moved = sum(one != other for one, other in zip(before, settled_places()))
    return [["keys that move when a fourth node joins three / all", f"{moved:,}", f"{count:,}",
             report.goal(moved / count, at_most=0.35)]]


PARTS = {part.__name__: part
         for part in (cpu, scale, burst, rolling, pause, overload, bad, goodput, keys, moves)}


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--smoke", action="store_true", help="use small sizes")
    parser.add_argument("--only", default=",".join(PARTS), help="rows to measure (default: %(default)s)")
    parser.add_argument("--update-docs", action="store_true",
                        help="rewrite the table in docs/reference/benchmarks.md")
    options = parser.parse_args()
    names = options.only.split(",")
    if not set(names) <= set(PARTS):
        parser.error("--only takes some of " + ",".join(PARTS))
    if options.update_docs and (options.smoke or set(names) != set(PARTS)):
        parser.error("--update-docs needs all rows, and no --smoke")
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the nodes are stopped
    report = Report(None, options.update_docs)
    rows = []
    for name in names:
        progress(f"measuring: {name}")
        measured = PARTS[name](options.smoke, report)
        progress("\n".join("  " + " | ".join(row) for row in measured))
        rows += measured
    report.table("pools", ["measure", "result", "baseline", "ratio"], rows)
    print("\nA smoke run measures nothing." if options.smoke else f"\nGoals missed: {report.missed}")
    return 1 if report.missed and not options.smoke else 0


if __name__ == "__main__":
    sys.exit(main())
