# SPDX-License-Identifier: BSD-3-Clause
"""A command whose handler does not return holds up only the writes of its own group."""
import contextlib
import json
import os
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from urllib.request import urlopen

from actor_safety_test import PLAIN, PROGRAM, SHARDED, add, call, create_keyspace, total
from backup_rig import WAIT
from catch_up_test import findings, metric
from cluster import Cluster, wait_until


def start(cluster, **environment):
    for node in cluster.nodes:
        node.start(program=PROGRAM, STALL_SUFFIX=node.name, **environment)
    for node in cluster.nodes:
        node.wait_until_ready()
    create_keyspace(cluster.nodes[0], len(cluster.nodes))
    for scope in (PLAIN, SHARDED):
        wait_until("the actor", lambda: call(cluster.nodes[0], scope, "Add", amount=0).status == 200)
        add(cluster.nodes[0], scope, 5)
        for node in cluster.nodes:
            total(node, scope)
    return cluster.nodes


def release(*nodes):
    for node in nodes:
        (node.cluster.path / f"go-{node.name}").touch()


@contextlib.contextmanager
def stalled(cluster, scope):
    """Yields the future response to a command that all nodes are executing."""
    with ThreadPoolExecutor(1) as pool:
        response = pool.submit(call, cluster.nodes[0], scope, "Stall", file=str(cluster.path / "go-"))
        try:
            for node in cluster.nodes:
                wait_until("the handler", lambda: "a command awaits its file" in node.log())
            yield response
        finally:
            release(*cluster.nodes)


class SlowHandler(unittest.TestCase):
    def check_others_go_on(self, cluster, slow, other):
        with stalled(cluster, slow) as response:
            for node in cluster.nodes:
                self.assertEqual(total(node, slow), 5)
                add(node, other, 10)
            if slow == PLAIN:
                # The command is withdrawn before it is proposed, so the total below lacks it.
                wait_until("the cause", lambda: b"slow command" in call(
                    cluster.nodes[0], slow, "Add", timeout_ms=200, amount=100).body)
            else:
                # The error is no_quorum if the deadline passes before the command is proposed.
                late = wait_until("a proposed command", lambda: b"no_quorum" not in (
                    got := call(cluster.nodes[0], slow, "Add", timeout_ms=200, amount=0)).body and got)
                self.assertIn(b"unknown_outcome", late.body)
            self.assertFalse(response.done())
        self.assertEqual(response.result().status, 200)
        self.assertEqual(total(cluster.nodes[-1], slow), 6)
        self.assertEqual(total(cluster.nodes[0], other), 5 + 10 * len(cluster.nodes))

    def test_reads_and_shards_go_on_beside_group_0(self):
        with Cluster() as cluster:
            start(cluster)
            self.check_others_go_on(cluster, PLAIN, SHARDED)

    def test_reads_and_group_0_go_on_beside_a_shard_of_an_embedded_node(self):
        with Cluster(1, tls=False) as cluster:
            start(cluster, EMBEDDED="1")
            self.check_others_go_on(cluster, SHARDED, PLAIN)

    def test_a_node_that_lags_proposes_before_it_has_caught_up(self):
        with Cluster(tls=False) as cluster:
            n1, n2, n3 = start(cluster)
            for name in ("go-", "later-"):
                for node in (n2, n3):
                    (cluster.path / (name + node.name)).touch()
                self.assertEqual(call(n2, PLAIN, "Stall", file=str(cluster.path / name)).status, 200)
            add(n1, SHARDED, 1)
            write = cluster.enter_context(contextlib.closing(n1.connect()))
            write.request("POST", "/actors/ledger/Add" + WAIT, json.dumps({"amount": 10}))
            time.sleep(1)
            add(n1, SHARDED, 1)
            release(n1)
            wait_until("the write at another node", lambda: total(n2, PLAIN) == 17)
            (cluster.path / "later-n1").touch()
            self.assertEqual(write.getresponse().status, 200)

    def test_reads_overtake_the_first_command_after_a_restart(self):
        with Cluster(tls=False) as cluster:
            n1, n2, _ = start(cluster)
            n2.stop()
            n2.start(program=PROGRAM, STALL_SUFFIX=n2.name)
            n2.wait_until_ready()
            wait_until("the shard to sleep", lambda: any(
                replica["asleep"] for replica in n2.ok("GET", "/cluster").json()["shards"]))
            with stalled(cluster, SHARDED):
                self.assertEqual(total(n1, SHARDED), 5)

    def test_stalled_members_vote_but_serve_no_stale_read_and_catch_up(self):
        # Otherwise n1's responses would wait until a second member has executed the command.
        with Cluster(tls=False, settings="confirm-results = false") as cluster:
            n1, n2, n3 = start(cluster)
            value = os.urandom(1 << 20)
            with stalled(cluster, PLAIN) as response:
                watch = urlopen(f"http://{n2.address}/watch?key=k0", timeout=60)
                self.addCleanup(watch.close)
                release(n1)
                self.assertEqual(response.result().status, 200)
                self.assertNotEqual(call(n2, PLAIN, "Total", timeout_ms=500).status, 200)
                # More than a replica queues.
                for number in range(80):
                    n1.ok("PUT", f"/kv/k{number}{WAIT}", value)
                wait_until("a warning", lambda: "has been executing for" in n2.log())
                wait_until("the metric", lambda: metric(n2, "execution_stalled_seconds") >= 5)
                self.assertIn(b"executing one batch", n2.request("GET", "/readyz").body)
                finding = wait_until("the finding", lambda: findings(cluster, n2).get("execution"))
                self.assertIn("n2 has been executing one batch", finding)
                n2.ok("GET", "/livez")
                self.assertTrue(any(b"behind the other members" in line for line in watch))
            for node in (n2, n3):
                self.assertEqual(total(node, PLAIN), 6)
                self.assertEqual(node.ok("GET", "/kv/k79" + WAIT).body, value)

    def test_a_keyspace_is_dropped_while_a_replica_is_in_a_handler(self):
        with Cluster(tls=False) as cluster:
            n1, n2, n3 = start(cluster)
            with stalled(cluster, SHARDED):
                release(n1, n2)
                wait_until("the drop", lambda: n1.request(
                    "DELETE", SHARDED + "?timeout_ms=5000").status in (200, 202, 404))
                add(n3, PLAIN, 1)
            wait_until("the replicas to go", lambda: not list((n3.directory / "shards").glob("[0-9]*")))
            self.assertEqual(total(n3, PLAIN), 6)
