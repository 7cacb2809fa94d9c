# SPDX-License-Identifier: BSD-3-Clause
"""Searching runs through HTTP, Python and the CLI. The workflow is `batch` of actor_node/workflows.hpp."""
import datetime
import json
import time
from typing import Any

from cluster import TIMEOUT_SECONDS, wait_until
from task_queues_test import BATCH
from workflows_test import START, HttpCase, quorate

# In the order of their start. The first letter is the tenant's, and a run without parts ends at once.
RUNS = {"a3": 1, "b1": 0, "a1": 0, "b3": 1, "a4": 1, "a2": 1, "b2": 0}
TENANTS = {"a": "Ärzte & Co=1", "b": "beta"}
ACME = {"tenant_id": TENANTS["a"]}


class SearchTest(HttpCase):
    def open(self, **options: Any) -> None:
        super().open(WORKFLOWS="queues", **options)
        self.batches = self.client().workflow("batch")
        for key, parts in RUNS.items():
            self.batches.start({"name": key, "parts": parts, "group": TENANTS[key[0]]})
            time.sleep(0.002)  # Runs of one millisecond are ordered by key.

    def keys(self, *arguments: Any, **filters: Any) -> list[str]:
        return [run["key"] for run in self.batches.runs(*arguments, **filters)]

    def start_of(self, key: str) -> datetime.datetime:
        return datetime.datetime.fromtimestamp(self.batches.show(key)["started_ms"] / 1000, datetime.UTC)

    def assert_finds_all(self) -> None:
        self.assertEqual(self.keys(order="started"), list(reversed(RUNS)))
        self.assertEqual(self.keys("running", attributes=ACME, order="started"), ["a2", "a4", "a3"])
        self.assertEqual(self.batches.count_runs(attributes=ACME),
                         {"count": 4, "statuses": {"running": 3, "stopped": 0, "completed": 1, "failed": 0,
                                                   "cancelled": 0, "terminated": 0}})

    def test_python_finds_runs_also_after_a_split_and_a_restore(self) -> None:
        self.open()
        self.assert_finds_all()
        self.assertEqual(self.keys(order="ended", limit=2), ["b2", "a1"])
        self.assertEqual(self.keys(started=(self.start_of("b1"), self.start_of("b3"))), ["a1", "b1"])
        self.assertEqual(self.batches.show("a1")["attributes"], ACME)
        for wrong in {"attributes": {"tenant_id": None}}, {"started": self.start_of("a1")}:
            with self.assertRaises(TypeError):
                self.keys(**wrong)

        self.cli("keyspace", "split", "trips", "--shards=4")
        self.assert_finds_all()
        self.cli("backup", "create", "saved")
        self.node.wipe()
        self.cluster.start("--restore-if-empty=saved", **START | {"WORKFLOWS": "queues"})
        self.cli("backup", "restore", "saved")
        wait_until("the shards", lambda: self.node.request("GET", BATCH + "/count").status == 200)
        self.assert_finds_all()
        self.assertEqual(self.batches.cancel_all(attributes=ACME), 3)
        self.assertEqual(self.keys("running", attributes={"tenant_id": "beta"}), ["b3"])

    def test_the_cli_lists_counts_and_controls_the_runs_of_a_search(self) -> None:
        self.open()

        def listed(*options: str) -> list[str]:
            page = json.loads(self.cli("workflow", "list", "batch", "--json", *options))
            return [run["key"] for run in page["runs"]]

        acme = "--attribute=tenant_id=" + TENANTS["a"]
        self.assertEqual(listed(acme, "--status=running", "--order=started", "--limit=2"), ["a2", "a4"])
        elsewhere = self.start_of("a4").astimezone(datetime.timezone(datetime.timedelta(hours=-5)))
        for text in elsewhere.isoformat(), f"{elsewhere:%FT%T.%f%z}", f"{self.start_of('a4'):%F %T.%f}Z":
            self.assertEqual(listed("--started-from", text), ["b2", "a2", "a4"])
        self.assertEqual(listed("--ended-from=1d", "--started-from=2001-02-03"), ["b2", "a1", "b1"])
        self.assertEqual(listed("--started-before=2h"), [])
        self.assertEqual(listed("--status=running", "--status=completed", "--prefix=b"), ["b1", "b2", "b3"])
        self.cli("workflow", "cancel", "batch", "--all", "--prefix=a", "--prefix=b", code=2)
        self.assertRegex(self.cli("workflow", "count", "batch", acme), r"running\s+3\n(.*\n)*all\s+4\n")
        for wrong in "--started-from=5", "--ended-from=2027-13-01", "--ended-from=", "--attribute=tenant_id=":
            self.assertIn(wrong.partition("=")[0] + " must be",
                          self.cli("workflow", "terminate", "batch", "--all", wrong, code=2))
        self.cli("workflow", "terminate", "batch", "--all", acme)
        self.assertEqual(listed("--status=running"), ["b3"])

    def test_http_shows_a_user_only_readable_runs_and_refuses_wrong_parameters(self) -> None:
        self.open(tls=True)
        grants = [{"verbs": ["read"], "service": "actors", "keyspace": "trips", **keys}
                  for keys in ({"prefix": "batch/a"}, {"key": "batch/b2"})]
        self.node.ok("PUT", "/access/roles/ada", {"grants": grants})
        self.node.ok("PUT", "/access/users/ada", {"roles": ["ada"]})
        token = self.node.ok("POST", "/access/tokens?wait=true", {"user": "ada"}).json()["token"]
        listed, start = [], ""
        while start is not None:
            page = self.call("GET", f"{BATCH}/runs?order=started&limit=1&from={start}", token=token)
            listed, start = listed + [run["key"] for run in page["runs"]], page["next"]
            self.assertRegex(bytes.fromhex((start or "")[-4:]), rb"^(a.|)$")
        self.assertEqual(listed, ["b2", "a2", "a4", "a1", "a3"])
        cursor = self.call("GET", BATCH + "/runs?order=started&limit=1")["next"]
        for query in "from=" + cursor, "order=ended&from=" + cursor, "order=started&from=6131":
            self.call("GET", f"{BATCH}/runs?{query}", status=400)
        for query, count in ("", 5), ("attribute.tenant_id=beta", 1), ("ended_from_ms=0", 2):
            self.assertEqual(self.call("GET", f"{BATCH}/count?{query}", token=token)["count"], count)
        self.call("GET", BATCH + "/count?prefix=b1", status=403, token=token)
        for wrong in ("runs?order=oldest", "runs?started_from_ms=1h", "runs?attribute.=x", "count?limit=1",
                      "runs?attribute.tenant_id=", "runs?attributes.tenant_id=x", "runs?attribute=x"):
            self.call("GET", f"{BATCH}/{wrong}", status=400)

    def test_a_shown_run_has_the_tokens_of_its_open_tasks_and_a_damaged_one_is_refused(self) -> None:
        self.open()
        self.batches.start({"name": "two", "parts": 2})
        [step] = self.call("GET", BATCH + "/run?key=two")["steps"]
        first, second = (one["task"] for one in step["tasks"])
        with self.assertRaisesRegex(quorate.Refused, "token"):
            self.batches.complete(first[:-6] + ("B" if first[-6] == "A" else "A") + first[-5:], 1)
        self.batches.complete(first, 20)
        self.assertEqual(self.batches.show("two")["steps"][0]["tasks"], [{"item": 1, "task": second}])
        self.batches.complete(second, 22)
        self.assertEqual(self.batches.result("two", TIMEOUT_SECONDS), 42)
