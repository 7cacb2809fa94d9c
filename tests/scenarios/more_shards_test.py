# SPDX-License-Identifier: BSD-3-Clause
"""A restore that gives a keyspace more shards."""
import json
import unittest
from urllib.parse import quote

from cluster import Cluster, wait_until

WAIT = "?wait=true&timeout_ms=60000"


class MoreShards(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster())
        cls.nodes = cls.cluster.start()

    def cli(self, *arguments, code=0):
        result = self.cluster.cli("--timeout=30s", "--json", *arguments)
        self.assertEqual(result.returncode, code, (arguments, result.stdout, result.stderr))
        return result

    def fails(self, message, *arguments):
        self.assertIn(message, self.cli(*arguments, code=1).stderr.decode())

    def entries(self, keyspace):
        found = self.nodes[1].ok("GET", f"/keyspaces/{keyspace}/kv{WAIT}&limit=1000").json()["entries"]
        return [{**entry, "ttl_ms": "ttl_ms" in entry} for entry in found]

    def stored_keys(self, keyspace):
        return sum(shard.get("keys", -1000) for shard in self.nodes[0].ok("GET", "/keyspaces/" + keyspace).json()["shards"])

    def test_keys_keep_their_values_revisions_and_ttls_and_are_stored_once(self):
        n1 = self.nodes[0]
        n1.ok("PUT", "/keyspaces/users" + WAIT, {"shards": 1})
        for i in range(60):
            key = quote(f"{{u{i % 20}}}/{i}")
            n1.ok("PUT", f"/keyspaces/users/kv/{key}{WAIT}" + "&ttl_ms=3600000" * (i % 3 == 0), "v" * (1 + i * i))
        before = self.entries("users")
        self.cli("keyspace", "backup", "users", "saved")
        self.fails("must be one of 1, 2, 4", "keyspace", "restore", "two", "saved", "--shards=3")
        self.fails("the nodes can take", "keyspace", "restore", "two", "saved", "--shards=1024")
        self.fails("drop it first", "keyspace", "restore", "users", "saved", "--shards=2")
        self.assertEqual(n1.request("GET", "/keyspaces/two").status, 404)

        self.cli("keyspace", "restore", "two", "saved", "--shards=2")
        self.assertEqual(self.entries("two"), before)
        self.cli("keyspace", "backup", "two", "saved-two")
        self.cli("keyspace", "restore", "four", "saved-two", "--shards=4")
        self.cli("keyspace", "restore", "copy", "saved-two")
        for name in "two", "four", "copy":
            self.assertEqual(self.entries(name), before)
            wait_until("the pruning of " + name, lambda name=name: self.stored_keys(name) == len(before))
            self.assertEqual(self.entries(name), before)
            self.assertEqual(n1.request("GET", f"/keyspaces/{name}/kv?shard=0").status, 412)
        self.fails("must be one of 2, 4", "keyspace", "restore", "one", "saved-two", "--shards=1")
        self.assertEqual(list(self.cluster.path.glob("n*/shards/uploads/*")), [])

    def test_an_upload_fills_only_descendants_and_a_later_command_finishes_the_restore(self):
        n1 = self.nodes[0]
        n1.ok("PUT", "/keyspaces/both" + WAIT, {"shards": 2, "machine": "services", "replicas": 1})
        n1.ok("PUT", "/keyspaces/both/kv/a" + WAIT, "kept")  # in shard 0 of 2, and 1 of 4
        self.cli("keyspace", "backup", "both", "saved-both")
        first = json.loads((self.cluster.path / "saved-both/manifest.json").read_text())["files"][0]

        def restore(query):
            n1.ok("PUT", "/keyspaces/part/upload?upload=7", (self.cluster.path / "saved-both" / first).read_bytes())
            return n1.request("POST", "/keyspaces/part/restore?upload=7&" + query)

        for query in "shard=2&shards=4", "shard=0&shards=6", "shard=0&shards=1", "shard=4&shards=4", "shards=4", "shard=0":
            self.assertEqual(restore(query).status, 400, query)
        self.assertEqual(restore("shard=1&shards=4&dry_run=true").status, 200)
        self.assertEqual(n1.request("GET", "/keyspaces/part").status, 404)
        self.assertEqual(restore("shard=0&shards=4").status, 200)
        restored = json.loads(self.cli("keyspace", "restore", "part", "saved-both").stdout)["restored"]
        self.assertLessEqual({1, 2, 3}, {one["shard"] for one in restored})
        self.assertEqual([entry["key"] for entry in self.entries("part")], ["a"])


class UnusedNodes(unittest.TestCase):
    def test_doctor_names_the_nodes_that_too_few_shards_leave_empty(self):
        def warnings():
            found = json.loads(cluster.cli("--json", "doctor").stdout)["warnings"]
            return [one for one in found if one["check"] == "unused_nodes"]

        with Cluster() as cluster:
            n1 = cluster.start()[0]
            self.assertEqual(warnings(), [])
            n1.ok("PUT", "/keyspaces/small" + WAIT, {"shards": 1, "replicas": 1})
            [warning] = wait_until("the warning", warnings)
            self.assertIn("quorate keyspace restore small DIR --shards=4", warning["remedy"])
            n1.ok("PUT", "/keyspaces/other" + WAIT, {"shards": 2, "replicas": 1})
            wait_until("its end", lambda: not warnings())
