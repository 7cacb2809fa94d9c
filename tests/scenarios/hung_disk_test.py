# SPDX-License-Identifier: BSD-3-Clause
"""A node whose disk hangs keeps its memory bounded, answers status requests and catches up afterwards."""
import contextlib
import json
import os
import unittest

from cluster import BUILD, Cluster, preloading, wait_until
from full_disk_test import write

SLOW_SYNC = BUILD / "tests/libslow_sync.so"


class HungDisk(unittest.TestCase):
    def test_a_member_stops_taking_batches_and_returns(self):
        if not SLOW_SYNC.exists():
            self.skipTest(f"{SLOW_SYNC} is not built")
        with Cluster(tls=False) as cluster:
            n1, _, n3 = cluster.start()
            control = cluster.path / "delay"
            n3.stop().start(**preloading("slow_sync", QUORATE_SLOW_SYNC=str(control)))
            n3.wait_until_ready()
            # Each sync opens this file, and now waits for a writer.
            os.mkfifo(control)

            def put(count):
                for _ in range(count):
                    value = os.urandom(1 << 20)
                    wait_until("a write", lambda: write(n1, "PUT", "/kv/k", value).status == 200)
                return value

            put(64)
            limit = n1.ok("GET", "/cluster").json()["log"]["applied"]
            last = put(8)
            wait_until("the warning", lambda: "the disk does not keep up" in n3.log())
            self.assertLessEqual(n3.ok("GET", "/cluster").json()["log"]["applied"], limit)
            for path in "/metrics", "/livez":
                n3.ok("GET", path)

            with open(control, "r+b", buffering=0):
                control.unlink()
            wait_until("the last value", lambda: n3.request("GET", "/kv/k").body == last)
            self.assertEqual(n3.log().count(" boot "), 2)


class HungWrites(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(1, etcd=True))
        self.control = self.cluster.path / "hung"
        [self.node] = self.cluster.start(**preloading("hung_writes", QUORATE_HUNG_WRITES=str(self.control)))

    @contextlib.contextmanager
    def hanging(self, name):
        self.control.write_text(str(self.node.directory.resolve() / name))
        try:
            yield
        finally:
            self.control.unlink()

    def check_probes(self):
        for path in "/livez", "/metrics", "/cluster", "/console/state":
            self.node.ok("GET", path)
        for path in "/livez", "/metrics":
            self.node.ok("GET", path, etcd=True)
        self.node.ok("POST", "/v3/maintenance/status", {}, etcd=True)

    def audit(self):
        return [json.loads(line) for line in (self.node.directory / "audit.log").read_text().splitlines()]

    def test_only_audited_requests_fail_while_the_audit_log_hangs(self):
        with self.hanging("audit.log"):
            self.assertEqual(self.node.request("GET", "/kv/a", identity=None).status, 401)
            for _ in range(100):
                response = self.node.request("PUT", "/access/users/ada", {"roles": ["reader"]})
                self.assertEqual((response.status, response.json()["error"]), (503, "audit_failed"))
            response = self.node.request("POST", "/v3/auth/role/add", {"name": "late"}, etcd=True)
            self.assertNotEqual(response.status, 200)
            self.node.ok("PUT", "/kv/a", "1")
            self.check_probes()
        wait_until("the audit log", lambda: self.node.request("PUT", "/access/users/bob", {}).status == 200)
        self.assertNotIn(b"ada", self.node.ok("GET", "/access/users").body)
        self.assertNotIn(b"late", self.node.ok("GET", "/access/roles").body)
        lines = [(line["action"], line["outcome"]) for line in self.audit()]
        self.assertIn(("GET /kv/a", "unauthenticated"), lines)
        self.assertIn(("PUT /access/users/ada", "audit_failed"), lines)
        self.assertNotIn(("PUT /access/users/ada", "begun"), lines)

    def test_requests_that_read_the_journal_do_not_hang_with_it(self):
        disk = self.node.ok("GET", "/cluster").json()["disk"]
        cut = self.node.ok("POST", "/cuts").json()["id"]
        requests = [("POST", f"/cuts/{cut}/read?timeout_ms=1000"), ("GET", "/cluster/welcome?disk=" + disk),
                    ("GET", "/snapshot?consistency=local")]
        with self.hanging("journal"):
            self.assertNotEqual(self.node.request("PUT", "/kv/a?timeout_ms=100", "1").status, 200)
            wait_until("a write to hang", self.control.with_suffix(".hit").exists)
            for method, path in requests:
                self.node.request(method, path)
            self.check_probes()
        for request in requests:
            wait_until(request, lambda request=request: self.node.request(*request).status == 200)
