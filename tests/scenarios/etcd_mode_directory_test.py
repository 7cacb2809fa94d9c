# SPDX-License-Identifier: BSD-3-Clause
"""What installers and runbooks do to member/. tests/etcd/directory_suite.py adds etcd and data of 0.3.0."""
import shutil
import subprocess
import unittest

from cluster import BUILD
from etcd_mode import EtcdCluster, needs_etcdctl, quorate_only


def city(node):
    return node.wait_until_ready().etcdctl("get", "city", "--print-value-only").strip()


def copy_without_times(source, target):
    target.parent.mkdir(parents=True, exist_ok=True)
    subprocess.run(["cp", "-r", source, target], check=True)


@needs_etcdctl
class MemberFolder(unittest.TestCase):
    def test_deleting_replacing_and_copying_it_do_the_same_to_the_data(self):
        with EtcdCluster(1) as cluster:
            node, = cluster.start()
            member = node.directory / "member"
            self.assertTrue((member / "wal").is_dir() and (member / "snap/db").exists())
            node.etcdctl("put", "city", "Lisbon")
            node.restore(node.save(), "--data-dir=restored").kill()
            shutil.rmtree(member)
            self.assertEqual(city(node.start()), "")
            shutil.rmtree(node.kill().directory / "member")
            (cluster.path / "restored/member").rename(member)
            self.assertEqual(city(node.start()), "Lisbon")
            node.etcdctl("put", "city", "Porto")
            node.kill().directory = cluster.path / "copy"
            copy_without_times(member, node.directory / "member")
            self.assertEqual(city(node.start()), "Porto")

    @quorate_only
    def test_parts_and_mixtures_are_refused(self):
        with EtcdCluster(1) as cluster:
            node, = cluster.start()
            snapshot, database = node.save(), node.directory / "member/snap/db"
            node.etcdctl("put", "city", "Lisbon")
            node.kill()
            shown = cluster.run(BUILD / "runtime/node_runtime", "--show", f"--data-dir={node.directory}")
            self.assertIn(node.name, shown.stdout)
            self.assertRaises(OSError, shutil.copy, database, cluster.path / "backup.db")
            database.unlink()
            shutil.copy(snapshot, database)
            self.assertIn("two versions of the data", node.refusal())
            database.unlink()
            self.assertEqual(city(node.start()), "Lisbon")
            shutil.rmtree(node.kill().directory / "member/quorate")
            self.assertIn("identity is missing", node.refusal())

    def test_two_of_three_restored_members_serve_and_the_third_follows(self):
        with EtcdCluster(1) as source, EtcdCluster() as cluster:
            snapshot = source.start()[0].save()
            first, second, third = (node.restore(snapshot) for node in cluster.nodes)
            second.start()
            third.start().wait_until_ready().etcdctl("put", "city", "Lisbon")
            ids = {member["ID"] for member in third.members().values()}
            self.assertEqual(city(first.start()), "Lisbon")
            self.assertEqual({member["ID"] for member in first.members().values()}, ids)
            second.stop()
            first.wait_until_ready().etcdctl("put", "city", "Porto")
            if not cluster.is_etcd:
                # It has voted, and must not do so again without those votes.
                first.wipe().restore(snapshot).start().wait_for_log("old copy")
