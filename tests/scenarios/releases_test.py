# SPDX-License-Identifier: BSD-3-Clause
"""Nodes, joins and restores refuse a release that would misread data, and administrators have a way on."""
import json
import os
import subprocess
import unittest

from backup_rig import create_keyspace
from cluster import BUILD, TIMEOUT_SECONDS, Cluster, wait_until

PROGRAM = BUILD / "tests/scenarios/actor_node/releases_node"
WAIT = "?timeout_ms=60000"


def run_program(release, *options):
    return subprocess.run([PROGRAM, *options], capture_output=True, text=True, timeout=TIMEOUT_SECONDS,
                          env=os.environ | {"RELEASE": release})


class Releases(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(1))
        [self.node] = self.cluster.start(program=PROGRAM, RELEASE="first")
        self.pay("ada", 250)

    def cli(self, *arguments, code=0, **options):
        result = self.cluster.cli(*arguments, **options)
        self.assertEqual(result.returncode, code, result)
        return (result.stdout + result.stderr).decode()

    def pay(self, card, cents, path="/actors/cards", **more):
        self.node.ok("POST", f"{path}/Pay{WAIT}", {"card": card, "cents": cents} | more)

    def balance(self, card="ada", scope=""):
        return self.node.ok("POST", f"{scope}/actors/cards/Show{WAIT}", {"card": card}).json()

    def deploy(self, release):
        self.node.stop().start(program=PROGRAM, RELEASE=release).wait_until_ready()

    def refusal(self, node, release, *options):
        node.start(*options, program=PROGRAM, RELEASE=release)
        self.assertNotEqual(node.process.wait(TIMEOUT_SECONDS), 0)
        return node.log().splitlines()[-1]

    def test_a_start_a_join_and_a_saved_schema_refuse_a_retyped_field(self):
        saved = self.cluster.path / "schema.json"
        saved.write_text(self.cli("schema", "show"))
        checked = run_program("retyped", f"--check-schema={saved}")
        self.assertEqual(checked.returncode, 2)
        self.assertEqual(run_program("converted", f"--check-schema={saved}").returncode, 0)
        self.assertEqual(run_program("first", f"--check-schema={saved}.missing").returncode, 2)
        joined = self.refusal(self.cluster.add_node(), "retyped", f"--join={self.node.address}")
        self.assertEqual(self.node.ok("GET", "/cluster").json()["observers"], [])
        self.cluster.nodes.pop()
        for text in checked.stderr, joined, self.refusal(self.node.stop(), "retyped"):
            self.assertIn('"account" of the actor "cards": the field "balance" was an int64', text)
        self.node.start(program=PROGRAM, RELEASE="converted").wait_until_ready()
        self.assertEqual(self.balance(), 250)

    def test_an_administrator_replaces_a_wrong_record(self):
        schema = run_program("retyped", "--print-schema").stdout
        self.assertEqual(self.cli("schema", "replace", "-", stdin=schema.encode()), "1\n")
        self.assertEqual(self.balance(), 250)
        self.deploy("retyped")
        failed = self.node.request("POST", "/actors/cards/Pay", {"card": "bob", "cents": 1})
        self.assertIn("quorate schema forget", failed.json()["message"])
        self.assertEqual(self.cli("schema", "forget", "cards", "account"), "1\n")
        self.pay("bob", 1)
        self.assertIn("was a double", self.refusal(self.node.stop(), "first"))

    def test_json_needs_its_fields_and_a_correction_changes_no_other(self):
        for body, expected in (({"card": "ada"}, '"cents" is missing'),
                               ({"card": "", "cents": 1}, "its key is empty"),
                               ({"card": "ada", "cents": 1, "level": 2}, "must be one of: basic, gold")):
            self.assertIn(expected, self.node.request("POST", "/actors/cards/Pay", body).json()["message"])
        self.pay("ada", 0, level="gold")
        self.deploy("converted")
        [row] = self.node.ok("GET", "/actors/cards/entity?key=ada").json()["rows"]
        self.assertEqual(row["value"], {"balance": 250, "level": "gold", "limit": "Infinity"})
        corrected = row["value"] | {"balance": 7}
        self.cli("entity", "set", "cards", "ada", "account", json.dumps(corrected),
                 f"--if-version={row['version']}")
        [row] = self.node.ok("GET", "/actors/cards/entity?key=ada").json()["rows"]
        self.assertEqual((row["value"], self.balance()), (corrected, 7))

    def test_an_actor_gets_a_keyspace_after_its_move(self):
        self.assertIn("quorate actor move cards k", self.refusal(self.node.stop(), "sharded"))
        self.node.start(program=PROGRAM, RELEASE="first").wait_until_ready()
        self.assertIn("does not exist", self.cli("actor", "move", "cards", "k", code=3))
        create_keyspace(self.node, "k", machine="services")
        for number in range(20):
            self.pay(str(number), number)
        self.assertEqual(self.cli("actor", "move", "cards", "k"), "21\n")
        self.assertEqual(self.cli("actor", "move", "cards", "k"), "0\n")
        self.pay("ada", 5, "/keyspaces/k/actors/till")
        wait_until("the forwarded payment",
                   lambda: self.cli("actor", "call", "cards", "Show", '{"card":"ada"}') == "255\n")
        self.deploy("sharded")
        self.assertEqual([self.balance(str(number), "/keyspaces/k") for number in range(20)], list(range(20)))
        self.assertEqual(self.cli("actor", "misplaced", "cards", "--keyspace=k", "--json"),
                         '{"misplaced":[]}\n')
        self.assertNotIn("actor_placement", self.cluster.cli("doctor").stdout.decode())

    def test_a_restored_copy_reaches_nothing_live_and_needs_a_program_that_reads_it(self):
        create_keyspace(self.node, "k", machine="services", shards=1)
        self.pay("ada", 10, "/keyspaces/k/actors/till")
        wait_until("the payment", lambda: self.node.ok("GET", "/keyspaces/k/actors/backlog")
                   .json()["shards"][0]["messages"] == 0)
        self.cli("keyspace", "backup", "k", "saved")
        self.cli("keyspace", "restore", "trial", "saved", "--other-keyspace", "--yes")
        self.pay("ada", 100, "/keyspaces/trial/actors/till")
        # A later message from the original overtakes the copy's.
        self.pay("ada", 1, "/keyspaces/k/actors/till")
        wait_until("the live payment", lambda: self.balance() > 260)
        self.assertEqual(self.balance(), 261)
        self.assertEqual(self.cli("actor", "connect", "--keyspace=trial"), "1\n")
        wait_until("the copy's payment", lambda: self.balance() == 361)
        self.cli("schema", "replace", "-", stdin=run_program("other_till", "--print-schema").stdout.encode())
        self.deploy("other_till")
        self.assertIn('the value "last" of the actor "till"',
                      self.cli("keyspace", "restore", "other", "saved", "--other-keyspace", "--yes", code=1))
        self.assertEqual(self.balance(), 361)
