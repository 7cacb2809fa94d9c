# SPDX-License-Identifier: BSD-3-Clause
"""A key with a distant TTL lets its shard sleep, and expires all the same."""
import time
import unittest

from cluster import Cluster, full_run_only, wait_until

KEYS = "/keyspaces/sessions/kv"
PATIENT = "timeout_ms=60000"
MONTH_MS = 30 * 86_400_000


def replica(node):
    return node.ok("GET", "/cluster").json()["shards"][0]


class ShardTtl(unittest.TestCase):
    def start(self, cluster):
        node, = cluster.start()
        node.ok("PUT", f"/keyspaces/sessions?{PATIENT}", {"shards": 1, "replicas": 1})
        return node

    def test_requests_see_the_time_that_the_shard_has_slept(self):
        with Cluster(size=1, tls=False) as cluster:
            node = self.start(cluster)
            before_put = time.monotonic()
            node.ok("PUT", f"{KEYS}/distant?ttl_ms={MONTH_MS}&{PATIENT}", "x")
            wait_until("the shard to sleep", lambda: replica(node)["asleep"])

            def left_ms(consistency):
                listed = node.ok("GET", f"{KEYS}?prefix=distant&consistency={consistency}&{PATIENT}").json()
                return listed["entries"][0]["ttl_ms"]

            # The clock has stood for the 2 s before the sleep, and a local read does not move it.
            stale = left_ms("local")
            wait_until("the clock to catch up", lambda: left_ms("linearizable") < stale - 1500)
            self.assertGreaterEqual(left_ms("linearizable") + 1000 * (time.monotonic() - before_put),
                                    MONTH_MS)

            wait_until("the shard to sleep again", lambda: replica(node)["asleep"])
            before_put = time.monotonic()
            node.ok("PUT", f"{KEYS}/near?ttl_ms=1000&{PATIENT}", "x")
            wait_until("the key to expire", lambda: node.request("GET", f"{KEYS}/near").status == 404)
            self.assertGreaterEqual(time.monotonic() - before_put, 1)

    @full_run_only
    def test_the_shard_wakes_without_a_request(self):
        with Cluster(size=1, tls=False) as cluster:
            node = self.start(cluster)
            node.ok("PUT", f"{KEYS}/key?ttl_ms=600000&{PATIENT}", "x")
            applied = wait_until("the shard to sleep",
                                 lambda: (now := replica(node))["asleep"] and now["applied"])
            wait_until("a checkpoint", lambda: replica(node)["applied"] > applied)
            wait_until("the shard to sleep again", lambda: replica(node)["asleep"])
