# SPDX-License-Identifier: BSD-3-Clause
"""Sends a marker through every feature, and searches all that a role without access to data can read."""
import base64
import contextlib
import re
import resource
import unittest

from actor_safety_test import PLAIN, PROGRAM as FRAGILE, send_to_dying_node
from backup_rig import create_keyspace
from cluster import BUILD, Cluster, wait_until
from openapi_contract import DOCUMENT
from supervisor import Supervisor

PROGRAM = BUILD / "tests/scenarios/actor_node/actor_node"
MARKER = "confidential"
TRACE = "a" * 32
TRACED = {"traceparent": f"00-{TRACE}-{'1' * 16}-01"}
# Most writes count as slow, and are logged.
SETTINGS = "observe { slow-request = 1ms }"
# What the tests' handlers throw, and the key of the fragile actor.
SECRETS = (MARKER, MARKER.encode().hex(), base64.b64encode(MARKER.encode()).decode(), "a bug", "secret bug",
           'key "all"', 'key \\"all\\"')
PARAMETERS = {"keyspace": ("data", "shelves", "orders"),
              "name": (TRACE, "shelves", "delivery", "cleaner", "reminders", "worker", "keyed", "ledger")}


def readable_targets():
    for route, operations in DOCUMENT["paths"].items():
        targets = [route] if "get" in operations else []
        for name in re.findall(r"{(\w+)}", route):
            targets = [target.replace(f"{{{name}}}", value) for target in targets
                       for value in PARAMETERS.get(name, ("1",))]
        yield from targets
    yield from ("/actors/status?all_nodes", "/programs?all_nodes")


class ObserverSecrecy(unittest.TestCase):
    def open(self, **environment):
        self.cluster = self.enterContext(Cluster(1, settings=SETTINGS, etcd=True))
        [self.node] = self.cluster.start("--log-level=debug", program=PROGRAM, **environment)

    def send(self, method, path, body=None, **headers):
        separator = "&" if "?" in path else "?"
        return self.node.request(method, f"{path}{separator}timeout_ms=20000", body, TRACED | headers)

    def read_as_observer(self):
        self.cluster.run_cert("user", "demo", "watcher")
        self.node.ok("PUT", "/access/users/watcher?timeout_ms=60000", {"roles": ["observer"]})
        pages = {}
        with contextlib.closing(self.node.connect("watcher")) as connection:
            for target in readable_targets():
                connection.request("GET", target)
                response = connection.getresponse()
                self.assertNotEqual(response.headers["Content-Type"], "text/event-stream", target)
                pages[target] = response.read()
        for command in ("doctor", "status", "program status", "pool list", "actor status", "keyspace list"):
            result = self.cluster.cli("--identity=certs/watcher", "--json", *command.split())
            pages[command] = result.stdout + result.stderr
        for path in "/metrics", "/health", "/readyz?verbose":
            pages["etcd " + path] = self.node.request("GET", path, identity="watcher", etcd=True).body
        return pages

    def check_nothing_is_shown(self):
        pages = self.read_as_observer()
        self.assertIn(b'"cluster":', pages["/console/state"])
        self.assertIn(b"quorate_", pages["/metrics"])
        for target, page in pages.items():
            text = page.decode(errors="replace")
            for secret in SECRETS:
                if (at := text.find(secret)) >= 0:
                    self.fail(f"{target} shows {text[max(at - 150, 0):at + 100]}")

    def test_keys_logs_leases_and_locks(self):
        self.open()
        create_keyspace(self.node, "data", machine="services")
        for scope in "", "/keyspaces/data":
            lease = self.send("POST", f"{scope}/leases?key={MARKER}", {"ttl_ms": 60_000}).json().get("id", 1)
            for request in (("PUT", f"/kv/{MARKER}?lease={lease}", MARKER), ("GET", f"/kv/{MARKER}"),
                            ("POST", f"/kv/{MARKER}/increment"), ("GET", f"/kv?prefix={MARKER}"),
                            ("POST", "/txn", {"success": [{"put": {"key": MARKER, "value": MARKER}}]}),
                            ("POST", "/txn", {MARKER: 1}), ("DELETE", f"/kv/{MARKER}"),
                            ("POST", "/append_log", {"key": MARKER, "value": MARKER})):
                self.send(request[0], scope + request[1], *request[2:])
        self.assertEqual(self.send("PUT", f"/kv/{MARKER}", "1", **{"Idempotency-Key": MARKER}).status, 200)
        self.node.ok("POST", "/v3/kv/put", {"key": SECRETS[2], "value": SECRETS[2]}, TRACED, etcd=True)
        self.assertEqual(self.cluster.cli("lock", MARKER + "-lock", "--", "true").returncode, 0)
        self.check_nothing_is_shown()

    def test_entities_workflows_and_tasks(self):
        self.open(INSPECTION="1")
        create_keyspace(self.node, "shelves", machine="services")
        for title in MARKER, "bug":
            book = {"shelf": MARKER + title, "title": title}
            self.send("POST", "/keyspaces/shelves/actors/shelves/Shelve", book)
            self.assertLess(self.send("POST", "/workflows/delivery", book).status, 300)
        self.assertEqual(self.send("GET", f"/workflows/delivery/result?key={MARKER * 2}").status, 200)
        wait_until("the handler's text", lambda: "secret bug" in self.node.log())
        self.check_nothing_is_shown()

    def test_timers_waiting_messages_and_dead_letters(self):
        self.open(BANK_TIMERS="1")
        for fields in ({"account": "broken", "after_ms": 1}, {"account": MARKER, "amount": -5},
                       {"account": MARKER, "amount": 2_000}, {"account": MARKER, "after_ms": 3_600_000}):
            self.assertEqual(self.send("POST", "/actors/reminders/Remind", fields).status, 200)
        wait_until("the dead letters",
                   lambda: len(self.cluster.cli("actor", "dead-letters").stdout.splitlines()) == 2)
        self.check_nothing_is_shown()

    def test_calls_of_pools(self):
        self.open(POOLS="process", POOLS_KEYS="1")
        for pool in "worker", "keyed":
            wait_until("a failed call", lambda pool=pool: self.send(
                "POST", f"/pools/{pool}/Work", {"id": MARKER, "key": MARKER, "how": "throw"}).status != 503)
        wait_until("the handler's text", lambda: "a bug" in self.node.log())
        self.check_nothing_is_shown()

    def test_a_crash(self):
        resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
        self.cluster = self.enterContext(Cluster(1, settings=SETTINGS, etcd=True))
        supervisor = self.enterContext(Supervisor(self.cluster, program=FRAGILE))
        [self.node] = self.cluster.nodes
        send_to_dying_node(self.node, PLAIN, "Fail", "abort")
        wait_until("the restart", lambda: supervisor.restarts.total() > 0)
        wait_until("the finding", lambda: b'key "all"' in self.cluster.cli("doctor").stdout)
        self.check_nothing_is_shown()
