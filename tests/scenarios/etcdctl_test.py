# SPDX-License-Identifier: BSD-3-Clause
"""An unmodified etcdctl, from QUORATE_ETCDCTL or PATH, against three nodes with TLS."""
import base64
import json
import os
import shutil
import subprocess
import unittest

from cluster import FULL_RUN, TIMEOUT_SECONDS, Cluster, wait_until

ETCDCTL = os.environ.get("QUORATE_ETCDCTL") or shutil.which("etcdctl")


@unittest.skipUnless(ETCDCTL, "etcdctl is not installed (Debian package etcd-client)")
class Etcdctl(unittest.TestCase):
    def command(self, nodes=None):
        urls = ",".join(f"https://{node.etcd_address}" for node in nodes or self.cluster.nodes)
        # etcdctl refuses a flag that an inherited ETCDCTL_ variable also sets.
        return ["env", "--ignore-environment", shutil.which(ETCDCTL), f"--endpoints={urls}",
                "--cacert=certs/ca.pem", "--cert=certs/admin.pem", "--key=certs/admin.key",
                "--dial-timeout=60s", "--command-timeout=60s"]

    def etcdctl(self, *arguments, stdin="", nodes=None, error=None):
        result = subprocess.run([*self.command(nodes), *arguments], cwd=self.cluster.path, input=stdin,
                                capture_output=True, text=True, timeout=TIMEOUT_SECONDS)
        self.assertEqual(result.returncode != 0, bool(error), (arguments, result.stdout, result.stderr))
        self.assertIn(error or "", result.stderr)
        return result.stdout

    def words(self, *arguments, **options):
        return self.etcdctl(*arguments, **options).split()

    def json(self, *arguments, **options):
        return json.loads(self.etcdctl("--write-out=json", *arguments, **options))

    def test_an_operators_commands(self):
        with Cluster(etcd=True) as self.cluster:
            self.cluster.start()
            self.check_keys()
            self.check_leases_and_locks()
            self.check_cluster()
            if FULL_RUN:
                self.check_users()
            self.check_a_killed_node()

    def check_keys(self):
        first = self.json("put", "app/a", "1")["header"]["revision"]
        self.assertEqual(self.words("put", "app/a", "2", "--prev-kv"), ["OK", "app/a", "1"])
        self.assertEqual(self.cluster.nodes[1].ok("GET", "/kv/app%2Fa").body, b"2")
        self.assertEqual(self.words("txn", stdin='value("app/a") = "2"\n\nput app/b 3\n\nget app/a\n\n'),
                         ["SUCCESS", "OK"])
        self.assertEqual(self.words("get", "app/", "--prefix", "--order=DESCEND"),
                         ["app/b", "3", "app/a", "2"])
        self.assertEqual(self.words("get", "app/a", f"--rev={first}"), ["app/a", "1"])
        self.assertEqual(self.words("del", "app/", "--prefix"), ["2"])
        self.etcdctl("compact", str(first + 1))
        self.etcdctl("get", "app/a", f"--rev={first}", error="required revision has been compacted")

    def check_leases_and_locks(self):
        lease = self.words("lease", "grant", "600")[1]
        self.etcdctl("put", "leased", "x", f"--lease={lease}")
        self.assertIn("TTL(600)", self.etcdctl("lease", "keep-alive", "--once", lease))
        self.assertIn("attached keys([leased])", self.etcdctl("lease", "timetolive", "--keys", lease))
        self.etcdctl("lease", "revoke", lease)
        self.assertEqual(self.words("get", "leased"), [])
        self.assertEqual(self.words("lock", "mutex", shutil.which("echo"), "held"), ["held"])

    def check_cluster(self):
        members = self.json("member", "list")["members"]
        self.assertEqual({member["name"]: member["clientURLs"] for member in members},
                         {node.name: [f"https://{node.etcd_address}"] for node in self.cluster.nodes})
        statuses = self.json("endpoint", "status")
        self.assertEqual({status["Status"]["header"]["member_id"] for status in statuses},
                         {member["ID"] for member in members})
        self.assertEqual([one["health"] for one in self.json("endpoint", "health")], [True] * 3)
        self.etcdctl("snapshot", "save", "backup", nodes=self.cluster.nodes[:1])
        self.assertEqual(self.cluster.cli("snapshot", "verify", "backup").returncode, 0)

    def check_users(self):
        self.etcdctl("user", "add", "reader:a-password")
        self.etcdctl("role", "add", "readers")
        self.etcdctl("role", "grant-permission", "readers", "read", "app/", "--prefix")
        self.etcdctl("user", "grant-role", "reader", "readers")
        self.assertEqual(self.words("user", "get", "reader"), ["User:", "reader", "Roles:", "readers"])

    def check_a_killed_node(self):
        def watched():
            lines = self.cluster.log("watch").splitlines(keepends=True)
            responses = [json.loads(line) for line in lines if '"Events"' in line and line.endswith("\n")]
            return [base64.b64decode(event["kv"]["value"]) for one in responses for event in one["Events"]]

        first = self.json("put", "watched", "0")["header"]["revision"]
        self.cluster.spawn("watch", *self.command(), "--write-out=json", "watch", "watched", f"--rev={first}")
        wait_until("the first event", watched)
        self.cluster.nodes[0].kill()
        # A write may time out while the others recover, so this one can be repeated.
        swap = b'value("watched") = "0"\n\nput watched 1\n\n\n'
        wait_until("a write", lambda: subprocess.run([*self.command(), "txn"], cwd=self.cluster.path,
                                                     input=swap, capture_output=True).returncode == 0)
        wait_until("the second event", lambda: len(watched()) > 1)
        self.assertEqual(watched(), [b"0", b"1"])
