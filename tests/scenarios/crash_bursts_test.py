# SPDX-License-Identifier: BSD-3-Clause
"""One bug ends a real node once, whatever it meets and wherever the user's code is called."""
import contextlib
import http.client
import os
import resource
import signal
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import full_disk_test
from actor_safety_test import PROGRAM, SHARDED, add, call
from cluster import TIMEOUT_SECONDS, Cluster, wait_until
from full_disk_test import in_private_mounts
from handler_faults_test import FaultCase, reached

COUNTERS = SHARDED + "/actors/counters/"


def is_sanitized():
    return b"libasan" in PROGRAM.read_bytes()


def probes_in(folder):
    """The IDs of the helpers and probes of the nodes in this folder."""
    found = []
    for process in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            if ((process / "comm").read_text() == "quorate-probe\n"
                    and bytes(folder) in (process / "cmdline").read_bytes()):
                found.append(int(process.name))
    return found


class KeyedCase(FaultCase):
    def open(self, *arguments, **options):
        super().open(*arguments, KEYED="1", **options)

    def send(self, message, key, path=COUNTERS, **fields):
        return reached(lambda: self.node.request("POST", f"{path}{message}?timeout_ms=60000",
                                                 {"key": key, **fields}))

    def check_crashes(self, message, key, how, **options):
        response = self.send(message, key, how=how, **options)
        self.assertEqual(response.status, 400, response.body)
        self.assertIn(b"has crashed", response.body)


class Commands(KeyedCase):
    def test_many_keys_and_timers_restart_each_node_once(self):
        self.open(tls=True)
        due_ms = int(1000 * time.time()) + 3000
        with ThreadPoolExecutor(4) as pool:
            list(pool.map(lambda i: self.send("Risk", f"t{i}", how="null" if i % 2 else "", at_ms=due_ms),
                          range(200)))
        for i in range(20):
            self.check_crashes("Risk", f"k{i}", "null")
            self.assertEqual(self.send("Risk", f"k{i}").json(), 1)
        wait_until("the timers", lambda: all(self.send("Count", f"t{i}").json() for i in range(0, 200, 2)))
        self.assertEqual({self.send("Count", f"t{i}").json() for i in range(1, 200, 2)}, {0})
        self.assertLessEqual(self.supervisor.restarts.total(), 3)
        self.assertFalse(self.supervisor.exits)

    def test_a_probe_reads_the_state_and_has_a_memory_limit(self):
        self.open(1)
        self.check_crashes("Risk", "first", "null")
        for count in range(1, 30):
            self.assertEqual(self.send("Risk", "long", how="at 30").json(), count)
        for how in "at 30", "recursion", "exit", "memory", *(() if is_sanitized() else ("eat",)):
            self.check_crashes("Risk", "long", how)
        self.assertIn(b"not a std::exception", self.send("Risk", "long", how="throw").body)
        self.assertEqual(self.supervisor.restarts, {"n1": 1})

    def test_killed_probes_are_replaced_and_all_end_with_their_node(self):
        self.open(1)
        self.check_crashes("Risk", "first", "null")
        self.send("Risk", "sound")
        for process in probes_in(self.cluster.path):
            os.kill(process, signal.SIGKILL)
        self.assertEqual(self.send("Risk", "sound").json(), 2)
        self.check_crashes("Risk", "second", "null")
        self.assertTrue(probes_in(self.cluster.path))
        self.assertEqual(self.supervisor.restarts, {"n1": 1})
        self.supervisor.lose(self.node)
        wait_until("the probes to end", lambda: not probes_in(self.cluster.path))

    def test_a_node_that_joins_later_does_not_crash(self):
        self.open(1)
        reached(lambda: call(self.node, "", "Fail", how="abort"))
        joined = self.cluster.add_node(votes=False, shards=False)
        joined.start(f"--join={self.node.address}", program=PROGRAM, KEYED="1")
        self.assertEqual(reached(lambda: call(joined, "", "Total")).json(), 5)
        self.assertEqual(joined.crash_restarts(), 0)


class OtherEntries(KeyedCase):
    def test_a_key_function_and_a_query_restart_their_node_once_each(self):
        self.open(1)
        for restarts, (message, how) in enumerate([("Risk", "key null"), ("Count", "null")], 1):
            for i in range(5):
                self.check_crashes(message, f"k{i}", how)
                self.assertEqual(self.send(message, f"k{i}").json(), 1)
            self.assertEqual(self.supervisor.restarts, {"n1": restarts})

    def test_a_virtual_actor_that_crashes_is_refused_for_its_key(self):
        self.open(1)
        path = "/pools/visitor/"
        self.check_crashes("Risk", "ada", "null", path=path)
        with contextlib.suppress(OSError, http.client.HTTPException):
            self.node.request("POST", path + "Risk", {"key": "start null"})
        self.assertEqual(self.send("Risk", "bob", path=path).json(), 1)
        reply = self.node.request("POST", path + "Risk?timeout_ms=500", {"key": "start null"})
        self.assertNotEqual(reply.status, 200)
        self.assertEqual(self.supervisor.restarts, {"n1": 2})

    @in_private_mounts
    def test_a_command_whose_frees_space_crashes_frees_none(self):
        resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
        with Cluster(1, settings=f"limits {{ disk-reserve = {full_disk_test.RESERVE_MIB << 20} }}",
                     tls=False) as self.cluster:
            [self.node] = full_disk_test.start_on_small_disks(self.cluster, program=PROGRAM, KEYED="1")
            settings = {"shards": 1, "replicas": 1, "machine": "services"}
            wait_until("the keyspace",
                       lambda: self.node.request("PUT", SHARDED, settings).status in (200, 201))
            self.assertEqual(self.send("Risk", "ada").json(), 1)
            while self.node.request("PUT", f"/kv/{time.monotonic()}", full_disk_test.VALUE).status == 200:
                pass
            for key in "bob", "cy":
                def is_refused(key=key):
                    fields = {"key": key, "how": "frees_space null"}
                    return self.node.request("POST", COUNTERS + "Risk", fields).status == 507
                wait_until("the refusal", is_refused)
            self.assertEqual(self.send("Risk", "ada").json(), 2)
            self.assertEqual(self.node.crash_restarts(), 1)


class Restarts(unittest.TestCase):
    def test_a_restart_leaves_a_core_file(self):
        pattern = Path("/proc/sys/kernel/core_pattern").read_text()
        if "/" in pattern or resource.getrlimit(resource.RLIMIT_CORE)[1] == 0 or is_sanitized():
            return  # the system keeps them elsewhere, or not at all
        with Cluster(1, tls=False) as cluster:
            [node] = cluster.start(program=PROGRAM)
            folder = Path(f"/proc/{node.process.pid}/cwd").resolve()
            resource.prlimit(node.process.pid, resource.RLIMIT_CORE, (1 << 20, 1 << 20))
            self.assertEqual(reached(lambda: call(node, "", "Fail", how="abort")).status, 400)
            wait_until("the core file", lambda: list(folder.glob(pattern.strip().split("%")[0] + "*")))

    def test_a_signal_outside_user_code_ends_the_process(self):
        with Cluster(1, tls=False) as cluster:
            [node] = cluster.start(program=PROGRAM)
            node.process.send_signal(signal.SIGABRT)
            self.assertEqual(node.process.wait(TIMEOUT_SECONDS), -signal.SIGABRT)


class Rollouts(FaultCase):
    def test_a_release_that_crashes_fails_its_probe_on_the_first_node(self):
        self.open(tls=True)
        first, second, _ = self.cluster.nodes

        def probe():
            return first.request("GET", "/readyz?shards=rollout")

        self.cluster.settings = 'program-settings = "doubling"'
        self.supervisor.replace(first, program=PROGRAM, RELEASE="repaired")
        add(second, SHARDED, 1)
        wait_until("a sound release to pass", lambda: probe().status == 200)

        self.cluster.settings = 'program-settings = "broken"'
        self.supervisor.replace(first, program=PROGRAM, RELEASE="broken")
        add(second, SHARDED, 1)
        wait_until("the failed probe", lambda: b"fragile.Add" in probe().body)
        self.assertIn("roll it back", self.cli("health", f"--endpoints={first.address}", code=1))
        self.assertIn("crashes the program of n1", self.cli("program", "status", code=1))
        self.check_totals(SHARDED, 7)
        self.assertFalse(self.supervisor.restarts)
