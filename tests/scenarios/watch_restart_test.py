# SPDX-License-Identifier: BSD-3-Clause
"""A watch ends with an error if its cluster begins again on empty disks, instead of skipping changes."""
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

from cluster import BUILD, ROOT, TIMEOUT_SECONDS, Cluster, wait_until

sys.path.insert(0, str(ROOT / "samples/python"))
import quorate  # noqa: E402


class NewCluster(unittest.TestCase):
    def setUp(self):
        self.enterContext(mock.patch("quorate._log"))
        self.cluster = self.enterContext(Cluster(1, tls=False))
        [self.node] = self.cluster.start()
        for _ in range(10):
            self.node.ok("PUT", "/kv/other", "old")

    def test_python(self):
        client = quorate.Cluster(self.node.address, identity=None, patience=TIMEOUT_SECONDS)
        watches = [client.watch("config/"), client.watch(key="config/a", start=2)]
        unread = client.watch("config/")
        revision = self.node.ok("PUT", "/kv/config/a", "old").json()["revision"]
        self.assertEqual([next(watch)[0] for watch in watches], [revision] * 2)
        self.node.wipe().start().wait_until_ready()
        with ThreadPoolExecutor(3) as pool:
            outcomes = [pool.submit(next, watch) for watch in (*watches, unread)]
            try:
                self.assertEqual([outcome.exception(TIMEOUT_SECONDS / 3).error for outcome in outcomes],
                                 ["compacted"] * 3)
            finally:
                # A watch that still waits would keep its thread.
                for _ in range(revision):
                    self.node.ok("PUT", "/kv/config/a", "new")

    def test_python_waits_for_a_future_revision_across_a_restart(self):
        client = quorate.Cluster(self.node.address, identity=None, patience=TIMEOUT_SECONDS)
        with ThreadPoolExecutor(1) as pool:
            first = pool.submit(next, client.watch("config/", start=15))
            self.node.ok("PUT", "/kv/config/a", "early")
            self.node.stop().start().wait_until_ready()
            while self.node.ok("PUT", "/kv/config/a", "later").json()["revision"] < 15:
                pass
            self.assertEqual(first.result(TIMEOUT_SECONDS)[0], 15)

    def test_cpp(self):
        tail = self.cluster.spawn("tail", BUILD / "samples/tail", "config/",
                                  **self.cluster.client_environment())
        wait_until("a change", lambda: self.node.ok("PUT", "/kv/config/a", "old") and
                   "old" in self.cluster.log("tail"))
        self.node.wipe().start().wait_until_ready()
        self.assertNotEqual(tail.wait(TIMEOUT_SECONDS / 3), 0)
        self.assertIn("another cluster", self.cluster.log("tail"))
