# SPDX-License-Identifier: BSD-3-Clause
"""Leases and locks in a keyspace: with access control, a killed node, and a restore with more shards."""
import json
import sys
import unittest

from cli_support import QUORATE
from cluster import ROOT, TIMEOUT_SECONDS, Cluster, Node, wait_until

sys.path.insert(0, str(ROOT / "samples/python"))
import quorate  # noqa: E402

LOCK = "{alice}/lock"
# The directory exists while a holder runs, so a second holder fails.
TURN = "mkdir turn && echo $QUORATE_FENCING_TOKEN >>tokens && sleep 0.1 && rmdir turn"


class KeyspaceLeasesTest(unittest.TestCase):
    cluster: Cluster
    nodes: list[Node]

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(Cluster())
        cls.nodes = cls.cluster.start()

    def run_cli(self, *arguments: str, code: int = 0) -> str:
        result = self.cluster.cli("--timeout=60s", *arguments)
        self.assertEqual(result.returncode, code, result.stderr)
        return str(result.stdout.decode().strip())

    def run_lease(self, keyspace: str, verb: str, argument: str, key: str, code: int = 0) -> str:
        return self.run_cli("--keyspace=" + keyspace, "lease", verb, argument, "--key=" + key, code=code)

    def create(self, keyspace: str, machine: str) -> None:
        self.nodes[0].ok("PUT", f"/keyspaces/{keyspace}?timeout_ms=60000", {"shards": 2, "machine": machine})
        self.nodes[0].wait_until_stable(keyspace)

    def test_a_user_has_leases_within_a_granted_prefix_and_no_others(self) -> None:
        self.create("owned", "services")
        node, root = self.nodes[0], "/keyspaces/owned"
        node.ok("PUT", "/access/roles/tag",
                {"grants": [{"verbs": ["read", "write"], "keyspace": "owned", "prefix": "{alice}/"}]})
        for user, role in ("alice", "tag"), ("bob", "tag"), ("carol", "reader"):
            node.ok("PUT", "/access/users/" + user, {"roles": [role]})
            self.cluster.run_cert("user", "demo", user)
        granted = node.ok("POST", root + "/leases?key={alice}/", {"ttl_ms": 600_000}, identity="alice")
        lease = granted.json()["id"]
        own, attach = f"{root}/leases/{lease}?key={{alice}}/", f"{root}/kv/{{alice}}/a?lease={lease}"
        for user, method, target, status in [
                ("alice", "PUT", attach, 200), ("alice", "PUT", own, 200), ("alice", "GET", own, 200),
                ("alice", "PUT", own.replace("{alice}", "{bob}"), 403),
                ("bob", "PUT", attach, 404), ("bob", "PUT", own, 404), ("bob", "GET", own, 404),
                ("bob", "DELETE", own, 404), ("carol", "GET", own, 200), ("carol", "DELETE", own, 403),
                ("admin", "PUT", own, 200), ("admin", "PUT", attach.replace("{alice}", "{bob}"), 404),
                ("admin", "DELETE", own.replace("{alice}", "{bob}"), 404),
                ("admin", "GET", f"{root}/leases/{lease}?key=", 400)]:
            with self.subTest(user=user, method=method, target=target):
                response = node.request(method, target, identity=user)
                self.assertEqual(response.status, status, response.body)
        for user, shown in ("alice", [lease]), ("bob", []), ("carol", [lease]):
            for query in "", "?key={alice}/":
                leases = node.ok("GET", f"{root}/leases{query}", identity=user).json()["leases"]
                self.assertEqual([one["id"] for one in leases], shown, (user, query))
        self.assertEqual(self.run_cli("--keyspace=owned", "lease", "list").split()[-1], "alice")
        self.assertEqual(self.run_lease("owned", "revoke", str(lease), "alice"), "1")

    def take_turns(self, keyspace: str, victim: Node | None = None) -> None:
        """Three contenders each hold the lock once."""
        contenders = [
            self.cluster.spawn(f"contender{n}", QUORATE, "--timeout=60s", f"--keyspace={keyspace}", "lock",
                               LOCK, "--ttl=5m", "--", "sh", "-c", TURN, **self.cluster.client_environment())
            for n in range(3)]
        if victim:
            wait_until("the first holder", (self.cluster.path / "tokens").exists)
            victim.kill()
        self.assertEqual([one.wait(TIMEOUT_SECONDS) for one in contenders], [0] * 3)

    def test_a_lock_has_one_holder_through_a_failure_and_a_restore_with_more_shards(self) -> None:
        self.create("jobs", "key_value")
        self.take_turns("jobs", victim=self.nodes[0])
        self.nodes[0].start().wait_until_ready()

        leases = {tag: self.run_lease("jobs", "grant", "10m", tag) for tag in "abcdef"}
        client = self.enterContext(quorate.Cluster(self.nodes[1].address, patience=60, timeout=30,
                                                   identity=str(self.cluster.path / "certs/admin")))
        with client.keyspace("jobs").lock(LOCK, ttl=600) as lock:
            self.run_cli("keyspace", "backup", "jobs", "saved")
            self.run_cli("keyspace", "restore", "grown", "saved", "--shards=4")
            self.nodes[0].wait_until_stable("grown")
            for keyspace in "jobs", "grown":
                self.run_cli("--keyspace=" + keyspace, "lock", LOCK, "--wait=0", "--", "true", code=1)
        self.assertIsNone(client.keyspace("jobs").get(LOCK))

        listed = json.loads(self.run_cli("--keyspace=grown", "--json", "lease", "list"))["leases"]
        self.assertCountEqual([(one["routing_key"], str(one["id"])) for one in listed],
                              [*leases.items(), ("alice", str(lock.lease))])
        for tag, lease in leases.items():
            self.assertEqual(self.run_lease("grown", "keep-alive", lease, tag), "600000")
        self.run_lease("grown", "ttl", leases["a"], "b", code=3)
        self.assertEqual(self.run_lease("grown", "revoke", str(lock.lease), LOCK), "1")
        self.take_turns("grown")
        tokens = [int(line) for line in (self.cluster.path / "tokens").read_text().split()]
        tokens.insert(3, lock.token)
        self.assertEqual((len(tokens), tokens), (7, sorted(set(tokens))))
