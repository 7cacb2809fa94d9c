# SPDX-License-Identifier: BSD-3-Clause
"""node_runtime --check-config."""
import functools
import ssl
import subprocess
import time
import unittest

from cluster import BUILD, TIMEOUT_SECONDS, Cluster
from etcd_mode import fingerprint
from wrong_clock_test import ShiftedClock

DAY_SECONDS = 24 * 3600


def check(cluster, *options, change=("", ""), environment=None):
    (cluster.path / "check.conf").write_text(cluster.config().replace(*change))
    command = [BUILD / "runtime/node_runtime", "--check-config", "--config-file=check.conf", *options]
    return subprocess.run(command, cwd=cluster.path, capture_output=True, text=True, env=environment,
                          timeout=TIMEOUT_SECONDS)


def check_etcd(cluster, *flags):
    command = [BUILD / "runtime/node_runtime", "etcd", "--check-config", "--data-dir=new", *flags]
    return subprocess.run(command, cwd=cluster.path, capture_output=True, text=True, timeout=TIMEOUT_SECONDS)


class CheckConfig(unittest.TestCase):
    def assert_valid(self, result, ending):
        self.assertEqual((result.returncode, result.stderr), (0, ""))
        self.assertRegex(result.stdout, f"^the configuration is valid.*{ending}\n$")

    def assert_fault(self, result, pattern):
        self.assertEqual((result.returncode, result.stdout), (2, ""))
        self.assertRegex(result.stderr, f"^[^\n]*{pattern}[^\n]*\n$")

    def test_it_runs_beside_the_node_and_writes_nothing(self):
        with Cluster(1) as cluster:
            [node] = cluster.start()
            node.freeze()
            before = fingerprint(node.directory)
            for directory in node.directory, "new":
                result = check(cluster, "--node=n1", f"--data-dir={directory}", "--log-file=new")
                self.assert_valid(result, "of n1")
            self.assertEqual(fingerprint(node.directory), before)
            self.assertFalse((cluster.path / "new").exists())

    def test_mistakes_in_the_file(self):
        with Cluster(tls=False) as cluster:
            self.assert_valid(check(cluster), "no certificates")
            misspelled = check(cluster, change=("protocol", "protokol"))
            self.assert_fault(misspelled, "check.conf:3:1: .*did you mean")
            self.assert_fault(check(cluster, "--node=n4"), "not in the cluster")
            forced = check(cluster, "--node=n1", "--force-new-epoch-once=n4:1")
            self.assert_fault(forced, "has no node .n4")
            http = f'"{cluster.nodes[2].address}"'
            open_port = (http, http + ', etcd = "0.0.0.0:2379"')
            self.assert_fault(check(cluster, change=open_port), "n3 would serve the etcd API")
            self.assert_valid(check(cluster, "--node=n1", change=open_port), "no certificates")

    def test_it_checks_the_certificates_that_are_on_this_machine(self):
        with Cluster() as cluster:
            certs = cluster.path / "certs"
            self.assert_valid(check(cluster), "n1, n2.* n3")
            self.assert_valid(check(cluster, change=("{node}", "n2")), "of n2; .* no key of n1.* n3")
            self.assert_fault(check(cluster, "--node=n1", change=("{node}", "n2")), "is for node/n2")
            (certs / "n1.key").unlink()
            self.assert_valid(check(cluster), "of n2.* n3; .* no key of n1")
            (certs / "n1.key").symlink_to("missing.key")
            self.assert_fault(check(cluster), "n1.key")
            (certs / "n1.key").unlink()
            self.assert_fault(check(cluster, "--node=n1"), "n1.key")
            (certs / "n3.key").replace(certs / "n2.key")
            self.assert_fault(check(cluster), "n2.key")
            (certs / "n2.key").unlink()
            self.assert_fault(check(cluster), "n1.key")

    def test_it_checks_the_flags_and_certificates_of_etcd_mode(self):
        with Cluster() as cluster:
            check_flags = functools.partial(check_etcd, cluster)
            https = "--listen-client-urls=https://127.0.0.1:2379"
            files = [https, "--cert-file=certs/n1.pem", "--key-file=certs/n1.key"]
            self.assert_valid(check_flags(), "no certificates")
            self.assert_valid(check_flags(*files), "n1.pem")
            self.assertIn("self-signed certificates were skipped", check_flags(https, "--auto-tls").stdout)
            self.assert_fault(check_flags(*files, "--key-file=certs/n2.key"), "n2.key")
            self.assert_fault(check_flags(*files, "--trusted-ca-file=none.pem"), "none.pem")
            self.assert_fault(check_flags(*files, "--cipher-suites=NOPE"), "NOPE")
            self.assert_fault(check_flags("--initial-cluster=other=http://127.0.0.1:2380"), "initial-cluster")
            self.assertFalse((cluster.path / "new").exists())

    def test_etcd_mode_refuses_what_a_start_would(self):
        with Cluster(1) as cluster:
            (cluster.path / "new/member").mkdir(parents=True)
            for flags, pattern in (
                    ("--initial-cluster=other=http://127.0.0.1:2380", "initial-cluster"),
                    ("--listen-client-urls=https://127.0.0.1:2379 --auto-tls --cipher-suites=NOPE", "NOPE"),
                    ("--listen-client-urls=http://localhost:2380", "same port"),
                    ("--listen-client-urls=https://[::]:2380 --auto-tls", "same port"),
                    ("--listen-metrics-urls=http://0.0.0.0:2380", "same port")):
                with self.subTest(flags):
                    self.assert_fault(check_etcd(cluster, *flags.split()), pattern)
            self.assert_valid(check_etcd(cluster, "--listen-client-urls=http://127.0.0.2:2380"), "")
            self.assert_valid(check_etcd(cluster, "--listen-peer-urls=http://[::1]:2380",
                                         "--listen-client-urls=https://0.0.0.0:2380", "--auto-tls"), "")

    def test_etcd_mode_warns_of_certificates_that_others_would_reject(self):
        with Cluster() as cluster, Cluster(1) as other:
            foreign = other.path / "certs"
            usual = ["--listen-client-urls=https://0.0.0.0:2379", "--listen-peer-urls=https://127.0.0.1:2380"]
            for prefix in "--", "--peer-":
                usual += [f"{prefix}cert-file=certs/n1.pem", f"{prefix}key-file=certs/n1.key",
                          f"{prefix}trusted-ca-file=certs/ca.pem"]
            self.assert_valid(check_etcd(cluster, *usual, f"--trusted-ca-file={foreign}/ca.pem"), "n1.pem")
            for flags, pattern in (
                    (["--advertise-client-urls=https://127.0.0.9:2379"], "host 127.0.0.9, so clients"),
                    (["--initial-advertise-peer-urls=https://127.0.0.9:2380"], "host 127.0.0.9, so peers"),
                    ([f"--peer-trusted-ca-file={foreign}/ca.pem"], ": certs/n1.pem is not signed by"),
                    ([f"--peer-client-cert-file={foreign}/n1.pem",
                      f"--peer-client-key-file={foreign}/n1.key"], "/certs/n1.pem is not signed by"),
                    (["--peer-client-cert-file=certs/n2.pem", "--peer-client-key-file=certs/n2.key",
                      "--peer-cert-allowed-cn=n2"], "n1.pem: its common name"),
                    (["--peer-cert-allowed-cn=other"], "common name .* is not allowed")):
                with self.subTest(flags):
                    result = check_etcd(cluster, *usual, *flags)
                    self.assertEqual(result.returncode, 0)
                    self.assertRegex(result.stderr, f"^warning: [^\n]*{pattern}[^\n]*\n$")

    def test_a_certificate_that_ends_soon_is_a_warning_and_later_a_fault(self):
        with Cluster(1) as cluster:
            clock = ShiftedClock(cluster)
            ends = ssl.cert_time_to_seconds(subprocess.check_output(
                ["openssl", "x509", "-noout", "-enddate", "-in", "certs/n1.pem"], cwd=cluster.path,
                text=True).strip().removeprefix("notAfter="))
            clock.set(int(ends - time.time()) - 10 * DAY_SECONDS)
            result = check(cluster, environment=clock.variables)
            self.assertEqual(result.returncode, 0)
            self.assertRegex(result.stderr, "^warning: n1: .*expires")
            clock.set(int(ends - time.time()) + DAY_SECONDS)
            self.assert_fault(check(cluster, environment=clock.variables), "expired")
