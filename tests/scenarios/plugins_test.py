# SPDX-License-Identifier: BSD-3-Clause
"""The plug-ins of samples/afternoon in real nodes, and nodes that lack them."""
import unittest

from cluster import BUILD, TIMEOUT_SECONDS, Cluster, wait_until

PROGRAM = BUILD / "samples/afternoon/afternoon_node"
SETTINGS = 'balancer = "spill"\nspill { busy = 0 }\nsync = "paced"\npaced { kib_per_second = 4096 }\n'
KEYSPACE = 'keyspaces = [{ name = "users", shards = 1, replicas = %d, protocol = "afternoon" }]'


def start_embedded(node):
    config = node.cluster.path / f"{node.name}.conf"
    config.write_text(node.cluster.config())
    program = PROGRAM.with_name("afternoon_embedded")
    node.process = node.cluster.spawn(node.name, program, config, node.name, node.directory)
    return node


class Plugins(unittest.TestCase):
    def cli(self, *arguments, fails=False):
        done = self.cluster.cli(*arguments, QUORATE_ENDPOINTS=self.cluster.nodes[0].address)
        self.assertEqual(done.returncode != 0, fails, done.stderr)
        return (done.stderr if fails else done.stdout).decode()

    def refuses(self, node, words, *options):
        before = len(node.log()) if node.process else 0
        self.assertGreater(node.start(*options).process.wait(TIMEOUT_SECONDS), 0)
        self.assertIn(words, node.log()[before:])
        self.assertNotIn("broken invariant", node.log())

    def test_the_config_file_selects_them_in_own_and_embedded_nodes(self):
        self.cluster = self.enterContext(Cluster(3, "afternoon", SETTINGS + KEYSPACE % 3))
        nodes = own, _, embedded = self.cluster.nodes
        for node in nodes[:2]:
            node.start(program=PROGRAM)
        start_embedded(embedded)
        for node in nodes:
            node.wait_until_ready()
        own.wait_until_stable("users")
        self.cli("--keyspace=users", "put", "a", "1")
        for node in own, embedded:
            node.ok("PUT", "/kv/a", node.name)
            self.assertIn("paced at 4096 KiB/s", node.log())
            self.assertIn("policy spill", node.log())
            for policy in "local", "spill":
                node.ok("PUT", "/balancer", {"policy": policy})
        # A node without a vote gets its data through the strategy alone.
        follower = self.cluster.add_node(votes=False, shards=False)
        follower.start(f"--join={embedded.address}", program=PROGRAM).wait_until_ready()
        for protocol in "raft", "afternoon":
            self.cli("protocol", protocol)
            self.cli("keyspace", "create", "users", f"--protocol={protocol}")
            embedded.ok("PUT", "/kv/a", protocol)
        wait_until("the follower to catch up",
                   lambda: b"afternoon" in follower.request("GET", "/kv/a?consistency=local").body)
        self.assertIn("1", self.cli("--keyspace=users", "get", "a"))

    def test_a_config_file_names_the_missing_one(self):
        self.cluster = self.enterContext(Cluster(1, tls=False))
        for protocol, settings, name in (("afternoon", "", "afternoon"), ("raft", KEYSPACE % 1, "afternoon"),
                                         ("raft", SETTINGS, "spill"), ("raft", 'sync = "paced"', "paced")):
            self.cluster.protocol, self.cluster.settings = protocol, settings
            self.refuses(self.cluster.nodes[0], f'"{name}" is not known')

    def test_stored_data_and_backups_name_the_missing_protocol(self):
        self.cluster = self.enterContext(Cluster(1, tls=False))
        node, = self.cluster.start(program=PROGRAM)
        self.cli("keyspace", "create", "users", "--shards=1", "--replicas=1", "--protocol=afternoon")
        self.cli("--keyspace=users", "put", "a", "kept")
        self.refuses(node.stop(), 'the keyspace "users" needs the protocol "afternoon"')
        self.cluster.start(program=PROGRAM)
        self.assertIn("kept", self.cli("--keyspace=users", "get", "a"))
        self.cli("keyspace", "backup", "users", "keyspace")
        self.cli("backup", "create", "backups")
        self.cli("protocol", "afternoon")
        self.cli("snapshot", "save", "snapshot", "--without-keyspaces")
        self.refuses(node.stop(), '"afternoon"')
        self.refuses(node.wipe(), '"afternoon"', "--restore=snapshot")
        node.wipe().start("--restore=backups").wait_until_ready()
        self.assertIn('"afternoon"', self.cli("backup", "restore", "backups", "--wait=1s", fails=True))
        self.assertIn('"afternoon"', self.cli("keyspace", "restore", "copy", "keyspace", fails=True))
        node.ok("PUT", "/kv/a", "1")

    def test_a_node_without_the_protocol_is_never_asked_to_run_it(self):
        self.cluster = self.enterContext(Cluster(1, tls=False))
        own, = self.cluster.start(program=PROGRAM)
        stock = self.cluster.join()
        create = "keyspace", "create", "users", "--shards=1", "--replicas=2", "--wait=1s"
        self.assertIn('"afternoon"', self.cli(*create, "--protocol=afternoon", fails=True))
        self.cli("protocol", "afternoon")
        self.assertIn('"afternoon"', self.cli(*create, fails=True))
        self.assertIn('"afternoon"', self.cli("member", "add", "n2", fails=True))
        self.assertIn(b"spill", stock.request("PUT", "/balancer", {"policy": "spill"}).body)
        own.ok("PUT", "/kv/a", "1")
        self.assertIsNone(stock.process.poll())
