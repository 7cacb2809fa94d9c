# SPDX-License-Identifier: BSD-3-Clause
"""The part of typed.py that measures searches for runs. docs/reference/benchmarks.md has the method."""
import argparse
import time
from functools import partial

from job_cluster import WORKFLOW, JobCluster, job_cluster
from tables import Report
from task_queues import IN_FLIGHT, Rows, alternate, cpu_us_each

OPEN_RUNS = 100
REQUESTS = 100
PAGES = {"the newest": "order=started", "the last to end": "order=ended", "running ones": "status=running",
         "a tenant's, newest first": "attribute.tenant=acme&order=started",
         "the newest with an old prefix": "prefix=run&order=started"}


def page_cpu_us(jobs: JobCluster, query: str) -> float:
    def read_pages() -> None:
        for _ in range(REQUESTS):
            runs = jobs.node.ok("GET", f"{WORKFLOW}/runs?limit=25&{query}").json()["runs"]
            assert len(runs) == 25, f"{query} has found {len(runs)} runs"

    return cpu_us_each(jobs, REQUESTS, read_pages)


def search(options: argparse.Namespace, report: Report) -> Rows:
    ended, rounds = (2_000, 1) if options.smoke else (1_000_000, 5)
    rows = []
    one_node = partial(job_cluster, options.protocol, shards=12, nodes=1)
    with one_node() as large, one_node() as small:
        for jobs, count in (large, ended), (small, 1_000):
            for _ in range(OPEN_RUNS):
                jobs.start(1, tenant="acme")
            jobs.complete(count, 4 * IN_FLIGHT, 0, 0)
        for title, query in PAGES.items():
            many_us, few_us, ratio = alternate(partial(page_cpu_us, large, query),
                                               partial(page_cpu_us, small, query), rounds)
            rows.append([f"CPU of a page of {title}, beside {ended:,} ended runs / 1,000",
                         f"{many_us:,.0f} µs", f"{few_us:,.0f} µs", report.goal(ratio, at_most=3)])
        began = time.monotonic()
        counted = large.node.ok("GET", f"{WORKFLOW}/count").json()["count"]
        assert counted == ended + OPEN_RUNS, counted
        rows.append(["time to count all of them, in ms", f"{1000 * (time.monotonic() - began):,.0f}", "", ""])
    return rows
