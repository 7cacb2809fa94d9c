# SPDX-License-Identifier: BSD-3-Clause
"""Backup and restore of keyspaces."""
import json
import subprocess
import unittest

from cluster import BUILD, TIMEOUT_SECONDS, Cluster, full_run_only, wait_until

WAIT = "?wait=true&timeout_ms=60000"
# Of 3 shards, these keys are in shards 0, 1 and 2.
KEYS = ["%7B%7Dx", "a", "%7Balice%7D"]


class Commands(unittest.TestCase):
    def cli(self, *arguments, code=0):
        result = self.cluster.cli("--timeout=30s", "--json", *arguments)
        self.assertEqual(result.returncode, code, (arguments, result.stdout, result.stderr))
        return result

    def fails(self, message, *arguments):
        self.assertIn(message, self.cli(*arguments, code=1).stderr.decode())

    def put(self, node, keyspace, key, value):
        return node.ok("PUT", f"/keyspaces/{keyspace}/kv/{key}{WAIT}", value).json()["revision"]

    def get(self, node, keyspace, key):
        return node.ok("GET", f"/keyspaces/{keyspace}/kv/{key}{WAIT}").body

    def node(self, name):
        return next(node for node in self.cluster.nodes if node.name == name)

    def wait_for_loss(self, survivors, keyspace, shard):
        """A command may ask any of the nodes, and each has its own failure detector."""
        wait_until("the loss", lambda: all(
            "available" in node.ok("GET", "/keyspaces/" + keyspace).json()["shards"][shard]
            for node in survivors))


class RunningCluster(Commands):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster())
        cls.nodes = cls.cluster.start()

    def create(self, name, **settings):
        return self.nodes[0].ok("PUT", f"/keyspaces/{name}{WAIT}", settings).json()["shards"]

    def test_a_backup_restores_under_another_name(self):
        n1, n2, _ = self.nodes
        self.create("users", shards=3, protocol="raft")
        large = bytes(range(256)) * 5000  # makes an upload of several pieces
        self.put(n1, "users", KEYS[1], large)
        self.put(n1, "users", KEYS[2], "old")
        self.cli("keyspace", "backup", "users", "saved")
        self.put(n1, "users", KEYS[2], "saved")
        saved = json.loads(self.cli("keyspace", "backup", "users", "saved").stdout)["shards"]
        self.assertEqual([one["consistency"] for one in saved], ["linearizable"] * 3)
        self.assertEqual(len(list((self.cluster.path / "saved").iterdir())), 4)
        later = self.put(n1, "users", KEYS[2], "later")
        self.fails("every shard", "keyspace", "restore", "users", "saved")

        self.cli("keyspace", "restore", "copy", "saved")
        described = n2.ok("GET", "/keyspaces/copy").json()
        self.assertEqual((described["protocol"], described["stable"]), ("raft", True))
        self.assertEqual([len(shard["members"]) for shard in described["shards"]], [3, 3, 3])
        self.assertEqual(self.get(n2, "copy", KEYS[1]), large)
        self.assertEqual(self.get(n2, "copy", KEYS[2]), b"saved")
        self.assertIn(self.put(n2, "copy", KEYS[2], "new"), range(later + 1, 10**14))
        self.put(n2, "copy", KEYS[0], "in a shard that was empty")
        self.assertEqual(self.get(n2, "users", KEYS[2]), b"later")
        self.assertEqual(list(self.cluster.path.glob("n*/shards/uploads/*")), [])
        self.assertIn("--without-keyspaces", self.cli("snapshot", "save", "whole", code=1).stderr.decode())
        self.assertFalse((self.cluster.path / "whole").exists())
        self.cli("snapshot", "save", "whole", "--without-keyspaces")

    def test_bad_requests_and_files_change_nothing(self):
        n1 = self.nodes[0]
        [shard, _] = self.create("small", shards=2, replicas=1)
        member = self.node(shard["members"][0])
        other = next(node for node in self.nodes if node is not member)
        path = "/keyspaces/small/snapshot"
        self.assertEqual(n1.request("GET", path).json()["error"], "cross_shard")
        self.assertEqual(n1.request("GET", path + "?shard=2").json()["error"], "bad_parameter")
        redirect = other.request("GET", path + "?shard=0")
        self.assertEqual((redirect.status, redirect.headers["Location"]),
                         (307, f"//{member.address}{path}?shard=0"))
        snapshot = wait_until("a snapshot", lambda: (
            response := member.request("GET", path + "?shard=0")).status == 200 and response.body)

        def restore(name, content):
            n1.ok("PUT", f"/keyspaces/{name}/upload?upload=7", content)
            return n1.request("POST", f"/keyspaces/{name}/restore?upload=7")

        of_cluster = n1.ok("GET", "/snapshot?without_keyspaces=true").body
        for content, cause in (snapshot[:-1], "truncated"), (of_cluster, "--restore"):
            self.assertIn(cause, restore("part", content).json()["message"])
        self.assertEqual(n1.request("PUT", "/keyspaces/part/upload?upload=7&offset=9", "x").status, 400)
        self.assertEqual(n1.request("GET", "/keyspaces/part").status, 404)
        self.assertEqual(restore("small", snapshot).status, 412)

        # The shard that has not been restored is unavailable, not empty.
        self.assertEqual(restore("part", snapshot).status, 200)
        self.put(n1, "part", KEYS[0], "served")
        self.assertEqual(n1.request("GET", f"/keyspaces/part/kv/{KEYS[2]}").status, 503)

        (self.cluster.path / "shard.snapshot").write_bytes(snapshot)
        with Cluster(1) as fresh:
            node = fresh.nodes[0].start(f"--restore={self.cluster.path / 'shard.snapshot'}")
            self.assertEqual(node.process.wait(TIMEOUT_SECONDS), 2)
            self.assertIn("quorate keyspace restore", node.log())

    @full_run_only
    def test_only_a_shard_without_a_majority_is_replaced(self):
        n1, n2, n3 = self.nodes
        shards = self.create("single", shards=3, replicas=1)
        lost = next(one["shard"] for one in shards if one["members"] == ["n3"])
        for key in KEYS:
            self.put(n1, "single", key, "saved")
        self.cli("keyspace", "backup", "single", "single")
        for key in KEYS:
            self.put(n1, "single", key, "later")
        n3.kill()
        self.addCleanup(lambda: n3.process.poll() is None or n3.start().wait_until_ready())
        self.wait_for_loss([n1, n2], "single", lost)
        self.fails("no backup was saved", "keyspace", "backup", "single", "single")
        self.fails("lacks this shard", "keyspace", "backup", "single", "rest", "--local")

        self.fails("may still be on n3", "keyspace", "restore", "single", "single")
        restored = json.loads(self.cli("keyspace", "restore", "single", "single", "--yes").stdout)["restored"]
        self.assertEqual([one["shard"] for one in restored], [lost])
        expected = [b"saved" if shard == lost else b"later" for shard in range(3)]
        self.assertEqual([self.get(n2, "single", key) for key in KEYS], expected)
        n3.start().wait_until_ready()
        wait_until("the old replica to be set aside", lambda: list(n3.directory.glob("shards/*.set-aside-*")))
        self.assertEqual([self.get(n3, "single", key) for key in KEYS], expected)


class Disasters(Commands):
    @full_run_only
    def test_shards_that_lost_two_of_three_replicas_are_rebuilt(self):
        self.cluster = self.enterContext(Cluster())
        n1, n2, n3 = self.cluster.start()
        n4, n5 = self.cluster.join(), self.cluster.join()
        n1.ok("PUT", "/keyspaces/users" + WAIT, {"shards": 20})
        lost = [one["shard"] for one in n1.wait_until_stable("users") if {"n4", "n5"} <= set(one["members"])]
        self.assertTrue(lost)
        keys = [f"k{number}" for number in range(60)]
        for key in keys:
            self.put(n4, "users", key, key)
        self.cli("keyspace", "backup", "users", "saved")
        n4.wipe()
        n5.wipe()
        self.wait_for_loss([n1, n2, n3], "users", lost[0])
        restored = json.loads(self.cli("keyspace", "restore", "users", "saved", "--yes").stdout)["restored"]
        self.assertEqual([one["shard"] for one in restored], lost)
        self.assertEqual([self.get(n1, "users", key).decode() for key in keys], keys)

    @full_run_only
    def test_a_local_backup_survives_a_forced_recovery(self):
        self.cluster = self.enterContext(Cluster())
        n1, n2, n3 = self.cluster.start()
        n1.ok("PUT", "/keyspaces/users" + WAIT, {"shards": 3})
        for key in KEYS:
            self.put(n1, "users", key, "saved")
            self.get(n1, "users", key)
        n2.kill()
        n3.kill()
        self.cli("keyspace", "backup", "users", "saved", "--local")
        forced = subprocess.run(
            [BUILD / "runtime/node_runtime", "--force-new-epoch", f"--data-dir={n1.stop().directory}"],
            input=b"demo\n", check=True, capture_output=True)
        self.assertIn(b"--local", forced.stdout)
        n1.start().wait_until_ready()
        self.assertEqual(n1.request("GET", "/keyspaces/users/kv/a").status, 503)

        # One node cannot hold three replicas, so the restored shards wait.
        self.cli("keyspace", "restore", "users", "saved", "--wait=0", "--yes")
        self.assertEqual(n1.request("PUT", "/keyspaces/users/kv/a", "early").status, 503)
        n1.kill().start().wait_until_ready()
        n1.ok("PUT", "/keyspaces/users" + WAIT, {"replicas": 1})
        n1.wait_until_stable("users")
        self.assertEqual([self.get(n1, "users", key) for key in KEYS], [b"saved"] * 3)
        n1.kill().start().wait_until_ready()
        self.assertEqual([self.get(n1, "users", key) for key in KEYS], [b"saved"] * 3)
