# SPDX-License-Identifier: BSD-3-Clause
"""Recovering the cluster's own log costs no shard data, and no keyspace is taken for another of its name."""
import fcntl
import json
import os
import shutil
import subprocess
import unittest

from cluster import BUILD, Cluster, Node, Response, full_run_only, wait_until

WAIT = "?wait=true&timeout_ms=60000"
# Of 3 shards, these keys are in shards 0, 1 and 2.
KEYS = ["%7B%7Dx", "a", "%7Balice%7D"]


def create(node: Node, name: str, **settings: int) -> list[dict]:
    node.ok("PUT", f"/keyspaces/{name}{WAIT}", {"shards": 3} | settings)
    return node.wait_until_stable(name)


def fill(node: Node, keyspace: str, value: str) -> list[int]:
    return [node.ok("PUT", f"/keyspaces/{keyspace}/kv/{key}{WAIT}", value).json()["revision"] for key in KEYS]


def read(node: Node, keyspace: str, key: str) -> Response:
    """Waits until the key's shard serves."""
    def served() -> Response | None:
        response = node.request("GET", f"/keyspaces/{keyspace}/kv/{key}?timeout_ms=2000")
        return response if response.status == 200 or b"no_such_keyspace" not in response.body and (
            response.status == 404) else None
    return wait_until(f"{key} of {keyspace}", served)


def values(node: Node, keyspace: str) -> list[str | None]:
    responses = [read(node, keyspace, key) for key in KEYS]
    return [one.body.decode() if one.status == 200 else None for one in responses]


def force_new_epoch(node: Node) -> None:
    subprocess.run([BUILD / "runtime/node_runtime", "--force-new-epoch", f"--data-dir={node.directory}"],
                   input=b"demo\n", check=True, capture_output=True)


class KeyspaceRecovery(unittest.TestCase):
    def cli(self, *arguments: str, code: int = 0, **options) -> str:
        result = self.cluster.cli("--timeout=30s", *arguments, **options)
        self.assertEqual(result.returncode, code, (arguments, result.stdout, result.stderr))
        return result.stderr.decode()

    def start(self, size: int, **settings) -> list[Node]:
        self.cluster = self.enterContext(Cluster(size, **settings))
        return self.cluster.start()

    def test_members_return_with_their_shards_and_a_fenced_one_can_save_them(self):
        n1, n2, n3 = self.start(3, settings='access = "users"')
        create(n1, "k")
        fill(n1, "k", "old")
        n1.kill()
        fill(n2, "k", "new")
        values(n2, "k")
        wait_until("advice that can work",
                   lambda: b"add a node with --join, and then run" in self.cluster.cli("doctor").stdout)
        n2.ok("PUT", "/kv/outside" + WAIT, "lost")
        n3.wipe()
        force_new_epoch(n1)
        n1.start().wait_until_ready()
        wait_until("the fence", lambda: n2.request("GET", "/cluster").json().get("fenced"))
        self.assertIn(b"keep its data directory", n2.request("GET", "/readyz").body)
        self.cli("keyspace", "backup", "k", "saved", "--local", QUORATE_ENDPOINTS=n2.address)
        self.assertEqual(n2.request("PUT", "/keyspaces/k/kv/a", "refused").status, 503)

        n2.kill().start(f"--join={n1.address}")
        self.assertEqual(values(n1, "k"), ["new"] * 3)
        wait_until("n2 to vote", lambda: len(n1.ok("GET", "/cluster").json()["members"]) == 2)
        self.assertEqual(n2.wait_until_ready().request("GET", "/kv/outside" + WAIT).status, 404)
        [earlier] = n2.directory.glob("before-recovery-*.snapshot")
        self.assertIn(b"outside", earlier.read_bytes())
        self.cli("keyspace", "restore", "copy", "saved", "--replicas=1")
        self.assertEqual(values(n1, "copy"), ["new"] * 3)

    def test_a_restore_of_the_cluster_takes_back_what_its_snapshot_does_not_know(self):
        self.cluster = self.enterContext(Cluster(1))
        self.cluster.nodes[0].settings["shards"] = False
        [n1] = self.cluster.start()
        self.cli("snapshot", "save", "early")
        n2 = self.cluster.join()
        create(n1, "k", replicas=1)
        for value in "first", "second":
            revisions = fill(n1, "k", value)
            n2.kill()
            n1.wipe().start("--restore=early").wait_until_ready()
            # The option that it has joined with is spent, so this names the node in another way.
            n2.start(f"--join={'localhost' if value == 'first' else '127.0.0.1'}:{n1.http_port}")
            self.assertEqual(values(n1, "k"), [value] * 3)
            self.assertEqual(fill(n1, "k", value), [revision + 1 for revision in revisions])
            self.assertLess(n1.ok("PUT", "/kv/outside" + WAIT, value).json()["revision"], 10**14)

    def test_shards_without_a_majority_continue_from_a_replica_or_empty(self):
        [n1] = self.start(1)
        n2 = self.cluster.join()
        create(n1, "pairs", replicas=2)
        on_n2 = [shard["members"] == ["n2"] for shard in create(n1, "single", replicas=1)]
        for name in "pairs", "single":
            fill(n1, name, "kept")
            values(n1, name)
        self.cli("keyspace", "backup", "pairs", "pairs")
        self.cli("keyspace", "backup", "single", "single")
        fill(n1, "pairs", "newer")
        values(n1, "pairs")
        n2.wipe()
        wait_until("the loss", lambda: all(
            shard.get("restorable") for shard in n1.ok("GET", "/keyspaces/pairs").json()["shards"]))

        self.assertIn("--other-keyspace", self.cli("keyspace", "restore", "single", "pairs", "--yes", code=1))
        self.assertIn("n1 has a replica", self.cli("keyspace", "restore", "pairs", "pairs", code=1))
        self.assertIn("--yes", self.cli("keyspace", "recover", "pairs", code=1, stdin=b"no\n"))
        self.cli("keyspace", "recover", "pairs", "--replicas=1", stdin=b"pairs\n")
        self.assertEqual(values(n1, "pairs"), ["newer"] * 3)
        wait_until("doctor's warning", lambda: b"set_aside" in self.cluster.cli("--json", "doctor").stdout)

        self.assertIn("--empty", self.cli("keyspace", "recover", "single", "--yes", code=1))
        self.assertIn("becomes empty", self.cli("keyspace", "recover", "single", "--empty", "--yes"))
        self.assertEqual(values(n1, "single"), [None if lost else "kept" for lost in on_n2])
        self.assertEqual([revision > 10**9 for revision in fill(n1, "single", "again")], on_n2)
        self.cli("keyspace", "backup", "single", "single")
        [earlier] = (self.cluster.path / "single").glob("earlier.*")
        self.cli("keyspace", "restore", "before", str(earlier))
        self.assertEqual(values(n1, "before"), ["kept"] * 3)
        self.cli("keyspace", "backup", "single", "single")
        self.assertEqual(list(earlier.parent.glob("earlier.*")), [earlier])

    def test_a_recreated_keyspace_shares_nothing_with_its_predecessor(self):
        [n1] = self.start(1)
        create(n1, "k", replicas=1)
        before = fill(n1, "k", "first")
        self.cli("keyspace", "backup", "k", "saved")
        saved = self.cluster.path / "saved"
        files = set(saved.iterdir())
        busy = os.open(saved, os.O_RDONLY)
        fcntl.flock(busy, fcntl.LOCK_EX)
        self.assertIn("another backup", self.cli("keyspace", "backup", "k", "saved", code=1))
        os.close(busy)
        self.cli("keyspace", "drop", "k")
        create(n1, "k", replicas=1)

        self.assertIn(b"compacted", n1.request("GET", f"/keyspaces/k/watch?key=a&from={before[1]}").body)
        self.assertIn("an earlier keyspace", self.cli("keyspace", "backup", "k", "saved", code=1))
        self.assertEqual(set(saved.iterdir()), files)
        self.cli("keyspace", "backup", "k", "blank")
        after = fill(n1, "k", "second")
        self.assertTrue(all(10**9 < revision < 10**14 for revision in after), after)
        n1.kill().start().wait_until_ready()
        self.assertEqual(fill(n1, "k", "third"), [revision + 1 for revision in after])
        self.cli("keyspace", "restore", "blank", "blank")
        self.assertEqual(values(n1, "blank"), [None] * 3)

        # A manifest of release 9d0d5fa has no identities.
        manifest = json.loads((saved / "manifest.json").read_text())
        older = {name: manifest[name] for name in ("format", "keyspace", "machine", "replicas", "files")}
        (saved / "manifest.json").write_text(json.dumps(older))
        self.cli("keyspace", "restore", "copy", "saved")
        self.assertEqual(values(n1, "copy"), ["first"] * 3)
        del older["machine"]
        (saved / "manifest.json").write_text(json.dumps(older))
        self.assertIn('"machine"', self.cli("keyspace", "restore", "other", "saved", code=1))

    def test_a_removed_node_returns_only_when_it_is_added(self):
        [n1] = self.start(1)
        n2 = self.cluster.join()
        for member_is_up in True, False:
            if not member_is_up:
                self.cli("member", "remove", "n2", "--wait=60s")
            n2.stop()
            (self.cluster.path / "n2.log").unlink()
            if member_is_up:
                self.cli("member", "remove", "n2")
            if not member_is_up:
                n1.stop()
            n2.start(f"--join={n1.address}")
            if not member_is_up:
                wait_until("n2 to start", lambda: n2.request("GET", "/cluster").json().get("founded"))
                n1.start()
            wait_until("the advice", lambda: "It returns after quorate member add n2" in n2.log())
            self.assertEqual(n1.wait_until_ready().ok("GET", "/cluster").json()["observers"], [])
            self.cli("member", "add", "n2", "--wait=60s")
            n2.wait_until_ready().ok("GET", "/kv" + WAIT)

    @full_run_only
    def test_an_old_copy_is_not_taken_back_but_its_replicas_are_recovered(self):
        [n1] = self.start(1)
        n2 = self.cluster.join()
        on_n2 = [shard["members"] == ["n2"] for shard in create(n1, "k", replicas=1)]
        self.assertIn(True, on_n2)
        fill(n1, "k", "kept")
        shutil.copytree(n2.stop().directory, self.cluster.path / "copy")
        n2.start().wait_until_ready()
        wait_until("n1 to see the restart", lambda: "connected to n2 (boot 2)" in n1.log())
        shutil.move(self.cluster.path / "copy", n2.wipe().directory)
        n2.start()
        wait_until("the fence", lambda: n2.request("GET", "/cluster").json().get("fenced"))
        force_new_epoch(n1.stop())
        n1.start().wait_until_ready()
        n2.kill().start(f"--join={n1.address}")
        wait_until("the fence", lambda: n2.request("GET", "/cluster").json().get("fenced"))
        self.assertIn("cannot return", n2.log())
        self.cli("keyspace", "recover", "k", "--yes")
        self.assertEqual(values(n1, "k"), ["kept"] * 3)
