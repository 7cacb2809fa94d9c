# SPDX-License-Identifier: BSD-3-Clause
"""Without TLS, bytes that change between nodes close the connection and are never stored."""
import unittest
from unittest import mock

from cluster import Cluster, wait_until
from delayed_links import DelayedLinks, Direction


class DamagedLink(unittest.TestCase):
    def test_a_write_that_changes_on_the_way_to_both_peers_keeps_its_value(self):
        changed = set()
        receive = Direction.receive

        def change_once(direction, source):
            receive(direction, source)
            due, data = direction.chunks[-1]
            if b"balance=1000" in data and "n1" in direction.ends and direction.ends not in changed:
                changed.add(direction.ends)
                direction.chunks[-1] = due, data.replace(b"balance=1000", b"balance=9000")

        with mock.patch.object(Direction, "receive", change_once), Cluster(tls=False) as cluster:
            DelayedLinks(cluster, lambda *_: 0)
            nodes = cluster.start()

            def mismatches():
                return sum(node.gauge("peer_checksum_failures_total") for node in nodes)

            self.assertEqual(mismatches(), 0)
            wait_until("the write", lambda: nodes[0].request("PUT", "/kv/a", "balance=1000").status == 200)
            for node in nodes:
                self.assertEqual(node.wait_until_ready().ok("GET", "/kv/a").body, b"balance=1000")
            self.assertTrue(changed)
            wait_until("the count", lambda: mismatches() == len(changed))
            self.assertIn("does not match its checksum", "".join(node.log() for node in nodes))
