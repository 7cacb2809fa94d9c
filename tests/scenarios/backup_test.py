# SPDX-License-Identifier: BSD-3-Clause
"""`quorate backup` with a directory: encryption, damage, interruptions and retention."""
import json
import shutil
import subprocess

from backup_rig import (KEYS, MIB, WAIT, BackupCase, Exchange, add_backup_user, create_keyspace, derived,
                        flip_byte, load_balancer, make_old, reply, rewrite_manifest)
from cluster import BUILD, TIMEOUT_SECONDS, Cluster, Response, wait_until

SECRET = b"a secret value! " * (MIB // 16)
SHARD = "keyspaces/users/shard-1.snapshot"
CHUNK_BYTES = 65536 + 16


class Directory(BackupCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(Cluster(1))
        [cls.node] = cls.cluster.start()
        add_backup_user(cls.cluster)
        create_keyspace(cls.node, "users")
        cls.node.ok("PUT", f"/keyspaces/users/kv/{KEYS[1]}{WAIT}", SECRET)

    def setUp(self) -> None:
        self.path = self.cluster.path / self.id()
        self.path.mkdir()
        self.target = self.path / "nightly é/backups"
        self.key = self.path / "key"
        self.with_key = f"--key-file={self.key}"
        self.key_id = self.backup("key", self.key)["key_id"]

    def check_copy(self, name: str) -> None:
        self.assertEqual(self.node.ok("GET", f"/keyspaces/{name}/kv/{KEYS[1]}{WAIT}").body, SECRET)
        self.run_cli("keyspace", "drop", name)

    def test_a_backup_is_listed_and_its_keyspaces_are_keyspace_backups(self) -> None:
        first, second = self.create(self.target), self.create(f"{self.target}/")
        listed = self.backup("list", self.target)["backups"]
        self.assertEqual([(one["name"], one["keyspaces"]) for one in listed],
                         [(first, ["users"]), (second, ["users"])])
        self.assertEqual(self.backup("verify", self.target)["name"], second)
        self.assertEqual(self.backup("verify", self.target / first)["name"], first)
        self.assertEqual({path.stat().st_mode & 0o777 for path in self.target.rglob("*.*")}, {0o600})
        self.run_cli("keyspace", "restore", "copy", self.target / first / "keyspaces/users")
        self.assertEqual(self.backup("create", self.target)["keyspaces"], ["copy", "users"])
        self.check_copy("copy")

    def test_wrong_commands_change_nothing(self) -> None:
        one = self.target / self.create(self.target)
        self.fails("it is one backup", "create", one)
        self.fails("it is one backup", "prune", one, "--keep=1")
        self.fails("quorate keyspace restore", "restore", one / "keyspaces/users")
        self.fails("not started from a backup", "restore", self.target)
        self.fails("has a majority", "restore", self.target, "--keyspace=users")
        self.fails("it has users", "restore", self.target, "--keyspace=other", code=3)
        self.fails("not restored", "restore", self.target, "--keyspace=users", "--as=x",
                   "--identity=certs/job")
        self.fails("no directory", "list", self.path / "absent", code=3)
        self.fails("no complete backup", "verify", self.path)
        self.fails("Not a directory", "create", self.key)
        self.fails("exists", "key", self.key)
        self.fails("at least 1", "prune", self.target, "--keep=0", code=2)
        self.fails("must not be empty", "create", self.target, "--key-file", "", code=2)
        self.fails("64 hexadecimal digits", "create", self.target, "--key-file=certs/ca.pem", code=2)
        for target in "", "gs://bucket", "s3:/bucket":
            self.fails("s3://BUCKET/PREFIX", "create", target, code=2)
        self.assertEqual(list(self.target.iterdir()), [one])

    def test_every_kind_is_verified_and_other_commands_name_the_right_one(self) -> None:
        one = self.target / self.create(self.target)
        keyspace, snapshot, etcd = one / "keyspaces/users", one / "cluster.snapshot", self.path / "etcd.db"
        etcd.write_bytes(bytes(16) + (0xED0CDAED).to_bytes(4, "little"))
        for source in keyspace, snapshot, one / SHARD:
            self.assertTrue(self.backup("verify", source)["valid"])
            self.fails("omit --key-file", "verify", source, self.with_key)
        for advice, *command in (("quorate keyspace restore", "backup", "list", keyspace),
                                 ("node_runtime --restore", "backup", "restore", snapshot),
                                 ("is an etcd database", "backup", "verify", etcd),
                                 ("quorate backup restore", "keyspace", "restore", "x", self.target),
                                 ("its directory", "keyspace", "restore", "x", one / SHARD),
                                 ("quorate backup verify", "snapshot", "verify", one)):
            self.assertIn(advice, self.run_cli(*command, code=1).stderr.decode())
        flip_byte(one / SHARD)
        for source in keyspace, one / SHARD:
            self.fails(SHARD, "verify", source)

    def test_only_the_right_key_opens_an_encrypted_backup(self) -> None:
        folder = self.target / self.create(self.target, self.with_key)
        self.assertFalse(any(SECRET[:16] in path.read_bytes() for path in folder.rglob("*.*")))
        self.backup("key", self.path / "other")
        for command in "verify", "restore":
            self.fails(f"encrypted with the key {self.key_id}", command, self.target)
            self.fails("wrong key", command, self.target, f"--key-file={self.path}/other")
        self.backup("restore", self.target, self.with_key, "--keyspace=users", "--as=decrypted")
        self.check_copy("decrypted")

        # The documented format: without its tag, GCM is counter mode from block 2 on.
        salt = json.loads((folder / "manifest.json").read_text())["encryption"]["salt"]
        second_chunk = (folder / f"{SHARD}.enc").read_bytes()[CHUNK_BYTES:2 * CHUNK_BYTES - 16]
        self.assertIn(SECRET[:1000], subprocess.check_output(
            ["openssl", "enc", "-d", "-aes-256-ctr", "-K", derived(self.key, f"file {salt} {SHARD}").hex(),
             "-iv", f"{1:016x}{0:08x}{2:08x}"], input=second_chunk))

        digits = self.key.read_text().strip()
        self.key.write_text(digits, "utf-16")
        self.fails("save it as UTF-8", "key", "--show", self.key, code=2)
        self.key.write_text(f"# nightly\r\n {digits.upper()}\r\n", "utf-8-sig")
        self.assertEqual(self.backup("key", "--show", self.key)["key_id"], self.key_id)
        self.fails("has encrypted backups", "create", self.target, code=2)
        self.create(self.target, "--unencrypted")
        self.fails("is not encrypted", "verify", self.target, self.with_key)

    def test_changed_ciphertext_is_found_by_the_manifest_and_by_the_cipher(self) -> None:
        earlier, folder = (self.target / self.create(self.target, self.with_key) for _ in range(2))
        file = folder / f"{SHARD}.enc"
        intact = file.read_bytes()
        first, second = intact[:CHUNK_BYTES], intact[CHUNK_BYTES:2 * CHUNK_BYTES]
        rest = intact[2 * CHUNK_BYTES:]
        for content in (first + second, intact[:-1], b"", intact + first, second + first + rest,
                        (earlier / f"{SHARD}.enc").read_bytes(),
                        (folder / "cluster.snapshot.enc").read_bytes()):
            file.write_bytes(content)
            self.fails(f"{SHARD}.enc is damaged", "verify", folder, self.with_key)
            rewrite_manifest(folder)
            self.fails("signature", "verify", folder, self.with_key)
            rewrite_manifest(folder, key=self.key)
            self.fails("cannot be decrypted", "verify", folder, self.with_key)
        file.write_bytes(intact)
        rewrite_manifest(folder, key=self.key)
        self.backup("verify", folder, self.with_key)
        rewrite_manifest(folder, lambda fields: fields["cut"]["keyspaces"].clear())
        self.fails("signature", "verify", folder, self.with_key)

    def test_damage_is_named_and_an_older_backup_is_not_taken_silently(self) -> None:
        earlier, folder = (self.target / self.create(self.target) for _ in range(2))
        manifest = folder / "manifest.json"
        text = manifest.read_text()
        for edited, message in ((text[:200], "in line"), ("[" * 100_000, "nested"),
                                (text.replace('"replicas": 1', '"replicas": 2'), "checksum"),
                                (text.replace('"replicas": 1', '"replicas": -1'),
                                 "cut.keyspaces[0].replicas"),
                                (text.replace('"sha256"', '"sum"'), '"files[0].sha256" is missing'),
                                (text.replace('"cluster.snapshot', '"../cluster.snapshot'), "files[0].path"),
                                (text.replace('"format": 2', '"format": 3'), "upgrade"),
                                ((earlier / "manifest.json").read_text(), "another backup")):
            manifest.write_text(edited)
            self.fails(message, "verify", self.target)
        manifest.write_text(text, "utf-8-sig", newline="\r\n")
        self.backup("verify", self.target)

        flip_byte(folder / SHARD)
        self.fails(SHARD, "restore", self.target, "--keyspace=users", "--as=damaged")
        self.assertEqual(self.node.request("GET", "/keyspaces/damaged").status, 404)
        lines = self.run_cli("backup", "verify", "--all", self.target, code=1).stdout.splitlines()
        self.assertEqual([json.loads(line)["valid"] for line in lines], [True, False])
        shutil.copy(earlier / SHARD, folder / SHARD)
        rewrite_manifest(folder)
        self.fails("another group or moment", "verify", self.target)
        (folder / SHARD).unlink()
        self.fails(f"{SHARD} is missing", "verify", self.target)
        self.assertEqual(self.states(self.target), ["complete", "damaged"])

    def test_an_interrupted_backup_leaves_the_earlier_one(self) -> None:
        earlier = self.target / self.create(self.target)
        proxy = self.enterContext(load_balancer(self.cluster, "job"))

        def stalled_backup() -> subprocess.Popen:
            arrived = proxy.stall(lambda exchange: "shard=1" in exchange.path and bool(exchange.body))
            process = self.start_backup("create", self.target, "--keep=1", QUORATE_ENDPOINTS=proxy.url)
            self.assertTrue(arrived.wait(TIMEOUT_SECONDS))
            return process

        process = stalled_backup()
        process.terminate()
        self.assertEqual(process.wait(TIMEOUT_SECONDS), 1)
        self.assertEqual(list(self.target.iterdir()), [earlier])

        process = stalled_backup()
        self.assertEqual(self.pruned(self.target, "--keep=1"), [])
        process.kill()
        process.wait()
        self.assertEqual(self.states(self.target), ["complete", "incomplete"])
        make_old(self.target)
        self.assertEqual(self.backup("verify", self.target)["name"], earlier.name)
        self.assertEqual(len(self.pruned(self.target, "--keep=1")), 1)
        self.assertEqual(list(self.target.iterdir()), [earlier])

    def test_a_target_without_room_keeps_the_earlier_backup(self) -> None:
        earlier = self.target / self.create(self.target)
        process = self.cluster.spawn("limited", "prlimit", "--fsize=100000", BUILD / "runtime/quorate",
                                     "backup",
                                     "create", self.target, "--keep=1", **self.cluster.client_environment())
        self.assertEqual(process.wait(TIMEOUT_SECONDS), 1)
        self.assertIn(f"{SHARD} cannot be written", self.cluster.log("limited"))
        self.assertEqual(list(self.target.iterdir()), [earlier])

    def test_a_backup_starts_over_when_its_views_are_gone(self) -> None:
        cuts = []

        def respond(exchange: Exchange) -> Response:
            response = exchange.forward()
            if exchange.path.startswith("/cuts?") and response.status == 200:
                cuts.append(response.json()["id"])
                if len(cuts) == 1:
                    self.node.ok("DELETE", f"/cuts/{cuts[0]}{WAIT}")
            return response

        proxy = self.enterContext(load_balancer(self.cluster, "job"))
        proxy.respond = respond
        self.create(self.target, QUORATE_ENDPOINTS=proxy.url)
        self.assertEqual((len(cuts), self.states(self.target)), (2, ["complete"]))

    def test_prune_keeps_the_last_intact_backup_and_foreign_files(self) -> None:
        pinned, oldest, intact, rotten = (self.create(self.target, self.with_key) for _ in range(4))
        (self.target / pinned).rename(self.target / "before-upgrade")
        notes = [self.target / "notes.txt", self.target / oldest / "keyspaces/notes.txt"]
        for path in notes:
            path.write_text("mine")
        flip_byte(self.target / rotten / f"{SHARD}.enc")
        make_old(self.target)
        self.assertEqual(len(self.backup("prune", self.target, "--keep=1", "--dry-run")["would_remove"]), 1)
        self.assertEqual(self.pruned(self.target, "--keep=1"), [oldest])
        self.backup("verify", self.target / intact, self.with_key)
        self.assertEqual(self.backup("create", self.target, "--keep=1", "--unencrypted")["pruned"], 2)
        self.assertTrue(all(path.exists() for path in notes))
        self.backup("verify", self.target / "before-upgrade", self.with_key)

    def test_a_new_cluster_of_the_same_name_is_another_cluster(self) -> None:
        oldest = self.create(self.target)
        own = self.backup("create", self.target)["cluster_id"]
        self.cluster = self.enterContext(Cluster(1))
        self.cluster.start()
        self.assertIsNone(json.loads(self.cluster.cli("--json", "doctor").stdout)["backup"])
        self.assertEqual([self.backup("create", self.target, "--keep=1")["pruned"] for _ in range(2)], [0, 1])
        self.fails("several clusters", "verify", self.target)
        self.fails("--cluster=ID", "prune", self.target, "--keep=1")
        self.assertEqual(self.pruned(self.target, "--keep=1", f"--cluster={own}"), [oldest])

    def test_doctor_shows_the_age_of_the_last_backup(self) -> None:
        self.create(self.target)
        wait_until("the age",
                   lambda: b"info\tbackup\t-\tthe last backup is" in self.cluster.cli("doctor").stdout)
        doctor = ["--timeout=60s", "doctor"]
        self.assertNotIn(b"warning\tbackup", self.cluster.cli(*doctor).stdout)
        self.assertIn(b"warning\tbackup", self.cluster.cli(*doctor, "--backup-age-max=0").stdout)

    def test_keyspace_backup_uses_a_cut_unless_the_feature_level_is_too_low(self) -> None:
        def cuts(**environment: str) -> set[int]:
            result = self.run_cli("keyspace", "backup", "users", self.target, **environment)
            return {shard.get("cut", 0) for shard in json.loads(result.stdout)["shards"]}

        proxy = self.enterContext(load_balancer(self.cluster, "job"))
        [cut] = cuts(QUORATE_ENDPOINTS=proxy.url)
        self.assertGreater(cut, 0)
        proxy = self.enterContext(load_balancer(self.cluster))
        proxy.respond = lambda exchange: (reply(400, json.dumps({"error": "not_spoken"}))
                                          if exchange.path.startswith("/cuts") else exchange.forward())
        self.assertEqual(cuts(QUORATE_ENDPOINTS=proxy.url), {0})
        self.fails("feature level 6", "create", self.path / "whole", QUORATE_ENDPOINTS=proxy.url)
