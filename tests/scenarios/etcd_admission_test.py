# SPDX-License-Identifier: BSD-3-Clause
"""What the etcd port decides from a call's header, before it reads the body."""
import contextlib
import socket
import unittest

from cluster import Cluster, wait_until
from grpc_client import Channel, GrpcError, prefixed

PUT = "/etcdserverpb.KV/Put"
WATCH = "/etcdserverpb.Watch/Watch"
INVALID_ARGUMENT, RESOURCE_EXHAUSTED, UNAUTHENTICATED = 3, 8, 16


class Admission(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(1, etcd=True))
        cls.node, = cls.cluster.start()

    def channel(self, identity=None):
        channel = self.enterContext(Channel(self.node, identity))
        channel.socket.settimeout(30)
        return channel

    def json_status_without_body(self, path, length, identity=None):
        with contextlib.closing(self.node.connect(identity, etcd=True)) as connection:
            connection.timeout = 30
            connection.request("POST", path, headers={"Content-Length": str(length)})
            return connection.getresponse().status

    def test_a_call_without_credentials_is_refused_at_its_header(self):
        channel = self.channel()
        for path in PUT, "/etcdserverpb.Lease/LeaseKeepAlive", "/v3lockpb.Lock/Lock":
            self.assertEqual(channel.open(path).status(),
                             (INVALID_ARGUMENT, "etcdserver: user name is empty"))
            self.assertEqual(channel.open(path, {"token": "junk"}).status()[0], UNAUTHENTICATED)
        self.assertEqual(self.json_status_without_body("/v3/kv/txn", 3_000_000), 400)
        wait_until("the audit entry", lambda: "etcd /etcdserverpb.KV/Txn"
                   in (self.node.directory / "audit.log").read_text())

    def test_calls_that_need_no_credentials_are_small(self):
        channel = self.channel()
        for path in "/etcdserverpb.Auth/Authenticate", "/grpc.health.v1.Health/Check", WATCH:
            stream = channel.open(path).send_bytes(prefixed({1: bytes(20_000)})[:100])
            self.assertEqual(stream.status()[0], RESOURCE_EXHAUSTED, path)
        self.assertEqual(self.json_status_without_body("/v3/auth/authenticate", 30_000), 429)
        self.assertEqual(self.json_status_without_body("/v3/kv/put", 4_000_000, "admin"), 429)
        self.assertEqual(channel.call("/grpc.health.v1.Health/Check", {}).number(1), 1)

    def test_a_watcher_with_a_bad_token_is_canceled_within_its_stream(self):
        response = self.channel().open(WATCH, {"token": "junk"}).send({1: {1: b"key"}}).receive()
        self.assertIn(b"invalid auth token", response.bytes(6))

    def test_a_watch_stream_without_credentials_ends_after_a_few_requests(self):
        stream = self.channel().open(WATCH).send_bytes(prefixed({1: {1: b"key"}}) * 1000)
        for _ in range(3):
            self.assertIn(b"user name is empty", stream.receive().bytes(6))
        self.assertRaisesRegex(GrpcError, "invalid auth token", stream.receive)

    def test_a_user_above_the_rate_limit_is_refused_at_the_header(self):
        self.node.ok("PUT", "/access/users/hasty", {"roles": ["writer"], "bytes_per_second": 1000})
        token = {"token": self.node.ok("POST", "/access/tokens", {"user": "hasty"}).json()["token"]}
        channel = self.channel()
        channel.call(PUT, {1: b"key", 2: bytes(500_000)}, token)
        self.assertEqual(channel.open(PUT, token).status(),
                         (RESOURCE_EXHAUSTED, "etcdserver: too many requests"))

    def test_connections_that_have_logged_in_are_not_evicted(self):
        self.node.ok("PUT", "/access/users/early", {"roles": ["writer"], "password": "correct horse"})
        first = self.channel()
        login = first.call("/etcdserverpb.Auth/Authenticate", {1: b"early", 2: b"correct horse"})
        for _ in range(300):
            self.enterContext(socket.create_connection(("127.0.0.1", self.node.etcd_port)))
        # It is accepted after the others, so room has been made for all of them.
        self.channel("admin").call(PUT, {1: b"key"})
        first.call(PUT, {1: b"key"}, {"token": login.bytes(2).decode()})

    def test_anonymous_connections_share_one_small_budget(self):
        user = self.channel("admin")
        watch = user.open(WATCH).send({1: {1: b"kept"}})
        watch.receive()
        first = self.channel()
        first.call("/grpc.health.v1.Health/Check", {})
        # Each could hold the largest message of a TLS handshake.
        for _ in range(200):
            self.enterContext(socket.create_connection(("127.0.0.1", self.node.etcd_port)))
        with self.assertRaises(ConnectionError):
            while True:
                first.read_frame()
        self.channel("admin").call(PUT, {1: b"kept"})
        self.assertEqual(watch.receive().message(11).message(2).bytes(1), b"kept")

    def test_a_connection_may_have_thousands_of_streams(self):
        channel = self.channel("admin")
        watches = [channel.open(WATCH).send({1: {1: b"many/%d" % number}}) for number in range(1500)]
        channel.call(PUT, {1: b"other"})
        self.assertTrue(all(watch.receive().number(3) for watch in watches))
