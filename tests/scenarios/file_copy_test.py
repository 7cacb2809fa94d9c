# SPDX-License-Identifier: BSD-3-Clause
"""An empty node gets a large state as files."""
import os
import unittest

from catch_up_test import steady_writes
from cluster import Cluster, wait_until


class FileCopy(unittest.TestCase):
    def test_a_new_node_copies_files_under_writes_and_survives_kills(self):
        with Cluster(1, settings="limits { log-bytes = 8MiB }") as cluster:
            n1, = cluster.start()
            value = os.urandom(1_500_000)
            for number in range(210):
                n1.ok("PUT", f"/kv/k{number}", value[number:])
            n2 = cluster.add_node(votes=False)
            with steady_writes(n1):
                n2.start(f"--join={n1.address}")
                wait_until("a file", lambda: list(n2.directory.glob("state/**/[0-9]*.blob")))
                n2.kill().start()
                # The node can be ready before it resumes the copy.
                wait_until("the copy", lambda: "installing a snapshot" in n2.log())
                n2.wait_until_ready().ok("GET", "/kv/k0?wait=true")
            self.assertEqual(n2.log().count("the snapshot was copied as files"), 1)
            self.assertEqual(n2.log().count("installing a snapshot"), 1)
            n2.kill().start().wait_until_ready()
            for number in range(0, 210, 11):
                self.assertEqual(n2.ok("GET", f"/kv/k{number}").body, value[number:])
            self.assertEqual(n2.ok("GET", "/kv/hot").body, n1.ok("GET", "/kv/hot").body)
            wait_until("the checkpoint to go", lambda: not list(n1.directory.glob("state/outgoing/*")))
