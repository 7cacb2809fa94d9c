# SPDX-License-Identifier: BSD-3-Clause
"""Instances that start slowly, cannot start, get stuck or start programs, on real nodes."""
import json
import unittest

from cluster import wait_until
from pools_rig import PROGRAM, PoolCluster


class Probes(unittest.TestCase):
    def restart(self, node, *switches):
        node.stop()
        for switch in switches:
            (self.cluster.path / switch).touch()
        return node.start(program=PROGRAM, POOLS="process").wait_until_ready()

    def await_pool_check(self, node):
        wait_until("the check of the pools", lambda: "still starting" in str(
            node.request("GET", "/readyz?shards").json()))

    def test_a_rollout_waits_for_a_starting_pool_but_not_beyond_its_timeout(self):
        settings = 'pools = [{ name = "worker", handler-timeout = 5s }]'
        self.cluster = self.enterContext(PoolCluster(2, settings=settings))
        node = self.restart(self.cluster.start_nodes()[1], "slow-n2")
        self.await_pool_check(node)
        self.assertEqual(node.request("GET", "/readyz").status, 200)
        wait_until("the timeout", lambda: node.request("GET", "/readyz?shards=rollout").status == 200)
        self.assertIn("still starting", node.request("GET", "/readyz?shards=rollout").json()["warnings"][0])
        self.assertEqual(self.cluster.cli("health").returncode, 1)
        (self.cluster.path / "slow-n2").unlink()
        self.assertEqual(self.cluster.cli("health", "--wait=60s").returncode, 0)

    def test_a_pool_that_cannot_start_delays_a_rollout_only_while_it_runs_elsewhere(self):
        self.cluster = self.enterContext(PoolCluster(2))
        first, second = self.cluster.start_nodes()
        self.await_pool_check(self.restart(second, "broken-n2"))
        self.assertEqual(second.request("GET", "/readyz?shards=rollout").status, 503)
        self.restart(first, "broken-n1")
        result = self.cluster.cli("health", "--wait=60s")
        self.assertEqual(result.returncode, 0, result)
        self.assertIn(b"has no running instance", result.stderr)


class Handlers(unittest.TestCase):
    def test_a_stuck_singleton_moves_and_doctor_names_its_node(self):
        settings = 'pools = [{ name = "writer", handler-timeout = 1s }]'
        cluster = self.enterContext(PoolCluster(2, settings=settings))
        node = cluster.start_nodes()[0]
        self.addCleanup((cluster.path / "release").touch)
        holder = cluster.holder(node)["node"]
        for _ in range(2):
            held = node.request_once("POST", "/pools/writer/Work", {"id": cluster.new_id(), "how": "hold"})
            self.assertIn("handler-timeout", held.json()["message"])
        self.assertNotEqual(cluster.holder(node)["node"], holder)
        problems = json.loads(cluster.cli("--json", "doctor").stdout)["problems"]
        self.assertEqual([one["node"] for one in problems if one["check"] == "pool_stuck"], [holder])

    def test_a_program_that_a_handler_starts_would_inherit_no_socket(self):
        cluster = self.enterContext(PoolCluster(2))
        for node in cluster.start_nodes():
            response = node.ok("POST", "/pools/worker/Work", {"id": cluster.new_id(), "how": "inspect"})
            self.assertEqual(int(response.json()["token"]), 0)
