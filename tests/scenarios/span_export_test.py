# SPDX-License-Identifier: BSD-3-Clause
"""A node's OTLP/HTTP exporter."""
import unittest

from cluster import Cluster, wait_until
from scripted_server import ScriptedServer


class SpanExportTest(unittest.TestCase):
    def test_only_retryable_responses_repeat_a_batch(self):
        responses = [(429, ""), (200, "{}"), (400, ""), (200, "{}")]
        try:
            collector = ScriptedServer(*responses, host="::1")
        except OSError:
            collector = ScriptedServer(*responses)
        settings = f'observe {{ traces = "http://{collector.address}/v1/traces" }}'
        with collector, Cluster(1, settings=settings, tls=False) as cluster:
            node, = cluster.start()
            for digit, request_count in (("a", 2), ("b", 3), ("c", 4)):
                node.ok("PUT", "/kv/k", "v", {"traceparent": f"00-{digit * 32}-{'1' * 16}-01"})
                wait_until("the export", lambda: len(collector.requests) >= request_count)
            for digit, (path, headers, body) in zip("aabc", collector.requests):
                self.assertEqual((path, headers["Host"]), ("/v1/traces", collector.address))
                self.assertIn(digit.encode() * 32, body)

    def test_a_failing_collector_is_logged_once_and_its_spans_are_counted(self):
        with ScriptedServer((404, ""), (404, ""), (200, "{}")) as collector:
            settings = f'observe {{ traces = "http://{collector.address}/v1/traces" }}'
            with Cluster(1, settings=settings, tls=False) as cluster:
                node, = cluster.start()
                for request_count in 1, 2, 3:
                    node.ok("PUT", "/kv/k", "v", {"traceparent": f"00-{'a' * 32}-{'1' * 16}-01"})
                    wait_until("the export", lambda: len(collector.requests) >= request_count)
                wait_until("the recovery", lambda: "/v1/traces again" in node.log())
                self.assertEqual(node.log().count("it responds with the status 404"), 1)
                metrics = node.ok("GET", "/metrics").body
                self.assertRegex(metrics, b"\nquorate_trace_dropped_spans_total [1-9]")

    def test_rejected_spans_are_counted_and_not_sent_again(self):
        partial = '{"partialSuccess":{"rejectedSpans":"1","errorMessage":"the quota is used up"}}'
        with ScriptedServer((200, partial)) as collector:
            settings = f'observe {{ traces = "http://{collector.address}/v1/traces" }}'
            with Cluster(1, settings=settings, tls=False) as cluster:
                node, = cluster.start()
                node.ok("PUT", "/kv/k", "v", {"traceparent": f"00-{'a' * 32}-{'1' * 16}-01"})
                wait_until("the warning", lambda: "the quota is used up" in node.log())
                self.assertEqual((node.gauge("trace_dropped_spans_total"), len(collector.requests)), (1, 1))

    def test_the_last_spans_are_exported_at_a_stop_with_their_tracestate(self):
        with ScriptedServer(*[(200, "{}")] * 2) as collector:
            settings = f'observe {{ traces = "http://{collector.address}/v1/traces" }}'
            with Cluster(1, settings=settings, tls=False) as cluster:
                node, = cluster.start()
                context = {"traceparent": f"00-{'a' * 32}-{'1' * 16}-01", "tracestate": "vendor=abc"}
                node.ok("PUT", "/kv/k", "v", context)
                node.stop()
            self.assertIn(b'"traceState":"vendor=abc"', b"".join(body for *_, body in collector.requests))
