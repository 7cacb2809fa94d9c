# SPDX-License-Identifier: BSD-3-Clause
"""No empty, unitless or malformed argument destroys data or widens access."""
import unittest

from cli_support import CommandLine
from cluster import Cluster


class Mistakes(CommandLine, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(1))
        [cls.node] = cls.cluster.start()

    def test_only_all_deletes_all_keys(self):
        self.run_cli("put", "a", "1")
        self.fails(2, "--all", "del", "--prefix", "")
        for selection in {"prefix": ""}, {"from": ""}:
            response = self.node.request("POST", "/txn", {"success": [{"delete": selection}]})
            self.assertEqual(response.status, 400)
        self.assertEqual(self.run_cli("get", "a").stdout.strip(), b"1")
        self.run_cli("del", "--all")
        self.run_cli("get", "a", code=3)

    def test_a_duration_that_ends_data_needs_a_unit(self):
        for command in (("put", "a", "1", "--ttl=3600"), ("lease", "grant", "3600"),
                        ("lock", "--ttl=3600", "a", "true"), ("actor", "retention", "--max-age=3600")):
            self.fails(2, "needs a unit", *command)

    def test_the_identity_wins_and_an_empty_credential_is_an_error(self):
        self.run_cli("user", "add", "ann", "--role=reader")
        self.cluster.run_cert("user", "demo", "ann")
        self.run_cli("put", "b", "1", code=1, QUORATE_IDENTITY="certs/ann")
        for option in "--identity", "--token-file":
            self.run_cli(option, "", "put", "b", "1", code=2)
        for variable in "QUORATE_IDENTITY", "QUORATE_TOKEN_FILE", "QUORATE_ENDPOINTS":
            self.fails(2, "empty", "put", "b", "1", **{variable: ""})
        self.run_cli("get", "b", code=3)

    def test_an_empty_prefix_grants_nothing(self):
        role = {"grants": [{"verbs": ["write"], "prefix": ""}]}
        self.assertEqual(self.node.request("PUT", "/access/roles/tenant", role).status, 400)

    def test_a_misspelt_keyspace_is_not_a_missing_key(self):
        self.run_cli("--keyspace=mispelt", "get", "a", code=1)

    def test_json_arguments_pass_the_strict_parser(self):
        for text in b'{"grants":[],"grants":[{"verbs":["admin"]}]}', '{"grants":[]}'.encode("utf-16-le"):
            self.assertNotEqual(self.cluster.cli("role", "set", "doubtful", "-", stdin=text).returncode, 0)
        self.run_cli("role", "show", "doubtful", code=3)
