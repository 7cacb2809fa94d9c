# SPDX-License-Identifier: BSD-3-Clause
"""One bad part of a target or of a cluster does not stop the backup of the rest."""
import json
import shutil

from backup_rig import (KEYS, WAIT, BackupCase, Proxy, S3Server, create_keyspace, load_balancer, make_old,
                        reply)
from cluster import BUILD, TIMEOUT_SECONDS, Cluster


class Targets(BackupCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(1))
        [cls.node] = cls.cluster.start()
        cls.node.ok("PUT", "/kv/large" + WAIT, bytes(200_000))

    def setUp(self):
        self.target = self.cluster.path / self.id()

    def save(self, *options):
        return self.backup("create", self.target, *options)["name"]

    def test_an_unreadable_backup_matters_only_if_it_may_be_the_newest(self):
        older, newer = self.save(), self.save()
        unreadable = self.target / "20000101T000000Z-00000000"
        unreadable.mkdir()
        # It is listed as a file, and not even root can read it.
        (unreadable / "manifest.json").symlink_to(self.target)
        self.assertEqual(self.states(self.target), ["unreadable", "complete", "complete"])
        self.assertEqual(self.backup("verify", self.target)["name"], newer)
        self.assertEqual(self.pruned(self.target, "--keep=1"), [older])
        unreadable.rename(self.target / "29990101T000000Z-00000000")
        self.fails("manifest.json cannot be read", "verify", self.target)

    def test_expired_and_abandoned_backups_are_removed_before_writing(self):
        names = [self.save() for _ in range(4)]
        (self.target / names[3] / "manifest.json").rename(self.target / names[3] / "incomplete")
        make_old(self.target)
        process = self.cluster.spawn("limited", "prlimit", "--fsize=100000", BUILD / "runtime/quorate",
                                     "backup", "create", self.target, "--keep=2",
                                     **self.cluster.client_environment())
        self.assertEqual(process.wait(TIMEOUT_SECONDS), 1)
        self.assertEqual({path.name for path in self.target.iterdir()}, set(names[1:3]))

    def test_a_write_once_bucket_takes_backups_and_frees_those_that_are_unlocked(self):
        locked = set()

        def respond(exchange):
            if exchange.method in ("PUT", "DELETE") and exchange.path in locked:
                return reply(403, "<Error><Code>AccessDenied</Code></Error>")
            if exchange.method == "PUT":
                locked.add(exchange.path)
            return exchange.forward()

        store = S3Server(self.cluster)
        proxy = self.enterContext(Proxy(store.connect))
        proxy.respond = respond
        self.environment = store.environment | {"AWS_ENDPOINT_URL": proxy.url}
        self.target = "s3://bucket/locked"
        self.save("--unencrypted")
        second = self.save("--unencrypted")
        self.assertEqual(self.backup("create", self.target, "--keep=1", "--unencrypted")["not_pruned"], 2)
        locked -= {path for path in locked if second in path}
        self.fails("1 expired backup cannot be removed", "prune", self.target, "--keep=1")
        self.assertEqual(self.states(self.target), ["complete", "complete"])
        self.run_cli("backup", "verify", "--all", self.target)

    def test_a_download_continues_at_a_node_that_has_the_cut(self):
        restarted = []

        def respond(exchange):
            if "/read" in exchange.path and exchange.body and not restarted:
                restarted.append(exchange.upstream)
            if exchange.upstream in restarted:
                return reply(410, '{"error":"compacted"}')
            return exchange.forward()

        proxy = self.enterContext(load_balancer(self.cluster))
        proxy.respond = respond
        result = self.run_cli("backup", "create", self.target, QUORATE_ENDPOINTS=proxy.url)
        self.assertTrue(restarted)
        self.assertNotIn(b"starting over", result.stderr)


class Shards(BackupCase):
    def start(self):
        self.cluster = self.enterContext(Cluster(1))
        self.target = self.cluster.path / "backups"
        return self.cluster.start()[0]

    def save_partially(self, *options):
        result = self.cluster.cli("--timeout=10s", "--json", "backup", "create", self.target, "--wait=0",
                                  *options)
        self.assertEqual(result.returncode, 1, result.stderr)
        self.assertIn(b"is partial", result.stderr)
        return json.loads(result.stdout)

    def test_a_dead_shard_is_a_gap_that_never_passes_for_a_whole_backup(self):
        node = self.start()
        other = self.cluster.join()
        create_keyspace(node, "both", shards=1, replicas=2)
        create_keyspace(node, "users")
        homes = [shard["members"] for shard in node.wait_until_stable("users")]
        path = f"/keyspaces/users/kv/{KEYS[homes.index([node.name])]}{WAIT}"
        whole = [self.backup("create", self.target) for _ in range(2)][-1]
        node.ok("PUT", path, "later")
        self.cluster.nodes.remove(other.kill())
        partial = self.save_partially("--keep=1")
        self.assertEqual([(gap["keyspace"], gap["shard"]) for gap in partial["gaps"]],
                         [("both", 0)] + [("users", i) for i in range(3) if homes[i] == [other.name]])
        self.assertEqual(self.states(self.target), ["complete", "complete", "partial"])
        self.assertEqual(node.ok("GET", "/cluster").json()["backup"]["bytes"], whole["bytes"])
        self.fails("other data is intact", "verify", self.target)
        self.pruned(self.target, "--keep=1")
        self.assertEqual(self.states(self.target), ["complete", "partial"])

        self.assertEqual(node.wipe().start(f"--restore={self.target}").process.wait(TIMEOUT_SECONDS), 2)
        self.assertIn(f"complete {whole['location']}", node.log())
        node.start(f"--restore={partial['location']}").wait_until_ready()
        self.fails("keyspace both", "restore", partial["location"], "--replicas=1")
        self.assertEqual(node.ok("GET", path).body, b"later")

    def test_an_unfinished_restore_is_a_gap_only_if_the_shard_had_data(self):
        node = self.start()
        create_keyspace(node, "users")
        self.backup("create", self.target)
        # One node cannot give a shard two replicas, so these restores do not finish.
        self.backup("restore", self.target, "--keyspace=users", "--as=copy", "--replicas=2", "--wait=0")
        created = self.backup("create", self.target, "--wait=0")
        self.assertEqual((created["keyspaces"], len(created["skipped"])), (["users"], 3))
        self.backup("verify", self.target)
        self.assertEqual([node.request("POST", "/cuts" + query).status
                          for query in ("", "?skip=all", "?skip=unused&keyspace=copy")], [409, 400, 400])

        node.wipe().start(f"--restore={self.target}").wait_until_ready()
        shutil.rmtree(self.target)
        older, newer = self.save_partially(), self.save_partially()
        self.assertIn("users", [gap["keyspace"] for gap in newer["gaps"]])
        self.assertEqual(self.pruned(self.target, "--keep=1"), [older["name"]])

    def test_a_half_restored_copy_is_saved_as_it_is_and_can_be_dropped(self):
        node = self.start()
        create_keyspace(node, "users")
        self.run_cli("keyspace", "backup", "users", "users")
        manifest = self.cluster.path / "users/manifest.json"
        fields = json.loads(manifest.read_text())
        fields["files"][2] = ""
        manifest.write_text(json.dumps(fields))
        for name in "copy", "unwanted":
            self.run_cli("keyspace", "restore", name, "users", code=1)
        self.run_cli("keyspace", "drop", "unwanted", "--wait=10s")
        node.ok("PUT", f"/keyspaces/copy/kv/{KEYS[0]}{WAIT}", "only here")
        created = self.backup("create", self.target)
        self.assertEqual([(one["keyspace"], one["shard"]) for one in created["skipped"]], [("copy", 2)])
        saved = self.target / created["name"] / "keyspaces/copy/shard-0.snapshot"
        self.assertIn(b"only here", saved.read_bytes())
