#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Measures what a client without credentials costs a node and its other clients.

A single node runs on loopback with access control on. A user puts and reads through both ports at a steady
rate, in quiet phases and in loaded ones, which alternate. In a loaded phase, another process without
credentials runs all the floods below at once. It has the lowest priority, because it would normally run on
another machine. The exit status is 1 if the node grows by more than 64 MiB, or a p99 more than doubles.
"""
import argparse
import collections
import contextlib
import itertools
import multiprocessing
import os
import resource
import socket
import ssl
import struct
import sys
import threading
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "scenarios"))
import grpc_client  # noqa: E402
from cluster import Cluster, Node  # noqa: E402
from etcd_json import Gateway  # noqa: E402
from grpc_client import Channel, encode, header_block, prefixed  # noqa: E402

GROWTH_MIB_MAX = 64
P99_RATIO_MAX = 2
PASSWORD = "benchmark-password"
PAUSE_SECONDS = 0.002
LARGE_JSON = b'{"compare":[' + b",".join([b"{}"] * 1_000_000) + b"]}"


def frame(kind: int, flags: int, stream: int, payload: bytes) -> bytes:
    return len(payload).to_bytes(3, "big") + struct.pack(">BBI", kind, flags, stream) + payload


def call_frames(stream: int, path: str, body: bytes, last: bool) -> bytes:
    headers = {":method": "POST", ":scheme": "http", ":path": path, "content-type": "application/grpc"}
    frames = [frame(grpc_client.HEADERS, grpc_client.END_HEADERS, stream, header_block(headers))]
    frames += [frame(grpc_client.DATA, 0, stream, body[at:at + 16384]) for at in range(0, len(body), 16384)]
    return b"".join(frames) + (frame(grpc_client.DATA, grpc_client.END_STREAM, stream, b"") if last else b"")


def post(path: str, body: bytes, length: int | None = None) -> bytes:
    head = f"POST {path} HTTP/1.1\r\nHost: localhost\r\nContent-Length: {length or len(body)}\r\n\r\n"
    return head.encode() + body


class Floods:
    """Each flood is a method that is repeated on a thread of its own."""

    def __init__(self, node: Node, connections: int) -> None:
        self.node = node
        self.ports = node.etcd_port, node.http_port
        self.context = node.cluster.tls_context(None) if node.cluster.tls else None
        self.held = collections.defaultdict(collections.deque)
        self.connections = connections
        self.logins = itertools.count()
        # The windows of the responses are 0.
        self.preface = grpc_client.PREFACE + frame(grpc_client.SETTINGS, 0, 0, struct.pack(">HI", 4, 0))

    def connect(self, port: int) -> socket.socket:
        plain = socket.create_connection(("127.0.0.1", port), 2)
        return self.context.wrap_socket(plain, server_hostname="127.0.0.1") if self.context else plain

    def hold(self, kind: Any, connection: socket.socket, count: int) -> socket.socket:
        """Keeps the newest connections of a kind open, and slows down once there are enough."""
        held = self.held[kind]
        held.append(connection)
        if len(held) > count:
            held.popleft().close()
            time.sleep(0.02)
        return connection

    def exchange(self, port: int, request: bytes) -> None:
        with self.connect(port) as connection:
            connection.sendall(request)
            connection.recv(4096)

    def held_connections(self) -> None:
        for port in self.ports:
            self.hold(("silent", port), socket.create_connection(("127.0.0.1", port), 2), self.connections)

    def unfinished_requests(self) -> None:
        for port, path in zip(self.ports, ("/v3/kv/put", "/txn")):
            connection = self.hold(("unfinished", port), self.connect(port), self.connections // 8)
            connection.sendall(post(path, b'{"key":"' + b"A" * 100_000, 1_000_000))

    def large_json(self) -> None:
        for port, path in zip(self.ports, ("/v3/kv/txn", "/txn")):
            with contextlib.suppress(OSError):
                self.exchange(port, post(path, LARGE_JSON))

    def queued_watch_requests(self) -> None:
        body = prefixed({1: {1: b"k"}}) * 4000 + prefixed({1: {1: b"k" * 4096, 2: b"l" * 4096}}) * 20
        calls = [call_frames(stream, "/etcdserverpb.Watch/Watch", body, False) for stream in range(1, 32, 2)]
        self.hold("watch", self.connect(self.node.etcd_port), 100).sendall(self.preface + b"".join(calls))

    def oversized_transactions(self) -> None:
        body = prefixed(encode({1: b""}) * 100_000 + encode({2: {2: {1: b"a"}}}))
        calls = [call_frames(stream, "/etcdserverpb.KV/Txn", body, True) for stream in range(1, 16, 2)]
        self.hold("txn", self.connect(self.node.etcd_port), 20).sendall(self.preface + b"".join(calls))

    def resets_and_pings(self) -> None:
        rounds = [call_frames(stream, "/etcdserverpb.KV/Range", b"", False)
                  + frame(grpc_client.RST_STREAM, 0, stream, struct.pack(">I", 8))
                  + frame(grpc_client.PING, 0, 0, bytes(8)) for stream in range(1, 10_000, 2)]
        self.hold("resets", self.connect(self.node.etcd_port), 20).sendall(self.preface + b"".join(rounds))

    def wrong_logins(self) -> None:
        login = b'{"name":"nobody%d","password":"wrong-password"}' % next(self.logins)
        self.exchange(self.node.etcd_port, post("/v3/auth/authenticate", login))
        basic = b"GET /kv/a HTTP/1.1\r\nHost: localhost\r\nAuthorization: Basic bm9ib2R5OndyaW5n\r\n\r\n"
        self.exchange(self.node.http_port, basic)

    def run(self, names: list[str]) -> None:
        """Runs until the process is ended."""
        os.nice(19)
        for name in names:
            threading.Thread(target=repeat, args=(getattr(self, name),)).start()


FLOODS = ["held_connections", "unfinished_requests", "large_json", "queued_watch_requests",
          "oversized_transactions", "resets_and_pings", "wrong_logins"]


def repeat(flood: Callable[[], None]) -> None:
    while True:
        with contextlib.suppress(OSError, ssl.SSLError):
            flood()
        time.sleep(0.001)


def resident_mib(process: int) -> float:
    """Includes the children, because a node runs below a supervisor."""
    status = Path(f"/proc/{process}/status").read_text()
    own = next(int(line.split()[1]) for line in status.splitlines() if line.startswith("VmRSS:")) / 1024
    children = Path(f"/proc/{process}/task/{process}/children").read_text().split()
    return own + sum(resident_mib(int(child)) for child in children)


def enable_access_control(node: Node) -> str:
    """Returns a token of the user whose requests are measured."""
    with Gateway(node) as etcd:
        etcd("auth/user/add", name="root", password=PASSWORD)
        etcd("auth/role/add", name="root")
        etcd("auth/user/grant", user="root", role="root")
        etcd("auth/enable")
        return etcd("auth/authenticate", name="root", password=PASSWORD)["token"]


class User:
    """The client with credentials. A request that fails ends the benchmark."""

    def __init__(self, node: Node, token: str) -> None:
        self.node = node
        self.channel = Channel(node, None)
        self.connection = node.connect(None)
        self.peak_mib = 0.0
        pair = {1: b"key", 2: bytes(256)}
        self.requests = {
            "etcd put": lambda: self.channel.call("/etcdserverpb.KV/Put", pair, {"token": token}),
            "etcd get": lambda: self.channel.call("/etcdserverpb.KV/Range", {1: b"key"}, {"token": token}),
            "HTTP put": lambda: self.http("PUT", bytes(256), token),
            "HTTP get": lambda: self.http("GET", None, token)}

    def http(self, method: str, body: bytes | None, token: str) -> None:
        self.connection.request(method, "/kv/key", body, {"Authorization": "Bearer " + token})
        response = self.connection.getresponse()
        text = response.read()
        assert response.status == 200, text

    def run(self, seconds: float, latencies: dict[str, list[float]]) -> None:
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            for name, request in self.requests.items():
                began = time.monotonic()
                request()
                latencies[name].append(time.monotonic() - began)
                time.sleep(PAUSE_SECONDS)
            self.peak_mib = max(self.peak_mib, resident_mib(self.node.process.pid))


def percentile_ms(latencies: list[float], share: float) -> float:
    return 1000 * sorted(latencies)[int(share * len(latencies))]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--smoke", action="store_true", help="run briefly and ignore the bounds")
    parser.add_argument("--seconds", type=float, default=15, help="the length of a phase")
    parser.add_argument("--rounds", type=int, default=3, help="the number of loaded phases")
    parser.add_argument("--tls", action="store_true", help="use TLS on both ports")
    parser.add_argument("--only", choices=FLOODS, action="append", help="run only this flood")
    arguments = parser.parse_args()
    seconds, rounds = (1, 1) if arguments.smoke else (arguments.seconds, arguments.rounds)
    files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
    connections = min(100 if arguments.smoke else 5000, files // 4)

    quiet, loaded = collections.defaultdict(list), collections.defaultdict(list)
    with Cluster(1, tls=arguments.tls, etcd=True, settings='access = "open"',
                 product_timeouts=True) as cluster:
        node, = cluster.start()
        user = User(node, enable_access_control(node))
        user.run(seconds, quiet)
        before_mib = resident_mib(node.process.pid)
        user.peak_mib = before_mib
        for _ in range(rounds):
            floods = multiprocessing.get_context("fork").Process(
                target=Floods(node, connections).run, args=(arguments.only or FLOODS,))
            floods.start()
            try:
                user.run(seconds, loaded)
                assert floods.is_alive(), "the floods have ended early"
            finally:
                floods.kill()
                floods.join()
            # The node is still closing connections.
            user.run(seconds / 10, collections.defaultdict(list))
            user.run(seconds, quiet)

    growth_mib = user.peak_mib - before_mib
    within_bounds = growth_mib <= GROWTH_MIB_MAX
    print("| request | quiet p50, ms | loaded p50 | quiet p99 | loaded p99 | ratio of p99 |")
    print("|---|--:|--:|--:|--:|--:|")
    for name in user.requests:
        figures = [percentile_ms(phase[name], share) for share in (0.5, 0.99) for phase in (quiet, loaded)]
        figures.append(figures[3] / figures[2])
        within_bounds &= figures[4] <= P99_RATIO_MAX
        print(f"| {name} | " + " | ".join(f"{figure:.2f}" for figure in figures) + " |")
    print(f"\nThe node grew from {before_mib:.0f} MiB by {growth_mib:.0f} MiB at its peak.",
          f"The goals are at most {GROWTH_MIB_MAX} MiB, and a ratio of at most {P99_RATIO_MAX}.")
    return 0 if within_bounds or arguments.smoke else 1


if __name__ == "__main__":
    sys.exit(main())
