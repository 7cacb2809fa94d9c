# SPDX-License-Identifier: BSD-3-Clause
"""`quorate import-etcd` with a source and a cluster that fail now and then, and with many or large keys."""
import base64
import bisect
import collections
import contextlib
import http.server
import json
import random
import threading
import unittest

from cli_support import CommandLine, error, response
from cluster import Cluster
from etcd_json import Gateway, encoded


@contextlib.contextmanager
def served(answer):
    """Yields the address of a server that sends the raw reply `answer(path, headers, body)`."""
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            body = self.rfile.read(int(self.headers["Content-Length"]))
            with contextlib.suppress(OSError):
                self.wfile.write(answer(self.path, self.headers, body))

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        try:
            yield f"127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


def lines(*messages):
    return response(200, "".join(encoded(message) + "\n" for message in messages).encode())


class Source:
    """etcd's JSON gateway for keys that are never changed. The n-th key is written at revision n + 2."""

    def __init__(self, pairs):
        self.entries = []
        self.page_bytes_max = 1 << 30
        self.faults = collections.defaultdict(list)  # the next replies, by the kind of request
        self.counted = self.pages = 0
        self.write(pairs)

    def write(self, pairs):
        for key, value in pairs:
            revision = len(self.entries) + 2
            self.entries.append({"key": key, "value": value, "version": 1, "lease": 9 * (key == b"leased"),
                                 "create_revision": revision, "mod_revision": revision})
        self.ordered = sorted(self.entries, key=lambda entry: entry["key"])
        self.keys = [entry["key"] for entry in self.ordered]

    def __call__(self, path, _, body):
        request = json.loads(body)
        kind = "page" if "range_end" in request else path.rsplit("/", 1)[1]
        if self.faults[kind]:
            return self.faults[kind].pop()
        answer = {"header": {"cluster_id": 7, "revision": len(self.entries) + 1}}
        if kind == "watch":
            start = int(request["create_request"]["start_revision"])
            return lines({"result": {"events": [{"kv": entry} for entry in self.entries[start - 2:]]}})
        if kind == "page":
            key, end = (base64.b64decode(request[field]) for field in ("key", "range_end"))
            first = bisect.bisect_left(self.keys, key)
            last = len(self.keys) if end == b"\0" else bisect.bisect_left(self.keys, end)
            page = self.ordered[first:min(last, first + int(request["limit"]))]
            if sum(len(entry["value"]) for entry in page) > self.page_bytes_max:
                return b""
            self.counted += last - first
            self.pages += 1
            answer |= {"kvs": page, "count": last - first}
        return lines(answer | {"grantedTTL": 600})


class ImportFaults(CommandLine, unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(1, etcd=True, tls=False))
        [self.node] = self.cluster.start()

    def assert_imported(self, source):
        with Gateway(self.node) as etcd:
            self.assertTrue(etcd.pairs(b"\0", range_end=b"\0")
                            == [(entry["key"], entry["value"]) for entry in source.ordered])

    def test_every_request_to_the_source_is_repeated(self):
        source = Source([(b"a", b"1"), (b"leased", b"2")])
        command = ["import-etcd", f"--from={self.enterContext(served(source))}"]
        self.run_cli(*command)
        source.write([(b"b", b"3")])
        failures = [response(500, {"code": 2, "message": "transport is closing"}),
                    response(408, {"code": 1, "message": "context canceled"}),
                    response(429, b"slow down"), response(200, b'{"header":'), b"HTTP/1.1 2x\r\n\r\n"]
        for kind in "page", "leases", "timetolive":
            source.faults[kind] = failures.copy()
        created = {"result": {"created": True}}
        source.faults["watch"] = [lines(created, {"error": {field: 14, "message": "EOF"}})
                                  for field in ("code", "grpc_code")]
        source.faults["watch"].append(lines({"result": {"canceled": True, "cancel_reason": "no leader"}}))
        self.run_cli(*command, "--finish")
        self.assertFalse(any(source.faults.values()))
        self.assert_imported(source)

    def test_a_refused_user_is_not_retried(self):
        source = Source([(b"a", b"1")])
        source.faults["page"] = [response(403, {"code": 7, "message": "etcdserver: permission denied"})]
        self.fails(1, "--from-user", "import-etcd", f"--from={self.enterContext(served(source))}")

    def test_steps_outlast_outages_of_the_cluster_and_lost_responses(self):
        attempts = collections.Counter()

        def proxy(path, headers, body):
            attempts[body] += 1
            is_step = path.startswith("/command")
            # One call of the command's HTTP client makes fewer attempts within its timeout.
            if is_step and len(attempts) == 2 and attempts[body] < 25:
                return error(503, "no_quorum")
            passed = {name: headers[name] for name in ("Idempotency-Key", "Content-Type") if name in headers}
            answer = self.node.request("POST", path, body, passed)
            is_lost = is_step and attempts[body] < (25 if len(attempts) == 3 else 2)
            return b"" if is_lost else response(answer.status, answer.body)

        source = Source([(b"a", b"1"), (b"leased", b"2")])
        with served(source) as origin, served(proxy) as target:
            result = self.cluster.cli("--timeout=2s", f"--endpoints={target}", "import-etcd", "--finish",
                                      f"--from={origin}")
        self.assertEqual(result.returncode, 0, result.stderr)
        self.assert_imported(source)

    def test_a_page_that_the_source_cannot_deliver_shrinks(self):
        source = Source([(b"a/%03d" % number, b"v") for number in range(200)]
                        + [(b"b/%03d" % number, bytes(20_000)) for number in range(12)])
        source.page_bytes_max = 50_000
        self.run_cli("import-etcd", "--finish", f"--from={self.enterContext(served(source))}")
        self.assert_imported(source)

    def test_the_source_does_not_count_all_remaining_keys_for_each_page(self):
        draw = random.Random(1)
        keys = {b"/registry/%s/namespace-%d/object-%05d" % (kind, number % 7, number)
                for kind in (b"events", b"pods") for number in range(8_000)}
        keys |= {draw.randbytes(draw.randrange(1, 9)) for _ in range(4_000)}
        keys |= {b"\xff" * 300 + b"%d" % number for number in range(2_000)} | {b"\0", b"\xff" * 4096}
        source = Source((key, b"v") for key in sorted(keys))
        self.run_cli("import-etcd", f"--from={self.enterContext(served(source))}")
        self.assertEqual(self.json("import-etcd", "--status")["keys"], len(keys))
        self.assertLess(source.counted, 25 * len(keys))
        self.assertLess(source.pages, len(keys) / 40)
