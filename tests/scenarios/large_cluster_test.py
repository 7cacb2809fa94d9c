# SPDX-License-Identifier: BSD-3-Clause
"""A cluster with so many non-voting nodes that they connect to each other only on demand."""
import re
import unittest
from concurrent.futures import ThreadPoolExecutor

from cluster import Cluster, wait_until


def peers_with_traffic(node):
    metrics = node.ok("GET", "/metrics").body.decode()
    series = re.findall(r'^quorate_peer_sent_bytes_total\{.*peer="(\w+)".*\} (\S+)$', metrics, re.MULTILINE)
    return {peer for peer, sent in series if float(sent) > 0}


class LargeClusterTest(unittest.TestCase):
    def test_a_router_connects_to_holders_for_its_first_request_and_fails_over(self):
        with Cluster(size=1) as cluster:
            cluster.nodes[0].settings["shards"] = False
            voter, = cluster.start()
            # These never start. They take the cluster past the 64 non-voting nodes of level 4.
            absent = [{"name": f"x{number}", "disk": f"{number:x}", "votes": False}
                      for number in range(1, 66)]
            with ThreadPoolExecutor(16) as pool:
                for response in pool.map(lambda node: voter.request("POST", "/cluster/nodes", node), absent):
                    self.assertLess(response.status, 300, response.body)
            holders = [cluster.join() for _ in range(3)]
            router = cluster.join(shards=False)
            self.assertEqual(len(router.ok("GET", "/cluster").json()["observers"]), 69)
            wait_until("the keyspace", lambda: voter.request(
                "PUT", "/keyspaces/k", {"shards": 1, "replicas": 3}).status == 200)
            shard, = router.wait_until_stable("k")
            self.assertEqual(set(shard["members"]), {node.name for node in holders})
            wait_until("the holders to connect",
                       lambda: peers_with_traffic(holders[0]) == {"n1", "n3", "n4"})
            self.assertEqual(peers_with_traffic(router), {"n1"})

            router.ok("PUT", "/keyspaces/k/kv/a", "1")
            self.assertTrue(peers_with_traffic(router) - {"n1"})
            next(node for node in holders if node.name == shard["target"][0]).kill()
            router.ok("PUT", "/keyspaces/k/kv/b?timeout_ms=60000", "2")
            self.assertEqual(router.ok("GET", "/keyspaces/k/kv/a").body, b"1")
            wait_until("the router's figures in its slow heartbeats",
                       lambda: router.name in voter.ok("GET", "/console/state").json()["nodes"])
