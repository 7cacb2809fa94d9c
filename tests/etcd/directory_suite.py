# SPDX-License-Identifier: BSD-3-Clause
"""One data directory under etcd and this build, and the migration of one that release 0.3.0 wrote."""
import itertools
import shutil
import subprocess
import sys
import unittest
from pathlib import Path

from cluster import BUILD, TIMEOUT_SECONDS, wait_until
from etcd_mode import ETCD, EtcdCluster, as_arguments, quorate_only
from etcd_mode_directory_test import city, copy_without_times

RELEASED = Path(__file__).resolve().parent.parent / "released"
sys.path.append(str(RELEASED))
import disk_faults  # noqa: E402

CURRENT = BUILD / "runtime/node_runtime"


def install(node, program):
    node.cluster.program.unlink()
    node.cluster.program.symlink_to(program)
    return node


def serves(node):
    """Waits until the member is ready or has exited."""
    wait_until("the start", lambda: node.process.poll() is not None
               or node.request("GET", "/health", etcd=True).status == 200)
    return node.process.poll() is None


def write_with(program, node, value, *options):
    assert serves(install(node, program).start(*options)), node.log()
    node.etcdctl("put", "city", value)
    return node.stop()


@quorate_only
class StoppedEtcd(unittest.TestCase):
    def test_a_single_member_opens_after_restarts_and_leases_with_its_wal_elsewhere(self):
        with EtcdCluster(1, is_etcd=True) as cluster:
            node = write_with(ETCD, cluster.nodes[0], "Lisbon", "--wal-dir=wal")
            self.assertTrue(serves(node.start("--wal-dir=wal")))
            for call, lease in (("grant", 7), ("grant", 8), ("revoke", 8)):
                node(f"lease/{call}", ID=lease, TTL=3_600)
            self.assertEqual(city(install(node.stop(), CURRENT).start("--wal-dir=wal")), "Lisbon")
            self.assertEqual(node("lease/leases")["leases"], [{"ID": "7"}])
            self.assertTrue(list(cluster.path.glob("wal/etcd-original/*.wal")))
            self.assertFalse(serves(install(node.stop(), ETCD).start("--wal-dir=wal")))

    def test_a_majority_with_equal_data_serves_and_a_member_that_differs_exits(self):
        with EtcdCluster(is_etcd=True) as cluster:
            first, second, third = cluster.start()
            third.stop()
            first.wait_until_ready().etcdctl("put", "city", "Porto")
            self.assertEqual(city(second), "Porto")
            first.stop()
            install(second.stop(), CURRENT)
            for node in (first.start(), third.start()):
                self.assertGreater(node.process.wait(TIMEOUT_SECONDS), 0)
                self.assertEqual(list(node.directory.rglob("etcd-original")), [])
            first.start()
            self.assertEqual(city(second.start()), "Porto")
            self.assertIn("stopped with different data", third.refusal())


@quorate_only
class EarlierRelease(unittest.TestCase):
    def setUp(self):
        built = subprocess.check_output([RELEASED / "build.sh", "154213a"], text=True)
        self.release = Path(built.strip()) / "runtime/node_runtime"
        self.cluster = self.enterContext(EtcdCluster(1, is_etcd=True))
        self.node, = self.cluster.nodes

    def move_in(self):
        return write_with(self.release, write_with(ETCD, self.node, "old"), "new")

    def assert_etcd_fails(self):
        self.assertFalse(serves(install(self.node, ETCD).start()))

    def test_etcd_fails_on_a_new_directory_and_on_a_copy_of_member(self):
        member = write_with(CURRENT, self.node, "new").directory / "member"
        self.assert_etcd_fails()
        self.node.directory = self.cluster.path / "copy"
        copy_without_times(member, self.node.directory / "member")
        self.assert_etcd_fails()
        self.assertEqual(city(install(self.node, CURRENT).start()), "new")

    def test_a_copy_migrates_unless_etcd_has_written_to_it(self):
        node = self.move_in()
        copy_without_times(node.directory, self.cluster.path / "copy")
        self.assertIn("two versions", install(write_with(ETCD, node, "other"), CURRENT).refusal())
        self.assertEqual(city(node.start("--data-dir=copy")), "new")

    def test_a_kill_at_any_step_of_the_migration_loses_nothing(self):
        node = self.move_in()
        original = node.directory.rename(self.cluster.path / "original")
        for step in itertools.count(1):
            subprocess.run(["cp", "-a", "--sparse=always", original, node.directory], check=True)
            fault = disk_faults.environment(BUILD, node.directory, disk_faults.kill_at(step))
            install(node, CURRENT).launch(*as_arguments(node.initial_flags() | node.flags()), **fault)
            self.assertFalse(serves(node))
            is_migrated = not list(node.directory.glob("identity*"))
            database = node.directory / "member/snap/db"
            if database.is_socket() or b"Quorate" in database.read_bytes():
                self.assert_etcd_fails()
            self.assertEqual(city(install(node, CURRENT).start()), "new", step)
            shutil.rmtree(node.kill().directory)
            if is_migrated:
                break
