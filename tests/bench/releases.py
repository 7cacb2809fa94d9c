# SPDX-License-Identifier: BSD-3-Clause
"""The parts of typed.py that measure a changed release and a crashing command, with fragile_node."""
import argparse
import base64
import contextlib
import http.client
import itertools
import os
import statistics
import sys
import threading
import time
import uuid
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

from tables import ROOT, Report

sys.path.insert(0, str(ROOT / "tests/scenarios"))
from actor_safety_test import PROGRAM, SHARDED, call, create_keyspace, send_to_dying_node, total  # noqa: E402
from cluster import Cluster, Node  # noqa: E402
from supervisor import Supervisor  # noqa: E402

ADD = SHARDED + "/actors/ledger/Add"
CLIENTS = 4
SUSPECT_SECONDS = 1
VALUE_KIB = 128


@contextlib.contextmanager
def ledger(protocol: str) -> Iterator[Supervisor]:
    with (Cluster(3, protocol, tls=False, product_timeouts=True) as cluster,
          Supervisor(cluster, program=PROGRAM) as supervisor):
        create_keyspace(cluster.nodes[0], 3)
        add_one(itertools.cycle(cluster.nodes))
        yield supervisor


def add_one(nodes: Iterator[Node]) -> int:
    """Tries one node after the other, and returns the new total."""
    headers = {"Idempotency-Key": uuid.uuid4().hex}
    while True:
        with contextlib.suppress(OSError, http.client.HTTPException):
            response = next(nodes).request_once("POST", ADD, {"amount": 1}, headers)
            if response.status == 200:
                return int(response.json())
        time.sleep(0.005)


@contextlib.contextmanager
def adding(nodes: list[Node]) -> Iterator[list[tuple[int, float]]]:
    """Yields a growing list of acknowledged totals, each with its request's duration."""
    results: list[tuple[int, float]] = []
    done = threading.Event()

    def run() -> None:
        turns = itertools.cycle(nodes)
        while not done.is_set():
            began = time.monotonic()
            results.append((add_one(turns), time.monotonic() - began))

    with ThreadPoolExecutor(CLIENTS) as pool:
        clients = [pool.submit(run) for _ in range(CLIENTS)]
        try:
            yield results
        finally:
            done.set()
        for client in clients:
            client.result()


def upgrade(supervisor: Supervisor, node: Node) -> None:
    supervisor.cluster.settings = 'program-settings = "doubling"'
    supervisor.replace(node, program=PROGRAM, RELEASE="doubling")


def roll_out(protocol: str, mebibytes: int, report: Report) -> list[list[str]]:
    with ledger(protocol) as supervisor:
        nodes = supervisor.cluster.nodes
        for key in range(mebibytes * 1024 // VALUE_KIB):
            value = base64.b64encode(os.urandom(VALUE_KIB << 10)).decode()
            assert call(nodes[0], SHARDED, "Store", key=key, value=value).status == 200
        with adding(nodes) as results:
            for node in nodes:
                upgrade(supervisor, node)
                time.sleep(2)
        totals = sorted([1, *(value for value, _ in results)])
        # Each command has added 1 or 2 to the one before it.
        undone = sum(after - before not in (1, 2) for before, after in itertools.pairwise(totals))
        undone += sum(total(node, SHARDED) != totals[-1] for node in nodes)
    title = f"rollout of changed results with {mebibytes} MiB"
    slowest_ms = 1000 * max(seconds for _, seconds in results)
    return [[f"{title}: undone results", report.goal(undone, at_most=0, digits=0), "", ""],
            [f"{title}: slowest request in ms", report.goal(slowest_ms, at_most=1000, digits=0), "", ""]]


def crash_seconds(protocol: str) -> tuple[float, float]:
    """Returns the time from a crashing command to the next acknowledged one, and that of a node's start."""
    with ledger(protocol) as supervisor:
        nodes = supervisor.cluster.nodes
        began = time.monotonic()
        supervisor.replace(nodes[2], program=PROGRAM)
        start = time.monotonic() - began
        began = time.monotonic()
        send_to_dying_node(nodes[0], SHARDED, "Fail", "abort")
        add_one(itertools.cycle(nodes))
        return time.monotonic() - began, start


def pause_seconds(protocol: str, victim: int, do_programs_differ: bool) -> float:
    with ledger(protocol) as supervisor:
        nodes = supervisor.cluster.nodes
        if do_programs_differ:
            upgrade(supervisor, nodes[2])
        with adding([node for node in nodes if node is not nodes[victim]]) as results:
            time.sleep(1)
            supervisor.lose(nodes[victim])
            time.sleep(3 * SUSPECT_SECONDS)
        return max(seconds for _, seconds in results)


def releases(options: argparse.Namespace, report: Report) -> list[list[str]]:
    sizes = (1,) if options.smoke else (20, 200)
    rows = [row for size in sizes for row in roll_out(options.protocol, size, report)]
    rounds = range(1 if options.smoke else 3)
    outages, starts = zip(*(crash_seconds(options.protocol) for _ in rounds))
    outage, start = statistics.median(outages), statistics.median(starts)
    rows.append(["from a crashing command to the next acknowledged one / a node's restart, in s",
                 report.goal(outage, at_most=round(2 * start + 2, 2)), f"{start:.2f}", ""])
    differing, equal = (max(pause_seconds(options.protocol, victim, differ) for victim in rounds)
                        for differ in (True, False))
    rows.append(["longest pause after a kill, with different programs / with one, in s",
                 report.goal(differing, at_most=round(equal + SUSPECT_SECONDS, 2)), f"{equal:.2f}", ""])
    return rows
