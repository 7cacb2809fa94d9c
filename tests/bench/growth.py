#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Measures how the cost of key-value requests grows with the size of the data, on a single node.

Each load runs on a fresh node at a size and at ten times that size. Its cost is the node's CPU time; a read
is repeated, and the cheapest counts. The pair with the median ratio is reported. The exit status is 1 if a
cost grows more than 12 times, or if 300 stalled watchers take 32 MiB or more.
"""
import argparse
import contextlib
import json
import os
import socket
import sys
import time
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "scenarios"))
from cluster import TIMEOUT_SECONDS, Cluster, wait_until  # noqa: E402

GROWTH_MAX = 12
WATCHERS = 300
WATCHERS_MIB_MAX = 32
PIPELINED = 32
PUTS_PER_TXN = 125


class Server:
    """A single node, with the means to load and measure it."""

    def __init__(self, cluster: Any) -> None:
        self.cluster = cluster
        self.node, = cluster.start()

    def call(self, method: str, path: str, body: Any = None) -> Any:
        separator = "&" if "?" in path else "?"
        return self.node.ok(method, f"{path}{separator}timeout_ms=60000", body)

    def connect(self) -> socket.socket:
        return socket.create_connection(("127.0.0.1", self.node.http_port), TIMEOUT_SECONDS)

    def pipeline(self, requests: Iterable[tuple[str, str]]) -> None:
        """Sends pairs of a request line and a body on one connection. All must succeed."""
        texts = [f"{line}?timeout_ms=60000 HTTP/1.1\r\nHost: localhost\r\n"
                 f"Content-Length: {len(body)}\r\n\r\n{body}" for line, body in requests]
        with self.connect() as connection, connection.makefile("rb") as responses:
            for first in range(0, len(texts), PIPELINED):
                group = texts[first:first + PIPELINED]
                connection.sendall("".join(group).encode())
                for _ in group:
                    status = responses.readline()
                    length = 0
                    while (line := responses.readline().lower()).strip():
                        if line.startswith(b"content-length:"):
                            length = int(line.split(b":")[1])
                    body = responses.read(length)
                    assert status.split()[1] == b"200", body

    def put_keys(self, prefix: str, numbers: range) -> None:
        puts = [{"put": {"key": f"{prefix}{number:08}", "value": os.urandom(16).hex()}} for number in numbers]
        self.pipeline(("POST /txn", json.dumps({"success": puts[first:first + PUTS_PER_TXN]}))
                      for first in range(0, len(puts), PUTS_PER_TXN))

    def put_versions(self, key: str, count: int) -> None:
        self.pipeline((f"PUT /kv/{key}", os.urandom(16).hex()) for _ in range(count))

    def delete(self, **selection: str) -> None:
        self.call("POST", "/txn", {"success": [{"delete": selection}]})

    def compact(self) -> None:
        revision = self.call("PUT", "/kv/last", "").json()["revision"]
        self.call("POST", "/compact", {"revision": revision})
        while self.call("GET", "/history").json()["erased"] < revision:
            time.sleep(0.02)

    def cpu_seconds(self) -> float:
        tasks = Path(f"/proc/{self.node.process.pid}/task").iterdir()
        return sum(int((task / "schedstat").read_text().split()[0]) for task in tasks) / 1e9

    def cost(self, work: Callable[[], object], runs: int = 1) -> float:
        """Returns the least CPU time of several runs, in seconds."""
        costs = []
        for _ in range(runs):
            before = self.cpu_seconds()
            work()
            costs.append(self.cpu_seconds() - before)
        return min(costs)

    def wait_until_idle(self) -> None:
        wait_until("an idle node", lambda: self.cost(lambda: time.sleep(0.3)) < 0.03)

    def peak_mib(self) -> float:
        lines = Path(f"/proc/{self.node.process.pid}/status").read_text().splitlines()
        return next(int(line.split()[1]) for line in lines if line.startswith("VmHWM")) / 1024


@contextlib.contextmanager
def fresh_server() -> Iterator[Server]:
    with Cluster(size=1, tls=False, product_timeouts=True) as cluster:
        yield Server(cluster)


def repeated(server: Server, work: Callable[[], object]) -> float:
    """The cost of repeatable work. Ten calls make a run, since the kernel updates CPU times lazily."""
    return server.cost(lambda: [work() for _ in range(10)], runs=3) / 10


def old_revision(server: Server, size: int) -> float:
    """first of N versions of a key"""
    server.put_versions("hot", size)
    return repeated(server, lambda: server.call("GET", "/kv/hot?revision=2"))


def old_revision_of_late_key(server: Server, size: int) -> float:
    """first version, N/2 other writes, N/2 versions"""
    server.put_versions("late", 1)
    server.put_versions("other", size // 2)
    server.put_versions("late", size // 2)
    return repeated(server, lambda: server.call("GET", "/kv/late?revision=2"))


def old_range(server: Server, size: int) -> float:
    """old revision of 500 keys with N versions in all"""
    for _ in range(size // 500):
        server.put_keys("k", range(500))
    return repeated(server, lambda: server.call("GET", "/kv?prefix=k&revision=5"))


def consume_queue(server: Server, jobs: int) -> None:
    server.call("PUT", "/kv/qz", "the remaining job")
    for first in range(0, jobs, 500):
        server.put_keys("q", range(first, first + 500))
        server.delete(**{"from": f"q{first:08}", "to": "qz"})


def queue_head(server: Server, size: int) -> float:
    """head of a working queue after N jobs"""
    consume_queue(server, size)
    numbers = iter(range(size, 2 * size))

    def take_job() -> None:
        key = f"q{next(numbers):08}"
        server.call("PUT", f"/kv/{key}", "")
        assert server.call("GET", "/kv?prefix=q&limit=1").json()["entries"][0]["key"] == key
        server.call("DELETE", f"/kv/{key}")

    return repeated(server, take_job)


def compacted_queue_head(server: Server, size: int) -> float:
    """head of a queue after N jobs and compaction"""
    consume_queue(server, size)
    server.compact()
    return repeated(server, lambda: server.call("GET", "/kv?prefix=q&limit=1"))


def prefix_delete(server: Server, size: int) -> float:
    """prefix delete of N keys"""
    server.put_keys("k", range(size))
    server.wait_until_idle()
    return server.cost(lambda: server.delete(prefix="k"))


def command_line_delete(server: Server, size: int) -> float:
    """`quorate del --prefix` of 2 N keys"""
    server.put_keys("k", range(2 * size))
    server.wait_until_idle()
    command = ["--timeout=60000", "del", "--prefix", "k"]
    cost = server.cost(lambda: server.cluster.cli(*command).check_returncode())
    assert server.call("GET", "/history").json()["keys"] == 0
    return cost


def compaction(server: Server, size: int) -> float:
    """compaction of N puts and N deletes"""
    consume_queue(server, size)
    server.wait_until_idle()
    return server.cost(server.compact)


def oversized_txn(server: Server, size: int) -> float:
    """rejecting a transaction of N operations"""
    body = json.dumps({"success": [{"txn": {}}] * size})

    def send() -> None:
        assert server.node.request("POST", "/txn", body).status == 413

    return repeated(server, send)


LOADS = [old_revision, old_revision_of_late_key, old_range, queue_head, compacted_queue_head, prefix_delete,
         command_line_delete, compaction, oversized_txn]


def cost_at(load: Callable[[Server, int], float], size: int) -> float:
    with fresh_server() as server:
        return max(load(server, size), 1e-6)


def peak_growth_mib(target: str, watchers: int) -> float:
    """Returns the rise in peak memory when two values of 1 MB are written and no watcher reads."""
    with fresh_server() as server, contextlib.ExitStack() as sockets:
        before = server.peak_mib()
        for _ in range(watchers):
            watcher = sockets.enter_context(socket.socket())
            # Small segments and a small window keep the kernel from buffering the whole value.
            watcher.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 1024)
            watcher.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 2048)
            watcher.settimeout(TIMEOUT_SECONDS)
            watcher.connect(("127.0.0.1", server.node.http_port))
            watcher.sendall(f"GET {target} HTTP/1.1\r\nHost: localhost\r\n\r\n".encode())
            assert watcher.recv(12) == b"HTTP/1.1 200"
        for _ in range(2):
            if target.startswith("/log"):
                server.call("POST", "/append_log", {"key": "large", "value": os.urandom(500_000).hex()})
            else:
                server.call("PUT", "/kv/large", os.urandom(1_000_000))
        server.wait_until_idle()
        return server.peak_mib() - before


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--smoke", action="store_true", help="use tiny sizes and ignore the bounds")
    parser.add_argument("--size", type=int, default=10_000, help="the smaller N: 500, 1,000, ... 10,000")
    parser.add_argument("--runs", type=int, help="pairs of measurements per load; default: 3")
    parser.add_argument("--only", metavar="NAME", choices=[load.__name__ for load in LOADS] + ["watchers"])
    arguments = parser.parse_args()
    sizes = [500, 1_000] if arguments.smoke else [arguments.size, 10 * arguments.size]
    runs = arguments.runs or (1 if arguments.smoke else 3)
    within_bounds = True

    print(f"| load | CPU ms, N = {sizes[0]:,} | N = {sizes[1]:,} | ratio |\n|---|--:|--:|--:|")
    for load in LOADS:
        if arguments.only not in (None, load.__name__):
            continue
        pairs = [[cost_at(load, size) for size in sizes] for _ in range(runs)]
        small, large = sorted(pairs, key=lambda pair: pair[1] / pair[0])[len(pairs) // 2]
        within_bounds &= large <= GROWTH_MAX * small
        print(f"| {load.__doc__} | {1000 * small:.2f} | {1000 * large:.2f} | {large / small:.1f} |")

    if arguments.only in (None, "watchers"):
        watchers = 10 if arguments.smoke else WATCHERS
        print(f"\n| stream | peak MiB added, no watcher | {watchers} stalled | difference |")
        print("|---|--:|--:|--:|")
        for target in "/watch?key=large", "/watch?from=2&previous=true", "/log/watch":
            alone, watched = peak_growth_mib(target, 0), peak_growth_mib(target, watchers)
            within_bounds &= watched - alone < WATCHERS_MIB_MAX
            print(f"| `{target}` | {alone:.0f} | {watched:.0f} | {watched - alone:.0f} |")
    return 0 if within_bounds or arguments.smoke else 1


if __name__ == "__main__":
    sys.exit(main())
