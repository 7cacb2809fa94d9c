# SPDX-License-Identifier: BSD-3-Clause
"""Splits on small disks, on file systems without hard links, and with lost disks."""
import errno
import json
import os
import shutil

from backup_rig import WAIT
from cluster import Cluster, preloading, wait_until
from full_disk_test import in_private_mounts
from shard_capacity_test import leave_free, mount_small_disk
from split_backup_test import SplitCase, fill, shards_of
from split_command_test import findings


def described(node, keyspace="users"):
    return node.ok("GET", f"/keyspaces/{keyspace}").json()


def wait_for_split(node, count):
    def is_done():
        now = described(node)
        return len(now["shards"]) == count and now["stable"]

    wait_until("the split", is_done)


class SmallDisks(SplitCase):
    def start_with_history(self, mib):
        """One node whose shard has 12 MiB, mostly the history of 20 keys."""
        self.cluster = self.enterContext(Cluster(size=1, tls=False))
        mount_small_disk(self.cluster.nodes[0], mib)
        [node] = self.cluster.start()
        fill(node, "users", 1, replicas=1)
        for number in range(240):
            node.ok("PUT", f"/keyspaces/users/kv/large{number % 20}{WAIT}", os.urandom(50_000))
        wait_until("the size", lambda: shards_of(node, "users")[0].get("bytes", 0) > 11e6)
        return node

    @in_private_mounts
    def test_a_split_does_not_multiply_the_history(self):
        node = self.start_with_history(256)
        self.run_cli("keyspace", "split", "users", "--shards=4")
        wait_for_split(node, 4)
        wait_until("the compactions",
                   lambda: 0 < sum(one.get("bytes", 1e9) for one in shards_of(node, "users")) < 20e6)
        self.assert_whole(node, "users")
        node.ok("PUT", "/kv/outside", "1")

    @in_private_mounts
    def test_a_split_without_room_is_refused(self):
        node = self.start_with_history(256)
        leave_free(node, 88)
        wait_until("the report",
                   lambda: node.ok("GET", "/cluster").json()["shard_capacity"]["free_bytes"] < 12e6)
        refused = self.cluster.cli("keyspace", "split", "users")
        self.assertIn(b"n1 needs disk space", refused.stderr)
        self.assertEqual(len(shards_of(node, "users")), 1)

    @in_private_mounts
    def test_a_full_node_erases_the_parent_and_does_not_rewrite_shared_files(self):
        node = self.start_with_history(256)
        self.run_cli("keyspace", "split", "users", "--wait=1m")
        leave_free(node, 24)
        wait_until("the erasure", lambda: len(list((node.directory / "shards").iterdir())) == 2)
        self.assertGreater(shutil.disk_usage(node.directory).free, 16 << 20)
        self.assert_whole(node, "users")
        self.run_cli("keyspace", "drop", "users")


class WithoutHardLinks(SplitCase):
    def start(self, error):
        self.cluster = self.enterContext(Cluster(size=1))
        self.control = self.cluster.path / "link-errno"
        self.control.write_text(str(error))
        [node] = self.cluster.start(**preloading("refused_links", QUORATE_LINK_ERRNO_FILE=str(self.control)))
        fill(node, "users", 1, replicas=1)
        return node

    def test_the_files_are_copied(self):
        node = self.start(errno.EPERM)
        self.run_cli("keyspace", "split", "users", "--wait=1m")
        self.assert_whole(node, "users")

    def test_doctor_names_the_cause_of_a_clone_that_keeps_failing(self):
        node = self.start(errno.EDQUOT)
        self.run_cli("--timeout=1s", "keyspace", "split", "users")
        [finding] = wait_until("the finding", lambda: findings(self.cluster, "shard_store"))
        self.assertIn(os.strerror(errno.EDQUOT), finding["message"])
        self.control.unlink()
        self.assert_whole(node, "users")
        wait_until("the finding's end", lambda: not findings(self.cluster, "shard_store"))


class LostDisks(SplitCase):
    def test_the_member_that_missed_two_doublings_is_saved_and_recovered_from(self):
        self.cluster = self.enterContext(Cluster(size=1))
        self.cluster.nodes[0].settings["shards"] = False
        [n1] = self.cluster.start()
        n2, n3, n4 = (self.cluster.join() for _ in range(3))
        fill(n1, "users", 1)
        wait_until("n4's copy",
                   lambda: all(one.get("keys") == 24 for one in shards_of(n1, "users")[0]["replicas"]))
        n4.stop()
        self.run_cli("keyspace", "split", "users", "--shards=4", "--wait=1m")
        wait_until("the warning", lambda: any(
            "n4 has missed a split" in one["message"] for one in findings(self.cluster, "shard_split")))
        n2.wipe()
        n3.wipe()
        n4.start().wait_until_ready()
        wait_until("the loss", lambda: all("available" in one for one in shards_of(n1, "users")))

        self.run_cli("keyspace", "backup", "users", "last", "--local")
        manifest = json.loads((self.cluster.path / "last/manifest.json").read_bytes())
        self.assertEqual((len(set(manifest["files"])), manifest["descendants"]), (1, [4] * 4))
        self.assertEqual(self.assert_restores(n1, "last"), 4)

        self.run_cli("keyspace", "recover", "users", "--yes", "--replicas=1")
        self.assert_whole(n1, "users")
