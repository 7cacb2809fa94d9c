# SPDX-License-Identifier: BSD-3-Clause
"""Tasks that are events move into queues, on the data and with the Python workers of 0.6.0."""
import contextlib
import itertools
import subprocess
import sys
import threading
import time
import unittest
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from types import ModuleType
from typing import Any
from unittest import mock

from cluster import BUILD, ROOT, TIMEOUT_SECONDS, Cluster, timed, wait_until
from workflows_test import PROGRAM, quorate, quote, serving

sys.path.append(str(ROOT / "tests/released"))
from archived_cluster import ArchivedCluster  # noqa: E402
from released_client import TASK_EVENTS_RELEASE, TASK_QUEUES_LEVEL, released_client  # noqa: E402

LEVEL_DELAY_SECONDS = 20  # Nodes wait at least this long if tasks have a consumer.
# The archive's run "traced" has this open task, and the task of "beats" has had a heartbeat.
ARCHIVED_TASK_ID = "task-be0e38c7df9f9bdd-5-0"


class WorkerUpgradeTest(unittest.TestCase):
    def setUp(self) -> None:
        self.old = released_client(TASK_EVENTS_RELEASE)
        for module in self.old, quorate:
            self.enterContext(mock.patch.object(module, "_log"))
        self.cluster = self.enterContext(ArchivedCluster(BUILD, f"{TASK_EVENTS_RELEASE}/checkout-killed"))
        self.cluster.open()
        self.checkout = self.client().workflow("checkout")
        self.archived_runs = {run["key"] for run in self.checkout.runs()}
        self.tasks: dict[str, list[Any]] = defaultdict(list)
        self.mailed: dict[ModuleType, set[str]] = defaultdict(set)
        self.has_queues, self.is_closed = threading.Event(), threading.Event()

    def client(self, module: ModuleType = quorate) -> Any:
        addresses = map(self.cluster.http_address, self.cluster.members)
        return self.enterContext(module.Cluster(*addresses, identity=None, token=self.cluster.token,
                                                patience=TIMEOUT_SECONDS))

    def level(self) -> int:
        return int(self.cluster.request("n1", "/cluster")[1]["level"])

    def doctor(self) -> str:
        endpoint = f"--endpoints=http://{self.cluster.http_address('n1')}"
        command = [self.cluster.cli, endpoint, "--token-file=token", "doctor"]
        return subprocess.run(command, cwd=self.cluster.path, capture_output=True, text=True,
                              timeout=TIMEOUT_SECONDS).stdout

    def mailer(self, module: ModuleType, name: str) -> contextlib.AbstractContextManager[None]:
        def mail(task: Any) -> None:
            self.tasks[task.key].append(task)
            if task.key == "beats":
                raise module.TaskDeferred
            if task.key == "traced" and not self.has_queues.is_set():
                raise module.Unreachable("this task stays open")
            if task.key == "long":
                self.has_queues.wait(TIMEOUT_SECONDS)
            self.mailed[module].add(task.key)

        return serving(self.client(module).workflow("checkout"), "SendMail", mail, consumer="mailer",
                       worker=name, concurrency=4)

    def buy(self, checkout: Any, order: str) -> None:
        checkout.signal("Pay", {"order": order},
                        start={"order": order, "customer": "ada", "item": "lamp", "price": 1})

    def keep_buying(self) -> list[str]:
        checkout, orders = self.client().workflow("checkout"), []
        for number in itertools.takewhile(lambda _: not self.is_closed.wait(0.2), itertools.count()):
            orders.append(f"o{number}")
            self.buy(checkout, orders[-1])
        return orders

    def wait_for_mails(self, module: ModuleType) -> None:
        goal = len(self.mailed[module]) + 5
        wait_until("more mails", lambda: len(self.mailed[module]) >= goal)

    def restart_nodes(self) -> None:
        for node in self.cluster.members:
            self.cluster.running[node].terminate()
            self.assertEqual(self.cluster.running[node].wait(TIMEOUT_SECONDS), 0)
            self.cluster.launch(node, QUORATE_LEVEL_DELAY=f"{LEVEL_DELAY_SECONDS}s")
            wait_until("the node", lambda node=node: self.cluster.request(node, "/readyz?shards")[0] == 200)

    @timed
    def test_old_workers_hold_the_level_until_they_are_replaced_and_no_task_is_lost(self) -> None:
        for actor, name in ("stock", "lamp"), ("payments", "ada"):
            self.client().actor(actor).call("Add", {"name": name, "amount": 1_000_000})
        buyer = self.enterContext(ThreadPoolExecutor(1)).submit(self.keep_buying)
        self.addCleanup(self.is_closed.set)
        with contextlib.ExitStack() as new_workers:
            with self.mailer(self.old, "veteran-1"), self.mailer(self.old, "veteran-2"):
                self.wait_for_mails(self.old)
                self.restart_nodes()
                time.sleep(LEVEL_DELAY_SECONDS + 5)
                self.assertRegex(self.doctor(), "outdated_worker.*mailer")
                self.wait_for_mails(self.old)
                self.assertLess(self.level(), TASK_QUEUES_LEVEL)
                for name in "recruit-1", "recruit-2":
                    new_workers.enter_context(self.mailer(quorate, name))
            self.buy(self.checkout, "long")
            wait_until("the long task", lambda: self.tasks["long"])
            wait_until("the level", lambda: self.level() >= TASK_QUEUES_LEVEL)
            self.has_queues.set()
            wait_until("the workers", lambda: self.checkout.queue("SendMail")["queue"]["workers"] == 2)
            self.wait_for_mails(quorate)
            self.is_closed.set()
            orders = [*buyer.result(), "traced", "long"]
            self.assertEqual({self.checkout.result(order, TIMEOUT_SECONDS) for order in orders}, {"paid"})

            self.assertEqual(self.mailed[self.old] | self.mailed[quorate], set(orders))
            self.assertEqual({len({task.id for task in tasks}) for tasks in self.tasks.values()}, {1})
            self.assertEqual({task.attempt for tasks in self.tasks.values() for task in tasks}, {1})
            self.assertEqual(self.tasks["traced"][-1].id, ARCHIVED_TASK_ID)
            self.assertEqual({type(task) for task in self.tasks["beats"]}, {self.old.Task})
            self.checkout.complete(self.tasks["beats"][0].task)
            self.assertEqual(self.checkout.result("beats", TIMEOUT_SECONDS), "paid")

        # The runs that 0.6.0 has stored are in the index too.
        found = {run["key"] for run in self.checkout.runs(order="started")}
        self.assertGreater(found, {*orders, "beats"})
        self.assertLessEqual(self.archived_runs, found)
        wait_until("the consumer's end",
                   lambda: "mailer" not in self.cluster.run_cli("actor", "consumers", "--keyspace=checkouts"))
        with self.assertRaisesRegex(self.old.Refused, "task queues"):
            self.client(self.old).workflow("checkout").serve("SendMail", "mailer", print)


class RestoredCluster(Cluster):
    """It has the name of the cluster that the archived backup comes from."""

    def config(self) -> str:
        return super().config().replace('name = "demo"', 'name = "released"')


class RestoredLevelTest(unittest.TestCase):
    def test_the_tasks_of_stopped_runs_are_queued_too_and_a_named_queue_waits_for_the_level(self) -> None:
        self.enterContext(mock.patch("quorate._log"))
        cluster = self.enterContext(RestoredCluster(1, tls=False))
        subprocess.run(["tar", "-xJf", ROOT / f"tests/released/{TASK_EVENTS_RELEASE}/backup.tar.xz",
                        "--no-same-owner", "--warning=no-timestamp", "target"], cwd=cluster.path, check=True)
        start = {"program": PROGRAM, "QUORATE_LEVEL_DELAY": "never"}
        [node] = cluster.start("--restore-if-empty=target", WORKFLOWS="first", **start)
        client = self.enterContext(quorate.Cluster(node.address, identity=None, patience=TIMEOUT_SECONDS))
        errands = client.workflow("errand")
        for key in "running", "stopped":
            errands.signal("Confirm", {"trip": key}, start={"trip": key, "quotes": 2})
        failed, still_open = itertools.islice(client.actor("errand").events("stopped", 0), 2)
        node.stop().start(WORKFLOWS="changed", **start).wait_until_ready()
        errands.fail(failed.task, "the next attempt needs a replay")
        wait_until("the stop", lambda: [run["status"] for run in errands.runs()] == ["running", "stopped"])
        node.stop().start(WORKFLOWS="first", **start).wait_until_ready()

        with self.assertRaisesRegex(quorate.Refused, "feature level 10"):
            errands.count_runs()
        with serving(client._copy().workflow("errand"), "GetQuote", quote, queue="other"):
            wait_until("the level", lambda: cluster.cli("level", str(TASK_QUEUES_LEVEL)).returncode == 0)
            wait_until("the worker", lambda: errands.queue("other")["queue"]["workers"] == 1)
            wait_until("the tasks", lambda: errands.queue("GetQuote")["queue"]["waiting"] == 3)
        self.assertIn(still_open.id, [task["id"] for task in errands.queue("GetQuote")["oldest"]])
        self.assertEqual([run["key"] for run in errands.runs("stopped", order="started")], ["stopped"])
        errands.retry("stopped")
        with serving(client._copy().workflow("errand"), "GetQuote", quote):
            for key in "running", "stopped":
                self.assertEqual(errands.result(key, TIMEOUT_SECONDS), 30)
