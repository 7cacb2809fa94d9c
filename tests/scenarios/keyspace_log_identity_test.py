# SPDX-License-Identifier: BSD-3-Clause
"""A position in a keyspace's log is not taken for one in a later keyspace of the same name."""
import signal
import unittest

from cluster import BUILD, TIMEOUT_SECONDS, Cluster, wait_until

EVENTS = "/keyspaces/events"
WAIT = "wait=true&timeout_ms=60000"


def create(node, *values):
    node.ok("PUT", f"{EVENTS}?{WAIT}", {"shards": 1, "replicas": 1, "machine": "append_log"})
    for value in values:
        node.ok("POST", f"{EVENTS}/append_log?{WAIT}", {"key": "k", "value": value})


class LogIdentity(unittest.TestCase):
    def test_readers_do_not_continue_in_a_successor(self):
        cluster = self.enterContext(Cluster(size=1))
        [node] = cluster.start()
        create(node, "first")
        pinned = "shard=0&keyspace_id=" + node.ok("GET", f"{EVENTS}/log?shard=0").json()["keyspace_id"]
        self.assertEqual(len(node.ok("GET", f"{EVENTS}/log?{pinned}").json()["entries"]), 1)
        follower = cluster.spawn("follower", BUILD / "runtime/quorate", "--timeout=60s", "--keyspace=events",
                                 "--shard=0", "log", "--follow", **cluster.client_environment())
        wait_until("the first entry", lambda: "first" in cluster.log("follower"))

        # The restart keeps the follower from being told of the drop.
        follower.send_signal(signal.SIGSTOP)
        node.kill().start().wait_until_ready()
        node.ok("DELETE", f"{EVENTS}?{WAIT}")
        create(node, "skipped", "foreign")
        follower.send_signal(signal.SIGCONT)
        self.assertNotEqual(follower.wait(TIMEOUT_SECONDS), 0)
        self.assertIn("another keyspace of that name", cluster.log("follower"))
        self.assertNotIn("foreign", cluster.log("follower"))
        for path in ("log", "log/watch"):
            response = node.request("GET", f"{EVENTS}/{path}?{pinned}", headers={"Last-Event-ID": "0"})
            self.assertEqual((response.status, response.json()["error"]), (404, "no_such_keyspace"))
