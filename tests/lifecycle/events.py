# SPDX-License-Identifier: BSD-3-Clause
"""The events in a cluster's life, carried out as the manual describes. Each leaves all nodes running."""
import itertools
import os
import random
import subprocess
from dataclasses import dataclass

from cluster import BUILD, TIMEOUT_SECONDS, wait_until
from damaged_state_test import flip_bit
from deployment import ACTOR_NODE, IN_KEYSPACE, KEYSPACE, RESERVE_BYTES, SHARDS, Deployment
from reports import check_degraded, check_replicas_of, has_replica, serves, shards_of, wait_for_doctor
from tenant import Tenant
from upgrades import check_no_divergence, count_and_backup_checks, raise_level, rollout_builds
from workload import Workload

WAIT = "--wait=80s"


@dataclass
class Life:
    cluster: Deployment
    load: Workload
    tenant: Tenant
    chance: random.Random

    def any_voter(self):
        return self.chance.choice(self.cluster.voters())

    def any_holder(self):
        return self.chance.choice([node for node in self.cluster.nodes if shard_tables(node)])


def shard_tables(node):
    return list(node.directory.glob("shards/*/**/*.sst"))


def admit(cluster, member, nodes):
    for node in nodes:
        node.start(f"--join={member.address}")
        if node.votes:
            cluster.admin("member", "add", node.name, WAIT, through=member)
        node.wait_until_ready()


def upgrade(life):
    """All nodes are upgraded, rolled back and upgraded again, one at a time. Then the level is raised."""
    cluster = life.cluster
    earlier = cluster.origin
    checks = [life.tenant.check, *count_and_backup_checks(cluster)]
    for build in rollout_builds(earlier):
        with life.load.running():
            for node in cluster.nodes:
                for check in checks:
                    check()
                node.stop().build = build
                node.start().wait_until_serving()
                life.load.wait_for_progress()
        life.load.check()
        check_no_divergence(cluster)
    with life.load.running():
        raise_level(cluster, earlier)
        for check in checks:
            check()


def restart(life):
    with life.load.running():
        for node in life.cluster.nodes:
            check_replicas_of(node.stop().start().wait_until_serving())


def kill(life):
    cluster = life.cluster
    with life.load.running():
        first, second = life.chance.sample(cluster.nodes, 2)
        check_degraded(cluster, [first.kill()])
        life.load.wait_for_progress()
        check_degraded(cluster, [first, second.kill()])
        for node in cluster.nodes:
            node.kill()
        cluster.start()


def join(life):
    """Three nodes become five, of which four vote."""
    cluster = life.cluster
    if len(cluster.nodes) > 3:
        removal(life)
    with life.load.running():
        through = life.any_voter()
        nodes = [cluster.add_node(votes=votes) for votes in (True, False)]
        admit(cluster, through, nodes)
        through.wait_until_stable(KEYSPACE, lambda shards: all(
            any(node.name in shard["members"] for shard in shards) for node in nodes))


def removal(life):
    """Five nodes become three. Each disk is destroyed as soon as the command returns."""
    cluster = life.cluster
    if len(cluster.nodes) == 3:
        join(life)
    with life.load.running():
        for node in [life.any_voter(), *(node for node in cluster.nodes if not node.votes)]:
            cluster.admin("member", "remove", node.name, WAIT)
            cluster.forget(node)
            node.wipe()


def replace_all(life):
    """Each disk is destroyed as soon as the command reports the previous replacement as done."""
    with life.load.running():
        for node in life.cluster.nodes:
            node.wipe().start()
            life.cluster.admin("member", "replace", node.name, WAIT)
            check_replicas_of(node)


def protocol_change(life):
    cluster = life.cluster
    others = [name for name in ("mencius", "paxos", "raft") if name != cluster.current_protocol]
    cluster.current_protocol = life.chance.choice(others)
    with life.load.running():
        cluster.admin("protocol", cluster.current_protocol, WAIT)
        cluster.admin("keyspace", "create", KEYSPACE, f"--protocol={cluster.current_protocol}", WAIT)
        life.any_voter().stop().start()


def full_disk(life):
    cluster = life.cluster
    processes = [node.process for node in cluster.nodes]
    witness = life.any_voter()
    for base in ("", IN_KEYSPACE):
        witness.ok("PUT", f"{base}/kv/expendable", "x")
    with life.load.running():
        life.any_holder().leave_free(RESERVE_BYTES * 7 // 8)
        wait_for_doctor(cluster, "doctor to report the disk", lambda code, text: code == 1 and "disk" in text)
        life.load.wait_for_progress()

        for node in cluster.nodes:
            node.leave_free(RESERVE_BYTES * 7 // 8)
        for base in ("", IN_KEYSPACE):
            wait_until("a refusal", lambda: witness.request("PUT", f"{base}/kv/x", "x").status == 507)
        # The probe reads the status board, which may be updated after the first refusal.
        wait_until("the probe to fail", lambda: witness.request("GET", "/readyz").status == 503)
        for base in ("", IN_KEYSPACE):
            wait_until("a read", lambda: witness.request("GET", f"{base}/kv/lasting").body == b"kept")
            wait_until("a delete", lambda: witness.request("DELETE", f"{base}/kv/expendable").status == 200)
        for node in cluster.nodes:
            node.leave_free(None)
    assert [process.poll() for process in processes] == [None] * len(processes), "a full node has exited"


def slow_disk(life):
    """A node that the log has left behind catches up while all disks are slow."""
    with life.load.running():
        behind = life.any_voter().stop()
        life.load.outrun_the_log()
        for node in life.cluster.nodes:
            node.delay_syncs(40)
        check_replicas_of(behind.start().wait_until_serving())
        life.load.wait_for_progress()
        for node in life.cluster.nodes:
            node.delay_syncs(0)


def damaged_file(life):
    with life.load.running():
        # A clean stop writes the tables.
        for node in life.cluster.nodes:
            node.stop().start().wait_until_serving()
        node = life.any_holder().stop()
        damaged = [max(tables, key=lambda path: path.stat().st_size)
                   for tables in (list(node.directory.glob("state/*.sst")), shard_tables(node))]
        for table in damaged:
            flip_bit(table)
        node.start()

        def is_found():
            # Reading everything finds the damage sooner than the scrub does.
            node.request("GET", "/snapshot?consistency=local&without_keyspaces=true")
            for shard in range(SHARDS):
                has_replica(node, shard)
            return not any(table.exists() for table in damaged)

        wait_until("the damage to be found", is_found)
        check_replicas_of(node.wait_until_serving())


def forced_recovery(life):
    """Two voters' disks are destroyed. Some shards lose their majority with them."""
    cluster = life.cluster
    first, *destroyed = life.chance.sample(cluster.voters(), 3)
    survivors = [node for node in cluster.nodes if node not in destroyed]
    with life.load.running():
        life.load.wait_for_progress()
        # Forced recovery may lose the newest writes, but none that the survivors have executed.
        marks = life.load.marks()
        shards = shards_of(first)
        for node, shard in itertools.product(survivors, shards):
            node.ok("GET", "/kv/lasting")
            if node.name in shard["members"]:
                node.ok("GET", f"{IN_KEYSPACE}/snapshot?shard={shard['shard']}")
    for node in destroyed:
        node.wipe()
    for node in survivors:
        node.stop()
    subprocess.run([BUILD / ACTOR_NODE, "--force-new-epoch", f"--data-dir={first.directory}"], check=True,
                   input=b"demo\n", stdout=subprocess.DEVNULL, env=os.environ | {"BANK_UPGRADED": "1"},
                   timeout=TIMEOUT_SECONDS)
    first.start().wait_until_ready()
    admit(cluster, first, [node for node in survivors if node is not first] + destroyed)

    lost = [shard["shard"] for shard in shards if all(node.name in shard["members"] for node in destroyed)]
    for shard in range(SHARDS):
        if shard not in lost:
            wait_until(f"shard {shard} to return by itself", lambda: serves(first, shard))
    if lost:
        wait_for_doctor(cluster, "doctor to name the remedy", lambda _, text: "keyspace recover" in text)
        cluster.admin("keyspace", "recover", KEYSPACE, "--yes", WAIT)
    life.load.check_and_complete(marks)


def backup_and_restore(life):
    cluster = life.cluster
    with life.load.running():
        life.load.wait_for_progress()
        marks = life.load.marks()
        cluster.admin("snapshot", "save", "backup.snapshot", "--without-keyspaces")
        cluster.admin("keyspace", "backup", KEYSPACE, "backup")
    for node in cluster.nodes:
        node.wipe()
    first = life.any_voter().start("--restore=backup.snapshot").wait_until_ready()
    admit(cluster, first, [node for node in cluster.nodes if node is not first])
    cluster.admin("keyspace", "restore", KEYSPACE, "backup", "--yes", WAIT)
    life.load.check_and_complete(marks)


def whole_backup(life):
    cluster = life.cluster
    if not (cluster.path / "backup.key").exists():
        cluster.admin("backup", "key", "backup.key")
    with life.load.running():
        life.load.wait_for_progress()
        marks = life.load.marks()
        cluster.admin("backup", "create", "backups", "--key-file=backup.key", "--keep=1")
    for node in cluster.nodes:
        node.wipe()
    for node in cluster.nodes:
        node.start("--restore-if-empty=backups", "--backup-key-file=backup.key")
    for node in cluster.nodes:
        node.wait_until_ready()
    cluster.admin("backup", "restore", "backups", "--key-file=backup.key", WAIT)
    life.load.check_and_complete(marks)


EVENTS = {event.__name__: event for event in (
    upgrade, restart, kill, protocol_change, slow_disk, damaged_file, replace_all, join, full_disk,
    forced_recovery, removal, backup_and_restore, whole_backup)}
