# SPDX-License-Identifier: BSD-3-Clause
"""Handlers that crash, hang or differ on real nodes, and what administrators see and do."""
import contextlib
import http.client
import json
import unittest
from concurrent.futures import ThreadPoolExecutor

from actor_safety_test import PLAIN, PROGRAM, SHARDED, add, call, create_keyspace, send_to_dying_node, total
from cluster import Cluster, wait_until
from openapi_contract import DOCUMENT, read_checked
from supervisor import Supervisor

SUSPENDED = 'message "fragile.{}" of the actor "ledger" with the key "all" has crashed or hung'


def reached(request):
    """The response of a node that may be restarting."""
    def attempt():
        with contextlib.suppress(OSError, http.client.HTTPException):
            return (response := request()).status < 500 and response
    return wait_until("a response", attempt)


class FaultCase(unittest.TestCase):
    def open(self, size=3, settings="", tls=False, first_amount=5, **environment):
        self.cluster = self.enterContext(Cluster(size, settings=settings, tls=tls))
        self.supervisor = self.enterContext(Supervisor(self.cluster, program=PROGRAM, **environment))
        self.node = self.cluster.nodes[0]
        create_keyspace(self.node, size)
        for scope in (PLAIN, SHARDED) if first_amount else ():
            add(self.node, scope, first_amount)

    def cli(self, *arguments, code=0):
        result = self.cluster.cli("--timeout=60s", *arguments)
        self.assertEqual(result.returncode, code, result)
        return (result.stdout + result.stderr).decode()

    def findings(self, check):
        result = self.cluster.cli("program", "status", "--json")
        found = json.loads(result.stdout)["findings"] if result.returncode == 0 else []
        return [one["message"] for one in found if one["check"] == check]

    def await_finding(self, check):
        return wait_until(check, lambda: self.findings(check))[0]

    def await_restarts(self, count):
        wait_until("the restarts", lambda: self.supervisor.restarts.total() >= count)

    def check_refused(self, scope, message, **fields):
        response = reached(lambda: call(self.node, scope, message, **fields))
        self.assertEqual(response.status, 400, response.body)
        self.assertIn(SUSPENDED.format(message), response.json()["message"])

    def check_totals(self, scope, expected):
        for node in self.cluster.nodes:
            self.assertEqual(reached(lambda node=node: call(node, scope, "Total")).json(), expected)

    def stall(self, scope):
        with contextlib.suppress(OSError, http.client.HTTPException):
            call(self.node, scope, "Stall", file=str(self.cluster.path / "never"))


class Crashes(FaultCase):
    def test_a_crashing_command_restarts_each_node_once_and_is_shown_everywhere(self):
        self.open(tls=True)
        for scope in PLAIN, SHARDED:
            send_to_dying_node(self.node, scope, "Fail", "abort")
            self.check_refused(scope, "Fail", how="abort")
            self.check_totals(scope, 5)
            self.assertEqual(self.supervisor.restarts, {"n1": 1, "n2": 1, "n3": 1})
            self.assertFalse(self.supervisor.exits)
        self.assertEqual(self.node.gauge("handler_restarts_total"), 1)
        self.assertGreater(self.node.gauge("handler_probe_crashes_total"), 0)
        wait_until("the metric", lambda: self.node.gauge("handler_suspensions") == 2)
        self.assertIn('with the key "all" has crashed or hung in group 0', self.cli("doctor", code=1))
        with contextlib.closing(self.node.connect()) as connection:
            connection.request("GET", "/programs")
            page = read_checked(DOCUMENT["paths"]["/programs"]["get"], connection.getresponse())
        self.assertEqual(page["groups"][0]["suspensions"][0]["key"], "all")

        self.cluster.run_cert("user", "demo", "eve")
        self.cli("user", "add", "eve", "--role=observer")
        page = self.node.ok("GET", "/programs", identity="eve").json()
        self.assertNotIn("key", page["groups"][0]["suspensions"][0])

        self.assertEqual(call(self.node, PLAIN, "Fail", how="none").status, 200)
        self.assertEqual(self.cli("program", "resume").count("ended\t"), 2)
        self.assertEqual(self.node.ok("GET", "/programs").json()["suspects"], [])

    def test_every_kind_of_crash_is_refused_also_in_an_embedded_node(self):
        for how, mode in [("recursion", {}), ("exit", {}), ("memory", {}), ("abort", {"EMBEDDED": "1"})]:
            with self.subTest(how=how, **mode):
                self.open(1, **mode)
                send_to_dying_node(self.node, SHARDED, "Fail", how)
                self.check_refused(SHARDED, "Fail", how=how)
                self.check_totals(SHARDED, 5)
                self.assertEqual(self.supervisor.restarts.total(), 1)
                self.doCleanups()

    def test_a_crashing_command_of_a_state_machine_is_refused(self):
        self.open(CUSTOM_SERVICE="1")

        def send(body):
            return self.node.request_once("POST", "/command?service=64&key=k&wait=true", body)

        self.assertEqual(send("+").body, b"k=1")
        for _ in range(2):
            refusal = reached(lambda: send("abort"))
            self.assertIn("a request to the state machine", refusal.json()["message"].lower())
        self.assertEqual(reached(lambda: send("+")).body, b"k=2")
        self.assertEqual(self.supervisor.restarts, {"n1": 1, "n2": 1, "n3": 1})
        self.assertIn('with the key "k"', self.await_finding("suspension"))

    def test_a_crashing_query_is_refused_and_without_probes_suspended(self):
        for mode, sound_status in ({}, 200), ({"NO_PROBES": "1"}, 400):
            with self.subTest(**mode):
                self.open(1, **mode)
                send_to_dying_node(self.node, PLAIN, "Ask", "abort")
                self.check_refused(PLAIN, "Ask", how="abort")
                self.assertEqual(call(self.node, PLAIN, "Ask", how="none").status, sound_status)
                self.assertEqual(self.supervisor.restarts.total(), 1)
                self.assertEqual("no probes can be started" in self.node.log(), bool(mode))
                self.assertIn("has crashed n1 outside a command", self.await_finding("suspension"))
                self.cli("program", "resume")
                self.assertEqual(call(self.node, PLAIN, "Ask", how="none").status, 200)
                self.doCleanups()

    def test_without_confirmation_a_refusal_without_a_lost_member_needs_an_administrator(self):
        self.open(settings="confirm-results = false")
        self.supervisor.lose(self.cluster.nodes[2])
        send_to_dying_node(self.node, PLAIN, "Fail", "abort")
        self.assertIn("group 0 waits for n3", self.await_finding("unconfirmed_result"))
        self.cli("program", "force")
        self.check_refused(PLAIN, "Fail", how="abort")
        add(self.node, PLAIN, 1)
        self.assertEqual(reached(lambda lost=self.cluster.nodes[2].start(program=PROGRAM):
                                 call(lost, PLAIN, "Total")).json(), 6)


class Hangs(FaultCase):
    def test_an_administrator_aborts_a_call(self):
        self.open()
        self.assertIn("No handler has been running", self.cli("program", "abort", code=3))
        with ThreadPoolExecutor(1) as pool:
            pool.submit(self.stall, PLAIN)
            wait_until("the calls", lambda: len(self.findings("hanging_handler")) == 3)
            self.assertGreater(self.node.gauge("handler_running_seconds"), 0)
            self.cli("program", "abort")
        self.check_totals(PLAIN, 5)
        # The next one hangs only the probes.
        with ThreadPoolExecutor(1) as pool:
            pool.submit(self.stall, PLAIN)
            wait_until("the calls", lambda: len(self.findings("hanging_handler")) == 3)
            self.cli("program", "abort")
        self.check_totals(PLAIN, 5)
        self.assertEqual(self.supervisor.restarts.total(), 3)

    def test_a_timeout_aborts_it(self):
        self.open(1, settings="timeouts { handler = 2s }")
        self.stall(SHARDED)
        self.check_refused(SHARDED, "Stall", file="/missing")
        self.assertIn("has exceeded cluster.timeouts.handler", self.node.log())
        self.assertEqual(call(self.node, SHARDED, "Stall", file="/").status, 200)
        self.check_totals(SHARDED, 6)
        self.assertEqual(self.supervisor.restarts.total(), 1)

    def test_a_query_that_hangs_is_named_and_aborted(self):
        for settings in "", "timeouts { handler = 2s }":
            with self.subTest(settings=settings):
                self.open(1, settings=settings)
                with contextlib.suppress(OSError, http.client.HTTPException):
                    call(self.node, SHARDED, "Await", timeout_ms=1000, file=str(self.cluster.path / "never"))
                if not settings:
                    self.assertIn("fragile.Await of the actor ledger", self.await_finding("hanging_handler"))
                    self.assertGreaterEqual(self.node.gauge("handler_running_seconds"), 5)
                    self.cli("program", "abort")
                self.await_restarts(1)
                self.assertEqual(reached(lambda: call(self.node, SHARDED, "Await", file="/")).status, 200)
                if settings:
                    self.check_refused(SHARDED, "Await", file="/missing")
                self.assertEqual(self.supervisor.restarts.total(), 1)
                self.doCleanups()

    def test_a_call_that_hangs_on_one_node_is_not_suspended(self):
        self.open()
        self.supervisor.replace(self.cluster.nodes[2], program=PROGRAM, STALL_SUFFIX="-missing")
        fields = {"file": str(self.cluster.path)}
        self.assertEqual(call(self.node, PLAIN, "Stall", **fields).status, 200)
        self.await_finding("hanging_handler")
        self.cli("program", "abort")
        self.assertIn("has crashed or hung only on n3", self.await_finding("member_crash"))
        self.assertEqual(reached(lambda: call(self.cluster.nodes[2], PLAIN, "Stall", **fields)).status, 200)
        self.check_totals(PLAIN, 7)
        self.assertEqual(self.supervisor.restarts, {"n3": 1})
        self.assertIn("only on n3", self.cli("program", "resume"))


class Disputes(FaultCase):
    def test_a_handler_that_is_not_deterministic_is_named_and_keeps_working(self):
        self.open(first_amount=0, RELEASE="random")
        for scope in PLAIN, SHARDED:
            self.assertIn(call(self.node, scope, "Add", amount=5).status, (200, 504))
        wait_until("the disputes", lambda: len(self.findings("dispute")) == 2)
        self.assertIn('fragile.Add of the actor ledger with the key "all"', self.findings("dispute")[0])
        for scope in PLAIN, SHARDED:
            for node in self.cluster.nodes:
                total(node, scope)  # waits for its repair
                add(node, scope, 1)
            self.check_totals(scope, 8)
        self.assertEqual(self.node.gauge("handler_disputes"), 2)

    def test_a_shard_without_a_winner_says_why_it_refuses(self):
        self.open()
        self.supervisor.lose(self.cluster.nodes[2])
        for node in self.cluster.nodes[:2]:
            self.supervisor.replace(node, program=PROGRAM, RELEASE="random")
        wait_until("the reason",
                   lambda: b"members' states differ" in call(self.node, SHARDED, "Add", 500, amount=1).body)

    def test_an_administrator_names_the_winner_if_a_member_is_missing(self):
        self.open()
        self.supervisor.lose(self.cluster.nodes[2])
        for node in self.cluster.nodes[:2]:
            self.supervisor.replace(node, program=PROGRAM, RELEASE="random")
        self.assertIn(b"no majority agrees", call(self.node, PLAIN, "Add", amount=1).body)
        self.await_finding("undecided_dispute")
        unknown = self.node.request("POST", "/programs/winner?node=n9")
        self.assertIn("must name a node", unknown.json()["message"])
        self.assertIn("that n3 can win", self.cli("program", "winner", "n3", code=3))
        for node in self.cluster.nodes[:2]:
            node.ok("POST", "/programs/winner?node=n3")
        self.cli("program", "winner", "n2")
        self.await_finding("dispute")
        self.assertEqual(reached(lambda: call(self.node, PLAIN, "Add", amount=1)).json(), 7)
