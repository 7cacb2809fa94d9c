# SPDX-License-Identifier: BSD-3-Clause
"""Errors of the command name their cause, and a remedy that applies."""
import unittest

from cli_support import quorate
from cluster import TIMEOUT_SECONDS, Cluster, wait_until
from etcd_mode import EtcdCluster


class Advice(unittest.TestCase):
    def assert_ends(self, result, code, pattern):
        self.assertEqual((result.returncode, result.stdout), (code, b""), result.stderr)
        self.assertRegex(result.stderr.decode(), pattern)

    def test_help_names_an_unknown_subcommand(self):
        for line in "frob --help", "-h frob", "member frob --help":
            self.assert_ends(quorate(*line.split()), 2, 'unknown subcommand "frob"')
        for line in "get a --help", "--help member", "--timeout 1s member -h":
            self.assertEqual(quorate(*line.split()).returncode, 0)

    def test_an_unknown_option_gets_its_own_remedy(self):
        for line, remedy in (("get a --prefix", "quorate scan"), ("get --prefix=a", "quorate scan"),
                             ("watch a --prefix", "plain argument"), ("del a --prefx", "mean --prefix"),
                             ("put a -x", "put -- before")):
            self.assert_ends(quorate(*line.split()), 2, remedy)

    def test_a_change_names_the_missing_majority(self):
        with Cluster(3, tls=False, etcd=True) as cluster:
            first, *lost = cluster.start()
            for node in lost:
                node.kill()
                node.wipe()
            for node in lost:
                node.start()
            wait_until("the loss", lambda: not first.ok("GET", "/cluster").json()["majority"])
            self.assert_ends(cluster.cli("--json", "member", "replace", "n2", "--wait=8s"), 4,
                             "still waiting.*no majority.*\\n.*continues.*no majority.*--force-new-epoch")

    def test_the_successor_of_a_dead_node_is_told_how_to_get_its_address(self):
        with Cluster(tls=False) as cluster:
            first, _, dead = cluster.start()
            self.assertEqual(cluster.cli("keyspace", "create", "k", "--shards=1", "--wait=60s").returncode, 0)
            dead.wipe().name = "n4"
            self.assertEqual(dead.start(f"--join={first.address}").process.wait(TIMEOUT_SECONDS), 2)
            self.assertRegex(dead.log(), "address of the node n3.*member remove NAME --force.*member replace")
            removal = ("--timeout=60s", "member", "remove", "n3")
            self.assert_ends(cluster.cli(*removal), 1, "member remove --force")
            self.assertEqual(cluster.cli(*removal, "--force").returncode, 0)
            dead.start(f"--join={first.address}").wait_until_ready()

    def test_the_words_that_released_commands_reword_stay(self):
        with Cluster(1, tls=False) as cluster:
            [node] = cluster.start()
            self.assertEqual(cluster.cli("keyspace", "create", "k", "--replicas=1", "--shards=2",
                                         "--wait=60s").returncode, 0)
            for path, words in (("none/kv/a", "Create it with PUT"), ("k/watch", "key=KEY"),
                                ("k/history", "shard="), ("k/kv/%7B%7Dx?shard=1", "omit shard=")):
                self.assertIn(words, node.request("GET", "/keyspaces/" + path).json()["message"])

    def test_doctor_names_the_commands_of_etcd_mode(self):
        with EtcdCluster(http=True) as cluster:
            first, *lost = cluster.start()
            wait_until("the members", lambda: all(one.get("clientURLs") for one in first.members().values()))
            self.assertIn(b"etcdctl auth enable", cluster.cli("doctor").stdout)
            for node, remedy in zip(lost, (b"etcdctl member add", b"--force-new-cluster")):
                node.kill()
                wait_until("the remedy", lambda: remedy in cluster.cli("doctor").stdout)
