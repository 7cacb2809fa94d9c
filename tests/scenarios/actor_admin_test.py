# SPDX-License-Identifier: BSD-3-Clause
"""The actors' events over HTTP, and the tools that inspect and repair their timers and messages."""
import contextlib
import json
import unittest

from cluster import BUILD, Cluster, wait_until

PROGRAM = BUILD / "tests/scenarios/actor_node/actor_node"
OUTSIDE = "--outside-keyspaces"
IN_KEYSPACE = "/keyspaces/misc"
HOUR_MS = 3_600_000


def read_events(response, count):
    """Returns the next events of a stream as (ID, data)."""
    events, last_id = [], None
    while len(events) < count:
        field, _, value = response.readline().decode().rstrip("\n").partition(": ")
        if field == "id":
            last_id = value
        elif field == "data":
            events.append((last_id, json.loads(value)))
        else:
            assert not response.isclosed(), events
    return events


class ActorToolsTest(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(1))
        [self.node] = self.cluster.start(program=PROGRAM, BANK_TIMERS="1")
        self.node.ok("PUT", IN_KEYSPACE + "?timeout_ms=60000",
                     {"shards": 2, "replicas": 1, "machine": "services"})
        self.node.wait_until_stable("misc")

    def remind(self, account, prefix=IN_KEYSPACE, **fields):
        self.node.ok("POST", prefix + "/actors/reminders/Remind?timeout_ms=60000",
                     {"account": account, **fields})

    def stream(self, path, headers=None, identity="admin"):
        connection = self.enterContext(contextlib.closing(self.node.connect(identity)))
        connection.request("GET", path, None, headers or {})
        return self.enterContext(connection.getresponse())

    def json_of(self, *arguments):
        result = self.cluster.cli(*arguments, "--json", "--timeout=60s")
        self.assertEqual(result.returncode, 0, result.stderr)
        return json.loads(result.stdout)

    def findings(self):
        report = json.loads(self.cluster.cli("doctor", "--json", "--actor-delay-max=200ms").stdout)
        # These tests do not create the keyspace of the program's actor "orders".
        unused = ("actor_keyspace", "orders")
        return {one["check"]: one["message"] for one in report["problems"] + report["warnings"]
                if one["check"].startswith("actor_") and (one["check"], one.get("keyspace")) != unused}

    def metric(self, series):
        lines = self.node.ok("GET", "/metrics").body.decode().splitlines()
        return next(float(line.split()[-1]) for line in lines if line.startswith("quorate_actor_" + series))

    def test_events_arrive_once_and_only_for_readable_keys(self):
        path = "/actors/reminders/events"
        self.remind("early", "")
        live = self.stream(path)
        self.remind("alice", "")
        self.remind("bob", "", after_ms=1)
        events = read_events(live, 4)
        self.assertEqual([(event["key"], event["type"]) for _, event in events],
                         [(key, name) for key in ("alice", "bob") for name in ("bank.Remind", "Reminded")])
        self.assertEqual(events[0][1]["body"], {"account": "alice", "after_ms": 0, "amount": 0})
        self.assertEqual(events[1][1]["body"],
                         {"account": "alice", "rate": 1e-9, "history": [["a\x01", [1, 2]]]})
        self.assertEqual(read_events(self.stream(path, {"Last-Event-ID": events[1][0]}), 2), events[2:])
        self.assertEqual(read_events(self.stream(path + "?from=0"), 6)[2:], events)
        self.assertEqual(self.stream(path, {"Last-Event-ID": "x"}).status, 400)
        self.cluster.spawn("events", BUILD / "runtime/quorate", "actor", "events", "reminders", "--from=0",
                           "--key=bob", **self.cluster.client_environment())
        wait_until("the CLI", lambda: self.cluster.log("events").count("\n") >= 2)
        self.assertEqual([json.loads(line) for line in self.cluster.log("events").splitlines()],
                         [event for _, event in events[2:]])
        self.assertEqual(self.stream("/actors/remindres/events").status, 404)

        grant = {"verbs": ["read"], "service": "actors", "key": "reminders/bob"}
        self.node.ok("PUT", "/access/roles/bob", {"grants": [grant, grant | {"keyspace": "misc"}]})
        self.node.ok("PUT", "/access/users/bob", {"roles": ["bob"]})
        token = self.node.ok("POST", "/access/tokens", {"user": "bob"}).json()["token"]
        bob = {"Authorization": "Bearer " + token}
        self.assertEqual(read_events(self.stream(path + "?from=0&key=bob", bob, None), 2), events[2:])
        for refused in path, path + "?key=alice", IN_KEYSPACE + path + "?shard=0":
            self.assertEqual(self.stream(refused, bob, None).status, 403, refused)
        self.assertEqual(self.stream(IN_KEYSPACE + path).status, 400)
        in_shard = self.stream(IN_KEYSPACE + path + "?key=bob", bob, None)
        for account in "a", "b", "bobby", "bob":
            self.remind(account)
        [(position, event)] = read_events(in_shard, 1)
        self.assertEqual((event["key"], event["id"]),
                         ("bob", f"misc/{in_shard.headers['X-Quorate-Shard']}/{position}"))
        repair = b"\x80\x32\x02\x08\x02"  # resets the time
        for prefix, shard in ("", ""), (IN_KEYSPACE, "&shard=0"):
            target = prefix + "/command?service=2" + shard
            self.assertEqual(self.node.request("POST", target, repair, bob, identity=None).status, 403)
            self.node.ok("POST", target, repair)

    def test_timers_are_listed_and_cancelled(self):
        keys = [" ", "zoë &=", *(f"k{number}" for number in range(5))]
        for key in keys:
            self.remind(key, after_ms=HOUR_MS)
        timers = self.json_of("actor", "timers", "--keyspace=misc")["timers"]
        self.assertCountEqual([timer["key"] for timer in timers], keys)
        listing = "actor", "timers", "--keyspace=misc"
        self.assertEqual(len(self.json_of(*listing, "--limit=2")["timers"]), 2)
        self.assertEqual(self.json_of(*listing, "--actor=bank")["timers"], [])
        for key in keys[:2]:
            [timer] = self.json_of(*listing, "--actor=reminders", "--key", key)["timers"]
            self.assertEqual((timer["timer"], timer["body"]["account"]), ("due", key))
            delete = "actor", "timers", "delete", "reminders", "due", "--keyspace=misc", "--key", key
            self.assertEqual(self.json_of(*delete), {"count": 1})
            self.assertEqual(self.cluster.cli(*delete).returncode, 3)
        wait_until("the gauge", lambda: self.metric('timers{keyspace="misc"}') == 5)
        self.assertEqual(self.metric('commands_total{actor="reminders"}'), len(keys))
        self.assertGreater(self.metric('handler_seconds_sum{actor="reminders"}'), 0)
        self.assertEqual(self.json_of("actor", "reset-time", "--keyspace=misc"), {"count": 0})
        self.assertEqual(self.findings(), {})

    def test_doctor_finds_what_is_stuck_and_the_cli_repairs_it(self):
        self.remind("poor", amount=-5)
        self.remind("rich", amount=2_000)  # also sends to the keyspace "orders", which does not exist
        self.remind("broken", after_ms=1)
        consume = b"\x0a\x09reminders\x12\x06mailer"
        self.node.ok("POST", "/command?service=2", b"\x80\x2a" + bytes([len(consume)]) + consume)
        self.remind("unmailed", "")
        wait_until("dead letters",
                   lambda: self.json_of("actor", "dead-letters", "--keyspace=misc")["dead_letters"]
                   and self.json_of("actor", "dead-letters")["dead_letters"])
        wait_until("the findings",
                   lambda: "orders in keyspace orders" in self.findings().get("actor_messages", "")
                   and set(self.findings()) == {"actor_messages", "actor_consumers", "actor_dead_letters"})
        self.assertGreater(self.metric('message_age_seconds{actor="orders"}'), 0)
        self.assertGreater(self.metric('consumer_lag_seconds{actor="reminders",consumer="mailer"}'), 0)
        self.assertEqual(self.metric('rejections_total{actor="bank"}'), 1)
        self.assertEqual(self.metric('exceptions_total{actor="reminders"}'), 1)
        self.assertIn('"reminders" failed, and is now a dead letter: a bug', self.node.log())
        self.assertEqual(self.metric('timer_lateness_seconds_count{actor="reminders"}'), 1)

        self.assertEqual(len(self.json_of("actor", "dead-letters")["dead_letters"]), 2)
        [dead] = self.json_of("actor", "dead-letters", OUTSIDE)["dead_letters"]
        self.node.ok("POST", "/actors/bank/Deposit", {"account": "poor", "amount": 7})
        retry = "actor", "dead-letters", "retry", str(dead["id"])
        self.assertEqual(self.cluster.cli(*retry).returncode, 2)
        self.assertEqual(self.json_of(*retry, OUTSIDE), {"count": 1})
        wait_until("the retry", lambda: self.node.ok("POST", "/actors/bank/GetBalance", {"account": "poor"})
                   .json()["amount"] == 2)
        self.assertEqual(self.cluster.cli(*retry, OUTSIDE).returncode, 3)
        self.assertEqual(self.cluster.cli("actor", "dead-letters", "delete").returncode, 2)
        self.assertEqual(self.json_of("actor", "dead-letters", "delete", "--all", "--keyspace=misc"),
                         {"count": 1})

        [waiting] = self.json_of("actor", "outbox", "--keyspace=misc", "--actor=orders")["outbox"]
        self.assertEqual((waiting["keyspace"], waiting["key"]), ("orders", "rich"))
        self.assertEqual(self.json_of("actor", "outbox", "delete", str(waiting["id"]), "--keyspace=misc",
                                      f"--shard={waiting['shard']}"), {"count": 1})
        [consumer] = self.json_of("actor", "consumers", OUTSIDE)["consumers"]
        self.assertEqual((consumer["consumer"], consumer["cursor"]), ("mailer", 0))
        skip = "actor", "consumers", "skip", "reminders", "mailer", str(consumer["waiting_position"]), OUTSIDE
        self.assertEqual(self.json_of(*skip), {"count": 1})
        self.assertEqual(self.cluster.cli(*skip).returncode, 3)
        [skipped] = self.json_of("actor", "consumers", OUTSIDE)["consumers"]
        self.assertEqual(skipped["cursor"], consumer["waiting_position"])
        self.assertEqual(self.json_of("actor", "consumers", "delete", "reminders", "mailer", OUTSIDE),
                         {"count": 1})
        wait_until("a healthy cluster", lambda: not self.findings())

    def balance(self, account):
        return self.node.ok("POST", "/actors/bank/GetBalance", {"account": account}).json().get("amount", 0)

    def test_messages_wait_while_paused_and_can_be_deleted(self):
        self.assertEqual(self.json_of("actor", "pause", OUTSIDE), {"count": 1})
        for account in "kept", "deleted", "kept":
            self.remind(account, "", amount=1)
        self.remind("kept", amount=10)
        self.remind("kept", "", after_ms=1, amount=100)
        wait_until("the finding", lambda: set(self.findings()) >= {"actor_paused", "actor_messages"})
        self.assertEqual([one["key"] for one in self.json_of("actor", "inbox")["inbox"]],
                         ["kept", "deleted", "kept"])
        self.assertGreater(self.metric('message_age_seconds{actor="bank"}'), 0)
        self.assertEqual(self.json_of("actor", "inbox", "delete", "--all", "--actor=bank", "--key=deleted",
                                      OUTSIDE), {"count": 1})
        self.assertEqual(self.balance("kept"), 0)
        self.assertEqual(self.json_of("actor", "resume", OUTSIDE), {"count": 1})
        wait_until("the deposits", lambda: self.balance("kept") == 112)
        self.assertEqual(self.balance("deleted"), 0)

    def test_a_restored_copy_sends_nothing_until_it_is_resumed_and_connected(self):
        self.remind("ann", after_ms=HOUR_MS, amount=1)
        self.assertEqual(self.cluster.cli("keyspace", "backup", "misc", "saved").returncode, 0)
        restored = self.cluster.cli("--timeout=60s", "keyspace", "restore", "copy", "saved")
        self.assertIn(b"quorate actor resume --keyspace=copy", restored.stderr)
        self.assertIn(b"quorate pool reset-fences SINGLETON --keyspace=copy", restored.stderr)
        wait_until("the finding", lambda: "keyspace copy" in self.findings().get("actor_paused", ""))
        self.remind("ann", "/keyspaces/copy", amount=1)
        self.assertEqual(len(self.json_of("actor", "outbox", "--keyspace=copy")["outbox"]), 1)
        self.assertEqual(self.json_of("actor", "resume", "--keyspace=copy"), {"count": 1})
        wait_until("the finding", lambda: "keyspace copy" in self.findings().get("actor_isolated", ""))
        self.assertEqual(self.balance("ann"), 0)
        self.json_of("actor", "connect", "--keyspace=copy")
        wait_until("the copy's deposit", lambda: self.balance("ann") == 1)

    def create_orders(self):
        self.node.ok("PUT", "/keyspaces/orders?timeout_ms=60000",
                     {"shards": 1, "replicas": 1, "machine": "services"})
        self.node.wait_until_stable("orders")

    def test_messages_to_the_original_stay_in_a_copy_of_a_copy(self):
        self.create_orders()
        for original, copy in ("orders", "copy"), ("copy", "second"):
            self.json_of("keyspace", "backup", original, original)
            self.json_of("keyspace", "restore", copy, original)
            self.json_of("actor", "pause", "--keyspace", original)
        self.json_of("actor", "connect", "--keyspace=second")
        self.remind("ann", "/keyspaces/second", amount=2_000)  # the actor "orders" then withdraws 1
        self.assertEqual(self.json_of("actor", "outbox", "--keyspace=second", "--actor=orders")["outbox"], [])
        wait_until("the copy's own order", lambda: self.balance("ann") == 1_999)

    def test_a_restored_cluster_can_start_paused(self):
        for prefix in "", IN_KEYSPACE:
            self.remind("ann", prefix, after_ms=HOUR_MS)
        self.json_of("backup", "create", "saved")
        self.node.wipe()
        self.cluster.start("--restore-if-empty=saved", "--restore-paused", program=PROGRAM, BANK_TIMERS="1")
        self.json_of("backup", "restore", "saved", "--paused")
        self.node.kill()
        self.cluster.start(program=PROGRAM, BANK_TIMERS="1")
        for prefix in "", IN_KEYSPACE:
            self.remind("ann", prefix, after_ms=1, amount=1)
        wait_until("the finding", lambda: "1 other shard" in self.findings().get("actor_paused", ""))
        self.assertEqual(self.balance("ann"), 0)
        self.assertEqual(self.json_of("actor", "resume"), {"count": 3})
        wait_until("the timers", lambda: self.balance("ann") == 2)

    def test_a_pause_and_a_listing_cover_all_groups(self):
        self.assertEqual(self.json_of("actor", "pause"), {"count": 3})
        for prefix in "", IN_KEYSPACE:
            self.remind("ann", prefix, after_ms=1, amount=1)
        self.assertEqual(len(self.json_of("actor", "timers")["timers"]), 2)
        self.assertEqual(self.cluster.cli("actor", "timers", "delete", "--all").returncode, 2)
        self.assertEqual(self.balance("ann"), 0)
        self.json_of("actor", "resume")
        wait_until("the timers", lambda: self.balance("ann") == 2)

    def test_the_wrong_keyspace_is_named(self):
        self.assertIn(b"--keyspace=orders",
                      self.cluster.cli("actor", "timers", "--actor=orders", OUTSIDE).stderr)
        # This command finds the keyspace by itself.
        self.assertIn(b'"orders" does not exist', self.cluster.cli("actor", "events", "orders").stderr)
