# SPDX-License-Identifier: BSD-3-Clause
"""Compaction, the quota, request limits and metrics, as etcd's flags and names have them."""
import contextlib
import json
import random
import time
import unittest

from cluster import wait_until
from etcd_json import encoded, revision
from etcd_mode import ALL_KEYS, EtcdCluster, quorate_only
from grpc_client import Channel, GrpcError


def failure_of(call, *arguments, **request):
    try:
        call(*arguments, **request)
    except GrpcError as error:
        return error.message
    return ""


def puts(count):
    return [{"request_put": {"key": b"%05d" % number}} for number in range(count)]


def metrics(node):
    lines = node.ok("GET", "/metrics", etcd=True).body.decode().splitlines()
    return {line.rpartition(" ")[0]: float(line.split()[-1]) for line in lines if not line.startswith("#")}


class Limits(unittest.TestCase):
    def test_history_is_compacted_by_age(self):
        with EtcdCluster(1) as cluster:
            node, = cluster.start("--auto-compaction-retention=2s")
            old = revision(node("kv/put", key=b"k"))
            replaced = time.monotonic()
            node("kv/put", key=b"k")
            wait_until("compaction", lambda: failure_of(node, "kv/range", key=b"k", revision=old))
            self.assertGreater(time.monotonic() - replaced, 1.5)
            self.assertIn("compacted", node.error("kv/range", key=b"k", revision=old))

    def test_the_quota_raises_an_alarm_that_the_usual_steps_end(self):
        with EtcdCluster(1) as cluster:
            node, = cluster.start("--quota-backend-bytes=2000000")
            keys = (b"%d" % number for number in range(1_000))
            wait_until("the quota", lambda: failure_of(
                node, "kv/put", key=next(keys), value=bytes(300_000)))
            wait_until("the metric", lambda: metrics(node)["etcd_server_quota_backend_bytes"] == 2_000_000)
            for path, request in (("kv/put", {"key": b"a"}), ("kv/txn", {"success": puts(1)}),
                                  ("lease/grant", {"TTL": 60})):
                self.assertEqual(node.error(path, **request), "mvcc: database space exceeded")
            alarm, = node("maintenance/alarm")["alarms"]
            self.assertEqual(alarm["alarm"], "NOSPACE")
            self.assertEqual(node.request("GET", "/health", etcd=True).status, 503)
            for probe in ("/health?exclude=NOSPACE", "/livez", "/readyz"):
                node.ok("GET", probe, etcd=True)
            node("kv/compaction", revision=revision(node("kv/deleterange", **ALL_KEYS)), physical=True)
            node("maintenance/defragment")
            node("maintenance/alarm", action="DEACTIVATE", **alarm)
            node("kv/put", key=b"a")
            self.assertNotIn("alarms", node("maintenance/alarm"))

    def test_the_highest_limits_hold_across_a_restart(self):
        flags = ["--max-request-bytes=10485760", "--max-txn-ops=16384"]
        value = random.Random(1).randbytes(10_400_000)
        with EtcdCluster() as cluster:
            first, _, third = cluster.start(*flags)
            wait_until("the limits", lambda: not failure_of(first, "kv/txn", success=puts(129)))
            third.stop()
            operations = [{2: {1: b"%05d" % number, 4: 1}} for number in range(16_385)]
            with Channel(first) as channel:
                response = channel.call("/etcdserverpb.KV/Txn", {2: operations[:-1]})
                self.assertEqual(len(response.messages(3)), 16_384)
                self.assertIn("too many", failure_of(channel.call, "/etcdserverpb.KV/Txn", {2: operations}))
                channel.call("/etcdserverpb.KV/Put", {1: b"large", 2: value})
                self.assertIn("request is too large", failure_of(
                    channel.call, "/etcdserverpb.KV/Put", {1: b"large", 2: value + bytes(100_000)}))
            first.kill()
            for node in (first.start(*flags), third.start(*flags)):
                with Channel(node.wait_until_ready()) as channel:
                    found = channel.call("/etcdserverpb.KV/Range", {1: b"large"})
                self.assertTrue(found.message(2).bytes(5) == value)
                self.assertEqual(node("kv/range", count_only=True, **ALL_KEYS)["count"], "16385")

    @quorate_only
    def test_the_lowest_limit_among_the_members_holds(self):
        with EtcdCluster(2) as cluster:
            first, second = cluster.nodes
            second.start("--max-txn-ops=3", "--max-request-bytes=1000")
            first.start().wait_until_ready()
            wait_until("the limit", lambda: "too many" in failure_of(first, "kv/txn", success=puts(4)))
            self.assertEqual(first.error("kv/put", key=b"k", value=bytes(1_000)), "request is too large")
            second.stop().start().wait_until_ready()
            wait_until("the usual limit", lambda: not failure_of(first, "kv/txn", success=puts(4)))

    def test_metrics_follow_the_calls_and_the_majority(self):
        handled = ('grpc_server_handled_total{grpc_code="OK",grpc_method="Put",'
                   'grpc_service="etcdserverpb.KV",grpc_type="unary"}')
        with EtcdCluster(2) as cluster:
            first, second = cluster.start()
            before = metrics(first)
            for _ in range(5):
                first("kv/put", key=b"k")
            for name in (handled, "etcd_server_proposals_applied_total",
                         "etcd_disk_wal_fsync_duration_seconds_count"):
                wait_until(name, lambda: metrics(first).get(name, 0) >= before.get(name, 0) + 5)
            wait_until("one leader", lambda: 1 == sum(
                metrics(node)["etcd_server_is_leader"] for node in cluster.nodes))
            self.assertEqual(metrics(first)["etcd_server_has_leader"], 1)
            second.kill()
            wait_until("the lost majority", lambda: metrics(first)["etcd_server_has_leader"] == 0)
            first.ok("GET", "/livez", etcd=True)

    def test_one_websocket_carries_several_watch_requests(self):
        def send(**request):
            text = encoded(request).encode()
            connection.send(bytes([0x81, 0x80 | len(text)]) + bytes(4) + text)

        def receive():
            size = frames.read(2)[1]
            size = int.from_bytes(frames.read(2), "big") if size == 126 else size
            return json.loads(frames.read(size))["result"]

        with EtcdCluster(1) as cluster:
            node, = cluster.start()
            connection = cluster.enter_context(contextlib.closing(node.connect(etcd=True)))
            connection.request("GET", "/v3/watch", headers={
                "Upgrade": "websocket", "Connection": "Upgrade", "Sec-WebSocket-Version": "13",
                "Sec-WebSocket-Key": "A" * 22 + "=="})
            response = connection.getresponse()
            self.assertEqual(response.status, 101)
            frames = response.fp
            for key in (b"a", b"b"):
                send(create_request={"key": key})
                self.assertTrue(receive()["created"])
            node("kv/put", key=b"b")
            self.assertEqual(receive()["watch_id"], "1")
            send(cancel_request={"watch_id": 1})
            self.assertTrue(receive()["canceled"])
