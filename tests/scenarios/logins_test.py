# SPDX-License-Identifier: BSD-3-Clause
"""Logins on the etcd port: any bytes as a password, many logins of one user, and floods of wrong ones."""
import json
import unittest

from cluster import Cluster, wait_until
from etcd_json import Gateway
from grpc_client import Channel, GrpcError

AUTHENTICATE = "/etcdserverpb.Auth/Authenticate"
PASSWORD = b"\xff\xfe\x00 not text"
LOGINS_MAX = 4096


class LoginsTest(unittest.TestCase):
    def test_logins(self):
        with Cluster(2, etcd=True) as cluster:
            self.n1, self.n2 = cluster.start()
            self.admin = cluster.enter_context(Gateway(self.n1))
            self.channel = cluster.enter_context(Channel(self.n1, None))
            with Channel(self.n1) as channel:
                channel.call("/etcdserverpb.Auth/UserAdd", {1: b"app", 2: PASSWORD})
            self.check_flood()
            self.check_grant_from_first_key()
            self.check_token_in_use_outlasts_other_logins()

    def log_in(self, name=b"app", password=PASSWORD):
        return self.channel.call(AUTHENTICATE, {1: name, 2: password}).bytes(2).decode()

    def check_flood(self):
        """The user has never logged in, and shares the flood's address."""
        codes = set()
        for number in range(40):
            with self.assertRaises(GrpcError) as refused:
                self.log_in(b"nobody%d" % number)
            codes.add(refused.exception.code)
        self.assertEqual(codes, {3, 8})
        self.token = self.log_in()
        self.assertRaises(GrpcError, self.log_in, password=PASSWORD.replace(b"\xff", b"\xfd"))

    def check_grant_from_first_key(self):
        keys = {"key": b"\0", "range_end": b"m"}
        self.admin("auth/role/add", name="low keys")
        self.admin("auth/user/grant", user="app", role="low keys")
        self.admin("auth/role/grant", name="low keys", perm=keys)
        with Gateway(self.n1, None, self.token) as app:
            app("kv/range", **keys)
            self.admin("auth/role/revoke", role="low keys", **keys)
            self.assertEqual(app.error("kv/range", key=b"a")[0], 7)
        lines = map(json.loads, (self.n1.directory / "audit.log").read_text().splitlines())
        granted = next(line for line in lines if 'RoleGrantPermission "low keys"' in line["action"])
        key, = granted["keys"]
        self.assertEqual((key["verb"], key["from"], key["to"]), ("read", "", "m"))

    def is_known(self, token):
        return self.n2.request("GET", "/access/me", headers={"Authorization": f"Bearer {token}"},
                               identity=None).status == 200

    def log_in_often(self, count):
        for _ in range(count // 100):
            streams = [self.channel.open(AUTHENTICATE) for _ in range(100)]
            for stream in streams:
                stream.send({1: b"app", 2: PASSWORD}, last=True)
            for stream in streams:
                self.assertTrue(stream.receive().bytes(2))

    def check_token_in_use_outlasts_other_logins(self):
        unused = self.log_in()
        self.log_in_often(LOGINS_MAX // 2 + 100)
        revision = self.admin("auth/status")["authRevision"]
        wait_until("a renewal", lambda: self.is_known(self.token)
                   and self.admin("auth/status")["authRevision"] != revision)
        self.log_in_often(LOGINS_MAX // 2 + 100)
        # The logins went to n1, so n2 may not have applied the last ones yet.
        wait_until("the unused token to be dropped", lambda: not self.is_known(unused))
        self.assertTrue(self.is_known(self.token))
