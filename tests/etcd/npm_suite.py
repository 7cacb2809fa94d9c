# SPDX-License-Identifier: BSD-3-Clause
"""npm's etcd3, which ships no tests, runs npm_check.cjs against three nodes with TLS."""
import subprocess
import unittest
from pathlib import Path

from store import Store, fetched


class NodeClient(unittest.TestCase):
    def test_the_client_works_before_and_after_its_node_is_killed(self):
        with Store() as store:
            # Node.js refuses an IP address as the name of a TLS server.
            urls = ",".join(store.urls()).replace("127.0.0.1", "localhost")
            library = fetched("npm-etcd3") / "node_modules/etcd3"
            command = ["node", Path(__file__).with_name("npm_check.cjs"), library, urls, store.ca,
                       store.certificate, store.key]
            client = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
            store.enter_context(client)
            store.callback(client.kill)
            self.assertEqual(client.stdout.readline(), "ready for the kill\n")
            store.nodes[0].kill()
            self.assertEqual(client.communicate("killed\n")[0], "done\n")
