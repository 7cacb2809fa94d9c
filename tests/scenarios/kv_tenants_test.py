# SPDX-License-Identifier: BSD-3-Clause
"""Users who share the key-value store can neither read nor disturb each other's keys and leases."""
import unittest

from cluster import Cluster
from etcd_json import PATIENT, Gateway
from grpc_client import encode

DENIED = (7, "permission denied")
BY_KEY, BY_VERSION, BY_VALUE = 0, 1, 4
ASCENDING, DESCENDING = 1, 2


class TenantsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        settings = f'access = "open"\naudit {{ writes = true }}\n{PATIENT}'
        cluster = cls.enterClassContext(Cluster(size=1, etcd=True, settings=settings))
        cls.node, = cluster.start()
        # Leases from before access control have no owner.
        for lease in (71, 72):
            cls.node.ok("POST", "/leases", {"id": lease, "ttl_ms": 600_000})
            cls.node.ok("PUT", f"/kv/alice%2Fleader{lease}?lease={lease}", "1")
        cls.node.ok("PUT", "/access/mode", {"mode": "users"})
        cls.tokens = {}
        for name, grants in {
                "alice": [{"verbs": ["read", "write"], "prefix": "alice/"},
                          {"verbs": ["write"], "prefix": "inbox/"},
                          {"verbs": ["read", "write"], "prefix": "{t}alice/", "keyspace": "shop"}],
                "bob": [{"verbs": ["read", "write"], "prefix": "bob/"}],
                "monitor": [{"verbs": ["read"], "prefix": "alice/"}],
                "nobody": []}.items():
            cls.node.ok("PUT", "/access/roles/" + name, {"grants": grants})
            cls.node.ok("PUT", "/access/users/" + name, {"roles": [name]})
            cls.tokens[name] = cls.node.ok("POST", "/access/tokens", {"user": name}).json()["token"]

    def http(self, user, method, path, body=None, **headers):
        headers["Authorization"] = "Bearer " + self.tokens[user]
        return self.node.request(method, path, body, headers, identity=None)

    def etcd(self, user):
        return self.enterContext(Gateway(self.node, None, self.tokens[user]))

    def test_a_sort_cursor_needs_read_permission(self):
        self.node.ok("PUT", "/keyspaces/shop", {"shards": 1, "replicas": 1, "machine": "key_value"})
        self.node.wait_until_stable("shop")
        for path, own in (("/query?service=1", b"alice"), ("/keyspaces/shop/query?key=t", b"{t}alice")):
            for order, target in ((ASCENDING, BY_VALUE), (ASCENDING, BY_VERSION), (DESCENDING, BY_KEY)):
                for cursor, status in ((own + b"/a", 200), (own + b"-secret", 403)):
                    read = {1: {1: own + b"/", 2: own + b"0", 5: order, 6: target, 102: cursor}}
                    for query in (read, {2: {2: read}}, {2: {3: {4: {2: read}}}}):
                        response = self.http("alice", "POST", path, encode(query))
                        self.assertEqual(response.status, status, (path, query, response.body))

    def test_a_repeated_transaction_needs_no_permission_to_read_what_it_wrote(self):
        self.node.ok("PUT", "/kv/alice%2Fprice", "9")
        txn = {"success": [{"put": {"key": "inbox/1", "value": "x"}}, {"get": {"key": "alice/price"}}]}
        first, second = (self.http("alice", "POST", "/txn", txn, **{"Idempotency-Key": "k"}) for _ in "12")
        self.assertEqual((second.status, second.json()), (200, first.json()))

    def test_a_lease_without_an_owner_takes_no_keys_of_another_tenant(self):
        bob, put = self.etcd("bob"), {"key": b"bob/x", "lease": 71}
        for path, request in (("kv/put", put), ("kv/txn", {"success": [{"request_put": put}]}),
                              ("kv/txn", {"failure": [{"request_txn": {"success": [{"request_put": put}]}}]}),
                              ("lock/lock", {"name": b"bob/lock", "lease": 71})):
            self.assertEqual(bob.error(path, **request), DENIED, request)
        self.assertEqual(self.http("bob", "PUT", "/kv/bob%2Fx?lease=71", "1").status, 403)
        # Protobuf merges the two puts.
        merged = encode({1: [{1: b"bob/x"}, {3: 71}]})
        self.assertEqual(self.http("bob", "POST", "/command?service=1", merged).status, 403)
        self.assertEqual(self.http("alice", "PUT", "/kv/alice%2Fmember?lease=71", "1").status, 200)
        self.assertEqual(self.http("alice", "PUT", "/leases/71").status, 200)
