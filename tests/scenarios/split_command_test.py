# SPDX-License-Identifier: BSD-3-Clause
"""Requesting, following and cancelling a split, and keyspaces that split by themselves."""
import json
import sys
import unittest

import cli_support
from cluster import ROOT, TIMEOUT_SECONDS, Cluster, wait_until

sys.path.insert(0, str(ROOT / "samples/python"))
import quorate  # noqa: E402

WAIT = "?wait=true&timeout_ms=60000"


def findings(cluster, check):
    report = json.loads(cluster.cli("--json", "doctor").stdout)
    return [one for one in report["problems"] + report["warnings"] if one["check"] == check]


class SplitCommand(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(tls=False))
        cls.node = cls.cluster.start()[0]

    def cli(self, *arguments):
        result = self.cluster.cli("--timeout=30s", "--json", *arguments)
        self.assertEqual(result.returncode, 0, (arguments, result.stderr))
        return json.loads(result.stdout)

    def fails(self, code, message, *arguments):
        result = self.cluster.cli("--timeout=30s", *arguments)
        self.assertEqual(result.returncode, code, (arguments, result.stderr))
        self.assertIn(message, result.stderr.decode())

    def test_each_client_doubles_a_keyspace_once_and_its_keys_stay(self):
        self.cli("keyspace", "create", "users", "--shards=1", "--wait=1m")
        for key in "abcdef":
            self.node.ok("PUT", f"/keyspaces/users/kv/{key}{WAIT}", key)
        split = self.cluster.cli("--timeout=30s", "keyspace", "split", "--wait", "users")
        # The split waits for a majority, so the third replica may still be catching up.
        self.assertRegex(split.stdout,
                         rb"users\t2\t.*\t(stable|[12] (degraded|pruning)|1 degraded, 1 pruning)\n")
        repeated = self.cli("keyspace", "split", "users", "--shards=2", "--wait", "1m")
        self.assertEqual(len(repeated["shards"]), 2)
        for count in 4, "4", 4.0:
            done = self.node.ok("POST", f"/keyspaces/users/split{WAIT}&force=1", {"Shards": count}).json()
            self.assertEqual((len(done["shards"]), "split" in done), (4, False))
        client = self.enterContext(quorate.Cluster(self.node.address, patience=60, identity=None))
        client.split_keyspace("users", timeout=TIMEOUT_SECONDS)
        client.split_keyspace("users", "8", timeout=TIMEOUT_SECONDS)
        self.assertRaisesRegex(ValueError, "create_keyspace", client.split_keyspace, "users", "auto")
        client.cancel_split("users")
        self.assertEqual(len(self.node.wait_until_stable("users")), 8)
        for key in "abcdef":
            self.assertEqual(self.node.ok("GET", f"/keyspaces/users/kv/{key}{WAIT}").body, key.encode())

    def test_a_wrong_request_names_its_remedy_and_changes_nothing(self):
        self.cli("keyspace", "create", "three", "--shards=3")
        for code, message, *arguments in [
                (1, "one of 6, 12, 24", "split", "three", "--shards=9"),
                (1, "cannot be merged", "split", "three", "--shards=1"),
                (1, "no room", "split", "three", "--shards=768"),
                (1, "keyspace split three --shards=6", "create", "three", "--shards=6"),
                (1, "cannot be merged; omit", "create", "three", "--shards=2"),
                (0, "nothing was cancelled", "split", "three", "--cancel"),
                (2, "keyspace create three --shards=auto", "split", "three", "--shards=auto"),
                (2, "from 1 to 1024", "split", "three", "--shards=0"),
                (2, "may also be auto", "create", "three", "--shards=many"),
                (2, "cannot be combined", "split", "three", "--cancel", "--force"),
                (3, "no keyspace", "split", "missing", "--shards=2")]:
            self.fails(code, message, "keyspace", *arguments)
        for body in *({"shards": count} for count in (0, 6.5, "auto", None)), {"replicas": 1}, "[6]", "{":
            self.assertEqual(self.node.request("POST", "/keyspaces/three/split", body).status, 400, body)
        self.assertEqual(self.node.request("DELETE", "/keyspaces/missing/split").status, 404)
        unchanged = self.cli("keyspace", "split", "three", "--cancel")
        self.assertEqual((len(unchanged["shards"]), "split" in unchanged), (3, False))


class ShardStates(unittest.TestCase):
    def test_the_state_of_a_new_shard_follows_from_its_fields_and_not_from_its_text(self):
        cases = [({"why": "any text", "taking_over": True, "pruning": True}, "splitting"),
                 ({"why": "any text", "pruning": True}, "pruning"),
                 ({"why": "any text", "pruning": True, "target": ["n2"]}, "moving"),
                 ({"why": "splitting: it erases"}, "pending")]
        shards = [{"shard": number, "members": ["n1"], "target": ["n1"], **fields}
                  for number, (fields, _) in enumerate(cases)]
        keyspace = {"name": "users", "machine": "key_value", "protocol": "raft", "replicas": 1,
                    "shards": shards}
        with cli_support.scripted_server(cli_support.response(200, keyspace)) as (address, _):
            shown = cli_support.quorate(f"--endpoints={address}", "--timeout=60s",
                                        "keyspace", "show", "users")
        self.assertEqual([line.split("\t")[1] for line in shown.stdout.decode().splitlines()],
                         [state for _, state in cases], shown.stderr)


class AfterASplit(unittest.TestCase):
    def test_new_shards_without_a_late_replica_are_not_degraded(self):
        cluster = self.enterContext(Cluster(size=1))
        [node] = cluster.start()
        node.ok("PUT", "/keyspaces/users" + WAIT, {"shards": 1, "replicas": 1})
        node.wait_until_stable("users")
        split = cluster.cli("--timeout=30s", "keyspace", "split", "--wait", "users")
        self.assertRegex(split.stdout, rb"users\t2\t.*\t(stable|[12] pruning)\n")

    def test_a_user_without_rights_and_a_removal_learn_their_obstacle(self):
        cluster = self.enterContext(Cluster(size=1))
        [first] = cluster.start()
        cluster.join()
        first.ok("PUT", "/keyspaces/users" + WAIT, {"shards": 2, "replicas": 1})
        first.wait_until_stable("users", lambda now: sorted(s["members"] for s in now) == [["n1"], ["n2"]])
        first.ok("PUT", "/access/users/bob", {"roles": []})
        token = first.ok("POST", "/access/tokens", {"user": "bob"}).json()["token"]
        (cluster.path / "token").write_text(token)
        denied = cluster.cli("--token-file=token", "keyspace", "split", "users")
        self.assertIn(b"may administer", denied.stderr)

        self.assertEqual(cluster.cli("keyspace", "split", "users", "--wait").returncode, 0)
        wait_until("the removal's cause", lambda: b"old shards of a split" in cluster.cli(
            "member", "remove", "n2", "--timeout=2s", "--wait=1s").stderr)
        [draining] = findings(cluster, "draining")
        self.assertIn("old shards of a split", draining["message"])


class GrowingCluster(unittest.TestCase):
    def test_only_an_automatic_keyspace_splits_and_doctor_explains_the_others(self):
        cluster = self.enterContext(Cluster(size=1, tls=False, settings="""
            keyspaces = [{ name = "grows", shards = "auto", replicas = 1 }]
            timeouts { split-after = 1s, split-interval = 1s, suspect = 2s }"""))
        [first] = cluster.start()
        self.assertEqual(len(first.wait_until_stable("grows")), 1)
        self.assertIn(b"grows splits automatically", cluster.cli("keyspace", "list").stderr)
        created = first.ok("PUT", "/keyspaces/fixed" + WAIT, {"shards": "AUTO", "replicas": 1})
        self.assertTrue(created.json()["auto_shards"])
        self.assertNotIn("auto_shards", first.ok("PUT", "/keyspaces/fixed" + WAIT, {"shards": 1}).json())
        first.ok("PUT", "/keyspaces/spread" + WAIT, {"shards": 2, "replicas": 1})

        second = cluster.join()
        for name in "grows", "spread":
            first.wait_until_stable(name, lambda now: sorted(s["members"] for s in now) == [["n1"], ["n2"]])
        [advice] = wait_until("the recommendation", lambda: findings(cluster, "few_shards"))
        self.assertIn("quorate keyspace split fixed --shards=2", advice["remedy"])

        second.kill()
        accepted = first.request("POST", "/keyspaces/spread/split?timeout_ms=300")
        self.assertEqual((accepted.status, accepted.json()["state"]), (202, "splitting"))
        [stuck] = wait_until("the cause", lambda: [
            one for one in findings(cluster, "shard_split") if "blocked" in one["message"]])
        self.assertIn("waiting for n2", stuck["message"])
        self.assertIn("shards without a majority", stuck["remedy"])
        metrics = first.ok("GET", "/metrics").body
        self.assertIn(b'quorate_shard_split_state{keyspace="spread"} 2', metrics)
        self.assertIn(b'quorate_shard_split_state{keyspace="fixed"} 0', metrics)
        self.assertIn(b"splitting into 4", cluster.cli("keyspace", "list").stdout)
        waited = cluster.cli("keyspace", "split", "spread", "--wait=1", "--timeout=2s")
        self.assertEqual((waited.returncode, b"waiting for n2" in waited.stderr), (4, True))
        self.assertEqual(first.request("GET", "/readyz").status, 200)
        self.assertEqual(cluster.cli("keyspace", "split", "spread", "--cancel").returncode, 0)
        self.assertEqual(findings(cluster, "shard_split"), [])
