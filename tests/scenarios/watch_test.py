# SPDX-License-Identifier: BSD-3-Clause
"""A watch is current, or it ends with an error from which its client can resume."""
import json
import signal
import unittest

from cluster import Cluster, timed, wait_until


class Watch:
    def __init__(self, node, target, last_id=None):
        self.connection = node.connect()
        node.cluster.callback(self.connection.close)
        self.connection.request("GET", target, headers={} if last_id is None else {"Last-Event-ID": last_id})
        self.response = self.connection.getresponse()
        node.cluster.callback(self.response.close)
        self.last_id = last_id

    def read_block(self):
        """Returns the fields up to the next empty line."""
        fields = {}
        while (line := self.response.readline().decode()) != "\n":
            assert line, "the stream has ended"
            name, _, value = line.rstrip("\n").partition(": ")
            fields[name] = value
        self.last_id = fields.get("id", self.last_id)
        return fields

    def read_data(self):
        while "data" not in (fields := self.read_block()):
            pass
        return json.loads(fields["data"])

    def read_until_id(self, wanted):
        while self.last_id != str(wanted):
            assert "event" not in self.read_block()


def put(node, key, value=""):
    return node.ok("PUT", f"/kv/{key}?wait=true&timeout_ms=60000", value).json()["revision"]


def append(node, value):
    node.ok("POST", "/append_log?wait=true&timeout_ms=60000", {"key": "k", "value": value})


class WatchTest(unittest.TestCase):
    @timed
    def test_watches_end_on_a_node_without_a_majority_and_resume_without_a_gap(self):
        with Cluster(product_timeouts=True) as cluster:
            first, second, isolated = cluster.start()
            keys = Watch(isolated, "/watch?key=config")
            self.assertEqual(keys.read_block(), {"id": "1"})
            log = Watch(isolated, "/log/watch")
            append(first, "before")
            self.assertEqual(log.read_data()["value"], "before")

            for node in first, second:
                node.freeze()
            for watch in keys, log:
                self.assertEqual(watch.read_data()["error"], "no_quorum")
            self.assertEqual(Watch(isolated, "/watch").response.status, 503)
            isolated.ok("POST", "/txn?consistency=local", {"success": [{"get": {"key": "config"}}]})
            for node in first, second:
                node.process.send_signal(signal.SIGCONT)

            revision = put(first, "config")
            append(first, "after")
            keys = Watch(second, "/watch?key=config", keys.last_id)
            self.assertEqual(keys.read_data()["revision"], revision)
            self.assertEqual(Watch(second, "/log/watch", log.last_id).read_data()["value"], "after")
            wait_until("watches to be served again", lambda: Watch(isolated, "/watch").response.status == 200)

    def test_a_quiet_watch_resumes_after_compaction_and_ends_after_a_restore(self):
        with Cluster(size=1) as cluster:
            node, = cluster.start()
            quiet = Watch(node, "/watch?key=quiet")
            revision = [put(node, "busy") for _ in range(3)][-1]
            quiet.read_until_id(revision)
            node.ok("POST", "/compact", {"revision": revision})
            self.assertEqual(Watch(node, "/watch?from=2").read_data()["error"], "compacted")
            quiet = Watch(node, "/watch?key=quiet", quiet.last_id)
            revision = put(node, "quiet")
            self.assertEqual(quiet.read_data()["revision"], revision)

            append(node, "kept")
            backup = cluster.path / "backup"
            backup.write_bytes(node.ok("GET", "/snapshot").body)
            lost_revision = put(node, "quiet")
            append(node, "lost")
            node.wipe().start(f"--restore={backup}").wait_until_ready()

            for target, last_id in ("/watch", revision), ("/watch", lost_revision), ("/log/watch", 1):
                self.assertEqual(Watch(node, target, str(last_id)).read_data()["error"], "compacted")
            restored = node.ok("GET", "/history").json()["revision"]
            fresh = [Watch(node, target) for target in ("/watch", f"/watch?from={restored}")]
            log = Watch(node, "/log/watch", "0")
            revision = put(node, "quiet")
            append(node, "new")
            for watch in fresh:
                self.assertEqual(watch.read_data()["revision"], revision)
            self.assertEqual(log.read_data()["value"], "new")

    def test_large_values_arrive_whole_and_the_number_of_watches_is_configurable(self):
        with Cluster(size=1, settings="limits { streams = 3 }") as cluster:
            node, = cluster.start()
            plain, previous, log = (Watch(node, target)
                                    for target in ("/watch", "/watch?previous=true", "/log/watch"))
            self.assertEqual(Watch(node, "/watch").response.status, 503)
            values = ['"\n' * 50_000, "b" * 100_000]
            for value in values:
                put(node, "large", value)
                append(node, value)
            for old, value in zip([None, *values], values):
                self.assertEqual(log.read_data()["value"], value)
                event, = plain.read_data()["events"]
                self.assertEqual((event["entry"]["value"], event.get("previous")), (value, None))
                event, = previous.read_data()["events"]
                self.assertEqual(event["entry"]["value"], value)
                self.assertEqual(event.get("previous", {}).get("value"), old)
