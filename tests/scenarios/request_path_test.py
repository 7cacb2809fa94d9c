# SPDX-License-Identifier: BSD-3-Clause
"""The rules that the client ports share: admission before work, fair shares, waiting and tracing."""
import base64
import concurrent.futures
import contextlib
import json
import signal
import socket
import unittest

from cluster import TIMEOUT_SECONDS, Cluster, wait_until
from grpc_client import Channel, encode

CONNECTIONS = 32
STREAMS = 8


class RequestPathTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        limits = f"limits {{ connections = {CONNECTIONS}, streams = {STREAMS}, requests-in-flight = 160 }}"
        cluster = cls.enterClassContext(Cluster(size=1, etcd=True, settings=limits))
        cls.node, = cluster.start()
        cls.bearers = {}
        for name in ("alice", "bob"):
            cls.node.ok("PUT", "/access/users/" + name, {"roles": ["writer"], "password": "long enough"})
            token = cls.node.ok("POST", "/access/tokens", {"user": name}).json()["token"]
            cls.bearers[name] = {"Authorization": "Bearer " + token}

    def connect(self, identity=None):
        return self.enterContext(contextlib.closing(self.node.connect(identity)))

    @contextlib.contextmanager
    def arriving_together(self):
        self.node.freeze()
        try:
            yield
        finally:
            self.node.process.send_signal(signal.SIGCONT)

    def exchange(self, connection, method, path, body=None, headers=None):
        connection.request(method, path, body, headers or {})
        response = connection.getresponse()
        return response.status, response.read()

    def test_a_large_body_is_not_read_without_credentials(self):
        wrong_password = "Basic " + base64.b64encode(b"nobody:wrong password").decode()
        for path, authorization in (("/txn", None), ("/login", None), ("/txn", "Bearer qt_1_wrong"),
                                    ("/txn", wrong_password)):
            connection = self.connect()
            connection.putrequest("POST", path)
            connection.putheader("Content-Length", "1500000")
            if authorization:
                connection.putheader("Authorization", authorization)
            connection.endheaders(b" " * 20_000)
            self.assertEqual(connection.getresponse().status, 401, (path, authorization))

    def test_large_json_works_with_every_kind_of_credentials_and_keeps_its_order(self):
        password = {"Authorization": "Basic " + base64.b64encode(b"bob:long enough").decode()}
        for number, (identity, headers) in enumerate([("admin", {}), (None, self.bearers["alice"]),
                                                      (None, password)]):
            value = str(number) * 900_000
            body = json.dumps({"success": [{"put": {"key": "large", "value": value}}]})
            fields = "".join(f"{name}: {text}\r\n" for name, text in headers.items())
            connection = self.connect(identity)
            connection.connect()
            connection.sock.sendall((
                f"POST /txn?ordered=true HTTP/1.1\r\nHost: localhost\r\n{fields}"
                f"Content-Length: {len(body)}\r\n\r\n{body}"
                f"PUT /kv/after?ordered=true HTTP/1.1\r\nHost: localhost\r\n{fields}Content-Length: 0\r\n"
                "Connection: close\r\n\r\n").encode())
            with connection.sock.makefile("rb") as responses:
                self.assertEqual(responses.read().count(b"HTTP/1.1 200"), 2)
            large, after = (self.node.ok("GET", "/kv?prefix=" + key).json()["entries"][0]
                            for key in ("large", "after"))
            self.assertEqual(large["value"], value)
            self.assertLess(large["mod_revision"], after["mod_revision"])
        malformed = self.node.request("POST", "/txn", "{" + " " * 100_000)
        self.assertEqual(malformed.status, 400)

    def test_idle_connections_without_credentials_give_way(self):
        established = self.connect()
        self.assertEqual(self.exchange(established, "PUT", "/kv/a", "1", self.bearers["bob"])[0], 200)
        for _ in range(CONNECTIONS):
            self.enterContext(socket.create_connection(("127.0.0.1", self.node.http_port), TIMEOUT_SECONDS))
        self.node.ok("PUT", "/kv/a", "2")
        self.assertEqual(self.exchange(established, "GET", "/kv/a", None, self.bearers["bob"]), (200, b"2"))

    def test_one_user_cannot_take_all_connections(self):
        statuses = [self.exchange(self.connect(), "PUT", "/kv/a", "1", self.bearers["alice"])[0]
                    for _ in range(CONNECTIONS)]
        self.assertEqual(statuses[-1], 503)
        self.assertGreater(statuses.count(200), CONNECTIONS // 2)
        self.node.ok("PUT", "/kv/a", "2", self.bearers["bob"], identity=None)

    def test_one_user_cannot_take_all_watches(self):
        def watch(user):
            connection = self.connect()
            connection.request("GET", "/watch?prefix=w", None, self.bearers[user])
            return self.enterContext(connection.getresponse()).status

        self.assertEqual([watch("alice") for _ in range(STREAMS)], [200] * (STREAMS - 1) + [503])
        self.assertEqual(watch("bob"), 200)

    def test_requests_without_credentials_are_slowed_down_but_answered(self):
        connection = self.connect()
        connection.connect()
        request = b"GET /kv/a HTTP/1.1\r\nHost: localhost\r\n"
        connection.sock.sendall((request + b"\r\n") * 599 + request + b"Connection: close\r\n\r\n")
        with connection.sock.makefile("rb") as responses:
            self.assertEqual(responses.read().count(b"HTTP/1.1 401"), 600)

    def test_calls_beyond_the_requests_in_flight_wait(self):
        with Channel(self.node) as channel:
            channel.ping()
            with self.arriving_together():
                calls = [channel.open("/etcdserverpb.KV/" + method).send(encode({1: b"many/%d" % i}), True)
                         for i in range(200) for method in ("Put", "Range")]
            self.assertEqual({call.status() for call in calls}, {(0, "")})
        self.assertEqual(len(self.node.ok("GET", "/kv?prefix=many/&limit=1000").json()["entries"]), 200)

    def test_parallel_large_reads_wait_for_memory(self):
        for number in range(3):
            self.node.ok("PUT", f"/kv/list/{number}", bytes(1_000_000))
        with Channel(self.node) as channel:
            calls = [channel.open("/etcdserverpb.KV/Range").send(encode({1: b"list/", 2: b"list0"}), True)
                     for _ in range(30)]
            for call in calls:
                self.assertEqual(len(call.receive().messages(2)), 3)
                call.messages.clear()

    def test_pipelined_large_reads_wait_for_memory(self):
        self.node.ok("PUT", "/kv/big", bytes(1_500_000))
        connections = [self.connect("admin") for _ in range(16)]
        request = b"GET /kv/big HTTP/1.1\r\nHost: localhost\r\n"
        for connection in connections:
            connection.connect()
        with self.arriving_together():
            for connection in connections:
                connection.sock.sendall((request + b"\r\n") * 7 + request + b"Connection: close\r\n\r\n")

        def successes(connection):
            with connection.sock.makefile("rb") as responses:
                return responses.read().count(b"HTTP/1.1 200")

        with concurrent.futures.ThreadPoolExecutor(len(connections)) as pool:
            self.assertEqual(list(pool.map(successes, connections)), [8] * len(connections))

    def test_a_trace_covers_a_call_to_the_etcd_port(self):
        with Channel(self.node) as channel:
            channel.call("/etcdserverpb.KV/Put", encode({1: b"k"}),
                         {"traceparent": f"00-{'a' * 32}-{'1' * 16}-01"})
        self.node.ok("POST", "/v3/lease/grant", {"TTL": 60}, {"traceparent": f"00-{'b' * 32}-{'1' * 16}-01"},
                     etcd=True)
        for digit, name in (("a", "/etcdserverpb.KV/Put"), ("b", "/etcdserverpb.Lease/LeaseGrant")):
            spans = self.node.ok("GET", "/trace/" + digit * 32).json()["spans"]
            self.assertEqual([span["name"] for span in spans if span["parent"] == "1" * 16], [name])
            self.assertGreater(len(spans), 1)

    def tearDown(self):
        self.doCleanups()
        # The node frees a connection's place when it notices the close.
        wait_until("the connections to close", lambda: "\nquorate_http_connections 1\n"
                   in self.node.request("GET", "/metrics").body.decode())
