# SPDX-License-Identifier: BSD-3-Clause
"""Keyspaces while nodes fail, join and leave."""
import collections
import contextlib
import json
import threading
import unittest

from cluster import Cluster, full_run_only, wait_until
from watch_test import Watch

USERS = "/keyspaces/users"
PATIENT = "timeout_ms=60000"
COUNTERS = 16


class Counting(threading.Thread):
    """Increments counters of its own at one node, without retries, and checks each result."""

    def __init__(self, node):
        super().__init__(daemon=True)
        self.node = node
        self.counts = collections.Counter()
        self.stopping = threading.Event()
        self.failure = None

    def run(self):
        try:
            with contextlib.closing(self.node.connect()) as connection:
                while not self.stopping.wait(0.01):
                    key = f"{self.node.name}-{self.counts.total() % COUNTERS}"
                    connection.request("POST", f"{USERS}/kv/{key}/increment?{PATIENT}")
                    response = json.load(connection.getresponse())
                    assert response.get("value") == self.counts[key] + 1, f"{key}: {response}"
                    self.counts[key] += 1
        except Exception as error:
            self.failure = error

    def check_progress(self):
        goal = self.counts.total() + COUNTERS
        wait_until("more writes", lambda: self.failure or self.counts.total() >= goal)
        assert self.failure is None, f"a request failed at {self.node.name}: {self.failure!r}"


def replicas_by_node(shards):
    return collections.Counter(name for shard in shards for name in shard["members"])


def is_even_over(count):
    def reached(shards):
        replicas = replicas_by_node(shards).values()
        return len(replicas) == count and max(replicas) - min(replicas) <= 1
    return reached


class MovesTest(unittest.TestCase):
    def start(self, shards, timeouts, zones=()):
        """On a busy machine, the default timeouts take slow nodes for dead, and shards refuse requests."""
        self.cluster = self.enterContext(Cluster(settings=f"timeouts {{ {timeouts} }}"))
        for node, zone in zip(self.cluster.nodes, zones):
            node.settings["zone"] = zone
        self.n1, self.n2, self.n3 = self.cluster.start()
        self.n1.ok("PUT", f"{USERS}?{PATIENT}", {"shards": shards})
        self.n1.wait_until_stable("users")
        self.watches = [Watch(self.n2, f"{USERS}/watch?shard={shard}") for shard in range(shards)]
        self.writers = [Counting(self.n1), Counting(self.n2)]
        for writer in self.writers:
            writer.start()
            self.addCleanup(writer.stopping.set)
        self.check_progress()

    def check_progress(self):
        for writer in self.writers:
            writer.check_progress()

    def finish_load(self):
        """Returns the acknowledged counts, after checking that the watches saw each increment once."""
        self.check_progress()
        counts = collections.Counter()
        for writer in self.writers:
            writer.stopping.set()
            writer.join()
            self.assertIsNone(writer.failure)
            counts += writer.counts
        seen = collections.Counter()
        for shard, watch in enumerate(self.watches):
            last = self.n1.ok("GET", f"{USERS}/history?shard={shard}").json()["revision"]
            for revision in range(2, last + 1):
                data = watch.read_data()
                self.assertEqual(data.get("revision"), revision, data)
                entry = data["events"][0]["entry"]
                seen[entry["key"]] += 1
                self.assertEqual(int(entry["value"]), seen[entry["key"]])
        self.assertEqual(seen, counts)
        return counts

    def stored_counts(self, node):
        entries = node.ok("GET", f"{USERS}/kv?wait&{PATIENT}").json()["entries"]
        return {entry["key"]: int(entry["value"]) for entry in entries}

    def node_names(self):
        view = self.n1.ok("GET", "/cluster").json()
        return sorted(node["name"] for node in view["members"] + view["observers"])

    def test_no_request_fails_while_nodes_fail_join_and_leave(self):
        self.start(shards=4, timeouts="heartbeat = 250ms, suspect = 2s, rules = 1min")
        self.n3.kill()
        self.check_progress()
        self.n3.start().wait_until_ready()

        n4, n5 = self.cluster.join(), self.cluster.join()
        n5.wait_until_stable("users", is_even_over(5))
        self.assertEqual(len(self.stored_counts(n5)), 2 * COUNTERS)
        self.assertFalse(n5.ok("GET", "/cluster").json()["safe_to_stop"])
        self.assertEqual(self.n1.request("DELETE", "/cluster/nodes/n5?expect=999").status, 409)
        # A node without a vote takes the request too, and a member completes it.
        response = n4.request("DELETE", f"/cluster/nodes/n5?{PATIENT}")
        self.assertIn(response.status, (200, 202), response.body)
        wait_until("the removal of n5", lambda: self.node_names() == ["n1", "n2", "n3", "n4"])
        self.assertNotIn("n5", replicas_by_node(self.n1.ok("GET", USERS).json()["shards"]))
        self.check_refuses_as_removed(n5)
        n5.stop()
        self.check_progress()

        self.lose_the_only_replica_with(n4)
        # The removal completes although the client does not ask again.
        wait_until("the drain to begin",
                   lambda: self.n2.request("DELETE", "/cluster/nodes/n4?timeout_ms=1s").status in (200, 202))
        wait_until("the removal of n4", lambda: self.node_names() == ["n1", "n2", "n3"])
        self.n1.wait_until_stable("users", is_even_over(3))
        counts = self.finish_load()

        for node in self.n2, self.n3:
            node.kill()
        wait_until("the loss", lambda: "available" in self.n1.ok("GET", USERS).json()["shards"][0])
        self.assertEqual(self.n1.ok("GET", "/keyspaces").headers["X-Quorate-Consistency"], "local")
        self.assertEqual(self.n1.request("GET", "/keyspaces/unknown/kv/a").status, 503)
        self.n1.kill()
        del self.cluster.nodes[3:]
        for node in self.cluster.start():
            self.assertEqual(self.stored_counts(node), counts)

        # n4 was removed while down, and the members now know it only as a former node.
        self.cluster.nodes.append(n4)
        n4.start()
        self.check_refuses_as_removed(n4)

    def check_refuses_as_removed(self, node):
        wait_until(f"{node.name} to learn of its removal",
                   lambda: node.request("GET", USERS + "?timeout_ms=200").json().get("error") == "moved")
        wait_until(f"{node.name} to erase its replicas",
                   lambda: node.ok("GET", "/cluster").json()["shards"] == [])
        expected = node.request("GET", "/kv/a").json()
        self.assertEqual(expected["error"], "moved")
        for method, path in [("GET", "/keyspaces"), ("PUT", USERS + "/kv/a"), ("GET", USERS + "/kv"),
                             ("GET", USERS + "/watch?key=a"), ("GET", "/keyspaces/unknown/kv/a")]:
            self.assertEqual(node.request(method, path).json(), expected, path)

    def lose_the_only_replica_with(self, victim):
        path = "/keyspaces/fragile"
        self.n1.ok("PUT", f"{path}?{PATIENT}", {"shards": 4, "replicas": 1})
        holders = [shard["members"] for shard in self.n1.wait_until_stable("fragile", is_even_over(4))]
        lost = holders.index([victim.name])
        keys = {}
        for number in range(100):
            keys[int(self.n1.ok("PUT", f"{path}/kv/{number}?{PATIENT}").headers["X-Quorate-Shard"])] = number
            if len(keys) == 4:
                break
        victim.kill()
        self.check_progress()
        target = f"{path}/kv/{keys.pop(lost)}?timeout_ms=500"
        wait_until("the refusal", lambda: self.n1.request("PUT", target).status == 503)
        self.assertEqual(self.n1.request("GET", target).json()["error"], "no_quorum")
        for key in keys.values():
            self.n1.ok("PUT", f"{path}/kv/{key}?{PATIENT}")
        self.assertEqual(self.n1.request("GET", path + "/kv?timeout_ms=500").status, 503)
        self.n1.ok("GET", "/readyz")
        wait_until("the reason", lambda: victim.name in self.n2.ok("GET", path).json()["shards"][lost]["why"])
        wait_until("the drop", lambda: self.n1.request("DELETE", path + "?timeout_ms=300").status == 202)
        self.assertEqual(self.n2.request("PUT", path).json()["error"], "keyspace_exists")
        self.n1.ok("DELETE", f"{path}?force&{PATIENT}")
        self.assertEqual(self.n2.request("GET", path).status, 404)

    @full_run_only
    def test_growth_to_12_nodes_spreads_the_replicas_over_zones(self):
        self.start(shards=12, timeouts="heartbeat = 1s, suspect = 60s, rules = 5min", zones="abc")
        for size in 6, 12:
            while len(self.cluster.nodes) < size:
                self.cluster.join(zone="abc"[len(self.cluster.nodes) % 3])
            shards = self.n1.wait_until_stable("users", is_even_over(size))
            zones = {node.name: node.settings["zone"] for node in self.cluster.nodes}
            for shard in shards:
                self.assertCountEqual([zones[name] for name in shard["members"]], "abc")
            self.check_progress()
        self.assertEqual(self.finish_load(), self.stored_counts(self.cluster.nodes[-1]))
