# SPDX-License-Identifier: BSD-3-Clause
"""What `quorate` tells a person at a terminal, and keeps out of pipes."""
import unittest

from cli_support import CommandLine, Terminal, error, response, scripted_server
from cluster import Cluster


class TerminalTest(CommandLine, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(1, tls=False))
        [cls.node] = cls.cluster.start()

    def screen(self, *arguments, answer=None, code=0):
        with Terminal("--timeout=60s", *arguments, **self.cluster.client_environment()) as terminal:
            if answer:
                terminal.type_after(b"type the keyspace's name: ", answer)
            self.assertEqual(terminal.finish(), code, terminal.screen)
            return terminal.screen.decode().replace("\r", "")

    def create_keyspace(self):
        self.run_cli("keyspace", "create", "users", "--shards=2", "--replicas=1", "--wait=1m")

    def test_status_begins_with_health_and_members(self):
        self.create_keyspace()
        health, members, fields, explanation = self.screen("status").split("\n\n")
        self.assertRegex(health, r"^Node n1 is healthy.\nIt reaches 1 of 1 voting member\.")
        self.assertRegex(members, r"\nn1 +member +up ")
        self.assertRegex(fields, r"\napplied +[1-9]")
        self.assertRegex(explanation, r"because n1 holds \d shard replica")
        self.assertEqual(dict(self.plain("status"))["safe_to_stop"], "false")
        self.assertRegex(self.screen("status", "--json"), r"^\{.*\}\n$")

    def test_status_says_why_a_node_is_not_healthy(self):
        view = {"node": "n3", "safe_to_stop": False,
                "members": [{"name": "n1", "reachable": True}, {"name": "n2", "reachable": False}]}
        for probe, verdict in (error(503, "no_quorum"), "is not healthy: .*no_quorum"), (b"", "did not"):
            with scripted_server(response(200, view), probe) as (address, _):
                screen = self.screen("status", f"--endpoints={address}")
            self.assertRegex(screen, f"^Node n3 {verdict}.*\nIt reaches 1 of 2 voting members")
            self.assertRegex(screen, r"\nn2 +member +unreachable")
            self.assertIn("because n3 is joining", screen)

    def test_a_raised_ttl_is_reported(self):
        self.assertIn("2 s instead of 60 ms", self.screen("lease", "grant", "60ms"))
        for ttl in "2000ms", "2001ms", "60s":
            self.assertRegex(self.screen("lease", "grant", ttl), r"^\d+\n$")
        self.assertRegex(self.screen("lease", "grant", "60ms", "--json"), r"^\{.*\}\n$")
        self.assertEqual(self.run_cli("lease", "grant", "60ms").stderr, b"")

    def test_drop_asks_nothing_by_default(self):
        self.create_keyspace()
        self.assertEqual(self.screen("keyspace", "drop", "users"), "DROPPED\nusers\n")

    def test_an_interactive_drop_needs_the_name(self):
        self.create_keyspace()
        drop = "keyspace", "drop", "-i", "users"
        for answer in b"y\n", b"\n", b"\x04":
            self.assertIn("nothing was dropped", self.screen(*drop, answer=answer, code=1))
        self.run_cli(*drop, "--force", code=1)
        self.assertIn("2 shards", self.screen(*drop, answer=b"users\n"))
        self.screen(*drop, code=3)
