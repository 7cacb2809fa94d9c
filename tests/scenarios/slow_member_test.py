# SPDX-License-Identifier: BSD-3-Clause
"""A lagging member forwards writes and refuses reads, and overload takes no node out of service."""
import json
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from actor_safety_test import PLAIN, PROGRAM, call
from backup_rig import WAIT
from catch_up_test import metric
from cluster import Cluster, wait_until
from etcd_json import Gateway
from slow_handler_test import release, stalled

RESOURCE_EXHAUSTED = 8
UNAVAILABLE = 14


def start(cluster, **environment):
    for node in cluster.nodes:
        node.start(program=PROGRAM, STALL_SUFFIX=node.name, **environment)
    for node in cluster.nodes:
        wait_until("the actor", lambda: call(node, PLAIN, "Add", amount=0).status == 200)
    return cluster.nodes


def problems(cluster):
    report = json.loads(cluster.cli("--json", "doctor").stdout)
    return {entry["check"]: entry["message"] for entry in report["problems"]}


class SlowMember(unittest.TestCase):
    def test_a_lagging_member_renews_leases_and_refuses_reads(self):
        with Cluster(etcd=True) as cluster:
            n1, n2, n3 = start(cluster)
            etcd = cluster.enter_context(Gateway(n3))
            lease = etcd("lease/grant", TTL=60)["ID"]
            with stalled(cluster, PLAIN):
                release(n1, n2)
                self.assertEqual(etcd("lease/keepalive", ID=lease)["result"]["TTL"], "60")
                n3.ok("PUT", f"/leases/{lease}")
                n3.ok("PUT", "/kv/k", "v")
                self.assertEqual(n1.ok("GET", "/kv/k").body, b"v")

                wait_until("the lag", lambda: metric(n3, "lag_seconds") >= 3)
                self.assertIn(b"is lagging by", n3.request("GET", "/kv/k?timeout_ms=5000").body)
                error = n3.request("POST", "/v3/kv/range", {"key": "aw=="}, {"grpc-timeout": "5S"},
                                   etcd=True).json()
                self.assertEqual(error["code"], UNAVAILABLE)
                self.assertIn("is lagging by", error["message"])
                self.assertEqual(n3.request("GET", "/readyz").status, 503)
                for probe in ("/readyz/linearizable_read", "/health"):
                    self.assertEqual(n3.request("GET", probe, etcd=True).status, 503)
                found = problems(cluster)
                self.assertRegex(found["lag"], r"n3 is lagging by \d+ s")
                self.assertIn("2 of 3 members are available", found["tolerance"])
                self.assertRegex(cluster.cli("status").stdout, rb"lag\.n3\s+\d+ ms, lagging")
            self.assertEqual(n3.wait_until_ready().ok("GET", "/kv/k").body, b"v")

    def test_overload_refuses_writes_but_no_renewals_and_leaves_the_node_ready(self):
        with Cluster(1, tls=False, etcd=True) as cluster, ThreadPoolExecutor(41) as pool:
            node, = start(cluster)
            etcd = cluster.enter_context(Gateway(node))
            lease = etcd("lease/grant", TTL=60)["ID"]
            drained = threading.Event()

            def finish_one_by_one():
                for number in range(40):
                    drained.wait(0.5)
                    (cluster.path / f"{number}-n1").touch()

            pool.submit(finish_one_by_one)
            try:
                for number in range(40):
                    pool.submit(call, node, PLAIN, "Stall", file=str(cluster.path / f"{number}-"))
                    time.sleep(0.02)
                wait_until("the queue", lambda: metric(node, "execution_queue_seconds") > 2.5)
                self.assertEqual(node.request("PUT", "/kv/k", "v").status, 429)
                self.assertEqual(etcd.error("kv/put", key=b"k"), (RESOURCE_EXHAUSTED, "too many requests"))
                node.ok("GET", "/readyz")
                self.assertIn("n1 is overloaded", problems(cluster)["overload"])
                etcd.send("lease/keepalive", ID=lease)
                time.sleep(0.2)
            finally:
                drained.set()
            self.assertEqual(etcd.receive()["result"]["TTL"], "60")
            self.assertEqual(node.request("GET", "/kv/k" + WAIT).status, 404)

    def test_a_removed_node_serves_for_the_shutdown_delay_with_a_failing_probe(self):
        with Cluster(tls=False, settings="observe { shutdown-delay = 2s }") as cluster, \
                ThreadPoolExecutor(1) as pool:
            n3 = cluster.start()[2]
            removal = pool.submit(cluster.cli, "member", "remove", "n3")
            wait_until("the probe", lambda: n3.request("GET", "/readyz").status == 503)
            n3.ok("PUT", "/kv/k" + WAIT, "v")
            n3.ok("GET", "/kv/k" + WAIT)
            self.assertEqual(removal.result().returncode, 0)
            wait_until("the removal", lambda: b'"moved"' in n3.request("GET", "/kv/k").body)
