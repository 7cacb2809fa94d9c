# SPDX-License-Identifier: BSD-3-Clause
"""Pools and singletons on real nodes, through every kind of caller."""
import json
import os
import subprocess
import sys
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pools_faults
from actor_effects_test import fill_disk
from cluster import BUILD, FULL_RUN, ROOT, TIMEOUT_SECONDS, Node, Response, wait_until
from full_disk_test import RESERVE_MIB, in_private_mounts, mount_small_disks
from pools_rig import PROGRAM, History, PoolCluster

sys.path[:0] = [str(ROOT / "samples/python"), str(ROOT / "tests/released")]

import quorate  # noqa: E402
from archived_cluster import ArchivedCluster  # noqa: E402

SHORT_LEASES = 'pools = [{ name = "writer", lease = 2s }, { name = "keyed", lease = 2s }]'


class FullDiskTest(unittest.TestCase):
    @in_private_mounts
    def test_calls_are_served_and_leases_are_kept(self) -> None:
        settings = f"limits {{ disk-reserve = {RESERVE_MIB << 20} }}\n{SHORT_LEASES}"
        cluster = self.enterContext(PoolCluster(1, settings=settings, tls=False))
        mount_small_disks(cluster, cluster.nodes)
        [node] = cluster.start_nodes(POOLS_KEYS="1")
        before = cluster.holder(node, "keyed", key="active")
        filler = fill_disk(node)
        wait_until("a full disk", lambda: node.request("PUT", "/kv/a", "1").status == 507)
        self.assertEqual(cluster.call(node, "worker/Work", 60_000)[1], "ok")
        time.sleep(2.5)  # Longer than the lease.
        self.assertEqual(cluster.holder(node)["node"], "n1")
        self.assertEqual(cluster.holder(node, "keyed", key="active"), before)
        self.assertEqual(cluster.holder(node, "keyed", key="new")["node"], "n1")
        self.assertNotEqual(cluster.write(node), "ok")
        filler.unlink()
        wait_until("a write", lambda: cluster.write(node) == "ok")


class OneNodeTest(unittest.TestCase):
    """With TLS and access control."""

    @classmethod
    def setUpClass(cls) -> None:
        settings = 'pools = [{ name = "worker", instances = 3 }, { name = "writer", lease = 60s }]'
        cls.cluster = cls.enterClassContext(PoolCluster(1, settings=settings))
        [cls.node] = cls.cluster.start_nodes()
        grant = {"verbs": ["write"], "service": "actors", "key": "worker/mine"}
        cls.cluster.run_cert("user", "demo", "alice")
        cls.node.ok("PUT", "/access/roles/own", {"grants": [grant]})
        cls.node.ok("PUT", "/access/users/alice", {"roles": ["own"]})

    def work(self, identity: str | None = "admin", **fields: str) -> Response:
        return self.node.request("POST", "/pools/worker/Work", {"id": self.cluster.new_id()} | fields,
                                 identity=identity)

    def runs_of(self, call: str) -> int:
        return sum(line[1] == call for line in self.cluster.lines("executions"))

    def run_cli(self, *arguments: str) -> str:
        result = self.cluster.cli("--timeout=60s", *arguments)
        self.assertEqual(result.returncode, 0, result.stderr)
        return result.stdout.decode()

    def assert_error(self, response: Response, status: int, error: str) -> None:
        self.assertEqual((response.status, response.json().get("error")), (status, error), response.body)

    def test_http_the_cli_and_python_get_the_same_response(self) -> None:
        expected = {"node": "n1", "user": "user/admin", "token": 0}
        self.assertEqual(self.work().json(), expected)
        self.assertEqual(json.loads(self.run_cli("pool", "call", "worker", "Work", '{"id":"c"}')), expected)
        client = quorate.Cluster(self.node.address, identity=str(self.cluster.path / "certs/admin"),
                                 timeout=TIMEOUT_SECONDS)
        self.assertEqual(client.pool("worker").call("Work", {"id": "p"}), expected)
        with self.assertRaisesRegex(quorate.Refused, "This work is refused"):
            client.pool("worker").call("Work", {"id": "refused", "how": "reject"})

    def test_a_call_needs_a_grant_for_its_key(self) -> None:
        wait_until("the user", lambda: self.work("alice", key="mine").status == 200)
        self.assertEqual(self.work("alice", key="mine").json()["user"], "user/alice")
        self.assert_error(self.work("alice", id="denied", key="theirs"), 403, "forbidden")
        self.assert_error(self.node.request("POST", "/pools/worker/Again", {"id": "denied"},
                                            identity="alice"), 403, "forbidden")
        self.assert_error(self.work(None, id="denied", key="mine"), 401, "unauthenticated")
        self.assertEqual(self.runs_of("denied"), 0)

    def test_a_fence_accepts_only_its_singleton(self) -> None:
        forged = self.node.request("POST", "/actors/ledger/Entry", {"id": "forged", "token": 1 << 62})
        self.assert_error(forged, 412, "precondition_failed")
        self.node.ok("POST", "/pools/writer/Write", {"id": "genuine"})
        written = [call for call, _ in self.cluster.ledger(self.node)]
        self.assertEqual(written[-1], "genuine")
        self.assertNotIn("forged", written)
        self.assertEqual(self.node.request("DELETE", "/pools/writer/fences", identity="alice").status, 403)
        self.assertEqual(self.run_cli("pool", "reset-fences", "writer"), "1\n")

    def test_a_bad_call_gets_one_error_and_does_not_run(self) -> None:
        for path, body, status, error in (("worker/Work", '{"id":"bad"', 400, "malformed_json"),
                                          ("worker/Work", '{"id":"bad","key":1}', 400, "wrong_field"),
                                          ("worker/Missing", '{"id":"bad"}', 404, "not_found"),
                                          ("missing/Work", '{"id":"bad"}', 404, "not_found")):
            with self.subTest(path=path, body=body):
                self.assert_error(self.node.request("POST", "/pools/" + path, body), status, error)
        unknown = self.node.request("POST", "/pools/missing/Work", {"id": "bad"})
        self.assertRegex(unknown.body.decode(), "this node has: worker.*writer")
        oversized = {"Content-Length": str(2 << 20)}
        self.assert_error(self.node.request("POST", "/pools/worker/Work", None, oversized), 413, "too_large")
        keyed = self.node.request("POST", "/pools/worker/Work", {"id": "bad"}, {"Idempotency-Key": "k"})
        self.assert_error(keyed, 400, "bad_parameter")
        self.assertEqual(self.runs_of("bad"), 0)

    def test_a_singleton_that_throws_restarts_with_a_higher_token(self) -> None:
        before = self.cluster.holder(self.node)["token"]
        thrown = self.node.request("POST", "/pools/writer/Work", {"id": "thrown", "how": "throw"})
        self.assert_error(thrown, 504, "unknown_outcome")
        self.assertGreater(self.cluster.holder(self.node)["token"], before)
        self.assertEqual(self.runs_of("thrown"), 1)

    def test_reports_show_the_instances_of_the_config_file(self) -> None:
        def running() -> dict[str, Any]:
            return {pool["name"]: [(node["name"], node["running"]) for node in pool["nodes"]]
                    for pool in self.node.ok("GET", "/pools").json()["pools"]}

        wait_until("the instances", lambda: running() == {"worker": [("n1", 3)], "writer": [("n1", 1)]})
        self.assertRegex(self.run_cli("pool", "list"), r"worker\b.*\bn1\b.*\b3\b")
        wait_until("the metric", lambda: 'quorate_pool_instances_running{pool="worker"} 3'
                   in self.node.ok("GET", "/metrics").body.decode())


class ClusterTest(unittest.TestCase):
    def test_no_call_fails_in_a_rolling_restart(self) -> None:
        # Only a hand-over can move the singleton before the callers' timeout.
        settings = 'pools = [{ name = "writer", lease = 120s }]'
        cluster = self.enterContext(PoolCluster(settings=settings))
        nodes = cluster.start_nodes()
        client, embedded = cluster.start_client(), cluster.start_embedded()
        streams = [f"{one}-{kind}" for one in ("client", "embedded") for kind in ("work", "again", "write")]
        cluster.wait_for_calls(*streams)
        for node in nodes:
            node.stop().start(program=PROGRAM, POOLS="process").wait_until_ready()
            cluster.wait_for_calls(*streams)
        cluster.stop_callers(client, embedded.process)
        history = cluster.history(nodes[0])
        self.assertEqual([line for line in history.outcomes if line[2] != "ok"], [])
        self.assertEqual(history.violations(), [])
        self.assertGreater(len({token for _, token in history.ledger}), 1)

    def test_a_removed_node_hands_its_singleton_over(self) -> None:
        cluster = self.enterContext(PoolCluster(settings='pools = [{ name = "writer", lease = 300s }]',
                                                tls=False))
        nodes = cluster.start_nodes()
        before = cluster.holder(nodes[0])
        other = next(node for node in nodes if node.name != before["node"])
        removal = cluster.cli("member", "remove", before["node"], "--timeout=60s",
                              QUORATE_ENDPOINTS=other.address)
        self.assertEqual(removal.returncode, 0, removal.stderr)
        after = cluster.holder(other)
        self.assertNotEqual(after["node"], before["node"])
        self.assertGreater(after["token"], before["token"])

    def test_nodes_without_a_vote_run_pools_for_a_plain_voter(self) -> None:
        settings = 'pools = [{ name = "worker", nodes = ["n2"] }, { name = "writer", nodes = ["n3"] }]'
        cluster = self.enterContext(PoolCluster(1, settings=settings, tls=False))
        [voter] = cluster.start()
        n2, n3 = [cluster.add_node(votes=False) for _ in range(2)]
        for node in (n2, n3):
            node.start(f"--join={voter.address}", program=PROGRAM, POOLS="process")
        client = cluster.start_client(POOLS_CALLS="work", QUORATE_ENDPOINTS=voter.address)
        cluster.wait_for_calls("client-work")
        cluster.stop_callers(client)
        self.assertEqual({node for _, _, node, _ in cluster.lines("executions")}, {"n2"})
        self.assertEqual(cluster.holder(n2.wait_until_ready())["node"], "n3")
        self.assertEqual(voter.request("POST", "/pools/worker/Work", {"id": "untyped"}).status, 404)

        n2.stop()
        lost = n3.wait_until_ready().request("POST", "/pools/worker/Work?timeout_ms=300", {"id": "lost"})
        self.assertEqual((lost.status, lost.json()["error"]), (503, "no_instance"))
        wait_until("doctor to name the pool", lambda: b"pool worker has no running instance" in cluster.cli(
            "doctor", QUORATE_ENDPOINTS=n3.address).stdout)

    def test_an_instance_starts_once_its_user_exists(self) -> None:
        cluster = self.enterContext(PoolCluster(1, settings='pools = [{ name = "worker", user = "svc" }]'))
        [node] = cluster.start_nodes()
        wait_until("doctor to name the user",
                   lambda: b'its user "svc" does not exist' in cluster.cli("doctor").stdout)
        node.ok("PUT", "/access/users/svc", {"roles": []})
        wait_until("a call", lambda: cluster.call(node, "worker/Work")[1] == "ok")

    def test_a_full_queue_refuses_calls_at_once(self) -> None:
        cluster = self.enterContext(PoolCluster(1, settings="limits { requests-in-flight = 4 }", tls=False))
        [node] = cluster.start_nodes()
        with ThreadPoolExecutor(12) as threads:
            calls = {f"held-{number}": threads.submit(
                node.request, "POST", "/pools/worker/Work?timeout_ms=60000",
                {"id": f"held-{number}", "how": "hold"}) for number in range(12)}
            try:
                wait_until("the refusals", lambda: sum(call.done() for call in calls.values()) >= 8)
            finally:
                (cluster.path / "release").touch()
        executed = {line[1] for line in cluster.lines("executions")}
        self.assertEqual({(call.result().status, name in executed) for name, call in calls.items()},
                         {(200, True), (429, False)})

    def test_tokens_grow_across_a_restore_and_a_forced_recovery(self) -> None:
        cluster = self.enterContext(PoolCluster(1, settings=SHORT_LEASES, tls=False))
        [node] = cluster.start_nodes(POOLS_KEYS="1")
        tokens: dict[str, list[int]] = {"writer": [], "keyed": []}

        def add_tokens(node: Node) -> None:
            for pool, seen in tokens.items():
                seen.append(int(cluster.holder(node, pool, key="ada")["token"]))

        def start(node: Node, *options: str) -> None:
            node.start(*options, program=PROGRAM, POOLS="process", POOLS_KEYS="1").wait_until_ready()
            add_tokens(node)
            wait_until("a fenced write", lambda: cluster.write(node) == "ok")

        add_tokens(node)
        (cluster.path / "backup").write_bytes(node.ok("GET", "/snapshot?timeout_ms=60000").body)
        start(node.stop())  # The backup does not know this token.
        start(node.wipe(), "--restore=backup")
        subprocess.run([PROGRAM, "--force-new-epoch", f"--data-dir={node.stop().directory}"], check=True,
                       input=b"demo\n", capture_output=True, env=os.environ | {"POOLS": "process"},
                       timeout=TIMEOUT_SECONDS)
        start(node)
        for seen in tokens.values():
            self.assertEqual(seen, sorted(set(seen)))

    def test_pools_begin_at_level_8(self) -> None:
        cluster = self.enterContext(ArchivedCluster(BUILD, "9d0d5fa/raft-stopped"))
        cluster.program = PROGRAM
        cluster.expected["environment"] = {"POOLS": "process"}
        cluster.open()

        def call() -> tuple[int, Any]:
            return cluster.request("n1", "/pools/worker/Work", "POST", '{"id":"early"}')

        status, response = call()
        self.assertEqual((status, response["error"]), (400, "not_spoken"))
        cluster.raise_level()
        wait_until("a call to succeed", lambda: call()[0] == 200)


class FaultTest(unittest.TestCase):
    def test_faults_repeat_no_call_and_admit_no_stale_write(self) -> None:
        history = pools_faults.run(rounds=10 if FULL_RUN else 1)
        self.assertEqual(history.violations(), [])
        self.assertGreater(len({token for _, token in history.ledger}), len(pools_faults.FAULTS))

    def test_the_checker_finds_planted_faults(self) -> None:
        def violations(execution: str = "", outcome: str = "", entry: Any = None) -> list[str]:
            executions = ["work a n1 0", "again b n1 0", "again b n2 0", "write c n1 5", "write d n2 9"]
            outcomes = ["work a ok", "again b ok", "write c unknown_outcome", "write d ok",
                        "work e not_executed"]
            return History([line.split() for line in [*executions, execution] if line],
                           [line.split() for line in [*outcomes, outcome] if line],
                           [("d", 9), *([entry] if entry else [])]).violations()

        self.assertEqual(violations(), [])
        self.assertEqual(violations(execution="work a n2 0"), ["a ran 2 times"])
        self.assertEqual(violations(execution="work e n2 0"), ["e ran although it was not_executed"])
        self.assertEqual(violations(outcome="work f ok"), ["f succeeded without running"])
        self.assertEqual(violations(entry=("c", 5)), ["c was written with the stale token 5"])
        self.assertEqual(violations(execution="write f n3 9"), ["2 nodes had the token 9"])
        self.assertEqual(violations("write f n2 9", "write f ok"), ["f was ok and is stored 0 times"])
