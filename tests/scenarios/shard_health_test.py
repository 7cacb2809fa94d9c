# SPDX-License-Identifier: BSD-3-Clause
"""Commands, probes and reports tell the truth about shard replicas while nodes are replaced and removed."""
import json
import os
import unittest

from cli_support import QUORATE, CommandLine
from cluster import TIMEOUT_SECONDS, Cluster, wait_until

USERS = "/keyspaces/users"
PATIENT = "?timeout_ms=60000"
SETTINGS = "limits { move-bytes = 1MiB }\ntimeouts { heartbeat = 250ms, suspect = 2s, rules = 1min }"


def request_in_time(node, *request):
    """Repeats a request whose short timeout has passed before the node could commit it."""
    def answered():
        response = node.request(*request)
        return response.json().get("error") not in ("no_quorum", "unknown_outcome") and response
    return wait_until(f"{node.name} to take the request in time", answered)


class ShardHealth(CommandLine, unittest.TestCase):
    def start(self, size):
        self.cluster = self.enterContext(Cluster(size, settings=SETTINGS))
        return self.cluster.start()

    def create(self, node, mebibytes=0, **settings):
        """A copy takes about a second per mebibyte."""
        node.ok("PUT", USERS + PATIENT, settings)
        shards = node.wait_until_stable("users")
        for number in range(mebibytes):
            node.ok("PUT", f"{USERS}/kv/{number}{PATIENT}", os.urandom(1 << 20))
        return shards

    def states(self, node):
        return [sorted((one["node"], one["state"]) for one in shard["replicas"])
                for shard in node.ok("GET", USERS).json()["shards"]]

    def test_a_replacement_is_done_once_its_replicas_serve(self):
        n1, n2, n3 = self.start(3)
        self.create(n1, mebibytes=3, shards=1)
        n3.wipe().start()
        wait_until("the new disk", lambda: n1.request(
            "POST", "/cluster/nodes/n3/replace?timeout_ms=500").json().get("state") == "copying")
        n3.wait_until_ready()
        # The probe first: if it passes, the replica must serve by the time of the second request.
        if n3.request("GET", "/readyz?shards").status == 200:
            self.assertIn(("n3", "serving"), self.states(n3)[0])
        self.run_cli("member", "replace", "n3", "--wait=80s", f"--endpoints={n1.address}")
        self.assertIn(("n3", "serving"), self.states(n1)[0])
        self.assertNotIn(("n3", "gone"), self.states(n1)[0])
        self.assertEqual([row[1] for row in self.plain("health", "--wait=60s")], ["ok"] * 3)

        n2.wipe()
        self.assertEqual(n1.ok("GET", f"{USERS}/kv?count_only&wait&timeout_ms=60000").json()["count"], 3)
        self.run_cli("health", code=1)
        wait_until("the metric", lambda: b'degraded{keyspace="users"} 1' in n1.ok("GET", "/metrics").body)
        # The command may ask n3, which has its own failure detector.
        wait_until("the degraded row", lambda: self.plain("keyspace", "show", "users")[0][1:5:3]
                   == ["degraded", "n2 is unreachable"])

    def test_a_node_that_lacks_its_replicas_is_reported(self):
        n1, n2, n3 = self.start(3)
        self.create(n1, shards=1)
        # No node can take the replica, so the state lasts.
        n3.wipe().settings["shards"] = False
        n3.start()
        wait_until("the new disk", lambda: n1.request(
            "POST", "/cluster/nodes/n3/replace?timeout_ms=500").json().get("state") == "copying")
        # The request can be resumed after a restart of the node that took it.
        n1.stop().start().wait_until_ready()
        wait_until("the resumed change", lambda: n1.request(
            "POST", "/cluster/nodes/n3/replace?timeout_ms=2000").json().get("state") == "copying")
        self.fails(4, "1 shard replica of n3 left", "member", "replace", "n3", "--wait=1s",
                   f"--endpoints={n1.address}")
        report = json.loads(self.run_cli("--json", "doctor", code=1).stdout)
        self.assertIn("the former disk of n3 still counts as a replica of shard 0 of users",
                      [one["message"] for one in report["problems"]])
        n3.stop().settings["shards"] = True
        n3.start()
        self.run_cli("health", "--wait=60s")
        wait_until("a healthy cluster", lambda: self.cluster.cli("doctor").returncode == 0)

    def test_the_only_disk_of_a_shard_is_not_given_up(self):
        [n1] = self.start(1)
        n2 = self.cluster.join()
        self.create(n1, shards=2, replicas=1)
        for number in range(8):
            n1.ok("PUT", f"{USERS}/kv/{number}{PATIENT}", "kept")
        # Its volume is not mounted.
        volume = n2.stop().directory.rename(self.cluster.path / "volume")
        n2.start(f"--join={n1.address}")
        wait_until("the refusal", lambda: "has no majority without the old disk of n2" in n2.log())
        n1.ok("GET", "/readyz?shards")
        n2.wipe()
        volume.rename(n2.directory)
        n2.start()
        self.run_cli("health", "--wait=60s")
        self.assertEqual(len(self.plain("--keyspace=users", "scan")), 8)

    def test_a_stuck_removal_is_shown_and_can_be_cancelled(self):
        [n1] = self.start(1)
        n2 = self.cluster.join()
        self.create(n1, shards=2, replicas=1)
        n2.stop()
        only_n1 = f"--endpoints={n1.address}"
        removal = self.cluster.spawn("removal", QUORATE, only_n1, "member", "remove", "n2",
                                     **self.cluster.client_environment())

        def is_draining():
            return "draining" in self.plain("members", only_n1)[1][1]

        wait_until("the drain", is_draining)
        self.assertEqual(self.plain("member", "cancel-removal", "n2", only_n1), [["n2"]])
        self.assertEqual(removal.wait(TIMEOUT_SECONDS), 1)
        self.assertIn("the removal of n2 was cancelled", self.cluster.log("removal"))
        self.assertFalse(is_draining())
        self.assertEqual(n1.request("DELETE", "/cluster/nodes/n2?resume").status, 412)
        self.assertEqual(n1.request("POST", "/cluster/nodes/n9/cancel_removal").status, 404)

        self.assertEqual(request_in_time(n1, "DELETE", "/cluster/nodes/n2?timeout_ms=2000").status, 202)
        self.assertEqual(n1.request("PUT", "/cluster/members", {"members": ["n1", "n2"]}).json()["error"],
                         "bad_members")
        request_in_time(n1, "POST", "/cluster/nodes?timeout_ms=2000", {"name": "n2"})
        self.assertFalse(is_draining())

    def test_a_restarted_node_reports_the_current_epoch(self):
        n1, n2, n3 = self.start(3)
        self.run_cli("protocol", "raft")
        self.run_cli("member", "remove", "n3", f"--endpoints={n1.address}")
        self.cluster.nodes.remove(n3.kill())
        self.cluster.protocol = "raft"
        n1.stop().start().wait_until_ready()
        self.assertEqual(n1.ok("GET", "/cluster").json()["protocol"], "raft")
        self.assertNotIn("the config file differs", n1.log())
