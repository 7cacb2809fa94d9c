# SPDX-License-Identifier: BSD-3-Clause
"""A wrong clock is reported and harms no other node's users. An unused certificate may expire."""
import json
import sys
import time
import unittest

from backup_rig import WAIT
from cluster import Cluster, preloading, wait_until
from etcd_mode import EtcdCluster, as_arguments
from etcd_mode_settings_test import NO_CERTIFICATES, NO_CLIENT_CHECKS, wait_for_probe
from etcd_mode_start_test import plain_status

HOUR = 3600


class ShiftedClock:
    def __init__(self, cluster):
        self.file = cluster.path / "shift"
        self.file.write_bytes(bytes(8))
        self.variables = preloading("shifted_clock", QUORATE_CLOCK_SHIFT=str(self.file))

    def set(self, seconds):
        with open(self.file, "r+b") as file:
            file.write(seconds.to_bytes(8, sys.byteorder, signed=True))

    def start_member(self, node, *options):
        return node.launch(*as_arguments(node.initial_flags() | node.flags()), *options, **self.variables)


def log_in(node):
    credentials = {"user": "app", "password": "correct horse"}
    return node.ok("POST", "/access/login" + WAIT, credentials, identity=None).json()["token"]


def status_with(token, node):
    headers = {"Authorization": "Bearer " + token}
    return node.request("PUT", "/kv/k" + WAIT, "v", headers, identity=None).status


def clock_findings(cluster):
    lines = cluster.cli("doctor").stdout.decode().splitlines()
    return [line.split("\t")[3] for line in lines if line.startswith("warning\tclock\t")]


class WrongClock(unittest.TestCase):
    def test_tokens_and_backups_have_the_time_of_the_majority(self):
        with Cluster() as cluster:
            n1, n2, n3 = cluster.nodes
            clock = ShiftedClock(cluster)
            for node in n1.start(), n2.start(), n3.start(**clock.variables):
                node.wait_until_ready()
            n1.ok("PUT", "/access/users/app" + WAIT, {"roles": ["writer"], "password": "correct horse"})
            tokens = [log_in(n1), log_in(n3)]
            self.assertEqual(clock_findings(cluster), [])

            clock.set(13 * HOUR + 600)
            tokens.append(log_in(n3))
            self.assertEqual({status_with(token, node) for token in tokens for node in (n1, n3)}, {200})
            for listed in n3.ok("GET", "/access/tokens" + WAIT).json()["tokens"]:
                self.assertAlmostEqual(listed["expires_in_s"], 12 * HOUR, delta=600)
            self.assertEqual(clock_findings(cluster), ["the clock of n3 is 13 hours ahead of the majority's"])
            self.assertAlmostEqual(n3.gauge("clock_offset_seconds"), 13 * HOUR + 600, delta=60)
            self.assertAlmostEqual(n1.gauge("clock_offset_seconds"), 0, delta=60)
            created = cluster.cli("--json", "backup", "create", "backups", QUORATE_ENDPOINTS=n3.address)
            manifest = cluster.path / "backups" / json.loads(created.stdout)["name"] / "manifest.json"
            taken_ms = json.loads(manifest.read_text())["cut"]["taken_ms"]
            self.assertAlmostEqual(taken_ms / 1000, time.time(), delta=600)
            saved = wait_until("the backup's date", lambda: n1.ok("GET", "/cluster").json().get("backup"))
            self.assertAlmostEqual(saved["saved_ms"] / 1000, time.time(), delta=600)

            # With two clocks, n3 cannot know that its own is the wrong one.
            n2.stop()
            n3.stop().start(**clock.variables).wait_until_ready()
            log_in(n3)
            self.assertEqual({status_with(token, n1) for token in tokens}, {200})
            self.assertIn("the clock of n3 is 13 hours ahead of another member's, "
                          "and no majority agrees on the time", clock_findings(cluster))
            clock.set(0)
            wait_until("the warning to end", lambda: not clock_findings(cluster))

    def test_self_signed_certificates_may_expire(self):
        with EtcdCluster(2) as cluster:
            clock = ShiftedClock(cluster)
            for node in cluster.nodes:
                clock.start_member(node, *NO_CERTIFICATES, "--auto-tls", "--peer-auto-tls")
            wait_for_probe(node)
            clock.set(400 * 24 * HOUR)
            for path in "/readyz", "/health":
                self.assertEqual(plain_status(node.metrics_address, "GET", path), 200)

    def test_only_certificates_that_a_client_can_see_fail_the_probes(self):
        for scheme, status in ("http", 200), ("https", 503):
            with self.subTest(scheme), EtcdCluster(1) as cluster:
                [node] = cluster.nodes
                clock = ShiftedClock(cluster)
                node.url = f"{scheme}://{node.etcd_address}"
                wait_for_probe(clock.start_member(node, *NO_CLIENT_CHECKS))
                clock.set(400 * 24 * HOUR)
                self.assertEqual(plain_status(node.metrics_address, "GET", "/readyz"), status)
