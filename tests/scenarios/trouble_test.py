# SPDX-License-Identifier: BSD-3-Clause
"""Stopped runs, waiting tasks, dead letters and failing handlers in the metrics, console and doctor."""
import json
import re
import unittest

from cluster import TIMEOUT_SECONDS, Cluster, Node, wait_until
from scripted_server import ScriptedServer
from workflows_test import PROGRAM, WorkflowCase, quote

STOPPED = 'workflow_stopped_runs{workflow="trip"}'
WAITED = 'workflow_task_wait_seconds{workflow="trip",task="GetQuote"}'


def series(node: Node) -> dict[str, float]:
    page = node.ok("GET", "/metrics").body.decode()
    return {name: float(value) for name, value in re.findall(r"^quorate_(.+) (\S+)$", page, re.M)}


def troubles(node: Node) -> dict[str, int]:
    counts = node.ok("GET", "/doctor").json()["troubles"]
    return {kind: count for kind, count in counts.items() if count}


class RunsTest(WorkflowCase):
    def findings(self, check: str, *options: str) -> list[str]:
        report = json.loads(self.cluster.cli("doctor", "--json", "--actor-delay-max=1s", *options).stdout)
        return [one["message"] for one in report["problems"] + report["warnings"] if one["check"] == check]

    def test_stopped_runs_are_counted_across_a_split_and_while_their_shards_sleep(self) -> None:
        self.open(WORKFLOWS="noexcept")
        self.assertEqual((series(self.node)[STOPPED], troubles(self.node)), (0, {}))
        for number in range(9):
            self.confirmed(f"t{number}", 1)
        self.trips.start({"trip": "running"})
        wait_until("the gauge", lambda: series(self.node)[STOPPED] == 9)
        self.cli("keyspace", "split", "trips", "--shards=4")
        self.node.wait_until_stable("trips", lambda shards: len(shards) == 4)
        wait_until("scraped shards to sleep", lambda: series(self.node)['shard_awake{keyspace="trips"}'] == 0)
        self.assertEqual(series(self.node)[STOPPED], 9)
        wait_until("the count", lambda: troubles(self.node) == {"stopped_runs": 9})
        self.cli("workflow", "terminate", "trip", "--all", "--status=stopped")
        wait_until("the gauge to fall", lambda: series(self.node)[STOPPED] == 0)
        wait_until("the count to fall", lambda: troubles(self.node) == {})

    def test_a_task_ages_until_a_worker_takes_it(self) -> None:
        self.open()
        self.confirmed("t", 2)
        wait_until("the gauge", lambda: series(self.node).get(WAITED, 0) > 0.5)
        self.assertEqual(series(self.node)['workflow_overdue_tasks{workflow="trip",task="GetQuote"}'], 0)
        with self.serving(quote):
            self.trips.result("t", TIMEOUT_SECONDS)
        wait_until("the gauge to go", lambda: WAITED not in series(self.node))

    def test_below_the_level_of_queues_only_a_slow_consumer_of_its_type_explains_a_waiting_task(self) -> None:
        self.open()
        self.confirmed("t", 1)

        def findings_with_consumer_of(task_type: str) -> list[str]:
            def respond(method: str, path: str) -> tuple[int, str]:
                response = self.node.request(method, path)
                if path == "/cluster":
                    return response.status, json.dumps(response.json() | {"level": 9})
                if path != "/actors/status":
                    return response.status, response.body.decode()
                page = response.json()
                for group in page["groups"]:
                    group["consumers"] = [{"actor": "trip", "lag_ms": 9000, "types": [task_type]}]
                return response.status, json.dumps(page)

            with ScriptedServer(respond) as proxy:
                return self.findings("workflow_tasks", f"--endpoints={proxy.address}")

        [finding] = wait_until("the finding", lambda: findings_with_consumer_of("Reminded"))
        self.assertRegex(finding, '"t" of the workflow trip .* perform GetQuote')
        self.assertEqual(findings_with_consumer_of("GetQuote"), [])

    def test_a_refused_parameter_is_reported_unless_the_cluster_is_too_old_for_it(self) -> None:
        self.open()

        def unchecked_at(level: int) -> list[str]:
            def respond(method: str, path: str) -> tuple[int, str]:
                if "task_waited_ms" in path:
                    return 400, json.dumps({"error": "bad_parameter", "message": "Not this one."})
                response = self.node.request(method, path)
                if path == "/cluster":
                    return response.status, json.dumps(response.json() | {"level": level})
                return response.status, response.body.decode()

            with ScriptedServer(respond) as proxy:
                return self.findings("unchecked", f"--endpoints={proxy.address}")

        self.assertEqual(unchecked_at(8), [])
        self.assertIn("the runs of the workflow trip were not checked: Not this one.", unchecked_at(9))


class HandlersTest(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(Cluster(1, tls=False))
        [self.node] = self.cluster.start(program=PROGRAM, BANK_TIMERS="1")

    def test_calls_are_counted_by_message_type_and_outcome(self) -> None:
        for amount in 5, 5, -100:
            self.node.request("POST", "/actors/bank/Deposit", {"account": "secret", "amount": amount})
        self.node.ok("POST", "/actors/bank/GetBalance", {"account": "secret"})
        self.node.request("POST", "/actors/reminders/Remind", {"account": "broken"})
        self.node.request("POST", "/actors/bank/Invented", {})
        figures = series(self.node)
        calls = {tuple(re.findall('"(.*?)"', name)): count for name, count in figures.items()
                 if name.startswith("actor_calls_total")}
        self.assertEqual({labels: count for labels, count in calls.items() if count},
                         {("bank", "bank.Deposit", "ok"): 2, ("bank", "bank.Deposit", "rejected"): 1,
                          ("bank", "bank.GetBalance", "ok"): 1, ("reminders", "bank.Remind", "exception"): 1})
        # Prometheus sees the first exception only if its series exists before.
        self.assertIn(("bank", "bank.Deposit", "exception"), calls)
        for message in "bank.Deposit", "bank.GetBalance":
            self.assertGreater(figures[f'actor_call_seconds_total{{actor="bank",message="{message}"}}'], 0)
        self.assertNotRegex(" ".join(figures), "secret|broken|a bug|Invented")

    def test_the_console_counts_a_dead_letter(self) -> None:
        self.node.ok("POST", "/actors/reminders/Remind", {"account": "broken", "after_ms": 1})
        wait_until("the count", lambda: troubles(self.node) == {"dead_letters": 1})
