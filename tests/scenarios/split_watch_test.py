# SPDX-License-Identifier: BSD-3-Clause
"""Watches, scans, leases, ETags and TTLs while a keyspace splits from one shard into four."""
import itertools
import sys
import threading
import unittest
from collections.abc import Callable, Iterator
from concurrent.futures import Future
from typing import Any

from cli_support import CommandLine
from cluster import ROOT, TIMEOUT_SECONDS, Cluster, wait_until

sys.path.insert(0, str(ROOT / "samples/python"))
import quorate  # noqa: E402

# So many watches of single keys at one node share a subscription.
KEYS = [f"k{number}" for number in range(6)] + ["k{tag}/a", "k{tag}/b"]
LAST = "last"
USERS = "/keyspaces/users"

Changes = dict[str, list[str]]


def in_background(task: Callable[..., Any], *arguments: Any) -> Future[Any]:
    """Uses a daemon thread, because a watch that misses its last change never ends."""
    result: Future[Any] = Future()

    def run() -> None:
        try:
            result.set_result(task(*arguments))
        except Exception as failure:
            result.set_exception(failure)

    threading.Thread(target=run, daemon=True).start()
    return result


def read_changes(watch: Iterator[tuple[Any, ...]], keys: list[str]) -> Changes:
    """Returns the values of each key, once all have reached the last one."""
    changes: Changes = {key: [] for key in keys}
    while any(values[-1:] != [LAST] for values in changes.values()):
        for event in next(watch)[-1]:
            changes[event["entry"]["key"]].append(event["entry"]["value"])
    return changes


class SplitWatchTest(CommandLine, unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(Cluster())
        self.nodes = self.cluster.start()
        self.users = self.connect().create_keyspace("users", shards=1)
        self.nodes[0].wait_until_stable("users")

    def connect(self) -> quorate.Cluster:
        return self.enterContext(quorate.Cluster(
            *(node.address for node in self.nodes), config=str(self.cluster.path / "certs/curl.conf"),
            timeout=30, patience=TIMEOUT_SECONDS))

    def split(self) -> None:
        self.run_cli("keyspace", "split", "users", "--shards=4", "--wait")

    def write_until(self, done: threading.Event) -> list[str]:
        """Sets all keys to one value after another, without retries, and scans them. Returns the values."""
        values: list[str] = []
        for number in itertools.count():
            node = self.nodes[number % len(self.nodes)]
            values.append(LAST if done.is_set() else str(number))
            for key in KEYS:
                node.ok("PUT", f"{USERS}/kv/{key}", values[-1])
            page = node.ok("GET", f"{USERS}/kv?prefix=k").json()
            self.assertEqual([(entry["key"], entry["value"]) for entry in page["entries"]],
                             [(key, values[-1]) for key in sorted(KEYS)])
            if values[-1] == LAST:
                break
        return values

    def test_watches_get_each_change_once_and_in_order(self) -> None:
        done = threading.Event()
        self.addCleanup(done.set)
        watches: list[tuple[Iterator[tuple[Any, ...]], list[str]]] = [
            (self.users.watch(key=key), [key]) for key in KEYS[:6]]
        watches.append((self.users.watch("k{tag}/"), KEYS[6:]))
        watches.append((self.enterContext(self.users.watch_all("k")), KEYS))
        readers = [(in_background(read_changes, watch, keys), keys) for watch, keys in watches]
        one_shard = in_background(list, self.users.shard(0, 1).watch("k"))
        cursor = self.cluster.path / "cursor"
        self.stream("all", "--keyspace=users", "watch", "k", f"--cursor-file={cursor}")
        wait_until("the first cursor", cursor.exists)

        writer = in_background(self.write_until, done)
        self.lines("all", len(KEYS))
        self.split()
        done.set()
        values = writer.result(TIMEOUT_SECONDS)

        for reader, keys in readers:
            self.assertEqual(reader.result(TIMEOUT_SECONDS), {key: values for key in keys})
        printed = [line.split("\t")[1:] for line in self.lines("all", len(KEYS) * len(values))]
        for key in KEYS:
            self.assertEqual([line[1] for line in printed if line[:1] == [key]], values)
        with self.assertRaises(quorate.Refused) as caught:
            one_shard.result(TIMEOUT_SECONDS)
        self.assertIn(caught.exception.shards, (2, 4))

    def test_leases_locks_etags_and_ttls_hold(self) -> None:
        node = self.nodes[0]
        revisions = {key: self.users.put(key, "1") for key in KEYS}
        leases = {tag: node.ok("POST", f"{USERS}/leases?key={tag}", {"ttl_ms": 600_000}).json()["id"]
                  for tag in "abcd"}
        for tag, lease in leases.items():
            node.ok("PUT", f"{USERS}/kv/{{{tag}}}/held?lease={lease}", "x")
        self.users.put("lasting", "x", ttl=600)
        self.users.put("brief", "x", ttl=4)
        with self.users.lock("{alice}/lock", ttl=600):
            self.split()
            self.assertRaises(TimeoutError, self.connect().keyspace("users").lock, "{alice}/lock",
                              timeout=0.5)
        self.assertIsNone(self.users.get("{alice}/lock"))

        for key, revision in revisions.items():
            self.assertGreater(self.users.put(key, "2", revision=revision), revision)
        listed = {one["id"] for one in node.ok("GET", f"{USERS}/leases").json()["leases"]}
        self.assertLessEqual(set(leases.values()), listed)
        for tag, lease in leases.items():
            node.ok("PUT", f"{USERS}/leases/{lease}?key={tag}")
            self.assertEqual(self.users.get(f"{{{tag}}}/held"), b"x")
            node.ok("DELETE", f"{USERS}/leases/{lease}?key={tag}")
            self.assertIsNone(self.users.get(f"{{{tag}}}/held"))
        wait_until("the end of a TTL", lambda: self.users.get("brief") is None)
        self.assertEqual(self.users.get("lasting"), b"x")
