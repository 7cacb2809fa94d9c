# SPDX-License-Identifier: BSD-3-Clause
"""Nodes and clients connect over long round trips, and a dial that keeps failing is logged."""
import contextlib
import queue
import socket
import threading
import time
import unittest

from cluster import BUILD, Cluster, wait_until

ROUND_TRIP_SECONDS = 0.5


def relay(source, target, not_before):
    """Copies one direction of a connection, half a round trip late."""
    in_flight = queue.SimpleQueue()

    def deliver():
        with contextlib.suppress(OSError):
            while True:
                due, data = in_flight.get()
                time.sleep(max(0, due - time.monotonic()))
                if not data:
                    break
                target.sendall(data)
        with contextlib.suppress(OSError):
            target.shutdown(socket.SHUT_RDWR)

    threading.Thread(target=deliver, daemon=True).start()
    with contextlib.suppress(OSError):
        while data := source.recv(1 << 16):
            in_flight.put((max(time.monotonic(), not_before) + ROUND_TRIP_SECONDS / 2, data))
    in_flight.put((0, b""))


def move_far_away(node):
    """Puts a delaying proxy at the node's peer address."""
    cluster = node.cluster
    listener = cluster.enter_context(socket.create_server(("127.0.0.1", node.peer_port)))
    cluster.callback(listener.shutdown, socket.SHUT_RDWR)
    own_port = cluster.reserve_port()
    row = node.row().replace("http =", f'listen = "127.0.0.1:{own_port}", http =')
    node.row = lambda: row

    def serve(near):
        with near, contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", own_port)) as far:
            # The TCP handshake takes a round trip too.
            established = time.monotonic() + ROUND_TRIP_SECONDS
            threading.Thread(target=relay, args=(near, far, established), daemon=True).start()
            relay(far, near, established)

    def accept():
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=serve, args=(listener.accept()[0],), daemon=True).start()

    threading.Thread(target=accept, daemon=True).start()


class DistantNodesTest(unittest.TestCase):
    def test_nodes_and_clients_connect_with_tls_and_default_settings(self):
        with Cluster(size=2) as cluster:
            move_far_away(cluster.nodes[1])
            near, far = cluster.start()
            tail = None

            def client_sees_a_write():
                nonlocal tail
                # Over this link the watch's first read can time out, which ends the program.
                if tail is None or tail.poll() is not None:
                    tail = cluster.spawn("tail", BUILD / "samples/tail", "k", f"127.0.0.1:{far.peer_port}",
                                         QUORATE_IDENTITY="certs/admin")
                # The watch sees only writes after its start.
                near.request("PUT", "/kv/k", "afar")
                return "k = afar" in cluster.log("tail")

            wait_until("the client to see a write", client_sees_a_write)

    def test_a_failing_dial_is_logged_with_its_reason(self):
        with Cluster(size=3) as cluster:
            dialler, absent, silent = cluster.nodes
            with socket.create_server(("127.0.0.1", silent.peer_port)):
                dialler.start()
                wait_until("both reasons", lambda: dialler.log().count("cannot connect to") >= 2)
                self.assertRegex(dialler.log(), f"connect to n2 .*:{absent.peer_port} .Connection refused")
                self.assertRegex(dialler.log(), "connect to n3 .* did not complete the handshake within")
                dialler.stop()
