# SPDX-License-Identifier: BSD-3-Clause
"""Certificates of other CAs: whom they name, the TLS versions of their clients, and revoked intermediates."""
import contextlib
import http.client
import http.server
import json
import shutil
import socket
import ssl
import subprocess
import sys
import threading
import unittest
from urllib.parse import quote

from cluster import ROOT, TIMEOUT_SECONDS, Cluster
from etcd_json import Gateway
from outside_ca import OutsideCaCluster, make_certificate

sys.path.insert(0, str(ROOT / "samples/python"))
import quorate  # noqa: E402

LOST = (OSError, http.client.HTTPException)
NOBODY = (3, "user name is empty")
NAMES = ["node-master1.example.com", "system:Node a@b", "admin#0", "node/n1", "../ca", "ca.old", "?",
         '<b>"Zoë", 100%</b>', "x" * 255, "é" * 127]


@unittest.skipUnless(shutil.which("openssl"), "needs openssl")
class OutsideCaTest(unittest.TestCase):
    def test_names_and_versions(self):
        with OutsideCaCluster() as self.cluster:
            self.certs = self.cluster.path / "certs"
            self.node, = self.cluster.start()
            self.check_common_names()
            self.check_reserved_identities()
            self.check_names_of_own_certificates()
            self.check_tls_1_2()
            self.cluster.tls_settings = "users-ca-admin = true"
            self.node.stop().start().wait_until_ready()
            with Gateway(self.node, "fake-admin") as etcd:
                etcd("auth/user/list")

    def cli(self, *arguments):
        done = self.cluster.cli("--json", *arguments)
        self.assertEqual(done.returncode, 0, done.stderr)
        return json.loads(done.stdout)

    def check_common_names(self):
        name = "system:Zoë#1.example.com"
        self.cli("user", "add", name, "--role=writer")
        self.cluster.issue("named", f"/CN={name}")
        with Gateway(self.node, "named") as etcd:
            etcd("kv/put", key=b"a")
        token = self.cli("token", "create", name)["token"]
        subjects = {"no-name": "/O=etcd", "two-names": "/CN=admin/CN=b", "fake-admin": "/CN=admin"}
        for file, subject in subjects.items():
            self.cluster.issue(file, subject)
            with Gateway(self.node, file) as etcd, Gateway(self.node, file, token) as with_token:
                self.assertEqual(etcd.error("kv/put", key=b"a"), NOBODY)
                with_token("kv/put", key=b"a")

    def check_reserved_identities(self):
        for identity in ("node/n1", "user/admin", "user/%61dmin"):
            self.cluster.issue("fake", "/CN=fake", f"subjectAltName=URI:spiffe://demo/{identity}")
            for etcd in (False, True):
                self.assertRaises(LOST, self.node.request, "GET", "/livez", identity="fake", etcd=etcd)
        self.assertIn("users-ca-admin", self.node.log() + (self.node.directory / "audit.log").read_text())
        config = self.certs / "fake.conf"
        config.write_text('cacert = "ca.pem"\ncert = "fake.pem"\nkey = "fake.key"\n')
        refused = self.cluster.cli("whoami", QUORATE_CURL_CONF=str(config))
        self.assertIn(b"the server rejects the client certificate", refused.stderr)

    def check_names_of_own_certificates(self):
        for name in NAMES:
            self.cli("role", "add", name, "--verbs=read,write")
            self.cli("user", "add", name, f"--role={name}")
            file = self.cluster.path / self.cli("cert", "user", "demo", name)["certificates"][0]["file"]
            self.assertEqual(file.parent, self.certs)
            me = self.node.ok("GET", "/access/me", identity=file.stem).json()
            self.assertEqual((me["principal"], me["roles"]), ("user/" + name, [name]))
            self.node.ok("PUT", "/kv/a", b"1", {"Idempotency-Key": "k" * 128}, identity=file.stem)
            self.node.ok("DELETE", "/access/users/" + quote(name, safe=""))
        self.assertEqual(self.node.request("PUT", "/access/users/a%0Ab").status, 400)
        self.cli("cert", "renew", NAMES[-1])
        file.unlink()
        self.cli("cert", "revoke", NAMES[-1])

    def handshake(self, port, ciphers):
        context = ssl.create_default_context(cafile=self.certs / "ca.pem")
        context.maximum_version = ssl.TLSVersion.TLSv1_2
        context.set_ciphers(ciphers)
        with socket.create_connection(("127.0.0.1", port), TIMEOUT_SECONDS) as plain:
            with context.wrap_socket(plain, server_hostname="127.0.0.1") as encrypted:
                return encrypted.version()

    def check_tls_1_2(self):
        for ciphers in ("ECDHE+AESGCM", "ECDHE+CHACHA20"):
            self.assertEqual(self.handshake(self.node.etcd_port, ciphers), "TLSv1.2")
        self.assertRaises(OSError, self.handshake, self.node.etcd_port, "ALL:!AESGCM:!CHACHA20")
        for port in (self.node.http_port, self.node.peer_port):
            self.assertRaises(OSError, self.handshake, port, "ECDHE+AESGCM")

    def test_a_user_ca_below_the_clusters_root_names_no_node(self):
        with OutsideCaCluster() as cluster:
            certs = cluster.path / "certs"
            make_certificate(certs, "ca", "/CN=root")
            make_certificate(certs, "users", "/CN=users", "ca")
            for name, identity, ca in (("n1", "node/n1", "ca"), ("admin", "user/admin", "ca"),
                                       ("fake", "node/n2", "users"), ("alice", "user/alice", "users")):
                names = f"subjectAltName=URI:spiffe://demo/{identity},IP:127.0.0.1"
                cluster.issue(name, f"/CN={name}", names, ca=ca)
            append(certs / "fake.pem", certs / "users.pem")
            append(certs / "users.pem", certs / "ca.pem")
            node, = cluster.start()
            node.ok("GET", "/livez", identity="alice")
            self.assertRaises(LOST, node.request, "GET", "/livez", identity="fake")


def append(file, other):
    file.write_text(file.read_text() + other.read_text())


class Recorder(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.server.requests += 1
        self.send_error(400)

    def log_message(self, *_):
        pass


@unittest.skipUnless(shutil.which("openssl"), "needs openssl")
class RevokedIntermediateTest(unittest.TestCase):
    def run_ca(self, name, *arguments):
        (self.folder / f"{name}.index").touch()
        (self.folder / "ca.cnf").write_text(
            f"[ca]\ndefault_ca=c\n[c]\ndatabase={name}.index\ndefault_md=sha256\ndefault_crl_days=9\n")
        return subprocess.check_output(
            ["openssl", "ca", "-config", "ca.cnf", "-cert", f"{name}.pem", "-keyfile", f"{name}.key",
             *arguments], cwd=self.folder, stderr=subprocess.DEVNULL)

    def reached_by(self, cluster, server, ca):
        """Returns whether the CLI and the Python client send a request."""
        lists = self.run_ca("root", "-gencrl") + self.run_ca("middle", "-gencrl")
        (self.folder / "crl.pem").write_bytes(lists)
        config = self.folder / "curl.conf"
        config.write_text(f'cacert = "{ca}.pem"\ncrlfile = "crl.pem"\noauth2-bearer = "qt_secret"\n')
        endpoint = f"https://127.0.0.1:{server.server_port}"
        server.requests = 0
        cluster.cli("-K", config, f"--endpoints={endpoint}", "get", "a")
        by_cli, server.requests = server.requests, 0
        with contextlib.suppress(quorate.Refused, quorate.Unreachable):
            quorate.Cluster(endpoint, config=str(config), patience=TIMEOUT_SECONDS).get("a")
        return by_cli > 0, server.requests > 0

    def test_no_client_talks_to_a_server_below_it(self):
        with http.server.HTTPServer(("127.0.0.1", 0), Recorder) as server, Cluster(0, tls=False) as cluster:
            self.folder = cluster.path
            make_certificate(self.folder, "root", "/CN=root")
            make_certificate(self.folder, "middle", "/CN=middle", "root")
            make_certificate(self.folder, "server", "/CN=server", "middle", "subjectAltName=IP:127.0.0.1")
            append(self.folder / "server.pem", self.folder / "middle.pem")
            shutil.copy(self.folder / "middle.pem", self.folder / "both.pem")
            append(self.folder / "both.pem", self.folder / "root.pem")
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(self.folder / "server.pem", self.folder / "server.key")
            server.socket = context.wrap_socket(server.socket, server_side=True)
            threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
            cluster.callback(server.shutdown)
            for ca, expected in (("root", (True, True)), ("both", (True, True)), ("middle", (True, False))):
                self.assertEqual(self.reached_by(cluster, server, ca), expected, ca)
            self.run_ca("root", "-revoke", "middle.pem")
            for ca in ("root", "both", "middle"):
                self.assertEqual(self.reached_by(cluster, server, ca), (False, False), ca)
