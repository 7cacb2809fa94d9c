# SPDX-License-Identifier: BSD-3-Clause
"""A node enforces the security that its settings ask for, and starts no empty cluster by accident."""
import json
import unittest

from cluster import BUILD, TIMEOUT_SECONDS, Cluster, wait_until
from cli_support import quorate

PROGRAM = BUILD / "runtime/node_runtime"


class SecureStart(unittest.TestCase):
    def refusal(self, node, *options):
        self.assertEqual(node.start(*options).process.wait(TIMEOUT_SECONDS), 2)
        return node.log()

    def test_tls_that_is_added_later_admits_nobody_without_credentials(self):
        with Cluster(1, tls=False, etcd=True) as cluster:
            [node] = cluster.start()
            node.ok("PUT", "/kv/a", "1")
            node.stop()
            cluster.tls = True
            cluster.run_cert("init", "demo", "n1")
            self.assertIn('cluster.access = "users"', self.refusal(node))
            cluster.settings = 'access = "users"'
            node.start().wait_until_ready()
            for method, path in ("GET", "/kv/a"), ("PUT", "/kv/a"), ("GET", "/snapshot"):
                self.assertEqual(node.request(method, path, identity=None).status, 401)
            through_etcd = node.request("POST", "/v3/kv/range", {"key": "YQ=="}, identity=None, etcd=True)
            self.assertEqual(through_etcd.status, 400)
            self.assertEqual(node.ok("GET", "/kv/a").body, b"1")
            wait_until("the mode", lambda: node.ok("GET", "/access/mode").json()["mode"] == "users")
            self.assertEqual(node.request("PUT", "/access/mode", {"mode": "open"}).status, 400)
            wait_until("the advice", lambda: "turning access control on" in node.log())

    def test_a_plain_node_does_not_listen_beyond_loopback(self):
        with Cluster(1, tls=False) as cluster:
            [node] = cluster.nodes
            node.address = f"0.0.0.0:{node.http_port}"
            self.assertIn("without TLS", self.refusal(node))
            self.assertIn("without TLS", self.refusal(node, "--check-config"))

    def test_a_locked_out_administrator_gets_an_audited_token_from_the_data_directory(self):
        with Cluster(1) as cluster:
            [node] = cluster.start()
            cluster.spawn("token", PROGRAM, "--recover-access", f"--data-dir={node.directory}").wait()
            bearer = {"Authorization": "Bearer " + cluster.log("token").strip()}
            node.ok("PUT", "/access/users/second", {"roles": ["admin"]}, bearer, identity=None)
            self.assertIn("recover access", (node.directory / "audit.log").read_text())

    def test_a_directory_without_its_parent_is_not_created(self):
        with Cluster(1, tls=False) as cluster:
            [node] = cluster.nodes
            node.directory = cluster.path / "volume/n1"
            self.assertIn("mount its volume", self.refusal(node))
            self.assertFalse(node.directory.parent.exists())

    def test_automatic_security_makes_certificates_once(self):
        with Cluster(1, tls=False, settings='security = "auto"') as cluster:
            [node] = cluster.nodes
            certs = cluster.path / "n1-certs"
            client = f"--endpoints={node.address}", f"--identity={certs}/admin", "--timeout=60s"
            node.start()
            wait_until("the certificates", (certs / "admin.key").exists)
            wait_until("a write", lambda: quorate(*client, "put", "a", "1").returncode == 0)
            authority = (certs / "ca.pem").read_text()
            node.stop().start()
            wait_until("a read", lambda: quorate(*client, "get", "a").stdout.strip() == b"1")
            self.assertEqual((certs / "ca.pem").read_text(), authority)
            self.assertEqual(json.loads(quorate(*client, "--json", "access", "mode").stdout)["mode"], "users")

    def test_a_second_process_does_not_displace_a_member(self):
        with Cluster(3, tls=False) as cluster:
            first, second, third = cluster.start()
            third.kill()
            twin = cluster.add_node()
            cluster.nodes[1], twin.name = cluster.nodes.pop(), second.name
            twin.start()
            wait_until("the refusal", lambda: "another" in first.log() and "n2" in first.log())
            for number in range(200):
                first.ok("PUT", f"/kv/{number}?timeout_ms=5000", "1")
