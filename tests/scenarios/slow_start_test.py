# SPDX-License-Identifier: BSD-3-Clause
"""A start that takes long changes neither which history serves nor what clients and systemd can rely on."""
import json
import os
import re
import shutil
import signal
import time
import unittest

from backup_rig import WAIT, create_keyspace
from cluster import TIMEOUT_SECONDS, Cluster, preloading, timed, wait_until
from damaged_state_test import SHORT_LOG, fill, truncate_log
from etcd_json import Gateway
from etcd_mode_readiness_test import Supervisor
from grpc_client import Channel, GrpcError
from openapi_contract import DOCUMENT
from recovery_test import force_new_epoch, put, wait_until_fenced

UNAVAILABLE = 14
# Longer than the time in which running nodes are expected to meet.
SETTLED_SECONDS = 6


class HeldDisk:
    """Holds up the opening of the data with ".sst", and a replay that reads long values with ".blob"."""

    def __init__(self, cluster, suffix):
        self.flag = cluster.path / "held"
        self.flag.write_text(suffix)
        self.variables = preloading("slow_reads", QUORATE_SLOW_READS=str(self.flag))

    def release(self):
        self.flag.unlink()


def wait_until_loading(*nodes):
    for node in nodes:
        wait_until(f"{node.name} to load", lambda: node.request_once("GET", "/cluster").json().get("loading"))


def wait_until_logged(node):
    """Waits until a start would replay all that the node has executed."""
    # The status page follows the log by one report.
    time.sleep(0.2)
    applied = node.ok("GET", "/cluster").json()["log"]["applied"]
    wait_until(f"{node.name}'s log", lambda: node.ok("GET", "/cluster").json()["log"]["durable"] >= applied)


def store_long_value(nodes):
    """Leaves the value in a blob file of each node, and in no cache."""
    nodes[0].ok("PUT", "/kv/long" + WAIT, os.urandom(4096))
    for node in nodes:
        node.ok("GET", "/kv/long" + WAIT)
    for node in nodes:
        node.stop()


class Histories(unittest.TestCase):
    @timed
    def test_old_nodes_that_replay_for_long_give_way_to_the_recovered_cluster(self):
        with Cluster(etcd=True) as cluster:
            n1, *old = nodes = cluster.start()
            store_long_value(nodes)
            cluster.start()
            with Gateway(n1) as gateway:
                differs = {"key": b"long", "target": "VALUE", "result": "NOT_EQUAL", "value": b"-"}
                gateway("kv/txn", compare=[differs], success=[{"request_put": {"key": b"compared"}}])
            for node in old:
                put(node, "old")
                wait_until_logged(node)
            for node in old:
                node.kill()
            force_new_epoch(n1.stop())
            put(n1.start().wait_until_ready(), "recovered")

            disk = HeldDisk(cluster, ".blob")
            n1.freeze()
            wait_until_loading(*(node.start(**disk.variables) for node in old))
            time.sleep(SETTLED_SECONDS)
            disk.release()
            for node in old:
                wait_until("the old majority", lambda: node.request("GET", "/cluster").json()["majority"])
            n1.process.send_signal(signal.SIGCONT)
            for node in old:
                wait_until_fenced(node, "forcibly reconfigured")
            self.assertEqual(n1.ok("GET", "/kv/k" + WAIT).body, b"recovered")
            wait_until("the meeting", lambda: old[0].ok("GET", "/cluster").json()["history"].get("others"))
            for node in nodes:
                wait_until("fenced nodes not to count", lambda: node.gauge("other_histories") == 0)

    def test_a_recovered_node_waits_for_a_majority_that_is_opening_its_data(self):
        with Cluster(etcd=True) as cluster:
            n1, n2, n3 = nodes = cluster.start()
            store_long_value(nodes)
            force_new_epoch(n1)
            disk = HeldDisk(cluster, ".sst")
            wait_until_loading(n2.start(**disk.variables), n3.start(**disk.variables))
            self.assert_clients_can_retry(n2)
            for path in "/cluster", "/metrics":
                self.assertEqual(n2.request_once("GET", path, identity=None).status, 503)

            n1.start()
            wait_until("the reason", lambda: b"waits for n2" in n1.request_once("GET", "/readyz").body)
            self.assert_clients_can_retry(n1)
            self.assertRegex(cluster.cli("doctor").stdout, b"n1 is starting: .*waits for n2.*\tWait")
            # A peer that misses a few surveys may be about to serve.
            n3.kill()
            time.sleep(2)
            self.assertIn(b"waits for n2", n1.request_once("GET", "/readyz").body)
            n3.start(**disk.variables)
            disk.release()
            wait_until_fenced(n1, "serving majority")
            put(n2, "of the majority")
            self.assertNotIn("ready to serve", n1.log().rpartition("waits for n")[2])

    def assert_clients_can_retry(self, node):
        for method, path in ("GET", "/kv/k"), ("PUT", "/kv/k"), ("GET", "/watch"), ("GET", "/readyz"):
            self.assertEqual(node.request_once(method, path).status, 503, path)
        probes = {"/livez": 200, "/health?serializable=true": 200, "/health": 503, "/readyz": 503}
        for path, status in probes.items():
            self.assertEqual(node.request("GET", path, etcd=True).status, status, path)
        node.ok("GET", "/livez")
        with Gateway(node) as gateway:
            self.assertEqual(gateway.error("kv/put", key=b"k")[0], UNAVAILABLE)
        with Channel(node) as channel, self.assertRaises(GrpcError) as refusal:
            channel.call("/etcdserverpb.KV/Range", {1: b"k"})
        self.assertEqual(refusal.exception.code, UNAVAILABLE)

    def test_two_histories_that_serve_show_in_the_metrics_of_both(self):
        with Cluster(4) as cluster:
            *old, n4 = cluster.start()
            self.assertEqual(n4.gauge("other_histories"), 0)
            force_new_epoch(n4.stop())
            for node in old:
                node.freeze()
            n5 = cluster.add_node(votes=False)
            n4.start().wait_until_ready()
            n5.start(f"--join={n4.address}").wait_until_ready()
            for node in old:
                node.process.send_signal(signal.SIGCONT)
            for node in old[0], n4:
                wait_until("the other history", lambda: node.gauge("other_histories") == 1)
                put(node, node.name)


class Repair(unittest.TestCase):
    def responses(self, node, headers):
        """The status of each route, and the code of some calls on the etcd port."""
        found = {}
        for pattern, operations in DOCUMENT["paths"].items():
            path = re.sub(r"{\w+}", "1", re.sub(r"^/keyspaces/{\w+}", "/keyspaces/users", pattern))
            for method in sorted(operations.keys() & {"get", "put", "post", "delete"}):
                # These would stream the state of the intact node.
                if method != "get" or not path.endswith(("watch", "events", "snapshot")):
                    body = None if method == "get" else "{}"
                    response = node.request(method.upper(), path + "?timeout_ms=20", body, headers, None)
                    found[method, path] = response.status
        with Gateway(node) as gateway:
            for path in "kv/range", "kv/put":
                found["etcd", path] = gateway.error(path, key=b"k")[0]
        return found

    def check_repair(self, cluster):
        node, *peers = cluster.start()
        create_keyspace(node, "users", shards=1, replicas=3)
        headers = {}
        if cluster.tls:
            token = node.ok("POST", "/access/tokens" + WAIT, {"user": "admin"}).json()["token"]
            headers = {"Authorization": "Bearer " + token}
        fill(peers[0])
        truncate_log(node)
        for one in cluster.nodes:
            one.stop()
        node.start()
        wait_until("the replica", lambda: "level" in node.request("GET", "/cluster").json())
        intact = self.responses(node, headers)
        shutil.rmtree(node.stop().directory / "state")
        node.start()
        wait_until("the repair", lambda: b"restored" in node.request("GET", "/healthz").body)
        repairing = self.responses(node, headers)
        self.assertEqual({route: (intact[route], status) for route, status in repairing.items()
                          if status not in (intact[route], 200, 503, UNAVAILABLE)}, {})
        self.assertEqual(repairing["etcd", "kv/range"], UNAVAILABLE)

    def test_a_node_without_its_state_gives_no_final_error_that_an_intact_one_does_not(self):
        settings = SHORT_LOG + "\ntimeouts { request = 2s, suspect = 5s }"
        for tls in True, False:
            with self.subTest(tls=tls), Cluster(etcd=True, tls=tls, settings=settings) as cluster:
                self.check_repair(cluster)


class Systemd(unittest.TestCase):
    def test_nodes_that_wait_for_others_report_their_start(self):
        with Cluster(settings="replace_empty = true", tls=False) as cluster:
            n1, n2, n3 = cluster.nodes
            for node, options in (n1, []), (n2, [f"--join={n3.address}"]):
                systemd = Supervisor(cluster, node.name + ".socket")
                node.start(*options, **systemd.variables)
                # Sooner than the limit for any start.
                self.assertTrue(systemd.hears_ready(25), node.log())

    def test_a_node_that_is_opening_its_data_can_be_stopped(self):
        with Cluster(1, tls=False) as cluster:
            [node] = cluster.start()
            store_long_value([node])
            systemd = Supervisor(cluster, "socket")
            wait_until_loading(node.start(**HeldDisk(cluster, ".sst").variables, **systemd.variables))
            node.stop()
            self.assertEqual(systemd.socket.recv(999), b"STOPPING=1")

    def test_a_restart_that_times_out_is_a_failure(self):
        with Cluster(2, tls=False) as cluster:
            n1, n2 = nodes = cluster.start()
            store_long_value(nodes)
            disk = HeldDisk(cluster, ".blob")
            n2.start(**disk.variables)
            wait_until("the replica", lambda: "level" in n2.request("GET", "/cluster").json())
            self.assertNotEqual(n2.request("GET", "/kv/long?consistency=local&timeout_ms=500").status, 200)
            force_new_epoch(n1)
            n1.start()
            self.assertEqual(n2.process.wait(TIMEOUT_SECONDS), 1)
            self.assertIn("shutdown timed out during a restart", n2.log())
            disk.release()
            wait_until_fenced(n2.start(), "forcibly reconfigured")


class Doctor(unittest.TestCase):
    def test_loading_nodes_are_waited_for(self):
        with Cluster() as cluster:
            n1, n2, n3 = nodes = cluster.start()
            create_keyspace(n1, "users", shards=1, replicas=3)
            store_long_value(nodes)
            disk = HeldDisk(cluster, ".sst")
            n1.start()
            n2.start().wait_until_ready()

            def assert_advice(*loading):
                wait_until_loading(*loading)
                wait_until("the loss", lambda: len(loading) == sum(
                    not one["reachable"] for one in n1.ok("GET", "/cluster").json()["members"]))
                problems = json.loads(cluster.cli("--json", "doctor").stdout)["problems"]
                self.assertCountEqual([one["node"] for one in problems if one["check"] == "loading"],
                                      [node.name for node in loading])
                for one in problems:
                    self.assertNotRegex(one["remedy"], "Start |force-new-epoch|replace|remove", one)

            assert_advice(n3.start(**disk.variables))
            assert_advice(n2.stop().start(**disk.variables), n3)
