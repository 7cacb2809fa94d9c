# SPDX-License-Identifier: BSD-3-Clause
"""Clients of the key-value store, which compare each answer with their own copy of their keys."""
import contextlib
import json
import random
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator

from cluster import Node
from pipelines import GrpcPipeline, HttpPipeline, Request, expect

KEYS_PER_CLIENT = 7_000
SHORT_VALUES = range(8, 320)
LONG_VALUES = range(1_500, 11_000)
LONG_SHARE = 0.01
RANGE_KEYS_MAX = 25

Entries = dict[str, bytes]
# Waits for a number of events, and returns their keys and values.
EventReader = Callable[[int], Entries]


class KeyClient(ABC):
    """Owns the keys below `prefix`. Each step sends `depth` requests at once."""

    def __init__(self, prefix: str, depth: int) -> None:
        self.prefix = prefix
        self.depth = depth
        self.chance = random.Random(prefix)
        self.stored: Entries = {}
        self.versions: dict[str, int] = {}
        self.recent: list[str] = []

    @abstractmethod
    def close(self) -> None: ...

    @abstractmethod
    def put(self, entries: Entries) -> None: ...

    @abstractmethod
    def get(self, keys: list[str]) -> list[bytes]: ...

    @abstractmethod
    def delete(self, keys: list[str]) -> list[int]:
        """Returns how many keys each request has deleted."""

    @abstractmethod
    def swap(self, entries: Entries, versions: list[int]) -> list[bool]:
        """Writes each entry in a transaction, if its key has that version."""

    @abstractmethod
    def scan(self, prefix: str) -> list[bytes]:
        """Returns the first RANGE_KEYS_MAX values."""

    @abstractmethod
    def watch(self) -> contextlib.AbstractContextManager[EventReader]: ...

    def new_entries(self, long_share: float = LONG_SHARE) -> Entries:
        entries = {}
        for number in self.chance.sample(range(KEYS_PER_CLIENT), self.depth):
            size = self.chance.choice(LONG_VALUES if self.chance.random() < long_share else SHORT_VALUES)
            entries[f"{self.prefix}{number}"] = self.chance.randbytes(size // 2).hex().encode()
        return entries

    def record(self, entries: Entries) -> None:
        self.stored |= entries
        self.versions |= {key: self.versions.get(key, 0) + 1 for key in entries}
        self.recent = list(entries)

    def write(self, long_share: float = LONG_SHARE) -> None:
        entries = self.new_entries(long_share)
        self.put(entries)
        self.record(entries)

    def read(self) -> None:
        # Half of them are old, and so may no longer be in a cache.
        older = (f"{self.prefix}{self.chance.randrange(KEYS_PER_CLIENT)}" for _ in self.recent)
        keys = [old if old in self.stored and self.chance.random() < 0.5 else key
                for key, old in zip(self.recent, older)]
        expect("the values of " + self.prefix, self.get(keys), [self.stored[key] for key in keys])

    def transact(self) -> None:
        entries = self.new_entries()
        outcomes = [self.chance.random() < 0.8 for _ in entries]
        versions = [self.versions.get(key, 0) + (not succeeds) for key, succeeds in zip(entries, outcomes)]
        expect("the transactions of " + self.prefix, self.swap(entries, versions), outcomes)
        self.record({key: entries[key] for key, succeeds in zip(entries, outcomes) if succeeds})

    def erase(self) -> None:
        expect("the deletions of " + self.prefix, self.delete(self.recent), [1] * len(self.recent))
        for key in self.recent:
            del self.stored[key], self.versions[key]

    def read_range(self) -> None:
        prefix = f"{self.prefix}{self.chance.randrange(1, 70)}"
        keys = sorted(key for key in self.stored if key.startswith(prefix))[:RANGE_KEYS_MAX]
        expect("the range " + prefix, self.scan(prefix), [self.stored[key] for key in keys])

    def mixed(self) -> None:
        for _ in range(6):
            for _ in range(3):
                self.write()
            self.read()
        self.transact()
        self.erase()
        self.read_range()

    def long_values(self) -> None:
        for _ in range(4):
            self.write(long_share=0.9)
        self.read()

    def watched(self) -> None:
        with self.watch() as read_events:
            for _ in range(10):
                self.write()
                written = {key: self.stored[key] for key in self.recent}
                expect("the events of " + self.prefix, read_events(self.depth), written)


class HttpKeys(KeyClient):
    def __init__(self, node: Node, prefix: str, depth: int, root: str = "") -> None:
        """`root` is the path of a keyspace."""
        super().__init__(prefix, depth)
        self.node = node
        self.root = root
        self.http = HttpPipeline(node)

    def close(self) -> None:
        self.http.close()

    def put(self, entries: Entries) -> None:
        answers = self.http.send_json(Request("PUT", f"{self.root}/kv/{key}", value)
                                      for key, value in entries.items())
        expect("the versions of " + self.prefix, [answer["version"] for answer in answers],
               [self.versions.get(key, 0) + 1 for key in entries])

    def get(self, keys: list[str]) -> list[bytes]:
        return self.http.send(Request("GET", f"{self.root}/kv/{key}") for key in keys)

    def delete(self, keys: list[str]) -> list[int]:
        answers = self.http.send_json(Request("DELETE", f"{self.root}/kv/{key}") for key in keys)
        return [answer["deleted"] for answer in answers]

    def swap(self, entries: Entries, versions: list[int]) -> list[bool]:
        bodies = ({"compare": [{"key": key, "is": "=", "version": version}],
                   "success": [{"put": {"key": key, "value": value.decode()}}],
                   "failure": [{"get": {"key": key}}]}
                  for (key, value), version in zip(entries.items(), versions))
        answers = self.http.send_json(Request("POST", self.root + "/txn", body) for body in bodies)
        return [answer["succeeded"] for answer in answers]

    def scan(self, prefix: str) -> list[bytes]:
        page = self.node.ok("GET", f"{self.root}/kv?prefix={prefix}&limit={RANGE_KEYS_MAX}").json()
        return [entry["value"].encode() for entry in page["entries"]]

    @contextlib.contextmanager
    def watch(self) -> Iterator[EventReader]:
        def read_events(count: int) -> Entries:
            events = []
            while len(events) < count:
                line = stream.readline()
                expect("the watch of " + self.prefix, not line or line.startswith(b"event: error"), False)
                if line.startswith(b"data: "):
                    events += json.loads(line[6:])["events"]
            return {event["entry"]["key"]: event["entry"]["value"].encode() for event in events}

        revision = self.node.ok("GET", f"/kv?prefix={self.prefix}&limit=1").json()["revision"]
        with contextlib.closing(self.node.connect()) as connection:
            connection.request("GET", f"/watch?prefix={self.prefix}&from={revision + 1}")
            with connection.getresponse() as stream:
                yield read_events


def range_end(prefix: str) -> str:
    return prefix[:-1] + chr(ord(prefix[-1]) + 1)


class EtcdKeys(KeyClient):
    """The field numbers are those of runtime/etcd/api/etcd.proto."""

    def __init__(self, node: Node, prefix: str, depth: int) -> None:
        super().__init__(prefix, depth)
        self.grpc = GrpcPipeline(node)

    def close(self) -> None:
        self.grpc.close()

    def put(self, entries: Entries) -> None:
        self.grpc.send("Put", ({1: key, 2: value} for key, value in entries.items()))

    def get(self, keys: list[str]) -> list[bytes]:
        return [answer.message(2).bytes(5) for answer in self.grpc.send("Range", ({1: key} for key in keys))]

    def delete(self, keys: list[str]) -> list[int]:
        return [answer.number(2) for answer in self.grpc.send("DeleteRange", ({1: key} for key in keys))]

    def swap(self, entries: Entries, versions: list[int]) -> list[bool]:
        requests = ({1: {3: key, 4: version}, 2: {2: {1: key, 2: value}}, 3: {1: {1: key}}}
                    for (key, value), version in zip(entries.items(), versions))
        return [answer.number(2) == 1 for answer in self.grpc.send("Txn", requests)]

    def scan(self, prefix: str) -> list[bytes]:
        [answer] = self.grpc.send("Range", [{1: prefix, 2: range_end(prefix), 3: RANGE_KEYS_MAX}])
        return [entry.bytes(5) for entry in answer.messages(2)]

    @contextlib.contextmanager
    def watch(self) -> Iterator[EventReader]:
        def read_events(count: int) -> Entries:
            events = []
            while len(events) < count:
                events += stream.receive().messages(11)
            return {event.message(2).bytes(1).decode(): event.message(2).bytes(5) for event in events}

        [answer] = self.grpc.send("Range", [{1: self.prefix}])
        stream = self.grpc.open("/etcdserverpb.Watch/Watch")
        stream.send({1: {1: self.prefix, 2: range_end(self.prefix), 3: answer.message(1).number(3) + 1}})
        yield read_events
        stream.cancel()
