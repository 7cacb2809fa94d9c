#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Measures `quorate backup`: how long writes pause with 96 shards, and the client's memory for 2 GiB.

Exits with 1 above 100 ms or 64 MiB, or if a write fails. Needs about 12 GiB in TMPDIR.
"""
import argparse
import contextlib
import http.client
import json
import os
import random
import shutil
import statistics
import sys
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple

from backup import measure
from tables import Report, progress

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "scenarios"))
from backup_rig import MIB, WAIT, S3Server, create_keyspace  # noqa: E402
from cluster import Cluster, Node  # noqa: E402


class Write(NamedTuple):
    began: float
    ended: float
    succeeded: bool


def write_until(stopped: threading.Event, node: Node, scope: str) -> list[Write]:
    """Writes with the default timeout and without retries, 2 ms after each response."""
    writes = []
    with contextlib.closing(node.connect()) as connection:
        while not stopped.wait(0.002):
            began = time.monotonic()
            try:
                connection.request("PUT", f"{scope}/kv/key-{random.randrange(10_000)}", b"v" * 100)
                response = connection.getresponse()
                response.read()
                succeeded = response.status == 200
            except (OSError, http.client.HTTPException):
                connection.close()
                succeeded = False
            writes.append(Write(began, time.monotonic(), succeeded))
    return writes


def slowest_ms(writes: list[Write], began: float, ended: float) -> float:
    return 1000 * max((one.ended - one.began for one in writes if one.ended >= began and one.began <= ended),
                      default=0)


def measure_pause(report: Report, options: argparse.Namespace) -> None:
    quiet, busy, held = [], [], []
    stopped = threading.Event()
    with Cluster(product_timeouts=True) as cluster, ThreadPoolExecutor(4) as pool:
        nodes = cluster.start()
        create_keyspace(nodes[0], "data", shards=options.shards, replicas=3)
        tasks = [pool.submit(write_until, stopped, node, "/keyspaces/data") for node in nodes]
        tasks.append(pool.submit(write_until, stopped, nodes[0], ""))
        try:
            time.sleep(0.2 if options.smoke else 5)
            for _ in range(options.backups):
                began = time.monotonic()
                result = cluster.cli("--json", "backup", "create", "backups",
                                     f"--endpoints={nodes[0].address}")
                ended = time.monotonic()
                if result.returncode != 0:
                    sys.exit(result.stderr.decode())
                held.append(json.loads(result.stdout)["paused_ms"])
                busy.append((began, ended))
                time.sleep(0.5 + ended - began)
                quiet.append((ended + 0.5, time.monotonic()))
        finally:
            stopped.set()
        writes = [one for task in tasks for one in task.result()]
    during = [slowest_ms(writes, *span) for span in busy]
    limit = None if options.smoke else 100
    report.table("backup-pause", [f"{options.backups} backups of {options.shards} shards", "figure"], [
        ["longest pause, from the first hold to the last release, ms",
         report.goal(max(held), None, limit, 0)],
        ["slowest write during any backup, ms", report.goal(max(during), None, limit, 0)],
        ["slowest write during the median backup, ms", f"{statistics.median(during):.0f}"],
        ["slowest write between backups, ms", f"{max(slowest_ms(writes, *span) for span in quiet):.0f}"],
        [f"failed writes of {len(writes):,}",
         report.goal(sum(not one.succeeded for one in writes), None, 0, 0)]])


def fill_keyspace(node: Node, mib: int) -> None:
    create_keyspace(node, "data", shards=8)
    with contextlib.closing(node.connect()) as connection:
        for number in range(mib):
            connection.request("PUT", f"/keyspaces/data/kv/value-{number}{WAIT}", os.urandom(MIB))
            response = connection.getresponse()
            body = response.read()
            assert response.status == 200, body


def measure_memory(report: Report, options: argparse.Namespace) -> None:
    rows = []
    with Cluster(1, product_timeouts=True) as cluster:
        def run(label: str, action: str, target: str) -> None:
            seconds, peak = measure(cluster, "--timeout=60s", "backup", action, target, "--key-file=key")
            size = json.loads(cluster.cli("--json", "backup", "list", target).stdout)["backups"][0]["bytes"]
            rows.append([f"`{action}`, {label}", f"{size // MIB:,}", f"{size / MIB / seconds:.0f}",
                         report.goal(peak / MIB, None, None if options.smoke else 64, 0)])

        [node] = cluster.start()
        progress(f"storing {options.mib} MiB")
        fill_keyspace(node, options.mib)
        cluster.cli("backup", "key", "key").check_returncode()
        try:
            store = S3Server(cluster)
            os.environ.update(store.environment)
            run("local S3 server", "create", "s3://bucket")
            run("local S3 server", "verify", "s3://bucket")
            shutil.rmtree(store.bucket)
        except unittest.SkipTest as reason:
            print(f"SKIPPED: backups to S3: {reason}")
        run("directory", "create", "backups")
        run("directory", "verify", "backups")
        node.wipe().start("--restore=backups", "--backup-key-file=key").wait_until_ready()
        run("directory", "restore", "backups")
    report.table("backup-memory", ["encrypted backup", "MiB", "MiB/s", "peak memory, MiB"], rows)


def main() -> int:
    parts = {"pause": measure_pause, "memory": measure_memory}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", choices=list(parts))
    parser.add_argument("--shards", type=int, default=96)
    parser.add_argument("--backups", type=int, default=10)
    parser.add_argument("--mib", type=int, default=2048)
    parser.add_argument("--smoke", action="store_true", help="use small sizes, and check only for failures")
    parser.add_argument("--output", type=Path, default=Path("build/bench"))
    parser.add_argument("--update-docs", action="store_true",
                        help="rewrite the tables of docs/reference/benchmarks.md")
    if parser.parse_args().smoke:
        parser.set_defaults(shards=6, backups=2, mib=16)
    options = parser.parse_args()
    report = Report(options.output, options.update_docs)
    # Memory comes first, since a child's peak counts from the size of this process.
    for name in sorted(parts):
        if options.only in (None, name):
            parts[name](report, options)
    return 1 if report.missed else 0


if __name__ == "__main__":
    sys.exit(main())
