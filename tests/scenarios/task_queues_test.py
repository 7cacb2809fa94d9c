# SPDX-License-Identifier: BSD-3-Clause
"""Task queues and their Python workers on real nodes. The workflow is `batch` of actor_node/workflows.hpp."""
import contextlib
import itertools
import os
import re
import signal
import subprocess
import sys
import threading
import time
from collections import Counter
from collections.abc import Callable
from queue import SimpleQueue
from types import FrameType
from typing import Any

from actor_effects_test import fill_disk
from cluster import ROOT, TIMEOUT_SECONDS, timed, wait_until
from full_disk_test import in_private_mounts
from workflows_test import PROGRAM, WorkflowCase, quorate, serving

BATCH = "/keyspaces/trips/workflows/batch"
LEASE_SECONDS = 10
# Its handler prints each task, and returns once the file "proceed" exists.
WORKER_PROGRAM = """
import os, signal, sys, time, quorate

def handle(task):
    os.write(1, f"begun {task.key} {task.attempt}\\n".encode())  # `print` would mix the threads' words.
    while not os.path.exists("proceed"):
        time.sleep(0.05)
    return 100

signal.signal(signal.SIGINT, signal.default_int_handler)
signal.signal(signal.SIGTERM, lambda *_: sys.exit())
quorate.Cluster().workflow("batch").serve("Part", sys.argv[1], handle, concurrency=int(sys.argv[2]))
"""


def number_of(task: quorate.Task) -> int:
    return int(task.body["number"])


class Gate:
    """A handler that records its tasks, and blocks until it is opened."""

    def __init__(self) -> None:
        self.tasks: list[quorate.Task] = []
        self.opened = threading.Event()

    def __call__(self, task: quorate.Task) -> int:
        self.tasks.append(task)
        self.opened.wait(TIMEOUT_SECONDS)
        return number_of(task)

    def wait_for(self, count: int) -> None:
        wait_until(f"{count} tasks", lambda: len(self.tasks) >= count)


class Interruption:
    """Raises SystemExit at one of the points after a worker's first task where Python runs signal handlers.

    Those are the start of a function and the return from a built-in one. Requests are left out.
    """

    def __init__(self, point: int) -> None:
        self.points_left, self.tasks, self.place, self.has_exited = point, 0, "", False

    def serve(self, workflow: quorate.Workflow) -> None:
        try:
            workflow.serve("Part", "interrupted", self.handle)
        except SystemExit:
            self.has_exited = True

    def handle(self, _task: quorate.Task) -> int:
        self.tasks += 1
        if self.tasks == 2:
            sys.setprofile(None)
            sys.exit()
        sys.setprofile(self.count)
        return 1

    def count(self, frame: FrameType, event: str, _argument: object) -> None:
        name = frame.f_code.co_qualname
        if event in ("call", "c_return") and name.startswith(("_QueueWorker.", "Condition.", "Event.")):
            self.place = f"{event} in {name}"
            self.points_left -= 1
            if self.points_left < 0:
                sys.exit()


class QueueCase(WorkflowCase):
    def open(self, size: int = 1, **options: Any) -> None:
        super().open(size, WORKFLOWS="queues", **options)
        self.batches = self.client().workflow("batch")

    def working(self, handler: Callable[[quorate.Task], object],
                **options: Any) -> contextlib.AbstractContextManager[None]:
        return serving(self.client().workflow("batch"), "Part", handler, **options)

    def summary(self, name: str = "Part") -> dict[str, Any]:
        return self.batches.queue(name)["queue"]

    def wait_for(self, **counts: int) -> None:
        wait_until(f"a queue with {counts}", lambda: counts.items() <= self.summary().items())

    def enqueue(self, name: str, parts: int = 1, **options: object) -> None:
        """Starts a run while no worker takes tasks, and waits until its queue has them."""
        waiting = self.summary()["waiting"]
        self.batches.start({"name": name, "parts": parts, **options})
        self.wait_for(waiting=waiting + parts)

    def assert_completes(self, name: str, parts: int = 1) -> None:
        self.assertEqual(self.batches.result(name, TIMEOUT_SECONDS), parts * (parts + 1) // 2)


class WorkerTest(QueueCase):
    def test_one_run_fans_out_to_all_workers_and_their_slots(self) -> None:
        self.open()
        together, threads = threading.Barrier(5), Counter()

        def handle(task: quorate.Task) -> int:
            threads[threading.current_thread().name] += 1
            together.wait(TIMEOUT_SECONDS)
            return number_of(task)

        with self.working(handle), self.working(handle), self.working(handle, concurrency=3, worker="wide"):
            self.wait_for(idle_workers=3)
            self.assertCountEqual([one["name"] for one in self.batches.queue("Part")["workers"]],
                                  ["tasks", "tasks", "wide"])
            self.batches.start({"name": "a", "parts": 20})
            self.assert_completes("a", 20)
        self.assertEqual(list(threads.values()), [4] * 5)
        # A worker with one slot uses only the calling thread.
        self.assertEqual(sum(name.startswith("ThreadPoolExecutor") for name in threads), 3)
        self.assertEqual([self.summary()[name] for name in ("waiting", "running", "workers")], [0, 0, 0])
        self.assertEqual(self.log.method_calls, [])

    def test_a_long_task_and_a_second_worker_delay_no_other_task(self) -> None:
        self.open()
        gate = Gate()

        def handle(task: quorate.Task) -> int:
            return gate(task) if task.key == "{t}long" else number_of(task)

        def complete(name: str) -> None:
            self.batches.start({"name": name, "parts": 70})
            self.assert_completes(name, 70)

        with self.working(handle, concurrency=2):
            self.batches.start({"name": "{t}long"})
            gate.wait_for(1)
            complete("{t}alone")
            with self.working(handle):
                complete("{t}joined")
            complete("{t}left")
            gate.opened.set()
            self.assert_completes("{t}long")
        self.assertEqual(len(gate.tasks), 1)

    def test_a_named_queue_has_its_own_workers_and_takes_the_largest_tasks(self) -> None:
        self.open()
        padding_bytes, seen = (1 << 20) - 64, []

        def handle(task: quorate.Task) -> int:
            seen.append((task.key, len(task.body["padding"])))
            return number_of(task)

        self.enqueue("plain")
        self.batches.start({"name": "large", "queue": "a/gpu", "padding_bytes": padding_bytes})
        with self.working(handle, queue="a/gpu", concurrency=4):
            self.assert_completes("large")
            self.assertEqual([(one["name"], one["waiting"]) for one in self.batches.queues()],
                             [("Part", 1), ("a/gpu", 0)])
        self.assertEqual(seen, [("large", padding_bytes)])
        for workflow, task_type, options in [("batch", "Prat", {}), ("botch", "Part", {}),
                                             ("botch", "Part", {"queue": "a/gpu"})]:
            with self.assertRaisesRegex(quorate.Refused, "Prat|botch"):
                self.client().workflow(workflow).serve(task_type, "tasks", handle, **options)
        self.assertRaises(ValueError, self.batches.serve, "Part", "tasks", handle, queue="")

    def test_a_call_that_was_not_executed_uses_no_attempt_and_is_repeated_after_a_pause(self) -> None:
        self.open()
        calls = []

        def handle(task: quorate.Task) -> int:
            calls.append((time.monotonic(), task.attempt, task.epoch))
            if len(calls) < 5:
                raise quorate.Unreachable("the other service is down")
            return 1

        self.enqueue("a")
        with self.working(handle):
            self.assert_completes("a")
        times, attempts, epochs = zip(*calls, strict=True)
        self.assertEqual((attempts, epochs), ((1,) * 5, tuple(sorted(set(epochs)))))
        self.assertGreater(times[-1] - times[0], 1.4)

    def test_an_overdue_task_goes_to_another_slot_unless_it_sends_heartbeats(self) -> None:
        self.open()
        for name, attempts_max in ("free", 0), ("counted", 1):
            gate, attempts = Gate(), []

            def hang_once(task: quorate.Task, gate: Gate = gate, attempts: list[int] = attempts) -> int:
                attempts.append(task.attempt)
                return gate(task) if len(attempts) == 1 else 1

            with self.working(hang_once, concurrency=2, handler_timeout=0.5, attempts_max=attempts_max):
                self.batches.start({"name": name})
                self.assert_completes(name)
                self.wait_for(running=1)
                gate.opened.set()
                self.wait_for(running=0)
            self.assertEqual(attempts, [1, 1 + attempts_max])

    @timed
    def test_heartbeats_keep_an_overdue_task_until_they_stop(self) -> None:
        self.open()
        gate, begun = Gate(), []

        def handle(task: quorate.Task) -> int:
            begun.append(time.monotonic())
            if len(begun) > 1:
                return 1
            while time.monotonic() < begun[0] + 3:
                task.heartbeat()
                time.sleep(0.1)
            return gate(task)

        with self.working(handle, concurrency=2, handler_timeout=1):
            self.batches.start({"name": "a"})
            self.assert_completes("a")
            gate.opened.set()
        self.assertGreater(begun[1] - begun[0], 3)


class OrderTest(QueueCase):
    def test_priorities_come_first_and_groups_take_turns(self) -> None:
        self.open()
        self.enqueue("low", priority=-1)
        self.enqueue("large", 5, group="large")
        self.enqueue("small", 2, group="small")
        self.enqueue("urgent", priority=7, group="large")
        gate = Gate()
        gate.opened.set()
        with self.working(gate):
            self.assert_completes("low")
        self.assertEqual([(task.key, number_of(task)) for task in gate.tasks],
                         [("urgent", 1), ("large", 1), ("small", 1), ("large", 2), ("small", 2), ("large", 3),
                          ("large", 4), ("large", 5), ("low", 1)])
        self.assertEqual((gate.tasks[0].priority, gate.tasks[0].group), (7, "large"))

    def test_limits_hold_for_all_workers_and_a_change_wakes_them(self) -> None:
        self.open()
        self.batches.set_queue("Part", concurrency=0, group_concurrency=2)
        self.batches.set_queue("Part", group="b", concurrency=1)
        for name in "a1", "a2", "b1":
            self.enqueue(name, 3, group=name[0])
        gate = Gate()
        with self.working(gate, concurrency=4), self.working(gate, concurrency=4):
            self.wait_for(idle_workers=2, running=0)
            changed = self.batches.set_queue("Part", concurrency=None)
            self.assertIsNone(changed["queue"]["limits"]["concurrency"])
            gate.wait_for(3)
            self.batches.start({"name": "c1", "group": "c"})
            gate.wait_for(4)
            self.wait_for(running=4, waiting=6)
            self.assertEqual(Counter(task.group for task in gate.tasks), {"a": 2, "b": 1, "c": 1})
            gate.opened.set()
            for name in "a1", "a2", "b1":
                self.assert_completes(name, 3)

            self.batches.set_queue("Part", group_concurrency=None, rate="10/s")
            began = time.monotonic()
            self.batches.start({"name": "paced", "parts": 12})
            self.assert_completes("paced", 12)
            self.assertGreater(time.monotonic() - began, 1)


class FailureTest(QueueCase):
    def spawn_worker(self, name: str, *keys: str) -> subprocess.Popen[bytes]:
        """Returns a process once it has begun a task of each of these new runs."""
        process = self.cluster.spawn(name, sys.executable, "-B", "-c", WORKER_PROGRAM, name, str(len(keys)),
                                     PYTHONPATH=str(ROOT / "samples/python"),
                                     **self.cluster.client_environment())
        for key in keys:
            self.batches.start({"name": key})
        wait_until("the tasks", lambda: len(self.begun_by(name)) == len(keys))
        return process

    def begun_by(self, name: str) -> list[str]:
        return re.findall(r"^begun (\S+)", self.cluster.log(name), re.MULTILINE)

    @timed
    def test_a_killed_or_frozen_worker_uses_an_attempt_and_a_stopped_or_busy_one_does_not(self) -> None:
        self.open()
        runs = {"killed": ["killed"], "frozen": ["frozen"], "busy": ["busy"], "interrupted": ["i1", "i2"],
                "terminated": ["terminated"]}
        workers = {name: self.spawn_worker(name, *keys) for name, keys in runs.items()}
        seen: SimpleQueue[tuple[object, int]] = SimpleQueue()

        def next_tasks(count: int) -> dict[object, int]:
            return dict(seen.get(timeout=TIMEOUT_SECONDS) for _ in range(count))

        with self.working(lambda task: seen.put((task.key, task.attempt)) or 1):
            began = time.monotonic()
            for name, sent in [("killed", signal.SIGKILL), ("frozen", signal.SIGSTOP),
                               ("interrupted", signal.SIGINT), ("terminated", signal.SIGTERM)]:
                os.kill(workers[name].pid, sent)
            self.assertEqual(next_tasks(3), {"i1": 1, "i2": 1, "terminated": 1})
            self.assertLess(time.monotonic() - began, LEASE_SECONDS / 2)
            self.assertEqual(next_tasks(2), {"killed": 2, "frozen": 2})
            self.assertLess(time.monotonic() - began, LEASE_SECONDS + 3)
            self.assert_completes("frozen")
        os.kill(workers["frozen"].pid, signal.SIGCONT)
        wait_until("the warning", lambda: "another worker may repeat it" in self.cluster.log("frozen"))
        (self.cluster.path / "proceed").touch()
        self.assertEqual(self.batches.result("busy", TIMEOUT_SECONDS), 100)
        workers["busy"].terminate()
        self.assertEqual(workers["busy"].wait(TIMEOUT_SECONDS), 0)
        self.batches.start({"name": "later"})
        self.assertEqual([self.batches.result(key, TIMEOUT_SECONDS) for key in ("later", "frozen")], [100, 1])
        self.assertEqual(self.begun_by("frozen"), ["frozen", "later"])
        self.assertTrue(seen.empty())

    def test_a_worker_ends_wherever_a_signal_handler_raises_between_two_tasks(self) -> None:
        self.open()
        for point in itertools.count():
            interruption = Interruption(point)
            self.batches.start({"name": f"run{point}", "parts": 2})
            worker = threading.Thread(target=interruption.serve, args=[self.client().workflow("batch")],
                                      daemon=True)
            worker.start()
            worker.join(TIMEOUT_SECONDS)
            self.assertFalse(worker.is_alive(), interruption.place)
            self.assertTrue(interruption.has_exited)
            if interruption.tasks == 2:
                break
        self.assertGreater(point, 10)

    def test_a_worker_that_is_told_to_stop_finishes_its_tasks_and_takes_no_more(self) -> None:
        self.open()
        gate, stop = Gate(), threading.Event()
        with self.working(gate, concurrency=2, stop=stop):
            self.batches.start({"name": "open"})
            gate.wait_for(1)
            stop.set()
            self.wait_for(idle_workers=0)
            self.enqueue("later")
            gate.opened.set()
        self.assert_completes("open")
        self.assertEqual([self.summary()[name] for name in ("waiting", "running", "workers")], [1, 0, 0])

    @timed
    def test_a_worker_keeps_its_task_and_gets_others_while_its_node_is_frozen(self) -> None:
        self.open(3, product_timeouts=True)
        gate = Gate()
        with self.working(gate, concurrency=2):
            self.batches.start({"name": "before"})
            gate.wait_for(1)
            self.node.freeze()
            thaw_at = time.monotonic() + LEASE_SECONDS + 3
            self.batches = self.client(self.cluster.nodes[1:]).workflow("batch")
            self.batches.start({"name": "during"})
            gate.wait_for(2)
            self.assertLess(time.monotonic(), thaw_at - 3)
            time.sleep(max(thaw_at - time.monotonic(), 0))
            self.node.process.send_signal(signal.SIGCONT)
            self.assertEqual([self.summary()[name] for name in ("waiting", "running")], [0, 2])
            gate.opened.set()
            for name in "before", "during":
                self.assert_completes(name)
        self.assertEqual([task.attempt for task in gate.tasks], [1, 1])


class StorageTest(QueueCase):
    def test_tasks_and_limits_follow_a_split(self) -> None:
        self.open()
        self.batches.set_queue("Part", concurrency=2)
        names = [f"r{number}" for number in range(8)]
        for name in names:
            self.enqueue(name, 2)
        gate = Gate()
        with self.working(gate, concurrency=3):
            gate.wait_for(2)
            self.cli("keyspace", "split", "trips", "--shards=8")
            self.node.wait_until_stable("trips", lambda shards: len(shards) == 8)
            self.wait_for(waiting=14, running=2)
            gate.opened.set()
            for name in names:
                self.assert_completes(name, 2)
            self.wait_for(running=0, idle_workers=1)
            self.batches.start({"name": "later"})
            self.assert_completes("later")
        self.assertEqual(list(Counter(task.id for task in gate.tasks).values()), [1] * 17)

    def test_a_backup_has_the_tasks_with_their_order_and_ids_and_the_limits(self) -> None:
        self.open()
        self.batches.set_queue("Part", group_concurrency=1)
        self.enqueue("later", 2)
        self.enqueue("urgent", priority=1)
        self.cli("backup", "create", "saved")
        before, after = Gate(), Gate()
        for gate in before, after:
            gate.opened.set()
            with self.working(gate, concurrency=2):
                self.assert_completes("later", 2)
            if gate is before:
                self.node.wipe()
                self.cluster.start("--restore-if-empty=saved", program=PROGRAM, WORKFLOWS="queues")
                self.cli("backup", "restore", "saved")
        self.assertEqual([task.key for task in after.tasks], ["urgent", "later", "later"])
        self.assertEqual([task.id for task in after.tasks], [task.id for task in before.tasks])
        self.assertEqual(self.summary()["limits"]["group_concurrency"], 1)

    @timed
    @in_private_mounts
    def test_a_full_disk_erases_no_task_and_ends_no_lease(self) -> None:
        self.open(small_disks=True)
        self.enqueue("a", 30)
        gate = Gate()
        self.batches.set_queue("Part", concurrency=2)
        with self.working(gate, concurrency=3):
            gate.wait_for(2)
            filler = fill_disk(self.node)
            for number in range(8):
                wait_until("a full disk", lambda number=number: self.node.request(
                    "POST", BATCH, {"name": f"empty{number}", "parts": 0}).status == 507)
            time.sleep(LEASE_SECONDS + 2)
            self.assertEqual([self.summary()[name] for name in ("waiting", "running")], [28, 2])
            gate.opened.set()
            filler.unlink()
            self.assert_completes("a", 30)
        self.assertEqual([task.attempt for task in gate.tasks], [1] * 30)


class AccessTest(QueueCase):
    def test_a_worker_needs_all_keys_of_its_workflow_and_cannot_change_limits(self) -> None:
        self.open(tls=True)

        def user(name: str, verbs: list[str], prefix: str) -> quorate.Workflow:
            grant = {"verbs": verbs, "service": "actors", "keyspace": "trips", "prefix": prefix}
            self.node.ok("PUT", "/access/roles/" + name, {"grants": [grant]})
            self.node.ok("PUT", "/access/users/" + name, {"roles": [name]})
            token = self.node.ok("POST", "/access/tokens?wait=true", {"user": name}).json()["token"]
            return self.client(token=token).workflow("batch")

        self.enqueue("a", 2)
        for denied in user("owner", ["read", "write"], "batch/a"), user("viewer", ["read"], "batch/"):
            with self.assertRaises(quorate.Refused) as raised:
                denied.serve("Part", "tasks", number_of)
            self.assertEqual(raised.exception.status, 403)
        worker = user("worker", ["read", "write"], "batch/")
        with self.assertRaises(quorate.Refused) as raised:
            worker.set_queue("Part", concurrency=0)
        self.assertEqual(raised.exception.status, 403)
        with serving(worker, "Part", number_of):
            self.assert_completes("a", 2)
            self.wait_for(running=0, idle_workers=1)
            self.batches.start({"name": "woken"})
            self.assert_completes("woken")
        self.assertEqual(self.log.method_calls, [])
