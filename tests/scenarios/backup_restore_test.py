# SPDX-License-Identifier: BSD-3-Clause
"""Whole clusters are backed up, lost and restored."""
import contextlib
import itertools
import json
import os
import random
import shutil
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from backup_rig import (KEYS, MIB, WAIT, BackupCase, Exchange, add_backup_user, create_keyspace, flip_byte,
                        load_balancer, reply)
from cluster import BUILD, TIMEOUT_SECONDS, Cluster, Node, Response, wait_until
from full_disk_test import in_private_mounts

SCOPES = ["", "/keyspaces/users", "/keyspaces/orders"]


class NumberedWriter:
    """Writes 1, 2, 3, ... to random groups, each after the last was acknowledged. No write may fail."""

    def __init__(self, node: Node) -> None:
        self.acknowledged = 0
        self.stopped = threading.Event()
        self.task = ThreadPoolExecutor(1).submit(self.write, node)

    def write(self, node: Node) -> None:
        with contextlib.closing(node.connect()) as connection:
            for number in itertools.takewhile(lambda _: not self.stopped.is_set(), itertools.count(1)):
                connection.request("PUT", f"{random.choice(SCOPES)}/kv/n{number}{WAIT}", f"<number {number}>")
                response = connection.getresponse()
                body = response.read()
                assert response.status == 200, body
                self.acknowledged = number

    def advance(self) -> int:
        goal = self.acknowledged + 20
        wait_until("more writes", lambda: self.acknowledged >= goal or self.task.done())
        return self.acknowledged

    def close(self) -> None:
        self.stopped.set()
        self.task.result()


def numbers_in(folder: Path) -> list[int]:
    content = b"".join(path.read_bytes() for path in folder.rglob("*.snapshot"))
    return sorted({int(rest.partition(b">")[0]) for rest in content.split(b"<number ")[1:]})


class Restore(BackupCase):
    def start(self, size: int) -> list[Node]:
        self.cluster = self.enterContext(Cluster(size))
        self.target = self.cluster.path / "backups"
        nodes = self.cluster.start()
        add_backup_user(self.cluster)
        return nodes

    def served_numbers(self) -> list[int]:
        scans = [self.cluster.cli("--timeout=60s", *scope, "scan", "n", "--keys-only").stdout
                 for scope in ([], ["--keyspace=users"], ["--keyspace=orders"])]
        return sorted(int(key[1:]) for key in b"".join(scans).split())

    def test_a_prefix_of_all_writes_returns_through_one_address(self) -> None:
        n1, n2, n3 = self.start(3)
        create_keyspace(n1, "users", replicas=3, protocol="raft")
        create_keyspace(n1, "orders")
        lease = n1.ok("POST", "/leases" + WAIT, {"ttl_ms": 3_600_000}).json()["id"]
        self.run_cli("put", "leased", "held", f"--lease={lease}")
        self.environment = {"QUORATE_ENDPOINTS": self.enterContext(load_balancer(self.cluster, "job")).url}
        with contextlib.closing(NumberedWriter(n2)) as writer:
            for _ in range(5):
                before = writer.advance()
                saved = numbers_in(self.target / self.create(self.target))
                self.assertEqual(saved, list(range(1, len(saved) + 1)))
                self.assertGreaterEqual(len(saved), before)
            writer.advance()
        self.run_cli("keyspace", "backup", "orders", "orders")

        for node in n1, n2, n3:
            node.wipe()
        self.environment = {"QUORATE_ENDPOINTS": self.enterContext(load_balancer(self.cluster)).url}
        restore = self.start_backup("restore", self.target)
        self.cluster.start(f"--restore-if-empty={self.target}")
        self.assertEqual(restore.wait(TIMEOUT_SECONDS), 0, self.cluster.log("client"))
        self.assertEqual(self.served_numbers(), saved)
        self.assertEqual([len(shard["members"]) for shard in n3.wait_until_stable("users")], [3, 3, 3])
        self.assertEqual(n3.ok("GET", "/kv/leased" + WAIT).body, b"held")
        n3.ok("DELETE", f"/leases/{lease}{WAIT}")
        self.assertEqual(n3.request("GET", "/kv/leased" + WAIT).status, 404)

        self.run_cli("keyspace", "drop", "orders")
        self.assertEqual(self.backup("restore", self.target)["restored"], [])
        self.assertEqual(self.backup("create", self.target, "--keep=1")["pruned"], 0)
        self.assertEqual(len(self.pruned(self.target, "--keep=0", "--lineage=" + 16 * "0")), 5)
        self.assertEqual(self.backup("restore", self.target)["restored"], [])

    def test_a_named_backup_restores_all_that_is_intact(self) -> None:
        [node] = self.start(1)
        for name in "cache", "users":
            create_keyspace(node, name)
            for key in KEYS:
                node.ok("PUT", f"/keyspaces/{name}/kv/{key}{WAIT}", "v")
        node.ok("PUT", "/kv/k" + WAIT, "v")
        folder = self.target / self.create(self.target)
        flip_byte(folder / "keyspaces/cache/shard-0.snapshot")
        (folder / "keyspaces/cache/shard-2.snapshot").unlink()
        os.truncate(folder / "keyspaces/users/shard-1.snapshot", 10)

        def assert_only_lacks(keyspace: str, *shards: int) -> None:
            listed = node.ok("GET", "/keyspaces/" + keyspace).json()["shards"]
            self.assertEqual(tuple(shard["shard"] for shard in listed if shard.get("lost")), shards)
            for shard in set(range(3)) - set(shards):
                self.assertEqual(node.ok("GET", f"/keyspaces/{keyspace}/kv/{KEYS[shard]}{WAIT}").body, b"v")

        for options in [], ["--yes"]:
            node.wipe().start(f"--restore-if-empty={folder}").wait_until_ready()
            self.assertEqual(node.ok("GET", "/kv/k" + WAIT).body, b"v")
            errors = self.run_cli("backup", "restore", folder, *options, code=1).stderr.decode()
            for name in "cache/shard-0.snapshot", "cache/shard-2.snapshot", "users/shard-1.snapshot":
                self.assertIn(name, errors)
            assert_only_lacks("cache", 0, 2)
            assert_only_lacks("users", 1)
        self.fails("users/shard-1.snapshot", "restore", folder, "--keyspace=users", "--as=copy")
        assert_only_lacks("copy", 1)

        flip_byte(folder / "cluster.snapshot")
        self.assertEqual(node.wipe().start(f"--restore={folder}").process.wait(TIMEOUT_SECONDS), 2)
        self.assertIn("backup restore --keyspace can still", node.log())

    def test_the_backup_that_can_finish_a_restore_is_not_pruned(self) -> None:
        [node] = self.start(1)
        create_keyspace(node, "users")
        path = f"/keyspaces/users/kv/{KEYS[0]}{WAIT}"
        node.ok("PUT", path, "v")
        intact, damaged = (self.target / self.create(self.target) for _ in range(2))
        flip_byte(damaged / "keyspaces/users/shard-0.snapshot")
        self.run_cli("keyspace", "drop", "users", "--wait=60s")
        self.fails("repeat the command with another backup", "restore", damaged, "--keyspace=users")
        wait_until("the intact shards", lambda: not any(
            shard.get("restoring") for shard in node.ok("GET", "/keyspaces/users").json()["shards"]))
        self.assertEqual([self.backup("create", self.target, "--keep=1")["pruned"] for _ in range(2)], [0, 1])
        self.backup("restore", intact, "--keyspace=users")
        self.assertEqual(node.ok("GET", path).body, b"v")
        self.assertEqual(self.backup("create", self.target, "--keep=1")["pruned"], 3)

    def test_a_restore_checks_first_resumes_and_never_mixes_backups(self) -> None:
        [node] = self.start(1)
        create_keyspace(node, "users")
        paths = [f"/keyspaces/users/kv/{key}{WAIT}" for key in KEYS]
        folders = []
        for value in "older", "newer":
            for path in paths:
                node.ok("PUT", path, value)
            folders.append(self.target / self.create(self.target))
        older, newer = folders
        last_shard = older / "keyspaces/users/shard-2.snapshot"

        flip_byte(newer / "keyspaces/users/shard-2.snapshot")
        self.assertEqual(node.wipe().start(f"--restore={self.target}").process.wait(TIMEOUT_SECONDS), 2)
        self.assertRegex(node.log(), f"shard-2.snapshot is damaged.*name {newer} to restore what is intact")
        flip_byte(newer / "keyspaces/users/shard-2.snapshot")
        node.start(f"--restore={older}").wait_until_ready()
        self.fails("another backup", "restore", newer)
        self.fails("needs 2 nodes", "restore", older, "--replicas=2", "--wait=1s", code=4)
        flip_byte(last_shard)
        self.fails("shard-2.snapshot", "restore", self.target)
        flip_byte(last_shard)
        self.assertTrue(all(shard["lost"] for shard in node.ok("GET", "/keyspaces/users").json()["shards"]))

        scratch = self.cluster.path / "scratch"
        scratch.mkdir()
        uploads = itertools.count()
        proxy = self.enterContext(load_balancer(self.cluster))
        arrived = proxy.stall(lambda exchange: "/upload" in exchange.path and next(uploads) == 1)
        restore = self.start_backup("restore", self.target, QUORATE_ENDPOINTS=proxy.url, TMPDIR=str(scratch))
        self.assertTrue(arrived.wait(TIMEOUT_SECONDS))
        restore.terminate()
        self.assertEqual((restore.wait(TIMEOUT_SECONDS), list(scratch.iterdir())), (143, []))
        node.ok("PUT", paths[0], "since the restore")
        self.assertEqual(self.backup("restore", self.target),
                         {"name": older.name, "restored": [{"keyspace": "users", "shards": 2}]})
        self.assertEqual([node.ok("GET", path).body for path in paths],
                         [b"since the restore", b"older", b"older"])

    def test_one_bad_shard_does_not_stop_the_others(self) -> None:
        def lost(keyspace: str) -> list[bool]:
            return [one.get("lost", False)
                    for one in node.ok("GET", "/keyspaces/" + keyspace).json()["shards"]]

        def refuse_once(exchange: Exchange) -> Response:
            if "/restore" not in exchange.path:
                return forward(exchange)
            proxy.respond = forward
            return reply(412, '{"error": "precondition_failed", "message": "an outdated view"}')

        [node] = self.start(1)
        create_keyspace(node, "orders")
        create_keyspace(node, "users")
        intact = self.create(self.target)
        folder = self.target / self.create(self.target)
        node.wipe().start(f"--restore={folder}").wait_until_ready()
        proxy = self.enterContext(load_balancer(self.cluster))
        forward, proxy.respond = proxy.respond, refuse_once
        self.run_cli("keyspace", "restore", "users", folder / "keyspaces/users", "--wait=30s", code=1,
                     QUORATE_ENDPOINTS=proxy.url)
        self.assertEqual(lost("users"), [True, False, False])

        flip_byte(folder / "keyspaces/orders/shard-1.snapshot")
        proxy.respond = refuse_once
        self.fails("orders/shard-1.snapshot", "restore", folder, "--yes", QUORATE_ENDPOINTS=proxy.url)
        self.assertEqual((lost("orders"), lost("users")), ([False, True, False], [False] * 3))

        self.cluster.cli("--timeout=10s", "backup", "create", "partial", "--wait=0")
        [partial] = (self.cluster.path / "partial").iterdir()
        node.wipe().start(f"--restore={partial}").wait_until_ready()
        wait_until("the warning", lambda: "no data: orders/1" in node.log())
        self.fails("lacks shard 1 of the keyspace orders", "restore", partial)
        self.assertEqual((lost("orders"), lost("users")), ([False, True, False], [False] * 3))
        self.backup("restore", self.target / intact, "--keyspace=orders")
        self.assertEqual(lost("orders"), [False] * 3)

    def test_after_two_lost_disks(self) -> None:
        n1, n2, n3 = self.start(3)
        create_keyspace(n1, "users", shards=1, replicas=3)
        create_keyspace(n1, "orders", shards=1, replicas=3)
        create_keyspace(n1, "single")
        n1.ok("PUT", "/keyspaces/users/kv/a" + WAIT, "saved")
        folder = self.target / self.create(self.target)
        self.environment = {"QUORATE_ENDPOINTS": n1.address}
        n2.wipe()
        n3.wipe()
        errors = self.run_cli("keyspace", "backup", "single", "rest", "--local", code=1).stderr.decode()
        self.assertRegex(errors, "n2: .*Connection refused.*n3: .*Connection refused")
        n2.start()
        advice = wait_until("the diagnosis", lambda: (
            b"--force-new-epoch" in (output := self.cluster.cli("doctor").stdout)
            and b"membership\tn2" in output and b"while there is no majority" in output and output))
        self.assertNotIn(b"member replace", advice)

        n2.kill()
        n1.wipe().start(f"--restore={self.target}").wait_until_ready()
        self.run_cli("keyspace", "restore", "orders", folder / "keyspaces/orders", "--replicas=1")
        self.backup("restore", self.target, "--replicas=1")
        self.assertEqual([one["replicas"] for one in n1.ok("GET", "/keyspaces").json()["keyspaces"]],
                         [1, 1, 1])
        self.assertEqual(n1.ok("GET", "/keyspaces/users/kv/a" + WAIT).body, b"saved")


class SmallVolume(BackupCase):
    """The data takes more than half of the volume, and a first attempt is killed near its end."""

    def back_up_and_lose(self, scope: str) -> Node:
        limits = "limits { log-bytes = 2MiB, disk-reserve = 1MiB }"
        self.cluster = self.enterContext(Cluster(1, settings=limits))
        [node] = self.cluster.start()
        create_keyspace(node, "users", shards=1)
        self.value = os.urandom(MIB)
        for number in range(48):
            node.ok("PUT", f"{scope}/kv/{number}{WAIT}", self.value)
        self.folder = self.cluster.path / "backups" / self.backup("create", "backups")["name"]
        node.wipe().directory.mkdir()
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=80m,mode=700", "small", node.directory],
                       check=True)
        self.cluster.callback(subprocess.run, ["umount", "--lazy", node.directory])
        return node

    @in_private_mounts
    def test_the_data_outside_keyspaces_fits(self) -> None:
        node = self.back_up_and_lose("")
        os.mkfifo(self.cluster.path / "pipe")
        node.start("--restore=pipe")
        with open(self.cluster.path / "pipe", "wb") as pipe:
            pipe.write((self.folder / "cluster.snapshot").read_bytes()[:-MIB])
            node.kill()
        self.assertGreater(shutil.disk_usage(node.directory).used, 40 * MIB)
        node.start("--restore-if-empty=backups")
        wait_until("the restore", lambda: node.process.poll() or node.request("GET", "/kv/0").status == 200)
        self.assertEqual(node.ok("GET", "/kv/47" + WAIT).body, self.value)

    @in_private_mounts
    def test_a_shard_fits(self) -> None:
        node = self.back_up_and_lose("/keyspaces/users")
        node.start("--restore-if-empty=backups").wait_until_ready()
        proxy = self.enterContext(load_balancer(self.cluster))
        arrived = proxy.stall(lambda exchange: f"offset={47 * MIB}" in exchange.path)
        restore = self.start_backup("restore", "backups", "--wait=10s", QUORATE_ENDPOINTS=proxy.url)
        wait_until("most of the upload", lambda: arrived.is_set() or restore.poll())
        self.assertTrue(arrived.is_set())
        restore.kill()
        self.backup("restore", "backups", "--wait=30s")
        node.kill().start()
        wait_until("the shard", lambda: node.request("GET", "/keyspaces/users/kv/0").status == 200)
        self.assertEqual(node.ok("GET", "/keyspaces/users/kv/47" + WAIT).body, self.value)


class Actors(BackupCase):
    def test_timers_and_outboxes_go_on_and_take_effect_once(self) -> None:
        self.cluster = self.enterContext(Cluster(1))
        settings = {"program": BUILD / "tests/scenarios/actor_node/actor_node", "BANK_TIMERS": "1"}
        [node] = self.cluster.start(**settings)
        create_keyspace(node, "misc", machine="services")

        def remind(account: str, **fields: int) -> None:
            node.ok("POST", "/keyspaces/misc/actors/reminders/Remind" + WAIT, {"account": account, **fields})

        def pending(kind: str) -> list[str]:
            listed = json.loads(self.run_cli("actor", kind, "--keyspace=misc").stdout)[kind]
            return sorted(one["key"] for one in listed)

        def balance() -> int:
            return node.ok("POST", "/actors/bank/GetBalance" + WAIT, {"account": "ann"}).json().get("amount",
                                                                                                    0)

        remind("ann", amount=1)
        wait_until("the first deposit", lambda: balance() == 1 and not pending("outbox"))
        # The bank is outside keyspaces. While it is paused, its messages stay in the senders' outboxes.
        self.run_cli("actor", "pause")
        remind("ann", amount=10)
        remind("bob", amount=1, after_ms=3_600_000)
        self.assertEqual(pending("outbox"), ["ann"])
        remind("ann", amount=100, after_ms=2_000)
        self.backup("create", "backups")

        node.wipe().start("--restore-if-empty=backups", **settings).wait_until_ready()
        self.backup("restore", "backups")
        self.assertEqual(balance(), 1)
        self.run_cli("actor", "resume")
        wait_until("the deposits", lambda: pending("timers") == ["bob"] and not pending("outbox"))
        wait_until("the balance", lambda: balance() >= 111)
        self.assertEqual(balance(), 111)
