# SPDX-License-Identifier: BSD-3-Clause
"""A user's text cannot command the terminal of an operator who reads the logs or the metrics."""
import json
import unittest
import urllib.parse

from actor_events_test import PATIENT, PROGRAM, REMIND
from cluster import Cluster, wait_until

TEXT = "a\x1b\u009b\u202ez"
QUOTED = urllib.parse.quote(TEXT)


class ControlCharactersTest(unittest.TestCase):
    def assert_harmless(self, text):
        self.assertFalse(set(text) & set(TEXT[1:-1]))

    def test_metrics_and_the_audit_log_escape_them(self):
        with Cluster(1, settings="audit { writes = true }") as cluster:
            [node] = cluster.start(program=PROGRAM, BANK_TIMERS="1")
            node.ok("POST", f"{REMIND}wait_for=Reminded&{PATIENT}", {"account": "a"})
            node.ok("PUT", f"/actors/reminders/lease?consumer={QUOTED}&worker=a&types=Reminded&{PATIENT}")
            label = rb'"a\\x1b\\xc2\\x9b\\xe2\\x80\\xaez"'
            wait_until("the consumer's series", lambda: label in node.ok("GET", "/metrics").body)
            self.assert_harmless(node.ok("GET", "/metrics").body.decode())

            node.ok("PUT", "/kv/" + QUOTED, "1")
            audit = (node.directory / "audit.log").read_text()
            self.assert_harmless(audit)
            self.assertEqual(json.loads(audit.splitlines()[-1])["keys"][0]["key"], TEXT)

    def test_the_log_escapes_them(self):
        for log_format, shown in ("text", r"a?\xc2\x9b\xe2\x80\xaez"), ("json", r"\u009b\u202ez"):
            with Cluster(1, tls=False) as cluster:
                node = cluster.nodes[0]
                # The log names the data directory.
                node.directory = cluster.path / TEXT
                node.start("--log-format=" + log_format).wait_until_ready().stop()
                self.assertIn(shown, node.log())
                self.assert_harmless(node.log())
