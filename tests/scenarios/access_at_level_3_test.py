# SPDX-License-Identifier: BSD-3-Clause
"""The rules that replicas enforce from feature level 4 on already hold at an upgraded node before that."""
import json
import sys
import unittest

from cluster import BUILD, ROOT

sys.path.append(str(ROOT / "tests/released"))

from archived_cluster import ArchivedCluster  # noqa: E402


class AccessAtLevel3Test(unittest.TestCase):
    def test_the_receiving_node_enforces_the_newer_rules(self):
        cluster = self.enterContext(ArchivedCluster(BUILD, "4716c50/raft-stopped"))
        cluster.start()

        def send(token, method, path, body=None):
            headers = {"Authorization": "Bearer " + token} if token else {}
            content = body and json.dumps(body)
            return cluster.request("n1", path + "?timeout_ms=60000", method, content, headers)

        def ok(*request):
            status, response = send(*request)
            self.assertEqual(status, 200, response)
            return response

        admin = ok(None, "POST", "/access/tokens", {"user": "admin"})["token"]
        ok(None, "PUT", "/access/mode", {"mode": "users"})
        for name in ("a", "b"):
            ok(admin, "PUT", "/access/roles/" + name, {"grants": [{"verbs": ["write"], "prefix": name}]})
        ok(admin, "PUT", "/access/users/alice", {"roles": ["a", "b"]})
        alice = ok(admin, "POST", "/access/tokens", {"user": "alice", "expires_in_s": 600})["token"]
        ok(alice, "POST", "/leases", {"id": 7, "ttl_ms": 600_000})
        ok(alice, "POST", "/txn", {"success": [{"put": {"key": "a", "value": "1", "lease": 7}}]})
        ok(alice, "PUT", "/leases/7")
        ok(admin, "PUT", "/access/users/alice", {"roles": ["b"]})

        scoped = {"grants": [{"verbs": ["admin"], "prefix": "a"}]}
        self.assertEqual(send(admin, "PUT", "/access/roles/a", scoped)[0], 400)
        for request in (("PUT", "/leases/7"), ("DELETE", "/leases/7"),
                        ("POST", "/access/tokens", {"expires_in_s": 601}),
                        ("PUT", "/access/users/alice", {"password": "a new password"})):
            self.assertEqual(send(alice, *request)[0], 403, request)
