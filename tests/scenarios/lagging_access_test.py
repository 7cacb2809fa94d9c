# SPDX-License-Identifier: BSD-3-Clause
"""A node that lacks the cluster's users does not tell their clients that their credentials are wrong."""
import base64
import unittest

from cluster import Cluster, wait_until
from etcd_json import Gateway

UNAVAILABLE = 14


class LaggingAccess(unittest.TestCase):
    def test_a_node_with_a_new_disk_sends_users_elsewhere(self):
        cluster = self.enterContext(Cluster(etcd=True))
        first, _, replaced = cluster.start()
        alice = {"roles": ["admin"], "password": "her password"}
        first.ok("PUT", "/access/users/alice?timeout_ms=60000", alice)
        token = first.ok("POST", "/access/tokens?timeout_ms=60000", {"user": "alice"}).json()["token"]
        credentials = ["Bearer " + token, "Basic " + base64.b64encode(b"alice:her password").decode()]

        def status(authorization):
            headers = {"Authorization": authorization}
            return replaced.request("PUT", "/kv/a", "1", headers, identity=None).status

        replaced.wipe().start()
        wait_until("the port", lambda: replaced.request("GET", "/livez").status == 200)
        self.assertEqual([status(one) for one in credentials], [503, 503])
        with Gateway(replaced, None, token) as etcd:
            self.assertEqual(etcd.error("kv/put", key=b"a")[0], UNAVAILABLE)

        self.assertEqual(cluster.cli("member", "replace", "n3", "--wait=60s").returncode, 0)
        for one in credentials:
            wait_until("the write", lambda: status(one) == 200)
        wait_until("the rejection", lambda: status("Bearer qt_1_wrong") == 401)
