# SPDX-License-Identifier: BSD-3-Clause
"""Shards stay within their node's disk space and file descriptors."""
import os
import shutil
import subprocess
import unittest

from cluster import BUILD, Cluster, Node, wait_until
from full_disk_test import in_private_mounts, write

KEYSPACE = "/keyspaces/k"
VALUE = os.urandom(250_000)
REPLICAS_OF_NODE_MAX = 256


def mount_small_disk(node: Node, mib: int = 128) -> None:
    """The reserve is an eighth of the disk."""
    disk = node.directory
    disk.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={mib}m,mode=700", "small", disk], check=True)
    node.cluster.callback(subprocess.run, ["umount", "--lazy", disk])
    node.directory = disk / "data"


def leave_free(node: Node, mib: int) -> None:
    """Another program takes the rest of the small disk."""
    disk = node.directory.parent
    (disk / "other").write_bytes(bytes(shutil.disk_usage(disk).free - (mib << 20)))


def start_with_file_limit(node: Node, files: int) -> Node:
    program = node.cluster.path / f"{node.name}-limited"
    program.write_text(f'#!/bin/sh\nulimit -n {files} && exec "{BUILD}/runtime/node_runtime" "$@"\n')
    program.chmod(0o700)
    return node.start(program=program).wait_until_ready()


def create(node: Node, **settings: int) -> None:
    node.ok("PUT", f"{KEYSPACE}?timeout_ms=60000", settings)
    node.wait_until_stable("k")


def shards(node: Node) -> list[dict]:
    return node.ok("GET", KEYSPACE).json()["shards"]


def put(node: Node, number: int) -> int:
    return write(node, "PUT", f"{KEYSPACE}/kv/k{number}", VALUE).status


def put_all(node: Node, count: int) -> None:
    for number in range(count):
        wait_until("room for a write", lambda: put(node, number) == 200)


def delete_all(node: Node, count: int) -> None:
    """Empties the only shard, and its history."""
    revision = 0
    for number in range(count):
        response = write(node, "DELETE", f"{KEYSPACE}/kv/k{number}")
        assert response.status == 200, response.body
        revision = response.json()["revision"]
    assert write(node, "POST", f"{KEYSPACE}/compact?shard=0", {"revision": revision}).status == 200


def doctor(cluster: Cluster) -> str:
    return cluster.cli("doctor").stdout.decode()


class ShardCapacity(unittest.TestCase):
    def cluster(self, size: int) -> Cluster:
        return self.enterContext(Cluster(size=size, tls=False))

    def check_never_restarted(self, cluster: Cluster) -> None:
        for node in cluster.nodes:
            self.assertIsNone(node.process.poll(), node.name)
            self.assertEqual(node.log().count(" boot "), 1)

    @in_private_mounts
    def test_a_full_node_stays_up_and_sheds_its_replica_once_another_has_room(self) -> None:
        cluster = self.cluster(3)
        mount_small_disk(cluster.nodes[0])
        n1, n2, _ = cluster.start()
        create(n2, shards=1)
        leave_free(n1, 22)
        put_all(n2, 120)
        wait_until("the reason", lambda: "n1 has a full disk" in shards(n2)[0].get("why", ""))
        wait_until("the finding", lambda: "waiting for room there or on another node" in doctor(cluster))
        wait_until("the figures", lambda: shards(n2)[0]["keys"] == 120 and shards(n2)[0]["bytes"] > 25e6)
        wait_until("the rate to end", lambda: shards(n2)[0]["writes_per_second"] == 0)
        self.assertEqual(write(n1, "PUT", "/kv/outside", "1").status, 200)
        cluster.join()
        n2.wait_until_stable("k", lambda shards: sorted(shards[0]["members"]) == ["n2", "n3", "n4"])
        self.assertEqual(n1.ok("GET", f"{KEYSPACE}/kv/k119?timeout_ms=60000").body, VALUE)
        self.check_never_restarted(cluster)

    @in_private_mounts
    def test_a_small_backup_is_restored_on_a_small_disk(self) -> None:
        cluster = self.cluster(1)
        mount_small_disk(cluster.nodes[0], 60)
        [n1] = cluster.start()
        create(n1, shards=1, replicas=1)
        put_all(n1, 1)
        for words in ("backup", "k", "saved"), ("restore", "copy", "saved"):
            result = cluster.cli("--timeout=30s", "keyspace", *words)
            self.assertEqual(result.returncode, 0, result.stderr)
        self.assertEqual(n1.ok("GET", "/keyspaces/copy/kv/k0?timeout_ms=60000").body, VALUE)

    @in_private_mounts
    def test_deletes_free_the_disk_of_a_paused_replica(self) -> None:
        cluster = self.cluster(3)
        mount_small_disk(cluster.nodes[0])
        _, n2, _ = cluster.start()
        create(n2, shards=1)
        put_all(n2, 180)
        wait_until("the pause", lambda: "stopped" in shards(n2)[0].get("why", ""))
        delete_all(n2, 180)
        n2.wait_until_stable("k", lambda shards: len(shards[0]["members"]) == 3)
        self.check_never_restarted(cluster)

    @in_private_mounts
    def test_deletes_and_drops_work_when_all_nodes_are_full(self) -> None:
        cluster = self.cluster(3)
        for node in cluster.nodes:
            mount_small_disk(node)
        n1, _, _ = cluster.start()
        create(n1, shards=1)
        count = 0
        while put(n1, count) == 200:
            count += 1
        wait_until("a refusal", lambda: put(n1, 0) == 507)
        delete_all(n1, count)
        put_all(n1, 20)
        for node in cluster.nodes:
            leave_free(node, 12)
        wait_until("a refusal", lambda: put(n1, 0) == 507)
        self.assertEqual(write(n1, "DELETE", KEYSPACE).status, 200)
        for node in cluster.nodes:
            wait_until("the erasure", lambda: not list((node.directory / "shards").iterdir()))
        self.check_never_restarted(cluster)

    @in_private_mounts
    def test_a_new_node_gets_a_shard_only_when_it_fits(self) -> None:
        cluster = self.cluster(1)
        n1, = cluster.start()
        create(n1, shards=2, replicas=1)
        put_all(n1, 80)
        n2 = cluster.add_node(votes=False)
        mount_small_disk(n2)
        leave_free(n2, 32)
        n2.start(f"--join={n1.address}").wait_until_ready()
        wait_until("the finding", lambda: "n2 does not get its share of the shards" in doctor(cluster))
        self.assertEqual([shard["members"] for shard in shards(n1)], [["n1"], ["n1"]])
        (n2.directory.parent / "other").unlink()
        n1.wait_until_stable("k", lambda shards: ["n2"] in [shard["members"] for shard in shards])
        self.check_never_restarted(cluster)

    def test_a_node_holds_as_many_replicas_as_it_has_files_for(self) -> None:
        cluster = self.cluster(1)
        node = start_with_file_limit(cluster.nodes[0], 1024)

        def reported_limit() -> int | None:
            """Until its first report, a ready node shows the general limit, or none."""
            shown = node.ok("GET", "/cluster").json().get("shard_capacity", {}).get("replicas_max")
            return shown if shown != REPLICAS_OF_NODE_MAX else None

        limit = wait_until("the node's own limit", reported_limit)
        refusal = write(node, "PUT", KEYSPACE, {"shards": limit + 1, "replicas": 1})
        self.assertEqual(refusal.json()["error"], "too_few_nodes")
        self.assertIn(f"n1 holds at most {limit} replicas (ulimit -n)", refusal.json()["message"])
        create(node, shards=limit, replicas=1)
        put_all(node, 2 * limit)
        # A lower limit must not make the replicas that exist unavailable.
        start_with_file_limit(node.stop(), 640)
        for number in range(2 * limit):
            wait_until("a read", lambda: node.request("GET", f"{KEYSPACE}/kv/k{number}").body == VALUE)
        wait_until("the finding",
                   lambda: f"n1 has {limit} replicas, but file descriptors for" in doctor(cluster))
