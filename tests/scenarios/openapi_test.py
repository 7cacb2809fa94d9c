# SPDX-License-Identifier: BSD-3-Clause
"""Calls every route for data, actors, keyspaces and the cluster, and validates the responses."""
import contextlib
import json
import re
import unittest

from cli_support import quorate
from cluster import BUILD, Cluster, wait_until
from openapi_contract import DOCUMENT, check_schemas, jsonschema, read_checked, route_of, validate

START = {"program": BUILD / "tests/scenarios/actor_node/actor_node", "BANK_TIMERS": "1"}
KEYSPACE = "/keyspaces/misc"
WITHOUT_SCHEMA = re.compile(r"/($|access|console|cuts|healthz|livez|readyz|log_level|metrics|openapi|trace"
                            r"|pools/{name}/{message}"
                            r"|(keyspaces/{keyspace}/)?workflows)")  # workflows_test.py validates these


class SchemaTest(unittest.TestCase):
    def test_the_schemas_are_valid(self):
        check_schemas()

    def test_the_version_server_and_authentication_are_described(self):
        self.assertEqual(DOCUMENT["info"]["version"], quorate("version").stdout.decode().split()[1])
        self.assertEqual(DOCUMENT["servers"][0]["url"], "/")
        schemes = DOCUMENT["components"]["securitySchemes"]
        self.assertEqual([[schemes[name]["scheme"] for name in one] for one in DOCUMENT["security"]],
                         [["bearer"], ["basic"], []])

    def test_each_operation_is_named_uniquely_after_its_path_and_method(self):
        names = []
        for route, methods in DOCUMENT["paths"].items():
            first, *rest = re.findall("[a-z0-9]+", route) or ["root"]
            for method, operation in methods.items():
                names.append(first + "".join(word.title() for word in [*rest, method]))
                self.assertEqual(operation.get("operationId"), names[-1])
        self.assertCountEqual(names, set(names))

    def test_a_missing_mistyped_or_undescribed_field_is_found(self):
        schema = {"$ref": "#/components/schemas/LeaseList"}
        validate({"leases": [{"id": 1, "ttl_ms": 2}]}, schema)
        for fields in {}, {"ttl_ms": "2"}, {"ttl_ms": None}, {"ttl_ms": 2, "new": 3}:
            with self.assertRaises(jsonschema.ValidationError):
                validate({"leases": [{"id": 1} | fields]}, schema)


class ResponseTest(unittest.TestCase):
    def call(self, method, target, body=None, status=200, node=None, headers=None):
        """Returns the validated body. A `status` of None accepts any that is described."""
        route = route_of(target)
        with contextlib.closing((node or self.node).connect()) as connection:
            connection.request(method, target, json.dumps(body) if isinstance(body, dict) else body,
                               headers or {})
            with connection.getresponse() as response:
                value = read_checked(DOCUMENT["paths"][route][method.lower()], response)
        self.assertIn(status, (None, response.status), (method, target, value))
        if response.status == 200:
            self.succeeded.add((method.lower(), route))
        return value

    def call_in_shard(self, method, target, *arguments, **options):
        target += "&shard=0" if "?" in target else "?shard=0"
        return self.call(method, KEYSPACE + target, *arguments, **options)

    def test_every_described_route_responds_as_described(self):
        self.succeeded = set()
        self.cluster = self.enterContext(Cluster(1, tls=False, etcd=True))
        [self.node] = self.cluster.start(**START)
        self.call("PUT", KEYSPACE, {"shards": 1, "replicas": 1, "machine": "services"})
        self.node.wait_until_stable("misc")
        for call in self.call, self.call_in_shard:
            self.use_keys(call)
            self.use_log(call)
            self.use_events(call)
            self.use_backlog(call)
            self.use_entities(call)
        self.use_leases()
        self.use_keyspaces()
        self.use_settings()
        self.use_schema()
        self.use_purge()
        self.use_members()
        self.assertEqual(self.succeeded, {
            (method, route) for route, methods in DOCUMENT["paths"].items() for method in methods
            if "200" in methods[method]["responses"] and not WITHOUT_SCHEMA.match(route)})

    def use_keys(self, call):
        call("PUT", "/kv/%FF?ttl_ms=1h", b"\xff", headers={"Content-Type": "image/png"})
        call("GET", "/kv/%FF")
        call("GET", "/kv/%FF", headers={"If-None-Match": "*"}, status=304)
        call("GET", "/kv/missing", status=404)
        for key in "a", "b":
            call("POST", f"/kv/{key}/increment")
        for query in "", "?limit=1", "?keys_only", "?prefix=missing":
            call("GET", "/kv" + query)
        revision = call("POST", "/txn", {"success": [
            {"get": {"prefix": "", "limit": 1}}, {"put": {"key": "a", "value": "2", "previous": True}},
            {"txn": {"success": [{"delete": {"key": "b", "previous": True}}]}}]})["revision"]
        self.assertEqual(len(call("GET", f"/watch?from={revision}&previous")["events"]), 2)
        call("DELETE", "/kv/a")
        call("POST", "/compact", {"revision": revision})
        call("PUT", "/history", {"revisions_max": 1000})
        call("GET", "/history")

    def use_log(self, call):
        for value in {"n": 1.5}, None:
            call("POST", "/append_log", {"key": "k", "value": value})
        call("POST", "/command?service=0&key=k", b"text")
        call("POST", "/query?service=1", b"\x0a\x03\x0a\x01k")  # reads the key k
        call("GET", "/log")
        call("GET", "/log/watch")
        call("POST", "/log/trim", {"before": 1})

    def use_events(self, call):
        remind = "/actors/reminders/Remind?wait_for=Reminded"
        event = call("POST", remind, {"account": "ann"})
        validate(event, {"$ref": "#/components/schemas/ActorEvent"})
        wait_until("a pending result", lambda: call(
            "POST", remind + "&timeout_ms=300", {"account": "ann", "after_ms": 3_600_000},
            status=None)["status"] == "pending")
        call("GET", "/actors/reminders/events?from=0")
        lease = "/actors/reminders/lease?consumer=mail&worker=w&types=Reminded"
        epoch = call("PUT", lease)["epoch"]
        call("GET", "/actors/consumers")
        wait_until("the consumer", lambda: any(
            group["consumers"] for group in self.call("GET", "/actors/status")["groups"]))
        call("DELETE", f"{lease}&epoch={epoch}")
        call("POST", f"/actors/skip?actor=reminders&consumer=mail&position={event['position']}")
        call("GET", "/actors/consumers")
        call("DELETE", "/actors/reminders/consumer?consumer=mail")
        call("DELETE", "/actors/consumers?actor=reminders&consumer=mail")
        call("PUT", "/actors/retention?max_events=1000")
        call("GET", "/actors/retention")
        call("DELETE", "/actors/events")

    def use_backlog(self, call):
        call("POST", "/actors/reminders/Remind", {"account": "broken", "after_ms": 1})
        wait_until("a dead letter", lambda: "broken" in str(call("GET", "/actors/dead_letters")))
        call("POST", "/actors/pause")
        for account in "ann", "bob":
            call("POST", "/actors/reminders/Remind", {"account": account, "amount": 2000})
        for listing in "backlog", "timers", "inbox", "outbox?limit=1":
            call("GET", "/actors/" + listing)
        wait_until("the messages", lambda: any(
            group["oldest_messages"] for group in self.call("GET", "/actors/status")["groups"]))
        call("DELETE", "/actors/timers?actor=reminders&key=ann&timer=due")
        call("GET", "/actors/backlog")
        call("POST", "/actors/retry?all=true")
        for listing in "inbox", "outbox", "dead_letters":
            call("DELETE", f"/actors/{listing}?all=true")
        call("POST", "/actors/resume")
        call("POST", "/actors/connect")
        call("POST", "/actors/reset_time")
        call("DELETE", "/pools/billing/fences")

    def use_entities(self, call):
        entity = "/actors/reminders/entity?key=ann"
        call("PUT", entity, {"name": "note", "version": "none", "value_base64": "AA=="})
        call("GET", entity)
        call("GET", "/actors/reminders/entities")
        call("GET", "/actors/misplaced?actor=reminders")
        call("DELETE", "/actors/type?actor=reminders&name=note")
        call("DELETE", entity)
        call("DELETE", "/actors/reminders/entities?prefix=an")

    def use_purge(self):
        purge = f"/purge?id={self.call('POST', '/actors/purge')['id']}"
        self.call_in_shard("POST", "/actors" + purge)
        self.call("POST", purge)

    def use_schema(self):
        self.call("PUT", "/schema", self.call("GET", "/schema"))
        self.call("POST", "/actors/move?actor=local_orders&to=misc")
        self.call_in_shard("POST", "/actors/move?actor=local_orders")

    def use_leases(self):
        lease = self.call("POST", "/leases", {"ttl_ms": 600_000})["id"]
        self.call("PUT", f"/kv/held?lease={lease}", "1")
        for target in "/kv/held", "/kv", "/leases":
            self.call("GET", target)
        self.call_in_shard("POST", "/leases?key=held", {"id": lease, "ttl_ms": 600_000})
        self.call("GET", KEYSPACE + "/leases")
        for method in "GET", "PUT", "DELETE":
            self.call(method, f"/leases/{lease}")
            self.call_in_shard(method, f"/leases/{lease}?key=held")

    def use_keyspaces(self):
        self.call("GET", KEYSPACE)
        self.call("GET", KEYSPACE + "/kv")
        self.call("PUT", "/keyspaces/copy/upload?upload=1&offset=0", self.call_in_shard("GET", "/snapshot"))
        self.call("POST", "/keyspaces/copy/restore?upload=1&replicas=1")
        self.call("GET", "/keyspaces")
        self.node.wait_until_stable("copy")
        self.call("POST", "/keyspaces/copy/split", {"shards": len(self.call("GET", KEYSPACE)["shards"])})
        self.call("DELETE", "/keyspaces/copy/split")
        self.call("DELETE", "/keyspaces/copy")

    def use_settings(self):
        self.assertEqual(self.cluster.cli("--timeout=60s", "backup", "create", "saved").returncode, 0)
        self.call("PUT", "/balancer", {"policy": "adaptive", "options": {"explore_percent": 10}})
        self.call("PUT", "/cluster/protocol", {"name": "paxos"})
        self.call("PUT", "/cluster/level", {"level": self.call("GET", "/cluster")["level"]})
        self.call("GET", "/snapshot", status=412)
        self.call("GET", "/snapshot?without_keyspaces=true")
        for target in "/actors", "/pools", "/programs", "/cluster/peers", "/doctor":
            self.call("GET", target)
        for action in "abort", "force", "resume", "winner?node=n1", "winner?node=n1&all_nodes":
            self.call("POST", "/programs/" + action)

    def change(self, *request):
        """Repeats a request until the nodes that it needs have made contact."""
        wait_until(request, lambda: self.call(*request, status=None)["status"] == "success")
        for node in self.cluster.nodes:
            wait_until(node.name, lambda: self.call("GET", "/cluster", node=node))

    def use_members(self):
        join = f"--join={self.node.address}"
        for name in "n2", "n3":
            last = self.cluster.add_node(shards=False).start(join, **START)
            self.change("POST", "/cluster/nodes", {"name": name})
        self.call("GET", "/cluster/welcome?disk=" + self.call("GET", "/cluster", node=last)["disk"])
        self.call_in_shard("GET", "/snapshot", node=last.wait_until_ready(), status=307)
        self.call("POST", "/cluster/nodes/n3/cancel_removal")
        last.wipe().start(join, **START)
        wait_until("the new disk", lambda: self.call("GET", "/cluster").get("new_disks"))
        self.change("POST", "/cluster/nodes/n3/replace?force")
        self.change("DELETE", "/cluster/nodes/n3")
        self.change("PUT", "/cluster/members", {"members": ["n1", "n2"]})
        self.cluster.nodes[1].freeze()
        accepted = self.call("PUT", "/cluster/protocol?force&timeout_ms=300", {"name": "raft"}, status=202)
        self.call("GET", "/cluster/changes/" + accepted["change"])
        self.call("GET", "/cluster")
