# SPDX-License-Identifier: BSD-3-Clause
"""Replicated actors over HTTP and the CLI, under access control and through a rolling upgrade."""
import json
import subprocess
import unittest

from cluster import BUILD, TIMEOUT_SECONDS, Cluster, full_run_only, wait_until

PROGRAM = BUILD / "tests/scenarios/actor_node/actor_node"
DEPOSIT = "/actors/bank/Deposit"
BALANCE = "/actors/bank/GetBalance"


class CallTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(1, settings="audit { writes = true }"))
        [cls.node] = cls.cluster.start(program=PROGRAM)

    def balance(self, account):
        return self.node.ok("POST", BALANCE, {"account": account}).json()["amount"]

    def test_commands_and_queries_are_json(self):
        response = self.node.ok("POST", "/actors/bank/bank.Deposit", {"account": "zoë", "amount": 5})
        self.assertEqual(response.json(), {"amount": 5, "actor_version": 1})
        self.node.ok("POST", DEPOSIT, '\ufeff{"account":"zo\\u00eb",\r\n"amount":"2"}\r\n'.encode())
        self.assertEqual(self.balance("zoë"), 7)
        self.assertEqual(self.balance("unknown"), 0)
        self.assertEqual(self.node.ok("POST", "/actors/bank/string", '"echo"').json(), "echo")
        self.assertGreaterEqual(self.node.ok("POST", "/actors/bank/Count?consistency=local").json(), 1)
        self.node.ok("PUT", "/kv/bank", "beside the actor")
        self.node.ok("POST", "/append_log", {"key": "bank", "value": 1})

    def test_an_idempotency_key_applies_a_command_once(self):
        key = {"Idempotency-Key": "first"}
        for _ in range(2):
            response = self.node.ok("POST", DEPOSIT, {"account": "once", "amount": 3}, key)
            self.assertEqual(response.json()["amount"], 3)
        different = self.node.request("POST", DEPOSIT, {"account": "once", "amount": 4}, key)
        self.assertEqual(different.status, 422)
        self.assertEqual(self.balance("once"), 3)

    def test_errors_name_their_cause(self):
        for path, body, status, error, text in [
            (DEPOSIT, {"account": "poor", "amount": -1}, 412, "precondition_failed", "overdrawn"),
            (DEPOSIT, {"acount": "poor"}, 400, "wrong_field", "acount"),
            (DEPOSIT, {"amount": "many"}, 400, "wrong_field", "amount"),
            (DEPOSIT, "[1]", 400, "wrong_field", "bank.Deposit"),
            (DEPOSIT, '{"account":', 400, "malformed_json", "line 1"),
            (DEPOSIT, "[" * 100_000, 400, "too_deep", "json_depth_max"),
            (DEPOSIT, {"account": "k" * 4001}, 413, "too_large", "4000"),
            (DEPOSIT + "?consistency=local", {}, 400, "bad_parameter", "is a command"),
            ("/actors/bnak/Deposit", {}, 404, "not_found", "this node has: bank"),
            ("/actors/bank/Steal", {}, 404, "not_found", "bank.Deposit"),
            ("/actors/bank/", {}, 400, "bad_path", "missing"),
            ("/actors/bank/string", {}, 400, "wrong_field", "must be a string"),
            ("/command?service=2", b"\x00\x04bank\x0cbank.Deposit\xff", 400, "invalid_command", "malformed"),
        ]:
            with self.subTest(path=path, text=text):
                response = self.node.request("POST", path, body)
                self.assertEqual((response.status, response.json()["error"]), (status, error), response.body)
                self.assertIn(text, response.json()["message"])
        self.assertEqual(self.balance("poor"), 0)

    def test_grants_name_the_actor_and_the_key(self):
        grants = {"owner": {"verbs": ["read", "write"], "service": "actors", "key": "bank/alice"},
                  "auditor": {"verbs": ["read"], "service": "actors", "prefix": "bank/"},
                  "kv": {"verbs": ["read", "write"], "service": "key_value"}}
        requests = [(DEPOSIT, {"account": "alice"}), (DEPOSIT, {"account": "bob"}),
                    (BALANCE, {"account": "alice"}), (BALANCE, {"account": "bob"}),
                    ("/actors/bank/Count", {})]
        expected = {"owner": [200, 403, 200, 403, 403], "auditor": [403, 403, 200, 200, 200], "kv": [403] * 5}
        for name, grant in grants.items():
            self.node.ok("PUT", "/access/roles/" + name, {"grants": [grant]})
            self.node.ok("PUT", "/access/users/" + name, {"roles": [name]})
            token = self.node.ok("POST", "/access/tokens", {"user": name}).json()["token"]
            headers = {"Authorization": "Bearer " + token}
            statuses = [self.node.request("POST", *request, headers, identity=None).status
                        for request in requests]
            self.assertEqual(statuses, expected[name], name)
        self.assertIn(b'"service":"actors"', self.node.ok("GET", "/access/roles").body)
        entries = [line for line in (self.node.directory / "audit.log").read_text().splitlines()
                   if "user/owner" in line and DEPOSIT in line]
        self.assertTrue(any("bank/alice" in line and '"ok"' in line for line in entries), entries)
        self.assertTrue(any("forbidden" in line for line in entries), entries)

    def test_the_cli_lists_and_calls(self):
        deposit = b'{"account":"cli","amount":2}'
        called = self.cluster.cli("actor", "call", "bank", "Deposit", "-", stdin=deposit)
        self.assertEqual(json.loads(called.stdout)["amount"], 2, called.stderr)
        self.assertGreaterEqual(int(self.cluster.cli("actor", "call", "bank", "Count", "--local").stdout), 1)
        for empty in (b"", b" \r\n"):
            refused = self.cluster.cli("actor", "call", "bank", "Count", "-", stdin=empty)
            self.assertEqual((refused.returncode, refused.stdout), (2, b""))
            self.assertIn(b"standard input is empty", refused.stderr)
        rejected = self.cluster.cli("actor", "call", "bank", "Deposit", '{"account":"cli","amount":-3}')
        self.assertEqual(rejected.returncode, 1)
        self.assertIn(b"overdrawn", rejected.stderr)
        self.assertEqual(self.cluster.cli("actor", "call", "bank", "Steal").returncode, 3)
        listed = self.cluster.cli("actor", "list").stdout.decode().splitlines()
        self.assertIn("bank\tbank.Deposit\tcommand\tbank.Balance\tcallable", listed)
        self.assertIn("bank\tstd::string\tquery\tstring\tcallable", listed)


class MachineTest(unittest.TestCase):
    def assert_refuses(self, node, cause):
        earlier = len(node.log()) if node.process else 0
        self.assertEqual(node.start(program=PROGRAM).process.wait(TIMEOUT_SECONDS), 2)
        last_line = node.log()[earlier:].splitlines()[-1]
        for text in (cause, '"key_value"', 'actor "bank"', '"services"'):
            self.assertIn(text, last_line)

    def test_a_program_with_actors_refuses_another_machine(self):
        cluster = self.enterContext(Cluster(1, settings='machine = "key_value"', tls=False))
        [node] = cluster.nodes
        self.assert_refuses(node, "cluster.machine is")
        self.assertFalse(node.directory.exists())

        node.start().wait_until_ready().ok("PUT", "/kv/kept", "1")
        node.stop()
        cluster.settings = ""
        self.assert_refuses(node, "bootstrapped with the machine")
        node.start().wait_until_ready().ok("GET", "/kv/kept")


class JoinTest(unittest.TestCase):
    def test_a_node_that_waits_to_join_sends_clients_elsewhere(self):
        cluster = self.enterContext(Cluster(2, tls=False))
        absent, node = cluster.nodes
        node.start(f"--join={absent.address}", program=PROGRAM)
        wait_until("the HTTP port", lambda: node.request("GET", "/livez").status == 200)
        for request in (("GET", "/actors"), ("POST", DEPOSIT), ("POST", "/keyspaces/k" + DEPOSIT),
                        ("GET", "/kv/a"), ("GET", "/keyspaces/k/kv/a"), ("GET", "/keyspaces"),
                        ("GET", "/leases"), ("GET", "/log"), ("GET", "/watch?key=a"), ("GET", "/snapshot"),
                        ("GET", "/access/users")):
            with self.subTest(request):
                response = node.request(*request)
                self.assertEqual(response.status, 503, response.body)


def deposit(node, actor="bank"):
    return node.request("POST", f"/actors/{actor}/Deposit?wait=true&timeout_ms=60000",
                        {"account": "a", "amount": 1})


class TimerTest(unittest.TestCase):
    def test_timers_and_messages_run_once_although_nodes_are_killed(self):
        def balances():
            return [n1.request("POST", BALANCE, {"account": name}).json().get("amount") for name in accounts]

        def is_idle():
            shards = n1.request("GET", "/keyspaces/orders/actors/backlog").json().get("shards", [])
            return len(shards) == 3 and all(shard["timers"] + shard["messages"] == 0 for shard in shards)

        def drip(account, left):
            n1.ok("POST", "/keyspaces/orders/actors/orders/Drip?wait=true&timeout_ms=60000",
                  {"account": account, "left": left})

        accounts = [f"a{number}" for number in range(6)]
        with Cluster(3) as cluster:
            n1, n2, n3 = cluster.start(program=PROGRAM, BANK_TIMERS="1")
            n1.ok("PUT", "/keyspaces/orders?wait=true&timeout_ms=60000", {"shards": 3, "machine": "services"})
            n1.wait_until_stable("orders")
            drip("overdrawn\x1b", 0)
            for account in accounts:
                drip(account, 120)
            for progress, victims in (5, [n2]), (25, [n1]), (45, [n3]), (65, [n1, n2, n3]):
                wait_until("deposits", lambda: (balances()[0] or 0) >= progress)
                for node in victims:
                    node.kill()
                for node in victims:
                    node.start(program=PROGRAM, BANK_TIMERS="1")
                for node in victims:
                    node.wait_until_ready()
            wait_until("all timers and messages", is_idle)
            wait_until("all deposits, once each", lambda: balances() == [120] * len(accounts))

            misplaced = n1.request("POST", "/actors/orders/Drip", {"account": "a"})
            self.assertIn(b"/keyspaces/orders/", misplaced.body)
            listed = cluster.cli("actor", "dead-letters").stdout.decode()
            self.assertIn("bank.Deposit\t-\tThe account would be overdrawn.\n", listed)
            self.assertNotIn("\x1b", listed)
            backlog = cluster.cli("actor", "backlog", "--keyspace=orders").stdout.decode()
            self.assertIn("2\t0\t0\t0\t0\tfalse", backlog.splitlines())
            n1.ok("PUT", "/access/roles/all", {"grants": [{"verbs": ["read", "write"], "service": "actors"}]})
            n1.ok("PUT", "/access/users/clerk", {"roles": ["all"]})
            token = n1.ok("POST", "/access/tokens", {"user": "clerk"}).json()["token"]
            for path in "/actors/dead_letters", "/keyspaces/orders/actors/backlog":
                response = n1.request("GET", path, None, {"Authorization": "Bearer " + token}, identity=None)
                self.assertEqual(response.status, 403, path)


class UpgradeTest(unittest.TestCase):
    def test_programs_with_different_actors_never_diverge(self):
        def is_enabled(node):
            actors = node.ok("GET", "/actors").json()["actors"]
            return [actor["enabled_version"] for actor in actors] == [2, 2]

        with Cluster(3, protocol="paxos", tls=False) as cluster:
            n1, n2, n3 = cluster.nodes
            n1.start(program=PROGRAM, BANK_UPGRADED="1")
            n2.start(program=PROGRAM, BANK_UPGRADED="1")
            n3.start(program=PROGRAM)
            for node in cluster.nodes:
                node.wait_until_ready()
            self.assertEqual(deposit(n1).json(), {"amount": 1, "actor_version": 1})
            self.assertIn("every member's program", deposit(n1, "savings").json()["message"])
            self.assertEqual(n1.request("POST", "/actors/bank/Wipe").status, 400)
            self.assertEqual(deposit(n3).json()["amount"], 2)

            n3.stop().start(program=PROGRAM, BANK_UPGRADED="1").wait_until_ready()
            wait_until("the new actor", lambda: is_enabled(n3))
            self.assertEqual(deposit(n2).json(), {"amount": 3, "actor_version": 2})
            self.assertEqual(deposit(n3, "savings").json()["amount"], 1)

            # Neither the previous release nor a program without actors may go on.
            n3.stop()
            for options in ({"program": PROGRAM}, {}):
                self.assertNotEqual(n3.start(**options).process.wait(TIMEOUT_SECONDS), 0)
            self.assertIn('version 2 of the actor "bank", which this program lacks', n3.log())
            self.assertIn('uses the actor "bank", which this program lacks', n3.log())
            n3.start(program=PROGRAM, BANK_UPGRADED="1").wait_until_ready()
            self.assertEqual(n3.ok("POST", BALANCE, {"account": "a"}).json()["amount"], 3)
            self.assertEqual(n3.ok("POST", "/actors/bank/Wipe").json(), {})
            self.assertEqual(n1.ok("POST", "/actors/bank/Count").json(), 0)

    @full_run_only
    def test_an_existing_cluster_gains_actors_and_keeps_them_through_recovery(self):
        with Cluster(1, tls=False) as cluster:
            [n1] = cluster.start()
            n1.ok("PUT", "/kv/before", "kept")
            n1.stop().start(program=PROGRAM).wait_until_ready()
            wait_until("the first actor", lambda: deposit(n1).status == 200)
            self.assertEqual(n1.ok("GET", "/kv/before").body, b"kept")
            unknown = n1.request("PUT", "/cluster/protocol", {"protocol": "zab"}).json()["message"]
            self.assertNotIn("bank", unknown)
            self.assertEqual(cluster.cli("protocol", "raft").returncode, 0)

            n2 = cluster.add_node().start(f"--join={n1.address}")
            self.assertNotEqual(n2.process.wait(TIMEOUT_SECONDS), 0)
            self.assertIn("which this program lacks", n2.log())
            n2.start(f"--join={n1.address}", program=PROGRAM).wait_until_ready()
            self.assertEqual(deposit(n2).json()["amount"], 2)
            (cluster.path / "backup").write_bytes(n1.ok("GET", "/snapshot").body)

            n2.kill()
            n1.stop()
            subprocess.run([PROGRAM, "--force-new-epoch", f"--data-dir={n1.directory}"], check=True,
                           input=b"demo\n", capture_output=True)
            self.assertEqual(deposit(n1.start(program=PROGRAM).wait_until_ready()).json()["amount"], 3)
            n1.wipe().start("--restore=backup", program=PROGRAM).wait_until_ready()
            self.assertEqual(deposit(n1).json()["amount"], 3)
