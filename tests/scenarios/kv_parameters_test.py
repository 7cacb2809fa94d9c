# SPDX-License-Identifier: BSD-3-Clause
"""The documented parameters of the key-value API, in combination and at their limits."""
import itertools
import unittest
from urllib.parse import quote, urlencode

from cluster import Cluster

KEY_BYTES_MAX = 4096
PAIR_BYTES_MAX = 1536 * 1024
TTL_MS_MAX = 9_000_000_000_000


class KvParametersTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.node, = cls.enterClassContext(Cluster(size=1, tls=False)).start()

    def put(self, key, value="", query="", headers=None):
        return self.node.ok("PUT", f"/kv/{quote(key, safe='')}{query}", value, headers).json()["revision"]

    def txn(self, query="", **parts):
        return self.node.request("POST", f"/txn{query}", parts)

    def read_pages(self, parameters):
        page = self.node.ok("GET", f"/kv?{urlencode(parameters)}").json()
        yield page
        if "next" in page:
            yield from self.read_pages(parameters | {"after": page["next"]})

    def test_range_parameters_work_in_every_combination(self):
        old = {key: "old" for key in ("r/a", "r/b", "r/b" + "x" * (KEY_BYTES_MAX - 3), "r/c", "r0")}
        revision = [self.put(key, value) for key, value in old.items()][-1]
        self.node.ok("DELETE", "/kv/r%2Fc")
        current = {key: value for key, value in old.items() if key != "r/c"} | {"r/a": "new", "r/d": "new"}
        self.put("r/a", "new")
        self.put("r/d", "new")
        choices = {"prefix": ["r", "r/"], "from": [None, "r/b"], "to": [None, "r/d", "a"],
                   "limit": [1, 10_000], "revision": [None, revision], "keys_only": [None, "true"],
                   "count_only": [None, "true"], "consistency": [None, "local"]}
        for values in itertools.product(*choices.values()):
            given = {name: value for name, value in zip(choices, values) if value is not None}
            expected = [(key, None if "keys_only" in given else value)
                        for key, value in sorted((old if "revision" in given else current).items())
                        if key.startswith(given["prefix"])
                        and given.get("from", "") <= key < given.get("to", "z")]
            pages = list(self.read_pages(given))
            if "count_only" in given:
                self.assertEqual([page["count"] for page in pages], [len(expected)], given)
            else:
                found = [(entry["key"], entry.get("value")) for page in pages for entry in page["entries"]]
                self.assertEqual(found, expected, given)

    def test_a_put_takes_all_its_parameters_at_their_limits(self):
        key = "p" + "é" * 2047 + "p"
        content_type = "text/" + "x" * 251
        value = b"v" * (PAIR_BYTES_MAX - KEY_BYTES_MAX - len(content_type))
        lease = self.node.ok("POST", "/leases", {"ttl_ms": TTL_MS_MAX}).json()["id"]
        query = f"?lease={lease}&ttl_ms={TTL_MS_MAX}&ordered=true&wait=true&timeout_ms=60000"
        headers = {"Content-Type": content_type, "Idempotency-Key": "i" * 128, "If-None-Match": "*"}
        revision = self.put(key, value, query, headers)
        self.assertEqual(self.put(key, value, query, headers), revision)
        self.assertEqual(self.node.request("PUT", f"/kv/{quote(key)}", value + b"v", headers).status, 413)
        self.assertEqual(self.node.ok("GET", f"/leases/{lease}").json()["keys"], [{"key": key}])
        deleted = self.txn(success=[{"delete": {"key": key, "previous": True}}]).json()["responses"][0]
        self.assertEqual(deleted["delete"]["previous"][0]["value"].encode(), value)
        self.assertEqual(self.node.ok("GET", f"/kv/{quote(key)}?revision={revision}").body, value)

    def test_a_transaction_may_reach_its_limits_and_not_exceed_them(self):
        def parts(count, operation):
            keys = [f"t{number}" for number in range(count)]
            operations = [{operation: {"key": key}} for key in keys]
            compare = [{"key": key, "is": "<", "version": 9} for key in keys]
            return {"compare": compare, "success": operations, "failure": operations}

        def nested(depth, operation):
            return {"success": [{"txn": nested(depth - 1, operation)}]} if depth > 1 else parts(1, operation)

        for operation in "put", "get", "delete":
            self.assertEqual(len(self.txn(**parts(128, operation)).json()["responses"]), 128)
            self.assertEqual(self.txn(**parts(129, operation)).status, 413)
            self.assertEqual(self.txn(**nested(8, operation)).status, 200)
            self.assertEqual(self.txn(**nested(9, operation)).status, 413)

    def test_a_read_only_transaction_is_not_logged_and_returns_what_a_logged_one_does(self):
        first = self.put("o/a", "1")
        self.put("o/a", "2")
        self.put("o/b", "3")
        gets = [{"get": {"prefix": "o/", "limit": 1, "revision": at, "keys_only": keys, "count_only": count}}
                for at, keys, count in itertools.product((0, first), (False, True), (False, True))]
        for parts in ({}, {"success": [*gets, {"txn": {"success": gets}}]},
                      {"compare": [{"prefix": "o/", "is": "=", "value": "2"}], "failure": gets}):
            logged = self.txn("?ordered=true", **parts).json()
            # In the log, a second body under the same key would be rejected.
            self.assertEqual(self.node.ok("POST", "/txn", parts, {"Idempotency-Key": "one"}).json(), logged)
            self.assertEqual(self.txn("?consistency=local", **parts).json(), logged)
        self.assertEqual(self.txn(success=[{"get": {"key": "o/a", "revision": 10 ** 9}}]).status, 416)
        self.assertEqual(self.txn("?consistency=local", failure=[{"put": {"key": "o/a"}}]).status, 400)

    def test_every_json_endpoint_gives_the_position_of_a_syntax_error(self):
        for request in ("POST /txn", "POST /compact", "PUT /history", "POST /leases", "POST /kv/n/increment",
                        "POST /log/trim", "PUT /balancer", "PUT /log_level", "PUT /cluster/protocol",
                        "PUT /access/roles/reader"):
            error = self.node.request(*request.split(), '{\n  "a": 1,\n}').json()
            self.assertEqual(error["error"], "malformed_json", request)
            self.assertIn("at byte 13 (line 3, column 1)", error["message"], request)
