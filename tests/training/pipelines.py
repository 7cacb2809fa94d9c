# SPDX-License-Identifier: BSD-3-Clause
"""Connections that send many requests at once. Otherwise Python is too slow for a node to form batches."""
import json
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any

from cluster import Node
from grpc_client import Channel, Message

Fields = dict[int, Any]


class WrongAnswer(Exception):
    pass


def expect(what: str, found: object, expected: object) -> None:
    if found != expected:
        raise WrongAnswer(f"{what}: expected {expected!r:.300}, but got {found!r:.300}")


@dataclass
class Request:
    method: str
    path: str
    body: bytes | dict[str, Any] = b""

    def encode(self) -> bytes:
        body = self.body if isinstance(self.body, bytes) else json.dumps(self.body).encode()
        head = f"{self.method} {self.path} HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: {len(body)}\r\n\r\n"
        return head.encode() + body


class HttpPipeline:
    def __init__(self, node: Node) -> None:
        self.connection = node.connect()
        self.connection.connect()
        self.input = self.connection.sock.makefile("rb")

    def close(self) -> None:
        self.input.close()
        self.connection.close()

    def send(self, requests: Iterable[Request]) -> list[bytes]:
        """Returns the bodies of the responses, which must all have status 200."""
        requests = list(requests)
        self.connection.sock.sendall(b"".join(request.encode() for request in requests))
        return [self.read_body(request) for request in requests]

    def send_json(self, requests: Iterable[Request]) -> list[Any]:
        return [json.loads(body) for body in self.send(requests)]

    def read_body(self, request: Request) -> bytes:
        status = self.input.readline()
        length = 0
        while line := self.input.readline().strip():
            if line[:15].lower() == b"content-length:":
                length = int(line[15:])
        body: bytes = self.input.read(length)
        if not status.startswith(b"HTTP/1.1 200"):
            raise WrongAnswer(f"{request.method} {request.path}: {status.strip()!r} {body!r:.300}")
        return body


class SkippedHeaders:
    """Decoding headers would take most of a client's time. A call that fails has no message."""

    def decode(self, _block: bytes) -> dict[str, str]:
        return {"content-type": "application/grpc"}

    def close(self) -> None:
        pass


class GrpcPipeline(Channel):
    """Holds its frames back until it has to wait for the node."""

    def __init__(self, node: Node) -> None:
        self.unsent = bytearray()
        super().__init__(node)
        self.decoder.close()
        self.decoder = SkippedHeaders()

    def send_frame(self, kind: int, flags: int, stream: int, payload: bytes) -> None:
        self.unsent += len(payload).to_bytes(3, "big") + bytes([kind, flags]) + stream.to_bytes(4, "big")
        self.unsent += payload

    def read_frame(self) -> None:
        if self.unsent:
            self.socket.sendall(self.unsent)
            self.unsent.clear()
        super().read_frame()

    def send(self, method: str, requests: Iterable[Fields]) -> list[Message]:
        """Calls a method of etcd's KV service."""
        path = "/etcdserverpb.KV/" + method
        streams = [self.open(path).send(request, last=True) for request in requests]
        for stream in streams:
            while not stream.ended:
                self.read_frame()
            expect("the number of responses to " + path, len(stream.messages), 1)
        return [stream.receive() for stream in streams]
