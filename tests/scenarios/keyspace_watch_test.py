# SPDX-License-Identifier: BSD-3-Clause
"""The watch of a whole keyspace in the Python client and the `quorate` command."""
import json
import signal
import sys
import threading
import unittest
from collections.abc import Iterator
from typing import Any

from cli_support import CommandLine
from cluster import ROOT, TIMEOUT_SECONDS, Cluster, wait_until
from scripted_server import ScriptedServer

sys.path.insert(0, str(ROOT / "samples/python"))
import quorate  # noqa: E402

KEYS = [f"k{number}" for number in range(12)]
# tests/runtime/shards/keyspace_cursor_test.cpp expects the same text.
EXAMPLE = "00000000000000ab-12.1.307-455c1325"


def take(watch: Iterator[tuple[int, int, list[Any]]], count: int) -> list[tuple[str, str]]:
    """Returns the next changes, ordered by key and otherwise as they came."""
    changes: list[tuple[str, str]] = []
    while len(changes) < count:
        changes += [(event["entry"]["key"], event["entry"]["value"]) for event in next(watch)[2]]
    return sorted(changes, key=lambda change: change[0])


def rounds(*values: str) -> list[tuple[str, str]]:
    return [(key, value) for key in sorted(KEYS) for value in values]


def description(shards: int) -> tuple[int, str]:
    fields = {"error": "cross_shard", "message": "", "keyspace_id": "00000000000000ab", "shards": shards}
    return 400, json.dumps(fields)


class Cursors(unittest.TestCase):
    def test_the_text_is_that_of_the_cpp_client_and_damage_is_noticed(self) -> None:
        self.assertEqual(quorate._Cursor("00000000000000ab", [12, 1, 307]).text(), EXAMPLE)
        self.assertEqual(quorate._Cursor.parse(EXAMPLE + "\n").revisions, [12, 1, 307])
        for at in range(len(EXAMPLE)):
            for damaged in EXAMPLE[:at], EXAMPLE[:at] + EXAMPLE[at + 1:], EXAMPLE[:at] + "5" + EXAMPLE[at:]:
                self.assertRaisesRegex(ValueError, "damaged", quorate._Cursor.parse, damaged)

    def test_a_watch_goes_on_with_a_new_number_of_shards(self) -> None:
        first = 'data: {"revision":8,"events":["a"],"more":true}\n\n'
        last = 'id: 8\ndata: {"revision":8,"events":["b"]}\n\n'
        following = (200, 'id: 9\ndata: {"revision":9,"events":["c"]}\n\n')
        script = [description(1), (200, first), (200, first + last), (412, "{}"), description(2)]
        with ScriptedServer(*script, *[following] * 50) as server:
            start = quorate._Cursor("00000000000000ab", [7]).text()
            with quorate.Cluster(server.address).keyspace("k").watch_all(cursor=start) as watch:
                self.assertEqual(next(watch), (0, 8, ["a", "b"]))
                self.assertEqual(sorted([next(watch), next(watch)]), [(0, 9, ["c"]), (1, 9, ["c"])])
                self.assertIn("-9.9-", watch.cursor)


class RunningCluster(CommandLine, unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(Cluster())
        self.nodes = self.cluster.start()
        self.client = self.enterContext(quorate.Cluster(
            *(node.address for node in self.nodes), config=str(self.cluster.path / "certs/curl.conf"),
            timeout=30, patience=TIMEOUT_SECONDS))
        self.users = self.client.create_keyspace("users", shards=4)
        self.file = self.cluster.path / "cursor"
        self.command = ["--keyspace=users", "watch", "k", f"--cursor-file={self.file}"]

    def write(self, value: str) -> None:
        for key in KEYS:
            self.users.put(key, value)

    def refusal(self, cursor: str) -> str:
        with self.assertRaises(quorate.Refused) as caught:
            next(self.users.watch_all("none", cursor))
        return str(caught.exception.error)

    def test_watches_survive_a_killed_node_and_resume_from_each_others_cursors(self) -> None:
        [[start]] = self.plain("--keyspace=users", "watch", "--print-cursor")
        self.assertEqual(start, self.users.cursor())
        printer = self.stream("first", *self.command)
        wait_until("the first cursor", self.file.exists)
        with self.users.watch_all("k") as watch:
            self.write("1")
            self.nodes[0].kill()
            self.write("2")
            self.assertEqual(take(watch, 24), rounds("1", "2"))
            printed = [tuple(line.split("\t")[1:]) for line in self.lines("first", 24)]
            self.assertEqual(sorted(printed, key=lambda change: change[0]), rounds("1", "2"))
            printer.terminate()
            self.assertEqual(printer.wait(TIMEOUT_SECONDS), 128 + signal.SIGTERM)
            self.assertEqual(self.file.read_text(), watch.cursor + "\n")

            # The cursor keeps up with changes outside the prefix, so that it outlasts a compaction.
            for key in KEYS * 2:
                self.users.put("other" + key, "x")
            newest = self.users.cursor()
            while watch.cursor != newest:
                self.assertEqual(next(watch)[2], [])
        self.assertEqual(list(watch), [])
        wait_until("the end of its threads",
                   lambda: all(thread.name != "quorate-watch" for thread in threading.enumerate()))
        position = quorate._Cursor.parse(newest)
        for shard, revision in enumerate(position.revisions):
            self.run_cli("--keyspace=users", f"--shard={shard}", "compact", str(revision))
        self.write("3")
        with self.users.watch_all("k", newest) as watch:
            self.assertEqual(take(watch, 12), rounds("3"))
        self.assertEqual(self.refusal(start), "compacted")
        self.fails(1, "compacted", *self.command)

        foreign = quorate._Cursor("0" * 16, position.revisions).text()
        self.assertEqual(self.refusal(foreign), "no_such_keyspace")
        for code, message, text in (3, "another keyspace", foreign), (2, "damaged", newest[:-1]):
            self.file.write_text(text)
            self.fails(code, message, *self.command)
        self.fails(2, "--keyspace", *self.command, "--shard=0")

        self.file.write_text(newest)
        printer = self.stream("second", "--json", *self.command)
        self.assertEqual({json.loads(line)["shard"] for line in self.lines("second", 12)}, {0, 1, 2, 3})
        self.client.drop_keyspace("users", force=True)
        self.assertEqual(printer.wait(TIMEOUT_SECONDS), 1)

    def test_other_shards_go_on_while_one_is_down(self) -> None:
        self.users = self.client.create_keyspace("single", shards=3, replicas=1)
        shards = self.nodes[0].wait_until_stable("single")
        lost = self.users.shard_of(KEYS[0])
        [holder] = [node for node in self.nodes if [node.name] == shards[lost]["members"]]
        others = [key for key in sorted(KEYS) if self.users.shard_of(key) != lost]
        self.file.write_text(start := self.users.cursor())
        self.write("1")
        holder.kill()
        self.stream("partial", "--keyspace=single", *self.command[1:])
        with self.users.watch_all("k", start) as watch:
            self.assertEqual(take(watch, len(others)), [(key, "1") for key in others])
            self.assertEqual(len(self.lines("partial", len(others))), len(others))
            holder.start()
            rest = [change for change in rounds("1") if change[0] not in others]
            self.assertEqual(take(watch, len(rest)), rest)
        self.assertEqual(sorted(self.lines("partial", 12)), [f"put\t{key}\t1" for key in sorted(KEYS)])
