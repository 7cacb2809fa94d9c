# SPDX-License-Identifier: BSD-3-Clause
"""A response of the etcd port says what happened: malformed calls have no effect, and messages are whole."""
import json
import unittest

import grpc_client
from cluster import Cluster, full_run_only, wait_until
from etcd_json import Gateway, encoded
from grpc_client import Channel, GrpcError, Stream, encode, header_block, prefixed

PUT = "/etcdserverpb.KV/Put"
RANGE = "/etcdserverpb.KV/Range"
TXN = "/etcdserverpb.KV/Txn"
INVALID_ARGUMENT, DEADLINE_EXCEEDED, INTERNAL = 3, 4, 13
PROTOCOL_ERROR = 1
PUT_HEADER = [(":method", "POST"), (":scheme", "http"), (":path", PUT), ("content-type", "application/grpc")]
FORBIDDEN_PUT = {1: b"never"}


class OneNode(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(1, tls=False, etcd=True))
        cls.node, = cls.cluster.start()

    def setUp(self):
        self.channel = self.enterContext(Channel(self.node))
        self.etcd = self.enterContext(Gateway(self.node))


class MalformedCalls(OneNode):
    def tearDown(self):
        self.assertEqual(self.etcd("kv/deleterange", key=b"never").get("deleted"), None)

    def send_fields(self, stream, fields, flags=0):
        block = b"".join(header_block({name: value}) for name, value in fields)
        self.channel.send_frame(grpc_client.HEADERS, grpc_client.END_HEADERS | flags, stream.number, block)

    def open_with(self, fields):
        stream = Stream(self.channel, 2 * len(self.channel.streams) + 1)
        self.channel.streams[stream.number] = stream
        self.send_fields(stream, fields)
        return stream

    def assert_reset(self, stream):
        stream.status()
        self.assertEqual(stream.reset, PROTOCOL_ERROR)

    def test_malformed_headers_are_stream_errors(self):
        extras = [("X-A", "1"), ("x-a", "1\r\ntoken: t"), ("x a", "1"), ("x-a", "\0"), ("te", "gzip"),
                  ("connection", "close"), ("transfer-encoding", "chunked"), (":authority", "late"),
                  ("content-length", "3"), ("content-length", "300"), ("content-length", "x")]
        headers = [PUT_HEADER + [extra] for extra in extras]
        headers += [[first] + PUT_HEADER for first in [(":path", RANGE), (":x", "1"), (":status", "200")]]
        headers += [PUT_HEADER[:missing] + PUT_HEADER[missing + 1:] for missing in range(3)]
        for fields in headers:
            with self.subTest(fields):
                self.assert_reset(self.open_with(fields).send(FORBIDDEN_PUT, last=True))
        self.assertEqual(self.open_with(PUT_HEADER).send({1: b"fine"}, last=True).status()[0], 0)

    def test_malformed_trailers_are_stream_errors(self):
        for field, flags in ((":path", PUT), grpc_client.END_STREAM), (("x-a", "1"), 0):
            stream = self.open_with(PUT_HEADER).send(FORBIDDEN_PUT)
            self.send_fields(stream, [field], flags)
            self.assert_reset(stream)

    def test_a_unary_call_has_exactly_one_message(self):
        request = prefixed(FORBIDDEN_PUT)
        for surplus in request, request[:1]:
            stream = self.channel.open(PUT).send_bytes(request).send_bytes(surplus, last=True)
            self.assertEqual(stream.status()[0], INTERNAL)
        self.channel.open(PUT).send_bytes(request).cancel()
        self.channel.ping()

    def test_an_expired_call_is_not_executed(self):
        stream = self.channel.open(PUT, {"grpc-timeout": "0m"}).send(FORBIDDEN_PUT, last=True)
        self.assertEqual(stream.status()[0], DEADLINE_EXCEEDED)

    def test_known_fields_need_their_wire_type(self):
        guarded = {2: {2: FORBIDDEN_PUT}}
        for path, request in [(PUT, FORBIDDEN_PUT | {3: b"7"}), (PUT, FORBIDDEN_PUT | {2: 7}),
                              (PUT, encode(FORBIDDEN_PUT) + b"\x19" + bytes(8)), (RANGE, {1: b"a", 4: b"1"}),
                              (TXN, guarded | {1: {3: b"a", 4: b"1"}}),
                              ("/etcdserverpb.Lease/LeaseGrant", {1: b"60"}),
                              ("/etcdserverpb.Lease/LeaseKeepAlive", {1: b"1"}),
                              ("/etcdserverpb.Watch/Watch", {1: {1: b"a", 3: b"1"}})]:
            with self.subTest(path=path, request=request), self.assertRaisesRegex(GrpcError, "wire type"):
                self.channel.open(path).send(request, last=True).receive()
        self.channel.call(PUT, {1: b"unknown fields", 77: 1, 78: b"x"})

    def test_json_that_would_lose_a_part_is_refused(self):
        put = [{"request_put": {"key": b"never"}}]
        for compare, problem in [([None], "null"), ([{"key": b"a", "target": "mod"}], "VERSION, CREATE"),
                                 ([{"key": b"a", "result": "EQUALS"}], "EQUALS"), ([[]], "list"),
                                 ([{}] * 40_000, "values")]:
            code, text = self.etcd.error("kv/txn", compare=compare, success=put, failure=put)
            self.assertEqual(code, INVALID_ARGUMENT)
            self.assertIn(problem, text)
        body = encoded({"key": b"never"}) * 2
        self.assertEqual(self.node.request("POST", "/v3/kv/put", body, etcd=True).status, 400)
        compare = [{"key": b"a", "target": "MOD", "result": 0, "modRevision": None, "unknown": [None, "x"]}]
        self.assertTrue(self.etcd("kv/txn", compare=compare, failure=None)["succeeded"])

    def index_after_a_write(self):
        """Status reports the index with a delay."""
        def index():
            return int(self.etcd("maintenance/status").get("raftAppliedIndex", 0))

        earlier = index()
        self.etcd("kv/put", key=b"mark")
        wait_until("a new index", lambda: index() > earlier)
        return index()

    def test_an_oversized_transaction_does_not_reach_the_log(self):
        before = self.index_after_a_write()
        for comparisons in [129, 2_000, 40_000] * 8:
            request = encode({1: b""}) * comparisons + encode({2: {2: FORBIDDEN_PUT}})
            self.assertRaisesRegex(GrpcError, "too many operations", self.channel.call, TXN, request)
        self.assertLess(self.index_after_a_write() - before, 8)


class LargeResponses(OneNode):
    def fill(self, prefix, count):
        pairs = [(b"%s/%02d" % (prefix, number), bytes([number]) * 1_000_000) for number in range(count)]
        for key, value in pairs:
            self.channel.call(PUT, {1: key, 2: value})
        return pairs

    def test_a_range_is_completed_from_the_state_at_which_it_began(self):
        pairs = self.fill(b"big", 9)
        written = self.channel.call(PUT, {1: b"other"}).message(1).number(3)
        self.channel.call(PUT, {1: b"other"})
        whole = {1: b"big/", 2: b"big0"}
        reads = [(whole, pairs), (whole | {4: written, 3: 8}, pairs[:8]), (whole | {5: 2, 6: 4}, pairs[::-1])]
        streams = [self.channel.open(RANGE).send(request, last=True) for request, _ in reads]
        for stream in streams:
            stream.stalled = True
        while not all(stream.body for stream in streams):
            self.channel.read_frame()
        deleted = self.channel.call("/etcdserverpb.KV/DeleteRange", whole).message(1).number(3)
        self.channel.call("/etcdserverpb.KV/Compact", {1: deleted, 2: 1})
        for stream, (_, expected) in zip(streams, reads):
            stream.resume()
            response = stream.receive()
            self.assertTrue([(pair.bytes(1), pair.bytes(5)) for pair in response.messages(2)] == expected)
            self.assertEqual((response.number(3), response.number(4)), (len(expected) < 9, 9))

    def test_a_range_arrives_whole_as_json(self):
        pairs = self.fill(b"json", 6)
        self.assertTrue(self.etcd.pairs(b"json/", range_end=b"json0") == pairs)

    @full_run_only
    def test_a_delete_whose_result_is_too_large_is_not_reported_as_refused(self):
        self.fill(b"gone", 68)
        request = encoded({"key": b"gone/", "range_end": b"gone0", "prev_kv": True})
        response = self.node.request("POST", "/v3/kv/deleterange", request, etcd=True)
        self.assertEqual(response.status, 500)
        self.assertIn("was executed", json.loads(response.body)["message"])


class Probes(unittest.TestCase):
    def test_each_check_has_a_path_and_can_be_excluded(self):
        with Cluster(2, tls=False, etcd=True) as cluster:
            node, other = cluster.start()

            def status(path):
                return node.request("GET", path, etcd=True).status

            wait_until("readiness", lambda: status("/readyz") == status("/readyz/linearizable_read") == 200)
            self.assertIn(b"[+]data_corruption ok", node.ok("GET", "/readyz?verbose", etcd=True).body)
            self.assertEqual(status("/livez/linearizable_read"), 404)
            other.kill()
            wait_until("the loss of the majority", lambda: status("/readyz") == 503)
            for path in "/readyz/linearizable_read", "/readyz?exclude=data_corruption":
                self.assertEqual(status(path), 503, path)
            for path in ("/livez/serializable_read", "/readyz/serializable_read", "/readyz/data_corruption",
                         "/readyz?exclude=x&exclude=linearizable_read"):
                self.assertEqual(status(path), 200, path)
