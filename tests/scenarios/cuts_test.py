# SPDX-License-Identifier: BSD-3-Clause
"""The /cuts routes: snapshots of one moment, read through any node."""
import itertools
import json
import struct
import time
import unittest

from backup_rig import WAIT
from cluster import Cluster, wait_until


def take_cut(node):
    return wait_until("a cut", lambda: node.request("POST", "/cuts").json().get("id"))


def download(nodes, path):
    """Fetches each page from another node."""
    file = cursor = b""
    for node in itertools.cycle(nodes):
        body = node.ok("POST", path + WAIT.removeprefix("?"), cursor).body
        end = 4 + struct.unpack_from("<I", body)[0]
        cursor = body[4:end]
        file += body[end:]
        if not cursor:
            return file


class Cuts(unittest.TestCase):
    def test_any_node_serves_any_page_of_the_moment(self):
        with Cluster(settings='keyspaces = [{ name = "users", shards = 1 }]') as cluster:
            nodes = cluster.start() + [cluster.join(shards=False)]
            nodes[3].wait_until_stable("users")
            groups = {"/kv/": "", "/keyspaces/users/kv/": "keyspace=users&shard=0&"}
            for prefix, number in itertools.product(groups, range(5)):
                nodes[0].ok("PUT", f"{prefix}before-{number}{WAIT}", "x" * 700_000)
            cut = take_cut(nodes[3])
            for prefix in groups:
                nodes[0].ok("PUT", prefix + "afterwards" + WAIT, "x")
            # Its views are gone, so the shard's pages come from other replicas.
            nodes[1].stop().start().wait_until_ready()
            self.assertEqual(nodes[1].request("POST", f"/cuts/{cut}/read?wait=true").status, 410)
            for query in groups.values():
                file = download(nodes if query else nodes[::2], f"/cuts/{cut}/read?{query}")
                self.assertEqual((b"before-4" in file, b"afterwards" in file), (True, False))
                (cluster.path / "file").write_bytes(file)
                summary = json.loads(cluster.cli("--json", "snapshot", "verify", "file").stdout)
                self.assertEqual(summary["revision"], 6)

            nodes[2].ok("POST", f"/cuts/{cut}/renew")
            nodes[2].ok("DELETE", f"/cuts/{cut}?saved=12")
            self.assertEqual(nodes[0].request("POST", f"/cuts/{cut}/read").status, 410)
            saved = wait_until("the record", lambda: nodes[3].ok("GET", "/cluster").json().get("backup"))
            self.assertEqual(saved["bytes"], 12)

    def test_a_cut_lasts_while_writes_are_refused_for_lack_of_space(self):
        with Cluster(1) as cluster:
            node, = cluster.start()
            cluster.settings = f"limits {{ disk-reserve = {2 ** 40} }}"
            node.stop().start()
            wait_until("a full disk", lambda: node.request("PUT", "/kv/a", "v").status == 507)
            cut = take_cut(node)
            time.sleep(3)
            self.assertTrue(download([node], f"/cuts/{cut}/read?").startswith(b"quorate snapshot"))

    def test_a_cut_does_not_need_a_node_that_hangs(self):
        with Cluster(settings='keyspaces = [{ name = "users", shards = 2 }]') as cluster:
            first, second, last = cluster.start()
            first.wait_until_stable("users")
            first.ok("PUT", "/keyspaces/users/kv/before" + WAIT, "x")
            last.freeze()
            cut = take_cut(first)
            second.ok("PUT", "/keyspaces/users/kv/afterwards" + WAIT, "x")
            files = b"".join(download([first, second], f"/cuts/{cut}/read?keyspace=users&shard={shard}&")
                             for shard in range(2))
            self.assertEqual((b"before" in files, b"afterwards" in files), (True, False))

    def test_bad_requests_change_nothing(self):
        with Cluster(1, settings='keyspaces = [{ name = "users", shards = 1, replicas = 1 }]') as cluster:
            node, = cluster.start()
            node.wait_until_stable("users")
            node.ok("PUT", "/keyspaces/users/kv/hidden", "v")
            cut = take_cut(node)
            for method, path, body, status in [
                    ("POST", "/cuts?keyspace=none", None, 404), ("POST", "/cuts?keyspace=", None, 400),
                    ("POST", "/cuts/x/read", None, 400), ("POST", f"/cuts/{cut}/read", "ab", 400),
                    ("POST", f"/cuts/{cut}/read?shard=0", None, 400),
                    ("POST", f"/cuts/{cut}/read?keyspace=users&shard=1", None, 400),
                    ("DELETE", f"/cuts/{2 ** 64 - 1}?saved=1", None, 410)]:
                self.assertEqual(node.request(method, path, body).status, status, path)
            self.assertEqual(node.request("POST", f"/cuts/{cut}/read", identity=None).status, 401)
            # The query behind that route is not available to the clients of a state machine.
            query = b"\xff" * 5 + b".cut" + struct.pack("<QI", cut, 0)
            for path in ("/query", "/keyspaces/users/query?shard=0"):
                self.assertEqual(node.request("POST", path, query).status, 400)
            self.assertGreater(take_cut(node), cut)
            self.assertNotIn("backup", node.ok("GET", "/cluster").json())
