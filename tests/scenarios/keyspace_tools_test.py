# SPDX-License-Identifier: BSD-3-Clause
"""Keyspaces through the `quorate` command and the Python client."""
import json
import subprocess
import sys
import unittest

from cli_support import CommandLine, Terminal, error, quorate, response, rows, scripted_server
from cluster import ROOT, TIMEOUT_SECONDS, Cluster, full_run_only, wait_until

sys.path.insert(0, str(ROOT / "samples/python"))
import quorate as client  # noqa: E402

# Of 3 shards, "a" is in shard 1, the tag alice in shard 2, and "{}x" in shard 0.
SHARDS = 3


class RunningCluster(CommandLine, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(settings='keyspaces = [{ name = "wide", replicas = 4 }]'))
        cls.nodes = cls.cluster.start()
        cls.client = cls.enterClassContext(client.Cluster(
            *(node.address for node in cls.nodes), config=str(cls.cluster.path / "certs/curl.conf"),
            timeout=30, patience=TIMEOUT_SECONDS))
        cls.users = cls.client.create_keyspace("users", shards=SHARDS, machine="services")

    def data(self, *arguments, **options):
        return self.plain("--keyspace=users", *arguments, **options)

    def test_cli_creates_shows_and_drops(self):
        create = ["keyspace", "create", "small", "--shards=1", "--replicas=1"]
        created = [["small", "1", "1", "key_value", "mencius", "stable"]]
        self.assertEqual(self.plain(*create), created)
        self.assertEqual(self.json(*create)["replicas"], 1)
        self.assertIn(created[0], self.plain("keyspace", "list"))
        self.assertIn("small", [one["name"] for one in self.json("keyspace", "list")["keyspaces"]])
        self.fails(1, "cannot change", "keyspace", "create", "small", "--shards=2")
        self.assertEqual(self.plain("keyspace", "create", "small", "--replicas=2", "--wait=80s")[0][2], "2")
        # This may ask another node, which has yet to hear that the new replica has caught up.
        [[shard, state, members, target, why, _, _, _]] = wait_until("a stable shard", lambda: (
            shown := self.plain("keyspace", "show", "small"))[0][1] == "stable" and shown)
        self.assertEqual((shard, state, members.count("n"), target, why), ("0", "stable", 2, "-", "-"))
        self.assertEqual(self.json("keyspace", "show", "users", "--key={alice}/x")["shards"][0]["shard"], 2)
        settings = self.cluster.client_environment()
        with Terminal("keyspace", "show", "users", "--timeout=60s", **settings) as tty:
            self.assertEqual(tty.finish(), 0)
        self.assertRegex(tty.screen, rb"replicas by node: n1 3, n2 3, n3 3\s+SHARD +STATE +MEMBERS")

        self.run_cli("--keyspace=small", "put", "k", "v")
        watch = self.stream("dropped", "--keyspace=small", "watch", "--key=k", "--from=1")
        self.lines("dropped", 1)
        self.assertEqual(self.plain("keyspace", "drop", "small"), [["small"]])
        self.assertEqual(watch.wait(TIMEOUT_SECONDS), 1)
        for command in ["keyspace", "show", "small"], ["keyspace", "drop", "small"]:
            self.fails(3, "small", *command)
        self.fails(1, "quorate keyspace create", "--keyspace=small", "get", "k")

    def test_cli_keys_stay_in_their_keyspace(self):
        self.run_cli("put", "a", "outside")
        self.data("put", "a", "5")
        self.assertEqual(self.plain("incr", "a", "--keyspace=users"), [["6"]])
        self.assertEqual(self.run_cli("get", "a").stdout, b"outside")
        self.assertIn(["shard", "1"], self.data("get", "a", "--details"))
        for text in "belongs to shard 1", "omit --shard":
            self.fails(1, text, "--keyspace=users", "--shard=0", "get", "a")
        self.fails(1, "shard", "--keyspace=users", f"--shard={SHARDS}", "scan")

        puts = [{"put": {"key": key, "value": "1"}} for key in ("{cli}/x", "{cli}/y", "{other}/z")]
        self.fails(1, "same tag", "--keyspace=users", "txn", json.dumps({"success": puts}))
        self.assertEqual(self.data("scan", "{cli}/"), [])
        self.data("txn", json.dumps({"success": puts[:2]}))
        self.assertEqual(self.data("scan", "{cli}/"), [["{cli}/x", "1"], ["{cli}/y", "1"]])
        self.assertEqual(self.data("del", "--prefix", "{cli}/"), [["2"]])
        self.assertEqual(self.data("del", "a"), [["1"]])

    def test_cli_scans_and_deletes_a_prefix_in_all_shards(self):
        keys = [f"p/{number:02}" for number in range(16)]
        for key in [*keys, "p0"]:
            self.users.put(key, "v")
        self.assertEqual(self.data("scan", "p/", "--keys-only"), [[key] for key in keys])
        by_shard = [len(self.data(f"--shard={shard}", "scan", "p/")) for shard in range(SHARDS)]
        self.assertTrue(all(by_shard), by_shard)
        self.assertEqual(self.data("--shard=1", "del", "--prefix", "p/"), [[str(by_shard[1])]])
        self.assertEqual(self.data("del", "--prefix", "p/"), [[str(len(keys) - by_shard[1])]])
        self.assertEqual(self.data("scan", "p"), [["p0", "v"]])

    def test_cli_streams_and_whole_shards(self):
        [[revision]] = self.data("put", "{w}/a", "1")
        [[index]] = self.data("append", "{}x", "7")
        self.stream("watch", "--keyspace=users", "watch", "{w}/", f"--from={revision}")
        self.stream("log", "--keyspace=users", "--shard=0", "log", "--follow", f"--from={index}")
        self.data("del", "{w}/a")
        self.data("append", "{}x", "8")
        self.assertEqual(self.lines("watch", 2), ["put\t{w}/a\t1", "delete\t{w}/a"])
        self.assertEqual([line.split("\t")[2] for line in self.lines("log", 2)], ["7", "8"])
        self.assertEqual(len(self.data("log", "--key={}x")), 2)
        for command in ["watch", "w", "--from=2"], ["log"], ["history"], ["compact", "1"], ["trim", "1"]:
            self.fails(1, "--shard=N", "--keyspace=users", *command)
        self.assertIn(["revisions_max", "5000"], self.data("--shard=0", "history", "--revisions=5000"))
        self.assertNotIn(["revisions_max", "5000"], self.plain("history"))
        self.assertEqual(self.data("--shard=0", "log", "trim", str(int(index) + 1)), [[str(int(index) + 1)]])

    @full_run_only
    def test_cli_bench_in_one_shard(self):
        result = self.json("bench", "--keyspace=users", "--shard=2", "--clients=1", "--seconds=1")
        self.assertEqual(result["failed"], 0)
        self.assertEqual([bool(self.data(f"--shard={shard}", "scan", "bench/", "--limit=1"))
                          for shard in range(SHARDS)], [False, False, True])

    def test_cli_grants_name_a_keyspace(self):
        self.run_cli("role", "add", "carts", "--verbs=read,write", "--keyspace=users", "--prefix={bob}/")
        self.assertEqual([row[4] for row in self.plain("role", "grant", "carts", "--verbs=read", "--key=k")],
                         ["keyspace users prefix {bob}/", "key k"])
        self.cluster.run_cert("user", "demo", "bob")
        self.run_cli("user", "add", "bob", "--role=carts")
        bob = ["--identity=certs/bob"]
        wait_until("the grant", lambda: self.cluster.cli(*bob, "--keyspace=users", "put", "{bob}/a",
                                                         "1").returncode == 0)
        self.fails(1, "user/bob", *bob, "put", "{bob}/a", "1")
        self.fails(1, "user/bob", *bob, "--keyspace=users", "put", "{eve}/a", "1")
        self.assertEqual(self.data(*bob, "del", "--prefix", "{bob}/"), [["1"]])

    def test_cli_status_and_doctor_show_the_placement(self):
        summary = "3 shards, 3 replicas each, stable; replicas by node: n1 3, n2 3, n3 3"
        # A replica counts as degraded while the asked node suspects its holder.
        status = wait_until("the summary", lambda: (
            shown := dict(self.plain("status")))["keyspace.users"] == summary and shown)
        self.assertRegex(status["keyspace.users.local"], r"^3 replicas, \d asleep$")
        self.assertIn("users", [one["name"] for one in self.json("status")["keyspaces"]])
        placed = ["info", "placement", "-", "keyspace users: " + summary, "-"]
        wait_until("a healthy cluster with that placement", lambda: (
            report := self.cluster.cli("doctor")).returncode == 0 and placed in rows(report.stdout))

    def test_a_configured_keyspace_that_lacks_nodes_is_shown_as_waiting(self):
        [waiting] = self.json("keyspace", "list")["waiting"]
        why = waiting.pop("why")
        self.assertIn("needs 4 nodes", why)
        self.assertEqual(waiting, {"name": "wide", "machine": "key_value", "protocol": "mencius",
                                   "replicas": 4, "shards": 12})
        self.assertRegex(" ".join(self.plain("keyspace", "list")[-1]),
                         "^wide 12 4 key_value mencius waiting: .*needs 4 nodes")
        warnings = json.loads(self.cluster.cli("--json", "doctor").stdout)["warnings"]
        self.assertEqual([one["keyspace"] for one in warnings if one["check"] == "keyspace_waiting"],
                         ["wide"])

    def test_python_keys_transactions_and_scans(self):
        users = self.users
        revision = users.put("{alice}/cart", b"\xff")
        self.assertEqual((users.get("{alice}/cart"), self.client.get("{alice}/cart")), (b"\xff", None))
        self.assertEqual(users.shard_of("{alice}/cart"), 2)
        result = users.txn({"compare": [{"key": "{alice}/cart", "is": "=", "mod_revision": revision}],
                            "success": [{"put": {"key": "{alice}/total", "value": "3"}}]})
        self.assertTrue(result["succeeded"])
        expected = [("{alice}/cart", b"\xff"), ("{alice}/total", "3")]
        for scope, prefix in (users, "{alice}/"), (users, "{ali"), (users.shard(2), "{ali"):
            self.assertEqual(list(scope.keys(prefix)), expected)
        self.assertEqual(list(users.shard(0).keys("{ali")), [])
        with self.assertRaises(client.Refused) as caught:
            users.txn({"success": [{"delete": {"key": "{alice}/cart"}}, {"delete": {"key": "b"}}]})
        self.assertEqual((caught.exception.status, caught.exception.error), (400, "cross_shard"))
        self.assertEqual(users.delete("{alice}/cart"), 1)
        users.put("brief", "v", ttl=0.2)
        wait_until("the key to expire", lambda: users.get("brief") is None)

    def test_python_watches_and_the_log(self):
        users = self.users
        users.put("{py}/k", "old")
        shard = users.shard(users.shard_of("{py}"))
        watches = [users.watch("{py}/"), users.watch(key="{py}/k"), shard.watch("{p")]
        revision = users.put("{py}/k", "new")
        for watch in watches:
            seen, [event] = next(watch)
            self.assertEqual((seen, event["entry"]["value"]), (revision, "new"))
            watch.close()
        index = users.append("{alice}", {"n": 1})
        self.assertEqual(list(users.log(key="{alice}")), [(index, "{alice}", {"n": 1})])
        self.assertIn((index, "{alice}", {"n": 1}), list(users.shard(2).log()))
        for spanning in users.watch("py"), users.log():
            with self.assertRaises(client.Refused) as caught:
                next(spanning)
            self.assertEqual(caught.exception.error, "cross_shard")

    def test_python_administration(self):
        brief = self.client.create_keyspace("brief", shards=1, replicas=1)
        brief.wait_until_stable(TIMEOUT_SECONDS)
        wait_until("the same description in the list", lambda: brief.describe() in self.client.keyspaces())
        script = [sys.executable, ROOT / "samples/python/quorate.py", "--endpoints", self.nodes[0].address,
                  "-K", self.cluster.path / "certs/curl.conf"]
        subprocess.check_output([*script, "--keyspace=brief", "put", "k", "v"], timeout=TIMEOUT_SECONDS)
        watch = brief.watch(key="k", start=1)
        self.assertEqual(next(watch)[1][0]["entry"]["value"], "v")
        self.client.drop_keyspace("brief")
        for action in lambda: next(watch), lambda: brief.get("k"), lambda: self.client.drop_keyspace("brief"):
            with self.assertRaises(client.Refused) as caught:
                action()
            self.assertEqual((caught.exception.status, caught.exception.error), (404, "no_such_keyspace"))


def placement(*shards, **fields):
    """A response to GET /keyspaces/users, in a cluster whose reachable nodes are n1 to n4.

    A shard is its members, its target, why it waits, and its value of "waits_for".
    """
    def replica(node, members):
        return {"node": node, "member": node in members, "state": "serving" if node < "n5" else "unreachable"}

    def described(number, members, target, why, waits_for):
        members, target = members.split(), target.split()
        return {"shard": number, "members": members, "target": target, "why": why, "waits_for": waits_for,
                "available": 2 * sum(node < "n5" for node in members) > len(members),
                "replicas": [replica(node, members) for node in sorted({*members, *target})]}

    listed = [described(number, *shard) for number, shard in enumerate(shards)]
    return {"name": "users", "machine": "key_value", "protocol": "raft", "replicas": 3,
            "stable": not any(shard["why"] for shard in listed), "shards": listed, **fields}


class ScriptedNode(unittest.TestCase):
    """States that real nodes pass too quickly, or reach only with many processes."""

    def run_at(self, address, *arguments):
        result = quorate(f"--endpoints={address}", "--timeout=60s", *arguments)
        return result.returncode, (result.stdout + result.stderr).decode()

    def test_a_keyspace_option_is_never_ignored(self):
        with scripted_server(response(200, {})) as (address, seen):
            for message, *arguments in [("one tag or key", "--keyspace=k", "lease", "grant", "5s"),
                                        ("--key needs --keyspace", "lease", "list", "--key=a"),
                                        ("--etcd does not", "--keyspace=k", "elect", "a", "b", "--etcd"),
                                        ("keyspace backup", "--keyspace=k", "snapshot", "save", "-"),
                                        ("mean --shards", "keyspace", "create", "k", "--shard=4"),
                                        ("must not be empty", "--keyspace=", "del", "--prefix", "a"),
                                        ("must not be empty", "keyspace", "drop", ""),
                                        ("needs --keyspace", "--shard=1", "scan"),
                                        ("from 1 to 1024", "keyspace", "create", "k", "--shards=0")]:
                code, output = self.run_at(address, *arguments)
                self.assertEqual(code, 2, output)
                self.assertIn(message, output)
            self.assertEqual(seen, [])
            self.run_at(address, "--keyspace=a/b", "--shard=1", "actor", "call", "bank", "Count", "--local")
            self.assertEqual(seen[0].path, "/keyspaces/a%2Fb/actors/bank/Count?consistency=local&shard=1")

    def test_a_drop_is_awaited_without_being_repeated(self):
        accepted = response(202, {"status": "accepted", "state": "dropping"})
        dropping = response(200, placement(("n1", "n1", "it is ending", "progress"), dropping=True))
        created_again = response(200, placement(("n1", "n1", "", "nothing")))
        for end in error(404, "no_such_keyspace"), created_again:
            with scripted_server(*[accepted, dropping, end] * 2) as (address, seen):
                self.assertEqual(self.run_at(address, "keyspace", "drop", "users"), (0, "users\n"))
                client.Cluster(address, identity=None, timeout=30).drop_keyspace("users")
            self.assertEqual([request.command for request in seen], ["DELETE", "GET", "GET"] * 2)
        with scripted_server(accepted, dropping) as (address, _):
            code, output = self.run_at(address, "keyspace", "drop", "users", "--wait=0")
        self.assertEqual(code, 4)
        self.assertRegex(output, r"shard 0 \(n1\): it is ending; .*--force")

    def test_a_drop_whose_response_is_lost_succeeds(self):
        with scripted_server(b"", error(404, "no_such_keyspace")) as (address, _):
            self.assertEqual(self.run_at(address, "keyspace", "drop", "users"), (0, "users\n"))
        with scripted_server(b"", error(404, "no_such_keyspace")) as (address, seen):
            client.Cluster(address, identity=None, timeout=30).drop_keyspace("users")
        self.assertEqual([request.command for request in seen], ["DELETE", "DELETE", "GET"])

    def test_a_removal_shows_the_replicas_that_are_left(self):
        draining = response(202, {"status": "accepted", "state": "draining"})
        moving = response(200, {"keyspaces": [placement(("n1 n4", "n1 n2", "copying to n2", "progress"))]})
        removed = response(200, {"epoch": 3, "protocol": "raft", "members": ["n1"]})
        with scripted_server(draining, moving, removed) as (address, _):
            with Terminal(f"--endpoints={address}", "--timeout=60s", "member", "remove", "n4") as terminal:
                self.assertEqual(terminal.finish(), 0)
        self.assertIn(b"1 replica left on n4; users shard 0 (n1,n4 -> n1,n2)", terminal.screen)

    def test_a_restore_that_lacks_nodes_gets_the_remedy(self):
        users = placement(("n1", "n1", "being restored: waiting for a node that can take one",
                           "replica_node"))
        users["shards"][0].update(available=False, restoring=True)
        with scripted_server(response(200, users)) as (address, _):
            code, output = self.run_at(address, "keyspace", "show", "users", "--wait=0")
        self.assertEqual(code, 4)
        self.assertIn("add nodes, or run quorate keyspace create users --replicas=N", output)
        view = {"node": "n1", "disk": "1", "founded": True, "log": {}, "storage": {}, "shards": [],
                "members": [{"name": "n1", "disk": "1", "reachable": True}]}
        pages = view, {}, b"", {"keyspaces": [users]}, {}
        with scripted_server(*(response(200, page) for page in pages)) as (address, _):
            self.assertRegex(self.run_at(address, "doctor")[1], r"shard_majority\t.*--replicas=N")

    def test_doctor_explains_each_kind_of_shard_problem(self):
        nodes = [{"name": f"n{number}", "disk": str(number), "zone": zone, "reachable": number < 5}
                 for number, zone in enumerate("abcade", 1)]
        view = {"node": "n1", "disk": "1", "founded": True, "member": True, "majority": True, "log": {},
                "storage": {}, "members": nodes[:3], "observers": nodes[3:],
                "shards": [{"keyspace": "users", "shard": 0, "quarantined": True}]}
        users = placement(("n1 n2 n3", "n1 n2 n3", "", "nothing"),
                          ("n1 n5 n6", "n1 n5 n6", "", "nothing"),
                          ("n2 n3 n5", "n2 n3 n5", "", "nothing"),
                          ("n1 n2 n3", "n1 n2 n4", "copying to n4", "progress"),
                          ("n1 n2 n3", "n1 n2 n6", "waiting for n6 to become reachable", "operator"))
        pages = view, {}, b"", {"keyspaces": [users]}, {}
        with scripted_server(*(response(200, page) for page in pages)) as (address, _):
            code, output = self.run_at(address, "--json", "doctor")
        self.assertEqual(code, 1)
        found = [(kind, one["check"], one["message"]) for kind in ("problems", "warnings")
                 for one in json.loads(output)[kind] if one.get("keyspace") == "users"]
        self.assertCountEqual(found, [
            ("problems", "shard_majority", "there is no majority in shard 1 of users, so requests for those "
                                           "keys fail: n5, n6 are unreachable"),
            ("problems", "shard_replica", "n5 is unreachable, with a replica of shard 2 of users"),
            ("problems", "shard_move",
             "a move is blocked in shard 4 of users: waiting for n6 to become reachable"),
            ("problems", "diverged", "n1 has a quarantined replica of shard 0 of users"),
            ("warnings", "shard_move", "a move is in progress in shard 3 of users: copying to n4"),
            ("warnings", "shard_zone",
             "the zone a has several replicas of shard 3 of users; its failure would stop 1 shard"),
            ("warnings", "safe_to_stop", "n2 is not safe to stop: shard 2 of users would have no majority"),
            ("warnings", "safe_to_stop", "n3 is not safe to stop: shard 2 of users would have no majority")])

    def doctor_on_moves(self, users):
        view = {"node": "n1", "disk": "1", "founded": True, "log": {}, "storage": {}, "shards": [],
                "members": [{"name": "n1", "disk": "1", "reachable": True}]}
        pages = view, {}, b"", {"keyspaces": [users]}, {}
        with scripted_server(*(response(200, page) for page in pages)) as (address, _):
            code, output = self.run_at(address, "--json", "doctor")
        return code, [(kind, one["message"]) for kind in ("problems", "warnings")
                      for one in json.loads(output)[kind] if one["check"] == "shard_move"]

    def test_doctor_reports_a_blocked_move_of_a_pruning_shard(self):
        blocked = "waiting for a node that can take over from n1"
        users = placement(("n1", "n1", "splitting: it erases the keys of its sibling", "progress"),
                          ("n1", "n1", blocked, "operator"))
        for shard in users["shards"]:
            shard["pruning"] = True
        self.assertEqual(self.doctor_on_moves(users),
                         (1, [("problems", f"a move is blocked in shard 1 of users: {blocked}")]))

    def test_doctor_judges_a_wait_by_its_kind(self):
        for waits_for, expected in ("progress", "warnings"), ("operator", "problems"):
            _, found = self.doctor_on_moves(placement(("n1", "n1", "waiting for a plan", waits_for)))
            self.assertEqual([kind for kind, _ in found], [expected])


class ChangingCluster(CommandLine, unittest.TestCase):
    def wait_for_problems(self, *expected):
        def found():
            report = json.loads(self.cluster.cli("--json", "doctor").stdout)
            return {(one["check"], one["node"]) for one in report["problems"] if "keyspace" in one}

        wait_until(f"the problems {expected}", lambda: found() == set(expected))

    @full_run_only
    def test_losing_and_removing_nodes(self):
        with Cluster() as self.cluster:
            first, second, third = self.cluster.start()
            self.run_cli("keyspace", "create", "users", "--shards=4")
            self.run_cli("--keyspace=users", "put", "a", "kept")
            self.fails(1, "add nodes", "member", "remove", "n3")
            for lost in False, True:
                node = self.cluster.join(zone="b")
                first.wait_until_stable("users", lambda now: any(node.name in s["members"] for s in now))
                self.assertEqual(self.plain("member", "list")[3][-1], "b")
                if lost:
                    node.kill()
                    self.wait_for_problems(("shard_replica", node.name))
                self.run_cli("member", "remove", node.name)
                shown = self.run_cli("keyspace", "show", "users", "--wait=80s").stdout.decode()
                self.assertNotIn(node.name, shown)
                node.kill()
                self.wait_for_problems()
            self.assertEqual(self.run_cli("--keyspace=users", "get", "a").stdout, b"kept")
            second.kill()
            third.kill()
            self.wait_for_problems(("shard_majority", ""))
