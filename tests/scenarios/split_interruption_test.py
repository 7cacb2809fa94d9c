# SPDX-License-Identifier: BSD-3-Clause
"""Commands that work through a keyspace shard by shard go on when it is split between their requests."""
import itertools
import json
import sys
import unittest

from backup_rig import WAIT, Exchange, Proxy, create_keyspace
from cluster import BUILD, ROOT, Cluster

sys.path.append(str(ROOT / "tests/released"))
from bank_client import Bank  # noqa: E402

NAMES = (f"k{number}" for number in itertools.count())


class Interruptions(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(1, tls=False))
        [cls.node] = cls.cluster.start(program=BUILD / "tests/scenarios/actor_node/actor_node",
                                       BANK_TIMERS="1")

    def new_keyspace(self):
        self.name = next(NAMES)
        self.root = f"/keyspaces/{self.name}"
        create_keyspace(self.node, self.name, shards=2, machine="services")

    def run_across_split(self, trigger, *arguments):
        """Splits the keyspace into 4 shards just before the first request that contains `trigger`."""
        splits = []

        def respond(exchange: Exchange):
            if trigger in f"{exchange.method} {exchange.path}" and not splits:
                splits.append(self.node.ok("POST", f"{self.root}/split{WAIT}", {"shards": 4}))
            return exchange.forward()

        with Proxy(self.node.connect) as proxy:
            proxy.respond = respond
            result = self.cluster.cli("--timeout=60s", "--json", f"--keyspace={self.name}", *arguments,
                                      QUORATE_ENDPOINTS=proxy.url)
        self.assertEqual((result.returncode, len(splits)), (0, 1), result.stderr)
        return json.loads(result.stdout)

    def put_keys(self, prefix):
        """Returns the keys with their shards."""
        responses = {f"{prefix}{number}": self.node.ok("PUT", f"{self.root}/kv/{prefix}{number}{WAIT}", "x")
                     for number in range(24)}
        return {key: response.headers["X-Quorate-Shard"] for key, response in responses.items()}

    def keys(self):
        return {entry["key"] for entry in self.node.ok("GET", f"{self.root}/kv{WAIT}").json()["entries"]}

    def test_a_prefix_is_deleted_whole(self):
        for prefix, encoded in ("{alice}/", "%7Balice%7D/"), ("plain/", "plain/"):
            with self.subTest(prefix):
                self.new_keyspace()
                self.put_keys(encoded)
                kept = self.put_keys("other/")
                self.assertEqual(self.run_across_split("/txn", "del", "--prefix", prefix)["deleted"], 24)
                self.assertEqual(self.keys(), set(kept))

    def test_a_prefix_in_one_shard_is_deleted_only_from_its_successors(self):
        self.new_keyspace()
        shards = self.put_keys("plain/")
        self.run_across_split("/txn", "--shard=1", "del", "--prefix", "plain/")
        kept = {key for key, shard in shards.items() if shard == "0"}
        self.assertEqual(self.keys(), kept)
        # A count that was outdated from the start may mean other keys than the user thinks.
        stale = self.cluster.cli(f"--keyspace={self.name}", "--shard=0", "--shards=2", "del", "--prefix", "p")
        self.assertIn(b"--shards=4", stale.stderr)
        self.assertEqual(self.keys(), kept)

    def test_all_shards_are_paused(self):
        self.new_keyspace()
        self.run_across_split("/actors/pause?shard=1", "actor", "pause")
        backlog = self.node.ok("GET", f"{self.root}/actors/backlog{WAIT}").json()["shards"]
        self.assertEqual([shard["paused"] for shard in backlog], [True] * 4)

    def test_a_listing_has_each_entry_once(self):
        self.new_keyspace()
        accounts = [f"a{number}" for number in range(12)]
        for account in accounts:
            Bank(self.node.address).remind(self.root, account, 0, after_ms=86_400_000)
        timers = self.run_across_split("&from=", "actor", "timers")["timers"]
        self.assertCountEqual([timer["key"] for timer in timers], accounts)

    def test_the_fences_of_all_shards_are_reset(self):
        self.new_keyspace()
        self.assertEqual(self.run_across_split("DELETE", "pool", "reset-fences", "writer"), {"count": 0})
