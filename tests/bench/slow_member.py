#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Measures a cluster of three with a slow member, and under overload. See docs/reference/benchmarks.md."""
import argparse
import contextlib
import functools
import itertools
import json
import math
import os
import resource
import shutil
import statistics
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path

from etcd_rig import ETCD, process_figure, wait_until
from slow_rig import Node, SlowRig, call, repeated
from tables import Report, progress

FAULTS = {"cpu": "a tenth of the CPU", "syncs": "syncs of 20 ms", "reads": "reads of 20 ms",
          "hung": "a hung disk"}
FILTERS = {"systems": ["mencius", "paxos", "raft", ETCD], "scopes": ["group0", "keyspace"],
           "only": ["faults", "overload", "memory"], "faults": list(FAULTS), "members": ["1", "2", "3"]}
# The title, the digits and the goal of each row.
ROWS = {kind: (f"p99 with {text} / without", 2, {"at_most": 1.5}) for kind, text in FAULTS.items()} | {
    "leases": ("leases lost, of 4", 0, {"at_most": 0}),
    "unserved": ("ready but not serving, s", 1, {"at_most": 5}),
    "goodput": ("writes at three times the capacity / at capacity", 2, {"at_least": 0.8}),
    "recovery": ("until latency is normal again, s", 1, {"at_most": 3}),
    "growth": ("growth with a hung disk, MiB", 0, {"at_most": 256})}

Figures = Iterator[tuple[str, str, float]]  # a row, the trial, and its value


def result_of(generator: subprocess.Popen) -> dict:
    return json.loads(generator.communicate()[0])


def healthy_p99(rig: SlowRig, slow: Node, rate: int, skip: int, seconds: int) -> float:
    """Each member gets `rate` writes a second. Those of the slow one cannot use up others' connections."""
    beside = rig.load([slow], rate=rate, connections=64, seconds=skip + seconds)
    healthy = [node for node in rig.nodes if node is not slow]
    result = result_of(rig.load(healthy, rate=2 * rate, connections=128, seconds=skip + seconds,
                                skip_seconds=skip))
    beside.kill()
    return result["p99_ms"]


def longest_unserved(ready: list[tuple], served: list[tuple], began: float) -> float:
    longest, since = 0.0, began
    excused = [(at, not is_ready) for at, is_ready in ready] + [(at, True) for at, ok in served if ok]
    for at, is_excused in sorted(excused):
        longest = max(longest, at - since)
        since = at if is_excused else since
    return longest


def one_fault(rig: SlowRig, slow: Node, kind: str, rate: int, options: argparse.Namespace) -> dict:
    def lease(action: str, body: dict) -> dict:
        return slow.ok("POST", "/v3/lease/" + action, body, etcd=True).json()

    leases = [{"ID": lease("grant", {"TTL": 5})["ID"]} for _ in range(0 if rig.keyspace else 4)]
    with contextlib.ExitStack() as observers:
        for one in leases:
            renew = functools.partial(call, slow.etcd_address, "/v3/lease/keepalive", one)
            observers.enter_context(repeated(renew, 1))
        ready = observers.enter_context(repeated(lambda: call(rig.address(slow), "/readyz", timeout=1), 0.2))
        served = observers.enter_context(repeated(lambda: rig.serves(slow), 0.2))
        with rig.fault(slow, kind):
            began = time.monotonic()
            figures = {kind: healthy_p99(rig, slow, rate, 1 if options.smoke else 5, options.seconds)}
            figures["unserved"] = longest_unserved([(at, body is not None) for at, body in ready], served,
                                                   began)
        probe = "/readyz?shards" if rig.keyspace else "/readyz"
        wait_until("the member to catch up",
                   lambda: call(rig.address(slow), probe) is not None and rig.serves(slow, 0.3))
        if leases:
            figures["leases"] = sum(int(lease("timetolive", one).get("TTL", 0)) < 0 for one in leases)
    return figures


def faults(rig: SlowRig, options: argparse.Namespace) -> Figures:
    full = result_of(rig.load(rig.members(), connections=48, seconds=options.seconds))["per_second"]
    rate = math.ceil(full / 2 / len(rig.nodes))
    usual = statistics.median(healthy_p99(rig, node, rate, 0, options.seconds)
                              for node in rig.nodes[:1 if options.smoke else 3])
    progress(f"full load: {full:.0f} writes/s; p99 at half of it: {usual:.1f} ms")
    for kind, member in itertools.product(options.faults, options.members):
        # etcd reads through mmap, which cannot be delayed.
        if rig.system == ETCD and kind != "cpu" and (kind == "reads" or not shutil.which("strace")):
            continue
        slow = rig.members()[int(member) - 1]
        figures = one_fault(rig, slow, kind, rate, options)
        figures[kind] /= usual
        yield from ((row, f"{kind} at member {member}", value) for row, value in figures.items())
        if member == "1" and rig.members()[0] is not slow:
            progress("the leader has moved")


def overload(rig: SlowRig, options: argparse.Namespace) -> Figures:
    def slowest_write() -> float:
        took = []
        for node in rig.nodes:
            began = time.monotonic()
            took.append(time.monotonic() - began if rig.txn(node, rig.costly_write(), 5) else math.inf)
        return max(took)

    first = rig.members()[0]
    for start in range(0, 1_000 if options.smoke else 20_000, 100):
        keys = [f"{{t}}/{number}" for number in range(start, start + 100)]
        wait_until("a write", lambda: rig.txn(first, rig.puts(keys)))
    request = {"post": rig.txn_path, "body": json.dumps(rig.costly_write())}
    closed_loop = rig.load(rig.nodes, connections=12, seconds=options.seconds, **request)
    capacity = result_of(closed_loop)["per_second"]
    usual = max(slowest_write() for _ in range(5))
    progress(f"capacity: {capacity:.0f} writes/s; latency without load: {usual * 1000:.0f} ms")
    seconds, rate = 1 if options.smoke else 15, math.ceil(3 * capacity)
    burst = rig.load(rig.nodes, rate=rate, connections=min(rate * seconds, 2_400), seconds=seconds, **request)
    time.sleep(seconds)
    ended = normal_from = time.monotonic()
    while slowest_write() > 2 * usual and normal_from < ended + 30:
        normal_from = time.monotonic()
    yield "goodput", "burst", result_of(burst)["per_second"] / capacity
    yield "recovery", "burst", normal_from - ended


def memory(rig: SlowRig, options: argparse.Namespace) -> Figures:
    def resident_mib() -> float:
        return process_figure(slow.process.pid, "status", "RssAnon") / 1024

    if rig.system == ETCD and not shutil.which("strace"):
        return
    *healthy, slow = rig.members()
    value_bytes, left, before = 256 << 10, 1 << 20 if options.smoke else 2 << 30, resident_mib()
    deadline = time.monotonic() + 300
    with rig.fault(slow, "hung"), repeated(resident_mib, 0.2) as sizes:
        while left > 0:
            if time.monotonic() > deadline:
                raise RuntimeError("the healthy members did not take 2 GiB in 5 minutes")
            result = result_of(rig.load(healthy, connections=8, bytes=value_bytes, seconds=1))
            left -= result["acknowledged"] * value_bytes
    yield "growth", "hung at member 3", max(size for _, size in sizes) - before


def tabulate(results: dict, report: Report) -> None:
    """Each cell has the worst trial. The goals apply to Mencius."""
    def cell(column: str, row: str) -> str:
        _, digits, goal = ROWS[row]
        values = results[column].get(row, {}).values()
        bound = goal if column.startswith("mencius") else {}
        return report.goal(max(values), digits=digits, **bound) if values else ""

    report.table("slow-member", ["measure", *results],
                 [[ROWS[row][0], *(cell(column, row) for column in results)] for row in ROWS])


def read_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    for name, known in FILTERS.items():
        parser.add_argument("--" + name, help="some of " + ",".join(known))
    parser.add_argument("--seconds", type=int, default=4, help="of each measurement (default: 4)")
    parser.add_argument("--add", action="store_true", help="keep the other figures of earlier runs")
    parser.add_argument("--update-docs", action="store_true", help="rewrite the table of the manual")
    parser.add_argument("--smoke", action="store_true")
    parser.add_argument("--output", type=Path, required=True)
    options = parser.parse_args()
    for name, known in FILTERS.items():
        given = getattr(options, name)
        default = known[:1] if options.smoke and name != "only" else known
        chosen = default if given is None else given.replace(",", " ").split()
        if not set(chosen) <= set(known):
            parser.error(f"--{name} takes some of {','.join(known)}")
        setattr(options, name, chosen)
    if options.seconds < 1:
        parser.error("--seconds must be at least 1")
    if options.smoke:
        options.seconds, options.update_docs = 1, False
    return options


def main() -> int:
    options = read_options()
    files_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    saved = options.output / "slow-member.json"
    results = json.loads(saved.read_text()) if options.add and saved.exists() else {}
    parts = [part for part in (faults, overload, memory) if part.__name__ in options.only]
    for system, scope, part in itertools.product(options.systems, options.scopes, parts):
        keyspace = scope == "keyspace"
        if system == ETCD and (keyspace or not os.environ.get("QUORATE_ETCD")):
            continue
        column = system + (", keyspace" if keyspace else "")
        with SlowRig(system, keyspace, small_caches=part is faults) as rig:
            for row, trial, value in part(rig, options):
                print(f"{column}, {trial}: {ROWS[row][0]}: {value:.2f}", flush=True)
                results.setdefault(column, {}).setdefault(row, {})[trial] = value
                saved.write_text(json.dumps(results, indent=1))
    report = Report(options.output, options.update_docs)
    tabulate(results, report)
    return 1 if report.missed and not options.smoke else 0


if __name__ == "__main__":
    sys.exit(main())
