# SPDX-License-Identifier: BSD-3-Clause
"""A program's own endpoints and messages stay reachable beside built-in ones of the same name."""
import unittest

from actor_safety_test import PROGRAM, last_line
from cluster import Cluster

BUILT_IN = {"X-Quorate-Endpoint": "built-in"}
CUSTOM = {"custom": True}


class CustomRoutesTest(unittest.TestCase):
    def check_routes(self, **settings):
        with Cluster(1) as cluster:
            routes = "/workflows /keyspaces /actors/{name} /orders"
            [node] = cluster.start(program=PROGRAM, CUSTOM_ROUTES=routes, **settings)
            for path in "/workflows", "/keyspaces", "/actors/status":
                # Each of the two has its own permissions.
                self.assertEqual(node.ok("GET", path, identity=None).json(), CUSTOM)
                node.ok("HEAD", path, identity=None)
                self.assertEqual(node.ok("OPTIONS", path).headers["Allow"], "GET, HEAD, OPTIONS")
                self.assertEqual(node.request("GET", path, None, BUILT_IN, identity=None).status, 401)
                self.assertNotEqual(node.ok("GET", path, None, BUILT_IN).json(), CUSTOM)
            self.assertEqual(node.ok("GET", "/orders", None, BUILT_IN).json(), CUSTOM)
            self.assertEqual(node.ok("POST", "/actors/pause").status, 200)
            metrics = node.ok("GET", "/metrics").body
            for label in b'"GET /workflows"', b'"GET /workflows (built-in)"':
                self.assertIn(label, metrics)

            node.ok("PUT", "/keyspaces/books?timeout_ms=60000", {"shards": 1, "replicas": 1})
            self.assertIn(b"books", cluster.cli("keyspace", "list").stdout)
            self.assertIn("endpoint GET /workflows overlaps the built-in GET /workflows;", node.log())
            self.assertIn("endpoint GET /actors/{name} overlaps the built-in GET /actors/", node.log())
            self.assertNotIn("/orders", node.log())

    def test_a_custom_route_wins_and_tools_reach_the_built_in_one(self):
        self.check_routes()

    def test_the_same_holds_for_an_embedded_node(self):
        self.check_routes(EMBEDDED="1")

    def test_a_reserved_or_repeated_route_is_refused(self):
        for routes in "/livez", "/workflows /workflows":
            with Cluster(1, tls=False) as cluster:
                node = cluster.nodes[0].start(program=PROGRAM, CUSTOM_ROUTES=routes)
                self.assertIn("is already registered", last_line(node))

    def test_an_actor_keeps_a_message_that_is_named_like_those_of_workflows(self):
        with Cluster(1, tls=False) as cluster:
            [node] = cluster.start(program=PROGRAM, RELEASE="renamed")
            self.assertIn(b"quorate.workflow.Add", node.ok("GET", "/actors").body)
            for total, name in enumerate(("Add", "quorate.workflow.Add"), 1):
                response = node.ok("POST", f"/actors/ledger/{name}?wait=true&timeout_ms=60000", {"amount": 1})
                self.assertEqual(response.json(), total)
