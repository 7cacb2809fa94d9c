# SPDX-License-Identifier: BSD-3-Clause
"""Puts the nodes of a cluster far apart, with a proxy on loopback that delays the bytes between them.

The proxy ends TCP on both sides, so there is no loss, no bandwidth limit and no slow start.
"""
import collections
import contextlib
import itertools
import math
import os
import select
import socket
import threading
import time
from pathlib import Path


def round_trips(milliseconds):
    """Returns the distance function for round trips in the order n1-n2, n1-n3, ..., n2-n3, ..."""
    size = round(0.5 + math.sqrt(0.25 + 2 * len(milliseconds)))
    pairs = list(itertools.combinations([f"n{number + 1}" for number in range(size)], 2))
    if len(pairs) != len(milliseconds):
        raise ValueError("give one round trip for each pair of nodes")
    by_pair = dict(zip(map(frozenset, pairs), milliseconds))
    return lambda one, other: by_pair.get(frozenset((one, other)), 0)


class Direction:
    """The bytes on their way from one socket to another. An empty chunk is the end of the stream."""

    def __init__(self, target, ends, delay, opens_at):
        self.target = target
        self.ends = ends
        self.delay = delay
        self.opens_at = opens_at
        self.chunks = collections.deque()
        self.reading = True

    def receive(self, source):
        try:
            data = source.recv(1 << 17)
        except OSError:
            data = b""
        self.reading = bool(data)
        self.chunks.append((max(time.monotonic(), self.opens_at) + self.delay, data))

    def deliver(self, now):
        """Sends the chunks that are due. Returns False at the end of the stream."""
        while self.chunks and self.chunks[0][0] <= now:
            due, data = self.chunks.popleft()
            if not data:
                return False
            try:
                rest = data[self.target.send(data):]
            except BlockingIOError:
                rest = data
            except OSError:
                continue  # The other direction reports that the target has gone.
            if rest:
                self.chunks.appendleft((now + 0.002, rest))
        return True


class DelayedLinks:
    """`distance(dialler, listener)` gives a round trip in ms. Both are names; a client's is None."""

    def __init__(self, cluster, distance):
        self.cluster = cluster
        self.distance = distance
        self.broken = set()  # of frozensets of two names, whose connections are closed
        self.listeners = {}
        self.directions = {}  # by source
        self.running = True
        for node in cluster.nodes:
            self.add(node)
        self.thread = threading.Thread(target=self.run)
        self.thread.start()
        cluster.callback(self.close)

    def add(self, node):
        """Takes over the node's peer address. Call it before the node starts."""
        node.listen_port = self.cluster.reserve_port()
        node.settings["listen"] = f"127.0.0.1:{node.listen_port}"
        self.listeners = self.listeners | {socket.create_server(("127.0.0.1", node.peer_port)): node}
        return node

    def close(self):
        self.running = False
        self.thread.join()
        for one in [*self.listeners, *self.directions]:
            one.close()

    def dialler(self, connection):
        """Returns the name of the node whose process has the other end of the connection."""
        ports = [f"{connection.getpeername()[1]:04X}", f"{connection.getsockname()[1]:04X}"]
        rows = map(str.split, Path("/proc/net/tcp").read_text().splitlines()[1:])
        inodes = {f"socket:[{row[9]}]" for row in rows if [row[1][-4:], row[2][-4:]] == ports}
        for node in self.cluster.nodes:
            folder = f"/proc/{node.process.pid}/fd" if node.process else None
            with contextlib.suppress(OSError):
                for descriptor in os.listdir(folder) if folder else []:
                    with contextlib.suppress(OSError):
                        if os.readlink(f"{folder}/{descriptor}") in inodes:
                            return node.name
        return None

    def accept(self, listener):
        node = self.listeners[listener]
        near, _ = listener.accept()
        try:
            dialler = self.dialler(near)
            far = socket.create_connection(("127.0.0.1", node.listen_port), timeout=0.1)
        except OSError:
            near.close()
            return
        round_trip = self.distance(dialler, node.name) / 1000
        established = time.monotonic() + round_trip  # TCP's handshake
        for source, target in ((near, far), (far, near)):
            source.setblocking(False)
            source.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self.directions[source] = Direction(target, frozenset((dialler, node.name)), round_trip / 2,
                                                established)

    def run(self):
        while self.running:
            now = time.monotonic()
            for source, direction in list(self.directions.items()):
                is_broken = direction.ends in self.broken
                if source in self.directions and (is_broken or not direction.deliver(now)):
                    for end in (source, direction.target):
                        del self.directions[end]
                        end.close()
            wake = min((one.chunks[0][0] for one in self.directions.values() if one.chunks), default=math.inf)
            sources = [source for source, one in self.directions.items() if one.reading]
            timeout = min(max(wake - time.monotonic(), 0), 0.05)
            for ready in select.select([*self.listeners, *sources], [], [], timeout)[0]:
                if ready in self.listeners:
                    self.accept(ready)
                else:
                    self.directions[ready].receive(ready)
