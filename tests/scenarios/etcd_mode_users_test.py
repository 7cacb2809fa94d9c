# SPDX-License-Identifier: BSD-3-Clause
"""Users, roles, tokens and details of the gateway, as scripts for etcd expect them."""
import base64
import time
import unittest

from cluster import wait_until
from etcd_json import Gateway
from etcd_mode import ALL_KEYS, EtcdCluster, needs_etcdctl
from etcd_mode_limits_test import failure_of, metrics, puts
from grpc_client import Channel

QUICK_HASHES = "--bcrypt-cost=4"


def enable_auth(node):
    node("auth/user/add", name="root", password="root")
    node("auth/user/grant", user="root", role="root")
    node("auth/enable")


class Users(unittest.TestCase):
    def test_a_new_cluster_has_no_users_or_roles(self):
        with EtcdCluster() as cluster:
            node, other, _ = cluster.start(QUICK_HASHES)
            self.assertNotIn("users", node("auth/user/list"))
            self.assertNotIn("roles", node("auth/role/list"))
            node("auth/user/add", name="admin", password="")
            node("auth/role/add", name="root")
            self.assertEqual(other.error("auth/role/add", name="root"), "role name already exists")
            self.assertNotIn("perm", other("auth/role/get", role="root"))
            node("auth/user/grant", user="admin", role="root")
            node("auth/role/delete", role="root")
            self.assertEqual(node.error("auth/role/get", role="root"), "role name not found")
            self.assertNotIn("roles", other("auth/user/get", name="admin"))
            node("auth/user/delete", name="admin")
            self.assertNotIn("users", other.kill().start().wait_until_ready()("auth/user/list"))

    @needs_etcdctl
    def test_a_limited_admin_stays_limited_after_a_restore(self):
        with EtcdCluster(1) as source, EtcdCluster(1) as target:
            old, = source.start(QUICK_HASHES)
            old("auth/user/add", name="admin", password="")
            for role in ("app", "root"):
                old("auth/role/add", name=role)
            old("auth/role/grant", name="app", perm={"key": b"app"})
            old("auth/user/grant", user="admin", role="app")
            node, = target.start_from(old.save())
            self.assertEqual(node("auth/role/list")["roles"], ["app", "root"])
            enable_auth(node)
            target.issue("named", "/CN=admin")
            node.etcdctl("get", "app", identity="named")
            for command in ("put app 1", "role get root"):
                refused = node.try_etcdctl(*command.split(), identity="named")
                self.assertIn("permission denied", refused.stderr)
            self.assertIn("token", node("auth/authenticate", name="admin", password=""))
            with Channel(node, "root") as root:
                root.call("/etcdserverpb.Auth/UserChangePassword", {1: b"admin"})
            self.assertIn("authentication failed", node.error("auth/authenticate", name="admin"))

    def test_a_jwt_ends_although_it_is_used_and_its_watcher_goes_on(self):
        with EtcdCluster(1) as cluster:
            node, = cluster.start(QUICK_HASHES,
                                  "--auth-token=jwt,sign-method=HS256,priv-key=certs/n1.key,ttl=3s")
            enable_auth(node)
            token = node("auth/authenticate", name="root", password="root")["token"]
            began = time.monotonic()
            with Gateway(node, token=token) as gateway, Channel(node, "root") as channel:
                watch = channel.open("/etcdserverpb.Watch/Watch", {"token": token})
                watch.send({1: {1: b"k"}})
                watch.receive()
                wait_until("the token to end",
                           lambda: failure_of(gateway, "kv/range", key=b"k") or time.monotonic() > began + 5)
                for text in (token, token + "0", token.rpartition(".")[0]):
                    gateway.headers["Authorization"] = text
                    self.assertEqual(gateway.error("kv/range", key=b"k")[1], "invalid auth token")
                node("auth/authenticate", name="root", password="root")
                channel.call("/etcdserverpb.KV/Put", {1: b"k"})
                self.assertEqual(len(watch.receive().messages(11)), 1)


class Details(unittest.TestCase):
    def setUp(self):
        self.node, = self.enterContext(EtcdCluster(1)).start()

    def test_options_succeeds_for_any_path(self):
        for path in ("/health", "/", "/v3/kv/put"):
            self.assertEqual(self.node.ok("OPTIONS", path, etcd=True).body, b"")

    def test_base64_may_have_line_breaks(self):
        value = bytes(range(201))
        for end in ("\n", "\r\n"):
            put = {"key": "a2V5" + end, "value": base64.encodebytes(value).decode().replace("\n", end)}
            with Gateway(self.node) as gateway:
                gateway("kv/txn", success=[{"requestPut": put}])
                self.assertEqual(gateway.pairs(b"a", range_end="enp6" + end), [(b"key", value)])

    def test_the_hash_of_no_keys_is_not_zero(self):
        self.assertIn("hash", self.node("maintenance/hashkv"))

    def test_puts_and_deletes_are_counted(self):
        self.node("kv/put", key=b"k")
        self.node("kv/txn", success=[{"request_txn": {"success": puts(3)}},
                                     {"request_delete_range": {"key": b"k"}}])
        self.node("kv/deleterange", **ALL_KEYS)
        found = metrics(self.node)
        self.assertEqual((found["etcd_mvcc_put_total"], found["etcd_mvcc_delete_total"]), (4, 2))
