# SPDX-License-Identifier: BSD-3-Clause
"""Users who share the key-value store can neither read nor disturb each other's keys and leases."""
import json
import sys
import unittest

from cluster import BUILD, ROOT, Cluster
from etcd_json import Gateway
from grpc_client import encode

sys.path.append(str(ROOT / "tests/released"))

from archived_cluster import ArchivedCluster  # noqa: E402

DENIED = (7, "permission denied")
BY_KEY, BY_VERSION, BY_VALUE = 0, 1, 4
ASCENDING, DESCENDING = 1, 2


class TenantsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        settings = 'access = "open"\naudit { writes = true }'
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

    def test_the_list_of_leases_omits_those_of_other_tenants(self):
        self.etcd("alice")("lease/grant", ID=61, TTL=600)
        self.etcd("bob")("lease/grant", ID=62, TTL=600)
        for user, expected in {"alice": {61, 71}, "bob": {62}, "monitor": {71}, "nobody": set()}.items():
            listed = {int(lease["ID"]) for lease in self.etcd(user)("lease/leases").get("leases", [])}
            self.assertEqual(listed & {61, 62, 71}, expected, user)

    def test_logins_are_rate_limited_and_leave_room_for_a_request(self):
        password = "slow-password"
        self.node.ok("PUT", "/access/users/slow", {"password": password, "requests_per_second": 1})
        with Gateway(self.node, None) as etcd:
            self.tokens["slow"] = etcd("auth/authenticate", name="slow", password=password)["token"]
        self.assertEqual(self.http("slow", "GET", "/access/me").status, 200)
        for path, field in (("/access/login", "user"), ("/v3/auth/authenticate", "name")):
            login = {field: "slow", "password": password}
            statuses = [self.node.request("POST", path, login, identity=None, etcd=field == "name").status
                        for _ in range(10)]
            self.assertIn(429, statuses)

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

    def test_another_users_lease_looks_like_a_missing_one(self):
        for lease in (81, 82):
            self.etcd("alice")("lease/grant", ID=lease, TTL=600)
        self.etcd("alice")("kv/put", key=b"alice/session", lease=82)
        for user in ("bob", "nobody"):
            for lease in (72, 81, 82, 83):
                self.assertEqual(self.http(user, "GET", f"/leases/{lease}").status, 404)
                for keys in (False, True):
                    response = self.etcd(user)("lease/timetolive", ID=lease, keys=keys)
                    del response["header"]
                    self.assertEqual(response, {"ID": str(lease), "TTL": "-1"})
        for user, lease in (("alice", 72), ("alice", 82), ("monitor", 72)):
            self.assertEqual(len(self.http(user, "GET", f"/leases/{lease}").json()["keys"]), 1)
            self.assertEqual(len(self.etcd(user)("lease/timetolive", ID=lease, keys=True)["keys"]), 1)

    def test_any_user_can_hold_a_session(self):
        for user in ("monitor", "nobody"):
            etcd = self.etcd(user)
            lease = etcd("lease/grant", TTL=600)["ID"]
            self.assertEqual(etcd("lease/keepalive", ID=lease)["result"]["TTL"], "600")
            self.assertEqual(etcd("lease/timetolive", ID=lease)["grantedTTL"], "600")
            self.assertEqual(etcd.error("kv/put", key=b"alice/a", lease=lease), DENIED)
            self.assertEqual(etcd.error("lease/revoke", ID=72), DENIED)
            etcd("lease/revoke", ID=lease)
            lease = self.http(user, "POST", "/leases", {"ttl_ms": 600_000}).json()["id"]
            for method in ("PUT", "GET", "DELETE"):
                self.assertEqual(self.http(user, method, f"/leases/{lease}").status, 200)

    def test_the_audit_log_names_a_revoked_lease_and_its_keys(self):
        alice = self.etcd("alice")
        for lease, keys in ((91, 2), (92, 2), (93, 120)):
            alice("lease/grant", ID=lease, TTL=600)
            alice("kv/txn", success=[{"request_put": {"key": b"alice/%d/%03d" % (lease, i), "lease": lease}}
                                     for i in range(keys)])
        alice("lease/revoke", ID=91)
        self.http("alice", "DELETE", "/leases/92")
        self.http("alice", "POST", "/command?service=1", encode({6: {1: 93}}))
        lines = map(json.loads, (self.node.directory / "audit.log").read_text().splitlines())
        named = {line["action"]: [item["key"] for item in line.get("keys", []) if "key" in item]
                 for line in lines if line["outcome"] == "ok"}
        self.assertEqual(named["etcd /etcdserverpb.Lease/LeaseRevoke lease 91"],
                         ["alice/91/000", "alice/91/001"])
        self.assertEqual(named["DELETE /leases/92 lease 92"], ["alice/92/000", "alice/92/001"])
        self.assertEqual(len(named["POST /command lease 93 with more than 100 keys"]), 100)


class BelowLevel6Test(unittest.TestCase):
    def test_the_receiving_node_guards_a_lease_without_an_owner(self):
        cluster = self.enterContext(ArchivedCluster(BUILD, "9d0d5fa/raft-stopped"))
        cluster.open()

        def send(token, method, path, body=None, status=200):
            headers = {"Authorization": "Bearer " + token} if token else {}
            response = cluster.request("n1", path + "?timeout_ms=60000", method, body and json.dumps(body),
                                       headers)
            self.assertEqual(response[0], status, response)
            return response[1]

        def attach(key):
            return "POST", "/txn", {"success": [{"put": {"key": key, "value": "1", "lease": 5077}}]}

        self.assertEqual(cluster.request("n1", "/cluster")[1]["level"], 5)
        send(None, "PUT", "/access/mode", {"mode": "open"})
        send(None, "POST", "/leases", {"id": 5077, "ttl_ms": 600_000})
        send(None, *attach("erin/leader"))
        tokens = {}
        for name in ("erin", "frank"):
            send(None, "PUT", "/access/roles/" + name, {"grants": [{"verbs": ["write"], "prefix": name}]})
            send(None, "PUT", "/access/users/" + name, {"roles": [name]})
            tokens[name] = send(None, "POST", "/access/tokens", {"user": name})["token"]
        send(None, "PUT", "/access/mode", {"mode": "users"})
        send(tokens["frank"], *attach("frank/x"), status=403)
        send(tokens["erin"], *attach("erin/member"))
