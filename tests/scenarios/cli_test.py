# SPDX-License-Identifier: BSD-3-Clause
"""The plain and the JSON output of every subcommand of `quorate`."""
import base64
import json
import os
import subprocess
import unittest

from cli_support import QUORATE, CommandLine, Terminal
from cluster import FULL_RUN, TIMEOUT_SECONDS, Cluster, wait_until


class Subcommands(CommandLine, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster())
        cls.nodes = cls.cluster.start()

    def fails_with_line(self, code, message, *arguments):
        result = self.run_cli(*arguments, code=code)
        self.assertEqual((result.stdout, result.stderr.decode()), (b"", f"quorate: {message}\n"))

    def test_put_get_incr_del(self):
        revision = self.number("put", "k/a", "1")
        self.assertEqual(self.json("put", "k/a", "2"), {"revision": revision + 1, "version": 2})
        self.assertEqual(self.run_cli("get", "k/a", f"--revision={revision}").stdout, b"1")
        self.assertEqual(self.run_cli("--json", "get", "k/a").stdout, b"2")
        self.assertIn(["version", "2"], self.plain("get", "k/a", "--details"))
        self.fails(1, "condition", "put", "k/a", "x", "--if-absent")
        self.fails(1, "condition", "del", "k/a", f"--if-revision={revision}")
        self.assertEqual(self.number("incr", "k/a"), 3)
        self.assertEqual(self.json("incr", "k/a", "--", "-5")["value"], -2)
        self.assertEqual(self.number("del", "k/a"), 1)
        self.assertEqual(self.json("del", "k/a", code=3)["deleted"], 0)
        self.assertEqual(self.number("del", "k/a", code=3), 0)
        self.fails_with_line(3, "Key not found.", "get", "k/a")
        self.assertEqual(self.number("incr", "k/a", "5"), 5)
        self.assertEqual(self.number("incr", "k/a", "--", "-7"), -2)

    def test_a_closed_output_or_a_dead_endpoint_is_a_failure(self):
        self.number("put", "unprinted", "x")
        closed = subprocess.run(["sh", "-c", '"$0" get unprinted >&-', QUORATE], capture_output=True,
                                env=os.environ | self.cluster.client_environment(), timeout=TIMEOUT_SECONDS)
        self.assertNotEqual(closed.returncode, 0)
        dead = f"127.0.0.1:{self.cluster.reserve_port()}"
        self.assertEqual(self.cluster.cli("--timeout=300", "get", "a", QUORATE_ENDPOINTS=dead).returncode, 1)

    def test_values_pass_byte_for_byte(self):
        every_byte = bytes(range(256)) * 300
        self.number("put", "bytes", "-", stdin=every_byte)
        self.assertEqual(self.run_cli("get", "bytes").stdout, every_byte)
        self.assertEqual(base64.b64decode(self.json("get", "bytes", "--details")["value_base64"]), every_byte)
        for value in ("[a,b]", "++", "", "status", "\x01x"):
            self.number("put", "bytes", value)
            self.assertEqual(self.run_cli("get", "bytes").stdout, value.encode())
        self.fails(1, "too large", "put", "bytes", "-", stdin=bytes(5 << 20))

    def test_scan_escapes_control_characters(self):
        value = b"a\tb\nc\\d\x1b[2J\xff\xc2\x9b\xc3\xa9"
        self.number("put", "s/\n", "-", stdin=value)
        self.number("put", "s/b", "\x7f\u009b")
        self.assertEqual(self.plain("scan", "--from=", "s/"),
                         [[r"s/\n", r"a\tb\nc\\d\x1b[2J\xff\xc2\x9bé"], ["s/b", r"\x7f\xc2\x9b"]])
        self.assertEqual(self.plain("scan", "s/", "--keys-only", "--limit=1"), [[r"s/\n"]])
        self.assertEqual(self.json("scan", "s/b")["entries"][0]["value"], "\x7f\u009b")
        self.assertIn(rb"\u007f\u009b", self.run_cli("--json", "scan", "s/b").stdout)
        with Terminal("scan", "s/", "--timeout=60s", **self.cluster.client_environment()) as terminal:
            self.assertEqual(terminal.finish(), 0)
        self.assertRegex(terminal.screen, rb"^KEY +VALUE +REVISION\r\n[^\x1b\n]*\n[^\x1b\n]*\n$")

    def test_txn_and_deleting_a_prefix(self):
        batches = 90 if FULL_RUN else 1
        for batch in range(batches):
            puts = [{"put": {"key": f"p/{batch}/{n}", "value": ""}} for n in range(120)]
            self.assertTrue(self.json("txn", "-", stdin=json.dumps({"success": puts}).encode())["succeeded"])
        [[outcome]] = self.plain("txn", '{"compare":[{"key":"p/0/0","is":"=","version":0}]}', code=1)
        self.assertFalse(json.loads(outcome)["succeeded"])
        # A page has at most 1 MiB, so these take several.
        long_batches = 3 if FULL_RUN else 0
        for batch in range(long_batches):
            puts = [{"put": {"key": f"p/long/{batch}/{n}/" + "é" * 2000, "value": ""}} for n in range(120)]
            self.json("txn", "-", stdin=json.dumps({"success": puts}, ensure_ascii=False).encode())
        self.number("put", "p0", "stays")
        self.assertEqual(self.number("del", "--prefix", "p/"), (batches + long_batches) * 120)
        self.assertEqual(self.json("del", "--prefix", "p/", code=3), {"deleted": 0})
        self.assertEqual(self.plain("scan", "p"), [["p0", "stays"]])

    def test_watch(self):
        start = self.number("put", "w/a", "x\ny")
        self.stream("watch", "watch", "w/", f"--from={start}")
        self.stream("watch-json", "--json", "watch", "--key=w/a", f"--from={start}", "--previous")
        self.number("del", "w/a")
        self.assertEqual(self.lines("watch", 2), ["put\tw/a\tx\\ny", "delete\tw/a"])
        self.assertEqual(json.loads(self.lines("watch-json", 2)[1])["events"][0]["previous"]["value"], "x\ny")

    def test_compact_and_history(self):
        revisions = [self.number("put", "h", str(n)) for n in range(3)]
        self.assertEqual(self.number("compact", str(revisions[1])), revisions[2])
        self.assertEqual(self.json("compact", str(revisions[2])), {"revision": revisions[2]})
        self.fails(1, "compacted", "watch", "--from=2")
        self.assertIn(["revisions_max", "500000"], self.plain("history", "--revisions=500000"))
        self.assertEqual(self.json("history")["compacted"], revisions[2])

    def test_log(self):
        exact = '{"price":1.10,"id":12345678901234567890123,"text":"a, \\"b\\" ]}"}'
        first = self.number("append", "a\tb", exact.replace(":", ":\n "))
        self.assertEqual(self.json("append", "text", "two\nlines")["index"], first + 1)
        self.fails(2, "not valid JSON", "append", "k", '{"a":1,}')
        self.assertIn(b"as a string", self.run_cli("append", "text", "[INFO] up").stderr)
        self.assertEqual(self.plain("log", f"--from={first}")[:2],
                         [[str(first), r"a\tb", exact], [str(first + 1), "text", r'"two\nlines"']])
        self.assertIn(exact.encode(), self.run_cli("--json", "log", "--key=a\tb").stdout)
        self.stream("follow", "log", "--follow", "--key=text")
        self.lines("follow", 2)
        self.number("append", "text", "-", stdin=b"\xef\xbb\xbf[1]\r\n")
        self.assertEqual(self.lines("follow", 3)[2], f"{first + 3}\ttext\t[1]")
        self.assertEqual(self.number("trim", str(first + 1)), first + 1)
        self.assertEqual(self.json("trim", str(first + 1)), {"first": first + 1})
        self.fails_with_line(1, f"The log has only {first + 4} entries.", "trim", str(first + 9))
        self.assertEqual(self.plain("log")[0][0], str(first + 1))
        self.assertEqual(self.nodes[1].request("GET", f"/log?from={first}").status, 410)
        self.nodes[1].ok("GET", f"/log?from={first + 1}")
        self.assertEqual(self.number("log", "trim", str(first + 2)), first + 2)
        self.assertEqual(self.json("log", "trim", str(first + 3)), {"first": first + 3})
        self.assertEqual(self.json("log")["value"], [1])

    def test_leases(self):
        one, other = str(self.number("lease", "grant", "10m")), str(self.json("lease", "grant",
                                                                              "700s")["id"])
        self.assertEqual(self.number("lease", "keep-alive", one), 600000)
        self.assertEqual(self.json("lease", "keep-alive", other)["ttl_ms"], 700000)
        self.assertGreater(self.number("lease", "ttl", one), 0)
        self.assertEqual(self.json("lease", "ttl", one)["granted_ms"], 600000)
        self.assertEqual({row[0]: row[2] for row in self.plain("lease", "list")}[other], "700000")
        self.assertIn(int(one), [lease["id"] for lease in self.json("lease", "list")["leases"]])
        self.number("put", "leased", "x", "--lease", one)
        self.assertEqual(self.number("lease", "revoke", one), 1)
        self.fails_with_line(3, "Key not found.", "get", "leased")
        self.assertEqual(self.json("lease", "revoke", other)["deleted"], 0)
        self.fails(3, "lease", "lease", "ttl", one)

    def test_lock_and_elect(self):
        self.assertEqual(self.plain("lock", "l", "--ttl=5m", "--", "echo", "x"), [["x"]])
        self.assertEqual(self.json("lock", "l", "--ttl=5m", "--", "echo", "{}"), {})
        self.assertEqual(self.plain("elect", "e", "me", "--ttl=5m", "--", "true"), [["elected"]])
        leader = self.stream("elect", "--json", "elect", "e", "me", "--ttl=5m")
        token = json.loads(self.lines("elect", 1)[0])["fencing_token"]
        details = self.json("get", "e", "--details")
        self.assertEqual((details["value"], details["create_revision"]), ("me", token))
        leader.terminate()
        self.assertEqual(leader.wait(TIMEOUT_SECONDS), 0)
        self.fails(3, "not found", "get", "e")

    def wait_for_setting(self, name, value):
        """The command asks any node, and a node's status may show a change after its response."""
        for node in self.nodes:
            wait_until(f"the {name} of {node.name}", lambda: node.ok("GET", "/cluster").json()[name] == value)

    def test_status_and_settings(self):
        self.assertIn(["name", "demo"], self.plain("status"))
        self.assertEqual(self.json("status")["name"], "demo")
        self.assertEqual([row[0] for row in self.plain("members")], ["n1", "n2", "n3"])
        self.assertEqual(len(self.json("members")["members"]), 3)
        level = self.number("level")
        self.assertEqual(self.number("level", str(level)), level)
        self.assertEqual(self.json("level", str(level))["level"], self.json("level")["level"])
        self.assertEqual(self.number("level", "3"), level)
        self.fails(1, "level", "level", "999")
        self.assertEqual(self.plain("protocol", "raft"), [["raft"]])
        self.wait_for_setting("protocol", "raft")
        self.assertEqual(self.json("protocol")["protocol"], "raft")
        self.assertEqual(self.json("protocol", "mencius")["state"], "closed")
        self.wait_for_setting("protocol", "mencius")
        self.assertEqual(self.plain("protocol"), [["mencius"]])
        self.fails(1, "epoch", "protocol", "paxos", "--expect=999")
        self.assertEqual(self.plain("balancer", "adaptive", "--all", "--option", "explore_percent=10"),
                         [[node.address, "adaptive"] for node in self.nodes])
        self.wait_for_setting("balancer", "adaptive")
        self.assertEqual(self.plain("balancer"), [["adaptive"]])
        one = f"--endpoints={self.nodes[0].address}"
        self.assertEqual(self.json(one, "balancer", "local")["policy"], "local")
        wait_until("the balancer of n1", lambda: self.json(one, "balancer")["balancer"] == "local")
        self.plain("balancer", "local", "--all")
        self.assertEqual(self.json(one, "log-level", "warn", "--area=transport")["areas"],
                         {"transport": "warn"})
        self.assertEqual([row[1] for row in self.plain("log-level")], ["info,transport=warn", "info", "info"])

    def test_members_are_added_replaced_and_removed(self):
        at = {"QUORATE_ENDPOINTS": self.nodes[0].address}
        self.fails(1, "--join", "member", "add", "n9", "--wait=0", **at)
        self.fails(3, "n9", "member", "remove", "n9", **at)
        fourth = self.cluster.add_node().start(f"--join={self.nodes[0].address}")
        self.addCleanup(self.cluster.nodes.remove, fourth)
        self.assertEqual(self.plain("member", "add", "n4", "--wait=80s", **at)[0][1:],
                         ["mencius", "n1,n2,n3,n4"])
        self.assertEqual(self.json("member", "add", "n4", **at)["status"], "success")
        self.assertEqual([row[:2] for row in self.plain("member", "list", **at)][3], ["n4", "member"])
        disk = self.json("member", "list", **at)["members"][3]["disk"]
        fourth.wait_until_ready().wipe().start()
        self.assertIn("n4", self.json("member", "replace", "n4", "--wait=80s", **at)["members"])
        fourth.wait_until_ready()
        self.assertEqual(self.plain("member", "replace", "n4", "--wait=80s", **at)[0][2], "n1,n2,n3,n4")
        self.assertNotEqual(self.json("member", "list", **at)["members"][3]["disk"], disk)
        self.assertEqual(self.plain("member", "remove", "n4", **at)[0][2], "n1,n2,n3")
        self.assertEqual(self.json("member", "remove", "n4", **at)["members"], ["n1", "n2", "n3"])
        self.assertEqual(self.plain("member", "set", "n1,n2", "n3", **at)[0][2], "n1,n2,n3")
        self.assertEqual(self.json("member", "set", "n1", "n2", "n3", **at)["members"], ["n1", "n2", "n3"])
        fourth.kill()

    def test_roles(self):
        first = ["shop", "1", "read,write", "key_value", "prefix shop/"]
        self.assertEqual(self.plain("role", "add", "shop", "--verbs=read,write", "--service=key_value",
                                    "--prefix=shop/"), [first])
        self.assertEqual(self.json("role", "add", "empty"), {"name": "empty", "grants": []})
        self.fails(1, "already exists", "role", "add", "shop")
        self.fails(2, "must not be empty", "role", "grant", "shop", "--verbs=read", "--prefix=")
        self.assertEqual(self.plain("role", "grant", "shop", "--verbs=read", "--key=k")[1][4], "key k")
        self.assertEqual(len(self.json("role", "grant", "shop", "--verbs=read", "--from=a",
                                       "--to=f")["grants"]), 3)
        self.assertEqual([row[4] for row in self.plain("role", "show", "shop")],
                         ["prefix shop/", "key k", "from a to f"])
        self.assertEqual(len(self.json("role", "revoke", "shop", "3")["grants"]), 2)
        self.assertEqual(self.plain("role", "revoke", "shop", "2"), [first])
        self.fails(3, "no grant 2", "role", "revoke", "shop", "2")
        self.assertEqual(self.json("role", "show", "shop")["grants"][0]["to"], "shop0")
        definition = '{"grants":[{"verbs":["read"],"prefix":"¿"}]}'
        self.assertEqual(self.plain("role", "set", "empty", definition),
                         [["empty", "1", "read", "all", "prefix ¿"]])
        self.assertEqual(self.json("role", "set", "empty", "-", stdin=definition.encode())["name"], "empty")
        self.assertEqual(len(self.plain("role", "grant", "empty", "--verbs=write")), 2)
        self.assertIn(first, self.plain("role", "list"))
        self.assertEqual(self.plain("role", "remove", "shop"), [["shop"]])
        self.assertEqual(self.json("role", "remove", "empty")["status"], "success")
        self.assertNotIn("shop", [role["name"] for role in self.json("role", "list")["roles"]])
        self.fails(3, "does not exist", "role", "show", "shop")

    def test_users(self):
        self.assertEqual(self.plain("user", "add", "ann", "--role=reader"),
                         [["ann", "reader", "enabled", "none", "-", "-"]])
        self.assertEqual(self.json("user", "add", "bob"), self.json("user", "show", "bob"))
        self.fails(1, "already exists", "user", "add", "ann")
        self.fails(3, "does not exist", "user", "disable", "typo")
        self.assertEqual(self.plain("user", "grant", "ann", "observer")[0][1], "reader,observer")
        self.assertEqual(self.json("user", "grant", "bob", "reader", "writer")["roles"], ["reader", "writer"])
        self.assertEqual(self.plain("user", "revoke", "ann", "reader")[0][1], "observer")
        self.assertEqual(self.json("user", "revoke", "bob", "writer")["roles"], ["reader"])
        self.assertEqual(self.plain("user", "set", "bob", "--requests-per-second=9")[0][4], "9")
        self.assertEqual(self.json("user", "set", "bob", "--requests-per-second=0"),
                         self.json("user", "show", "bob"))
        self.assertEqual(self.plain("user", "disable", "ann")[0][2], "disabled")
        self.assertEqual(self.plain("user", "show", "ann"),
                         [["ann", "observer", "disabled", "none", "-", "-"]])
        self.assertTrue(self.json("user", "disable", "bob")["disabled"])
        self.assertEqual(self.plain("user", "enable", "ann")[0][2], "enabled")
        self.assertFalse(self.json("user", "enable", "bob")["disabled"])

        with Terminal("user", "passwd", "ann", "--timeout=60s",
                      **self.cluster.client_environment()) as terminal:
            terminal.type_after(b"New password: ", b"correct horse\n")
            terminal.type_after(b"Repeat it: ", b"correct horse\n")
            self.assertEqual(terminal.finish(), 0)
        self.assertNotIn(b"horse", terminal.screen)
        (self.cluster.path / "ann.conf").write_text('cacert = certs/ca.pem\nuser = "ann:correct horse"\n')
        self.assertEqual(self.plain("-K", "ann.conf", "whoami"), [["user/ann", "observer"]])
        self.assertEqual(self.plain("user", "passwd", "ann", "--remove")[0][3], "none")
        self.assertTrue(self.json("user", "passwd", "bob", stdin=b"battery staple\r\n")["password"])
        self.assertIn(["bob", "reader", "enabled", "set", "-", "-"], self.plain("user", "list"))
        self.assertEqual(self.plain("user", "remove", "ann"), [["ann"]])
        self.assertEqual(self.json("user", "delete", "bob")["status"], "success")
        self.assertNotIn("bob", [user["name"] for user in self.json("user", "list")["users"]])

    def test_tokens_and_access(self):
        self.plain("user", "add", "robot", "--role=reader")
        [[secret]] = self.plain("token", "create", "robot", "--label=a\x1bb")
        self.assertTrue(secret.startswith("qt_"))
        second = self.json("token", "create", "robot", "--expires-in=2h")
        self.assertEqual(second["expires_in_s"], 7200)
        saved = str(self.number("token", "create", "robot", "--output=certs/robot.token"))
        self.assertEqual((self.cluster.path / "certs/robot.token").stat().st_mode & 0o777, 0o600)
        self.fails(1, "exists", "token", "create", "robot", "--output=certs/robot.token")
        self.assertEqual(self.json("--identity=certs/robot", "whoami")["principal"], "user/robot")
        self.assertEqual(self.json("--token-file=certs/robot.token", "whoami")["principal"], "user/robot")
        self.fails(1, "robot", "--identity=certs/robot", "put", "k", "v")
        self.assertIn(r"a\x1bb", [row[4] for row in self.plain("token", "list", "robot")])
        self.assertEqual(self.plain("token", "revoke", saved), [[saved]])
        self.assertEqual(self.json("token", "revoke", str(second["number"]))["status"], "success")
        self.assertEqual(len(self.json("token", "list", "robot")["tokens"]), 1)
        self.fails(1, "credentials", "--identity=certs/robot", "get", "k")
        self.assertEqual(self.plain("access", "mode", "users"), [["users"]])
        self.assertEqual(self.json("access", "mode")["mode"], "users")
        self.assertEqual(self.plain("access", "changes")[-1][1], "user/admin")
        self.assertIn("robot", str(self.json("access", "changes")["changes"]))

    def test_snapshots(self):
        self.number("put", "saved", "x")
        saved = dict(self.plain("snapshot", "save", "one.snapshot"))
        file = self.cluster.path / "one.snapshot"
        self.assertEqual((saved["cluster"], int(saved["bytes"])), ("demo", file.stat().st_size))
        self.assertEqual(dict(self.plain("snapshot", "status", "one.snapshot")), saved)
        file.chmod(0o644)
        self.assertEqual(self.json("snapshot", "save", "--local", "one.snapshot"),
                         self.json("snapshot", "status", "one.snapshot"))
        self.assertEqual(file.stat().st_mode & 0o777, 0o600)
        piped = self.run_cli("snapshot", "save", "-").stdout
        self.assertTrue(self.json("snapshot", "verify", "-", stdin=piped)["valid"])
        (self.cluster.path / "cut.snapshot").write_bytes(piped[:-1])
        self.assertEqual(self.plain("snapshot", "verify", "cut.snapshot", "one.snapshot", code=1),
                         [["cut.snapshot", "failed"], ["one.snapshot", "ok"]])
        self.fails(1, "truncated", "snapshot", "status", "cut.snapshot")
        self.fails(1, "cannot be written", "snapshot", "save", "missing/file")

    def test_certificates(self):
        for folder, output in (("plain", self.plain), ("json", self.json)):
            def cert(*arguments):
                return output("cert", f'--dir={folder} "\\', *arguments)
            results = [cert("init", "c", "a@a.example"), cert("node", "c", "b"), cert("user", "c", "u"),
                       cert("show", f'{folder} "\\/u.pem'), cert("authority"), cert("renew", "u"),
                       cert("revoke", "u")]
            expected = ["node a", "node b", "user u", "spiffe://c/user/u", "new and the old CA", "user/u",
                        "revoked"]
            for result, text in zip(results, expected):
                self.assertIn(text, str(result))
        self.assertEqual(results[0]["certificates"][0]["hosts"], ["a.example", "127.0.0.1", "localhost"])
        self.assertEqual(results[3]["certificates"][0]["identity"], "spiffe://c/user/u")
        self.assertRegex(results[3]["certificates"][0]["expires"], r"^\d{4}-\d\d-\d\dT")
        self.fails(1, "unknown CA", "-K", 'plain "\\/curl.conf', "status")

    def test_doctor_bench_and_version(self):
        wait_until("a healthy cluster",
                   lambda: self.cluster.cli("doctor").stdout == b"healthy: 3 nodes checked\n")
        wait_until("a healthy cluster",
                   lambda: json.loads(self.cluster.cli("--json", "doctor").stdout)["healthy"])
        self.assertIn("requests/s", self.plain("bench", "get", "--clients=1", "--seconds=1")[0][0])
        self.assertEqual(self.json("bench", "--clients=1", "--seconds=1")["failed"], 0)
        self.assertEqual(self.plain("version")[0], ["quorate " + self.json("version")["version"]])

    def test_usage_errors(self):
        cases = [("did you mean member?", "membr"),
                 ("lease needs a subcommand: grant", "lease"),
                 ("unknown option --bogus", "get", "k", "--bogus"),
                 ("value is required", "put", "k"),
                 ("not a duration", "lease", "grant", "1.5s"),
                 ("from 2000", "lock", "l", "--ttl=1s", "--", "true"),
                 ("needs --", "lock", "l", "true"),
                 ("64 bits", "incr", "n", "9223372036854775808"),
                 ("not one of", "bench", "x"),
                 (r"a\x1b", "get", "k", "--revision=a\x1b"),
                 ("must not be empty", "--endpoints=", "status"),
                 ("UTF-8", "append", b"\xff", "1")]
        for message, *arguments in cases:
            self.fails(2, message, *arguments)
        self.fails_with_line(2, 'unknown subcommand "boil" (see --help)', "boil")
        self.fails_with_line(2, '"nowhere" is not a valid endpoint: it must be host:port',
                             "--endpoints=nowhere", "get", "a")
        for amount in ("99999999999999999999", "010", "0x10", "1.5"):
            self.run_cli("incr", "n", amount, code=2)
        for arguments in ([], ["put", "z", "v", "--ttl=0"], ["put", "z", "v", "--lease=0"],
                          ["get", "n", "--revision=0"], ["get", ""], ["put", "", "x"]):
            self.run_cli(*arguments, code=2)


class WholeStore(CommandLine, unittest.TestCase):
    def test_scans_binary_keys_and_a_short_history(self):
        self.cluster = self.enterContext(Cluster(1, tls=False))
        node, = self.cluster.start()
        self.assertEqual([self.number("put", key, "x") for key in ("a/b", "n")], [2, 3])
        self.assertEqual(self.plain("scan"), [["a/b", "x"], ["n", "x"]])
        for number in range(5):
            node.ok("PUT", f"/kv/many%2F%ff{number}", "x")
        self.assertEqual(self.number("del", "--prefix", "many/"), 5)
        self.assertEqual(self.number("del", "--prefix", "many/", code=3), 0)
        self.assertEqual(self.plain("scan", "--keys-only"), [["a/b"], ["n"]])
        self.assertEqual(self.plain("scan", "--keys-only", "a"), [["a/b"]])
        self.assertIn(["revisions_max", "3"], self.plain("history", "--revisions=3"))
        self.fails(1, "is compacted", "get", "n", "--revision=2")
        self.assertEqual(self.run_cli("lock", "job", "--", "sh", "-c", "exit 7", code=7).stderr, b"")
        self.assertIn("requests/s", self.plain("bench", "put", "--clients=4", "--seconds=1")[0][0])
