#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Checks that this build opens the data of all releases. Usage: run.py BUILD_DIR [unittest options]"""
import fcntl
import itertools
import json
import os
import shutil
import signal
import sys
import time
import unittest
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

sys.dont_write_bytecode = True

import disk_faults  # noqa: E402
from archived_cluster import PATIENCE_SECONDS, ArchivedCluster, archive_names  # noqa: E402
from bank_client import GROUP_0, REMIND, REMINDED, Bank, Group, Worker  # noqa: E402
from cluster import full_run_only  # noqa: E402
from etcd_json import decoded, encoded, revision  # noqa: E402
from etcd_mode import fingerprint  # noqa: E402

FULL = os.environ.get("QUORATE_FULL") == "1"
LAST_RELEASE = "41772bc"
SINGLE_NODE = "22c6551/mencius-single"
BOTH_FORMATS = (SINGLE_NODE, "4716c50/raft-killed")
OTHER_USER = 54321
PAUSED_GROUPS = (GROUP_0, Group("misc", 0), Group("misc", 1))
EVENTS = "95101da/events-killed"
RECOVERED = "95101da/recovered-killed"
# The lineages of 95101da/backup, oldest first. RECOVERED has the last one.
LINEAGES = ["0000000000000000", "000996be5adab681", "1894e0ba97fdeea8"]


def file_states(directory: Path) -> dict[Path, tuple[int, int]]:
    """Any write, rename or change of owner below the directory changes the result."""
    paths = [directory, *directory.rglob("*")]
    return {path: (path.stat().st_size, path.stat().st_ctime_ns) for path in paths}


def rewrite_identity(directory: Path, old: bytes, new: bytes) -> None:
    text = (directory / "identity").read_bytes().partition(b"checksum")[0].replace(old, new)
    crc32c = 0xFFFFFFFF
    for byte in text:
        crc32c ^= byte
        for _ in range(8):
            crc32c = (crc32c >> 1) ^ (0x82F63B78 if crc32c & 1 else 0)
    (directory / "identity").write_bytes(text + b"checksum %08x\n" % (crc32c ^ 0xFFFFFFFF))


def snapshot_rows(cluster: ArchivedCluster, node: str) -> tuple[bytes, ...]:
    """Returns the frames of a snapshot without its header, which names the node and the time."""
    rest = cluster.request(node, "/snapshot?timeout_ms=60000")[1].encode("latin-1").partition(b"\n")[2]
    frames = []
    while rest:
        end = 8 + int.from_bytes(rest[:4], "little")
        frames.append(rest[8:end])
        rest = rest[end:]
    assert len(frames) > 2, frames
    return tuple(frames[1:])


class ReleasedData(unittest.TestCase):
    build: Path

    def assert_includes(self, found: Any, expected: Any, where: str) -> None:
        """A response may gain fields; everything else is equal."""
        if isinstance(expected, dict) and isinstance(found, dict):
            for key, value in expected.items():
                self.assertIn(key, found, where)
                self.assert_includes(found[key], value, f"{where}.{key}")
        elif isinstance(expected, list) and isinstance(found, list) and len(expected) == len(found):
            for index, value in enumerate(expected):
                self.assert_includes(found[index], value, f"{where}[{index}]")
        else:
            self.assertEqual(found, expected, where)

    def assert_response(self, cluster: ArchivedCluster, node: str, request: dict[str, Any]) -> None:
        """A request with `within` may take that many seconds to get its response, as a split must finish."""
        # An archived token or run expires.
        if time.time() >= request.get("until", float("inf")):
            return
        expected = [request["status"], request.get("sha256") or request["answer"]]
        deadline = time.monotonic() + request.get("within", 0)
        while True:
            # A value is served as bytes, but recorded as the JSON that it holds.
            found = cluster.request(node, as_json="/kv/" in request["path"], **request)
            try:
                return self.assert_includes(found, expected, f"{node} {request['path']} ")
            except AssertionError:
                if time.monotonic() >= deadline:
                    raise
            time.sleep(0.1)

    def assert_contents(self, cluster: ArchivedCluster) -> None:
        for node, request in itertools.product(cluster.members, cluster.expected["requests"]):
            self.assert_response(cluster, node, request)

    def assert_states_agree(self, cluster: ArchivedCluster) -> None:
        logs = []

        def at_same_index() -> bool:
            logs[:] = [cluster.request(node, "/cluster")[1]["log"] for node in cluster.members]
            return len({log["applied"] for log in logs}) == 1

        cluster.wait_until("equal applied indices", at_same_index)
        for node, log in zip(cluster.members, logs):
            self.assert_includes(log, {"state_hash": logs[0]["state_hash"], "divergences": 0}, node)
        self.assertEqual(list(cluster.path.rglob("diverged-*")), [])

    def assert_appends_survive_a_crash(self, cluster: ArchivedCluster) -> None:
        entries = []
        for node in cluster.members:
            entry = {"key": "later", "value": node}
            status, answer = cluster.request(node, "/append_log?timeout_ms=60000", "POST", json.dumps(entry))
            self.assertEqual(status, 200, answer)
            entries.append(entry | {"index": answer["index"]})
        shard_key = None
        if "keyspace" in cluster.expected:
            shard_key = f"/keyspaces/{cluster.expected['keyspace']}/kv/later?timeout_ms=60000&wait=true"
            self.assertEqual(cluster.request(cluster.members[0], shard_key, "PUT", "kept")[0], 200)
        cluster.kill()
        cluster.start()
        for node in cluster.members:
            found = cluster.request(node, f"/log?from={entries[0]['index']}&key=later&timeout_ms=60000")
            self.assert_includes(found, [200, {"entries": entries}], node)
            if shard_key:
                self.assertEqual(cluster.request(node, shard_key), [200, "kept"], node)

    def assert_opens_whole(self, cluster: ArchivedCluster) -> None:
        cluster.open()
        self.assert_contents(cluster)
        # These continue the work that the release has left open.
        for request in cluster.expected.get("then", []):
            self.assert_response(cluster, cluster.members[0], request)
        self.assert_states_agree(cluster)
        if cluster.expected.get("has_log", True):
            self.assert_appends_survive_a_crash(cluster)

    def assert_refused_untouched(self, cluster: ArchivedCluster, reason: str) -> None:
        before = file_states(cluster.path / "n1")
        self.assertGreater(cluster.launch("n1").wait(PATIENCE_SECONDS), 0)
        self.assertIn(reason, cluster.log("n1"))
        self.assertEqual(file_states(cluster.path / "n1"), before)

    def assert_consumers_continue(self, cluster: ArchivedCluster, group: Group, stored: Any) -> None:
        """Works off the typed consumers of EVENTS in one group, which lets its retention take effect."""
        bank = Bank(cluster.http_address("n2"))
        # The cursor of `auditor` records both types.
        url = group.url("/actors/reminders/lease", consumer="auditor", types=REMINDED, worker="partial",
                        timeout_ms=60000)
        self.assert_includes(cluster.request("n2", url, "PUT"), [412, {"error": "precondition_failed"}], url)
        # The holder renews its lease whatever the date, and learns that a successor has asked for it.
        holder = Worker("auditor", (REMINDED, REMIND), "holder")
        self.assert_includes(bank.lease(group, holder, epoch=stored["epoch"]),
                             {"epoch": stored["epoch"], "hand_over": True}, str(group))
        bank.lease(group, holder, "DELETE", epoch=stored["epoch"])
        self.assertEqual(bank.work(group, holder._replace(name="successor")), stored["auditor"], group)
        for kind in (REMINDED, REMIND):
            self.assertEqual(bank.work(group, Worker("mailer", (kind,), "new")), stored[kind], group)
        cluster.wait_until("the handled events to go",
                           lambda: bank.page(group, "retention")["events"] == stored["max_events"])

    def assert_migration_survives(self, fault: Callable[[int], disk_faults.DiskControl], code: int) -> None:
        with ArchivedCluster(self.build, SINGLE_NODE, in_memory=True) as cluster:
            data = cluster.path / "n1"
            original = data.rename(cluster.path / "original")
            phases = set()
            step = 1
            while True:
                shutil.copytree(original, data)
                node = cluster.launch("n1", **disk_faults.environment(self.build, data, fault(step)))
                cluster.wait_until("the fault", lambda: bool(node.poll()) or "migrated" in cluster.log("n1"))
                committed = "format 2" in (data / "identity").read_text()
                if "migrated" in cluster.log("n1"):
                    break
                self.assertEqual(node.returncode, code, f"step {step}: {cluster.log('n1')}")
                phases.add(committed)
                # A new segment is filled with zeros in a thousand writes that are all alike.
                if any(0 < file.stat().st_size < 15 << 20 for file in data.glob("journal/**/*.new")
                       if file.stat().st_size % (16 << 10) == 0):
                    step += 15 if FULL else 105
                cluster.start()
                self.assert_contents(cluster)
                # A snapshot needs the epoch record, which the migration adds.
                self.assertEqual(cluster.request("n1", "/snapshot")[0], 200, f"step {step}")
                self.assertEqual(list(data.glob("journal/migration*")), [], f"step {step}")
                cluster.kill()
                shutil.rmtree(data)
                step += 1 if FULL else 2 if committed else 7
            self.assertEqual(phases, {False, True}, "faults must strike before and after the commit")

    def test_every_archive_opens_whole_and_accepts_writes(self) -> None:
        def check(name: str) -> None:
            with ArchivedCluster(self.build, name) as cluster:
                self.assert_opens_whole(cluster)

        def has_harder_case(name: str) -> bool:
            # These have tests of their own.
            if name in (EVENTS, RECOVERED):
                return True
            if name.startswith(LAST_RELEASE):
                return False
            killed = name.replace("-stopped", "-killed")
            return name.endswith(("paxos-stopped", "raft-stopped")) and killed in names

        names = archive_names()
        self.assertIn(SINGLE_NODE, names)
        # A cluster spends much of its time waiting for connections and elections.
        pool = ThreadPoolExecutor(2)
        self.addCleanup(pool.shutdown, cancel_futures=True)
        checks = {name: pool.submit(check, name) for name in names if FULL or not has_harder_case(name)}
        for name, outcome in checks.items():
            with self.subTest(name):
                outcome.result()

    def test_actors_and_keyspaces_keep_their_data_at_the_newest_level(self) -> None:
        with ArchivedCluster(self.build, "9d0d5fa/actors-killed") as cluster:
            cluster.open()
            cluster.raise_level()
            self.assert_contents(cluster)
            self.assert_appends_survive_a_crash(cluster)
            self.assert_contents(cluster)
            self.assert_states_agree(cluster)

    @full_run_only
    def test_a_purge_reaches_what_the_last_release_has_written(self) -> None:
        with ArchivedCluster(self.build, f"{LAST_RELEASE}/checkout-killed") as cluster:

            def nodes_with_progress() -> list[str]:
                return [node for node in cluster.members
                        if any(b"half of it" in file.read_bytes()
                               for file in (cluster.path / node).rglob("*") if file.is_file())]

            self.assertEqual(nodes_with_progress(), cluster.members)
            cluster.open()
            cluster.raise_level()
            cluster.run_cli("workflow", "terminate", "checkout", "beats")
            cluster.run_cli("erase", "checkout", "beats")
            cluster.run_cli("purge", f"--max-wait={PATIENCE_SECONDS}s")
            cluster.kill()
            self.assertEqual(nodes_with_progress(), [])

    def test_pending_work_of_actors_takes_effect_once(self) -> None:
        with ArchivedCluster(self.build, "154213a/effects-killed") as cluster:
            cluster.open()
            cluster.raise_level()
            self.assert_contents(cluster)
            bank = Bank(cluster.http_address("n2"))
            balances = dict(cluster.expected["balances_after_resume"])
            # This timer is the only one that needs the clock. The others are overdue in their group's time.
            if time.time() * 1000 > cluster.expected["unpaused_timer_due_ms"]:
                balances["unpaused"] = 1
            for base in ("", "/keyspaces/misc"):
                self.assertEqual(bank.cancel_reminder(base, "distant"), 1)
            for group in PAUSED_GROUPS:
                self.assertEqual(bank.repair(group, "resume"), 1)
            cluster.wait_until("the pending deposits", lambda: bank.balances(balances) == balances)

            bank.deposit("overdrawn", 100)
            self.assertEqual(bank.repair(GROUP_0, "retry", all="true"), 2)
            balances["overdrawn"] = 100 - 5 - 7
            failing = cluster.expected["failing_dead_letter"]
            shard = Group("misc", failing["shard"])
            self.assertEqual(bank.repair(shard, "retry", id=failing["id"]), 1)
            cluster.kill()
            cluster.start()
            cluster.wait_until("an empty backlog", lambda: bank.is_idle(PAUSED_GROUPS))
            for node in cluster.members:
                self.assertEqual(Bank(cluster.http_address(node)).balances(balances), balances, node)
            self.assertEqual(bank.listing(GROUP_0, "dead_letters"), [])
            self.assert_includes(bank.listing(shard, "dead_letters"),
                                 [{"id": failing["id"] + 1, "key": "broken"}], "the failed retry")
            for group, waiting in zip(PAUSED_GROUPS, cluster.expected["unconsumed_keys"], strict=True):
                self.assertEqual(bank.consume(group), waiting, group)
            self.assert_states_agree(cluster)

    def test_waits_consumers_and_dead_letters_continue_and_take_effect_once(self) -> None:
        with ArchivedCluster(self.build, EVENTS) as cluster:
            cluster.open()
            self.assert_contents(cluster)
            cluster.raise_level()
            self.assert_contents(cluster)
            bank = Bank(cluster.http_address("n2"))
            balances = dict(cluster.expected["balances_after_resume"])
            for group in PAUSED_GROUPS:
                self.assertEqual(bank.repair(group, "resume"), 1)
            waits = cluster.expected["pending_waits"]
            events = [cluster.request("n1", **wait) for wait in waits]
            for wait, found in zip(waits, events):
                self.assert_includes(found, [200, {"type": REMINDED, "key": wait["key"]}], wait["path"])

            bank.deposit("overdrawn", 100)
            self.assertEqual(bank.repair(GROUP_0, "retry", all="true", actor="bank"), 2)
            balances["overdrawn"] = 100 - 5 - 7
            # The dead letter of a timer goes when the timer is cancelled or replaced.
            self.assertEqual(bank.cancel_reminder("", "broken"), 1)
            bank.remind("/keyspaces/misc", "broken", 0, after_ms=86_400_000)
            for group in PAUSED_GROUPS:
                self.assertEqual(bank.listing(group, "dead_letters"), [], group)
            self.assertEqual(bank.cancel_reminder("/keyspaces/misc", "broken"), 1)
            cluster.kill()
            cluster.start()
            self.assertEqual([cluster.request("n3", **wait) for wait in waits], events)
            cluster.wait_until("an empty backlog", lambda: bank.is_idle(PAUSED_GROUPS))
            for node in cluster.members:
                self.assertEqual(Bank(cluster.http_address(node)).balances(balances), balances, node)
            for group, stored in zip(PAUSED_GROUPS, cluster.expected["consumers"], strict=True):
                self.assert_consumers_continue(cluster, group, stored)
            self.assert_states_agree(cluster)

    def test_a_forced_recovery_executes_the_backlog(self) -> None:
        # n3 runs alone, because its peers would make up for a backlog that it does not read.
        for protocol in ("mencius", "paxos", "raft") if FULL else ("mencius",):
            with self.subTest(protocol), ArchivedCluster(self.build, f"95101da/{protocol}-killed") as cluster:
                result = cluster.offline("n3", "--force-new-epoch", "released\n")
                self.assertEqual(result.returncode, 0, result.stderr)
                cluster.members = ["n3"]
                # The shards have no majority, and a recovery keeps no earlier revision.
                del cluster.expected["keyspace"]
                cluster.expected["requests"] = [
                    request for request in cluster.expected["requests"]
                    if "/keyspaces/" not in request["path"] and '"revision"' not in request.get("body", "")]
                self.assert_opens_whole(cluster)

    def test_a_recovered_cluster_keeps_its_lineage(self) -> None:
        with ArchivedCluster(self.build, RECOVERED) as cluster:
            self.assert_opens_whole(cluster)
            for node in cluster.members:
                self.assert_includes(cluster.request(node, "/cluster")[1],
                                     {"lineage": LINEAGES[-1], "member": True, "fenced": False}, node)

    def test_the_backups_of_earlier_lineages_are_listed_and_restored(self) -> None:
        # The newest one is restored with the other archives.
        with ArchivedCluster(self.build, "95101da/backup") as cluster:
            backups = json.loads(cluster.run_cli("--json", "backup", "list", "target"))["backups"]
            self.assert_includes(backups, [{"lineage": one, "state": "complete"} for one in LINEAGES], "list")
            cluster.run_cli("backup", "verify", "target", "--all", "--key-file=backup.key")
            cluster.members = ["n1"]
            del cluster.expected["keyspace"]
            for backup in backups[:-1]:
                cluster.start(f"--restore=target/{backup['name']}", "--backup-key-file=backup.key")
                self.assert_includes(cluster.request("n1", "/kv?timeout_ms=60000"),
                                     [200, {"entries": [{"key": "early", "value": "1"}]}], backup["name"])
                self.assert_appends_survive_a_crash(cluster)
                cluster.kill()
                shutil.rmtree(cluster.path / "n1")

    def test_a_cluster_moved_in_from_etcd_continues_with_and_without_etcds_files(self) -> None:
        with ArchivedCluster(self.build, "154213a/etcd-mode-killed") as cluster:
            def call(path: str, status: int = 200, token: str | None = None, **request: Any) -> Any:
                headers = {"Authorization": token} if token else {}
                found = cluster.request("n2", f"/v3/{path}", "POST", encoded(request), headers, port="etcd")
                self.assertEqual(found[0], status, found)
                return found[1]

            # A copy does not keep the time.
            os.utime(cluster.path / "n1/member/snap/db", (1, 1))
            originals = {path: fingerprint(path) for path in cluster.path.glob("*/member")}
            self.assertEqual(len(originals), 3)
            # The release let an operator delete etcd's files.
            shutil.rmtree(cluster.path / "n3/member")
            originals[cluster.path / "n3/member"] = {}
            cluster.open()
            cluster.raise_level()
            self.assert_contents(cluster)
            newest = cluster.expected["revision"]
            for name in ("imported", "added"):
                call("auth/authenticate", 400, name=name, password="wrong")
                token = call("auth/authenticate", name=name, password=f"{name}-password")["token"]
                call("kv/put", 403, token, key=b"other")
                newest += 1
                self.assertEqual(revision(call("kv/put", token=token, key=f"{name}/new".encode())), newest)
            # Lease 7 was imported, and has a key from before the move and one from after it.
            call("lease/revoke", ID=7)
            cluster.kill()
            for member, files in originals.items():
                self.assertEqual(list(member.parent.iterdir()), [member])
                for path, original in files.items():
                    kept = path.parent / "etcd-original"
                    self.assertEqual(fingerprint(kept)[kept / path.name], original)
            for kept in list(cluster.path.glob("n2/member/*/etcd-original")):
                shutil.rmtree(kept)
            cluster.start()
            leased = call("kv/range", key=b"leased/", range_end=b"leased0")
            self.assertEqual([decoded(pair["key"]) for pair in leased["kvs"]], [b"leased/8"])
            self.assertEqual(revision(leased), newest + 1)
            self.assert_states_agree(cluster)

    def test_a_force_flag_that_the_release_ignored_throws_out_no_member(self) -> None:
        with ArchivedCluster(self.build, "154213a/etcd-mode-killed") as cluster:
            (cluster.path / "n1/force-new-cluster.done").touch()
            cluster.launch("n1", "--force-new-cluster")
            cluster.wait_until("the warning", lambda: "has already taken effect" in cluster.log("n1"))

    def test_replaying_the_log_gives_the_state_hash_of_the_release(self) -> None:
        # Each node runs alone, because a snapshot from a peer would hide a difference.
        for name in ("22c6551/mencius-uneven", "22c6551/paxos-key-value"):
            with self.subTest(name), ArchivedCluster(self.build, name) as cluster:
                for node, expected in cluster.expected["started_alone"].items():
                    cluster.launch(node)
                    cluster.wait_until("the start", lambda: cluster.request(node, "/cluster")[0] == 200)
                    cluster.wait_until(
                        "the replay", lambda: cluster.request(node, "/cluster")[1]["log"]["applied"])
                    self.assert_includes(cluster.request(node, "/cluster")[1]["log"], expected, node)
                    cluster.kill()

    def test_a_migrated_cluster_takes_a_new_member_and_a_higher_level(self) -> None:
        with ArchivedCluster(self.build, "22c6551/mencius-uneven") as cluster:
            cluster.start()
            cluster.join("n4")
            cluster.wait_until(
                "identical snapshots",
                lambda: len({snapshot_rows(cluster, node) for node in cluster.members}) == 1)
            self.assert_states_agree(cluster)
            raised = cluster.request("n1", "/cluster/level?timeout_ms=60000", "PUT", '{"level": 4}')
            self.assertEqual(raised[0], 200, raised)
            # A script written for 4716c50 sets the newest level that it knows.
            self.assertEqual(cluster.request("n1", "/cluster/level", "PUT", '{"level": 3}')[0], 200)
            self.assertEqual(cluster.request("n1", "/cluster")[1]["level"], 4)
            self.assert_appends_survive_a_crash(cluster)
            self.assert_states_agree(cluster)

    def test_newer_features_name_the_request_that_raises_the_level(self) -> None:
        requests = (("/log/trim", "POST", '{"before": 1}', {}),
                    ("/append_log", "POST", '{"key": "k", "value": 1}', {"Idempotency-Key": "once"}),
                    ("/access/users/alice", "PUT", '{"roles": ["admin"]}', {}))
        with ArchivedCluster(self.build, SINGLE_NODE) as cluster:
            cluster.start()
            for request in requests:
                self.assertIn('PUT /cluster/level {"level":2}', cluster.request("n1", *request)[1]["message"])
            self.assertEqual(cluster.request("n1", "/cluster/level", "PUT", '{"level":2}')[0], 200)
            for request in requests:
                self.assertEqual(cluster.request("n1", *request)[0], 200, request)

    def test_key_value_requests_leave_a_migrated_log_unchanged(self) -> None:
        with ArchivedCluster(self.build, SINGLE_NODE) as cluster:
            cluster.start()
            for path, method in (("/kv/a", "PUT"), ("/kv/a", "DELETE"), ("/txn", "POST"), ("/watch", "GET")):
                found = cluster.request("n1", path, method, "{}")
                self.assert_includes(found, [400, {"error": "not_spoken"}], path)
            self.assert_contents(cluster)

    def test_a_kill_during_migration_loses_nothing(self) -> None:
        self.assert_migration_survives(disk_faults.kill_at, -signal.SIGKILL)

    def test_a_full_disk_during_migration_loses_nothing(self) -> None:
        self.assert_migration_survives(disk_faults.full_disk_from, 1)

    def test_a_linked_journal_is_migrated_in_place(self) -> None:
        with ArchivedCluster(self.build, SINGLE_NODE) as cluster:
            journal = cluster.path / "n1/journal"
            journal.symlink_to(journal.rename(cluster.path / "elsewhere"))
            cluster.start()
            self.assert_contents(cluster)
            self.assertTrue(journal.is_symlink())

    def test_an_unfinished_first_start_is_migrated(self) -> None:
        with ArchivedCluster(self.build, "22c6551/mencius-unbootstrapped") as cluster:
            rewrite_identity(cluster.path / "n1", b"settled 1", b"settled 0")
            shutil.rmtree(cluster.path / "n1/state")
            (cluster.path / "n1/journal/NEWEST").write_bytes(b"")
            cluster.start()
            self.assert_contents(cluster)

    def test_a_newer_format_is_refused_untouched(self) -> None:
        with ArchivedCluster(self.build, SINGLE_NODE) as cluster:
            rewrite_identity(cluster.path / "n1", b"format 1", b"format 999")
            self.assert_refused_untouched(cluster, "format 999, written by a newer version")

    def test_a_directory_in_use_by_the_old_release_is_refused_untouched(self) -> None:
        with ArchivedCluster(self.build, SINGLE_NODE) as cluster, open(cluster.path / "n1/lock") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            self.assert_refused_untouched(cluster, "in use")

    def test_a_damaged_journal_is_refused_untouched(self) -> None:
        with ArchivedCluster(self.build, SINGLE_NODE) as cluster:
            segments = {path: path.read_bytes() for path in cluster.path.glob("n1/journal/*.segment")}
            used = {path: intact for path, intact in segments.items() if intact.startswith(b"qoteseg1")}
            self.assertEqual(len(used), 2)
            for path, intact in used.items():
                path.unlink()
                self.assert_refused_untouched(cluster, "is missing")
                for damaged, reason in ((intact[:4096], "should have"),
                                        (b"x" + intact[1:], "invalid header"),
                                        (intact.replace(b"rec1", b"xxxx", 1), "unreadable record")):
                    path.write_bytes(damaged)
                    self.assert_refused_untouched(cluster, reason)
                path.write_bytes(intact)

    def test_inspection_and_declined_recovery_change_nothing(self) -> None:
        for name in BOTH_FORMATS:
            with self.subTest(name), ArchivedCluster(self.build, name) as cluster:
                before = file_states(cluster.path / "n1")
                self.assertRegex(cluster.offline("n1", "--show").stdout, "below index [1-9]")
                declined = cluster.offline("n1", "--force-new-epoch", "no\n")
                self.assertIn("nothing has been changed", declined.stderr)
                self.assertEqual(file_states(cluster.path / "n1"), before)

    def test_root_keeps_the_owner_of_the_directory(self) -> None:
        for name, forced in ((SINGLE_NODE, False), *itertools.product(BOTH_FORMATS, [True])):
            with self.subTest(name, forced=forced), ArchivedCluster(self.build, name) as cluster:
                data = cluster.path / "n1"
                try:
                    for path in file_states(data):
                        os.chown(path, OTHER_USER, OTHER_USER)
                except OSError as error:
                    print(f"SKIPPED: file ownership: needs root ({error.strerror})")
                    self.skipTest("needs root")
                if forced:
                    result = cluster.offline("n1", "--force-new-epoch", "demo\n")
                    self.assertEqual(result.returncode, 0, result.stderr)
                cluster.members = ["n1"]
                cluster.start()
                self.assert_appends_survive_a_crash(cluster)
                cluster.kill()
                for path in file_states(data):
                    self.assertEqual((path.stat().st_uid, path.stat().st_gid), (OTHER_USER, OTHER_USER), path)


if __name__ == "__main__":
    if len(sys.argv) < 2 or not Path(sys.argv[1], "runtime/node_runtime").is_file():
        sys.exit(__doc__)
    ReleasedData.build = Path(sys.argv.pop(1)).resolve()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the nodes are stopped
    unittest.main(verbosity=2)
