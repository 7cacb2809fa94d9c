# SPDX-License-Identifier: BSD-3-Clause
"""The quick tier's test of real nodes. It waits only for conditions, so that a slow machine passes it."""
import unittest

from cluster import Cluster


class Smoke(unittest.TestCase):
    def test_three_nodes_with_tls_lose_no_write_when_they_are_killed(self):
        cluster = self.enterContext(Cluster())
        first, victim, last = nodes = cluster.start()
        written = {}

        def write_and_read(phase, running):
            for node in running:
                key = f"{phase}-{node.name}"
                written[key] = f"value of {key}".encode()
                node.ok("PUT", f"/kv/{key}?wait=true", written[key])
            for node in running:
                found = {key: node.ok("GET", f"/kv/{key}?wait=true").body for key in written}
                self.assertEqual(found, written, node.name)

        write_and_read("all", nodes)
        victim.kill()
        write_and_read("survivors", [first, last])
        victim.start().wait_until_ready()
        # The majority now needs the node that has restarted.
        first.kill()
        write_and_read("restarted", [victim, last])
        result = cluster.cli("--timeout=60s", "get", "all-n1")
        self.assertEqual(result.stdout.strip(), written["all-n1"], result.stderr)
