#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Measures the memory and the speed of `quorate snapshot save` on a large store. Exits with 1 above 64 MiB.

Needs about four times the snapshot's size as free space in TMPDIR. QUORATE_BUILD selects the build.
"""
import argparse
import http.client
import os
import shutil
import subprocess
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "scenarios"))
from cluster import BUILD, Cluster, Node  # noqa: E402

MIB = 1 << 20
MEMORY_MAX = 64 * MIB


def fill(node: Node, mib: int) -> None:
    """Stores incompressible values, and keeps the history small so that the snapshot has about this size."""
    node.ok("PUT", "/history", {"bytes_max": MIB})
    for number in range(mib):
        node.ok("PUT", f"/kv/value-{number}?timeout_ms=60000", os.urandom(MIB))


def plain_download_seconds(node: Node, path: Path) -> float:
    """The baseline: the same bytes into a synced file, without verification."""
    start = time.monotonic()
    connection: http.client.HTTPConnection = node.connect()
    connection.request("GET", "/snapshot")
    with path.open("wb") as file:
        shutil.copyfileobj(connection.getresponse(), file, MIB)
        file.flush()
        os.fsync(file.fileno())
    seconds = time.monotonic() - start
    connection.close()
    path.unlink()
    return seconds


def measure(cluster: Cluster, *arguments: str) -> tuple[float, int]:
    """Returns the seconds and the peak resident bytes. Linux counts the forked interpreter's memory too,
    so the peak is an upper bound."""
    start = time.monotonic()
    process = subprocess.Popen([BUILD / "runtime/quorate", *arguments], cwd=cluster.path,
                               stdout=subprocess.DEVNULL, env=os.environ | cluster.client_environment())
    _, status, usage = os.wait4(process.pid, 0)
    process.returncode = os.waitstatus_to_exitcode(status)
    if process.returncode != 0:
        sys.exit(f"quorate {' '.join(arguments)} failed")
    return time.monotonic() - start, usage.ru_maxrss * 1024


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--mib", type=int, default=2048, help="size of the stored values (default: 2048)")
    mib = parser.parse_args().mib
    with Cluster(size=1, product_timeouts=True) as cluster:
        [node] = cluster.start()
        fill(node, mib)
        baseline = plain_download_seconds(node, cluster.path / "baseline")
        results = {action: measure(cluster, "snapshot", action, "backup") for action in ("save", "verify")}
        size = (cluster.path / "backup").stat().st_size
    print("| command | snapshot, MiB | MiB/s | time / plain download | peak memory, MiB |")
    print("|---|---|---|---|---|")
    for action, (seconds, peak) in results.items():
        print(f"| `snapshot {action}` | {size // MIB} | {size / MIB / seconds:.0f} "
              f"| {seconds / baseline:.2f} | {peak / MIB:.0f} |")
    return 0 if all(peak <= MEMORY_MAX for _, peak in results.values()) else 1


if __name__ == "__main__":
    sys.exit(main())
