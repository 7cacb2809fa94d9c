# SPDX-License-Identifier: BSD-3-Clause
"""Responses to signals, the control of tasks, and schedules, on real nodes.

The workflows are `haggle` and `timetable` of actor_node/workflows.hpp.
"""
import contextlib
import dataclasses
import json
import pickle
import queue
import shlex
import threading
import urllib.parse
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

import workflows_test
from cluster import TIMEOUT_SECONDS, wait_until
from openapi_contract import DOCUMENT, read_checked, route_of
from workflows_test import quorate

HAGGLE = "/keyspaces/trips/workflows/haggle"
OFFER = HAGGLE + "/signals/Offer"
TIMETABLE = "/workflows/timetable"
HOUR_MS = 3_600_000
RULE = {"name": "s", "overlap": "skip", "missed": "latest"}


def offer(key, price):
    return {"trip": key, "price": price}


class ControlCase(workflows_test.WorkflowCase):
    def open(self, size=1, tls=False, small_disks=False):
        super().open(size, tls, small_disks, WORKFLOWS="haggling")
        self.haggle = self.client().workflow("haggle")

    def call(self, method, target, body=None, status=200, token=None, once=None):
        """Returns the body, checked against the OpenAPI document. `once` is an idempotency key."""
        headers = {"Authorization": "Bearer " + token} if token else {}
        headers |= {"Idempotency-Key": once} if once else {}
        with contextlib.closing(self.node.connect(None if token else "admin")) as connection:
            connection.request(method, target, None if body is None else json.dumps(body), headers)
            with connection.getresponse() as response:
                value = read_checked(DOCUMENT["paths"][route_of(target)][method.lower()], response)
        self.assertEqual(response.status, status, (method, target, value))
        return value

    def task_token(self, key, attempt=1):
        return self.holder(HAGGLE).task(key, attempt)["task"]

    def wait_for_offer(self, key, price):
        wait_until("the offer", lambda: self.haggle.show(key)["status_value"] == {"price": price})

    def offers_received(self, key):
        outcomes = [outcome for step in self.haggle.show(key)["steps"] for outcome in step["outcomes"]]
        return [outcome["result"]["price"] for outcome in outcomes if outcome.get("type") == "Offer"]

    def working(self, handler, **options):
        return self.serving(handler, self.client().workflow("haggle"), **options)


class ResponseTest(ControlCase):
    def test_a_retry_gets_its_response_after_the_events_were_erased(self):
        self.open()
        self.call("POST", HAGGLE, {"trip": "a"})
        self.call("POST", OFFER + "?timeout_ms=200", offer("a", 1), status=202, once="odd")
        self.haggle.complete(self.task_token("a"), {"price": 9})
        for number in range(8):
            self.call("POST", HAGGLE, {"trip": f"b{number}"})
        self.cli("actor", "trim", "--keyspace=trips")
        retried = self.call("POST", OFFER + "?timeout_ms=2000", offer("a", 1), once="odd")
        self.assertEqual(retried["response"], {"price": 9})

    def test_a_run_responds_at_once_or_later_or_rejects(self):
        self.open()
        listed = {one["name"]: one for one in self.call("GET", "/workflows")["workflows"]}
        self.assertEqual(listed["haggle"]["responses"], {"Offer": "Quote"})
        self.assertNotIn("responses", listed["trip"])
        self.call("POST", OFFER, offer("a", 2), status=412)
        self.call("POST", HAGGLE, {"trip": "a"})
        self.assertEqual(self.call("POST", OFFER, offer("a", 2)), {"key": "a", "response": {"price": 2}})
        for _ in range(2):
            refusal = self.call("POST", OFFER, offer("a", 0), status=412, once="low")
            self.assertEqual(refusal["message"], "The price is too low.")
        self.call("POST", "/keyspaces/trips/actors/haggle/Offer", offer("a", 2), status=400)

        self.call("POST", OFFER + "?timeout_ms=500", offer("a", 3), status=202, once="odd")
        self.assertEqual(self.call("POST", OFFER, offer("a", 5), status=422, once="odd")["error"],
                         "idempotency_mismatch")
        with ThreadPoolExecutor(2) as pool:
            waits = [pool.submit(self.call, "POST", OFFER + "?timeout_ms=60000", offer("a", price), once=once)
                     for price, once in [(3, "odd"), (7, None)]]
            self.wait_for_offer("a", 7)
            self.haggle.complete(self.task_token("a"), {"price": 9})
            self.assertEqual([wait.result()["response"] for wait in waits], [{"price": 9}] * 2)
        self.assertEqual(self.call("POST", OFFER, offer("a", 3), once="odd")["response"], {"price": 9})
        run = self.call("GET", HAGGLE + "/run?key=a")
        self.assertEqual([step["winner"] for step in run["steps"] if "winner" in step], [1, 1, 1, 1, 0])
        self.assertEqual((run["result"], run["status_value"]), (9, {"price": 7}))

    def test_a_signal_starts_its_run_only_if_the_key_has_none(self):
        self.open()
        for quotes in HOUR_MS, 1:
            both = {"input": {"trip": "a", "quotes": quotes}, "signal": offer("a", 2)}
            self.assertEqual(self.call("POST", OFFER + "?start=true", both)["response"], {"price": 2})
        self.assertEqual(self.haggle.show("a")["input"]["quotes"], HOUR_MS)
        both = {"input": {"trip": "b"}, "signal": {"trip": "b"}}
        answer = self.call("POST", "/workflows/errand/signals/Confirm?start=true", both)
        self.assertEqual(answer, {"key": "b"})
        self.assertEqual(self.call("GET", "/workflows/errand/result?key=b")["result"], 0)

        for wrong in (both | {"signal": {"trip": "c"}}, both | {"input": {"other": 1}}, both | {"signal": 1},
                      both | {"other": 1}, {"input": {"trip": "b"}}, [1, 2], "text"):
            self.call("POST", OFFER + "?start=true", wrong, status=400)
        self.call("POST", OFFER + "?start=perhaps", both, status=400)
        self.call("POST", HAGGLE + "/signals/Book?start=true", both, status=404)
        self.assertEqual([run["key"] for run in self.haggle.runs()], ["a"])

    def test_python_waits_for_a_response_with_one_idempotency_key(self):
        self.open()
        self.assertEqual(self.haggle.signal("Offer", offer("a", 2), start={"trip": "a"}), {"price": 2})
        with self.assertRaisesRegex(quorate.Refused, "too low"):
            self.haggle.signal("Offer", offer("a", 0))
        hasty = self.client()
        hasty.timeout = 0.5
        with self.assertRaises(quorate.Pending) as raised:
            hasty.workflow("haggle").signal("Offer", offer("a", 3), timeout=1.5)
        token = self.task_token("a")
        self.assertIsNone(self.haggle.signal("Confirm", {"trip": "a"}))
        self.haggle.fail(token, "stopped")
        self.assertEqual(raised.exception.wait(TIMEOUT_SECONDS), {"price": -1})
        again = self.haggle.signal("Offer", offer("a", 3), idempotency_key=raised.exception.idempotency_key)
        self.assertEqual(again, {"price": -1})
        self.assertEqual(self.offers_received("a"), [2, 0, 3])

        with self.assertRaises(quorate.Pending) as raised:
            self.haggle.signal("Offer", offer("b", 3), start={"trip": "b"}, timeout=0)
        self.haggle.terminate("b", "given up")
        with self.assertRaisesRegex(quorate.Refused, "without responding: given up"):
            raised.exception.wait(TIMEOUT_SECONDS)

    def test_a_wait_continues_at_another_node(self):
        self.open(3)
        self.haggle.start({"trip": "a"})
        with ThreadPoolExecutor(1) as pool:
            waiting = pool.submit(self.client().workflow("haggle").signal, "Offer", offer("a", 3),
                                  timeout=TIMEOUT_SECONDS)
            self.wait_for_offer("a", 3)
            self.node.kill()
            self.haggle.complete(self.task_token("a"), {"price": 9})
            self.assertEqual(waiting.result(), {"price": 9})
        self.assertEqual(self.offers_received("a"), [3])

    def test_waits_and_open_tasks_survive_a_split(self):
        self.open()
        keys = [f"t{number}" for number in range(6)]
        tokens = {}
        with ThreadPoolExecutor(len(keys)) as pool:
            waits = []
            for key in keys:
                self.haggle.start({"trip": key, "quotes": HOUR_MS})
                tokens[key] = self.task_token(key)
                self.haggle.heartbeat(tokens[key], key)
                waits.append(pool.submit(self.client().workflow("haggle").signal, "Offer", offer(key, 3),
                                         idempotency_key=key, timeout=TIMEOUT_SECONDS))
                self.wait_for_offer(key, 3)
            self.cli("keyspace", "split", "trips", "--shards=4")
            self.node.wait_until_stable("trips", lambda shards: len(shards) == 4)
            for price, key in enumerate(keys):
                state = self.call("GET", f"{HAGGLE}/tasks?task={urllib.parse.quote(tokens[key])}")
                self.assertEqual((state["running"], state["progress"]), (True, key))
                self.haggle.complete(tokens[key], {"price": price})
            self.assertEqual([wait.result()["price"] for wait in waits], list(range(len(keys))))
        for price, key in enumerate(keys):
            self.assertEqual(self.call("POST", OFFER, offer(key, 3), once=key)["response"], {"price": price})
            self.assertEqual(self.offers_received(key), [3])


class TaskTest(ControlCase):
    def test_heartbeats_carry_progress_and_learn_of_a_cancellation(self):
        self.open()
        self.haggle.start({"trip": "a", "quotes": HOUR_MS})
        token = self.task_token("a")
        alive = {"abandoned": False, "heartbeat_timeout_ms": HOUR_MS}

        def state():
            return self.call("GET", f"{HAGGLE}/tasks?task={urllib.parse.quote(token)}")

        def beat(heartbeat, status=200):
            return self.call("POST", HAGGLE + "/tasks", {"task": token, "heartbeat": heartbeat}, status)

        self.assertEqual(state(), alive)
        for heartbeat in {"progress_base64": "/w=="}, {}:
            self.assertEqual(beat(heartbeat), alive)
            self.assertEqual(state(), alive | {"running": True, "progress_base64": "/w=="})
        for wrong in None, "text", [], {"progress": 1}, {"other": "x"}, {"progress_base64": "?"}:
            beat(wrong, 400)
        beat({"progress": "x" * 4097}, 413)
        beat({"progress": "half"})
        self.haggle.signal("Confirm", {"trip": "a"})
        self.assertEqual(beat({}), alive | {"cancelled": True})
        step = self.call("GET", HAGGLE + "/run?key=a")["steps"][0]
        self.assertEqual((step["progress"], step["cancel_requested"]), ([{"item": 0, "text": "half"}], True))
        self.assertEqual(self.call("POST", HAGGLE + "/tasks", {"task": token, "failure": "stopped"}), {})
        self.assertEqual([beat({}), state()], [{"abandoned": True}] * 2)
        run = self.call("GET", HAGGLE + "/run?key=a")
        self.assertEqual((run["result"], run["steps"][0]["outcomes"]), (-1, [{"status": "cancelled"}]))

    def test_a_silent_attempt_times_out_and_the_next_gets_its_progress(self):
        self.open()
        self.haggle.start({"trip": "a", "quotes": 1000})
        seen, observer = [], self.client().workflow("haggle")

        def handle(task):
            seen.append((task.attempt, task.progress))
            if task.attempt == 1:
                task.heartbeat(b"\xff")
                raise OSError("try again")
            if task.attempt == 3:
                return {"price": 9}
            # Only the worker's own heartbeat can start this attempt's timeout.
            wait_until("the next attempt", lambda: observer.queue("GetQuote")["oldest"][0]["attempt"] == 3)
            try:
                task.heartbeat("too late")
            except quorate.TaskCancelled:
                seen.append("abandoned")
                raise
            return {"price": 1}

        with self.working(handle):
            self.assertEqual(self.haggle.result("a", TIMEOUT_SECONDS), 9)
        self.assertEqual(seen, [(1, ""), (2, b"\xff"), "abandoned", (3, b"\xff")])

    def test_a_worker_stops_a_cancelled_task_and_begins_none_that_is_cancelled_or_running(self):
        self.open()
        begun, is_cancelled = queue.SimpleQueue(), threading.Event()

        def handle(task):
            begun.put(task.key)
            task.heartbeat("begun")
            is_cancelled.wait(TIMEOUT_SECONDS)
            if task.key == "during":
                task.heartbeat()
            return {"price": 9}

        self.haggle.start({"trip": "{t}running", "quotes": HOUR_MS})
        self.haggle.heartbeat(self.task_token("{t}running"))
        self.haggle.signal("Confirm", {"trip": "{t}before"}, start={"trip": "{t}before"})
        with self.working(handle):
            self.assertEqual(self.haggle.result("{t}before", TIMEOUT_SECONDS), -1)
            self.haggle.start({"trip": "during"})
            self.assertEqual(begun.get(timeout=TIMEOUT_SECONDS), "during")
            self.haggle.signal("Confirm", {"trip": "during"})
            is_cancelled.set()
            self.assertEqual(self.haggle.result("during", TIMEOUT_SECONDS), -1)
        self.assertTrue(begun.empty())
        self.log.exception.assert_not_called()

    def test_another_process_ends_a_deferred_task(self):
        self.open()
        deferred = queue.SimpleQueue()

        def handle(task):
            deferred.put(pickle.loads(pickle.dumps(task)))
            json.dumps(dataclasses.asdict(task))
            raise quorate.TaskDeferred

        with self.working(handle):
            self.haggle.start({"trip": "a"})
            first = deferred.get(timeout=TIMEOUT_SECONDS)
            unserved = HAGGLE + "/runs?task_waited_ms=1"
            wait_until("the worker's heartbeat", lambda: not self.call("GET", unserved)["runs"])
            self.haggle.heartbeat(first.task, "half")
            self.haggle.fail(first.task, "try again")
            second = deferred.get(timeout=TIMEOUT_SECONDS)
            self.assertEqual((second.id, second.attempt, second.progress), (first.id, 2, "half"))
            self.assertRaises(quorate.TaskCancelled, self.haggle.heartbeat, first.task)
            self.assertRaises(quorate.Refused, self.haggle.complete, second.task)
            self.haggle.fail(first.task, "repeated")
            self.haggle.heartbeat(second.task)
            for price in 9, 2:
                self.haggle.complete(second.task, {"price": price})
            self.assertEqual(self.haggle.result("a"), 9)

            self.haggle.start({"trip": "b"})
            self.haggle.fail(deferred.get(timeout=TIMEOUT_SECONDS).task, "no stock", final=True)
            self.assertRaisesRegex(quorate.RunFailed, "no stock", self.haggle.result, "b")
        self.log.exception.assert_not_called()

    def test_a_task_that_runs_elsewhere_is_skipped_and_a_cancelled_one_fails(self):
        handle = mock.Mock()
        tasks = quorate._TaskHandler(quorate.Cluster(), "/tasks", handle, threading.Event())
        for state, methods in ("running", ["GET"]), ("cancelled", ["GET", "POST"]):
            with mock.patch.object(tasks, "_ask", return_value={"abandoned": False, state: True}) as ask:
                tasks.handle(quorate.Event("id", "GetQuote", {}, "a", 1, 0, task="token"))
            self.assertEqual([call.args[0] for call in ask.call_args_list], methods)
        self.assertIn("cancelled", json.loads(ask.call_args.args[2])["failure"])
        handle.assert_not_called()

    def test_a_deferral_needs_no_heartbeats_and_a_lost_one_fails_no_task(self):
        log = self.enterContext(mock.patch("quorate._log"))

        def handle(task):
            task.heartbeat()
            raise quorate.TaskDeferred

        tasks = quorate._TaskHandler(quorate.Cluster(), "/tasks", handle, threading.Event())
        unknown_field = quorate.Refused(400, {"error": "wrong_field"})
        below_level_9 = quorate.Refused(400, {"error": "not_spoken"})
        answers = [{"abandoned": False}, quorate.Unreachable(), unknown_field, below_level_9]
        with mock.patch.object(tasks, "_ask", side_effect=answers) as ask:
            tasks.handle(quorate.Event("id", "GetQuote", {}, "a", 1, 0, task="token"))
        self.assertEqual(json.loads(ask.call_args.args[2]), {"task": "token", "heartbeat": {}})
        self.assertEqual([call[0] for call in log.method_calls], ["warning"])


class ScheduleTest(ControlCase):
    def test_a_schedule_is_created_changed_and_cancelled(self):
        self.open()
        timetable = self.client().workflow("timetable")
        self.call("POST", TIMETABLE, RULE | {"cron": "61 * * * *"}, status=412)
        self.call("POST", TIMETABLE, RULE | {"cron": "0 6 1 1 *"})
        run = self.call("GET", TIMETABLE + "/run?key=s")
        self.assertRegex(run["status_text"], r"next at \d{4}-01-01T06:00:00Z")
        self.assertEqual(run["status_value"]["rule"]["overlap"], "skip")
        change = TIMETABLE + "/signals/change_schedule"
        self.call("POST", change, {"rule": RULE | {"every_ms": 1}}, status=412)

        status = timetable.signal("change_schedule", {"rule": RULE | {"every_ms": 1000}})
        self.assertEqual(status["next_ms"] % 1000, 0)
        first = wait_until("a run", lambda: timetable.show("s")["status_value"]["running"])
        wait_until("its start", lambda: [run["key"] for run in self.trips.runs()] == [first])
        self.trips.signal("Confirm", {"trip": first})
        wait_until("the next run", lambda: len(list(self.trips.runs(prefix="s@"))) == 2)
        paused = json.dumps({"rule": RULE | {"every_ms": 1000, "paused": True}})
        self.assertEqual(json.loads(self.cli("workflow", "signal", "timetable", "change_schedule", paused))
                         ["next_ms"], 0)

        self.cli("workflow", "cancel", "timetable", "s")
        wait_until("a free name", lambda: timetable.start(RULE | {"cron": "0 6 1 1 *"}))


class CommandLineTest(ControlCase):
    def test_signals_are_answered_and_tasks_reported(self):
        self.open()

        def signal(price, *options, code=0):
            return self.cli("workflow", "signal", "haggle", "Offer", json.dumps(offer("a", price)), *options,
                            code=code)

        self.assertIn("not valid JSON", signal(2, "--start={", code=2))
        self.assertEqual(json.loads(signal(2, '--start={"trip":"a"}')), {"price": 2})
        self.assertEqual(json.loads(signal(4, "--json")), {"key": "a", "response": {"price": 4}})
        self.assertIn("too low", signal(0, code=1))
        pending = self.cluster.cli("--timeout=500ms", "workflow", "signal", "haggle", "Offer",
                                   json.dumps(offer("a", 3)))
        self.assertEqual(pending.returncode, 4)
        again = shlex.split(pending.stderr.decode())[-1]

        token = self.task_token("a")
        self.cli("workflow", "heartbeat", "haggle", token, "--progress=half")
        self.assertRegex(self.cli("workflow", "show", "haggle", "a"),
                         r'(?s)status_value\t\{"price":3\}.*progress: half.*candidate 2')
        self.cli("workflow", "fail", "haggle", token, "try again")
        self.cli("workflow", "heartbeat", "haggle", token, code=1)
        token = self.task_token("a", attempt=2)
        self.assertIn("Quote", self.cli("workflow", "complete", "haggle", token, code=1))
        self.cli("workflow", "complete", "haggle", token, '{"price":9}')
        self.assertEqual(json.loads(signal(3, again)), {"price": 9})

        self.haggle.start({"trip": "b"})
        refusal = self.cli("workflow", "terminate", "haggle", "--all", "--prefix=", code=2)
        self.assertIn("--prefix is empty", refusal)
        self.cli("workflow", "fail", "haggle", self.task_token("b"), "no stock", "--final")
        self.assertIn("no stock", self.cli("workflow", "result", "haggle", "b", code=1))


class AccessTest(ControlCase):
    def user(self, name, *grants):
        self.node.ok("PUT", "/access/roles/" + name, {"grants": grants})
        self.node.ok("PUT", "/access/users/" + name, {"roles": [name]})
        return self.node.ok("POST", "/access/tokens?wait=true", {"user": name}).json()["token"]

    def test_each_operation_needs_its_grants(self):
        self.open(tls=True)

        def grant(*verbs, prefix="haggle/a", **more):
            return {"verbs": verbs, "service": "actors", "keyspace": "trips", "prefix": prefix, **more}

        both = {"input": {"trip": "a"}, "signal": offer("a", 2)}
        for name, grants in [("signaller", [grant("read"), grant("write", messages=["Offer"])]),
                             ("starter", [grant("read"), grant("write", messages=["Book"])]),
                             ("sender", [grant("write")])]:
            self.call("POST", OFFER + "?start=true", both, status=403, token=self.user(name, *grants))
        self.assertEqual(list(self.haggle.runs()), [])
        client = self.user("client", grant("read"), grant("write", messages=["Book", "Offer"]))
        self.call("POST", OFFER + "?start=true", both, token=client)
        self.call("POST", OFFER + "?timeout_ms=500", offer("a", 3), status=202, token=client)
        task = {"task": self.task_token("a")}
        blind = self.user("blind", grant("write", messages=["Offer", "Confirm"]))
        self.call("POST", OFFER, offer("a", 2), status=403, token=blind)
        self.call("POST", HAGGLE + "/signals/Confirm", {"trip": "a"}, token=blind)

        # A token is no credential.
        owner = self.user("owner", grant("read", "write"))
        worker = self.user("worker", grant("read", "write", prefix="haggle/"))
        for report in {"heartbeat": {"progress": "half"}}, {"result": {"price": 9}}:
            self.call("POST", HAGGLE + "/tasks", task | report, status=403, token=owner)
            self.call("POST", HAGGLE + "/tasks", task | report, token=worker)
        self.assertEqual(self.haggle.result("a"), 9)

        planner = self.user("planner", {"verbs": ["read", "write"], "service": "actors"})
        self.call("POST", "/workflows/errand", {"trip": "a"}, token=planner)
        rule = RULE | {"cron": "0 6 1 1 *"}
        change = TIMETABLE + "/signals/change_schedule"
        self.call("POST", "/actors/timetable/schedule_rule", rule, status=403, token=planner)
        for target, body in [(TIMETABLE, rule), (change, {"rule": rule}),
                             (change + "?start=true", {"input": rule, "signal": {"rule": rule}}),
                             (TIMETABLE + "/cancel?key=s", None)]:
            self.call("POST", target, body, status=403, token=planner)
            self.call("POST", target, body)
