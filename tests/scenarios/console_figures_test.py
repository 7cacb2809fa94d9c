# SPDX-License-Identifier: BSD-3-Clause
"""The figures behind the console and the alerts. tests/console checks how a browser shows them."""
import contextlib
import os
import re
import unittest

from cluster import Cluster, timed, wait_until

BACKUP_TIME = "backup_last_success_timestamp_seconds"


def state(node):
    return node.ok("GET", "/console/state").json()


def figures(viewer, node):
    return state(viewer)["nodes"].get(node.name, {})


def metric(node, name):
    return float(re.search(rf"^quorate_{name} (\S+)$", node.ok("GET", "/metrics").body.decode(), re.M)[1])


class ConsoleFiguresTest(unittest.TestCase):
    def test_a_voter_shows_the_traffic_of_a_non_voting_node(self):
        with Cluster(size=1, etcd=True) as cluster:
            voter, = cluster.start()
            other = cluster.join()
            voter.ok("PUT", "/kv/a", "1")
            voter.ok("POST", "/leases", {"ttl_ms": 600_000})
            idle = wait_until("figures", lambda: figures(voter, other))
            self.assertEqual((idle["reads"], idle["etcd_requests"], idle["watches"]), (0, 0, 0))
            self.assertIn(idle["version"].encode(), cluster.cli("--version").stdout)
            self.assertGreater(idle["disk_bytes"], idle["free_bytes"])
            wait_until("the lease", lambda: state(voter)["store"]["leases"] == 1)
            wait_until("reads", lambda: other.ok("GET", "/kv/a") and figures(voter, other)["reads"] > 0)
            with contextlib.closing(other.connect()) as watch:
                watch.request("GET", "/watch?key=a")
                wait_until("etcd calls", lambda: other.ok("POST", "/v3/kv/range", {"key": "YQ=="}, etcd=True)
                           and figures(voter, other)["etcd_requests"] > 0)
                wait_until("the watch", lambda: figures(voter, other)["watches"] == 1)

    def test_a_copy_to_another_node_shows_its_progress(self):
        with Cluster(size=1, settings="limits { move-bytes = 1MiB, log-bytes = 2MiB }") as cluster:
            voter, = cluster.start()
            voter.ok("PUT", "/keyspaces/k?timeout_ms=60000", {"shards": 1, "replicas": 1})
            for number in range(60):
                voter.ok("PUT", f"/keyspaces/k/kv/{number}?wait=true&timeout_ms=60000", os.urandom(500_000))
            other = cluster.join()
            wait_until("a second replica", lambda: voter.request(
                "PUT", "/keyspaces/k", {"replicas": 2}).status < 300)
            copy, = wait_until("progress", lambda: [
                one for one in figures(voter, other).get("transfers", [])
                if "keyspace" in one and 0 < one["done_bytes"] < one["total_bytes"]])
            self.assertEqual((copy["keyspace"], copy["shard"], copy["from"]), ("k", 0, "n1"))

    @timed
    def test_failed_writes_have_no_latency(self):
        with Cluster(size=2, tls=False, product_timeouts=True) as cluster:
            node, other = cluster.start()
            wait_until("writes", lambda: other.ok("PUT", "/kv/a", "1") and figures(node, other).get("writes"))
            other.kill()
            wait_until("the loss", lambda: not state(node)["cluster"]["majority"])

            def figures_of_failures():
                self.assertGreaterEqual(node.request("PUT", "/kv/a?timeout_ms=50", "1").status, 500)
                sample = state(node)["samples"][-1]
                return sample["refused"] > 2 and sample

            sample = wait_until("failed writes", figures_of_failures)
            self.assertEqual((sample["writes"], sample["p50_ms"], sample["p99_ms"]), ({"n1": 0}, 0, 0))

    def test_a_change_without_a_user_is_anonymous(self):
        with Cluster(size=1, tls=False) as cluster:
            node, = cluster.start()
            node.ok("PUT", "/keyspaces/k", {"shards": 1, "replicas": 1})
            node.ok("DELETE", "/keyspaces/k")
            self.assertIn("an anonymous client: DELETE /keyspaces/k",
                          [event["text"] for event in state(node)["events"]])

    def test_the_last_backup_is_reported(self):
        with Cluster(size=1) as cluster:
            node, = cluster.start()
            self.assertNotIn("backup", state(node)["cluster"])
            self.assertEqual(metric(node, BACKUP_TIME), 0)
            done = cluster.cli("--timeout=60s", "backup", "create", str(cluster.path / "backups"))
            self.assertEqual(done.returncode, 0, done.stderr)
            backup = wait_until("the record", lambda: state(node)["cluster"].get("backup"))
            self.assertAlmostEqual(metric(node, BACKUP_TIME), backup["saved_ms"] / 1000, places=2)
            self.assertGreater(backup["bytes"], 0)
            self.assertLess(backup["age_s"], 3600)

    def test_a_waiting_node_is_alive_but_not_ready_and_does_not_quote_itself(self):
        with Cluster(size=2) as cluster:
            node = cluster.nodes[0]
            node.start(f"--join={node.address}")
            wait_until("the refusal", lambda: "responded" in node.ok("GET", "/cluster").json()["reason"])
            refusal = node.request("POST", "/cluster/nodes", {"name": "n2", "disk": "2"})
            self.assertEqual(refusal.status, 503)
            self.assertNotIn(b"responded", refusal.body)
            node.ok("GET", "/livez")
            self.assertEqual((metric(node, "ready"), metric(node, "founded")), (0, 0))

    def test_a_member_with_an_empty_disk_can_be_scraped(self):
        with Cluster() as cluster:
            first, _, emptied = cluster.start()
            cluster.run_cert("user", "demo", "prometheus")
            first.ok("PUT", "/access/users/prometheus?wait=true&timeout_ms=60000", {"roles": ["observer"]})
            emptied.wipe()
            emptied.start()
            wait_until("the new disk", lambda: state(first)["cluster"].get("new_disks") == ["n3"])
            page = emptied.ok("GET", "/metrics", identity="prometheus").body
            self.assertEqual(page, b"# TYPE quorate_ready gauge\nquorate_ready 0\n")
            self.assertEqual(emptied.request("GET", "/metrics", identity=None).status, 401)
