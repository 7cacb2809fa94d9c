# SPDX-License-Identifier: BSD-3-Clause
"""A node with a damaged state restores it by itself, or keeps its files and names the remedy."""
import os
import random
import shutil
import time
import unittest

from backup_rig import WAIT, create_keyspace
from cluster import FULL_RUN, TIMEOUT_SECONDS, Cluster, full_run_only, wait_until
from etcd_mode import fingerprint
from recovery_test import run_offline

# The log is truncated, so a state cannot be rebuilt by replaying it.
SHORT_LOG = "limits { log-bytes = 2097152 }"
RESTORED = "restarting with the restored state"
VALUES = {f"k{number:02}": random.Random(number).randbytes(100_000) for number in range(8)}


def fill(node):
    for key, value in VALUES.items():
        node.ok("PUT", f"/kv/{key}?timeout_ms=60000", value)


def truncate_log(node):
    """A stop flushes the state, and the next start truncates the log."""
    wait_until("the last value", lambda: has_all_values(node))
    node.stop().start().wait_until_ready()
    wait_until("truncation", lambda: b"quorate_log_first_index 0\n" not in node.ok("GET", "/metrics").body)
    node.ok("PUT", "/kv/durable?timeout_ms=60000", "1")


def has_all_values(node):
    responses = ((node.request("GET", f"/kv/{key}?consistency=local"), VALUES[key]) for key in VALUES)
    return all(response.body == value for response, value in responses)


def largest_table(node):
    return max((node.directory / "state").glob("*.sst"), key=lambda path: path.stat().st_size)


def flip_bit(path, offset=None):
    with open(path, "r+b") as file:
        offset = path.stat().st_size // 2 if offset is None else offset
        os.pwrite(file.fileno(), bytes([os.pread(file.fileno(), 1, offset)[0] ^ 4]), offset)


def table_version(table):
    return int.from_bytes(table.read_bytes()[-12:-8], "little")


def set_table_version(table, version):
    with open(table, "r+b") as file:
        os.pwrite(file.fileno(), version.to_bytes(4, "little"), table.stat().st_size - 12)


def state_files(node):
    return {path.name: path.read_bytes() for path in (node.directory / "state").iterdir()}


class DamagedState(unittest.TestCase):
    def check_restored(self, node, times):
        wait_until("the restore", lambda: node.log().count(RESTORED) == times)
        node.wait_until_ready()
        self.assertTrue(has_all_values(node))
        self.assertEqual(list((node.directory / "state").glob("damaged-*")), [])

    def test_restores_from_peers_and_votes_again(self):
        for protocol in ("mencius", "paxos", "raft") if FULL_RUN else ("mencius",):
            with self.subTest(protocol), Cluster(protocol=protocol, settings=SHORT_LOG) as cluster:
                damaged, second, third = cluster.start()
                fill(second)
                truncate_log(damaged)

                # The node is idle, and its block cache has the values.
                self.assertTrue(has_all_values(damaged))
                flip_bit(largest_table(damaged))
                self.check_restored(damaged, 1)
                self.assertIsNone(damaged.process.poll())

                # Without a peer it waits, across a crash, and keeps the damaged files.
                for node in cluster.nodes:
                    node.stop()
                flip_bit(next((damaged.directory / "state").glob("MANIFEST-*")), 20)
                for _ in range(2):
                    damaged.kill().start()
                    wait_until("the reason", lambda: b"restored" in damaged.request("GET", "/healthz").body)
                self.assertEqual(damaged.request("GET", "/kv/k00?consistency=local").status, 503)
                self.assertNotEqual(list((damaged.directory / "state").glob("damaged-*/*.sst")), [])

                # One peer is enough, and the two are a majority afterwards.
                third.start()
                self.check_restored(damaged, 2)
                damaged.ok("PUT", "/kv/after?timeout_ms=60000", "1")
                self.assertEqual(third.ok("GET", "/kv/after?timeout_ms=60000").body, b"1")

    def test_single_member(self):
        with Cluster(size=1, settings=SHORT_LOG, tls=False) as cluster:
            node, = cluster.start()
            node.ok("PUT", "/kv/first?timeout_ms=60000", "1")
            flip_bit(largest_table(node.stop()), 10)
            node.start().wait_until_ready()
            self.assertIn("rebuilding the state from this node's log", node.log())
            self.assertEqual(node.ok("GET", "/kv/first").body, b"1")
            kept, = (node.directory / "state").glob("damaged-*")
            shutil.rmtree(kept)

            fill(node)
            truncate_log(node)
            table = largest_table(node.stop())
            flip_bit(table)
            damaged = table.read_bytes()
            self.assertEqual(node.start().process.wait(TIMEOUT_SECONDS), 1)
            self.assertRegex(node.log().splitlines()[-1], "no peer .* --restore")
            self.assertEqual(table.read_bytes(), damaged)

            flip_bit(table)
            (node.directory / "state/CURRENT").rename(cluster.path / "CURRENT")
            before = state_files(node)
            self.assertEqual(node.start().process.wait(TIMEOUT_SECONDS), 1)
            self.assertEqual(state_files(node), before)
            (cluster.path / "CURRENT").rename(node.directory / "state/CURRENT")
            self.assertTrue(has_all_values(node.start().wait_until_ready()))

    def test_tables_of_a_newer_rocksdb_are_refused_and_left_alone(self):
        with Cluster(size=1, tls=False) as cluster:
            node, = cluster.start()
            create_keyspace(node, "users", shards=1)
            paths = ["/kv/k" + WAIT, "/keyspaces/users/kv/k" + WAIT]
            for path in paths:
                node.ok("PUT", path, "v")
            node.stop()
            self.assertEqual({table_version(table) for table in node.directory.rglob("*.sst")}, {5})
            for store in "state", "shards":
                table = next((node.directory / store).rglob("*.sst"))
                set_table_version(table, 99)
                before = fingerprint(node.directory)
                self.assertEqual(node.start().process.wait(TIMEOUT_SECONDS), 2)
                self.assertIn(f"{table} has the table format_version 99", node.log().splitlines()[-1])
                self.assertIn(b"format_version 99", run_offline(node, "--force-new-epoch", b"demo\n").stderr)
                self.assertEqual(fingerprint(node.directory), before)
                set_table_version(table, 5)
            node.start().wait_until_ready()
            self.assertEqual([node.ok("GET", path).body for path in paths], [b"v", b"v"])

    @full_run_only
    def test_kills_during_a_restore(self):
        chance = random.Random(1)
        with Cluster(settings=SHORT_LOG) as cluster:
            damaged, second, _ = cluster.start()
            fill(second)
            truncate_log(damaged)
            for _ in range(6):
                flip_bit(largest_table(damaged.stop()))
                found = damaged.log().count("restoring the state")
                damaged.start()
                wait_until("detection", lambda: damaged.log().count("restoring the state") > found)
                for _ in range(3):
                    time.sleep(chance.uniform(0, 0.3))
                    damaged.kill().start()
                    second.ok("PUT", "/kv/meanwhile?timeout_ms=60000", "1")
                self.assertTrue(has_all_values(damaged.wait_until_ready()))
