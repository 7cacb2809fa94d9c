# SPDX-License-Identifier: BSD-3-Clause
"""The etcd port as a transport: TLS, identities, malformed frames, stalled streams and stopping."""
import contextlib
import shutil
import socket
import ssl
import struct
import unittest

import grpc_client
from cluster import TIMEOUT_SECONDS, Cluster, wait_until
from grpc_client import Channel, GrpcError, prefixed
from outside_ca import OutsideCaCluster

PUT = "/etcdserverpb.KV/Put"
RANGE = "/etcdserverpb.KV/Range"
WATCH = "/etcdserverpb.Watch/Watch"
RESOURCE_EXHAUSTED, UNIMPLEMENTED, INTERNAL, UNAVAILABLE = 8, 12, 13, 14


def open_watch(channel, key):
    stream = channel.open(WATCH).send({1: {1: key}})
    assert stream.receive().number(3), "the watch was not created"
    return stream


class Frames(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(1, tls=False, etcd=True))
        cls.node, = cls.cluster.start()

    def setUp(self):
        self.channel = self.enterContext(Channel(self.node))

    def tearDown(self):
        self.channel.call(PUT, {1: b"still", 2: b"served"})

    def test_the_cluster_publishes_the_address(self):
        wait_until("the address", lambda: self.node.ok("GET", "/cluster").json()["members"][0].get("etcd")
                   == self.node.etcd_address)

    def test_messages_span_and_share_frames(self):
        stream = self.channel.open(PUT)
        for byte in prefixed({1: b"split", 2: b"value"}):
            stream.send_bytes(bytes([byte]))
        self.assertGreater(stream.half_close().receive().message(1).number(3), 1)
        watch = self.channel.open(WATCH).send_bytes(prefixed({1: {1: b"a"}}) + prefixed({1: {1: b"b"}}))
        self.assertEqual([watch.receive().number(2) for _ in range(2)], [0, 1])

    def test_variants_of_the_headers_are_accepted(self):
        for headers in ({"content-type": "application/grpc+proto"}, {":authority": "#initially=[a:1;b:2]"},
                        {":authority": "etcd-endpoints://0xc0/a:1"}, {"grpc-timeout": "99999999H"},
                        {"grpc-encoding": "identity"}):
            with self.subTest(headers):
                self.channel.call(RANGE, {1: b"key"}, headers)

    def test_json_and_endpoints_work_over_http2(self):
        stream = self.channel.open("/v3/kv/range", {"content-type": "text/plain"})
        stream.send_bytes(b'{"key":"YQ=="}', last=True).status()
        self.assertEqual((stream.headers[":status"], stream.body[:11]), ("200", b'{"header":{'))
        stream = self.channel.open("/version", {":method": "GET", "content-type": ""}, last=True)
        stream.status()
        self.assertIn(b"etcdserver", stream.body)

    def test_a_malformed_call_gets_its_error(self):
        request = prefixed({1: b"key"})
        for body, headers, code in ((b"", {}, INTERNAL), (request[:3], {}, INTERNAL),
                                    (request[:-1], {}, INTERNAL), (b"\1" + request[1:], {}, INTERNAL),
                                    (b"\0\xff\xff\xff\xff", {}, RESOURCE_EXHAUSTED),
                                    (request, {":method": "GET"}, INTERNAL),
                                    (request, {":path": "/"}, UNIMPLEMENTED),
                                    (request, {"content-type": "application/grpc+json"}, UNIMPLEMENTED)):
            with self.subTest(body=body, headers=headers):
                stream = self.channel.open(RANGE, headers).send_bytes(body, last=True)
                self.assertEqual(stream.status()[0], code)

    def test_a_malformed_frame_ends_only_its_connection(self):
        for frame in ((grpc_client.DATA, 0, 0, b"no stream"), (grpc_client.PING, 0, 0, b"short"),
                      (grpc_client.HEADERS, grpc_client.END_HEADERS, 3, b"\xff\xff\xff\xff\xff\xff\xff"),
                      (grpc_client.WINDOW_UPDATE, 0, 0, struct.pack(">I", 0)),
                      (grpc_client.DATA, 0, 1, bytes(20_000))):
            with self.subTest(frame[:3]), Channel(self.node) as channel:
                open_watch(channel, b"key")
                channel.send_frame(*frame)
                with self.assertRaises(OSError):
                    while True:
                        channel.read_frame()
                self.assertTrue(channel.goaway)

    def test_floods_of_pings_and_cancellations_are_served(self):
        channel = self.channel
        channel.socket.sendall((b"\0\0\x08\x06\0\0\0\0\0" + bytes(8)) * 3000)
        while channel.pongs < 3000:
            channel.read_frame()
        for _ in range(1500):
            channel.open(RANGE).cancel()
        channel.ping()
        self.assertIsNone(channel.goaway)

    def test_a_stalled_watch_blocks_no_other_and_loses_nothing(self):
        stalled, healthy = (open_watch(self.channel, b"large") for _ in range(2))
        stalled.stalled = True
        revisions = []
        for _ in range(30):
            revisions.append(self.channel.call(PUT, {1: b"large", 2: bytes(50_000)}).message(1).number(3))
            self.assertEqual(healthy.receive().message(11).message(2).number(3), revisions[-1])
        self.assertLessEqual(len(stalled.messages), 1)
        stalled.resume()
        seen = []
        while len(seen) < len(revisions):
            seen += [event.message(2).number(3) for event in stalled.receive().messages(11)]
        self.assertEqual(seen, revisions)


@unittest.skipUnless(shutil.which("openssl"), "needs openssl")
class Tls(unittest.TestCase):
    def negotiated(self, node, port, offered):
        context = ssl.create_default_context(cafile=node.cluster.path / "certs/ca.pem")
        context.set_alpn_protocols(offered)
        with socket.create_connection(("127.0.0.1", port), TIMEOUT_SECONDS) as plain:
            with context.wrap_socket(plain, server_hostname="127.0.0.1") as encrypted:
                return encrypted.selected_alpn_protocol()

    def put_as(self, node, identity):
        with Channel(node, identity) as channel:
            channel.call(PUT, {1: b"key", 2: b"value"})

    def test_alpn_common_names_and_stopping(self):
        with OutsideCaCluster(tls_settings="users-ca-admin = true") as cluster:
            for name, subject in (("by-name", "/CN=admin"), ("stranger", "/CN=stranger"),
                                  ("two-names", "/CN=admin/CN=other"), ("token", "/CN=admin#1")):
                cluster.issue(name, subject)
            cluster.issue("wrong-ca", "/CN=admin", ca="ca")
            node = cluster.nodes[0].start()
            wait_until("readiness", lambda: node.request("GET", "/readyz", identity=None).status == 200)

            self.assertEqual(self.negotiated(node, node.etcd_port, ["grpc-exp", "h2"]), "h2")
            self.assertEqual(self.negotiated(node, node.etcd_port, ["http/1.1", "h2"]), "h2")
            self.assertEqual(self.negotiated(node, node.etcd_port, ["http/1.1"]), "http/1.1")
            self.assertIsNone(self.negotiated(node, node.http_port, ["h2"]))

            self.put_as(node, "by-name")
            node.ok("POST", "/v3/kv/range", {"key": "YQ=="}, identity="by-name", etcd=True)
            for identity in (None, "stranger", "two-names", "token"):
                self.assertRaises(GrpcError, self.put_as, node, identity)
            self.assertRaises(OSError, self.put_as, node, "wrong-ca")
            self.assertRaises(OSError, node.request, "GET", "/kv/key", identity="by-name")

            with Channel(node, "by-name") as channel:
                watch = open_watch(channel, b"key")
                node.stop()
                with contextlib.suppress(OSError):
                    while True:
                        channel.read_frame()
                self.assertEqual((channel.goaway, watch.status()[0]), (0, UNAVAILABLE))


class Configuration(unittest.TestCase):
    def failed_start(self, cluster):
        node = cluster.nodes[0].start()
        self.assertNotEqual(node.process.wait(TIMEOUT_SECONDS), 0)
        return node.log()

    def test_a_node_does_not_start_with_an_exposed_or_taken_port(self):
        with Cluster(1, tls=False, etcd=True) as cluster:
            node = cluster.nodes[0]
            node.settings["etcd"] = f"0.0.0.0:{node.etcd_port}"
            self.assertIn("without TLS", self.failed_start(cluster))
            with socket.create_server(("127.0.0.1", 0)) as taken:
                node.settings["etcd"] = f"127.0.0.1:{taken.getsockname()[1]}"
                self.assertIn("etcd clients", self.failed_start(cluster))
