# SPDX-License-Identifier: BSD-3-Clause
"""`quorate pool`, and what `quorate doctor` says about pools, against a scripted node."""
import json
import unittest
from typing import Any

from cli_support import quorate, rows
from scripted_server import DISCONNECT, ScriptedServer

IDLE = {"reachable": True, "instances": 0, "running": 0, "load": 0, "completed": 0, "restarts": 0}
FAILING = IDLE | {"instances": 2, "restarts": 5, "failures_in_a_row": 3, "last_failure": "has quit"}
POOLS = {"pools": [
    {"name": "billing", "singleton": True, "nodes": [
        IDLE | {"name": "n1", "failures_in_a_row": 3},
        IDLE | {"name": "n2", "instances": 1, "running": 1, "load": 4, "token": 7}]},
    {"name": "renderer", "nodes": [FAILING | {"name": "n1"}, {"name": "n2", "reachable": False}]},
    {"name": "unplaced", "nodes": []}]}


def error(status: int, code: str) -> tuple[int, str]:
    return status, json.dumps({"status": "error", "error": code, "message": "No."}, separators=(",", ":"))


class PoolCommands(unittest.TestCase):
    def test_list_has_a_line_per_pool_and_node(self) -> None:
        with ScriptedServer((200, json.dumps(POOLS))) as node:
            result = quorate(f"--endpoints={node.address}", "pool", "list")
        self.assertEqual([" ".join(row) for row in rows(result.stdout)], [
            "billing singleton n1 standby 0/0 0 0 0", "billing singleton n2 running 1/1 4 0 0",
            "renderer pool n1 failing 0/2 0 0 5", "renderer pool n2 unreachable - - - -",
            "unplaced pool - no-nodes - - - -"])

    def test_a_call_is_repeated_only_if_it_has_not_run(self) -> None:
        for first, code, attempts in ((error(503, "shutting_down"), 0, 2), (error(429, "overloaded"), 0, 2),
                                      (error(504, "unknown_outcome"), 4, 1), (DISCONNECT, 4, 1),
                                      ((503, "<html>"), 4, 1), (error(412, "precondition_failed"), 1, 1)):
            with self.subTest(first), ScriptedServer(first, (200, "1")) as node:
                result = quorate(f"--endpoints={node.address}", "pool", "call", "renderer", "Render", "{}")
                self.assertEqual((result.returncode, len(node.requests)), (code, attempts), result.stderr)
                path, headers, _ = node.requests[0]
                self.assertEqual(path, "/pools/renderer/Render?timeout_ms=27000")
                self.assertNotIn("Idempotency-Key", headers)

    def test_fences_are_reset_in_every_shard(self) -> None:
        with ScriptedServer((200, '{"shards":[{"shard":0},{"shard":1}]}'), (200, '{"count":1}')) as node:
            result = quorate(f"--endpoints={node.address}", "--keyspace=k", "pool", "reset-fences", "billing")
        self.assertEqual(result.stdout, b"2\n")
        self.assertEqual(node.requests[-1][0], "/keyspaces/k/pools/billing/fences?shard=1&shards=2")

    def doctor(self, metrics: str, level: int = 8, pools: Any = POOLS) -> tuple[list[Any], int]:
        """Returns the findings about pools, and the number of requests for /pools."""
        view = {"node": "n1", "log": {}, "founded": True, "majority": True, "level": level}
        pages = {"/cluster": json.dumps(view), "/metrics": metrics, "/pools": json.dumps(pools)}
        with ScriptedServer(lambda _, path: (200, pages.get(path, "{}"))) as node:
            report = json.loads(quorate(f"--endpoints={node.address}", "--json", "doctor").stdout)
        return ([one for one in report["problems"] + report["warnings"] if one["check"].startswith("pool")],
                sum(request[0] == "/pools" for request in node.requests))

    def test_doctor_asks_for_pools_only_if_the_metrics_name_one(self) -> None:
        self.assertEqual(self.doctor("quorate_ready 1\n"), ([], 0))

    def test_a_node_whose_calls_fail_or_hang_is_named(self) -> None:
        running = IDLE | {"instances": 1, "running": 1}
        pools = {"pools": [{"name": "renderer", "nodes": [
            running | {"name": "n1", "failed_calls_in_a_row": 4},
            running | {"name": "n2", "failed_calls_in_a_row": 5},
            running | {"name": "n3", "hanging": True}, running | {"name": "n4", "stuck": True}]}]}
        with ScriptedServer((200, json.dumps(pools))) as node:
            result = quorate(f"--endpoints={node.address}", "pool", "list")
        self.assertEqual([row[3] for row in rows(result.stdout)], ["running", "failing", "hanging", "stuck"])
        found = self.doctor('quorate_pool_calls_waiting{pool="renderer"} 0\n', pools=pools)[0]
        self.assertEqual([(one["check"], one["node"]) for one in found],
                         [("pool_stuck", "n4"), ("pool_failures", "n2"), ("pool_failures", "n3")])

    def test_doctor_names_what_is_wrong_with_pools(self) -> None:
        metrics = 'quorate_pool_calls_waiting{pool="renderer"} 9\n'
        self.assertEqual([one["message"] for one in self.doctor(metrics)[0]], [
            "the pool renderer has no running instance", "the pool unplaced has no running instance",
            "instances of the pool renderer have failed 3 times in a row on n1; the last one has quit",
            "n2 is selected for the pool renderer, but is unreachable",
            "the pool renderer has 9 calls waiting for an instance"])
        self.assertEqual([one["check"] for one in self.doctor(metrics, level=7)[0]], ["pool_level"])
