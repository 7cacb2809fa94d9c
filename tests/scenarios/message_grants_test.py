# SPDX-License-Identifier: BSD-3-Clause
"""Grants that name messages, over HTTP and in the CLI."""
import unittest
from typing import Any

from cluster import BUILD, Cluster, wait_until
from etcd_json import Gateway
from pools_rig import PoolCluster

PROGRAM = BUILD / "tests/scenarios/actor_node/actor_node"
BOB = {"account": "bob"}


class MessageGrantsTest(unittest.TestCase):
    def start(self, cluster: Cluster) -> None:
        self.cluster = cluster
        [self.node] = cluster.nodes
        self.node.ok("PUT", "/access/roles/own", {"grants": []})
        self.node.ok("PUT", "/access/users/bob", {"roles": ["own"]})
        self.token = self.node.ok("POST", "/access/tokens", {"user": "bob"}).json()["token"]

    def start_bank(self) -> None:
        cluster = self.enterContext(Cluster(1))
        cluster.start(program=PROGRAM, BANK_TIMERS="1")
        self.start(cluster)

    def give(self, *grants: dict[str, Any]) -> int:
        status: int = self.node.request("PUT", "/access/roles/own", {"grants": grants}).status
        return status

    def status(self, path: str, body: object = None) -> int:
        status: int = self.node.request("GET" if body is None else "POST", path, body,
                                        {"Authorization": "Bearer " + self.token}, identity=None).status
        return status

    def test_only_the_named_message_passes_in_group_0_and_in_a_keyspace(self) -> None:
        self.start_bank()
        self.node.ok("PUT", "/keyspaces/misc?timeout_ms=60000",
                     {"shards": 2, "replicas": 1, "machine": "services"})
        self.node.wait_until_stable("misc")
        own: dict[str, Any] = {"verbs": ["read", "write"], "key": "reminders/bob"}
        for prefix, grant in ("", own), ("/keyspaces/misc", own | {"keyspace": "misc"}):
            remind = prefix + "/actors/reminders/Remind"
            self.assertEqual(self.give(grant | {"messages": ["Deposit"]}), 200)
            self.assertEqual(self.status(remind, BOB), 403)
            self.assertEqual(self.give(grant | {"messages": ["Remind"]}), 200)
            wait_until("the grant", lambda: self.status(remind, BOB) == 200)
            self.assertEqual(self.status(remind, {"account": "eve"}), 403)
            self.assertEqual(self.status(remind + "?wait_for=Reminded", BOB), 403)
            self.assertEqual(self.status(prefix + "/actors/reminders/events?key=bob"), 403)
            self.assertEqual(self.status(prefix + "/kv/reminders/bob"), 403)

    def test_queries_and_raw_commands_are_checked(self) -> None:
        self.start_bank()
        raw = b"\x02\x01\x04bank\x0cbank.Deposit\x03\x00bob" + b"\x0a\x03bob\x10\x01"
        for name, command, query in ("GetBalance", 403, 200), ("bank.Deposit", 200, 403):
            self.assertEqual(self.give({"verbs": ["read", "write"], "messages": [name]}), 200)
            self.assertEqual(self.status("/command?key=bank/bob", raw), command)
            self.assertEqual(self.status("/actors/bank/GetBalance", BOB), query)

    def test_a_call_of_a_pool_is_checked(self) -> None:
        cluster = self.enterContext(PoolCluster(1))
        cluster.start_nodes()
        self.start(cluster)
        self.assertEqual(self.give({"verbs": ["write"], "prefix": "worker/", "messages": ["Work"]}), 200)
        wait_until("the grant", lambda: self.status("/pools/worker/Work", {"id": "allowed"}) == 200)
        self.assertEqual(self.status("/pools/worker/Again", {"id": "denied"}), 403)

    def test_the_etcd_port_neither_shows_nor_honours_nor_drops_the_grant(self) -> None:
        cluster = self.enterContext(Cluster(1, etcd=True))
        cluster.start()
        self.start(cluster)
        grant = {"verbs": ["read", "write"], "service": "actors", "messages": ["Deposit"]}
        self.assertEqual(self.give(grant), 200)
        admin: Any = self.enterContext(Gateway(self.node, "admin", None))
        self.assertNotIn("perm", admin("auth/role/get", role="own"))
        admin("auth/role/grant", name="own", perm={"key": b"a"})
        self.assertEqual(admin("auth/role/get", role="own")["perm"], [{"key": "YQ=="}])
        bob: Any = self.enterContext(Gateway(self.node, None, self.token))
        bob("kv/range", key=b"a")
        for path in "kv/range", "kv/put":
            self.assertEqual(bob.error(path, key=b"bank/bob"), (7, "permission denied"))
        admin("auth/role/revoke", role="own", key=b"a")
        self.assertEqual(self.node.ok("GET", "/access/roles").json()["roles"][0]["grants"], [grant])

    def test_the_cli_keeps_the_messages_and_bad_ones_are_refused(self) -> None:
        self.start_bank()
        for options in ["--verbs=write", "--messages=Deposit, Wipe\r"], ["--verbs=read", "--prefix=a/"]:
            self.assertEqual(self.cluster.cli("role", "grant", "own", *options).returncode, 0)
        empty = self.cluster.cli("role", "grant", "own", "--verbs=write", "--messages=")
        self.assertNotEqual(empty.returncode, 0)
        mistakes: list[dict[str, Any]] = [{"messages": []}, {"messages": "Deposit"}, {"messages": ["*"]},
                                          {"verbs": ["admin"]}, {"service": "key_value"}]
        mistakes += [{"messages": [name]} for name in ("A;B", "bank/A", "[A]", '"A"', "\xa0A")]
        for wrong in mistakes:
            self.assertEqual(self.give({"verbs": ["write"], "messages": ["Deposit"], **wrong}), 400, wrong)
        [role] = self.node.ok("GET", "/access/roles").json()["roles"]
        self.assertEqual(role["grants"], [
            {"verbs": ["write"], "service": "actors", "messages": ["Deposit", "Wipe"]},
            {"verbs": ["read"], "from": "a/", "to": "a0"}])
        self.assertRegex(self.cluster.cli("role", "show", "own").stdout.decode(), "Deposit,Wipe")
        self.assertIn('only with the message "Deposit" or "Wipe"',
                      self.node.ok("GET", "/access/changes").json()["changes"][-1]["what"])
