# SPDX-License-Identifier: BSD-3-Clause
"""Backups of restored copies, forced recoveries and wrong clocks in one target."""
from backup_rig import MIB, WAIT, BackupCase, rewrite_manifest
from cluster import TIMEOUT_SECONDS, Cluster

ORIGINAL = 16 * "0"


class Lineages(BackupCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(1))
        [self.node] = self.cluster.start()
        self.target = self.cluster.path / "backups"

    def save(self, *options):
        return self.backup("create", self.target, *options)["name"]

    def listed(self, field, *options):
        return [one[field] for one in self.backup("list", self.target, *options)["backups"]]

    def restore(self, source, *options):
        self.node.wipe().start(f"--restore={source}", *options).wait_until_ready()
        return self.node.ok("GET", "/cluster").json()["lineage"]

    def newest(self):
        return self.backup("verify", self.target)["name"]

    def test_a_copy_neither_prunes_nor_stands_in_for_the_original(self):
        first, second = self.save(), self.save()
        copy = self.restore(self.target / first)
        copies = [self.save("--keep=1") for _ in range(3)]
        self.assertEqual(self.listed("name"), [first, second, copies[-1]])
        self.assertEqual(self.listed("lineage"), [ORIGINAL, ORIGINAL, copy])
        self.assertEqual(self.node.wipe().start(f"--restore={self.target}").process.wait(TIMEOUT_SECONDS), 2)
        self.assertIn("quorate backup adopt", self.node.log())
        for option in [], ["--lineage=0"]:
            self.fails("choose one with --lineage", "prune", self.target, "--keep=1", *option)
        self.assertEqual(self.pruned(self.target, "--keep=0", f"--lineage={copy}"), copies[-1:])
        self.fails("no other lineage", "prune", self.target, "--keep=0", f"--lineage={ORIGINAL}")
        self.assertEqual(self.newest(), second)

    def test_a_restored_cluster_succeeds_the_original_once_it_is_adopted(self):
        names = [self.save(), self.save()]
        self.restore(self.target)
        names.append(self.save("--keep=1"))
        self.fails("quorate backup adopt", "verify", self.target)
        self.backup("adopt", self.target)
        self.node.stop()
        self.node.start("--force-new-epoch-once=n1:1").wait_until_ready()
        names.append(self.save("--keep=1"))
        self.assertEqual(self.pruned(self.target, "--keep=1"), [])
        self.assertEqual((self.listed("name"), self.newest()), (names, names[-1]))
        self.assertEqual(len(set(self.listed("lineage"))), 3)

    def test_the_child_of_a_sibling_is_a_fork_at_any_index(self):
        first = self.target / self.save()
        self.restore(first)
        self.save()
        self.restore(first)
        for _ in range(4):
            self.backup("create", "elsewhere")
        self.restore("elsewhere")
        self.save()
        for lineage in set(self.listed("lineage")):
            self.backup("adopt", self.target, f"--lineage={lineage}")
        self.fails("have forked", "verify", self.target)

    def test_the_log_decides_which_backup_is_the_newest(self):
        name = self.save()
        future = "2999" + name[4:]
        rewrite_manifest((self.target / name).rename(self.target / future), lambda fields: fields.update(
            name=future, cut=fields["cut"] | {"taken_ms": 32_500_000_000_000}))
        later = self.save()
        self.assertEqual(self.newest(), later)
        index = self.listed("index")[-1]
        rewrite_manifest(self.target / future, lambda fields: fields["cut"].update(index=index))
        self.assertEqual(self.pruned(self.target, "--keep=1"), [future])

    def test_manifests_without_a_lineage_are_pruned_only_by_their_own(self):
        key = self.cluster.path / "key"
        self.backup("key", key)
        with_key = f"--key-file={key}"
        self.node.ok("PUT", "/kv/large" + WAIT, bytes(MIB))

        def save_without_lineage(*options):
            name = self.save(*options)
            rewrite_manifest(self.target / name, lambda fields: fields.pop("lineage", None),
                             key if with_key in options else None)
            return name

        old = [save_without_lineage(with_key) for _ in range(3)]
        self.assertEqual(self.pruned(self.target, "--keep=2"), old[:1])
        plain = save_without_lineage("--unencrypted")
        self.assertEqual(self.pruned(self.target, "--keep=2"), old[1:2])
        copy = self.restore(self.target / old[2], f"--backup-key-file={key}")
        save_without_lineage(with_key)
        self.save("--keep=1", "--unencrypted")
        self.backup("adopt", self.target)
        last = self.save("--keep=1", with_key)
        self.assertEqual(self.listed("name"), [old[2], plain, last])
        self.assertEqual(self.listed("lineage"), ["unknown", ORIGINAL, copy])
        self.assertEqual(self.listed("lineage", with_key), [ORIGINAL, ORIGINAL, copy])
