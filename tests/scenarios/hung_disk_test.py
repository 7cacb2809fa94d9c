# SPDX-License-Identifier: BSD-3-Clause
"""A node whose disk hangs keeps its memory bounded, answers status requests and catches up afterwards."""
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
