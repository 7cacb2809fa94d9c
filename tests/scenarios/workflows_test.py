# SPDX-License-Identifier: BSD-3-Clause
"""Workflows on real nodes, through HTTP, Python and the CLI. The program is actor_node/workflows.hpp."""
import contextlib
import json
import subprocess
import sys
import threading
import unittest
import urllib.parse
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

from actor_effects_test import fill_disk
from cluster import BUILD, ROOT, TIMEOUT_SECONDS, Cluster, preloading, wait_until
from full_disk_test import RESERVE_MIB, in_private_mounts, mount_small_disks
from openapi_contract import DOCUMENT, read_checked, route_of
from task_holder import TaskHolder

sys.path.insert(0, str(ROOT / "samples/python"))
import quorate  # noqa: E402

PROGRAM = BUILD / "tests/scenarios/actor_node/actor_node"
START = {"program": PROGRAM, "WORKFLOWS": "first"}
TRIP = "/keyspaces/trips/workflows/trip"


def quote(task):
    return {"price": 10 * task.body["number"]}


@contextlib.contextmanager
def serving(workflow, task_type, handler, consumer="tasks", stop=None, **options):
    """Runs a worker until the block ends."""
    stop = stop or threading.Event()
    with ThreadPoolExecutor(1) as pool:
        worker = pool.submit(workflow.serve, task_type, consumer, handler, stop=stop, **options)
        try:
            yield
        finally:
            stop.set()
            worker.result()


class WorkflowCase(unittest.TestCase):
    def open(self, size=1, tls=False, small_disks=False, product_timeouts=False, **environment):
        self.holders = {}
        self.log = self.enterContext(mock.patch("quorate._log"))
        settings = f"limits {{ disk-reserve = {RESERVE_MIB << 20} }}" if small_disks else ""
        self.cluster = self.enterContext(
            Cluster(size, settings=settings, tls=tls, product_timeouts=product_timeouts))
        if small_disks:
            mount_small_disks(self.cluster, self.cluster.nodes)
        self.node = self.cluster.start(**{**START, **environment})[0]
        self.node.ok("PUT", "/keyspaces/trips", {"shards": 2, "replicas": size, "machine": "services"})
        self.node.wait_until_stable("trips")
        self.trips = self.client().workflow("trip")

    def client(self, nodes=None, token=None):
        identity = str(self.cluster.path / "certs/admin") if self.cluster.tls else None
        addresses = [node.address for node in nodes or self.cluster.nodes]
        return self.enterContext(quorate.Cluster(*addresses, identity=identity, token=token,
                                                 patience=TIMEOUT_SECONDS, timeout=10))

    def holder(self, root):
        """Returns the worker that takes the tasks of the workflow with this path for the test."""
        if root not in self.holders:
            self.holders[root] = TaskHolder(self.client(), root, "GetQuote")
            self.addCleanup(self.holders[root].close)
        return self.holders[root]

    def cli(self, *arguments, code=0):
        result = self.cluster.cli("--timeout=60s", *arguments)
        self.assertEqual(result.returncode, code, result)
        return (result.stdout + result.stderr).decode()

    def confirmed(self, key, quotes):
        self.assertTrue(self.trips.start({"trip": key, "quotes": quotes}))
        self.trips.signal("Confirm", {"trip": key})

    def serving(self, handler, workflow=None, **options):
        return serving(workflow or self.client().workflow("trip"), "GetQuote", handler, **options)


class HttpCase(WorkflowCase):
    def call(self, method, target, body=None, status=200, token=None):
        """Returns the body, after validating it against the OpenAPI document."""
        route = route_of(target)
        with contextlib.closing(self.node.connect(None if token else "admin")) as connection:
            connection.request(method, target, None if body is None else json.dumps(body),
                               {"Authorization": "Bearer " + token} if token else {})
            with connection.getresponse() as response:
                value = read_checked(DOCUMENT["paths"][route][method.lower()], response)
        self.assertEqual(response.status, status, (method, target, value))
        return value


class HttpTest(HttpCase):
    def test_a_run_is_started_signalled_served_and_awaited(self):
        self.open()
        self.assertIn("trip", [one["name"] for one in self.call("GET", "/workflows")["workflows"]])
        self.assertNotIn("quorate.workflow", json.dumps(self.call("GET", "/actors")))
        for root in TRIP, "/workflows/errand":
            for is_new in True, False:
                self.assertEqual(self.call("POST", root, {"trip": "a/b", "quotes": 1}),
                                 {"key": "a/b", "started": is_new})
            run = self.call("GET", root + "/run?key=a%2Fb")
            self.assertEqual((run["status"], run["status_text"], run["waiting"]["step"], run["input"]),
                             ("running", "unconfirmed", "receive Confirm", {"trip": "a/b", "quotes": 1}))
            self.call("GET", root + "/result?key=a%2Fb&timeout_ms=500", status=202)
            with ThreadPoolExecutor(1) as pool:
                waiting = pool.submit(self.call, "GET", root + "/result?key=a%2Fb&timeout_ms=60000")
                self.call("POST", root + "/signals/Confirm", {"trip": "a/b"})
                event = self.holder(root).task("a/b")
                self.assertEqual((event["id"][:5], event["attempt"]), ("task-", 1))
                for wrong in ({}, {"result": {"cost": 1}}, {"result": "7"}, {"failure": 1}, {"other": 1},
                              {"task": "AAAA"}, {"result": {"price": 1}, "failure": "both"}):
                    self.call("POST", root + "/tasks", {"task": event["task"]} | wrong, status=400)
                state = root + "/tasks?task=" + urllib.parse.quote(event["task"])
                for price in 7, 8:
                    self.assertEqual(self.call("GET", state), {"abandoned": price == 8})
                    self.call("POST", root + "/tasks", {"task": event["task"], "result": {"price": price}})
                self.assertEqual(waiting.result(), {"status": "completed", "result": 7})
            self.assertEqual(self.call("GET", root + "/result?key=a%2Fb"), waiting.result())
            steps = self.call("GET", root + "/run?key=a%2Fb")["steps"]
            self.assertEqual([step["outcomes"][0]["result"] for step in steps],
                             [{"trip": "a/b"}, {"price": 7}])
            self.call("POST", root + "/signals/Confirm", {"trip": "a/b"}, status=412)

        for target, status in [("/run?key=%FF", 404), ("/result?key=none", 404), ("/run", 400),
                               ("/runs?status=done", 400), ("/runs?from=xyz", 400), ("/runs?limit=0", 400),
                               ("/runs?task_waited_ms=0", 400), ("/tasks", 400), ("/tasks?task=AAAA", 400)]:
            self.call("GET", TRIP + target, status=status)
        self.call("POST", TRIP, {"trip": "c", "quotes": -1}, status=412)
        self.call("POST", "/workflows/none", {}, status=404)
        for signal in "Book", "Cancel", "quorate.workflow.Terminate":
            message = self.call("POST", f"{TRIP}/signals/{signal}", {"trip": "c"}, status=404)["message"]
            self.assertTrue(message.endswith('the signals of "trip" are: Confirm.'), message)
        for method, target, body in ("POST", "", {"trip": "c"}), ("GET", "/run?key=c", None):
            message = self.call(method, "/workflows/trip" + target, body, status=400)["message"]
            self.assertIn(TRIP + ",", message)

    def test_grants_limit_each_request_and_the_list(self):
        self.open(tls=True)
        tokens = {}
        for user, verbs, prefix in [("ada", ["read", "write"], "trip/ada"), ("viewer", ["read"], "trip/"),
                                    ("worker", ["read", "write"], "trip/"), ("other", ["read"], "errand/")]:
            grant = {"verbs": verbs, "service": "actors", "keyspace": "trips", "prefix": prefix}
            one_key = {"verbs": ["read"], "service": "actors", "keyspace": "trips", "key": "trip/bob2"}
            grants = [grant, one_key] if user == "ada" else [grant]
            self.node.ok("PUT", "/access/roles/" + user, {"grants": grants})
            self.node.ok("PUT", "/access/users/" + user, {"roles": [user]})
            tokens[user] = self.node.ok("POST", "/access/tokens", {"user": user}).json()["token"]
        keys = ["ada1", "ada2", "ada3", "bob1", "bob2"]
        for key in keys:
            self.confirmed(key, 1)
        for user, readable in ("ada", keys[:3] + ["bob2"]), ("viewer", keys):
            listed, start = [], ""
            while start is not None:
                page = self.call("GET", f"{TRIP}/runs?limit=2&from={start}", token=tokens[user])
                listed, start = listed + [run["key"] for run in page["runs"]], page["next"]
            self.assertEqual(listed, readable)

        report = {"task": self.holder(TRIP).task("ada1")["task"], "result": {"price": 1}}
        for method, target, body, denied, allowed in [
                ("GET", "/runs", None, "other", "ada"),
                ("POST", "", {"trip": "bob3"}, "ada", "worker"),
                ("POST", "/signals/Confirm", {"trip": "ada2"}, "viewer", "ada"),
                ("GET", "/run?key=bob1", None, "ada", "viewer"),
                ("GET", "/tasks?task=" + urllib.parse.quote(report["task"]), None, "other", "worker"),
                ("POST", "/tasks", report, "ada", "worker"),
                ("GET", "/result?key=ada1", None, "other", "viewer"),
                ("POST", "/cancel?key=ada2", None, "viewer", "ada"),
                ("POST", "/retry?key=ada3", None, "worker", None),
                ("POST", "/terminate?key=ada3", None, "worker", None),
                ("POST", "/erase?key=ada3", None, "worker", None)]:
            self.call(method, TRIP + target, body, status=403, token=tokens[denied])
            self.call(method, TRIP + target, body, token=tokens.get(allowed))
        self.call("GET", TRIP + "/result?key=bob1&timeout_ms=500", status=202, token=tokens["viewer"])

        # This grant allows the query, but not the wait for an unfinished run.
        show = {"verbs": ["read"], "keyspace": "trips", "messages": ["quorate.workflow.Show"]}
        self.node.ok("PUT", "/access/roles/other?wait=true", {"grants": [show]})
        self.call("GET", TRIP + "/result?key=ada1", token=tokens["other"])
        refusal = self.call("GET", TRIP + "/result?key=bob1", status=403, token=tokens["other"])
        self.assertNotIn("repeat", refusal["message"])

    def test_each_of_many_waits_gets_the_end_of_its_own_run(self):
        self.open()
        keys = [f"e{number}" for number in range(8)]
        for key in keys:
            self.call("POST", "/workflows/errand", {"trip": key})
        with ThreadPoolExecutor(len(keys)) as pool:
            waits = [pool.submit(self.call, "GET", f"/workflows/errand/result?key={key}&timeout_ms=60000")
                     for key in keys]
            wait_until("the waits", lambda: self.node.gauge("http_connections") > len(keys))
            for key in keys:
                self.call("POST", f"/workflows/errand/terminate?key={key}&reason={key}")
            self.assertEqual([wait.result()["reason"] for wait in waits], keys)


class PythonTest(WorkflowCase):
    def test_results_failures_and_rejections_reach_their_runs(self):
        self.open()
        attempts, together = [], threading.Barrier(2)

        def handle(task):
            trip = task.body["trip"]
            if trip == "pair":
                together.wait(TIMEOUT_SECONDS)
            if trip == "flaky":
                attempts.append((task.id, task.attempt))
                if task.attempt < 3:
                    raise OSError("try again")
            if trip == "rejected":
                raise quorate.TaskRejected("no such place")
            return "cheap" if trip == "mistyped" else quote(task)

        for key, quotes in ("pair", 2), ("flaky", 1), ("rejected", 1), ("mistyped", 1):
            self.confirmed(key, quotes)
        with self.assertRaises(TimeoutError):
            self.trips.result("pair", timeout=0)
        with self.serving(handle, concurrency=3):
            self.assertEqual([self.trips.result(key, TIMEOUT_SECONDS) for key in ("pair", "flaky")], [30, 10])
            with self.assertRaisesRegex(quorate.RunFailed, "no such place"):
                self.trips.result("rejected", TIMEOUT_SECONDS)
            wait_until("the last attempt",
                       lambda: "not a valid" in self.trips.show("mistyped").get("reason", ""))
        self.assertEqual(attempts, [(attempts[0][0], number) for number in (1, 2, 3)])
        self.assertEqual({run["key"]: run["status"] for run in self.trips.runs(["failed", "stopped"])},
                         {"mistyped": "stopped", "rejected": "failed"})
        self.assertEqual(len(self.trips.show("pair")["steps"][1]["outcomes"]), 2)

        for status, end in ("cancelled", self.trips.cancel), ("terminated", self.trips.terminate):
            self.trips.start({"trip": status})
            self.assertEqual(end(status, "not needed")["status"], status)
            with self.assertRaisesRegex(quorate.RunFailed, status + ": not needed"):
                self.trips.result(status)

    def test_a_worker_skips_the_tasks_of_ended_runs(self):
        self.open()
        long_key = "?" * 3900
        for key in "a1", "a2", "b1", long_key:
            self.confirmed(key, 1)
        self.assertEqual(self.trips.cancel_all(prefix="a", reason="too late"), 2)
        self.assertEqual(self.trips.retry_all(("running", "cancelled"), "a"), 0)
        self.trips.terminate(long_key)
        self.assertEqual(self.trips.erase("a1")["reason"], "too late")
        self.confirmed("a1", 2)
        begun = []
        with self.serving(lambda task: begun.append(task.key) or quote(task), attempts_max=2):
            self.assertEqual([self.trips.result(key, TIMEOUT_SECONDS) for key in ("a1", "b1")], [30, 10])
        self.assertEqual(sorted(begun), ["a1", "a1", "b1"])

    def test_a_wait_and_a_worker_survive_a_killed_node(self):
        self.open(3)
        keys = [f"t{number}" for number in range(6)]
        for key in keys:
            self.trips.start({"trip": key, "quotes": 2})
        with self.serving(quote), ThreadPoolExecutor(1) as pool:
            waiting = pool.submit(self.client().workflow("trip").result, keys[-1], TIMEOUT_SECONDS)
            for key in keys:
                self.trips.signal("Confirm", {"trip": key})
                if key == keys[2]:
                    self.node.kill()
            self.assertEqual(waiting.result(), 30)
            self.assertEqual([self.trips.result(key, TIMEOUT_SECONDS) for key in keys], [30] * len(keys))


class DiskTest(WorkflowCase):
    @in_private_mounts
    def test_on_a_full_disk_runs_wait_and_can_be_ended(self):
        self.open(small_disks=True)
        for key in "waiting", "cancelled", "terminated":
            self.trips.start({"trip": key})
        self.confirmed("working", 1)
        calls, is_full = [], threading.Event()

        def handle(task):
            calls.append(task.id)
            is_full.wait(TIMEOUT_SECONDS)
            return quote(task)

        def status(path, key):
            return self.node.request("POST", TRIP + path, {"trip": key}).status

        with self.serving(handle):
            wait_until("the task", lambda: calls)
            filler = fill_disk(self.node)
            for key in "waiting", "working":
                wait_until("a full disk", lambda: status("", key) == 507)
            is_full.set()
            wait_until("a refused report", lambda: "is not reported yet" in str(self.log.warning.mock_calls))
            self.assertEqual([status("", "new"), status("/signals/Confirm", "waiting")], [507, 507])
            self.trips.cancel("cancelled")
            self.trips.terminate("terminated")
            self.assertEqual({run["key"]: run["status"] for run in self.trips.runs()},
                             {"cancelled": "cancelled", "terminated": "terminated", "waiting": "running",
                              "working": "running"})
            self.trips.erase("terminated")
            filler.unlink()
            self.assertEqual(self.trips.result("working", TIMEOUT_SECONDS), 10)
        self.assertEqual(len(calls), 1)
        wait_until("the signal", lambda: status("/signals/Confirm", "waiting") == 200)
        self.assertEqual(self.trips.result("waiting"), 0)

    def test_on_a_slow_disk_requests_time_out_and_each_takes_effect_once(self):
        self.open(**preloading("slow_sync", QUORATE_SLOW_SYNC="delay"))
        delay = self.cluster.path / "delay"
        self.trips.start({"trip": "a", "quotes": 2})
        delay.write_text("300")

        def confirm(timeout_ms):
            return self.node.request("POST", f"{TRIP}/signals/Confirm?timeout_ms={timeout_ms}", {"trip": "a"},
                                     {"Idempotency-Key": "once"}).status

        self.assertIn(confirm(50), (503, 504))
        self.assertEqual(confirm(60_000), 200)
        self.assertNotIn("waiting_signals", self.trips.show("a"))
        calls = []
        with self.serving(lambda task: calls.append(task.id) or quote(task), concurrency=2):
            self.assertEqual(self.trips.result("a", TIMEOUT_SECONDS), 30)
            delay.unlink()
        self.assertEqual(len(calls), 2)


class OperatorTest(WorkflowCase):
    def test_a_check_lists_a_changed_message_and_fails(self):
        self.open()
        self.confirmed("a", 2)
        self.cli("workflow", "check", "trip", "--strict")
        self.node.stop().start(program=PROGRAM, WORKFLOWS="renumbered").wait_until_ready()
        self.assertRegex(self.cli("workflow", "check", "trip", code=1),
                         r"a\trunning\tStep 2 .* another message")
        self.assertEqual([run.get("continues", False) for run in self.trips.runs(check=True)], [False])

    def test_a_wait_in_a_noexcept_function_stops_its_run_and_no_node(self):
        self.open(size=3, WORKFLOWS="noexcept")
        self.confirmed("faulty", 1)
        self.confirmed("sound", 0)
        self.assertEqual(self.trips.result("sound", TIMEOUT_SECONDS), 0)
        self.assertRegex(self.cli("workflow", "list", "trip", "--status=stopped"), r"faulty\tstopped")
        self.assertRegex(self.cli("workflow", "result", "trip", "faulty", "--timeout=1s", code=4),
                         "has stopped.*noexcept")
        self.assertRegex(self.cli("doctor", code=1), r'workflow_stopped\t.*"faulty"')
        for node in self.cluster.nodes:
            run = f"{TRIP}/run?key=faulty&consistency=local"
            wait_until("the reason", lambda: "noexcept" in node.ok("GET", run).json()["reason"])  # noqa: B023
            # The stop skips destructors.
            node.kill()

    def test_runs_that_a_release_stops_are_found_and_retried(self):
        self.open()
        self.assertRegex(self.cli("workflow", "list"), r"trip\ttrips\t1\tBook\tConfirm")
        for key in "a", "b", "c":
            self.assertEqual(self.cli("workflow", "start", "trip", json.dumps({"trip": key})), key + "\n")
        self.assertRegex(self.cli("workflow", "list", "trip"), r"b\trunning\tunconfirmed\t.*receive Confirm")
        self.cli("workflow", "check", "trip")
        self.cli("workflow", "show", "trip", "none", code=3)

        self.node.stop().start(program=PROGRAM, WORKFLOWS="changed").wait_until_ready()
        self.assertRegex(self.cli("workflow", "check", "trip", code=1), r"a\trunning\t.*sleep")
        for key in "a", "b":
            self.cli("workflow", "signal", "trip", "Confirm", json.dumps({"trip": key}))
        self.assertRegex(self.cli("doctor", code=1),
                         r'workflow_stopped\t.*"a" of the workflow trip.*quorate workflow retry trip')
        self.assertIn("1 run stopped again", self.cli("workflow", "retry", "trip", "a", code=1))
        self.cli("workflow", "start", "errand", json.dumps({"trip": "slept"}))
        wait_until("the sleep's end", lambda: "unconfirmed" in self.cli("workflow", "list", "errand"))
        self.assertRegex(self.cli("workflow", "show", "errand", "slept"), r"sleep\t.*\tok\n")
        self.cli("workflow", "terminate", "errand", "slept")

        self.node.stop().start(**START).wait_until_ready()
        self.assertEqual(self.cli("workflow", "retry", "trip", "--all").count("completed"), 2)
        self.assertEqual(self.cli("workflow", "result", "trip", "a"), "0\n")
        self.assertRegex(self.cli("workflow", "show", "trip", "a"), r'receive Confirm\t.*\{"trip":"a"\}')
        self.cli("workflow", "cancel", "trip", "c", "--reason=too late")
        self.assertIn("too late", self.cli("workflow", "result", "trip", "c", code=1))
        self.cli("workflow", "start", "trip", json.dumps({"trip": "d"}))
        self.assertIn("has not ended", self.cluster.cli(
            "--timeout=500ms", "workflow", "result", "trip", "d").stderr.decode())
        self.cli("workflow", "terminate", "trip", "d", "--reason=given up")
        self.assertIn("given up", self.cli("workflow", "result", "trip", "d", code=1))
        self.assertNotIn(b"workflow_stopped", self.cluster.cli("doctor").stdout)

    def test_runs_are_ended_and_erased_by_prefix_and_status(self):
        self.open()
        for key in "a1", "a2", "a3", "b1":
            self.trips.start({"trip": key})
        for wrong in [], ["a1", "--all"], ["a1", "--prefix=a"], ["--all", "--status="]:
            self.cli("workflow", "cancel", "trip", *wrong, code=2)
        self.assertIn("has not ended", self.cli("workflow", "erase", "trip", "a1", code=1))
        self.cli("workflow", "terminate", "trip", "--all", "--prefix=a3")
        self.assertEqual(self.cli("workflow", "cancel", "trip", "--all", "--prefix=a").count("cancelled"), 2)
        self.assertIn('skipped "b1"', self.cli("workflow", "erase", "trip", "--all",
                                               "--status=running,cancelled"))
        self.assertEqual({run["key"]: run["status"] for run in self.trips.runs()},
                         {"a3": "terminated", "b1": "running"})

    def test_doctor_names_a_task_without_a_worker_also_after_a_split(self):
        self.open()
        keys = [f"t{number}" for number in range(8)]
        for key in keys:
            self.confirmed(key, 1)
        self.trips.start({"trip": "unconfirmed"})
        self.cli("keyspace", "split", "trips", "--shards=4")
        self.node.wait_until_stable("trips", lambda shards: len(shards) == 4)
        listed = self.node.ok("GET", TRIP + "/runs?task_waited_ms=1").json()["runs"]
        self.assertEqual([run["key"] for run in listed], keys)

        def findings(*options):
            lines = self.cluster.cli("doctor", *options).stdout.decode().splitlines()
            return [line for line in lines if "workflow_tasks" in line]

        self.assertEqual(findings("--actor-delay-max=600000"), [])
        [finding] = wait_until("the finding", lambda: findings("--actor-delay-max=1000"))
        self.assertRegex(finding, r'"GetQuote" of the workflow trip has no worker .* the run "t\d"')
        with self.serving(quote):
            for key in keys:
                self.trips.result(key, TIMEOUT_SECONDS)
        self.assertEqual(findings("--actor-delay-max=1000"), [])

    def test_runs_continue_after_a_paused_restore(self):
        self.open()
        self.confirmed("task", 2)
        self.trips.start({"trip": "signal", "quotes": 1})
        self.cli("backup", "create", "saved")
        self.node.wipe()
        self.cluster.start("--restore-if-empty=saved", "--restore-paused", **START)
        self.cli("backup", "restore", "saved", "--paused")
        self.assertEqual([run["status_text"] for run in self.trips.runs()], ["unconfirmed", "confirmed"])
        self.cli("actor", "resume")
        self.cli("actor", "resume", "--keyspace=trips")
        self.trips.signal("Confirm", {"trip": "signal"})
        with self.serving(quote):
            results = [self.trips.result(key, TIMEOUT_SECONDS) for key in ("task", "signal")]
        self.assertEqual(results, [30, 10])

    def test_runs_continue_after_a_forced_recovery(self):
        self.open()
        errands = self.client().workflow("errand")
        errands.start({"trip": "outside", "quotes": 1})
        errands.signal("Confirm", {"trip": "outside"})
        self.confirmed("inside", 2)
        self.node.stop()
        subprocess.run([PROGRAM, "--force-new-epoch", f"--data-dir={self.node.directory}"], input=b"demo\n",
                       env={"WORKFLOWS": "first"}, capture_output=True, check=True, timeout=TIMEOUT_SECONDS)
        self.node.start(**START).wait_until_ready()
        wait_until("the run", lambda: self.node.request("GET", TRIP + "/run?key=inside").status == 200)
        with self.serving(quote), self.serving(quote, self.client().workflow("errand")):
            self.assertEqual(errands.result("outside", TIMEOUT_SECONDS), 10)
            self.assertEqual(self.trips.result("inside", TIMEOUT_SECONDS), 30)
