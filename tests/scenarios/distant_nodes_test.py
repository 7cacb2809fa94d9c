# SPDX-License-Identifier: BSD-3-Clause
"""Nodes and clients connect over long round trips, and a dial that keeps failing is logged."""
import socket
import unittest

from cluster import BUILD, Cluster, wait_until
from delayed_links import DelayedLinks


class DistantNodesTest(unittest.TestCase):
    def test_nodes_and_clients_connect_with_tls_and_default_settings(self):
        with Cluster(size=2, product_timeouts=True) as cluster:
            DelayedLinks(cluster, lambda _, listener: 500 if listener == "n2" else 0)
            near, far = cluster.start()
            tail = None

            def client_sees_a_write():
                nonlocal tail
                # On a busy machine the watch's first read can time out, which ends the program.
                if tail is None or tail.poll() is not None:
                    tail = cluster.spawn("tail", BUILD / "samples/tail", "k", f"127.0.0.1:{far.peer_port}",
                                         QUORATE_IDENTITY="certs/admin")
                # The watch sees only writes after its start.
                near.request("PUT", "/kv/k", "afar")
                return "k = afar" in cluster.log("tail")

            wait_until("the client to see a write", client_sees_a_write)

    def test_a_failing_dial_is_logged_with_its_reason(self):
        with Cluster(size=3, product_timeouts=True) as cluster:
            dialler, absent, silent = cluster.nodes
            with socket.create_server(("127.0.0.1", silent.peer_port)):
                dialler.start()
                wait_until("both reasons", lambda: dialler.log().count("cannot connect to") >= 2)
                self.assertRegex(dialler.log(), f"connect to n2 .*:{absent.peer_port} .Connection refused")
                self.assertRegex(dialler.log(), "connect to n3 .* did not complete the handshake within")
                dialler.stop()
