# SPDX-License-Identifier: BSD-3-Clause
"""Runs the nodes and the workers of queues/queue_load.cpp."""
import contextlib
import itertools
import subprocess
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, NamedTuple

from cpu_quota import cpu_seconds
from tables import ROOT, progress

sys.path.insert(0, str(ROOT / "tests/scenarios"))
from cluster import BUILD, Cluster, Node, wait_until  # noqa: E402

PROGRAM = BUILD / "tests/bench/queue_load"
WORKFLOW = "/keyspaces/jobs/workflows/job"
# An outbox holds 100,000 messages, beyond which starts are refused.
OFFERS_OPEN_MAX = 20_000


def keyspace_setting(shards: int, replicas: int = 3) -> str:
    size = f"shards = {shards}, replicas = {replicas}"
    return f'keyspaces = [{{ name = "jobs", {size}, machine = "services" }}]'


def peer_addresses(nodes: list[Node]) -> str:
    return ",".join(f"127.0.0.1:{node.peer_port}" for node in nodes)


class Beginning(NamedTuple):
    """The start of a task's handler."""
    time: float  # as time.monotonic
    run: str
    attempt: int
    worker: str


class JobCluster:
    """Running nodes with the workflow `job`, and its workers."""

    def __init__(self, cluster: Cluster, program: Path) -> None:
        self.cluster = cluster
        self.program = program
        self.node = cluster.nodes[0]
        self.workers: dict[str, subprocess.Popen[bytes]] = {}  # including those that have ended
        self.numbers = itertools.count()

    def add_worker(self, slots: int) -> str:
        """Starts a worker, and returns its name without waiting for it."""
        name = f"worker{len(self.workers)}"
        self.workers[name] = self.cluster.spawn(name, self.program, "work",
                                                peer_addresses(self.cluster.nodes), str(slots))
        return name

    def add_workers(self, count: int, slots: int) -> list[str]:
        """Returns once the queue knows them."""
        known = self.queue()["workers"]
        names = [self.add_worker(slots) for _ in range(count)]
        wait_until("the workers", lambda: self.queue()["workers"] == known + count)
        return names

    def stop_workers(self, names: list[str]) -> None:
        for name in names:
            self.workers[name].terminate()
        for name in names:
            assert self.workers[name].wait(60) == 0, f"{name} has not stopped cleanly"

    def beginnings(self) -> list[Beginning]:
        """Those of all workers so far, oldest first."""
        lines = [(name, line.split()) for name in self.workers
                 for line in self.cluster.log(name).splitlines(keepends=True)
                 if line.startswith("begin ") and line.endswith("\n")]
        return sorted(Beginning(float(seconds), run, int(attempt), name)
                      for name, (_, run, attempt, seconds) in lines)

    def start(self, tasks: int, ms: int = 0, tenant: str = "") -> str:
        """Starts a run that performs so many tasks at once, and returns its key."""
        run = f"run{next(self.numbers)}"
        self.node.ok("POST", WORKFLOW, {"run": run, "tenant": tenant, "steps": 1, "width": tasks, "ms": ms})
        return run

    def finish(self, run: str, tasks: int) -> None:
        """Waits for the run's end."""
        end = self.node.ok("GET", f"{WORKFLOW}/result?key={run}&timeout_ms=60000").json()
        assert end.get("result") == tasks, f"{run} has ended as {end}"

    def queue(self) -> Any:
        return self.node.ok("GET", f"{WORKFLOW}/queue?queue=Work&limit=1").json()["queue"]

    def wait_for_backlog(self, tasks: int) -> None:
        wait_until(f"{tasks} waiting tasks", lambda: self.queue()["waiting"] >= tasks)

    def fill(self, tenants: list[str], tasks: int, ms: int = 0) -> None:
        """Starts a run for each entry of `tenants`, and waits until the queue, which was empty, has all."""
        began = time.monotonic()
        batch = OFFERS_OPEN_MAX // 2 // tasks
        with ThreadPoolExecutor(8) as pool:
            for first in range(0, len(tenants), batch):
                list(pool.map(lambda tenant: self.start(tasks, ms, tenant), tenants[first:first + batch]))
                self.wait_for_backlog(first * tasks)
                if first > 0 and first % (10 * batch) == 0:
                    progress(f"queued {first * tasks:,} tasks in {time.monotonic() - began:.0f} s")
        self.wait_for_backlog(len(tenants) * tasks)

    def complete(self, runs: int, in_flight: int, steps: int, width: int) -> None:
        """Completes runs in a closed loop. Each takes `steps` steps of `width` empty tasks."""
        subprocess.run([self.program, "run", peer_addresses(self.cluster.nodes), f"load{next(self.numbers)}-",
                        *map(str, (runs, in_flight, steps, width))], check=True)

    def cpu_seconds(self) -> float:
        """The CPU time of the nodes and the workers, all of which must be running."""
        processes = [*(node.process for node in self.cluster.nodes), *self.workers.values()]
        return sum(cpu_seconds(process.pid) for process in processes)


@contextlib.contextmanager
def job_cluster(protocol: str, shards: int = 3, program: Path = PROGRAM,
                nodes: int = 3) -> Iterator[JobCluster]:
    keyspace = keyspace_setting(shards, nodes)
    with Cluster(nodes, protocol, keyspace, tls=False, product_timeouts=True) as cluster:
        for node in cluster.start(program=program):
            node.wait_until_stable("jobs")
            wait_until("the workflow", lambda: node.request("GET", f"{WORKFLOW}/runs").status == 200)
        yield JobCluster(cluster, program)
