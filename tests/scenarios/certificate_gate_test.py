# SPDX-License-Identifier: BSD-3-Clause
"""When clients need a certificate, on each client port."""
import contextlib
import http.client
import shutil
import socket
import unittest

from cluster import TIMEOUT_SECONDS, wait_until
from etcd_json import Gateway
from grpc_client import GrpcError
from outside_ca import OutsideCaCluster

LOST = (OSError, http.client.HTTPException)
LOGIN = {"user": "root", "password": "root-password"}


@unittest.skipUnless(shutil.which("openssl"), "needs openssl")
class CertificateGateTest(unittest.TestCase):
    def assert_refused_without_certificate(self, node, token):
        headers = {"Authorization": f"Bearer {token}"}
        for method, path in (("GET", "/kv/a"), ("PUT", "/kv/a"), ("GET", "/cluster"), ("GET", "/access")):
            response = node.request(method, path, headers=headers, identity=None)
            self.assertEqual(response.status, 401, path)
            self.assertIn("requires a client certificate", response.json()["message"])
        self.assertEqual(node.request("POST", "/access/login", LOGIN, identity=None).status, 401)
        for path in ("/livez", "/readyz"):
            node.ok("GET", path, identity=None)
        with Gateway(node, None, token) as etcd:
            self.assertRaises(LOST, etcd, "kv/range", key=b"a")
        with socket.create_connection(("127.0.0.1", node.peer_port), TIMEOUT_SECONDS) as plain:
            with node.cluster.tls_context(None).wrap_socket(plain, server_hostname="127.0.0.1") as peer:
                self.assertRaisesRegex(OSError, "CERTIFICATE_REQUIRED", peer.recv, 1)

    def test_an_open_store_with_users_ca_needs_a_certificate(self):
        with OutsideCaCluster('access = "open"') as cluster:
            cluster.issue("client", "/CN=client")
            cluster.issue("operator", "/CN=operator", "subjectAltName=URI:spiffe://demo/user/operator")
            node = cluster.nodes[0].start()
            wait_until("readiness", lambda: node.request("GET", "/readyz", identity=None).status == 200)
            with Gateway(node, "client") as etcd:
                etcd("kv/put", key=b"a", value=b"secret")
                etcd("auth/user/add", name="root", password=LOGIN["password"])
                etcd("auth/user/grant", user="root", role="root")
                self.assert_refused_without_certificate(node, "none")
                me = node.ok("GET", "/access/me", identity="operator").json()
                self.assertTrue(me["certificate_required"])
                etcd("auth/enable")

            token = node.ok("POST", "/access/login", LOGIN, identity=None).json()["token"]
            with Gateway(node, None, token) as etcd, contextlib.closing(node.connect(None)) as idle:
                idle.request("GET", "/kv/a", headers={"Authorization": f"Bearer {token}"})
                self.assertEqual(idle.getresponse().read(), b"secret")
                etcd("auth/disable")
                self.assertRaises((GrpcError, *LOST), etcd, "kv/range", key=b"a")
                wait_until("the end of an earlier connection", lambda: self.is_closed(idle))
            self.assert_refused_without_certificate(node, token)

    def is_closed(self, connection):
        try:
            connection.request("GET", "/kv/a")
            response = connection.getresponse()
            response.read()
        except LOST:
            return True
        self.assertEqual(response.status, 401)
        return False

    def test_the_setting_requires_a_certificate_beside_a_token(self):
        with OutsideCaCluster('access = "open"', "require-client-certificate = true") as cluster:
            cluster.issue("client", "/CN=client")
            node = cluster.nodes[0].start()
            wait_until("readiness", lambda: node.request("GET", "/readyz", identity=None).status == 200)
            with Gateway(node, "client") as etcd:
                etcd("auth/user/add", name="root", password=LOGIN["password"])
                etcd("auth/user/grant", user="root", role="root")
                etcd("auth/enable")
                token = etcd("auth/authenticate", name="root", password=LOGIN["password"])["token"]
            with Gateway(node, "client", token) as etcd:
                etcd("kv/put", key=b"a")
            self.assert_refused_without_certificate(node, token)
