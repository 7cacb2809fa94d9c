# SPDX-License-Identifier: BSD-3-Clause
"""The requests whose cost is counted. Each run sends the same ones."""
import contextlib
import json
import random
import socket
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from grpc_client import DATA, END_HEADERS, END_STREAM, HEADERS, Channel, Stream, header_block, prefixed

KEYS = 256
VALUE_BYTES = 100
BATCH = 64
KEYSPACE = "/keyspaces/cost"


class EtcdMethod(Channel):
    """A connection for one method. Like a gRPC library, it sends the headers once, then their indices."""

    def __init__(self, node: Any, method: str) -> None:
        super().__init__(node)
        self.cluster = node.cluster
        self.fields = {":path": f"/etcdserverpb.KV/{method}", ":authority": "node",
                       "content-type": "application/grpc", "te": "trailers"}
        self.ping()

    def next_headers(self) -> bytes:
        """See RFC 7541: 0x80 marks an index, 0x40 adds a field to the table, and the newest one is 62."""
        post_over_http = b"\x83\x86"
        if self.streams:
            return post_over_http + bytes(0x80 | 62 + age for age in reversed(range(len(self.fields))))
        return post_over_http + b"".join(b"\x40" + header_block({name: value})[1:]
                                         for name, value in self.fields.items())

    def call_together(self, requests: list[dict[int, Any]]) -> list[Any]:
        """Sends the requests in one TCP segment, and returns the responses. Raises GrpcError."""
        streams = []
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_CORK, 1)
        for request in requests:
            stream = Stream(self, 2 * len(self.streams) + 1)
            self.send_frame(HEADERS, END_HEADERS, stream.number, self.next_headers())
            self.send_frame(DATA, END_STREAM, stream.number, prefixed(request))
            self.streams[stream.number] = stream
            streams.append(stream)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_CORK, 0)
        self.cluster.await_response(self.socket)
        return [stream.receive() for stream in streams]


class Client(contextlib.ExitStack):
    """Each request's method returns when it has succeeded."""

    def __init__(self, node: Any) -> None:
        super().__init__()
        self.cluster = node.cluster
        self.puts = self.enter_context(EtcdMethod(node, "Put"))
        self.ranges = self.enter_context(EtcdMethod(node, "Range"))
        self.http = self.enter_context(contextlib.closing(node.connect()))
        self.http.connect()
        self.random = random.Random(1)
        self.requests = 0

    def next_key(self, keys: int = KEYS) -> str:
        self.requests += 1
        # An odd stride visits all keys, but not in their order.
        return f"k{self.requests * 101 % keys:05}"

    def put(self, count: int = 1) -> None:
        self.puts.call_together([{1: self.next_key(), 2: self.random.randbytes(VALUE_BYTES)}
                                 for _ in range(count)])

    def put_batch(self) -> None:
        self.put(BATCH)

    def get(self) -> None:
        response, = self.ranges.call_together([{1: self.next_key()}])
        if len(response.message(2).bytes(5)) != VALUE_BYTES:
            raise RuntimeError("a get did not return the value that was put")

    def deposit(self) -> None:
        command = {"account": self.next_key(16), "amount": 1}
        self.call_http("POST", "/actors/bank/Deposit", json.dumps(command).encode())

    def put_in_keyspace(self) -> None:
        self.call_http("PUT", f"{KEYSPACE}/kv/{self.next_key(16)}", self.random.randbytes(VALUE_BYTES))

    def call_http(self, method: str, path: str, body: bytes) -> None:
        # Otherwise the node may read the header and the body separately.
        self.http.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_CORK, 1)
        self.http.request(method, path, body)
        self.http.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_CORK, 0)
        self.cluster.await_response(self.http.sock)
        response = self.http.getresponse()
        content = response.read()
        if response.status != 200:
            raise RuntimeError(f"{method} {path} failed: {response.status} {content!r}")


@dataclass(frozen=True)
class Operation:
    name: str
    title: str
    send: Callable[[Client], None]
    rounds: int = 100
    round_ms: int = 1  # about as long as a round takes at full speed
    requests_per_round: int = 1
    writes: bool = True


OPERATIONS = [
    Operation("put", "lone put", Client.put),
    Operation("batch", f"put in a batch of {BATCH}", Client.put_batch, rounds=20, round_ms=5,
              requests_per_round=BATCH),
    Operation("get", "get", Client.get, writes=False),
    Operation("actor", "actor's command", Client.deposit),
    Operation("keyspace", "put in a keyspace", Client.put_in_keyspace),
]
