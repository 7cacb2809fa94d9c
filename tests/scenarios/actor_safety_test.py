# SPDX-License-Identifier: BSD-3-Clause
"""Bugs in an actor's program cost no data, and the node says what happened."""
import base64
import contextlib
import http.client
import json
import resource
import subprocess
import sys
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

import full_disk_test
from cluster import BUILD, ROOT, TIMEOUT_SECONDS, Cluster, wait_until
from damaged_state_test import flip_bit
from full_disk_test import in_private_mounts

sys.path.append(str(ROOT / "tests/released"))
from archived_cluster import ArchivedCluster  # noqa: E402

PROGRAM = BUILD / "tests/scenarios/actor_node/fragile_node"
PLAIN = ""
SHARDED = "/keyspaces/books"
REPAIR = "rebuilding the state"
AWAITING = "a query awaits its file"


def setUpModule():
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))


def call(node, scope, message, timeout_ms=60000, **fields):
    return node.request("POST", f"{scope}/actors/ledger/{message}?wait=true&timeout_ms={timeout_ms}", fields)


def total(node, scope):
    response = wait_until("the total", lambda: (got := call(node, scope, "Total")).status == 200 and got)
    return response.json()


def add(node, scope, amount):
    response = call(node, scope, "Add", amount=amount)
    assert response.status == 200, response.body


def create_keyspace(node, replicas):
    settings = {"shards": 2, "replicas": replicas, "machine": "services"}
    wait_until("the keyspace", lambda: node.request("PUT", SHARDED, settings).status in (200, 201))
    node.wait_until_stable("books")


def groups_with_programs(node):
    return len(node.ok("GET", "/programs").json()["groups"])


def last_line(node):
    """Waits until the node has failed or restarted itself, and returns its last line before that."""
    wait_until("the crash", lambda: node.process.poll() or node.crash_restarts())
    lines = node.log().splitlines()
    restart = next((at for at, line in enumerate(lines) if "has restarted itself" in line), len(lines))
    return lines[restart - 1]


def send_to_dying_node(node, scope, message, how):
    with contextlib.suppress(OSError, http.client.HTTPException):
        call(node, scope, message, how=how)


def run_offline(node, option, answer=""):
    """Uses the stock program, which has no actors."""
    return subprocess.run([BUILD / "runtime/node_runtime", option, f"--data-dir={node.directory}"],
                          input=answer, text=True, capture_output=True, check=True).stdout


def kill_after_writes(node, scope):
    """The unrelated write gives the journal's thread time to record the results of the others."""
    add(node, scope, 3)
    add(node, scope, 4)
    node.ok("PUT", "/kv/later", "1")
    node.kill()


class Replay(unittest.TestCase):
    def test_a_changed_program_keeps_the_recorded_results(self):
        for scope, mode in (PLAIN, {}), (SHARDED, {"EMBEDDED": "1"}):
            with self.subTest(scope=scope), Cluster(1, tls=False) as cluster:
                [node] = cluster.start(program=PROGRAM)
                create_keyspace(node, 1)
                wait_until("the announcements", lambda node=node: groups_with_programs(node) == 3)
                kill_after_writes(node, scope)
                self.assertEqual(total(node.start(program=PROGRAM, RELEASE="doubling", **mode), scope), 7)
                add(node, scope, 1)
                self.assertEqual(total(node, scope), 9)


class ReplayBelowLevel9(unittest.TestCase):
    """There are no records, so a replay calls the handlers."""

    def kill_after_write(self, scope):
        self.cluster = self.enterContext(ArchivedCluster(BUILD, "95101da/raft-stopped"))
        self.cluster.program = PROGRAM
        self.cluster.start()
        settings = json.dumps({"shards": 2, "replicas": 3, "machine": "services"})
        wait_until("the keyspace", lambda: self.cluster.request("n1", SHARDED, "PUT", settings)[0] < 300)
        self.call("n1", scope, "Add", amount=7)
        for node in self.cluster.members:
            self.assertEqual(self.call(node, scope, "Total"), 7)
        self.assertEqual(self.cluster.request("n1", "/kv/later?timeout_ms=60000", "PUT", "1")[0], 200)
        self.cluster.kill()

    def call(self, node, scope, message, **fields):
        path = f"{scope}/actors/ledger/{message}?wait=true&timeout_ms=60000"
        return wait_until(message, lambda: (
            got := self.cluster.request(node, path, "POST", json.dumps(fields)))[0] == 200 and got)[1]

    def check_refused(self, scope, place):
        self.kill_after_write(scope)
        for mode in ({}, {"EMBEDDED": "1"}):
            process = self.cluster.spawn("n1", PROGRAM, f"--config-file={self.cluster.config}", "--node=n1",
                                         f"--data-dir={self.cluster.path / 'n1'}", RELEASE="doubling", **mode)
            self.assertNotEqual(process.wait(TIMEOUT_SECONDS), 0)
            line = self.cluster.log("n1").splitlines()[-1]
            self.assertRegex(line, rf"replays the log differently .* index \d+ of group {place}")
            self.assertIn('"fragile.Add" of the actor "ledger"', line)
        self.cluster.start()
        self.assertEqual(self.call("n1", scope, "Total"), 7)

    def test_a_changed_handler_stops_the_node_and_changes_nothing(self):
        self.check_refused(PLAIN, "0,")

    def test_the_same_in_a_shard(self):
        self.check_refused(SHARDED, r'\d+ \(shard \d of the keyspace "books"\)')

    def test_an_accepted_replay_has_the_new_results(self):
        self.kill_after_write(SHARDED)
        for node in self.cluster.members:
            self.assertEqual(self.cluster.offline(node, "--accept-replay").returncode, 0)
            self.cluster.launch(node, RELEASE="doubling")
        self.cluster.wait_until_healthy()
        self.assertEqual(self.call("n1", SHARDED, "Total"), 14)


class OfflineTools(unittest.TestCase):
    def test_the_stock_program_recovers_a_cluster_with_actors(self):
        with Cluster(3) as cluster:
            survivor, *lost = cluster.start(program=PROGRAM)
            kill_after_writes(survivor, PLAIN)
            for node in lost:
                node.wipe()
            self.assertIn("durably applied", run_offline(survivor, "--show"))
            run_offline(survivor, "--force-new-epoch", "demo\n")
            self.assertEqual(total(survivor.start(program=PROGRAM), PLAIN), 7)
            add(survivor, PLAIN, 1)
            self.assertEqual(survivor.request("GET", "/kv/later", identity=None).status, 401)
            self.assertEqual(total(survivor.kill().start(program=PROGRAM), PLAIN), 8)

    def test_the_stock_program_recovers_a_cluster_with_a_custom_service(self):
        with Cluster(2, tls=False) as cluster:
            survivor, lost = cluster.start(program=PROGRAM, CUSTOM_SERVICE="1")
            survivor.ok("POST", "/command?service=64&key=k&wait=true&timeout_ms=60000", "+")
            kill_after_writes(survivor, PLAIN)
            lost.wipe()
            run_offline(survivor, "--force-new-epoch", "demo\n")
            self.assertEqual(total(survivor.start(program=PROGRAM, CUSTOM_SERVICE="1"), PLAIN), 7)
            self.assertEqual(survivor.ok("POST", "/query?service=64", "k").body, b"1")


def reads_own_value(node, scope):
    return node.request("POST", f"{scope}/actors/ledger/Ask?consistency=local", {"how": "read"}).status == 200


class Repair(unittest.TestCase):
    def test_an_embedded_node_repairs_the_states_of_its_actors(self):
        value = base64.b64encode(full_disk_test.VALUE).decode()
        with Cluster(3, tls=False) as cluster:
            node = cluster.start(program=PROGRAM)[0]
            create_keyspace(node, 3)
            for scope, states in [(PLAIN, "state"), (SHARDED, "shards/*")]:
                add(node, scope, 7)
                self.assertEqual(call(node, scope, "Store", key=1, value=value).status, 200)
                self.assertEqual(total(node, scope), 7)
                earlier = len(node.stop().log())
                files = [*node.directory.glob(f"{states}/*.sst"), *node.directory.glob(f"{states}/*.blob")]
                flip_bit(max(files, key=lambda file: file.stat().st_size))
                node.start(program=PROGRAM, EMBEDDED="1")
                wait_until("the repair",
                           lambda: reads_own_value(node, scope) and REPAIR in node.log()[earlier:])
                self.assertEqual(total(node, scope), 7)
                self.assertIsNone(node.process.poll())
                node.kill().start(program=PROGRAM).wait_until_ready()


class Crashes(unittest.TestCase):
    NAMED = r'the command "fragile.Fail" of the actor "ledger" at index \d+ of group '

    def test_the_last_line_names_the_command(self):
        for how, mode in [("abort", {}), ("memory", {}), ("recursion", {}),
                          ("memory", {"EMBEDDED": "1"}), ("recursion", {"EMBEDDED": "1"})]:
            with self.subTest(how=how, **mode), Cluster(1, tls=False) as cluster:
                [node] = cluster.start(program=PROGRAM, **mode)
                send_to_dying_node(node, PLAIN, "Fail", how)
                # A sanitizer reports a stack overflow itself.
                line = last_line(node)
                if "Sanitizer" not in node.log():
                    self.assertRegex(line, self.NAMED + "0$")

    def test_a_repaired_program_recovers_the_cluster(self):
        with Cluster(3, tls=False) as cluster:
            nodes = cluster.start(program=PROGRAM)
            create_keyspace(nodes[0], 3)
            add(nodes[0], SHARDED, 5)
            with ThreadPoolExecutor() as pool:
                pool.submit(send_to_dying_node, nodes[0], SHARDED, "Fail", "abort")
                crashed = wait_until("a crash", lambda: [node for node in nodes if node.crash_restarts()])
                self.assertRegex(last_line(crashed[0]),
                                 self.NAMED + r'\d+ \(shard \d of the keyspace "books"\)')
                for node in nodes:
                    node.kill()
            for node in cluster.start(program=PROGRAM, RELEASE="repaired"):
                self.assertEqual(total(node, SHARDED), 5)
            add(nodes[1], SHARDED, 1)
            self.assertEqual(total(nodes[2], SHARDED), 6)


class Requests(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(3, tls=False))
        cls.node = cls.cluster.start(program=PROGRAM)[0]
        create_keyspace(cls.node, 3)

    def started_queries(self):
        return sum(node.log().count(AWAITING) for node in self.cluster.nodes)

    def test_exceptions_stop_no_node(self):
        for scope in (PLAIN, SHARDED):
            for message, how, text in [("Ask", "throw", "not a std::exception"),
                                       ("Ask", "memory", "out of memory"),
                                       ("Fail", "throw", "not a std::exception")]:
                response = call(self.node, scope, message, how=how)
                self.assertEqual(response.status, 400, response.body)
                self.assertIn(text, response.json()["message"])
            for node in self.cluster.nodes:
                self.assertEqual(total(node, scope), 0)

    def test_slow_queries_hold_up_no_other_read(self):
        release = self.cluster.path / "release-many"
        before = self.started_queries()
        with ThreadPoolExecutor(16) as pool, contextlib.ExitStack() as stack:
            stack.callback(release.touch)
            slow = [pool.submit(call, self.node, scope, "Await", file=str(release))
                    for scope in (PLAIN, SHARDED) * 8]
            wait_until("the queries", lambda: self.started_queries() >= before + len(slow))
            for node in self.cluster.nodes:
                self.assertEqual(node.request("GET", "/kv/absent?timeout_ms=60000").status, 404)
                self.assertEqual((total(node, PLAIN), total(node, SHARDED)), (0, 0))
            self.assertFalse(any(one.done() for one in slow))
        self.assertEqual({one.result().status for one in slow}, {200})

    def test_a_running_query_is_not_repeated_and_its_error_says_so(self):
        release = self.cluster.path / "release-one"
        self.addCleanup(release.touch)

        def runs_once(scope):
            """A node that is starved of processor time looks lost, so one attempt may fail."""
            before = self.started_queries()
            response = call(self.node, scope, "Await", timeout_ms=1500, file=str(release))
            time.sleep(0.1)
            return b"still running" in response.body and self.started_queries() == before + 1

        for scope in (PLAIN, SHARDED):
            self.assertTrue(any(runs_once(scope) for _ in range(5)), scope)


class FullDisk(unittest.TestCase):
    @in_private_mounts
    def test_a_marked_command_frees_space(self):
        value = base64.b64encode(full_disk_test.VALUE).decode()
        with Cluster(1, settings=f"limits {{ disk-reserve = {full_disk_test.RESERVE_MIB << 20} }}",
                     tls=False) as cluster:
            [node] = full_disk_test.start_on_small_disks(cluster, program=PROGRAM)
            count = 0
            while (status := call(node, PLAIN, "Store", key=count, value=value).status) == 200:
                count += 1
            self.assertEqual(status, 507)
            self.assertEqual(call(node, PLAIN, "Clear").status, 200)
            wait_until("free space", lambda: full_disk_test.state_bytes(node) < 2 << 20)
            wait_until("writes to resume", lambda: call(node, PLAIN, "Add", amount=1).status == 200)
