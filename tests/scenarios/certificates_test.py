# SPDX-License-Identifier: BSD-3-Clause
"""Revocation, expiry and validation of certificates, from `quorate cert` and from a foreign PKI."""
import contextlib
import http.client
import re
import shutil
import signal
import ssl
import subprocess
import time
import unittest

from cluster import TIMEOUT_SECONDS, Cluster, wait_until

DAY = 86400
OPENSSL_CONFIG = """[ca]
default_ca = own
[own]
database = index
new_certs_dir = .
rand_serial = yes
unique_subject = no
default_md = sha256
default_crl_days = 30
policy = names
[names]
commonName = supplied
"""


class ClusterWithCrl(Cluster):
    def config(self):
        return super().config().replace("tls { ", 'tls { crl = "certs/crl.pem", ')


class Pki:
    """Issues certificates with the openssl command, in place of those of `quorate cert init`."""

    def __init__(self, cluster):
        self.folder = cluster.path / "certs"
        (self.folder / "config").write_text(OPENSSL_CONFIG)
        (self.folder / "index").touch()

    def openssl(self, *arguments):
        subprocess.run(["openssl", *arguments], cwd=self.folder, check=True, capture_output=True)

    def ca(self, issuer, *arguments):
        self.openssl("ca", "-batch", "-config", "config", "-keyfile", f"{issuer}.key", *arguments)

    def issue(self, name, issuer, extensions, seconds=365 * DAY, curve="P-256", new_key=True):
        key = ["-newkey", "ec", "-pkeyopt", f"ec_paramgen_curve:{curve}", "-keyout"] if new_key else ["-key"]
        self.openssl("req", "-new", "-nodes", *key, f"{name}.key", "-subj", f"/CN={name}", "-out", "request")
        (self.folder / "extensions").write_text(extensions)
        start, end = (time.strftime("%y%m%d%H%M%SZ", time.gmtime(time.time() + s)) for s in (-DAY, seconds))
        signer = ["-selfsign"] if issuer == name else ["-cert", f"{issuer}.pem"]
        self.ca(issuer, *signer, "-notext", "-in", "request", "-out", f"{name}.pem", "-extfile", "extensions",
                "-startdate", start, "-enddate", end)

    def authority(self, name, issuer, **options):
        self.issue(name, issuer, "basicConstraints=critical,CA:TRUE\nkeyUsage=keyCertSign,cRLSign", **options)

    def leaf(self, identity, issuer, usage="serverAuth,clientAuth", **options):
        name = identity.split("/")[1]
        extensions = f"subjectAltName=URI:spiffe://demo/{identity},IP:127.0.0.1\nextendedKeyUsage={usage}"
        self.issue(name, issuer, extensions, **options)
        if issuer != "ca":
            self.append(name, self.read(issuer))

    def read(self, name):
        return (self.folder / f"{name}.pem").read_text()

    def append(self, name, text):
        (self.folder / f"{name}.pem").write_text(self.read(name) + text)

    def write_crl(self, *revoked):
        for name in revoked:
            self.ca("ca", "-cert", "ca.pem", "-revoke", f"{name}.pem")
        self.ca("ca", "-cert", "ca.pem", "-gencrl", "-out", "crl.pem")


def accepted(node, identity):
    try:
        node.request("GET", "/livez", identity=identity)
        return True
    except (OSError, http.client.HTTPException):
        return False


def reload_until(node, goal, reached):
    node.process.send_signal(signal.SIGHUP)
    wait_until(goal, reached)


def expiry_days(node):
    series = re.findall(r'^quorate_tls_certificate_expiry\w+\{certificate="(.*)"\} (.*)$',
                        node.ok("GET", "/metrics").body.decode(), re.MULTILINE)
    return {label: round((float(end) - time.time()) / DAY) for label, end in series}


def probe(node):
    """Requests /readyz without verifying the certificate, as Kubernetes does."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    with contextlib.closing(http.client.HTTPSConnection(node.address, context=context)) as connection:
        connection.request("GET", "/readyz")
        response = connection.getresponse()
        return response.status, response.read().decode()


class CertificatesTest(unittest.TestCase):
    def test_revocation_covers_earlier_certificates_across_a_ca_rotation(self):
        with ClusterWithCrl(size=1) as cluster:
            certs = cluster.path / "certs"

            def keep(name, copy):
                for suffix in "pem", "key":
                    shutil.copy(certs / f"{name}.{suffix}", certs / f"{copy}.{suffix}")

            (certs / "kept").mkdir()
            cluster.run_cert("user", "demo", "alice", "bob", "carol")
            # Earlier releases kept no record, and a crash may truncate it.
            (certs / "ca.issued").write_text("-----BEGIN CERTIFICATE-----\nMIIB")
            for copy, rotate in ("kept/a1", False), ("kept/a2", True), ("kept/a3", False):
                keep("alice", copy)
                if rotate:
                    cluster.run_cert("authority")
                cluster.run_cert("renew", "alice")
            cluster.run_cert("renew", "n1", "admin", "bob")
            keep("bob", "kept/bob")
            (certs / "bob.pem").unlink()
            [node] = cluster.start()
            revoked = ["kept/a1", "kept/a2", "kept/a3", "kept/bob", "carol"]
            self.assertTrue(all(accepted(node, name) for name in revoked))

            cluster.run_cert("revoke", "certs/kept/a3.pem", "bob", "carol")
            reload_until(node, "the revocation", lambda: not accepted(node, "carol"))
            self.assertEqual([name for name in revoked if accepted(node, name)], [])
            self.assertTrue(accepted(node, "alice"))
            cluster.run_cert("authority", "--forget-old")

            for method in "GET", "DELETE", "OPTIONS":
                with contextlib.closing(http.client.HTTPConnection(node.address)) as plain:
                    plain.request(method, "/kv/k")
                    self.assertIn(b"tls_required", plain.getresponse().read())

    def test_the_whole_chain_is_checked_and_monitored(self):
        with ClusterWithCrl(size=1) as cluster:
            pki = Pki(cluster)
            pki.authority("ca", "ca", seconds=20 * DAY)
            pki.authority("servers", "ca", seconds=5 * DAY)
            pki.authority("people", "ca")
            pki.leaf("node/n1", "servers")
            pki.leaf("user/admin", "ca")
            pki.leaf("user/alice", "people")
            pki.write_crl()
            [node] = cluster.start()
            self.assertEqual(expiry_days(node), {"node": 365, "intermediate": 5, "ca": 20})
            self.assertRegex(node.log(), 'intermediate CA certificate "servers" expires in 1(19|20) hours')
            self.assertIn('the CA certificate "ca" expires in', node.log())

            self.assertTrue(accepted(node, "alice"))
            pki.write_crl("people")
            reload_until(node, "the intermediate's revocation", lambda: not accepted(node, "alice"))

            # The same CA with a later date takes over when the first one expires.
            short = pki.read("ca")
            pki.authority("ca", "ca", seconds=100 * DAY, new_key=False)
            (pki.folder / "ca.pem").write_text(short + pki.read("ca"))
            reload_until(node, "the longer chain", lambda: expiry_days(node)["ca"] == 100)

            pki.leaf("node/n1", "servers", usage="serverAuth")
            reload_until(node, "the refusal", lambda: "n1.pem does not allow clientAuth" in node.log())

            # A busy machine may miss the seconds in which the chain is valid.
            for seconds in 3, 10, 60:
                pki.authority("servers", "ca", seconds=seconds)
                pki.leaf("node/n1", "servers")
                reload_until(node, "the reload",
                             lambda: probe(node)[0] == 503 or node.log().count("which expired on") > 0)
                if probe(node)[0] == 503:
                    break
                (cluster.path / "n1.log").write_text("")
            self.assertIn(r'The intermediate CA certificate \"servers\" has expired', probe(node)[1])
            reload_until(node, "the warning", lambda: '"servers" has expired' in node.log())
            pki.leaf("node/n1", "ca")
            reload_until(node, "readiness", lambda: probe(node)[0] == 200)

    def test_an_unusable_certificate_stops_the_start_with_the_reason(self):
        with Cluster(size=1) as cluster:
            pki = Pki(cluster)
            [node] = cluster.nodes

            def expect_refusal(reason):
                self.assertGreater(node.start().process.wait(TIMEOUT_SECONDS), 0)
                self.assertIn(reason, node.log().splitlines()[-1])

            pki.authority("ca", "ca")
            pki.leaf("node/n1", "ca", usage="clientAuth")
            expect_refusal("n1.pem does not allow serverAuth")
            pki.leaf("node/n1", "ca", curve="secp256k1")
            expect_refusal("n1.pem cannot be used with TLS 1.3")
            pki.authority("old", "ca", seconds=-3600)
            pki.leaf("node/n1", "old")
            expect_refusal('depends on the CA "old", which expired on')
            pki.authority("root", "root")
            pki.authority("ca", "root")
            pki.leaf("node/n1", "ca")
            expect_refusal('contains the intermediate CA "ca" but not its issuer "root"')
