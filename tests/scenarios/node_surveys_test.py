# SPDX-License-Identifier: BSD-3-Clause
"""GET /doctor and all_nodes=true, for which one node asks the others."""
import contextlib
import http.client
import http.server
import json
import re
import signal
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from access_test import PASSWORD, basic, bearer
from actor_safety_test import PLAIN, call, send_to_dying_node
from cluster import Cluster, Node, wait_until
from handler_faults_test import FaultCase
from openapi_contract import validate
from workflows_test import WorkflowCase


def doctor(node: Node, headers: dict[str, str] | None = None, identity: str | None = "admin") -> Any:
    report = node.ok("GET", "/doctor", None, headers, identity=identity).json()
    validate(report, {"$ref": "#/components/schemas/Diagnosis"})
    return report


def findings(report: Any, check: str) -> list[Any]:
    return [one for one in report["problems"] + report["warnings"] if one["check"] == check]


def responding(report: Any) -> set[str]:
    return {node["name"] for node in report["nodes"] if node["responded"]}


def add_user(node: Node, name: str, role: str) -> dict[str, str]:
    """Returns the header with a token of the new user."""
    node.ok("PUT", "/access/users/" + name, {"roles": [role], "password": PASSWORD})
    return bearer(node.ok("POST", "/access/tokens", {"user": name}).json()["token"])


class NodesTest(unittest.TestCase):
    def test_with_tls_every_login_gets_the_findings_of_the_command_until_the_majority_is_lost(self) -> None:
        cluster = self.enterContext(Cluster(3))
        node, second, third = cluster.start()
        token = add_user(node, "eve", "observer")
        for headers, identity in (None, "admin"), (token, None), (basic("eve"), None):
            wait_until("all nodes", lambda headers=headers, identity=identity: (
                report := doctor(node, headers, identity))["healthy"] and len(responding(report)) == 3)

        third.kill()

        def agrees_with_command() -> bool:
            report = doctor(node)
            printed = json.loads(cluster.cli("doctor", "--json", "--endpoints=" + node.address).stdout)
            return bool(findings(report, "tolerance")) and report == printed

        wait_until("the command's findings", agrees_with_command)
        second.freeze()
        self.addCleanup(second.process.send_signal, signal.SIGCONT)
        [lost] = wait_until("the lost majority", lambda: findings(doctor(node, token, None), "majority"))
        self.assertIn("Start the missing members", lost["remedy"])
        self.assertEqual(node.ok("GET", "/programs?all_nodes").json()["silent_nodes"], ["n2", "n3"])

        with ThreadPoolExecutor(1) as pool:
            waiting = pool.submit(node.request, "GET", "/doctor")
            node.stop()
            with contextlib.suppress(OSError):
                self.assertIn(waiting.result().status, (200, 503))

    def test_without_tls_a_credential_goes_only_to_connected_nodes(self) -> None:
        cluster = self.enterContext(Cluster(3, tls=False))
        node, _, third = cluster.start()
        token = add_user(node, "root", "admin")
        node.ok("PUT", "/access/mode", {"mode": "users"})
        wait_until("all nodes", lambda: len(responding(doctor(node, token))) == 3)

        third.kill()
        wait_until("the loss", lambda: not node.ok(
            "GET", "/cluster", None, token).json()["members"][2]["reachable"])
        received: list[str | None] = []

        class Stranger(http.server.BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                received.append(self.headers["Authorization"])
                self.send_error(401)

        with http.server.HTTPServer(("127.0.0.1", third.http_port), Stranger) as stranger:
            threading.Thread(target=stranger.serve_forever).start()
            try:
                wait_until("a request", lambda: doctor(node, token) and received)
                report = doctor(node, token)
            finally:
                stranger.shutdown()
        self.assertEqual(set(received), {None})
        self.assertEqual((responding(report), findings(report, "credentials")), ({"n1", "n2"}, []))

    def test_many_clients_share_a_survey(self) -> None:
        cluster = self.enterContext(Cluster(2, tls=False))
        node, other = cluster.start()
        with ThreadPoolExecutor(20) as pool:
            list(pool.map(lambda _: node.ok("GET", "/doctor"), range(200)))
        metrics = other.ok("GET", "/metrics").body.decode()
        [surveys] = re.findall(r'^quorate_http_requests_total{.*"GET /cluster".*} (\d+)$', metrics, re.M)
        self.assertLess(int(surveys), 20)


class RunsTest(WorkflowCase):
    def test_counts_cover_the_shards_of_other_nodes_and_keys_are_shown_only_to_their_readers(self) -> None:
        self.open(size=2, tls=True, WORKFLOWS="noexcept")
        self.node.ok("PUT", "/keyspaces/trips?timeout_ms=60000", {"replicas": 1})
        self.node.wait_until_stable("trips", lambda shards: shards[0]["members"] != shards[1]["members"])
        observer = add_user(self.node, "eve", "observer")
        keys = {f"secret{number}" for number in range(8)}
        for key in keys:
            self.confirmed(key, 1)
        report = wait_until("the count", lambda: (
            report := doctor(self.node))["troubles"]["stopped_runs"] == len(keys) and report)
        self.assertEqual({(one["keyspace"], one["workflow"], one["key"])
                          for one in findings(report, "workflow_stopped")},
                         {("trips", "trip", key) for key in keys})
        restricted = doctor(self.node, observer, None)
        self.assertNotIn("secret", json.dumps(restricted))
        self.assertEqual(restricted["troubles"], report["troubles"])

        def shards(query: str) -> list[int]:
            page = self.node.ok("GET", "/actors/status" + query).json()
            validate(page, {"$ref": "#/components/schemas/ActorStatus"})
            return [group["shard"] for group in page["groups"] if group["keyspace"] == "trips"]

        wait_until("one shard here", lambda: len(shards("")) == 1)
        self.assertEqual(shards("?all_nodes=true"), [0, 1])

    def test_a_finding_names_its_queue(self) -> None:
        self.open()
        self.confirmed("t", 1)
        [finding] = wait_until("the finding", lambda: findings(json.loads(
            self.cluster.cli("doctor", "--json", "--actor-delay-max=1ms").stdout), "workflow_tasks"))
        self.assertEqual((finding["workflow"], finding["queue"]), ("trip", "GetQuote"))


class ProgramsTest(FaultCase):
    def test_an_embedded_node_lists_and_ends_the_suspension_of_another(self) -> None:
        self.open(2, tls=True, first_amount=0, NO_PROBES="1", EMBEDDED="1")
        other = self.cluster.nodes[1]
        observer = add_user(self.node, "eve", "observer")
        send_to_dying_node(other, PLAIN, "Ask", "abort")

        def queries(headers: dict[str, str] | None = None) -> Any:
            page = self.node.ok("GET", "/programs?all_nodes=true", None, headers,
                                identity=None if headers else "admin").json()
            validate(page, {"$ref": "#/components/schemas/Programs"})
            return page["queries"]

        [query] = wait_until("the suspension", queries)
        self.assertEqual((query["node"], query.pop("key")), ("n2", "all"))
        self.assertEqual(wait_until("the observer's list", lambda: queries(observer)), [query])
        report = doctor(self.node, observer, None)
        [finding] = findings(report, "suspension")
        self.assertNotIn('"all"', finding["message"])
        self.assertEqual((finding["actor"], report["troubles"]["suspensions"]), ("ledger", 1))

        other.wait_until_ready()
        wait_until("the relay", lambda: not self.node.ok(
            "POST", "/programs/resume?all_nodes=true").json()["silent_nodes"])
        wait_until("the query to run", lambda: call(other, PLAIN, "Ask", how="none").status == 200)

    def test_an_abort_reaches_the_other_nodes_before_it_ends_this_one(self) -> None:
        self.open()
        with ThreadPoolExecutor(1) as pool:
            pool.submit(self.stall, PLAIN)
            wait_until("the calls", lambda: len(self.findings("hanging_handler")) == 3)
            with contextlib.suppress(OSError, http.client.HTTPException):
                self.node.request("POST", "/programs/abort?all_nodes=true")
            self.await_restarts(3)
        self.check_totals(PLAIN, 5)
