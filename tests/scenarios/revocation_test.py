# SPDX-License-Identifier: BSD-3-Clause
"""What is revoked stays revoked."""
import unittest
from concurrent.futures import ThreadPoolExecutor

from backup_rig import create_keyspace
from cli_support import CommandLine
from cluster import Cluster, wait_until


class Revocation(CommandLine, unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(1))
        [self.node] = self.cluster.start()

    def status_with(self, token, path="/kv", node=None):
        headers = {"Authorization": "Bearer " + token["token"]}
        return (node or self.node).request("GET", path, None, headers, identity=None).status

    def new_token(self, user, creator=None):
        credentials = ({"Authorization": "Bearer " + creator["token"]}, None) if creator else ()
        return self.node.ok("POST", "/access/tokens", {"user": user}, *credentials).json()

    def roles_of(self, name):
        users = self.node.ok("GET", "/access/users").json()["users"]
        return next(set(user["roles"]) for user in users if user["name"] == name)

    def test_a_token_takes_all_that_it_has_created_with_it_also_after_a_restart(self):
        self.run_cli("user", "add", "job", "--role=reader")
        stolen, unrelated = self.new_token("admin"), self.new_token("admin")
        child = self.new_token("admin", stolen)
        grandchild = self.new_token("job", child)
        revoked = self.node.ok("DELETE", f"/access/tokens/{stolen['number']}").json()["revoked_tokens"]
        self.assertLessEqual({str(child["number"]), str(grandchild["number"])},
                             {str(one["number"]) for one in revoked})
        for _ in range(2):
            self.assertEqual([self.status_with(one) for one in (stolen, child, grandchild, unrelated)],
                             [401, 401, 401, 200])
            self.node.kill().start().wait_until_ready()

    def test_a_rotation_ends_only_the_rotated_token(self):
        old = self.new_token("admin")
        child = self.new_token("admin", old)
        new = self.json("token", "rotate", str(old["number"]))
        self.assertEqual([self.status_with(one) for one in (old, child, new)], [401, 200, 200])
        brief = self.json("token", "create", "--expires-in=1h")
        self.assertLessEqual(self.json("token", "rotate", str(brief["number"]))["expires_in_s"], 3600)

    def test_a_grant_beside_a_revocation_does_not_undo_it(self):
        self.run_cli("user", "add", "ann")
        with ThreadPoolExecutor() as pool:
            for _ in range(10):
                self.node.ok("PUT", "/access/users/ann", {"roles": ["writer"]})
                list(pool.map(lambda words: self.run_cli("user", *words),
                              [("grant", "ann", "observer"), ("revoke", "ann", "writer")]))
                self.assertEqual(self.roles_of("ann"), {"observer"})

    def test_a_change_creates_nobody_and_conditions_hold(self):
        for method in "PUT", "PATCH":
            self.assertIn(self.node.request(method, "/access/users/mispelt", {"disabled": True}).status,
                          (404, 412))
        self.assertEqual(self.node.request("PUT", "/access/users/admin", {"roles": ["admin"]},
                                           {"If-None-Match": "*"}).status, 412)
        self.assertEqual(self.node.request("PATCH", "/access/users/admin", {"disabled": True}).status, 409)
        self.assertEqual(len(self.node.ok("GET", "/access/users").json()["users"]), 1)

    def test_a_reused_name_inherits_no_certificate_lease_or_idempotency_key(self):
        self.run_cli("user", "add", "ann", "--role=writer")
        self.cluster.run_cert("user", "demo", "ann")
        lease = self.node.ok("POST", "/leases", {"ttl_ms": 600_000}, identity="ann").json()["id"]
        once = {"Idempotency-Key": "first"}
        self.node.ok("POST", "/kv/count/increment", None, once, identity="ann")
        self.run_cli("user", "remove", "ann")
        self.run_cli("role", "add", "counter", "--verbs=read,write", "--prefix=c")
        self.run_cli("user", "add", "ann", "--role=counter")
        self.assertEqual(self.node.request("GET", "/kv/count", identity="ann").status, 403)
        bearer = {"Authorization": "Bearer " + self.new_token("ann")["token"]}
        self.node.ok("POST", "/kv/count/increment", None, once | bearer, identity=None)
        self.assertEqual(self.node.ok("GET", "/kv/count").body, b"2")
        self.assertEqual(self.node.request("DELETE", f"/leases/{lease}", None, bearer, None).status, 404)

    def test_all_credentials_of_a_user_can_be_revoked_at_once(self):
        self.run_cli("user", "add", "ann", "--role=reader")
        self.cluster.run_cert("user", "demo", "ann")
        token = self.new_token("ann")
        self.node.ok("GET", "/kv", identity="ann")
        self.run_cli("user", "revoke-credentials", "ann")
        self.assertEqual((self.status_with(token), self.node.request("GET", "/kv", identity="ann").status),
                         (401, 403))
        self.assertEqual(self.status_with(self.new_token("ann")), 200)

    def test_the_list_beside_the_ca_holds_for_nodes_and_clients(self):
        self.run_cli("user", "add", "ann", "--role=reader")
        self.cluster.run_cert("user", "demo", "ann")
        self.cluster.run_cert("revoke", "ann")
        wait_until("the refusal",
                   lambda: self.cluster.cli("--identity=certs/ann", "get", "a").returncode == 1)
        self.cluster.run_cert("revoke", "n1")
        self.fails(1, "revoked", "put", "key", "secret")

    def test_a_revocation_holds_in_keyspaces_on_all_nodes_once_it_is_acknowledged(self):
        other = self.cluster.join()
        create_keyspace(self.node, "data", shards=1)
        for round_number in range(10):
            name = f"user{round_number}"
            self.node.ok("PUT", "/access/users/" + name, {"roles": ["reader"]})
            token = self.new_token(name)
            wait_until("access",
                       lambda token=token: self.status_with(token, "/keyspaces/data/kv", other) == 200)
            self.node.ok("PATCH", "/access/users/" + name, {"remove_roles": ["reader"]})
            self.assertEqual(self.status_with(token, "/keyspaces/data/kv", other), 403)

    def test_sync_sets_the_roles_of_its_users_and_disables_those_that_are_gone(self):
        self.run_cli("user", "add", "manual", "--role=writer")
        self.run_cli("user", "sync", "ann=writer", "bob=reader", code=2)
        self.run_cli("user", "sync", "managed", "ann=writer,observer", "bob=reader")
        self.assertEqual(self.json("user", "sync", "managed", "ann=reader")["disabled"], ["bob"])
        self.assertEqual([self.roles_of(name) for name in ("ann", "bob", "manual")],
                         [{"reader", "managed"}, {"managed"}, {"writer"}])
