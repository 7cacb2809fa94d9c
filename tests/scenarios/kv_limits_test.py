# SPDX-License-Identifier: BSD-3-Clause
"""Invalid key-value commands stay out of the log, and very large deletes finish."""
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor

from cluster import BUILD, ROOT, Cluster
from etcd_json import Gateway, revision
from grpc_client import Channel, GrpcError, encode

sys.path.append(str(ROOT / "tests/released"))

from archived_cluster import ArchivedCluster  # noqa: E402

FLOOD = {"key": b"flood/", "range_end": b"flood0"}
KEYS = 100_352


class LimitsTest(unittest.TestCase):
    def setUp(self):
        self.node, = self.enterContext(Cluster(size=1, tls=False, etcd=True)).start()
        self.etcd = self.enterContext(Gateway(self.node))

    def test_invalid_commands_are_not_replicated(self):
        self.node.ok("PUT", "/keyspaces/shop", {"shards": 1, "replicas": 1, "machine": "key_value"})
        self.node.wait_until_stable("shop")
        channel = self.enterContext(Channel(self.node))
        put = {2: {1: b"a"}}
        oversized = {1: [b""] * 30_000, 2: put}
        rounds = 20
        before = int(self.etcd("maintenance/status")["raftAppliedIndex"])
        for _ in range(rounds):
            with self.assertRaisesRegex(GrpcError, "too many operations in txn request"):
                channel.call("/etcdserverpb.KV/Txn", {1: [{3: b"a"}] * 129, 2: put})
            self.assertEqual(self.etcd.error("kv/put", key=b""), (3, "key is not provided"))
            for command, status in (({3: {2: [put, put]}}, 400), ({5: {1: 10}}, 400), ({7: {}}, 400)):
                response = self.node.request("POST", "/command?service=1", encode(command))
                self.assertEqual(response.status, status, response.body)
        self.assertLess(int(self.etcd("maintenance/status")["raftAppliedIndex"]) - before, rounds)
        # The last byte cannot be parsed, so this error shows that nobody has tried.
        for path, field in (("/command?service=1", 3), ("/query?service=1", 2),
                            ("/keyspaces/shop/command?key=a", 3), ("/keyspaces/shop/query?key=a", 2)):
            response = self.node.request("POST", path, encode({field: oversized}) + b"\xff")
            self.assertIn("A transaction is limited to 128", response.json()["message"], path)

    def flood(self, first, last):
        for start in range(first, last, 896):
            puts = [{2: {1: b"flood/%06d" % i}} for i in range(start, min(start + 896, last))]
            nested = [{4: {2: puts[i:i + 112]}} for i in range(0, len(puts), 112)]
            self.node.ok("POST", "/command?service=1", encode({3: {2: nested}}))

    def count(self):
        return int(self.etcd("kv/range", count_only=True, **FLOOD).get("count", 0))

    def test_a_flooded_prefix_can_be_deleted(self):
        self.flood(0, KEYS)
        self.assertIn("at most 100000 keys", self.etcd.error("kv/deleterange", prev_kv=True, **FLOOD)[1])
        atomic = self.node.ok("POST", "/txn", {"success": [{"delete": {"prefix": "flood/"}}]})
        self.assertEqual(atomic.json()["responses"][0]["delete"]["deleted"], KEYS)
        self.flood(0, KEYS)

        response = self.etcd("kv/txn", compare=[{"key": b"absent", "target": "VERSION", "version": 1}],
                             failure=[{"request_delete_range": FLOOD}])
        self.assertEqual(response["responses"][0]["response_delete_range"]["deleted"], str(KEYS))
        self.assertEqual(revision(response), revision(self.etcd("kv/range", key=b"a")))
        self.assertEqual(self.count(), 0)

        self.flood(0, KEYS)
        before = revision(self.etcd("kv/range", key=b"a"))
        deleted = self.etcd("kv/deleterange", **FLOOD)
        self.assertEqual((deleted["deleted"], revision(deleted)), (str(KEYS), before + 1))
        self.assertEqual(self.count(), 0)

    def test_a_guarded_delete_keeps_what_the_next_owner_writes(self):
        self.flood(0, KEYS)
        self.etcd("kv/put", key=b"flood/", value=b"owner")
        later = (b"flood/", b"flood/%06d" % (KEYS - 1), b"flood/new")
        with ThreadPoolExecutor() as pool, Gateway(self.node) as owner:
            delete = pool.submit(owner, "kv/txn", success=[{"request_delete_range": FLOOD}],
                                 compare=[{"key": b"flood/", "target": "VALUE", "value": b"owner"}])
            taken = False
            while not taken:
                self.assertFalse(delete.done() and delete.exception())
                taken = self.etcd("kv/txn", compare=[{"key": b"flood/", "target": "VERSION", "version": 0}],
                                  success=[{"request_put": {"key": key}} for key in later]).get("succeeded")
        self.assertTrue(delete.result()["succeeded"])
        self.assertEqual(self.count(), len(later))

    def test_below_level_10_a_large_delete_is_refused_whole(self):
        snapshot = self.node.directory.parent / "level-6"
        with ArchivedCluster(BUILD, "154213a/raft-killed") as archive:
            archive.open()
            archive.run_cli("snapshot", "save", str(snapshot), "--without-keyspaces")
        config = self.node.cluster.config().replace('"demo"', '"released"')
        self.node.cluster.config = lambda: config
        self.node.wipe().start(f"--restore={snapshot}", QUORATE_LEVEL_DELAY="never").wait_until_ready()
        self.etcd = self.enterContext(Gateway(self.node))
        self.flood(0, KEYS)
        self.assertIn("100000 keys", self.etcd.error("kv/deleterange", **FLOOD)[1])
        self.assertEqual(self.count(), KEYS)
        part = self.node.ok("POST", "/txn", {"success": [{"delete": {"prefix": "flood/", "in_parts": True}}]})
        self.assertEqual(part.json()["responses"], [{"delete": {"deleted": 10_000, "more": True}}])
