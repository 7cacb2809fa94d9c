# SPDX-License-Identifier: BSD-3-Clause
"""A shard's store is repaired on its own, and the node's status keeps it apart from group 0."""
import unittest

from cluster import Cluster, wait_until
from damaged_state_test import RESTORED, SHORT_LOG, VALUES, flip_bit

PATIENT = "timeout_ms=60000"
# With two shards, the tag {alice} is in shard 1 and the key "a" in shard 0.
LARGE = {f"/keyspaces/users/kv/%7Balice%7D{key}": value for key, value in VALUES.items()}
SMALL = "/keyspaces/users/kv/a"


def replicas(node):
    return node.ok("GET", "/cluster").json()["shards"]


def all_asleep(node):
    return [replica["asleep"] for replica in replicas(node)] == [True, True]


def has_large_values(node):
    return all(node.request("GET", path + "?consistency=local").body == LARGE[path] for path in LARGE)


class ShardStorage(unittest.TestCase):
    def test_damaged_shard_is_restored_from_a_peer(self):
        with Cluster(settings=SHORT_LOG, tls=False) as cluster:
            node, peer, _ = cluster.start()
            self.assertFalse((node.directory / "shards").exists())
            node.ok("PUT", f"/kv/a?{PATIENT}", "group 0")
            node.ok("PUT", f"/keyspaces/users?{PATIENT}", {"shards": 2})
            node.ok("PUT", f"{SMALL}?{PATIENT}", "shard 0")
            # More than the log keeps, so that replaying it cannot rebuild the store.
            for path, value in [*LARGE.items()] * 4:
                peer.ok("PUT", f"{path}?{PATIENT}", value)
            wait_until("the shards to sleep", lambda: has_large_values(node) and all_asleep(node))

            status = node.ok("GET", "/cluster").json()
            self.assertFalse(status["safe_to_stop"])
            self.assertLess(status["log"]["applied"], status["shards"][1]["applied"])
            self.assertIn(b'quorate_shard_replicas{keyspace="users"} 2', node.ok("GET", "/metrics").body)

            store = node.stop().directory / "shards" / str(status["shards"][1]["group"])
            for table in store.glob("*.sst"):
                flip_bit(table)
            node.start()
            wait_until("the repair", lambda: has_large_values(node) and RESTORED in node.log())
            wait_until("the damaged files to go", lambda: not list(store.glob("damaged-*")))
            self.assertEqual(node.log().count("restoring the state from a peer"), 1)
            self.assertNotIn("rebuilding", node.log())

            # The repaired replica votes again.
            peer.kill()
            node.wait_until_ready().ok("PUT", f"{next(iter(LARGE))}?{PATIENT}", "new")
            self.assertEqual(node.ok("GET", f"{SMALL}?{PATIENT}").body, b"shard 0")
            self.assertEqual(node.ok("GET", f"/kv/a?{PATIENT}").body, b"group 0")
