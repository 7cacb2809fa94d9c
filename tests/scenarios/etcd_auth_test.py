# SPDX-License-Identifier: BSD-3-Clause
"""etcd's Auth service, and the users, rate limits and audit log that it shares with the HTTP port."""
import json
import unittest

from cluster import Cluster, wait_until
from etcd_json import Gateway, encoded
from grpc_client import Channel

DENIED = (7, "permission denied")
INVALID_TOKEN = (16, "invalid auth token")


class AuthTest(unittest.TestCase):
    def test_users_from_open_access_to_revocation(self):
        settings = 'access = "open"\naudit { writes = true }'
        with Cluster(etcd=True, settings=settings) as self.cluster:
            self.n1, self.n2, _ = self.cluster.start()
            self.anonymous = self.connect(self.n1)
            self.check_enabling()
            self.check_permissions()
            self.check_what_the_ports_share()
            self.check_revocation()

    def connect(self, node, token=None, identity=None):
        return self.enterContext(Gateway(node, identity, token))

    def log_in(self, name, password):
        """Returns a connection to another node than the one that issued the token."""
        self.token = self.anonymous("auth/authenticate", name=name, password=password)["token"]
        return self.connect(self.n2, self.token)

    def check_enabling(self):
        etcd = self.anonymous
        self.assertEqual(etcd.error("auth/authenticate", name="root", password="x"),
                         (9, "authentication is not enabled"))
        self.assertEqual(etcd.error("auth/enable"), (9, "root user does not exist"))
        self.assertIn("8 to 1024 bytes", etcd.error("auth/user/add", name="root", password="short")[1])
        etcd("auth/user/add", name="root", password="root-password")
        self.assertEqual(etcd.error("auth/enable"), (9, "root user does not have root role"))
        etcd("auth/role/add", name="root")
        etcd("auth/user/grant", user="root", role="root")
        etcd("auth/enable")
        self.assertEqual(etcd.error("kv/range", key=b"a"), (3, "user name is empty"))
        self.assertEqual(etcd.error("auth/authenticate", name="root", password="wrong-password"),
                         (3, "authentication failed, invalid user ID or password"))
        self.assertEqual(self.connect(self.n1, "junk").error("kv/range", key=b"a"), INVALID_TOKEN)
        self.root = self.log_in("root", "root-password")
        self.root("kv/put", key=b"a")
        self.assertTrue(self.root("auth/status")["enabled"])
        self.assertEqual(self.root("auth/user/get", name="root")["roles"], ["root"])
        self.assertEqual(self.root.error("auth/user/delete", name="root"), (3, "invalid auth management"))

    def check_permissions(self):
        root = self.root
        root("auth/user/add", name="clerk", password="clerk-password")
        root("auth/role/add", name="shop")
        for path, request, expected in [
                ("auth/user/add", {"name": "clerk", "password": "any-password"}, "user name already exists"),
                ("auth/role/add", {"name": "shop"}, "role name already exists"),
                ("auth/user/grant", {"user": "ghost", "role": "shop"}, "user name not found"),
                ("auth/user/grant", {"user": "clerk", "role": "ghost"}, "role name not found"),
                ("auth/user/revoke", {"name": "clerk", "role": "shop"}, "role is not granted to the user"),
                ("auth/role/revoke", {"role": "shop", "key": b"a"}, "permission is not granted to the role")]:
            self.assertEqual(root.error(path, **request), (9, expected))
        self.assertIn("built in", root.error("auth/user/grant", user="clerk", role="writer")[1])
        root("auth/user/grant", user="clerk", role="shop")
        permissions = [{"key": b"price"}, {"permType": "READWRITE", "key": b"shop/", "range_end": b"shop0"},
                       {"permType": "WRITE", "key": b"z", "range_end": b"\0"}]
        # Concurrent grants to one role must not overwrite each other.
        admins = [self.connect(node, identity="admin") for node in self.cluster.nodes]
        for admin, permission in zip(admins, permissions):
            admin.send("auth/role/grant", name="shop", perm=permission)
        for admin in admins:
            admin.receive()

        self.clerk = clerk = self.log_in("clerk", "clerk-password")
        self.assertEqual(clerk("auth/role/get", role="shop")["perm"], json.loads(encoded(permissions)))
        lease = clerk("lease/grant", TTL=600)["ID"]
        clerk("kv/put", key=b"shop/a", value=b"1", lease=lease)
        self.assertEqual(clerk("lease/timetolive", ID=lease)["grantedTTL"], "600")
        clerk("lock/lock", name=b"shop/lock", lease=lease)
        clerk("cluster/member/list")
        hidden_write = {"failure": [{"request_put": {"key": b"price"}}]}
        for path, request in [("kv/range", {"key": b"other"}), ("kv/put", {"key": b"price"}),
                              ("kv/txn", hidden_write), ("kv/compaction", {"revision": 2}),
                              ("lock/lock", {"name": b"z"}), ("auth/user/list", {}), ("auth/disable", {}),
                              ("auth/user/get", {"name": "root"}), ("maintenance/hashkv", {}),
                              ("auth/user/grant", {"user": "clerk", "role": "root"}),
                              ("cluster/member/remove", {"ID": 1})]:
            self.assertEqual(clerk.error(path, **request), DENIED, path)
        channel = self.enterContext(Channel(self.n2, None))
        snapshot = channel.open("/etcdserverpb.Maintenance/Snapshot", {"token": self.token})
        self.assertEqual(snapshot.send({}, last=True).status()[0], 7)

    def check_what_the_ports_share(self):
        bearer = {"Authorization": "Bearer " + self.token}
        self.assertEqual(self.n1.ok("GET", "/kv/shop%2Fa", headers=bearer, identity=None).body, b"1")
        log = (self.n2.directory / "audit.log").read_text()
        lines = [(line["principal"], line["action"], line["outcome"])
                 for line in map(json.loads, log.splitlines())]
        for expected in [("user/clerk", "etcd /etcdserverpb.KV/Put", "ok"),
                         ("user/clerk", "etcd /etcdserverpb.KV/Range", "forbidden"),
                         ("user/root", "etcd /etcdserverpb.Auth/UserAdd clerk", "ok")]:
            self.assertIn(expected, lines)
        self.assertNotIn("clerk-password", log)

        self.n2.ok("PUT", "/access/users/clerk", {"requests_per_second": 1})
        wait_until("the rate limit",
                   lambda: self.clerk.error("kv/put", key=b"price") == (8, "too many requests"))
        self.n2.ok("PUT", "/access/users/clerk", {"requests_per_second": 0})

    def check_revocation(self):
        self.root("auth/role/revoke", role="shop", key=b"shop/", range_end=b"shop0")
        self.assertEqual(self.clerk.error("kv/range", key=b"shop/a"), DENIED)
        self.clerk("kv/range", key=b"price")
        self.root("auth/user/changepw", name="clerk", password="other-password")
        self.assertEqual(self.clerk.error("kv/range", key=b"price"), INVALID_TOKEN)
        self.root("auth/disable")
        self.assertEqual(self.clerk.pairs(b"shop/a"), [(b"shop/a", b"1")])
