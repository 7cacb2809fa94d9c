# SPDX-License-Identifier: BSD-3-Clause
"""Starting members with etcd's flags, variables and file."""
import contextlib
import http.client
import socket
import ssl
import unittest

from cluster import TIMEOUT_SECONDS, wait_until
from etcd_mode import EtcdCluster, needs_etcdctl, quorate_only
from outside_ca import make_certificate


def as_yaml(flags):
    sections = ""
    for section, prefix in (("client", ""), ("peer", "peer-")):
        sections += f"{section}-transport-security:\n"
        for key in ("cert-file", "key-file", "trusted-ca-file", "client-cert-auth"):
            sections += f"  {key}: {flags.pop(prefix + key)}\n"
    return "".join(f"{name}: '{value}'\n" for name, value in flags.items()) + sections


def plain_status(address, method, path):
    with contextlib.closing(http.client.HTTPConnection(address, timeout=TIMEOUT_SECONDS)) as connection:
        connection.request(method, path)
        return connection.getresponse().status


@needs_etcdctl
class Start(unittest.TestCase):
    def assert_shut_out(self, node, identity):
        with self.assertRaises((OSError, http.client.HTTPException)):
            node.request("GET", "/version", identity=identity, etcd=True)

    def test_flags_variables_and_a_file_form_one_cluster(self):
        with EtcdCluster() as cluster:
            first, second, third = cluster.nodes
            first.start("-snapshot-count", "10000")
            second.launch(**{"ETCD_" + name.upper().replace("-", "_"): value
                             for name, value in (second.initial_flags() | second.flags()).items()})
            (cluster.path / "etcd.yml").write_text(as_yaml(third.initial_flags() | third.flags()))
            third.launch("--config-file", "etcd.yml", "--name=overridden")
            make_certificate(cluster.path / "certs", "stranger", "/CN=root")
            for node in cluster.nodes:
                node.wait_until_ready().etcdctl("put", node.name, "1")
                self.assert_shut_out(node, None)
                self.assert_shut_out(node, "stranger")
            expected = {node.name: ([node.peer_url], [node.url]) for node in cluster.nodes}
            wait_until("the member list", lambda: expected == {
                name: (one.get("peerURLs"), one.get("clientURLs")) for name, one in first.members().items()})
            for path in ("/health", "/livez", "/readyz", "/metrics"):
                self.assertEqual(plain_status(first.metrics_address, "GET", path), 200)
            self.assertEqual(plain_status(first.metrics_address, "POST", "/v3/kv/range"), 404)

            for node in cluster.nodes:
                node.kill()
            for node in (first, third):
                node.start(f"--initial-cluster={node.name}={node.peer_url}", "--initial-cluster-token=other")
            self.assertEqual(first.wait_until_ready().json("get", "", "--prefix")["count"], 3)

    def test_an_unknown_flag_is_fatal(self):
        with EtcdCluster(1) as cluster:
            self.assertIn("-client-cert-auht", cluster.nodes[0].refusal("--client-cert-auht"))
            self.assertRegex(cluster.run(cluster.program, "--version").stdout, r"^etcd Version: 3\.5\.\d+\n")

    def test_tls_flags_restrict_clients(self):
        def shake_hands(cipher):
            context = ssl.create_default_context(cafile=cluster.ca)
            context.load_cert_chain(cluster.certificate, cluster.key)
            context.maximum_version = ssl.TLSVersion.TLSv1_2
            context.set_ciphers(f"ECDHE-ECDSA-{cipher}")
            with socket.create_connection(("127.0.0.1", node.etcd_port)) as connection:
                context.wrap_socket(connection, server_hostname="127.0.0.1").close()

        with EtcdCluster(1) as cluster:
            node, = cluster.start("--cipher-suites=TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256")
            shake_hands("AES128-GCM-SHA256")
            self.assertRaises(OSError, shake_hands, "AES256-GCM-SHA384")
            node.stop().start("--tls-min-version=TLS1.3").wait_until_ready()
            self.assertRaises(OSError, shake_hands, "AES128-GCM-SHA256")
            cluster.issue("admin", "/O=clients", "subjectAltName=DNS:app.test")
            node.stop().start("--client-cert-allowed-hostname=app.test").wait_until_ready()
            self.assert_shut_out(node, "root")

    @quorate_only
    def test_a_setting_that_cannot_be_honoured_gets_one_error_and_creates_nothing(self):
        with EtcdCluster(1) as cluster:
            node, = cluster.nodes
            for option, text in {
                "--proxy=on": "--proxy is not supported", "--client-cert-auth=": "needs a value",
                f"--discovery=http://{node.address}": "--discovery is not supported",
                "--listen-peer-urls=127.0.0.1": "is not a URL", "--name=other": "has no member other",
                "--cipher-suites=TLS_NONE": "TLS_NONE", "--peer-crl-file=absent.crl": "absent.crl",
                "--key-file=certs/root.key": "root.key", "--cert-file=": "TLS needs --cert-file",
                "--auto-compaction-retention=-1": "duration", "--quota-backend-bytes=8GB": "whole number",
                "--initial-cluster-state=existing": "needs the other members",
            }.items():
                with self.subTest(option):
                    self.assertIn(text, node.refusal(option).splitlines()[-1])
                    self.assertFalse(node.directory.exists())

    @quorate_only
    def test_the_printed_settings_are_a_config_file(self):
        with EtcdCluster(0) as cluster:
            printed = cluster.run(cluster.program, "--print-config", "--name=flag", ETCD_NAME="variable",
                                  ETCD_QUOTA_BACKEND_BYTES="8.589934592e+09").stdout
            for line in ("name: flag", "data-dir: flag.etcd", "quota-backend-bytes: 8589934592"):
                self.assertIn(line, printed.splitlines())
            for newline in ("\r\n", "\r"):
                (cluster.path / "etcd.yml").write_text("\ufeff# etcd\n" + printed, "utf-8", newline=newline)
                again = cluster.run(cluster.program, "--print-config", "--config-file=etcd.yml")
                self.assertCountEqual(again.stdout.splitlines(), printed.splitlines(), again.stderr)

    @quorate_only
    def test_a_peer_needs_the_token_and_a_certificate_for_its_host(self):
        with EtcdCluster(2) as cluster:
            first, second = cluster.nodes
            second.start("--initial-cluster-token=other")
            cluster.issue("far", "/CN=far", "subjectAltName=IP:192.0.2.1")
            first.start("--peer-client-cert-file=certs/far.pem", "--peer-client-key-file=certs/far.key")
            second.wait_for_log("its certificate is not valid for the host of its peer URL")
            first.stop().start()
            first.wait_for_log("different --initial-cluster-token")
            second.stop().start().wait_until_ready()

    @quorate_only
    def test_the_http_port_keyspaces_and_doctor_work_beside_it(self):
        with EtcdCluster(http=True) as cluster:
            first, second, _ = cluster.start("--quota-backend-bytes=100000")
            first.etcdctl("put", "city", "Lisbon")
            self.assertEqual(second.ok("GET", "/kv/city").body, b"Lisbon")
            with self.assertRaises((OSError, http.client.HTTPException)):
                second.request("GET", "/kv/city", identity=None)
            wait_until("all members to publish their settings", lambda: all(
                member.get("clientURLs") for member in first.members().values()))
            for command in (["keyspace", "create", "orders"], ["--keyspace=orders", "put", "a", "1"]):
                result = cluster.cli("--timeout=60s", *command)
                self.assertEqual(result.returncode, 0, result.stderr)
            first("kv/put", key=b"large", value=bytes(100_000))
            wait_until("the finding", lambda: b"of the quota" in cluster.cli("doctor").stdout)
