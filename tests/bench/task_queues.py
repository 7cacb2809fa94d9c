# SPDX-License-Identifier: BSD-3-Clause
"""The parts of typed.py that measure task queues. docs/reference/benchmarks.md has the methods."""
import argparse
import itertools
import random
import statistics
import subprocess
import time
from collections import defaultdict
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

from job_cluster import PROGRAM, WORKFLOW, JobCluster, job_cluster
from tables import ROOT, Report

RELEASE = "41772bc6"
IN_FLIGHT = 256
SETTLE_SECONDS = 0.2  # for the followers, and the last acknowledgements

Rows = list[list[str]]


def alternate(measured: Callable[[], float], baseline: Callable[[], float],
              rounds: int) -> tuple[float, float, float]:
    """Returns the median of each side, and that of the rounds' ratios."""
    pairs = [(measured(), baseline()) for _ in range(rounds)]
    ours, theirs = (statistics.median(side) for side in zip(*pairs))
    return ours, theirs, statistics.median(one / other for one, other in pairs)


def cpu_us_each(jobs: JobCluster, count: int, work: Callable[[], None]) -> float:
    before = jobs.cpu_seconds()
    work()
    time.sleep(SETTLE_SECONDS)
    return 1e6 * (jobs.cpu_seconds() - before) / count


def fanout(options: argparse.Namespace, report: Report) -> Rows:
    tasks, rounds = (20, 1) if options.smoke else (400, 5)
    with job_cluster(options.protocol) as jobs:
        def rate(workers: int) -> float:
            names = jobs.add_workers(workers, slots=1)
            began = time.monotonic()
            jobs.finish(jobs.start(tasks, ms=10), tasks)
            seconds = time.monotonic() - began
            jobs.stop_workers(names)
            return tasks / seconds

        four, one, ratio = alternate(partial(rate, 4), partial(rate, 1), rounds)
    return [["one run's tasks of 10 ms with four workers / with one", f"{four:.0f} /s", f"{one:.0f} /s",
             report.goal(ratio, at_least=3.6)]]


def start_steadily(jobs: JobCluster, seconds: float) -> dict[str, float]:
    """Starts 50 runs of one task a second, and returns when each was due. Every 50th task is long."""
    began = time.monotonic()
    starts = []
    with ThreadPoolExecutor(8) as pool:
        for number in range(round(50 * seconds)):
            due = began + number / 50
            time.sleep(max(0, due - time.monotonic()))
            starts.append((pool.submit(jobs.start, 1, 200 if number % 50 else 3000), due))
    return {start.result(): due for start, due in starts}


def churn(options: argparse.Namespace, report: Report) -> Rows:
    slots, phase_seconds = 8, 1 if options.smoke else 2
    changes = ["joins", "stops", "joins", "is killed"] * (1 if options.smoke else 5)
    phases: list[tuple[str, float]] = []
    with job_cluster(options.protocol) as jobs, ThreadPoolExecutor(1) as background:
        active = jobs.add_workers(3, slots)
        stopped = []
        load = background.submit(start_steadily, jobs, phase_seconds * (len(changes) + 1))
        time.sleep(phase_seconds)
        for change in changes:
            # The worker that has last begun a task still holds it.
            busiest = next(one.worker for one in reversed(jobs.beginnings()) if one.worker in active)
            phases.append((change, time.monotonic()))
            if change == "joins":
                active.append(jobs.add_worker(slots))
            elif change == "stops":
                active.remove(busiest)
                stopped.append(busiest)
                jobs.workers[busiest].terminate()
            else:
                active.remove(busiest)
                jobs.workers[busiest].kill()
            time.sleep(max(0, phases[-1][1] + phase_seconds - time.monotonic()))
        due = load.result()
        for run in due:
            jobs.finish(run, 1)
        jobs.stop_workers(stopped)
        beginnings = jobs.beginnings()
    # Only the loss of a worker that holds a task costs an attempt.
    lost = {one.run for one in beginnings if one.attempt > 1}
    assert len(lost) <= slots * changes.count("is killed"), f"{len(lost)} tasks have lost an attempt"
    longest: dict[str, float] = defaultdict(float)
    for (change, began), (_, ended) in itertools.pairwise([*phases, ("", float("inf"))]):
        waits = [one.time - due[one.run] for one in beginnings
                 if one.run not in lost and one.time >= began and due[one.run] < ended]
        longest[change] = max(longest[change], *waits)
    return [[f"longest wait of another task while a worker {change}, in ms",
             report.goal(1000 * seconds, at_most=999, digits=0), "", ""]
            for change, seconds in longest.items()]


def tenants(options: argparse.Namespace, report: Report) -> Rows:
    runs, trials = (1, 2) if options.smoke else (100, 30)
    slots, task_ms = 4, 100
    started = {}
    with job_cluster(options.protocol) as jobs:
        jobs.fill(["large"] * runs, 1000, task_ms)
        for _ in range(slots):
            jobs.add_workers(1, slots=1)
        for trial in range(trials):
            time.sleep(random.uniform(0, task_ms / 1000))
            run = jobs.start(1, task_ms, f"small{trial}")
            started[run] = time.monotonic()
            jobs.finish(run, 1)
        beginnings = jobs.beginnings()
    ahead = max(sum(started[small.run] <= one.time < small.time for one in beginnings)
                for small in beginnings if small.run in started)
    return [[f"tasks that begin before a small tenant's, behind {1000 * runs:,} of a large one / slots",
             str(ahead), str(slots), report.goal(ahead / slots, at_most=1)]]


class Claimer:
    """A worker over HTTP that takes one task with each claim, and keeps the queue at its size."""
    TASKS = 100  # of a run, and of a round

    def __init__(self, jobs: JobCluster, groups: int) -> None:
        self.jobs = jobs
        self.backlog = groups * self.TASKS
        self.numbers = itertools.count(1)
        self.finished: list[int] = []
        self.tokens: list[str] = []
        names = [f"tenant{number}" for number in range(groups)]
        self.refills = itertools.cycle(names)
        jobs.fill(names, self.TASKS)

    def claim(self, slots: int) -> None:
        request = {"type": "Work", "worker": "claimer", "number": next(self.numbers), "slots": slots,
                   "finished": self.finished}
        tasks = self.jobs.node.ok("POST", f"{WORKFLOW}/claim", request).json()["tasks"]
        assert len(tasks) == slots, f"a claim for {slots} has got {len(tasks)} tasks"
        self.finished = [task["claim"] for task in tasks]
        self.tokens += [task["task"] for task in tasks]

    def claim_all(self) -> None:
        for _ in range(self.TASKS):
            self.claim(1)

    def report(self, token: str) -> None:
        self.jobs.node.ok("POST", f"{WORKFLOW}/tasks", {"task": token, "result": 1})

    def round(self) -> float:
        """Returns the CPU time of a claim. The results and the new tasks follow, and are not counted."""
        cpu_us = cpu_us_each(self.jobs, self.TASKS, self.claim_all)
        self.claim(0)
        with ThreadPoolExecutor(8) as pool:
            list(pool.map(self.report, self.tokens))
        self.tokens = []
        self.jobs.start(self.TASKS, tenant=next(self.refills))
        self.jobs.wait_for_backlog(self.backlog)
        time.sleep(SETTLE_SECONDS)
        return cpu_us


def claims(options: argparse.Namespace, report: Report) -> Rows:
    groups, rounds = (100, 1) if options.smoke else (10_000, 11)
    with job_cluster(options.protocol, shards=1) as large, job_cluster(options.protocol, shards=1) as small:
        many, few = Claimer(large, groups), Claimer(small, 10)
        many_us, few_us, ratio = alternate(many.round, few.round, rounds)
    title = f"CPU of a claim with {many.backlog:,} waiting tasks in {groups:,} groups / with 1,000 in 10"
    return [[title, f"{many_us:,.0f} µs", f"{few_us:,.0f} µs", report.goal(ratio, at_most=2)]]


def find_baseline(options: argparse.Namespace) -> tuple[Path, str]:
    """Returns the baseline's program, which it builds if necessary, and its name."""
    if options.smoke and not options.baseline:
        return PROGRAM, "this build"
    baseline = options.baseline or RELEASE
    program = subprocess.check_output([ROOT / "tests/bench/queues/baseline.sh", baseline], text=True)
    return Path(program.strip()), f"`{Path(baseline).name}`"


def tasks(options: argparse.Namespace, report: Report) -> Rows:
    program, name = find_baseline(options)
    count, rounds = (48, 1) if options.smoke else (3840, 5)
    rows = []
    with job_cluster(options.protocol) as ours, job_cluster(options.protocol, program=program) as theirs:
        def cpu_us(jobs: JobCluster, steps: int, width: int) -> float:
            runs = count // (steps * width)
            return cpu_us_each(jobs, count, partial(jobs.complete, runs, IN_FLIGHT // width, steps, width))

        for jobs in ours, theirs:
            jobs.add_worker(IN_FLIGHT)
            cpu_us(jobs, 3, 1)  # warms up
        for shape, steps, width in ("three in a row", 3, 1), ("16 at once", 1, 16):
            new_us, old_us, ratio = alternate(partial(cpu_us, ours, steps, width),
                                              partial(cpu_us, theirs, steps, width), rounds)
            rows.append([f"CPU of a task in runs of {shape} / with {name}", f"{new_us:,.0f} µs",
                         f"{old_us:,.0f} µs", report.goal(ratio, at_most=2)])
    return rows


QUEUE_PARTS = {part.__name__: part for part in (fanout, churn, tenants, claims, tasks)}
