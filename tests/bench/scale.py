#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Measures whether more nodes give a keyspace more capacity. All nodes run on this machine, without TLS.

Three nodes vote and the others join without a vote. The load is puts of random values, one in flight per
connection, with the connections spread evenly over the nodes. The parts are:

  cost     CPU time, journal bytes and bytes sent to peers, per node and command; median of several rounds
  quota    throughput with every node limited to the same share of a core
  idle     memory, threads, CPU time and traffic of a node with sleeping shards, against none
  faults   failed and slowest requests while the cluster grows, and while a node is frozen or dead
  split    the same while a keyspace doubles, also with ten times the data; disk space afterwards
  overhead CPU time per put with one shard per node, against one unsharded group
  spread   CPU time per node and put with one shard and 128 connections per node, on the most nodes against
           three; sent to any node, and to each shard's first member
  auto     the same for a keyspace with shards = "auto" whose cluster has grown, against a new one

Compare figures only within one run. The exit status is 1 if a goal is missed.
"""
import argparse
import contextlib
import dataclasses
import json
import math
import os
import signal
import statistics
import subprocess
import sys
import time
from collections import Counter
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from cpu_quota import PERIOD_SECONDS, busiest_thread_share, cpu_quota, cpu_seconds, thread_times

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "scenarios"))
from cluster import BUILD, TIMEOUT_SECONDS, Cluster, wait_until  # noqa: E402

PARTS = ["cost", "quota", "idle", "faults", "split", "overhead", "spread", "auto"]
KEYSPACE = "bench"
VOTERS = 3
REPLICAS = 3
KEYS = 100_000
# The most CPU time, journal bytes and bytes sent per node and command, relative to three nodes.
COST_GOALS = {6: (0.7, 0.6, 0.7), 12: (0.5, 0.35, 0.5)}
SHARDING_COST_MAX = 1.4
BUSIEST_THREAD_MAX = 0.15
QUOTA_SPEEDUP_MIN = {12: 2.0}
IDLE_MIB_MAX, IDLE_THREADS_MAX, IDLE_CPU_MAX, IDLE_BYTES_MAX = 96, 8, 1.5, 1.2
SLOWEST_MS_MAX, SLOWEST_FROZEN_MS_MAX = 100, 250
SPLIT_SLOWEST_MS_MAX, SPLIT_SLOWDOWN_MAX, SPLIT_DISK_MAX = 250, 2, 1.2
SPREAD_ANY_MAX, SPREAD_FIRST_MAX, GROWN_COST_MAX = {12: 0.45}, {12: 0.35}, 1.1
# The load during a split overwrites few keys, so that the amount of data stays the same.
SPLIT_LOAD_KEYS, FILL_BYTES = 1_000, 1_024
PARENT_SECONDS = 70  # for which a split keeps the stores of the old shards
PROMPT_AUTO_SPLITS = "timeouts { split-after = 1s, split-interval = 1s }"


@dataclasses.dataclass
class Usage:
    """What all nodes together have used, or a mean of that."""
    cpu_seconds: float
    journal_bytes: float
    sent_bytes: float

    def per(self, count: float) -> "Usage":
        return Usage(*(value / count for value in dataclasses.astuple(self)))


@dataclasses.dataclass
class Run:
    """The result of one load."""
    acknowledged: int
    per_second: float
    p50_ms: float
    p99_ms: float
    max_ms: float
    errors: dict[str, int]


@dataclasses.dataclass
class Cost:
    per_second: float
    usage: Usage  # per node and command
    busiest_thread: float  # its share of the first node's CPU time


@dataclasses.dataclass
class LimitedRun:
    run: Run
    cores_used: float  # by a node, on average
    method: str


class Report:
    """Prints Markdown tables and counts the goals that are missed."""

    def __init__(self) -> None:
        self.missed = 0

    def table(self, title: str, *columns: str) -> None:
        print(f"\n{title}\n")
        self.row(*columns)
        print("|---" + "|--:" * (len(columns) - 1) + "|")

    def row(self, *cells: object) -> None:
        print("| " + " | ".join(map(str, cells)) + " |")

    def goal(self, value: float, bound: float | None, digits: int = 2, at_least: bool = False) -> str:
        """Formats a value with its goal."""
        text = f"{value:,.{digits}f}"
        if bound is None:
            return text
        met = value >= bound if at_least else value <= bound
        self.missed += not met
        return f"{text} (goal {'≥' if at_least else '≤'} {bound:g}{'' if met else ', **missed**'})"


class Bench:
    """A cluster, with the means to load and measure it."""

    def __init__(self, cluster: Any, options: argparse.Namespace) -> None:
        self.cluster, self.options = cluster, options
        self.nodes = cluster.nodes
        cluster.start()

    def pids(self) -> list[int]:
        return [node.process.pid for node in self.nodes]

    def grow(self, size: int) -> None:
        while len(self.nodes) < size:
            self.cluster.join()

    def create_keyspace(self, shards: int | str) -> None:
        settings = {"shards": shards, "replicas": REPLICAS}
        self.nodes[0].ok("PUT", f"/keyspaces/{KEYSPACE}?timeout_ms=60000", settings)
        self.wait_until_balanced()
        # A stable shard may still be starting, for longer than a short load runs. A scan waits for each.
        self.nodes[0].ok("GET", f"/keyspaces/{KEYSPACE}/kv?wait&timeout_ms=60000")

    def wait_until_balanced(self) -> None:
        def is_balanced(shards: list[dict[str, Any]]) -> bool:
            held = Counter(name for shard in shards for name in shard["members"])
            counts = [held[node.name] for node in self.nodes]
            return max(counts) - min(counts) <= 1

        self.nodes[0].wait_until_stable(KEYSPACE, is_balanced)

    def shards(self) -> list[dict[str, Any]]:
        return list(self.nodes[0].ok("GET", f"/keyspaces/{KEYSPACE}").json()["shards"])

    def stored_keys(self) -> float:
        """Includes most of the keys that a split has yet to prune. NaN while a shard has not reported."""
        return float(sum(shard.get("keys", math.nan) for shard in self.shards()))

    def stores(self) -> list[Path]:
        return [store for node in self.nodes for store in node.directory.glob("shards/[0-9]*")]

    def disk_bytes(self) -> int:
        """The space that the shards' stores take. A file with several hard links counts once."""
        blocks = {}
        for store in self.stores():
            for file in store.rglob("*"):
                with contextlib.suppress(FileNotFoundError):
                    status = file.stat()
                    blocks[status.st_ino] = status.st_blocks
        return 512 * sum(blocks.values())

    def load(self, during: Callable[[], object], sharded: bool = True, nodes: list[Any] | None = None,
             **overrides: int | bool) -> Run:
        """Writes to `nodes`, by default all, for as long as `during` runs.

        `overrides` are options of http_load.
        """
        addresses = ",".join(node.address for node in nodes or self.nodes)
        given = {"keys": KEYS, "connections": self.options.connections, "bytes": self.options.bytes}
        flags = [f"--{name.replace('_', '-')}" + ("" if value is True else f"={value}")
                 for name, value in (given | overrides).items()]
        command = [str(BUILD / "tests/bench/http_load"), f"--addresses={addresses}", *flags,
                   "--until-eof", "--json", *([f"--keyspace={KEYSPACE}"] if sharded else [])]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as generator:
            during()
            output, _ = generator.communicate(timeout=TIMEOUT_SECONDS)
        if generator.returncode != 0:
            raise RuntimeError(f"no write was acknowledged: {output.decode()}")
        return Run(**json.loads(output))

    def pause(self, rounds: float = 1) -> None:
        time.sleep(rounds * self.options.seconds)

    def byte_counters(self) -> tuple[float, float]:
        totals: Counter[str] = Counter()
        for node in self.nodes:
            for line in node.ok("GET", "/metrics").body.decode().splitlines():
                if line.startswith(("quorate_journal_written_bytes_total", "quorate_peer_sent_bytes_total")):
                    totals[line.split("_")[1]] += round(float(line.split()[-1]))
        return totals["journal"], totals["peer"]

    @contextlib.contextmanager
    def measured(self) -> Iterator[Usage]:
        """Fills the result at the end of the block. Reading the metrics does not count as CPU time."""
        usage = Usage(0, 0, 0)
        journal_before, sent_before = self.byte_counters()
        cpu_before = sum(map(cpu_seconds, self.pids()))
        yield usage
        usage.cpu_seconds = sum(map(cpu_seconds, self.pids())) - cpu_before
        journal, sent = self.byte_counters()
        usage.journal_bytes, usage.sent_bytes = journal - journal_before, sent - sent_before

    def cost(self, sharded: bool = True, nodes: list[Any] | None = None, **overrides: int | bool) -> Cost:
        self.load(lambda: self.pause(0.25), sharded, nodes, **overrides)
        rounds = []
        for _ in range(self.options.rounds):
            threads = thread_times(self.pids()[0])
            with self.measured() as usage:
                run = self.load(self.pause, sharded, nodes, **overrides)
            if run.errors:
                raise RuntimeError(f"requests failed without a fault; by status: {run.errors}")
            rounds.append(Cost(run.per_second, usage.per(len(self.nodes) * run.acknowledged),
                               busiest_thread_share(self.pids()[0], threads)))
        return sorted(rounds, key=lambda one: one.usage.cpu_seconds)[len(rounds) // 2]

    def cpu_per_node_and_put(self, to_first: bool = False) -> float:
        """In seconds, with the same number of connections for each node."""
        connections = max(self.options.connections // VOTERS, 1) * len(self.nodes)
        if not to_first:
            return self.cost(connections=connections).usage.cpu_seconds
        by_name = {node.name: node for node in self.nodes}
        first = [by_name[shard["members"][0]] for shard in self.shards()]
        return self.cost(nodes=first, connections=connections, by_shard=True).usage.cpu_seconds

    def limited_run(self) -> LimitedRun:
        self.load(lambda: self.pause(0.25))
        with cpu_quota(self.pids(), self.options.quota, self.options.limit_by) as method:
            self.load(lambda: self.pause(0.25))
            cpu_before, began = sum(map(cpu_seconds, self.pids())), time.monotonic()
            run = self.load(lambda: self.pause(2))
            cores = (sum(map(cpu_seconds, self.pids())) - cpu_before) / (time.monotonic() - began)
        return LimitedRun(run, cores / len(self.nodes), method)

    def process_status(self, field: str) -> float:
        """The mean over the nodes of a number in /proc/PID/status."""
        texts = [Path(f"/proc/{pid}/status").read_text() for pid in self.pids()]
        return statistics.mean(int(text.partition(f"\n{field}:")[2].split()[0]) for text in texts)

    def all_asleep(self) -> bool:
        views = [node.ok("GET", "/cluster").json() for node in self.nodes]
        return all(replica["asleep"] for view in views for replica in view["shards"])

    def idle_figures(self) -> tuple[float, float, Usage]:
        """Returns a node's resident MiB, its threads, and its usage per second."""
        self.pause(0.5)
        with self.measured() as usage:
            began = time.monotonic()
            self.pause(1.5)
            seconds = time.monotonic() - began
        per_node = usage.per(len(self.nodes) * seconds)
        return self.process_status("VmRSS") / 1024, self.process_status("Threads"), per_node


@contextlib.contextmanager
def fresh_bench(options: argparse.Namespace, settings: str = "") -> Iterator[Bench]:
    with Cluster(VOTERS, options.protocol, settings, tls=False, product_timeouts=True) as cluster:
        yield Bench(cluster, options)


def report_costs(report: Report, unsharded: Cost, costs: dict[int, Cost]) -> None:
    base = costs[VOTERS].usage
    report.table(f"Per node and command, and relative to the keyspace on {VOTERS} nodes:", "nodes",
                 "commands/s", "CPU µs", "journal B", "sent B", "CPU", "journal", "sent")
    for size, cost in [(0, unsharded), *costs.items()]:
        usage = cost.usage
        ratios = [own / first for own, first in zip(dataclasses.astuple(usage), dataclasses.astuple(base))]
        report.row(size or f"{VOTERS}, unsharded", f"{cost.per_second:,.0f}",
                   f"{usage.cpu_seconds * 1e6:.1f}", f"{usage.journal_bytes:.0f}", f"{usage.sent_bytes:.0f}",
                   *map(report.goal, ratios, COST_GOALS.get(size, (None, None, None))))
    overhead = report.goal(base.cpu_seconds / unsharded.usage.cpu_seconds, None)
    print(f"\nCPU time of the keyspace on {VOTERS} nodes, relative to one unsharded group: {overhead}")
    print(f"Its busiest thread's share: {report.goal(costs[VOTERS].busiest_thread, BUSIEST_THREAD_MAX)}")


def report_quota(report: Report, options: argparse.Namespace, runs: dict[int, LimitedRun]) -> None:
    method = {"cgroups": "cgroups", "signals": "SIGSTOP and SIGCONT"}[runs[VOTERS].method]
    report.table(f"Every node limited to {options.quota:g} cores by {method}, in periods of "
                 f"{PERIOD_SECONDS * 1000:g} ms:", "nodes", "commands/s", "p50 ms", "failed",
                 "cores used per node", "speedup")
    for size, limited in runs.items():
        run = limited.run
        speedup = run.per_second / runs[VOTERS].run.per_second
        report.row(size, f"{run.per_second:,.0f}", f"{run.p50_ms:.0f}", sum(run.errors.values()),
                   f"{limited.cores_used:.3f}",
                   report.goal(speedup, QUOTA_SPEEDUP_MIN.get(size), at_least=True))


def measure_sizes(report: Report, options: argparse.Namespace) -> None:
    """The parts `cost` and `quota`, which share a fresh cluster of each size."""
    unsharded, costs, limited_runs = None, {}, {}
    if "cost" in options.only:
        # On its own cluster, so that its compactions do not count against the keyspace.
        with fresh_bench(options) as bench:
            unsharded = bench.cost(sharded=False)
    for size in options.nodes:
        with fresh_bench(options) as bench:
            bench.grow(size)
            bench.create_keyspace(options.shards)
            if "cost" in options.only:
                costs[size] = bench.cost()
            if "quota" in options.only:
                limited_runs[size] = bench.limited_run()
    if unsharded:
        report_costs(report, unsharded, costs)
    if limited_runs:
        report_quota(report, options, limited_runs)


def measure_idle(report: Report, options: argparse.Namespace) -> None:
    with fresh_bench(options) as bench:
        for node in bench.nodes:
            node.ok("PUT", "/kv/key", "value")
        mib, threads, usage = bench.idle_figures()
        bench.create_keyspace(options.idle_shards)
        written: set[str] = set()
        for key in range(KEYS):
            path = f"/keyspaces/{KEYSPACE}/kv/{key}?timeout_ms=60000"
            written.add(bench.nodes[key % VOTERS].ok("PUT", path, "value").headers["X-Quorate-Shard"])
            if len(written) == options.idle_shards:
                break
        wait_until("all shards to sleep", bench.all_asleep)
        sharded_mib, sharded_threads, sharded = bench.idle_figures()
    report.table(f"An idle node of {VOTERS}, after writes to every shard:", "", "no keyspace",
                 f"{options.idle_shards} shards", "change")
    report.row("resident MiB", f"{mib:.0f}", f"{sharded_mib:.0f}",
               "+" + report.goal(sharded_mib - mib, IDLE_MIB_MAX, 0))
    report.row("threads", f"{threads:.0f}", f"{sharded_threads:.0f}",
               "+" + report.goal(sharded_threads - threads, IDLE_THREADS_MAX, 0))
    report.row("CPU ms/s", f"{usage.cpu_seconds * 1000:.1f}", f"{sharded.cpu_seconds * 1000:.1f}",
               "× " + report.goal(sharded.cpu_seconds / usage.cpu_seconds, IDLE_CPU_MAX))
    report.row("bytes sent/s", f"{usage.sent_bytes:,.0f}", f"{sharded.sent_bytes:,.0f}",
               "× " + report.goal(sharded.sent_bytes / usage.sent_bytes, IDLE_BYTES_MAX))


def measure_faults(report: Report, options: argparse.Namespace) -> None:
    """The faulty node votes and holds replicas. No client is connected to it."""
    size = options.nodes[1]
    with fresh_bench(options) as bench:
        bench.create_keyspace(options.shards)
        victim = bench.nodes[VOTERS - 1]

        def grow() -> None:
            bench.pause(0.25)
            bench.grow(size)
            bench.wait_until_balanced()

        def freeze() -> None:
            bench.pause(0.25)
            victim.process.send_signal(signal.SIGSTOP)
            bench.pause()
            victim.process.send_signal(signal.SIGCONT)
            bench.pause(0.5)

        def kill() -> None:
            victim.wait_until_ready()
            bench.pause(0.25)
            victim.kill()
            bench.pause()

        report.table("Under load:", "event", "seconds", "commands/s", "p99 ms", "slowest ms", "failed")
        bench.load(lambda: bench.pause(0.25))
        events: list[tuple[str, Callable[[], None], float | None]] = [
            (f"none, {VOTERS} nodes", bench.pause, None),
            (f"growth from {VOTERS} to {size} nodes", grow, SLOWEST_MS_MAX),
            (f"none, {size} nodes", bench.pause, None),
            ("a node freezes and resumes", freeze, SLOWEST_FROZEN_MS_MAX),
            ("a node is killed", kill, SLOWEST_MS_MAX)]
        for name, event, slowest_ms_max in events:
            began = time.monotonic()
            healthy = [node for node in bench.nodes if node is not victim or event not in (freeze, kill)]
            run = bench.load(event, nodes=healthy)
            statuses = f"; by status: {run.errors}" if run.errors else ""
            report.row(name, f"{time.monotonic() - began:.1f}", f"{run.per_second:,.0f}", f"{run.p99_ms:.0f}",
                       report.goal(run.max_ms, slowest_ms_max, 0),
                       report.goal(sum(run.errors.values()), 0, 0) + statuses)


def split_under_load(bench: Bench, keys: int) -> tuple[Run, float, int]:
    """Returns the load until pruning has ended, its seconds, and the disk space before."""
    def split() -> None:
        bench.pause(0.25)
        result = bench.cluster.cli("--timeout=60s", "keyspace", "split", KEYSPACE, f"--shards={2 * VOTERS}",
                                   "--wait")
        if result.returncode != 0:
            raise RuntimeError(f"the split failed: {result.stderr.decode()}")
        wait_until("the end of pruning", lambda: bench.stored_keys() <= keys + SPLIT_LOAD_KEYS)
        bench.pause(0.25)

    bench.create_keyspace(VOTERS)
    bench.load(lambda: wait_until("the data", lambda: bench.stored_keys() >= keys),
               keys=keys, bytes=FILL_BYTES, fill=True)
    wait_until("all shards to sleep", bench.all_asleep)
    disk_bytes = bench.disk_bytes()
    light = {"keys": SPLIT_LOAD_KEYS, "connections": bench.options.split_connections}
    bench.load(lambda: bench.pause(0.25), True, None, **light)
    began = time.monotonic()
    return bench.load(split, True, None, **light), time.monotonic() - began, disk_bytes


def measure_split(report: Report, options: argparse.Namespace) -> None:
    report.table(f"A split from {VOTERS} to {2 * VOTERS} shards, {options.split_connections} connections:",
                 "keys of 1 KiB", "seconds", "commands/s", "p99 ms", "slowest ms", "failed")

    def add_row(keys: int, run: Run, seconds: float, slowest_ms_max: float | None) -> None:
        report.row(f"{keys:,}", f"{seconds:.1f}", f"{run.per_second:,.0f}", f"{run.p99_ms:.0f}",
                   report.goal(run.max_ms, slowest_ms_max, 0),
                   report.goal(sum(run.errors.values()), 0, 0) + (f"; {run.errors}" if run.errors else ""))

    with fresh_bench(options) as bench:
        small, seconds, _ = split_under_load(bench, options.split_keys)
    add_row(options.split_keys, small, seconds, SPLIT_SLOWEST_MS_MAX)
    with fresh_bench(options) as bench:
        large, seconds, before = split_under_load(bench, 10 * options.split_keys)
        add_row(10 * options.split_keys, large, seconds, None)
        slowdown = report.goal(large.max_ms / small.max_ms, SPLIT_SLOWDOWN_MAX)
        print(f"\nThe slowest write with ten times the data, relative to the first: {slowdown}")
        if options.smoke:
            return
        time.sleep(PARENT_SECONDS / 2)
        wait_until("the removal of the old shards", lambda: len(bench.stores()) == 2 * VOTERS * REPLICAS)
        bench.pause()
        after = bench.disk_bytes()
    print(f"Disk space after pruning ({after / 2**20:.0f} MiB), relative to before the split: "
          f"{report.goal(after / before, SPLIT_DISK_MAX)}")


def measure_overhead(report: Report, options: argparse.Namespace) -> None:
    with fresh_bench(options) as bench:
        unsharded = bench.cost(sharded=False).usage.cpu_seconds
    with fresh_bench(options) as bench:
        bench.create_keyspace(VOTERS)
        sharded = bench.cost().usage.cpu_seconds
    report.table(f"CPU µs per node and put on {VOTERS} nodes:", "unsharded", f"{VOTERS} shards", "ratio")
    report.row(f"{unsharded * 1e6:.1f}", f"{sharded * 1e6:.1f}",
               report.goal(sharded / unsharded, SHARDING_COST_MAX))


def measure_spread(report: Report, options: argparse.Namespace) -> None:
    most, cpu = options.nodes[-1], {}
    for size in VOTERS, most:
        with fresh_bench(options) as bench:
            bench.grow(size)
            bench.create_keyspace(size)
            for to_first in False, True:
                cpu[size, to_first] = bench.cpu_per_node_and_put(to_first)
    report.table(f"CPU µs per node and put, with one shard and {options.connections // VOTERS} connections "
                 "per node:", "sent to", f"{VOTERS} nodes", f"{most} nodes", "ratio")
    rows = ("any node", False, SPREAD_ANY_MAX), ("first member", True, SPREAD_FIRST_MAX)
    for name, to_first, goals in rows:
        few, many = cpu[VOTERS, to_first], cpu[most, to_first]
        report.row(name, f"{few * 1e6:.1f}", f"{many * 1e6:.1f}", report.goal(many / few, goals.get(most)))


def measure_auto(report: Report, options: argparse.Namespace) -> None:
    size, found = options.nodes[-1], {}

    def has_enough_shards(bench: Bench) -> bool:
        share = REPLICAS * len(bench.shards()) / size
        return bool(math.ceil(share) <= 1.2 * share)

    for created_on in size, VOTERS:
        with fresh_bench(options, PROMPT_AUTO_SPLITS) as bench:
            bench.grow(created_on)
            bench.create_keyspace("auto")
            bench.grow(size)
            wait_until("the splits", lambda: has_enough_shards(bench))
            bench.wait_until_balanced()
            found[created_on] = len(bench.shards()), bench.cpu_per_node_and_put()
    report.table(f'A keyspace with shards = "auto" on {size} nodes:', "created on nodes", "shards",
                 "CPU µs per node and put", "ratio")
    for created_on, (shards, cpu) in found.items():
        report.row(created_on, shards, f"{cpu * 1e6:.1f}",
                   report.goal(cpu / found[size][1], None if created_on == size else GROWN_COST_MAX))


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--smoke", action="store_true", help="use tiny sizes and ignore the goals")
    parser.add_argument("--only", type=lambda text: text.split(","), default=PARTS, metavar="PART,...")
    parser.add_argument("--nodes", type=lambda text: sorted({VOTERS, *map(int, text.split(","))}),
                        default=[3, 6, 12], metavar="N,...", help="cluster sizes; default: 3,6,12")
    parser.add_argument("--shards", type=int, default=12, help="default: 12")
    parser.add_argument("--idle-shards", type=int, default=96, help="default: 96")
    parser.add_argument("--connections", type=int, default=384, help="over all nodes; default: 384")
    parser.add_argument("--split-keys", type=int, default=20_000, help="of the first split; default: 20000")
    parser.add_argument("--split-connections", type=int, default=24, help="default: 24")
    parser.add_argument("--bytes", type=int, default=100, help="of a value; default: 100")
    parser.add_argument("--protocol", default="mencius", help="default: mencius")
    parser.add_argument("--seconds", type=float, default=3, help="of one round; default: 3")
    parser.add_argument("--rounds", type=int, default=3, help="for each CPU time; default: 3")
    parser.add_argument("--quota", type=float, default=0.1, help="cores per node, from 0.05; default: 0.1")
    parser.add_argument("--limit-by", choices=["auto", "cgroups", "signals"], default="auto",
                        help="how to enforce the quota; default: cgroups if they can be created")
    if parser.parse_args().smoke:
        parser.set_defaults(nodes=[3, 4], shards=4, idle_shards=4, connections=8, seconds=0.5, rounds=1,
                            quota=0.3, split_keys=100, split_connections=4)
    options = parser.parse_args()
    if not set(options.only) <= set(PARTS):
        parser.error("--only takes some of " + ",".join(PARTS))
    if options.nodes[0] < VOTERS or len(options.nodes) < 2:
        parser.error(f"--nodes needs a size above {VOTERS}, and none below")
    if min(options.seconds, options.rounds, options.connections, options.bytes, options.split_keys,
           options.split_connections) <= 0 or options.quota < 0.05:
        parser.error("sizes and durations must be positive, and --quota at least 0.05")
    return options


def main() -> int:
    options = parse_options()
    # Ends the nodes and removes their cgroups.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    print(f"{options.shards} shards of {REPLICAS} replicas, {options.protocol}, "
          f"{options.connections} connections, {options.bytes} bytes; "
          f"{os.cpu_count()} cores, load average {os.getloadavg()[0]:.1f}.")
    report = Report()
    if {"cost", "quota"} & set(options.only):
        measure_sizes(report, options)
    for part, measure in {"idle": measure_idle, "faults": measure_faults, "split": measure_split,
                          "overhead": measure_overhead, "spread": measure_spread,
                          "auto": measure_auto}.items():
        if part in options.only:
            measure(report, options)
    print(f"\nGoals missed: {report.missed}")
    return 1 if report.missed and not options.smoke else 0


if __name__ == "__main__":
    sys.exit(main())
