# SPDX-License-Identifier: BSD-3-Clause
"""A log that is restored with more shards."""
import unittest

from cluster import Cluster
from watch_test import Watch

WAIT = "wait=true&timeout_ms=60000"


class LogSplit(unittest.TestCase):
    def test_pages_and_streams_show_each_entry_in_one_shard_with_its_index(self) -> None:
        cluster = self.enterContext(Cluster(size=1))
        [node] = cluster.start()
        node.ok("PUT", f"/keyspaces/one?{WAIT}", {"shards": 1, "replicas": 1, "machine": "services"})
        keys = [f"k{i}" for i in range(12)]
        for index, key in enumerate(keys):
            node.ok("POST", f"/keyspaces/one/append_log?{WAIT}", {"key": key, "value": index})
        for arguments in ("backup", "one", "saved"), ("restore", "two", "saved", "--shards=2"):
            result = cluster.cli("--timeout=30s", "keyspace", *arguments)
            self.assertEqual(result.returncode, 0, result)

        written: dict[str, list[dict[str, object]]] = {"0": [], "1": []}
        inherited: dict[str, list[dict[str, object]]] = {"0": [], "1": []}
        for index, key in enumerate(keys):
            response = node.ok("POST", f"/keyspaces/two/append_log?{WAIT}", {"key": key, "value": "new"})
            shard = response.headers["X-Quorate-Shard"]
            inherited[shard].append({"index": index, "key": key, "value": index})
            # New entries continue beyond all indices that the original can have used since.
            self.assertGreater(response.json()["index"], 10**9)
            written[shard].append({"index": response.json()["index"], "key": key, "value": "new"})
        for shard in written:
            expected = inherited[shard] + written[shard]
            self.assertTrue(expected)
            query = f"shard={shard}&shards=2&from=0"
            self.assertEqual(node.ok("GET", "/keyspaces/two/log?" + query).json()["entries"], expected)
            watch = Watch(node, "/keyspaces/two/log/watch?" + query)
            self.assertEqual([watch.read_data() for _ in expected], expected)
