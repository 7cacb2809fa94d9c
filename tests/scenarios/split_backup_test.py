# SPDX-License-Identifier: BSD-3-Clause
"""Backups and recoveries of a keyspace that is being split."""
import json

from backup_rig import WAIT, BackupCase, Exchange, create_keyspace, load_balancer, reply
from cluster import Cluster, Node, Response, full_run_only, wait_until

KEYS = [f"k{number}" for number in range(24)]


def shards_of(node: Node, keyspace: str) -> list[dict[str, object]]:
    return list(node.ok("GET", f"/keyspaces/{keyspace}").json()["shards"])


def fill(node: Node, keyspace: str, shards: int, replicas: int = 3) -> None:
    create_keyspace(node, keyspace, shards=shards, replicas=replicas)
    for key in KEYS:
        node.ok("PUT", f"/keyspaces/{keyspace}/kv/{key}{WAIT}", key)


class SplitCase(BackupCase):
    def assert_whole(self, node: Node, keyspace: str) -> None:
        values = [node.ok("GET", f"/keyspaces/{keyspace}/kv/{key}{WAIT}").body.decode() for key in KEYS]
        self.assertEqual(values, KEYS)

    def assert_restores(self, node: Node, directory: str) -> int:
        """Returns the number of shards of the restored keyspace."""
        name = f"from-{directory}"
        self.backup("verify", directory)
        self.run_cli("keyspace", "restore", name, directory, "--replicas=1")
        self.assert_whole(node, name)
        return len(shards_of(node, name))


class RunningCluster(SplitCase):
    nodes: list[Node]

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(Cluster())
        cls.nodes = cls.cluster.start()

    def test_backups_before_during_and_after_a_split_restore_whole(self) -> None:
        n1 = self.nodes[0]
        fill(n1, "users", 3)
        self.run_cli("keyspace", "backup", "users", "before")
        self.run_cli("keyspace", "split", "users", "--shards=6")
        wait_until("the doubling", lambda: len(shards_of(n1, "users")) == 6)
        self.run_cli("keyspace", "backup", "users", "during")
        self.run_cli("keyspace", "split", "users", "--shards=6", "--wait=1m")
        self.run_cli("keyspace", "backup", "users", "after")
        self.assertEqual([self.assert_restores(n1, one) for one in ("before", "during", "after")], [3, 6, 6])
        self.assertNotIn("parents", json.loads((self.cluster.path / "after/manifest.json").read_bytes()))

    def test_a_parents_file_fills_both_children(self) -> None:
        n1 = self.nodes[0]
        fill(n1, "halves", 1)
        self.run_cli("keyspace", "backup", "halves", "halves")
        # A parent seals too soon to be caught reliably, so this is the manifest that it would have got.
        path = self.cluster.path / "halves/manifest.json"
        fields = json.loads(path.read_bytes())
        fields |= {"files": fields["files"] * 2, "indices": fields["indices"] * 2,
                   "parents": fields["groups"] * 2, "groups": [1001, 1002]}
        path.write_text(json.dumps(fields))
        self.assertEqual(self.assert_restores(n1, "halves"), 2)
        path.write_text(json.dumps(fields | {"parents": [1000, 1000]}))
        self.fails("is not the snapshot of shard 0", "verify", "halves")


class Disasters(SplitCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(Cluster())

    @full_run_only
    def test_a_cluster_is_restored_from_a_split_that_a_stopped_node_holds_up(self) -> None:
        n1, _, n3 = nodes = self.cluster.start()
        fill(n1, "users", 2)
        n3.kill()
        self.run_cli("keyspace", "split", "users", "--shards=4")
        self.backup("create", "backups")
        self.backup("verify", "backups")
        for node in nodes:
            node.wipe()
        self.cluster.start("--restore-if-empty=backups")
        self.backup("restore", "backups")
        self.assert_whole(n1, "users")
        self.run_cli("keyspace", "split", "users", "--shards=4", "--wait=1m")
        self.assert_whole(n1, "users")

    @full_run_only
    def test_the_children_of_a_lost_parent_are_recovered(self) -> None:
        survivors = self.cluster.start()
        n1 = survivors[0]
        n4, n5 = self.cluster.join(), self.cluster.join()
        fill(n1, "users", 10)
        lost = [2 * one["shard"] + half for one in n1.wait_until_stable("users")
                if {"n4", "n5"} <= set(one["members"]) for half in (0, 1)]
        self.assertTrue(lost)
        self.run_cli("keyspace", "split", "users", "--shards=20")
        wait_until("the doubling", lambda: len(shards_of(n1, "users")) == 20)
        n4.wipe()
        n5.wipe()
        wait_until("the loss", lambda: all(
            "available" in shards_of(node, "users")[shard] for node in survivors for shard in lost))
        restored = json.loads(self.run_cli("keyspace", "recover", "users", "--yes").stdout)["restored"]
        self.assertEqual([one["shard"] for one in restored], lost)
        self.assert_whole(n1, "users")

    @full_run_only
    def test_a_backup_from_before_a_split_fills_lost_children(self) -> None:
        n1, n2, n3 = self.cluster.start()
        fill(n1, "users", 3, replicas=1)
        self.run_cli("keyspace", "backup", "users", "before")
        self.run_cli("keyspace", "split", "users", "--shards=6", "--wait=1m")
        lost = [one["shard"] for one in n1.wait_until_stable("users") if one["members"] == ["n3"]]
        self.assertTrue(lost)
        n3.wipe()
        wait_until("the loss", lambda: all(
            "available" in shards_of(node, "users")[shard] for node in (n1, n2) for shard in lost))
        self.run_cli("keyspace", "restore", "users", "before", "--yes")
        self.assert_whole(n1, "users")

    def test_a_backup_fills_a_keyspace_that_a_survivor_has_doubled(self) -> None:
        n1, n2, n3 = self.cluster.start()
        fill(n1, "users", 1)
        self.backup("create", "backups")
        self.run_cli("keyspace", "split", "users", "--shards=2", "--wait=1m")
        n1.wait_until_stable("users", lambda shards: all(
            one["state"] == "serving" for shard in shards for one in shard["replicas"]))
        n3.stop()
        n1.wipe()
        n2.wipe()
        n1.start("--restore=backups").wait_until_ready()
        for node in n2, n3:
            node.start(f"--join={n1.address}").wait_until_ready()
        wait_until("the survivor's claims",
                   lambda: [bool(shard["target"]) for shard in shards_of(n1, "users")] == [True, True])
        for shard in shards_of(n1, "users"):
            self.assertEqual((shard["lost"], shard["waits_for"]), (True, "operator"))
            self.assertIn("forced recovery", shard["why"])
        self.fails("has a surviving replica", "restore", "backups")
        self.assertEqual(self.backup("restore", "backups", "--yes")["restored"],
                         [{"keyspace": "users", "shards": 2}])
        self.assert_whole(n1, "users")
        self.assertEqual(self.backup("restore", "backups")["restored"], [])


class FinalCheck(SplitCase):
    def test_a_restore_fails_while_a_shard_has_no_data(self) -> None:
        self.cluster = self.enterContext(Cluster(1))
        [node] = self.cluster.start()
        fill(node, "users", 2, replicas=1)
        self.backup("create", "backups")
        self.run_cli("keyspace", "backup", "users", "users")
        node.wipe().start("--restore=backups").wait_until_ready()

        def lose_restores(exchange: Exchange) -> Response:
            return reply(200, "{}") if "/restore?" in exchange.path else forward(exchange)

        proxy = self.enterContext(load_balancer(self.cluster))
        forward, proxy.respond = proxy.respond, lose_restores
        for command in (("backup", "restore", "backups"), ("keyspace", "restore", "users", "users"),
                        ("backup", "restore", "backups", "--keyspace=users")):
            result = self.run_cli(*command, "--wait=0", "--yes", code=1, QUORATE_ENDPOINTS=proxy.url)
            self.assertIn(b"still unavailable", result.stderr)
        self.backup("restore", "backups", "--wait=0")
        self.assert_whole(node, "users")
