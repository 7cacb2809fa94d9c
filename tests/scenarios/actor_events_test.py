# SPDX-License-Identifier: BSD-3-Clause
"""Waits, workers and the retention of events, over HTTP and on real disks."""
import contextlib
import json
import shutil
import unittest
import urllib.parse
from concurrent.futures import ThreadPoolExecutor

from actor_admin_test import read_events
from cluster import BUILD, Cluster, wait_until

PROGRAM = BUILD / "tests/scenarios/actor_node/actor_node"
IN_KEYSPACE = "/keyspaces/misc"
REMIND = "/actors/reminders/Remind?"
PATIENT = "timeout_ms=60000"


class EventRoutesTest(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(1))
        [self.node] = self.cluster.start(program=PROGRAM, BANK_TIMERS="1")
        self.node.ok("PUT", f"{IN_KEYSPACE}?{PATIENT}", {"shards": 2, "replicas": 1, "machine": "services"})
        self.node.wait_until_stable("misc")

    def user(self, name, verbs, **scope):
        """Returns a function that sends requests with only this grant."""
        grant = {"verbs": verbs, "service": "actors", **scope}
        self.node.ok("PUT", f"/access/roles/{name}", {"grants": [grant, grant | {"keyspace": "misc"}]})
        self.node.ok("PUT", f"/access/users/{name}", {"roles": [name]})
        token = self.node.ok("POST", "/access/tokens", {"user": name}).json()["token"]
        return lambda method, path, body=None, headers={}: self.node.request(
            method, path, body, {"Authorization": "Bearer " + token, **headers}, identity=None)

    def actor_cli(self, *arguments):
        result = self.cluster.cli("actor", *arguments, "--json", "--timeout=60s")
        self.assertEqual(result.returncode, 0, result.stderr)
        return json.loads(result.stdout)

    def test_a_repeated_wait_gives_the_same_event_until_that_is_erased(self):
        bob = self.user("bob", ["read", "write"], key="reminders/bob")
        blind = self.user("blind", ["write"], key="reminders/bob")
        later = {"account": "bob", "after_ms": 3_600_000}
        for prefix, options in ("", ["--outside-keyspaces"]), (IN_KEYSPACE, ["--keyspace=misc"]):
            path = prefix + REMIND + "wait_for=Reminded&"

            def wait(timeout=PATIENT):
                return bob("POST", path + "any_cause=true&" + timeout, later, {"Idempotency-Key": "once"})
            self.assertEqual(blind("POST", path + PATIENT, later).status, 403)
            for wrong in "", "Remindde", "Deposit":
                self.assertEqual(bob("POST", f"{prefix}{REMIND}wait_for={wrong}", later).status, 400)
            self.node.ok("POST", path + PATIENT, {"account": "bob"})
            wait_until("a timeout", lambda: wait("timeout_ms=200").status == 202)
            with ThreadPoolExecutor() as pool:
                first = pool.submit(wait)
                events = [self.node.ok("POST", path + PATIENT, {"account": account}).json()
                          for account in ("a", "b", "bobby", "bob", "bob")]
                self.assertEqual(first.result().json(), events[3])
            self.assertEqual((events[3]["type"], events[3]["body"]["account"]), ("Reminded", "bob"))
            self.assertEqual(wait().json(), events[3])
            self.assertGreater(self.actor_cli("trim", *options)["count"], 0)
            self.assertEqual(wait().status, 410)

    def test_streams_that_share_a_subscription_get_only_their_key_and_end_with_their_grant(self):
        self.user("viewer", ["read"], prefix="reminders/")
        token = self.node.ok("POST", "/access/tokens", {"user": "viewer"}).json()["token"]
        # One tag puts them into one shard. Two streams have the same key.
        accounts = [f"{{a}}{number}" for number in (0, 0, 1, 2, 3, 4, 10)]

        def open_stream(prefix, account):
            connection = self.enterContext(contextlib.closing(self.node.connect(None)))
            connection.request("GET", f"{prefix}/actors/reminders/events?key={urllib.parse.quote(account)}",
                               headers={"Authorization": "Bearer " + token})
            response = self.enterContext(connection.getresponse())
            self.assertEqual(response.status, 200)
            return response

        streams = {prefix: [open_stream(prefix, one) for one in accounts] for prefix in ("", IN_KEYSPACE)}
        for prefix, responses in streams.items():
            for amount in 1, 2, 3:
                for account in "{a}other", *accounts[1:]:
                    self.node.ok("POST", prefix + REMIND + PATIENT, {"account": account, "amount": amount})
                for account, response in zip(accounts, responses):
                    first, second = (event for _, event in read_events(response, 2))
                    self.assertEqual((first["body"]["account"], first["body"]["amount"], second["key"]),
                                     (account, amount, account))

        self.user("viewer", ["read"], key="reminders/{a}10")
        for prefix, (*revoked, kept) in streams.items():
            for response in revoked:
                self.assertEqual(read_events(response, 1)[0][1]["error"], "forbidden")
            self.node.ok("POST", prefix + REMIND + PATIENT, {"account": "{a}10", "amount": 4})
            self.assertEqual(read_events(kept, 1)[0][1]["body"]["amount"], 4)

    def test_workers_hand_over_a_lease_and_need_both_grants(self):
        worker = self.user("worker", ["read", "write"], prefix="reminders/")
        others = [self.user("may-" + verb, [verb], prefix="reminders/") for verb in ("read", "write")]
        for prefix in "", IN_KEYSPACE:
            last = self.node.ok("POST", f"{prefix}{REMIND}wait_for=Reminded&{PATIENT}", {"account": "a"})
            position = last.json()["position"]
            query = f"?consumer=mailer&{PATIENT}" + (prefix and "&shard=" + last.headers["X-Quorate-Shard"])
            lease = f"{prefix}/actors/reminders/lease{query}&types=Reminded,+Remind&worker="
            cursor = f"{prefix}/actors/reminders/consumer{query}"
            for other in others:
                for method, path in ("PUT", lease + "x"), ("DELETE", lease + "x"), ("DELETE", cursor):
                    self.assertEqual(other(method, path).status, 403)
            for wrong in "", "a&start=last", "a&done=1":
                self.assertEqual(worker("PUT", lease + wrong).status, 400)
            first = worker("PUT", lease + "a").json()
            self.assertEqual((first["cursor"], first["types"]), (0, ["Reminded", "bank.Remind"]))
            self.assertEqual(worker("PUT", lease + "b&take_over=true").json()["epoch"], 0)
            self.assertTrue(worker("PUT", f"{lease}a&epoch={first['epoch']}").json()["hand_over"])
            worker("DELETE", f"{lease}a&epoch={first['epoch']}&done={position - 1}")
            second = worker("PUT", lease + "b&start=newest").json()
            self.assertEqual(second["cursor"], position - 1)
            self.assertGreater(second["epoch"], first["epoch"])
            self.assertEqual(worker("PUT", lease.replace(",+Remind", "") + "c").status, 412)
            self.assertEqual(worker("DELETE", cursor).status, 200)
            self.assertEqual(worker("PUT", lease + "c&start=newest").json()["cursor"], position)

    def test_the_limit_of_bytes_takes_units(self):
        for size, count in ("50MB", 50_000_000), ("1.5 GiB", 3 << 29), ("4096", 4096), ("0", 1 << 30):
            retention = self.actor_cli("retention", "--outside-keyspaces", "--max-bytes=" + size)
            self.assertEqual(retention["max_bytes"], count)
        for wrong in "50M", "-1MB", "5s", "99999999TiB":
            result = self.cluster.cli("actor", "retention", "--max-bytes=" + wrong)
            self.assertIn(b"is not a size", result.stderr)

    def test_an_idle_group_erases_events_by_age(self):
        self.node.ok("POST", IN_KEYSPACE + REMIND + PATIENT, {"account": "a"})
        shards = self.actor_cli("retention", "--keyspace=misc", "--max-age=500ms")["shards"]
        self.assertEqual([(one["max_age_ms"], one["max_events"]) for one in shards], [(500, 1_000_000)] * 2)
        wait_until("only the newest event to remain", lambda: sum(
            one["events"] for one in self.actor_cli("retention", "--keyspace=misc")["shards"]) == 1)


class FullDiskTest(unittest.TestCase):
    def test_handled_events_are_erased_below_the_reserve(self):
        cluster = self.enterContext(Cluster(1, tls=False))
        [node] = cluster.start(program=PROGRAM, BANK_TIMERS="1")
        for _ in range(100):
            node.ok("POST", REMIND + PATIENT, {"account": "a" * 3_900})
        self.assertEqual(node.ok("GET", "/actors/backlog").json()["events"], 200)
        node.stop()
        cluster.settings = f"limits {{ disk-reserve = {2 * shutil.disk_usage(cluster.path).free >> 20}MiB }}"
        node.start(program=PROGRAM, BANK_TIMERS="1")
        wait_until("the events to be erased",
                   lambda: node.request("GET", "/actors/backlog").json().get("events", 200) < 200)
