# SPDX-License-Identifier: BSD-3-Clause
"""Task queues through their HTTP routes, the CLI, the metrics and doctor.

The program is actor_node/workflows.hpp.
"""
import contextlib
import itertools
import json
import subprocess
import sys
import time
import unittest
import urllib.parse
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from cluster import BUILD, ROOT, TIMEOUT_SECONDS, timed, wait_until
from openapi_contract import (
    DOCUMENT,
    check_schemas,
    jsonschema,
    parse_document,
    read_checked,
    route_of,
    validate,
)
from trouble_test import series
from workflows_test import TRIP, WorkflowCase

sys.path.append(str(ROOT / "tests/released"))
from archived_cluster import ArchivedCluster  # noqa: E402
from released_client import TASK_EVENTS_RELEASE, TASK_QUEUES_LEVEL  # noqa: E402

BATCH = "/keyspaces/trips/workflows/batch"
ERRAND = "/workflows/errand"
PART = BATCH + "/queue?queue=Part"
NO_LIMITS = {"concurrency": None, "rate": None, "group_concurrency": None, "group_rate": None,
             "waiting_max": 2_000_000}
HTTP_WORKER = ROOT / "samples/http_worker.sh"


class QueueCase(WorkflowCase):
    def start(self, tls: bool = False) -> None:
        self.open(tls=tls, WORKFLOWS="queues")
        self.claims = 0

    def exchange(self, method: str, target: str, body: Any = None, token: str | None = None,
                 headers: dict[str, str] | None = None) -> tuple[int, Any]:
        """Returns the status and the body, after validating them against the OpenAPI document."""
        operation = DOCUMENT["paths"][route_of(target)][method.lower()]
        fields = (headers or {}) | ({"Authorization": "Bearer " + token} if token else {})
        with contextlib.closing(self.node.connect(None if token else "admin")) as connection:
            connection.request(method, target, None if body is None else json.dumps(body), fields)
            with connection.getresponse() as response:
                return response.status, read_checked(operation, response)

    def call(self, method: str, target: str, body: Any = None, status: int = 200, **options: Any) -> Any:
        received, value = self.exchange(method, target, body, **options)
        self.assertEqual(received, status, (method, target, body, value))
        return value

    def claim(self, root: str = BATCH, **fields: Any) -> list[dict[str, Any]]:
        self.claims += 1
        request = {"type": "Part", "worker": "w", "number": self.claims} | fields
        return list(self.call("POST", root + "/claim", request)["tasks"])

    def queued(self, name: str, parts: int = 1, **fields: Any) -> None:
        """Starts a run of `batch`, and waits until its queue has the tasks."""
        target = BATCH + "/queue?queue=" + urllib.parse.quote(fields.get("queue", "Part"))
        before = self.call("GET", target)["queue"]["waiting"]
        self.call("POST", BATCH, {"name": name, "parts": parts} | fields)
        wait_until("the tasks", lambda: self.call("GET", target)["queue"]["waiting"] == before + parts)

    def result(self, key: str, root: str = BATCH) -> Any:
        return self.call("GET", f"{root}/result?key={key}&timeout_ms=60000").get("result")

    def findings(self) -> dict[str, list[str]]:
        """Returns the messages and remedies about queues, by check."""
        report = json.loads(self.cluster.cli("doctor", "--json", "--actor-delay-max=1s").stdout)
        found: dict[str, list[str]] = {}
        for one in report["problems"] + report["warnings"]:
            if one["check"].startswith(("queue", "workflow", "unchecked")):
                found.setdefault(one["check"], []).append(one["message"] + ". " + one["remedy"])
        return found


class RoutesTest(QueueCase):
    def test_a_worker_waits_claims_and_reports_in_group_0_and_in_a_keyspace(self) -> None:
        self.start()
        for root in TRIP, ERRAND:
            wait = root + "/wait?type=GetQuote&worker=w&timeout_ms="
            self.assertEqual(self.call("GET", wait + "60000"), {"due": True})
            self.assertEqual(self.claim(root, type="GetQuote", slots=1), [])
            self.assertEqual(self.call("GET", wait + "300", status=202), {"due": False})
            with ThreadPoolExecutor(1) as pool:
                woken = pool.submit(self.call, "GET", wait + "60000")
                time.sleep(0.3)
                self.call("POST", root + "/signals/Confirm?start=true",
                          {"input": {"trip": "t", "quotes": 1}, "signal": {"trip": "t"}})
                self.assertEqual(woken.result(), {"due": True})
            [task] = self.claim(root, type="GetQuote", slots=2)
            self.assertEqual((task["key"], task["type"], task["attempt"], task["priority"], task["group"]),
                             ("t", "GetQuote", 1, 0, ""))
            presence = root + "/queue?queue=GetQuote&task=" + urllib.parse.quote(task["task"])
            self.assertEqual(self.call("GET", presence), {"queued": True})
            self.call("POST", root + "/tasks", {"task": task["task"], "result": {"price": 7}})
            self.assertEqual(self.result("t", root), 7)
            self.claim(root, type="GetQuote", finished=[task["claim"]], leave=True)
            wait_until("the task to leave", lambda target=presence: not self.call("GET", target)["queued"])

        with contextlib.closing(self.node.connect()) as connection:
            connection.request("GET", "/actors/errand/events?from=0")
            first = next(line for line in connection.getresponse() if line.startswith(b"data:"))
        self.assertEqual(json.loads(first[5:])["key"], "t", "the event that woke the worker is shown")

    def test_a_repeated_claim_gets_the_same_tasks_also_with_an_idempotency_key(self) -> None:
        self.start()
        self.queued("b", 3, priority=-5, group="acme", padding_bytes=100_000)
        request = {"type": "Part", "worker": "w", "number": 1, "slots": 2}
        first, second = (self.call("POST", BATCH + "/claim", request, headers={"Idempotency-Key": "k"})
                         for _ in range(2))
        self.assertEqual(first["tasks"], second["tasks"])
        self.assertEqual([(one["body"]["number"], one["priority"], one["group"]) for one in first["tasks"]],
                         [(1, -5, "acme"), (2, -5, "acme")])

        document = parse_document(self.node.ok("GET", "/openapi.json").body)
        check_schemas(document)
        response = document["paths"][BATCH + "/claim"]["post"]["responses"]["200"]
        schema = response["content"]["application/json"]["schema"]
        validate(first, schema, document)
        results = {task["properties"]["type"]["enum"][0]: task["x-result"]
                   for task in document["components"]["schemas"]["quorate.Task-Output"]["oneOf"]}
        validate({"price": 7}, results["GetQuote"], document)
        validate(7, results["Part"], document)
        self.assertRaises(jsonschema.ValidationError, validate, 7, results["GetQuote"], document)
        first["tasks"][0]["body"]["number"] = "one"
        self.assertRaises(jsonschema.ValidationError, validate, first, schema, document)

    def test_a_deferred_task_frees_its_slot_and_an_overdue_one_is_queued_again(self) -> None:
        self.start()
        self.queued("b", 3)
        deferred, overdue, failed = self.claim(slots=3)
        for wrong in ({"deferred": False}, {"overdue_ms": 0}, {"overdue_ms": "1"}, {"counts": True},
                      {"overdue_ms": 1, "counts": 1}, {"overdue_ms": 1, "deferred": True}):
            self.call("POST", BATCH + "/tasks", {"task": deferred["task"]} | wrong, status=400)
        for task, report in ((deferred, {"deferred": True}), (overdue, {"overdue_ms": 1}),
                             (failed, {"overdue_ms": 1, "counts": True})):
            self.call("POST", BATCH + "/tasks", {"task": task["task"]} | report)
        self.claim(finished=[task["claim"] for task in (deferred, overdue, failed)])
        wait_until("two tasks", lambda: self.call("GET", PART)["queue"]["waiting"] == 2)
        again = self.claim(slots=3)
        self.assertEqual({task["id"]: task["attempt"] for task in again}, {overdue["id"]: 1, failed["id"]: 2})
        for task in deferred, *again:
            self.call("POST", BATCH + "/tasks", {"task": task["task"], "result": 2})
        self.assertEqual(self.result("b"), 6)

    def test_bad_input_is_refused_and_changes_nothing(self) -> None:
        self.start()
        claim = {"type": "Part", "worker": "w", "number": 1}
        long = "x" * 256
        for field, values in {"type": ["Prat", "", 1], "worker": ["", long, 1], "name": [long],
                              "queue": [long, 1], "finished": [{}], "slot": [1],
                              "number": [0, -1, "1", 1.5], "slots": [-1, 1025, None], "leave": ["yes"],
                              "running": [1, ["1"], [-1], [1] * 4097]}.items():
            for value in values:
                error = self.call("POST", BATCH + "/claim", claim | {field: value}, 400)
                self.assertIn(field, error["message"])
        for body in None, [], {}, "text":
            self.call("POST", BATCH + "/claim", body, 400)
            self.call("PATCH", PART, body, 400)
        for field, values in {"concurrency": [-1, "8", 2**32], "group_concurrency": [1.5], "waiting_max": [0],
                              "rate": [10, "10", "0/s", "1/week"], "group_rate": [""], "burst": [1]}.items():
            for value in values:
                error = self.call("PATCH", PART, {"concurrency": 1, field: value}, 400)
                self.assertIn(field, error["message"])
        self.call("PATCH", PART + "&group=acme", {"group_rate": "1/s"}, 400)
        self.call("PATCH", PART + "&group=" + long, {"rate": "1/s"}, 400)
        for target in ("/wait", "/wait?type=Part", "/wait?type=Prat&worker=w", "/queue", "/queue?queue=",
                       "/wait?type=Part&worker=" + long, "/queue?queue=" + long,
                       "/queue?queue=Part&task=AAAA", "/queue?queue=Part&limit=1001", "/queues?from=xyz"):
            self.call("GET", BATCH + target, status=400)
        self.call("POST", "/workflows/missing/claim", claim, 404)
        self.assertIn(BATCH, self.call("POST", "/workflows/batch/claim", claim, 400)["message"])
        self.assertEqual(self.call("GET", BATCH + "/queues"), {"queues": [], "next": None})

    def test_a_wait_ends_when_the_node_stops(self) -> None:
        self.start()
        self.claim(slots=1)
        with ThreadPoolExecutor(1) as pool:
            wait = pool.submit(self.exchange, "GET", BATCH + "/wait?type=Part&worker=w&timeout_ms=60000")
            time.sleep(1)
            self.node.stop()
            self.assertEqual(wait.result()[0], 503)

    def test_readers_and_workers_need_all_keys_and_limits_need_an_administrator(self) -> None:
        self.start(tls=True)
        self.queued("b")
        requests = [("GET", BATCH + "/queues", None), ("GET", PART, None),
                    ("GET", BATCH + "/wait?type=Part&worker=w", None),
                    ("POST", BATCH + "/claim", {"type": "Part", "worker": "w", "number": 1, "slots": 1}),
                    ("PATCH", PART, {"concurrency": 0})]
        for user, verbs, prefix, allowed in [("client", ["read", "write"], "batch/b", 0),
                                             ("stranger", ["read", "write"], "trip/", 0),
                                             ("viewer", ["read"], "batch/", 3),
                                             ("worker", ["read", "write"], "batch/", 4)]:
            grant = {"verbs": verbs, "service": "actors", "keyspace": "trips", "prefix": prefix}
            self.node.ok("PUT", "/access/roles/" + user, {"grants": [grant]})
            self.node.ok("PUT", "/access/users/" + user, {"roles": [user]})
            token = self.node.ok("POST", "/access/tokens", {"user": user}).json()["token"]
            self.assertEqual([self.exchange(*request, token=token)[0] for request in requests],
                             [200] * allowed + [403] * (len(requests) - allowed), user)

    def test_limits_take_effect_at_once(self) -> None:
        self.start()
        self.queued("a", 4, group="acme")
        self.queued("z", 4, group="zeta")
        changed = self.call("PATCH", PART, {"concurrency": 0, "group_concurrency": 1, "rate": "1000/sec"})
        self.assertEqual(changed["queue"]["limits"],
                         NO_LIMITS | {"concurrency": 0, "group_concurrency": 1, "rate": "1000/s"})
        self.assertEqual(self.claim(slots=8), [])
        [group] = self.call("PATCH", PART + "&group=zeta", {"concurrency": 2})["groups"]
        self.assertEqual((group["name"], group["limits"]), ("zeta", {"concurrency": 2, "rate": None}))
        self.call("PATCH", PART, {"concurrency": None, "rate": None})
        self.call("GET", BATCH + "/wait?type=Part&worker=w&timeout_ms=60000")
        self.assertEqual(sorted(task["group"] for task in self.claim(slots=8, name="lab")),
                         ["acme", "zeta", "zeta"])

        page = self.call("GET", PART + "&limit=1")
        self.assertEqual([page["queue"][name] for name in ("waiting", "running", "workers", "groups")],
                         [5, 3, 1, 2])
        self.assertEqual([(one["id"], one["name"], one["running"]) for one in page["workers"]],
                         [("w", "lab", 3)])
        [oldest] = page["oldest"]
        self.assertEqual((oldest["key"], oldest["group"], page["queue"]["oldest_key"]), ("a", "acme", "a"))
        self.assertEqual(oldest["waited_ms"], page["queue"]["oldest_ms"])
        groups = page["groups"] + self.call("GET", PART + "&from=" + page["next"])["groups"]
        self.assertEqual([(one["name"], one["waiting"], one["running"]) for one in groups],
                         [("acme", 3, 1), ("zeta", 2, 2)])

    def test_each_queue_is_listed_and_counted_once_after_a_split(self) -> None:
        self.start()
        names = ["Part", "a/b", "c}{d", "gpu", "gpu-1", "<é>", "q1", "q10", "q11", "q2"]
        for number, name in enumerate(names):
            self.queued(f"b{number}", queue=name)
        self.cli("keyspace", "split", "trips", "--shards=4")
        self.node.wait_until_stable("trips", lambda shards: len(shards) == 4)
        listed, rest = [], ""
        while rest is not None:
            page = self.call("GET", f"{BATCH}/queues?limit=2&from={rest}")
            listed += [(queue["name"], queue["waiting"], queue["is_task_type"]) for queue in page["queues"]]
            rest = page["next"]
        self.assertEqual(listed, [(name, 1, name == "Part") for name in sorted(names)])
        wait_until("the figures", lambda: sorted(names) == sorted(
            one["name"] for group in self.call("GET", "/actors/status")["groups"] for one in group["queues"]))
        for number, name in enumerate(names):
            self.assertEqual([task["key"] for task in self.claim(queue=name, slots=2)], [f"b{number}"])

    def test_the_sample_worker_serves_long_failing_and_new_tasks_and_leaves(self) -> None:
        self.assertLess(len(HTTP_WORKER.read_text().splitlines()), 40)
        self.start()
        self.queued("before", 2)
        # The first call fails, and the second one outlasts a lease.
        command = "mkdir failed && exit 1; mkdir slept && sleep 12; jq '.number * 10'"
        worker = self.cluster.spawn("worker", HTTP_WORKER, f"http://{self.node.address}{BATCH}", "Part",
                                    "sh", "-c", command)
        self.assertEqual(self.result("before"), 30)
        self.assertEqual(self.cluster.log("worker").count("slept"), 1, "a task has run twice")
        wait_until("an idle worker", lambda: self.call("GET", PART)["queue"]["idle_workers"] == 1)
        self.call("POST", BATCH, {"name": "after", "parts": 3})
        self.assertEqual(self.call("GET", BATCH + "/result?key=after&timeout_ms=20000")["result"], 60)
        worker.terminate()
        self.assertEqual(worker.wait(TIMEOUT_SECONDS), 0)
        self.assertEqual(self.call("GET", PART)["queue"]["workers"], 0)

    def test_the_sample_worker_uses_tls_and_a_token_and_ends_when_it_should(self) -> None:
        self.start(tls=True)
        self.node.ok("PUT", "/access/users/ada?wait=true", {"roles": ["admin"]})
        token = self.node.ok("POST", "/access/tokens?wait=true", {"user": "ada"}).json()["token"]
        command = HTTP_WORKER, f"https://{self.node.address}{BATCH}", "Part", "jq", ".number * 10"
        untrusting = self.cluster.spawn("untrusting", *command, QUORATE_CURL_CONF="")
        self.assertEqual(untrusting.wait(10), 1)
        self.assertIn("certificate", self.cluster.log("untrusting"))

        (self.cluster.path / "ada.conf").write_text(f'cacert = "certs/ca.pem"\noauth2-bearer = "{token}"\n')
        worker = self.cluster.spawn("worker", *command, QUORATE_CURL_CONF="ada.conf")
        self.call("POST", BATCH, {"name": "b", "parts": 2})
        self.assertEqual(self.result("b"), 30)
        self.node.kill()
        wait_until("retries", lambda: self.cluster.log("worker").count("curl: (7)") > 1)
        self.assertIsNone(worker.poll())
        worker.terminate()
        self.assertEqual(worker.wait(10), 1, "it could not leave")


class CommandsTest(QueueCase):
    def test_queues_are_listed_shown_and_limited(self) -> None:
        self.start()
        self.queued("b", 3, group="ac\x1b[2Jme")
        self.claim(slots=1, name="lab")
        self.cli("queue", "set", "batch", "Part", "--concurrency=4", "--group-rate=100/min",
                 "--waiting-max=50")
        self.cli("queue", "set", "errand", "GetQuote", "--concurrency=0")
        own = self.cli("queue", "set", "batch", "Part", "--group=", "--rate=0.5/s", "--json")
        self.assertEqual([(one["name"], one["limits"]["rate"]) for one in json.loads(own)["groups"]],
                         [("", "1/2s")])

        part = r"batch\ttrips\tPart\topen\t2\t1\t\d+ seconds?\t1\tconcurrency=4 group-rate=100/min\n"
        errand = r"errand\t-\tGetQuote\tpaused\t0\t0\t-\t0\tconcurrency=0\n"
        self.assertRegex(self.cli("queue", "list"), errand + part + "$")
        for selection in "batch", "--keyspace=trips":
            self.assertRegex(self.cli("queue", "list", selection), "^(WORKFLOW.*\n)?" + part + "$")
        [queue] = json.loads(self.cli("queue", "list", "batch", "--json"))["queues"]
        self.assertEqual((queue["workflow"], queue["keyspace"], queue["limits"]["waiting_max"]),
                         ("batch", "trips", 50))
        shown = self.cli("queue", "show", "batch", "Part")
        for line in ("\nrate\tnone\n", "w\tlab\tPart\t1\t0\t", "ac\\x1b[2Jme\t2\t1\tnone\tnone\n",
                     "\tb\tPart\t1\t0\t"):
            self.assertIn(line, shown)
        self.assertNotIn("check the name", shown)
        self.assertIn("check the name", self.cli("queue", "show", "batch", "Prat"))
        self.assertRegex(self.cli("actor", "timers"), "batch\tqueue Part\t.*\tqueue timer")

        for wrong in ([], ["--concurrency=many"], ["--concurrency=-1"], ["--concurrency="],
                      ["--waiting-max=0"], ["--group=a", "--group-rate=1/s"]):
            self.cli("queue", "set", "batch", "Part", *wrong, code=2)
        self.assertIn("10/s", self.cli("queue", "set", "batch", "Part", "--rate=10", code=1))
        self.cli("queue", "show", "batch", "", code=2)
        self.cli("queue", "list", "missing", code=3)
        removed = self.cli("queue", "set", "batch", "Part", "--concurrency=none", "--group-rate=none",
                           "--waiting-max=none", "--json")
        self.assertEqual(json.loads(removed)["queue"]["limits"], NO_LIMITS)


class MonitoringTest(QueueCase):
    def gauges(self) -> dict[str, float]:
        labels = 'keyspace="trips",workflow="batch",queue="Part"'
        return {name.replace(labels, "").replace("{}", "").replace("{,", "{"): value
                for name, value in series(self.node).items() if labels in name or 'task="Part"' in name}

    def test_a_backlog_is_a_finding_only_if_it_has_no_worker_or_is_paused(self) -> None:
        self.start()
        unserved = 'workflow_task_wait_seconds{workflow="batch",task="Part"}'
        self.queued("b", 5)
        wait_until("the gauge", lambda: self.gauges().get(unserved, 0) > 1)
        [finding] = self.findings().pop("workflow_tasks")
        self.assertRegex(finding, '"Part" of the workflow batch has no worker for Part.* the run "b"')

        self.call("PATCH", PART, {"concurrency": 0})
        wait_until("the gauge to go", lambda: unserved not in self.gauges())
        self.assertEqual(list(self.findings()), ["queue_paused"])

        self.call("PATCH", PART, {"concurrency": 2, "group_rate": "6000/min"})
        held = self.claim(slots=5)
        self.assertEqual(self.findings(), {})
        self.claim(running=[task["claim"] for task in held])
        gauges = wait_until("the worker", lambda: (now := self.gauges())["queue_workers"] and now)
        self.assertGreater(gauges.pop("queue_oldest_task_seconds"), 1)
        self.assertEqual(gauges, {
            "queue_waiting_tasks": 3, "queue_running_tasks": 2, "queue_workers": 1, "queue_full": 0,
            'queue_limit{limit="concurrency"}': 2, 'queue_limit{limit="group_rate"}': 100,
            'queue_limit{limit="waiting_max"}': 2_000_000})

    def test_a_full_queue_refuses_starts_and_is_a_problem(self) -> None:
        self.start()
        self.cli("queue", "set", "batch", "Part", "--waiting-max=3")
        names = (f"b{number}" for number in range(10_000))

        def start() -> tuple[int, Any]:
            return self.exchange("POST", BATCH, {"name": next(names)})

        refusal = wait_until("a refusal", lambda: (response := start())[0] != 200 and response[1])
        self.assertEqual(refusal["error"], "overloaded")
        wait_until("the gauge", lambda: self.gauges()["queue_full"] == 1)
        self.assertIn("\tPart\tfull\t", self.cli("queue", "list"))
        self.assertRegex(self.findings()["queue_full"][0], "quorate queue set batch --keyspace=trips '?Part")
        self.cli("queue", "set", "batch", "Part", "--waiting-max=none")
        self.assertNotIn("queue_full", self.findings())
        wait_until("a start", lambda: start()[0] == 200)

    def test_doctor_names_a_task_that_its_queue_lacks_and_the_remedy_works(self) -> None:
        self.start()
        actors = "/keyspaces/trips/actors"
        queue_shard = self.node.ok("GET", TRIP + "/queue?queue=GetQuote").headers["X-Quorate-Shard"]
        for key in map(str, itertools.count()):
            run_shard = self.node.ok("POST", TRIP, {"trip": key, "quotes": 1}).headers["X-Quorate-Shard"]
            if run_shard != queue_shard:
                break
        self.call("POST", f"{actors}/pause?shard={queue_shard}")
        self.trips.signal("Confirm", {"trip": key})
        [run] = wait_until("the run", lambda: self.call("GET", TRIP + "/runs?task_waited_ms=1000")["runs"])
        self.assertEqual((run["waiting"]["queue"], len(run["waiting"]["queued_tasks"])), ("GetQuote", 1))
        self.assertEqual(self.findings(), {}, "the offer is on its way")

        [offer] = self.call("GET", f"{actors}/outbox?shard={run_shard}")["shards"][0]["outbox"]
        self.assertEqual((offer["queue"], offer["queue_message"]), ("GetQuote", "offer"))
        self.call("DELETE", f"{actors}/outbox?shard={run_shard}&id={offer['id']}")
        self.cli("actor", "resume")
        [finding] = wait_until("the finding", lambda: self.findings().get("workflow_tasks"))
        self.assertRegex(finding, f'"{key}" of the workflow trip .* "GetQuote" lacks .* retry .* --resend')
        self.cli("workflow", "retry", "trip", key, "--resend")
        [task] = wait_until("the task", lambda: self.claim(TRIP, type="GetQuote", slots=1))
        self.assertEqual((task["key"], self.findings()), (key, {}))

    def test_the_number_of_series_is_bounded_and_a_task_type_keeps_its_own(self) -> None:
        self.start()
        for number in range(205):
            self.node.ok("PATCH", f"{ERRAND}/queue?queue={number}", {"concurrency": 1})
        self.call("POST", ERRAND + "/signals/Confirm?start=true",
                  {"input": {"trip": "t", "quotes": 1}, "signal": {"trip": "t"}})
        own = 'queue_waiting_tasks{keyspace="",workflow="errand",queue="GetQuote"}'
        wait_until("the gauge", lambda: series(self.node).get(own) == 1)
        self.assertEqual(sum(name.startswith("queue_waiting_tasks") for name in series(self.node)), 102)
        self.assertEqual(len(json.loads(self.cli("queue", "list", "errand", "--json"))["queues"]), 206)


class LevelGuardTest(unittest.TestCase):
    @timed
    def test_without_a_delay_the_level_still_waits_for_a_restart_and_an_outdated_worker(self) -> None:
        cluster = self.enterContext(ArchivedCluster(BUILD, f"{TASK_EVENTS_RELEASE}/checkout-killed"))
        cluster.open()

        def status() -> dict[str, Any]:
            return dict(cluster.request("n1", "/cluster")[1])

        def take_lease(worker: str) -> dict[str, Any]:
            return dict(cluster.request(
                "n1", "/keyspaces/checkouts/actors/checkout/lease?shard=0&consumer=mailer&types=SendMail"
                      f"&shards=2&worker={worker}&timeout_ms=60000", "PUT")[1])

        def doctor() -> str:
            return subprocess.run([cluster.cli, f"--endpoints=http://{cluster.http_address('n1')}",
                                   "--token-file=token", "doctor"], cwd=cluster.path, capture_output=True,
                                  text=True, timeout=TIMEOUT_SECONDS).stdout

        wait_until("the consumer", lambda: take_lease("queues:new")["epoch"])
        cluster.kill()
        for node in cluster.members:
            cluster.launch(node, QUORATE_LEVEL_DELAY="0s")
        cluster.wait_until_healthy()
        wait_until("the countdown", lambda: status().get("next_level", {}).get("in_s", 0) > 0)
        refusal = cluster.request("n1", "/keyspaces/checkouts/workflows/checkout/claim", "POST", "{}")
        self.assertEqual((refusal[0], refusal[1]["error"]), (400, "not_spoken"))
        wait_until("the lease", lambda: take_lease("old")["epoch"])
        last_lease = time.monotonic()
        self.assertIn('"mailer"', wait_until("the reason", lambda: status()["next_level"].get("held_by")))
        self.assertRegex(doctor(), 'outdated_worker.*"mailer" of the workflow checkout.*Replace it')

        def has_risen() -> bool:
            take_lease("queues:new")
            time.sleep(0.5)
            return bool(status()["level"] >= TASK_QUEUES_LEVEL)

        wait_until("the level", has_risen)
        self.assertGreater(time.monotonic() - last_lease, 19)
        self.assertNotIn("outdated_worker", doctor())
        self.assertIn("task queues", take_lease("old")["message"])


if __name__ == "__main__":
    unittest.main()
