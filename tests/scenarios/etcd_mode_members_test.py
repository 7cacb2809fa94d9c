# SPDX-License-Identifier: BSD-3-Clause
"""Growing, shrinking and recovering a cluster with `etcdctl member`."""
import subprocess
import unittest

from cluster import TIMEOUT_SECONDS, wait_until
from etcd_mode import EtcdCluster, needs_etcdctl, quorate_only


@needs_etcdctl
class Members(unittest.TestCase):
    def join_as_learner(self, first, joiner):
        first.add(joiner, "--learner")
        added, = (one for one in first.members().values() if one["peerURLs"] == [joiner.peer_url])
        self.assertTrue(added["isLearner"])
        first.change_members("promote", f"{int(added['ID']):x}")
        joiner.wait_until_ready()
        # Headers come from a cached status, which may be older than the node's admission.
        wait_until("the ID", lambda: joiner("maintenance/status")["header"]["member_id"] == added["ID"])
        self.assertNotIn("isLearner", first.members()[joiner.name])
        return joiner

    def remove(self, first, leaver):
        first.change_members("remove", first.id_of(leaver))
        self.assertEqual(leaver.process.wait(TIMEOUT_SECONDS), 0)
        self.assertNotIn(leaver.name, first.members())

    def test_from_one_member_to_three_and_back_under_load(self):
        with EtcdCluster(1) as cluster:
            first, = cluster.start()
            with first.under_load() as written:
                second = self.join_as_learner(first, cluster.add_node())
                with second.under_load() as also_written:
                    third = self.join_as_learner(first, cluster.add_node())
                    third.peer_port = cluster.reserve_port()
                    first.change_members("update", first.id_of(third), f"--peer-urls={third.peer_url}")
                    third.stop().start().wait_until_ready()("kv/put", key=b"moved")
                    self.assertEqual(second.members()[third.name]["peerURLs"], [third.peer_url])
                    self.remove(first, third)
                self.remove(first, second)
            # etcd can forget the removal if it is killed at once.
            (first.stop() if cluster.is_etcd else first.kill()).start().wait_until_ready()
            self.assertEqual(first.etcdctl("get", "load/", "--prefix", "--keys-only").encode().split(),
                             written + also_written)

    def test_a_returning_member_serves_with_one_that_it_has_never_met(self):
        with EtcdCluster() as cluster:
            first, second, absent = nodes = cluster.nodes[:]
            for node in nodes:
                node.start("--strict-reconfig-check=false")
            for node in nodes:
                node.wait_until_ready()
            absent.stop()
            new = self.join_as_learner(first, cluster.add_node())
            self.remove(first, second)
            new.wait_until_ready()("kv/put", key=b"missed")
            first.stop()
            self.assertEqual(absent.start().wait_until_ready()("kv/range", key=b"missed")["count"], "1")

    def test_errors_and_a_member_that_never_starts(self):
        with EtcdCluster(1) as cluster:
            first, = cluster.start()
            url = cluster.add_node().peer_url
            added = first("cluster/member/add", peerURLs=[url], isLearner=True)["member"]["ID"]
            for call, request, text in (
                ("add", {"peerURLs": [first.peer_url], "isLearner": True}, "Peer URLs already exists"),
                ("add", {"peerURLs": ["127.0.0.1"]}, "given member URLs are invalid"),
                ("promote", {"ID": added}, "can only promote a learner member which is in sync with leader"),
                ("promote", {"ID": first.members()[first.name]["ID"]}, "can only promote a learner member"),
                ("update", {"ID": 7, "peerURLs": [url]}, "member not found"),
                ("remove", {"ID": 7}, "member not found"),
            ):
                self.assertEqual(first.error("cluster/member/" + call, **request), text)
            self.assertEqual(first.error("maintenance/transfer-leadership", targetID=added),
                             "bad leader transferee")
            first("cluster/member/remove", ID=added)
            self.assertEqual(list(first.members()), [first.name])

    def test_move_leader_a_lost_disk_and_a_lost_majority(self):
        def move_leader(target):
            """A ready member reaches a majority, but perhaps not yet the target or the leader."""
            leader = by_id.get(first("maintenance/status").get("leader"), first)
            result = leader.try_etcdctl("move-leader", f"{int(target):x}")
            if result.returncode != 0:
                self.assertRegex(result.stderr, "bad leader transferee|no leader endpoint")
            return result.returncode == 0

        with EtcdCluster() as cluster:
            first, second, third = cluster.start()
            by_id = {first.members()[node.name]["ID"]: node for node in cluster.nodes}
            for target in reversed(by_id):
                wait_until("the move", lambda: move_leader(target))
                wait_until("the new leader", lambda: all(
                    node("maintenance/status").get("leader") == target for node in cluster.nodes))

            first.etcdctl("put", "kept", "1")
            first.change_members("remove", first.id_of(third.wipe()))
            self.assertEqual(first.add(third).wait_until_ready().etcdctl("get", "kept"), "kept\n1\n")

            second.wipe()
            third.wipe()
            first.stop().start("--force-new-cluster").wait_until_ready()
            self.assertEqual(list(first.members()), [first.name])
            self.assertEqual(self.join_as_learner(first, second).etcdctl("get", "kept"), "kept\n1\n")
            # The flag acts again only after a start without it.
            first.stop().start().wait_until_ready()
            second.wipe()
            first.kill().start("--force-new-cluster").wait_until_ready()
            self.assertEqual(list(first.members()), [first.name])

    @quorate_only
    def test_a_forgotten_force_flag_does_not_split_the_cluster(self):
        with EtcdCluster(1) as cluster:
            first, = cluster.start()
            first.stop().start("--force-new-cluster").wait_until_ready()
            second, third = (first.add(cluster.add_node()).wait_until_ready() for _ in range(2))
            first.stop().start("--force-new-cluster").wait_until_ready().etcdctl("put", "city", "Lisbon")
            self.assertEqual(third.etcdctl("get", "city"), "city\nLisbon\n")
            self.assertIn("majority", second.stop().refusal("--force-new-cluster"))

    def test_forcing_a_copy_leaves_the_original_cluster_alone(self):
        with EtcdCluster() as cluster:
            first, second, third = cluster.start()
            first.etcdctl("put", "city", "Lisbon")
            copy = cluster.add_node()
            subprocess.run(["cp", "-a", first.kill().directory, copy.directory], check=True)
            second.kill()
            copy.start("--force-new-cluster").wait_until_ready().etcdctl("put", "city", "Porto")
            second.start().wait_until_ready()
            copy.kill().start().wait_until_ready().etcdctl("put", "city", "Porto")
            copy.kill()
            for node in (first.start(), second, third):
                self.assertEqual(node.wait_until_ready().etcdctl("get", "city"), "city\nLisbon\n")

    @quorate_only
    def test_a_node_joins_only_once_it_is_added_and_the_cluster_serves_meanwhile(self):
        with EtcdCluster(1) as cluster:
            first, = cluster.start()
            second = cluster.add_node().start("--initial-cluster-state=existing")
            second.wait_for_log("run etcdctl member add")
            second.kill()
            first.change_members("add", second.name, f"--peer-urls={second.peer_url}")
            first.etcdctl("put", "meanwhile", "1")
            second.start("--initial-cluster-state=existing").wait_until_ready()
            self.assertEqual(second.etcdctl("get", "meanwhile"), "meanwhile\n1\n")
            second.wipe().start("--initial-cluster-state=existing").wait_for_log("another data directory")
