# SPDX-License-Identifier: BSD-3-Clause
"""Running nodes repair or report damage in their journals, and the cluster keeps its majority."""
import os
import re
import unittest

from cluster import Cluster, wait_until


def journal_findings(cluster):
    """Returns (severity, node) for doctor's findings about journals."""
    return sorted(re.findall(r"^(\w+)\tjournal\t(\w+)\t", cluster.cli("doctor").stdout.decode(), re.M))


class DamagedJournal(unittest.TestCase):
    def test_two_nodes_write_a_deleted_file_again_and_restart(self):
        with Cluster(tls=False) as cluster:
            first, *damaged = cluster.start()
            values = {f"/kv/k{number}": os.urandom(1 << 20) for number in range(20)}
            for path, value in values.items():
                first.ok("PUT", path, value)
            self.assertEqual(journal_findings(cluster), [])
            for node in damaged:
                (node.directory / "journal/1.segment").unlink()
            wait_until("the repairs", lambda: all(node.gauge("journal_repairs_total") for node in damaged))
            self.assertEqual(journal_findings(cluster), [("warning", "n2"), ("warning", "n3")])
            self.assertEqual([node.gauge("journal_damaged") for node in cluster.nodes], [0, 0, 0])
            self.assertIn("1.segment is missing", damaged[0].log())
            for node in cluster.nodes:
                node.kill()
            for node in damaged:
                node.start()
            for path, value in values.items():
                self.assertTrue(damaged[0].wait_until_ready().ok("GET", path).body == value, path)

    def test_two_nodes_that_have_lost_a_batch_serve_until_they_are_replaced(self):
        with Cluster(tls=False) as cluster:
            first, *damaged = cluster.start()
            first.ok("PUT", "/kv/account", "balance=1000")
            for node in damaged:
                segment = node.directory / "journal/1.segment"
                # The write needs only a majority.
                wait_until("the batch", lambda segment=segment: b"balance=1000" in segment.read_bytes())
                with open(segment, "r+b") as file:
                    file.seek(file.read().index(b"balance=1000"))
                    file.write(b"balance=9000")
            for node in damaged:
                wait_until("the report",
                           lambda node=node: b"journal_obstacle" in node.ok("GET", "/cluster").body)
                self.assertEqual(node.gauge("journal_damaged"), 1)
                self.assertIn("the journal cannot be repaired", node.log())
                node.ok("GET", "/readyz")
                node.ok("PUT", "/kv/other", node.name)
            self.assertEqual(journal_findings(cluster), [("problem", "n2"), ("problem", "n3")])
            self.assertIn(b"quorate member replace n2", cluster.cli("doctor").stdout)
            for node in damaged:
                node.wipe().start()
                replaced = cluster.cli("member", "replace", node.name, "--wait=80s")
                self.assertEqual(replaced.returncode, 0, replaced.stderr)
                self.assertEqual(node.wait_until_ready().ok("GET", "/kv/account").body, b"balance=1000")
            self.assertEqual(journal_findings(cluster), [])
