# SPDX-License-Identifier: BSD-3-Clause
"""Virtual actors, cancellations and broadcasts on real nodes."""
import collections
import contextlib
import http.client
import json
import random
import signal
import sys
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor

from cluster import BUILD, FULL_RUN, ROOT, TIMEOUT_SECONDS, wait_until
from delayed_links import DelayedLinks
from pools_rig import PROGRAM, PoolCluster

sys.path.insert(0, str(ROOT / "samples/python"))

import quorate  # noqa: E402

KEYS = [f"key{number}" for number in range(12)]


def overlaps(lines):
    """Returns the instances that were valid after a later one of their key, or have another's token."""
    first_valid, last_valid, instances = {}, {}, collections.defaultdict(set)
    for key, token, instance, before, after in lines:
        name = key, int(token)
        instances[name].add(instance)
        first_valid[name] = min(first_valid.get(name, int(after)), int(after))
        last_valid[name] = max(last_valid.get(name, 0), int(before))
    return [old for old in instances if len(instances[old]) > 1 or any(
        new[0] == old[0] and new > old and first_valid[new] < last_valid[old] for new in instances)]


def partitions_by_node(node):
    [pool] = [one for one in node.ok("GET", "/pools").json()["pools"] if one["name"] == "keyed"]
    return [one["running"] for one in pool["nodes"]]


def await_even_partitions(node):
    wait_until("even partitions", lambda: sorted(partitions_by_node(node)) == [10, 11, 11])


class FaultsTest(unittest.TestCase):
    def test_the_check_finds_an_overlap_and_a_shared_token(self):
        lines = [["a", "1", "x", "10", "11"], ["a", "2", "y", "20", "21"], ["b", "1", "z", "30", "31"]]
        self.assertEqual(overlaps(lines), [])
        self.assertEqual(overlaps([*lines, ["a", "1", "x", "22", "23"]]), [("a", 1)])
        self.assertEqual(overlaps([*lines, ["b", "1", "w", "40", "41"]]), [("b", 1)])

    def keep_calling(self, node, stop, seed):
        chance = random.Random(seed)
        while not stop.wait(0.02):
            with contextlib.suppress(OSError, http.client.HTTPException):
                node.request_once("POST", "/pools/keyed/Work?timeout_ms=500",
                                  {"id": self.cluster.new_id(), "key": chance.choice(KEYS)})

    def await_all_keys(self, node):
        for key in KEYS:
            wait_until(key, lambda key=key: node.request(
                "POST", "/pools/keyed/Work?timeout_ms=2000", {"id": self.cluster.new_id(), "key": key}
            ).status == 200)

    def test_no_key_has_two_valid_instances_under_kills_freezes_and_partitions(self):
        threads, stop = self.enterContext(ThreadPoolExecutor(3)), threading.Event()
        settings = 'pools = [{ name = "keyed", lease = 2s, idle = 200ms }]'
        cluster = self.cluster = self.enterContext(
            PoolCluster(settings=settings, tls=False, product_timeouts=True))
        self.addCleanup(stop.set)
        links = DelayedLinks(cluster, lambda one, other: 0)
        nodes = cluster.start_nodes(POOLS_KEYS="1")
        for seed, node in enumerate(nodes):
            threads.submit(self.keep_calling, node, stop, seed)
        for turn, fault in enumerate(["kill", "freeze", "partition"] * (7 if FULL_RUN else 1)):
            victim = nodes[(turn + turn // 3) % 3]
            others = [node for node in nodes if node is not victim]
            await_even_partitions(others[0])
            if fault == "kill":
                victim.kill()
            elif fault == "freeze":
                victim.freeze()
            else:
                links.broken = {frozenset((victim.name, other.name)) for other in others}
            self.await_all_keys(others[0])
            links.broken = set()
            if fault == "kill":
                victim.start(program=PROGRAM, POOLS="process", POOLS_KEYS="1")
            victim.process.send_signal(signal.SIGCONT)
            victim.wait_until_ready()
        await_even_partitions(nodes[0])
        lines = cluster.lines("validity")
        self.assertGreater(len({line[2] for line in lines}), 2 * len(KEYS))
        self.assertEqual(overlaps(lines), [])
        runs = collections.Counter(line[1] for line in cluster.lines("executions"))
        self.assertEqual(max(runs.values()), 1)


class CallersTest(unittest.TestCase):
    """With TLS and access control."""

    @classmethod
    def setUpClass(cls):
        settings = 'pools = [{ name = "writer", cancel-abandoned = true }]'
        cls.cluster = cls.enterClassContext(PoolCluster(3, settings=settings))
        cls.node = cls.cluster.start_nodes(POOLS_KEYS="1")[0]
        grants = [{"verbs": ["write"], "service": "actors", "key": f"{pool}/mine"}
                  for pool in ("keyed", "worker")]
        cls.cluster.run_cert("user", "demo", "alice")
        cls.node.ok("PUT", "/access/roles/own", {"grants": grants})
        cls.node.ok("PUT", "/access/users/alice", {"roles": ["own"]})
        wait_until("the user", lambda: cls.node.request(
            "POST", "/pools/worker/Work", {"id": "first", "key": "mine"}, identity="alice").status == 200)
        await_even_partitions(cls.node)

    def pool(self, name, timeout=TIMEOUT_SECONDS):
        identity = str(self.cluster.path / "certs/admin")
        client = quorate.Cluster(self.node.address, identity=identity, timeout=TIMEOUT_SECONDS)
        self.addCleanup(client.close)
        return client.pool(name, timeout=timeout)

    def runs_of(self, call):
        return sum(line[1] == call for line in self.cluster.lines("executions"))

    def end_of(self, call):
        return wait_until("the handler's end", lambda: [
            line[2] for line in self.cluster.lines("outcomes") if line[1] == call])[0]

    def hang_up_on(self, target, call):
        with contextlib.closing(self.node.connect()) as connection:
            connection.request("POST", target, json.dumps({"id": call, "how": "cancellable"}))
            wait_until("the handler", lambda: self.runs_of(call))

    def test_every_caller_reaches_the_same_instance_of_a_key(self):
        body = {"id": "same", "key": "ada"}
        first = self.node.ok("POST", "/pools/keyed/Work", body).json()
        self.assertEqual(self.cluster.nodes[1].ok("POST", "/pools/keyed/Work", body).json(), first)
        self.assertEqual(self.pool("keyed").call("Work", body), first)
        result = self.cluster.cli("pool", "call", "keyed", "Work", json.dumps(body))
        self.assertEqual(json.loads(result.stdout), first)
        self.assertRegex(self.cluster.cli("pool", "list").stdout.decode(),
                         rf"keyed\s+virtual\s+{first['node']}\s+running\s+[1-9]")
        wait_until("the metric", lambda: sum(
            node.gauge('pool_keys{pool="keyed"}') for node in self.cluster.nodes) >= 1)
        wait_until("no finding", lambda: b"keyed" not in self.cluster.cli("doctor").stdout)

    def test_a_call_is_authorized_before_its_instance_starts(self):
        for key, status in ("mine", 200), ("theirs", 403):
            response = self.node.request("POST", "/pools/keyed/Work", {"id": key, "key": key},
                                         identity="alice")
            self.assertEqual(response.status, status)
        self.assertNotIn("theirs", {line[0] for line in self.cluster.lines("validity")})

    def test_a_broadcast_has_a_result_for_each_node_and_needs_all_keys(self):
        responses = self.pool("worker").broadcast("Work", {"id": "all", "key": "mine"})
        self.assertEqual({name: one["node"] for name, one in responses.items()},
                         {"n1": "n1", "n2": "n2", "n3": "n3"})
        self.assertEqual(self.runs_of("all"), 3)
        rejected = self.pool("worker").broadcast("Work", {"id": "rejected", "how": "reject"})
        self.assertEqual([one.status for one in rejected.values()], [412] * 3)
        for body, code in ('{"id":"cli"}', 0), ('{"id":"cli","how":"reject"}', 1):
            result = self.cluster.cli("pool", "call", "--broadcast", "worker", "Work", body)
            self.assertEqual((result.returncode, len(json.loads(result.stdout)["nodes"])), (code, 3))
        for pool, identity, status in ("worker", "alice", 403), ("keyed", "admin", 400):
            response = self.node.request("POST", f"/pools/{pool}/Work?broadcast=true",
                                         {"id": "denied", "key": "mine"}, identity=identity)
            self.assertEqual(response.status, status, response.body)
        self.assertEqual(self.runs_of("denied"), 0)

    def test_python_cancels_a_waiting_and_a_running_call(self):
        events = {call: threading.Event() for call in ("running", "waiting")}
        with ThreadPoolExecutor(2) as threads:
            def submit(call):
                body = {"id": call, "key": "busy", "how": "cancellable"}
                return threads.submit(self.pool("keyed").call, "Work", body, events[call])

            running = submit("running")
            wait_until("the handler", lambda: self.runs_of("running"))
            waiting = submit("waiting")
            wait_until("the queue", lambda: sum(
                node.gauge('pool_load{pool="keyed"}') for node in self.cluster.nodes) == 2)
            events["waiting"].set()
            self.assertEqual(waiting.exception().error, "cancelled")
            events["running"].set()
            self.assertIn("has stopped", str(running.exception()))
        self.assertEqual((self.end_of("running"), self.runs_of("waiting")), ("cancelled", 0))

    def test_a_closed_connection_cancels_only_if_the_caller_or_the_pool_says_so(self):
        for call, target, end in (("plain", "worker/Work?timeout_ms=2000", "late"),
                                  ("asked", "worker/Work?cancel_on_close=true", "cancelled"),
                                  ("option", "writer/Work", "cancelled")):
            self.hang_up_on("/pools/" + target, call)
            self.assertEqual(self.end_of(call), end)

    def test_an_interrupted_command_cancels_its_call(self):
        body = json.dumps({"id": "interrupted", "how": "cancellable"})
        command = self.cluster.spawn("cli", BUILD / "runtime/quorate", "pool", "call", "--cancel-on-exit",
                                     "worker", "Work", body, **self.cluster.client_environment())
        wait_until("the handler", lambda: self.runs_of("interrupted"))
        command.terminate()
        self.assertEqual(self.end_of("interrupted"), "cancelled")

    def test_the_calls_of_a_killed_client_are_cancelled_if_the_pool_says_so(self):
        client = self.cluster.start_client(POOLS_CALLS="abandon")
        wait_until("the handler", lambda: self.runs_of("abandoned"))
        client.kill()
        self.assertEqual(self.end_of("abandoned"), "cancelled")
