# SPDX-License-Identifier: BSD-3-Clause
"""`quorate import-etcd`, with the etcd port of a second cluster as its source."""
import base64
import json
import shutil
import time
import unittest

from cli_support import CommandLine, response, scripted_server
from cluster import TIMEOUT_SECONDS, Cluster, full_run_only, wait_until
from grpc_client import encode


def base64_text(data):
    return base64.b64encode(data).decode()


def gateway(cluster, path, **fields):
    body = {name: base64_text(value) if isinstance(value, bytes) else value for name, value in fields.items()}
    return cluster.nodes[0].ok("POST", "/v3/" + path, body, etcd=True).json()


def contents(cluster, **fields):
    answer = gateway(cluster, "kv/range", key=b"\0", range_end=b"\0", **fields)
    return answer["header"]["revision"], answer.get("kvs", [])


class Import(CommandLine, unittest.TestCase):
    def setUp(self):
        self.source = self.enterContext(Cluster(size=1, etcd=True))
        self.cluster = self.enterContext(Cluster(size=1, etcd=True))
        [self.source_node], [self.node] = self.source.start(), self.cluster.start()
        certs = self.source.path / "certs"
        self.origin = [f"--from=https://{self.source_node.etcd_address}", f"--from-cacert={certs}/ca.pem"]
        self.command = ["import-etcd", *self.origin, f"--from-cert={certs}/admin.pem",
                        f"--from-key={certs}/admin.key"]

    def put(self, key, value=b"value", **fields):
        return int(gateway(self.source, "kv/put", key=key, value=value, **fields)["header"]["revision"])

    def status(self):
        return self.json("import-etcd", "--status")

    def send_step(self, step, field, message):
        """Sends a kvs.msg.Import, as a process that is then killed."""
        self.node.ok("POST", "/command?service=1", encode({12: {1: step, field: message}}))

    def test_a_live_source_with_kills_and_a_compaction(self):
        self.check_that_a_wrong_source_changes_nothing()
        lease = gateway(self.source, "lease/grant", TTL=600)["ID"]
        self.put(b"\0\xff")
        self.put(b"leased", lease=lease)
        # More keys than the first page holds.
        keys = [{"key": base64_text(b"key%d" % number)} for number in range(30)]
        gateway(self.source, "kv/txn", success=[{"request_put": key} for key in keys])
        self.put(b"key5")
        self.run_cli(*self.command)
        self.assertEqual(self.status(), {"phase": "following", "revision": 5, "keys": 32})
        self.fails(1, "import", "put", "key", "too early")
        for path in ("/health", "/readyz"):
            self.assertEqual(self.node.request("GET", path, etcd=True).status, 503)

        self.put(b"skipped")
        gateway(self.source, "kv/compaction", revision=self.put(b"skipped"))
        follower = self.stream("follower", *self.command, "--follow")
        wait_until("the second copy", lambda: "caught up" in self.cluster.log("follower"))
        self.assertIn("copying all keys again", self.cluster.log("follower"))
        start, before = contents(self.source)
        for node in (self.node, self.source_node):
            node.kill().start().wait_until_ready()
        self.put(b"large", b"x" * 1_500_000)
        gateway(self.source, "kv/deleterange", key=b"key1", range_end=b"key2")
        last = self.put(b"key0", b"")
        wait_until("the follower", lambda: self.status()["revision"] == last)

        lines = self.run_cli("--json", *self.command, "--finish").stdout.splitlines()
        self.assertEqual(json.loads(lines[0])["phase"], "verifying")
        self.assertEqual(json.loads(lines[-1]), {"phase": "finished", "revision": last, "keys": 23})
        self.assertEqual(follower.wait(TIMEOUT_SECONDS), 0)
        self.assertEqual(contents(self.cluster), contents(self.source))
        self.assertEqual(contents(self.cluster, revision=start)[1], before)
        copied = gateway(self.cluster, "lease/timetolive", ID=lease, keys=True)
        self.assertEqual((copied["grantedTTL"], copied["keys"]), ("600", [base64_text(b"leased")]))
        self.assertEqual(self.number("put", "key", "moved"), last + 1)

        self.assertIn(b"finished earlier", self.run_cli(*self.command, "--finish").stderr)
        self.put(b"late")
        self.assertIn(b"lacks those changes", self.run_cli(*self.command, "--finish").stderr)
        self.fails(1, "not empty", *self.command)
        self.fails(1, "No import is in progress", "import-etcd", "--abandon")

    def test_resuming_verifying_and_abandoning(self):
        def entry(key, revision, value=b"value"):
            return {1: key, 2: revision, 3: revision, 4: 1, 5: value}

        self.put(b"a")
        self.put(b"b")
        source = int(gateway(self.source, "kv/range", key=b"a")["header"]["cluster_id"])
        self.send_step(0, 2, {1: source, 2: 3})
        self.send_step(1, 3, {1: entry(b"a", 2, b"wrong")})
        result = self.run_cli(*self.command, "--finish", code=1)
        self.assertIn(b"resuming", result.stderr)
        self.assertIn(b"'a' has another value", result.stderr)
        self.assertEqual(self.json("import-etcd", "--abandon"), {"phase": "none", "revision": 3, "keys": 0})
        self.assertEqual(contents(self.cluster), ("3", []))

        # Interrupted within a revision, and resumed with a password.
        self.send_step(4, 2, {1: source, 2: 3})
        self.send_step(5, 3, {1: [entry(b"a", 2), entry(b"b", 3)], 2: True})
        gateway(self.source, "kv/deleterange", key=b"a", range_end=b"c")
        self.send_step(6, 4, {1: {1: 1, 2: {1: b"a", 3: 4}}, 2: True})
        self.put(b"c")
        self.source_node.ok("PUT", "/access/users/mover", {"password": "a-password", "roles": ["admin"]})
        self.fails(1, "--from-user", "import-etcd", *self.origin)
        self.run_cli("import-etcd", *self.origin, "--finish", "--from-user=mover", "--from-password-file=-",
                     stdin=b"a-password\n")
        self.assertEqual(contents(self.cluster), contents(self.source))
        self.assertEqual(contents(self.cluster, revision=4)[1], [])

    def check_that_a_wrong_source_changes_nothing(self):
        self.fails(2, "--from must name", "import-etcd")
        self.fails(2, "only one of", *self.command, "--finish", "--follow")
        self.fails(1, "--from-cacert", "import-etcd", self.origin[0])
        copy = shutil.copytree(self.source.path / "certs", self.source.path / "copy")
        self.run_cli("cert", f"--dir={copy}", "revoke", "n1")
        self.fails(1, "revoked", *self.command, f"--from-crl={copy}/crl.pem")
        self.fails(1, "client URL of etcd", "import-etcd", f"--from=https://{self.source_node.address}",
                   *self.command[2:])
        with scripted_server(response(200, b"<html>")) as (address, _):
            self.fails(1, "JSON gateway", "import-etcd", f"--from={address}")
        self.assertEqual(self.status(), {"phase": "none", "revision": 1, "keys": 0})

    def test_importing_a_cluster_into_itself_leaves_it_open(self):
        began = time.monotonic()
        self.fails(1, "this cluster itself", "import-etcd", f"--from=https://{self.node.etcd_address}",
                   "--from-cacert=certs/ca.pem", "--from-cert=certs/admin.pem", "--from-key=certs/admin.key")
        self.assertLess(time.monotonic() - began, 60, "it must not wait for its whole --timeout")
        self.assertEqual(self.number("put", "key", "value"), 2)

    @full_run_only
    def test_a_busy_source_prevents_finishing(self):
        def answer(revision, **fields):
            return response(200, {"header": {"cluster_id": "7", "revision": str(revision)}} | fields)

        put = {"kv": {"key": base64_text(b"busy"), "create_revision": 2, "mod_revision": 2, "version": 1}}
        watch = response(200, json.dumps({"result": {"events": [put]}}).encode() + b"\n")
        # The source changes after its keys and leases have been read.
        with scripted_server(*[answer(1)] * 7, answer(2), watch) as (address, _):
            result = self.run_cli("import-etcd", f"--from={address}", "--finish", code=1)
        self.assertIn(b"still being written (key 'busy')", result.stderr)
        self.assertEqual(self.status()["phase"], "following")
        self.fails(1, "another etcd", *self.command)
