# SPDX-License-Identifier: BSD-3-Clause
"""Snapshots in etcd's format. tests/etcd/move_suite.py runs `Moves` with a real etcd on one side."""
import json
import unittest

from cluster import TIMEOUT_SECONDS, Cluster
from etcd_json import revision
from etcd_mode import ETCDUTL, REFERENCE, EtcdCluster, fingerprint, needs_etcdctl, quorate_only


def fill(node):
    """Writes one of everything, and returns the revisions that are not compacted."""
    node("lease/grant", ID=7, TTL=3_600)
    node("kv/txn", success=[{"request_put": {"key": b"app/%d" % i, "value": b"v" * i}} for i in range(128)])
    node("kv/put", key=b"\0\xff", value=bytes(range(256)) * 1_000)
    oldest = revision(node("kv/deleterange", key=b"app/5"))
    node("kv/put", key=b"app/1", value=b"leased", lease=7)
    node("kv/compaction", revision=oldest, physical=True)
    newest = revision(node("kv/deleterange", key=b"app/2", range_end=b"app/4"))
    for command in ("user add root:root-password", "role add root", "user grant-role root root",
                    "role add reader", "role grant-permission reader read app/ --prefix",
                    "user add App.1:app-password", "user grant-role App.1 reader", "auth enable"):
        node.etcdctl(*command.split())
    return range(oldest, newest + 1)


def contents(node, revisions):
    lists = [node.json("get", "", "--prefix", f"--rev={number}") for number in revisions]
    lease = node.json("lease", "timetolive", "7", "--keys")
    return ([(revision(one), one["kvs"]) for one in lists], lease["granted-ttl"], lease["keys"],
            node.json("role", "get", "reader")["perm"], node.etcdctl("user", "get", "App.1"))


@needs_etcdctl
class Moves(unittest.TestCase):
    from_etcd = to_etcd = REFERENCE

    def test_keys_history_leases_users_and_roles_arrive(self):
        with EtcdCluster(1, self.from_etcd) as source, EtcdCluster(3, self.to_etcd) as target:
            old, = source.start()
            revisions = fill(old)
            expected, snapshot = contents(old, revisions), old.save()
            status = source.run(ETCDUTL, "snapshot", "status", "--write-out=json", snapshot)
            self.assertEqual(json.loads(status.stdout)["revision"], revisions[-1])
            files = [fingerprint(node.restore(snapshot).directory / "member") for node in target.nodes]
            first, second, third = target.start()
            self.assertEqual(contents(third, revisions), expected)
            self.assertIn("compacted", first.try_etcdctl("get", "a", f"--rev={revisions[0] - 1}").stderr)
            user = "--user=App.1:app-password"
            self.assertEqual(second.etcdctl(user, "get", "app/1", identity="admin"), "app/1\nleased\n")
            self.assertIn("permission denied", second.try_etcdctl(user, "put", "app/1", "x").stderr)
            self.assertIn("authentication failed", second.try_etcdctl(user + "x", "get", "app/1").stderr)
            for command in ("member list", "alarm list", "endpoint health"):
                second.etcdctl(*command.split(), identity="n1")
            self.assertIn("permission denied", second.try_etcdctl("get", "app/1", identity="n1").stderr)

            joiner = first.add(target.add_node()).wait_until_ready()
            self.assertEqual(contents(joiner, revisions), expected)
            first.etcdctl("lease", "revoke", "7")
            after = second.kill().start().wait_until_ready().json("get", "app/1")
            self.assertEqual((revision(after), after.get("kvs")), (revisions[-1] + 1, None))
            if not self.to_etcd:
                for node, originals in zip(target.nodes, files):
                    found = fingerprint(node.directory / "member")
                    for path, original in originals.items():
                        self.assertEqual(found[path.parent / "etcd-original" / path.name], original)

    def test_damaged_and_different_databases_are_refused(self):
        if self.to_etcd:
            self.skipTest("etcd does not check them")
        with EtcdCluster(1, self.from_etcd) as source, EtcdCluster(2) as target:
            old, = source.start()
            empty = old.save("empty.db")
            old("kv/put", key=b"k", value=b"v" * 100_000)
            first, second = target.nodes
            database = first.restore(old.save()).directory / "member/snap/db"
            whole = database.read_bytes()
            for content, reason in ((whole[:50_000], "truncated"), (b"", "not an etcd database"),
                                    (whole[:8_192].ljust(len(whole), b"\0"), "damaged")):
                database.write_bytes(content)
                self.assertIn(reason, first.refusal())
            database.write_bytes(whole)
            second.restore(empty, f"--initial-cluster={second.name}={second.peer_url}")
            self.assertIn("would each form a cluster", second.refusal())
            second.wipe().restore(empty).start()
            first.start().wait_for_log("different etcd snapshot")
            second.wipe().start().wait_for_log("here none")
            second.wipe().restore(source.path / "snapshot.db").start().wait_until_ready()
            first.stop()
            database.unlink()
            database.write_bytes(whole)
            self.assertIn("two versions of the data", first.refusal())


@needs_etcdctl
class NativeRestore(unittest.TestCase):
    @quorate_only
    def test_restore_takes_the_file_unless_it_is_damaged(self):
        with EtcdCluster(1) as source, Cluster(1) as target:
            old, = source.start()
            fill(old)
            snapshot, (node,) = old.save(), target.nodes
            (target.path / "damaged.db").write_bytes(snapshot.read_bytes().replace(b"leased", b"Leased"))
            self.assertGreater(node.start("--restore=damaged.db").process.wait(TIMEOUT_SECONDS), 0)
            self.assertIn("checksum mismatch", node.log())
            node.start(f"--restore={snapshot}").wait_until_ready()
            self.assertEqual(node.ok("GET", "/kv/app%2F1").body, b"leased")
            self.assertEqual(node.request("GET", "/kv/app%2F1", identity=None).status, 401)
