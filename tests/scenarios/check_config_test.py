# SPDX-License-Identifier: BSD-3-Clause
"""node_runtime --check-config."""
import functools
import re
import ssl
import subprocess
import time
import unittest

from cluster import BUILD, TIMEOUT_SECONDS, Cluster
from etcd_mode import fingerprint
from outside_ca import make_certificate
from wrong_clock_test import ShiftedClock

DAY_SECONDS = 24 * 3600


def check(cluster, *options, change=("", ""), environment=None):
    (cluster.path / "check.conf").write_text(cluster.config().replace(*change))
    command = [BUILD / "runtime/node_runtime", "--check-config", "--config-file=check.conf", *options]
    return subprocess.run(command, cwd=cluster.path, capture_output=True, text=True, env=environment,
                          timeout=TIMEOUT_SECONDS)


def run_etcd(cluster, *flags, environment=None):
    command = [BUILD / "runtime/node_runtime", "etcd", "--data-dir=new", *flags]
    return subprocess.run(command, cwd=cluster.path, capture_output=True, text=True, env=environment,
                          timeout=TIMEOUT_SECONDS)


def check_etcd(cluster, *flags, environment=None):
    return run_etcd(cluster, "--check-config", *flags, environment=environment)


def certificate_flags(prefix, name):
    return [f"--{prefix}cert-file=certs/{name}.pem", f"--{prefix}key-file=certs/{name}.key"]


def tls_flags():
    """A member whose certificates are all n1's."""
    flags = ["--listen-client-urls=https://0.0.0.0:2379", "--listen-peer-urls=https://127.0.0.1:2380"]
    for prefix in "", "peer-":
        flags += [*certificate_flags(prefix, "n1"), f"--{prefix}trusted-ca-file=certs/ca.pem"]
    return flags


def concatenate(certs, name, *parts):
    (certs / f"{name}.pem").write_text("".join((certs / f"{part}.pem").read_text() for part in parts))


def issue(cluster, name, *extensions, ca="ca"):
    """The certificate is valid for 30 days."""
    make_certificate(cluster.path / "certs", name, f"/CN={name}", ca, "basicConstraints=CA:FALSE",
                     *extensions)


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

    def test_it_checks_the_source_of_a_restore(self):
        with Cluster(tls=False) as cluster:
            for option in "--restore", "--restore-if-empty":
                self.assert_fault(check(cluster, option + "=s3://"), "s3://BUCKET/PREFIX")
                self.assert_fault(check(cluster, option + "=ftp://host/backups"), "s3://BUCKET/PREFIX")
                self.assert_valid(check(cluster, option + "=."), "no certificates")
            self.assert_fault(check(cluster, "--restore=missing"), "missing cannot be opened")
            self.assert_fault(check(cluster, "--restore=.", "--backup-key-file=no.key"), "no.key")
            # A node with data starts with these.
            for option in "--restore-if-empty=missing", "--join-token-file=missing":
                result = check(cluster, option)
                self.assertEqual(result.returncode, 0)
                self.assertRegex(result.stderr, "^warning: .*missing")

    def test_it_checks_the_limit_on_open_files_as_a_start_does(self):
        with Cluster(tls=False) as cluster:
            (cluster.path / "check.conf").write_text(cluster.config())

            def run(limit, *options):
                command = ["sh", "-c", f'ulimit {limit} 256 && exec "$@"', "sh",
                           BUILD / "runtime/node_runtime", "--config-file=check.conf", "--node=n1",
                           "--data-dir=new", *options]
                return subprocess.run(command, cwd=cluster.path, capture_output=True, text=True,
                                      timeout=TIMEOUT_SECONDS)

            [refusal] = re.findall("only 256 open files.*", run("-n").stderr)
            self.assert_fault(run("-n", "--check-config"), re.escape(refusal))
            self.assert_valid(run("-Sn", "--check-config"), "no certificates")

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
            (cluster.path / "http.conf").write_text(
                'cluster { nodes = [{ name = "default", http = "127.0.0.1:2379" }] }')
            for flags, pattern in (
                    ("--initial-cluster=other=http://127.0.0.1:2380", "initial-cluster"),
                    ("--listen-client-urls=https://127.0.0.1:2379 --auto-tls --cipher-suites=NOPE", "NOPE"),
                    ("--listen-client-urls=http://localhost:2380", "same port"),
                    ("--listen-client-urls=https://[::]:2380 --auto-tls", "same port"),
                    ("--listen-metrics-urls=http://0.0.0.0:2380", "same port"),
                    ("--listen-client-urls=http://[::ffff:127.0.0.1]:2380", "same port"),
                    ("--listen-client-urls=https://0.0.0.0:2379,https://127.0.0.1:2379 --auto-tls",
                     "same port"),
                    ("--listen-client-urls=https://0.0.0.0:2379,https://[::]:2379 --auto-tls", "same port"),
                    ("--listen-peer-urls=https://0.0.0.0:2380,https://[::1]:2380 --peer-auto-tls",
                     "same port"),
                    ("--listen-peer-urls=http://localhost:2380,https://127.0.0.1:2380 --peer-auto-tls",
                     "with and without TLS"),
                    ("--listen-metrics-urls=https://localhost:2379 --auto-tls", "with and without TLS"),
                    ("--quorate-config=http.conf", "same port as http = 127.0.0.1:2379"),
                    ("--print-config", "either")):
                with self.subTest(flags):
                    self.assert_fault(check_etcd(cluster, *flags.split()), pattern)
            for flags in (
                    "--listen-client-urls=https://127.0.0.2:2380",
                    "--listen-peer-urls=http://[::1]:2380 --listen-client-urls=https://0.0.0.0:2380",
                    "--listen-client-urls=http://localhost:2379,https://127.0.0.1:2379",
                    "--listen-client-urls=https://[::1]:2379 --listen-metrics-urls=https://[::1]:2379",
                    "--listen-client-urls=https://localhost:0 --listen-metrics-urls=http://localhost:0"):
                with self.subTest(flags):
                    self.assert_valid(check_etcd(cluster, "--auto-tls", *flags.split()), "")

    def test_a_start_in_etcd_mode_does_not_blame_another_process_for_its_own_port(self):
        with Cluster(1) as cluster:
            url = f"http://{cluster.nodes[0].address}"
            result = run_etcd(cluster, f"--listen-peer-urls={url}", f"--listen-client-urls={url}")
            self.assertEqual(result.returncode, 1)
            self.assertIn(f"{url} for etcd clients has the same port as {url} for other nodes", result.stderr)

    def test_etcd_mode_warns_of_certificates_that_others_would_reject(self):
        with Cluster() as cluster, Cluster(1) as other:
            foreign = other.path / "certs"
            usual = tls_flags()
            self.assert_valid(check_etcd(cluster, *usual, f"--trusted-ca-file={foreign}/ca.pem"), "n1.pem")
            for flags, pattern in (
                    (["--advertise-client-urls=https://127.0.0.9:2379"], "host 127.0.0.9, so clients"),
                    (["--initial-advertise-peer-urls=https://127.0.0.9:2380"], "n1.pem: .* host 127.0.0.9"),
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

    def test_etcd_mode_judges_hosts_and_usage_as_the_other_end_does(self):
        with Cluster(1) as cluster:
            certs = cluster.path / "certs"
            issue(cluster, "far", "subjectAltName=IP:127.0.0.9")
            issue(cluster, "address", "subjectAltName=IP:127.0.0.1")
            issue(cluster, "name", "subjectAltName=DNS:localhost")
            issue(cluster, "hostless")
            issue(cluster, "client", "extendedKeyUsage=clientAuth")
            concatenate(certs, "mixed", "address", "far")
            far = certificate_flags("peer-client-", "far")
            clients = "--advertise-client-urls=https://localhost:2379"
            peers = "--initial-advertise-peer-urls=https://localhost:2380"
            for flags, pattern in (
                    (far, "far.pem: it lacks the advertised host 127.0.0.1"),
                    ([*far, "--peer-trusted-ca-file=certs/name.pem"], "far.pem: it lacks"),
                    ([*far, "--initial-advertise-peer-urls=http://127.0.0.1:2380"], "far.pem: it lacks"),
                    ([peers, "--initial-cluster=default=https://n1.example:2380"], "host n1.example"),
                    ([*far, "--peer-skip-client-san-verification"], None),
                    (certificate_flags("peer-client-", "hostless"), None),
                    (certificate_flags("peer-", "hostless"), "hostless.pem: it lacks the advertised host"),
                    ([*certificate_flags("peer-", "name"), peers], None),
                    ([peers + ",https://127.0.0.9:2380"], None),
                    ([*certificate_flags("", "name"), clients], None),
                    ([*certificate_flags("", "address"), clients], "lacks the advertised host localhost"),
                    (certificate_flags("", "client"), "client.pem does not allow serverAuth"),
                    ([*certificate_flags("", "address"), "--cert-file=certs/mixed.pem"], None)):
                with self.subTest(flags):
                    result = check_etcd(cluster, *tls_flags(), *flags)
                    self.assertEqual(result.returncode, 0)
                    others = re.sub(".*expires in.*\n", "", result.stderr)
                    self.assertRegex(others, f"^warning: [^\n]*{pattern}[^\n]*\n$" if pattern else "^$")

    def test_etcd_mode_names_the_file_that_has_expired(self):
        with Cluster(1) as cluster:
            certs = cluster.path / "certs"
            issue(cluster, "short")
            make_certificate(certs, "between", "/CN=between", "ca")
            subprocess.run(["openssl", "req", "-x509", "-days", "365", "-key", "n1.key", "-subj", "/CN=leaf",
                            "-CA", "between.pem", "-CAkey", "between.key", "-out", "leaf.pem"],
                           cwd=certs, check=True, capture_output=True)
            concatenate(certs, "chain", "leaf", "between")
            clock = ShiftedClock(cluster)
            check_flags = functools.partial(check_etcd, cluster, *tls_flags(), environment=clock.variables)
            dialling = certificate_flags("peer-client-", "short")
            clock.set(20 * DAY_SECONDS)
            self.assertRegex(check_flags(*dialling).stderr, "^warning: certs/short.pem: .*expires in")
            clock.set(31 * DAY_SECONDS)
            self.assert_valid(check_flags(), "n1.pem")
            self.assert_fault(check_flags(*dialling), "certs/short.pem: .*has expired")
            self.assert_fault(check_flags("--peer-trusted-ca-file=certs/between.pem"),
                              "between.pem: .*has expired")
            for flag, pattern in (
                    ("--trusted-ca-file=certs/between.pem", "between.pem: .*--trusted-ca-file"),
                    ("--cert-file=certs/chain.pem", "chain.pem depends on .*between.* expired")):
                result = check_flags(flag)
                self.assertEqual(result.returncode, 0)
                self.assertRegex(result.stderr, f"^warning: .*{pattern}")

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
