# SPDX-License-Identifier: BSD-3-Clause
"""The part of typed.py that measures the cost of a bug, a bad release and a hidden change."""
import argparse
import contextlib
import http.client
import itertools
import statistics
import threading
import time
import uuid
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from releases import ADD, PROGRAM, SHARDED, Cluster, Node, Supervisor, adding, ledger
from tables import Report

RISK = SHARDED + "/actors/counters/Risk"
RETRY_SECONDS = 10
SHARDS = 12


def send(nodes: Iterator[Node], method: str, path: str, body: Any) -> int | None:
    """Returns the first status that is no reason to try the next node, or None after RETRY_SECONDS."""
    headers = {"Idempotency-Key": uuid.uuid4().hex}
    deadline = time.monotonic() + RETRY_SECONDS
    while time.monotonic() < deadline:
        with contextlib.suppress(OSError, http.client.HTTPException):
            if (status := next(nodes).request_once(method, path, body, headers).status) < 429:
                return int(status)
        time.sleep(0.005)
    return None


@contextlib.contextmanager
def repeating(nodes: list[Node], method: str, path: str,
              body: Any) -> Iterator[list[tuple[int | None, float]]]:
    """Yields a growing list of the statuses and durations of a request that one client repeats."""
    results: list[tuple[int | None, float]] = []
    done = threading.Event()

    def run() -> None:
        turns = itertools.cycle(nodes)
        while not done.is_set():
            began = time.monotonic()
            results.append((send(turns, method, path, body), time.monotonic() - began))

    with ThreadPoolExecutor(1) as pool:
        client = pool.submit(run)
        try:
            yield results
        finally:
            done.set()
        client.result()


def send_crashes(nodes: list[Node], count: int, at_ms: int = 0) -> None:
    turns = itertools.cycle(nodes)
    with ThreadPoolExecutor(8) as pool:
        statuses = set(pool.map(
            lambda i: send(turns, "POST", RISK, {"key": f"bad{i}", "how": "null", "at_ms": at_ms}),
            range(count)))
    assert statuses == {200 if at_ms else 400}, statuses


def fire_crashing_timers(nodes: list[Node], count: int) -> None:
    due = time.time() + 1 + count / 200
    send_crashes(nodes, count, int(1000 * due))
    while True:
        with contextlib.suppress(OSError, http.client.HTTPException):
            lines = nodes[0].request_once("GET", "/metrics").body.decode().splitlines()
            if sum(float(line.split()[-1]) for line in lines
                   if line.startswith("quorate_actor_dead_letters")) >= count:
                return
        time.sleep(0.2)


def one_bug(protocol: str, meet: Callable[[list[Node], int], None], count: int) -> tuple[int, int, float]:
    """Returns the most restarts of a node, the failed sound requests, and the slowest one's seconds."""
    with (Cluster(3, protocol, tls=False, product_timeouts=True) as cluster,
          Supervisor(cluster, program=PROGRAM, KEYED="1") as supervisor):
        nodes = cluster.nodes
        send(itertools.cycle(nodes), "PUT", SHARDED, {"shards": SHARDS, "replicas": 3, "machine": "services"})
        nodes[0].wait_until_stable("books")
        with repeating(nodes, "POST", RISK, {"key": "sound"}) as results:
            meet(nodes, count)
        return (max(supervisor.restarts.values()), sum(status != 200 for status, _ in results),
                max(seconds for _, seconds in results))


def nodes_with_a_crashing_release(protocol: str) -> int:
    """Rolls it out as a supervisor does that waits for the rollout probe."""
    with ledger(protocol) as supervisor, adding(supervisor.cluster.nodes):
        supervisor.cluster.settings = 'program-settings = "broken"'
        for count, node in enumerate(supervisor.cluster.nodes, 1):
            supervisor.replace(node, program=PROGRAM, RELEASE="broken")
            while (response := node.request("GET", "/readyz?shards=rollout")).status != 200:
                if b"roll it back" in response.body:
                    return count
                time.sleep(0.1)
        return len(supervisor.cluster.nodes)


def undone_results(protocol: str) -> int:
    """Rolls out another setting under the same program ID."""
    with ledger(protocol) as supervisor:
        with adding(supervisor.cluster.nodes) as results:
            for node in supervisor.cluster.nodes:
                supervisor.replace(node, program=PROGRAM, RELEASE="doubling")
                time.sleep(2)
        totals = sorted([1, *(value for value, _ in results)])
        return sum(after - before not in (1, 2) for before, after in itertools.pairwise(totals))


def pause_seconds(protocol: str, victim: int, method: str, path: str, body: Any) -> float:
    with ledger(protocol) as supervisor:
        nodes = supervisor.cluster.nodes
        with repeating([node for node in nodes if node is not nodes[victim]], method, path, body) as results:
            time.sleep(1)
            supervisor.lose(nodes[victim])
            time.sleep(3)
        return max(seconds for _, seconds in results)


def crashes(options: argparse.Namespace, report: Report) -> list[list[str]]:
    count, victims = (20, [0]) if options.smoke else (1000, [0, 1, 2] * 3)
    rows = []
    for title, meet in (f"{count:,} keys", send_crashes), (f"{count:,} timers", fire_crashing_timers):
        restarts, failed, slowest = one_bug(options.protocol, meet, count)
        rows += [[f"a bug meets {title} in {SHARDS} shards: restarts of a node",
                  report.goal(restarts, at_most=2, digits=0), "", ""],
                 ["sound requests that fail meanwhile", report.goal(failed, at_most=0, digits=0), "", ""],
                 ["the slowest of them, in s", f"{slowest:.2f}", "", ""]]
    rows += [["nodes that get a release that always crashes",
              report.goal(nodes_with_a_crashing_release(options.protocol), at_most=1, digits=0), "", ""],
             ["results that a changed setting undoes",
              report.goal(undone_results(options.protocol), at_most=0, digits=0), "", ""]]
    command, put = (statistics.median(pause_seconds(options.protocol, victim, *request) for victim in victims)
                    for request in (("POST", ADD, {"amount": 1}), ("PUT", SHARDED + "/kv/key", "value")))
    return [*rows, ["longest pause after a kill, under commands / under puts", f"{1000 * command:.0f} ms",
                    f"{1000 * put:.0f} ms", report.goal(command / put, at_most=1.5)]]
