# SPDX-License-Identifier: BSD-3-Clause
"""The samples with actors stop cleanly on SIGTERM, and keep their data."""
import unittest

from cluster import BUILD, TIMEOUT_SECONDS, Cluster, wait_until

SAMPLES = BUILD / "samples"


class SampleStopTest(unittest.TestCase):
    def start(self, cluster, *command):
        [node] = cluster.nodes
        (cluster.path / "my cluster.conf").write_text(cluster.config())
        node.process = cluster.spawn(node.name, *command, "my cluster.conf", node.name, node.name)
        node.wait_until_ready()
        return node

    def test_nodes(self):
        for command in ([SAMPLES / "orders/orders", "node"], [SAMPLES / "checkout/checkout", "node"],
                        [SAMPLES / "chat/chat"]):
            with self.subTest(program=command[0].name), Cluster(1) as cluster:
                node = self.start(cluster, *command)
                node.ok("PUT", "/kv/greeting", "hello")
                node.stop()
                self.assertEqual(self.start(cluster, *command).ok("GET", "/kv/greeting").body, b"hello")

    def test_the_mailer(self):
        keyspaces = 'keyspaces = [{ name = "orders", shards = 1, replicas = 1, machine = "services" }]'
        cluster = self.enterContext(Cluster(1, settings=keyspaces))
        node = self.start(cluster, SAMPLES / "orders/orders", "node")
        node.wait_until_stable("orders")
        mailer = cluster.spawn("mailer", SAMPLES / "orders/orders", "mailer", **cluster.client_environment())
        wait_until("the consumer",
                   lambda: b"mailer" in cluster.cli("actor", "consumers", "--keyspace=orders").stdout)
        mailer.terminate()
        self.assertEqual(mailer.wait(TIMEOUT_SECONDS), 0)
