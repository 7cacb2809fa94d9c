# SPDX-License-Identifier: BSD-3-Clause
"""Settings that start etcd start Quorate, and protect as much."""
import contextlib
import http.client
import re
import socket
import ssl
import unittest

from cluster import TIMEOUT_SECONDS, wait_until
from etcd_mode import EtcdCluster, as_arguments, needs_etcdctl, quorate_only
from etcd_mode_start_test import plain_status

NO_CLIENT_CHECKS = ("--client-cert-auth=false", "--trusted-ca-file=")
NO_PEER_CHECKS = ("--peer-client-cert-auth=false", "--peer-trusted-ca-file=")
NO_CERTIFICATES = ("--cert-file=", "--key-file=", "--peer-cert-file=", "--peer-key-file=", *NO_CLIENT_CHECKS,
                   *NO_PEER_CHECKS)
UNUSUAL_FILE = """
version: 3
x-files: &files {{cert-file: certs/n1.pem, key-file: certs/n1.key, trusted-ca-file: absent.pem}}
x-trust: &trust {{trusted-ca-file: certs/ca.pem, client-cert-auth: yes}}
x-owners: [{{team: storage}}]
<<: {{name: overridden, data-dir: {node.directory}}}
name: büro 1
initial-cluster: büro 1={peer_url}
initial-advertise-peer-urls: {peer_url}
listen-peer-urls: {peer_url}
listen-client-urls: {node.url}
advertise-client-urls: {node.url}
client-transport-security:
  <<: [*trust, *files]
  auto-tls: on
  Allowed-CN: [root]
  client-cert-auht: true
peer-transport-security:
  <<: [{{trusted-ca-file: certs/ca.pem}}, *files]
trusted-ca-file: absent.pem
host-whitelist: db.example.test
wal-dir: {node.directory}-wal
enable-v2: true
listen-metrics-urls: http://{node.metrics_address}
auth-token-ttl: 0
bcrypt-cost: 0
quota-backend-bytes: 0x8000_0000
auto-compaction-mode: revision
auto-compaction-retention: 5m
"""


def wait_for_probe(node):
    def is_ready():
        assert node.process.poll() is None, node.log()
        return plain_status(node.metrics_address, "GET", "/readyz") == 200
    wait_until(f"{node.name} to be ready", is_ready)


def status_with_own_certificate(node):
    context = ssl.create_default_context(cafile=node.directory / "fixtures/client/cert.pem")
    connection = http.client.HTTPSConnection(node.etcd_address, timeout=TIMEOUT_SECONDS, context=context)
    with contextlib.closing(connection):
        connection.request("GET", "/health")
        return connection.getresponse().status


@needs_etcdctl
class Settings(unittest.TestCase):
    def assert_shut_out(self, node, identity):
        with self.assertRaises((OSError, http.client.HTTPException)):
            node.request("GET", "/version", identity=identity, etcd=True)

    def test_auto_tls_forms_a_cluster_and_keeps_its_certificates(self):
        options = (*NO_CERTIFICATES, "--auto-tls", "--peer-auto-tls")
        with EtcdCluster(2) as cluster:
            for node in cluster.nodes:
                node.start(*options)
            wait_for_probe(node)
            self.assertEqual(status_with_own_certificate(node), 200)
            peer_files = node.directory / "fixtures/peer"
            self.assertEqual((peer_files / "key.pem").stat().st_mode & 0o077, 0)
            created = (peer_files / "cert.pem").read_text()
            node.kill()
            wait_for_probe(node.start(*options))
            self.assertEqual(ssl.get_server_certificate(("127.0.0.1", node.peer_port)), created)

    def test_a_file_with_merged_unknown_and_ineffective_keys(self):
        with EtcdCluster(1) as cluster:
            node, = cluster.nodes
            text = UNUSUAL_FILE.format(node=node, peer_url=f"http://127.0.0.1:{node.peer_port}")
            (cluster.path / "etcd.yml").write_text(text, "utf-8")
            cluster.issue("guest", "/CN=guest")
            wait_for_probe(node.launch("--config-file=etcd.yml"))
            wait_until("the name", lambda: node.json("member", "list")["members"][0].get("name") == "büro 1")
            self.assert_shut_out(node, None)
            self.assert_shut_out(node, "guest")
            node.wait_for_log("rejected connection on client endpoint")
            node.wait_for_log("client certificate authentication failed")
            if not cluster.is_etcd:
                for warning in ("did you mean client-cert-auth", "--enable-v2", "--auto-tls has no effect",
                                "peers need no certificate", "nothing is compacted"):
                    self.assertIn(warning, node.log())

    def test_one_client_port_for_both_schemes_and_several_peer_urls(self):
        with EtcdCluster(2) as cluster:
            for node in cluster.nodes:
                node.start(f"--listen-client-urls=http://{node.etcd_address},{node.url}", "-vv",
                           f"--listen-peer-urls=https://127.0.0.2:{node.peer_port},{node.peer_url}")
            node.wait_until_ready().etcdctl("put", "city", "Lisbon")
            self.assertEqual(plain_status(node.etcd_address, "GET", "/health"), 200)
            self.assert_shut_out(node, None)
            socket.create_connection(("127.0.0.2", node.peer_port)).close()

    def test_a_single_member_needs_no_fixed_ports(self):
        for peer_url in ("http://127.0.0.1:0", "unix://peer:1"):
            with self.subTest(peer_url), EtcdCluster(1) as cluster:
                node, = cluster.nodes
                options = as_arguments({
                    "listen-peer-urls": peer_url, "initial-advertise-peer-urls": peer_url,
                    "initial-cluster": f"{node.name}={peer_url}", "listen-client-urls": "http://127.0.0.1:0",
                    "advertise-client-urls": "http://127.0.0.1:0"})
                options = [*options, *NO_CLIENT_CHECKS, *NO_PEER_CHECKS]
                wait_for_probe(node.start(*options))
                served = wait_until("the port", lambda: re.search(
                    r"(?:serving client traffic|serves the etcd API).*(127\.0\.0\.1:[1-9]\d+)", node.log()))
                self.assertEqual(plain_status(served[1], "GET", "/health"), 200)
                # A member that has data asks no discovery service.
                wait_for_probe(node.stop().start(*options, "--initial-cluster=",
                                                 f"--discovery=http://{node.address}"))

    @quorate_only
    def test_a_flag_that_asks_for_authentication_is_enforced_or_stops_the_start(self):
        with EtcdCluster(1) as cluster:
            node, = cluster.nodes
            plain_peer = f"http://127.0.0.1:{node.peer_port}"
            for options, cause in (
                (["--trusted-ca-file="], "without --trusted-ca-file"),
                (["--peer-trusted-ca-file="], "without --peer-trusted-ca-file"),
                (["--cert-file=", "--key-file=", "--auto-tls"], "with --auto-tls"),
                (["--peer-cert-file=", "--peer-key-file=", "--peer-auto-tls"], "with --peer-auto-tls"),
                ([f"--listen-client-urls=http://{node.etcd_address}"], "on an http client URL"),
                ([f"--listen-peer-urls={plain_peer}"], "on an http peer URL"),
            ):
                with self.subTest(cause):
                    self.assertIn("cannot be enforced " + cause, node.refusal(*options))

    @quorate_only
    def test_flags_of_etcd_3_4_and_3_6_are_accepted(self):
        with EtcdCluster(0) as cluster:
            result = cluster.run(cluster.program, "--next-cluster-version-compatible", "--discovery-user=u",
                                 "--discovery-insecure-transport", "--max-txn-ops=0", "--print-config")
            self.assertIn("max-txn-ops: 128", result.stdout, result.stderr)

    @quorate_only
    def test_a_file_is_refused_if_it_is_malformed_or_would_protect_less(self):
        with EtcdCluster(0) as cluster:
            for text, error in {
                "a: &a {<<: *a}": "refers to itself", "<<: tls": "needs a map", "name: {a: b}": "not a map",
                "client-transport-security: [client-cert-auth: true]": "needs indented lines",
                "PeerTLSInfo: {AllowedCN: member}": "is not supported",
                "listen-client-urls: http://127.0.0.1:65536": "is not a URL",
            }.items():
                with self.subTest(text):
                    (cluster.path / "etcd.yml").write_text(text)
                    result = cluster.run(cluster.program, "--print-config", "--config-file=etcd.yml")
                    self.assertIn(error, result.stderr)
