# SPDX-License-Identifier: BSD-3-Clause
"""Kubernetes' own tests of its etcd storage. Each gets a new cluster with TLS, through testserver.go."""
import itertools
import json
import os
import re
import socketserver
import subprocess
import tempfile
import threading
import unittest

from store import REFERENCE, Store, fetched

TESTS_MIN = 73


class ClusterRequest(socketserver.StreamRequestHandler):
    numbers = itertools.count()

    def handle(self):
        # etcd would elect a leader for each test.
        with Store(size=1 if REFERENCE else 3, progress_ms=int(self.rfile.readline())) as store:
            if not REFERENCE and next(self.numbers) % 2:
                store.nodes[-1].kill()
            # The tests are written for one server, so they expect a watch to be as current as their writes.
            tls = {"TrustedCAFile": store.ca, "CertFile": store.certificate, "KeyFile": store.key}
            self.wfile.write(json.dumps({"Endpoints": store.urls()[:1], "TLS": tls}).encode())
            self.rfile.read()


class StorageTests(unittest.TestCase):
    def test_all_pass_with_a_node_killed_in_every_other_cluster(self):
        selection = os.environ.get("QUORATE_STORAGE_TESTS", "")
        directory = self.enterContext(tempfile.TemporaryDirectory())
        server = self.enterContext(socketserver.ThreadingUnixStreamServer(f"{directory}/s", ClusterRequest))
        threading.Thread(target=server.serve_forever).start()
        self.addCleanup(server.shutdown)
        result = subprocess.run(
            [fetched("storage-tests") / "storage.test", "-test.v", "-test.timeout=30m", "-test.parallel=2",
             f"-test.run={selection}"], cwd=directory, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
            errors="replace", env=os.environ | {"QUORATE_CLUSTER_SOCKET": server.server_address})
        passed = len(re.findall(r"^--- PASS", result.stdout, re.MULTILINE))
        print(f"\n{passed} tests passed")
        details = [line[:400] for line in result.stdout.splitlines()
                   if not re.match(r"\s*(=== |--- PASS|[IW]\d{4} )", line)]
        self.assertEqual(result.returncode, 0, "\n".join(details[-200:]))
        self.assertGreaterEqual(passed, 1 if selection else TESTS_MIN)
