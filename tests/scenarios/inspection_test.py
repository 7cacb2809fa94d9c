# SPDX-License-Identifier: BSD-3-Clause
"""Entities, the log of handlers and traces on real nodes. The program is actor_node/inspection.hpp."""
import contextlib
import json
import re
import shutil
import sys
import unittest
import urllib.parse

from cluster import BUILD, ROOT, TIMEOUT_SECONDS, Cluster, wait_until
from openapi_contract import DOCUMENT, read_checked, route_of
from scripted_server import ScriptedServer

sys.path.insert(0, str(ROOT / "samples/python"))
import quorate  # noqa: E402

PROGRAM = BUILD / "tests/scenarios/actor_node/actor_node"
SHELVES = "/keyspaces/shelves/actors/shelves"
TRACE, CALLER = "4bf92f3577b34da6a3ce929d0e0e4736", "00f067aa0ba902b7"
TRACED = {"traceparent": f"00-{TRACE}-{CALLER}-01"}


class InspectionCase(unittest.TestCase):
    def open(self, size=1, settings="", program=PROGRAM, keyspaces=("shelves",)):
        self.cluster = self.enterContext(Cluster(size, settings=settings))
        self.node = self.cluster.start(program=program, INSPECTION="1")[0]
        for name in keyspaces:
            self.node.ok("PUT", "/keyspaces/" + name, {"shards": 2, "replicas": size, "machine": "services"})
            self.node.wait_until_stable(name)

    def call(self, method, target, body=None, status=200, token=None):
        """Returns the body, after validating it against the OpenAPI document."""
        with contextlib.closing(self.node.connect(None if token else "admin")) as connection:
            connection.request(method, target, None if body is None else json.dumps(body),
                               {"Authorization": "Bearer " + token} if token else {})
            response = connection.getresponse()
            self.assertEqual(response.status, status, response.status == status or response.read())
            return read_checked(DOCUMENT["paths"][route_of(target)][method.lower()], response)

    def cli(self, *arguments, code=0, **environment):
        result = self.cluster.cli("--timeout=60s", *arguments, **environment)
        self.assertEqual(result.returncode, code, result)
        return (result.stdout + result.stderr).decode()

    def shelve(self, shelf, title="Emma", place=-2, headers=None):
        return self.node.request("POST", SHELVES + "/Shelve",
                                 {"shelf": shelf, "title": title, "place": place},
                                 headers)

    def rows(self, key):
        rows = self.call("GET", f"{SHELVES}/entity?key={key}")["rows"]
        return {row["name"]: row for row in rows}

    def token_with(self, user, verbs, prefix):
        grant = {"verbs": verbs, "service": "actors", "keyspace": "shelves", "prefix": prefix}
        self.node.ok("PUT", "/access/roles/" + user, {"grants": [grant]})
        self.node.ok("PUT", "/access/users/" + user, {"roles": [user]})
        return self.node.ok("POST", "/access/tokens", {"user": user}).json()["token"]

    def log_lines(self, text):
        return [line for node in self.cluster.nodes for line in node.log().splitlines() if text in line]


class Entities(InspectionCase):
    def test_pages_of_keys_go_on_across_a_split_and_each_entity_gets_a_command_once(self):
        self.open()
        keys = [f"k{number:02}" for number in range(30)]
        for key in keys + ["i", "j", "l é"]:
            self.shelve(key)
        listed, start = [], ""
        while start is not None:
            page = self.call("GET", f"{SHELVES}/entities?prefix=k&limit=4&from={start}")
            listed, start = listed + [entity["key"] for entity in page["entities"]], page["next"]
            if len(listed) == 8:
                self.cli("keyspace", "split", "shelves", "--shards=4")
        self.assertEqual(listed, keys)
        self.assertEqual(self.cli("entity", "list", "shelves").splitlines(), ["i", "j", *keys, "l é"])

        send = ["entity", "send", "shelves", "Dust", '{"shelf":""}', "--key-field=shelf", "--job=spring"]
        self.assertIn('"sent":11', self.cli(*send, "--from=k20", "--json"))
        self.assertIn('"sent":33', self.cli(*send, "--json"))
        wrong = self.cluster.cli("entity", "send", "shelves", "Shelve", '{"shelf":"j","title":""}',
                                 "--key-field=title", "--prefix=k")
        self.assertIn(b'does not have the key "k00"', wrong.stderr)
        self.assertEqual({self.rows(key)["dusted"]["value"] for key in keys}, {1})

    def test_a_row_is_shown_by_its_declared_type_and_corrected_by_its_version(self):
        self.open()
        self.shelve("a")
        entity = self.call("GET", SHELVES + "/entity?key=a")
        self.assertEqual([(timer["timer"], timer["body"]) for timer in entity["timers"]],
                         [("dust", {"shelf": "a"})])
        rows = self.rows("a")
        self.assertEqual((rows["books"]["entry"], rows["books"]["value"]["title"]), (["Emma", -2], "Emma"))
        self.assertIn("amount", rows["fees"]["value"])
        self.assertNotIn("value", rows["undeclared"])
        first = self.call("GET", SHELVES + "/entity?key=a&limit=2")
        rest = self.call("GET", SHELVES + "/entity?key=a&from=" + first["next"])
        self.assertEqual(first["rows"] + rest["rows"], entity["rows"])
        self.call("GET", SHELVES + "/entity?key=nobody", status=404)

        target = SHELVES + "/entity?key=a"
        fees = {"name": "fees", "version": rows["fees"]["version"], "value": {"amount": 77001}}
        version = self.call("PUT", target, fees)["version"]
        self.call("PUT", target, fees, status=412)
        self.assertEqual(self.rows("a")["fees"]["version"], version)
        book = {"name": "books", "version": "none", "entry": ["Ulysses", 7],
                "value": {"shelf": "a", "title": "Ulysses", "place": 7}}
        for wrong in ({"entry": ["Ulysses", 40000]}, {"entry": "Ulysses"}, {"value": {"titel": ""}},
                      {"value": {"title": "Ulysses"}},
                      {"erase": True}, {"version": "1"}, {"name": "undeclared"}, {"colour": 1}):
            self.call("PUT", target, book | wrong, status=400)
        self.call("PUT", target, {"name": "dusted", "version": "none", "value_base64": "/w=="}, status=400)
        self.call("PUT", target, book)
        self.assertEqual(self.node.ok("POST", SHELVES + "/Browse", {"shelf": "a"}).json(), 2)
        self.cli("entity", "erase", "shelves", "a", "books", '--entry=["Emma",-2]',
                 "--if-version=" + rows["books"]["version"])
        self.cli("entity", "set", "shelves", "a", "dusted", "5", "--if-version=none")
        shown = self.cli("entity", "show", "shelves", "a")
        self.assertRegex(shown, r"(?s)Ulysses.*dusted\t-\t\w+\t5\n.*dust\s")
        self.assertNotIn("Emma", shown)
        audited = (self.node.directory / "audit.log").read_text()
        for method in "PUT", "GET":
            self.assertRegex(audited, method + ' [^"]*/entity.*"begun".*"key":"shelves/a"')
        self.assertNotIn("77001", audited)

        refusal = self.call("POST", "/workflows/delivery", {}, status=400)
        self.assertIn("it names no shelf", refusal["message"])
        self.node.ok("POST", "/workflows/delivery", {"shelf": "b"})
        run = self.call("GET", "/actors/delivery/entity?key=b")["rows"][0]
        refusal = self.call("PUT", "/actors/delivery/entity?key=b",
                            {"name": run["name"], "version": run["version"], "erase": True}, status=412)
        self.assertIn("workflow", refusal["message"])

    def test_the_cli_finds_an_entity_on_a_full_disk(self):
        program = BUILD / "tests/scenarios/actor_node/fragile_checkout"
        self.open(program=program, keyspaces=("amounts",))
        self.cli("actor", "call", "stock", "Add", '{"name":"lamp","amount":2}')
        self.node.stop()
        reserve_mib = 2 * shutil.disk_usage(self.cluster.path).free >> 20
        self.cluster.settings = f"limits {{ disk-reserve = {reserve_mib}MiB }}"
        self.node.start(program=program)
        wait_until("the full disk", lambda: self.node.request("PUT", "/kv/k", "v").status == 507)
        self.assertRegex(self.cli("entity", "show", "stock", "lamp"), r"amount.*\t2\n")

    def test_keys_need_read_and_rows_need_admin(self):
        self.open()
        self.shelve("ada1")
        token = self.token_with("ada", ["read", "write"], "shelves/ada")
        self.assertEqual(self.call("GET", SHELVES + "/entities?prefix=ada", token=token)["entities"],
                         [{"key": "ada1"}])
        refusal = self.call("GET", SHELVES + "/entities?prefix=a", status=403, token=token)
        self.assertRegex(refusal["message"], "may not read .*shelves/a")
        self.call("GET", SHELVES + "/entity?key=ada1", status=403, token=token)
        self.call("PUT", SHELVES + "/entity?key=ada1", {"name": "dusted", "version": "none", "value": 1},
                  status=403, token=token)
        self.call("GET", "/workflows/delivery/run?key=a&details=true", status=403, token=token)


class LogsAndTraces(InspectionCase):
    def test_one_node_logs_a_line_once_and_not_after_a_restart(self):
        self.open(3)
        self.assertEqual(self.shelve("a", "bug", headers=TRACED).status, 400)
        self.shelve("a", "two\nlines")
        self.node.ok("POST", SHELVES + "/Browse", {"shelf": "a"})
        wait_until("the lines", lambda: self.log_lines("is browsed") and self.log_lines(": shelves two"))
        for node in self.cluster.nodes:
            node.kill()
        self.cluster.start(program=PROGRAM, INSPECTION="1")
        wait_until("a command", lambda: self.shelve("a", "last").status == 200)
        wait_until("its line", lambda: self.log_lines(": shelves last"))
        self.assertEqual(len(self.log_lines(f'shelves "a" trace={TRACE}: shelves bug')), 1)
        self.assertEqual([line[-5:] for line in self.log_lines(": shelves two")], ["lines"])

    def test_a_trace_follows_a_workflow_to_an_actor_its_timer_and_a_pool(self):
        collector = self.enterContext(ScriptedServer((200, "{}")))
        self.open(3, f'observe {{ traces = "http://{collector.address}/v1/traces" }}')
        self.node.ok("POST", "/workflows/delivery", {"shelf": "secret-key", "title": "old"}, TRACED)
        ended = self.node.ok("GET", "/workflows/delivery/result?key=secret-key&timeout_ms=60000")
        seen = ended.json()["result"]
        self.assertEqual(self.shelve("secret-key", "bug", headers=TRACED).status, 400)

        def exported():
            spans = [span for _, _, body in collector.requests
                     for resource in json.loads(body)["resourceSpans"]
                     for span in resource["scopeSpans"][0]["spans"]]
            names = [span["name"] for span in spans]
            is_whole = names.count("shelves Shelve") == names.count("call") == 2 and {
                "shelves Dust", "cleaner Dust", "delivery quorate.workflow.TaskDone"} <= set(names)
            ids = {span["spanId"]: span for span in spans}
            return is_whole and all(span["parentSpanId"] in {CALLER, *ids} for span in spans) and ids
        spans = wait_until("the spans", exported)
        chain = [spans[seen.split("-")[2]]]
        while chain[-1]["parentSpanId"] != CALLER:
            chain.append(spans[chain[-1]["parentSpanId"]])
        self.assertEqual([span["name"] for span in reversed(chain)],
                         ["POST /workflows/{name}", "call", "delivery Shelve", "shelves Shelve",
                          "delivery quorate.workflow.Answer", "cleaner Dust"])
        self.assertEqual([span["name"] for span in spans.values() if "status" in span], ["shelves Shelve"])
        self.assertNotIn(b"secret", b"".join(body for _, _, body in collector.requests))

        headers = {"Idempotency-Key": "once"}
        for more in TRACED, {}, {"traceparent": f"00-{'a' * 32}-{CALLER}-01"}:
            self.node.ok("POST", SHELVES + "/Dust", {"shelf": "b"}, headers | more)
        self.assertEqual(self.rows("b")["dusted"]["value"], 1)

    def test_a_broadcast_continues_its_trace_on_each_node(self):
        self.open(3, keyspaces=())

        def responses():
            target = "/pools/cleaner/Dust?broadcast=true"
            result = self.node.request("POST", target, {"shelf": "a"}, TRACED).json()
            found = [one["response"] for one in result.get("nodes", []) if "response" in one]
            return len(found) == 3 and found
        self.assertEqual({TRACE in one for one in wait_until("all instances", responses)}, {True})

    def test_a_stopped_order_is_traced_to_its_data_corrected_and_retried(self):
        self.open(program=BUILD / "tests/scenarios/actor_node/fragile_checkout",
                  keyspaces=("checkouts", "amounts"))
        version = self.cli("entity", "set", "stock", "lamp", "amount", "--if-version=none",
                           "--", "-3").strip()
        checkout = "/keyspaces/checkouts/workflows/checkout"
        self.node.ok("POST", checkout, {"order": "o1", "customer": "ada", "item": "lamp", "price": 0}, TRACED)
        wait_until("the stop", lambda: "o1" in self.cli("workflow", "list", "checkout", "--status=stopped"))
        run = self.call("GET", checkout + "/run?key=o1&details=true")
        self.assertEqual(run["steps"][-1]["messages"], [{"item": 0, "body": {"name": "lamp", "amount": -1}}])
        spans = self.node.ok("GET", "/trace/" + urllib.parse.quote(run["trace"])).json()["spans"]
        self.assertEqual([span["name"] for span in spans if "error" in span], ["stock store::Add"])
        wait_until("the line", lambda: self.log_lines(f'stock "lamp" trace={TRACE}: the stored amount is -3'))
        wait_until("the warning", lambda: self.log_lines("a negative amount"))
        shown = json.dumps(self.node.ok("GET", "/console/state").json()["log"])
        self.assertIn("from a handler", shown)
        self.assertNotRegex(shown, "lamp|negative|stored amount")
        self.cli("keyspace", "backup", "checkouts", "saved")
        self.cli("keyspace", "restore", "copy", "saved")
        wait_until("doctor", lambda: b"retry checkout --keyspace=copy" in self.cluster.cli("doctor").stdout)
        self.cli("entity", "set", "stock", "lamp", "amount", "3", "--if-version=" + version)
        self.cli("workflow", "retry", "checkout", "o1")
        wait_until("the order", lambda: "unpaid" in self.cli("workflow", "show", "checkout", "o1"))
        self.assertRegex((self.node.directory / "audit.log").read_text(), '/retry.*"key":"checkout/o1"')

    def test_the_cli_starts_a_trace_or_continues_that_of_its_caller(self):
        self.open()
        call = ["--trace", "actor", "call", "shelves", "Dust", '{"shelf":"a"}']
        started = re.search("trace ([0-9a-f]{32})", self.cli(*call))[1]
        self.assertIn("trace " + TRACE, self.cli(*call, TRACEPARENT=TRACED["traceparent"]))
        for trace in started, TRACE:
            wait_until("the span",
                       lambda: b"shelves Dust" in self.node.request("GET", "/trace/" + trace).body)


class PythonClient(InspectionCase):
    def connect(self):
        self.open()
        return self.enterContext(quorate.Cluster(self.node.address, patience=TIMEOUT_SECONDS,
                                                 identity=str(self.cluster.path / "certs/admin")))

    def scripted(self, *bodies):
        actors = {"actors": [{"name": "a", "messages": []}]}
        responses = [(200, json.dumps(body)) for body in (actors, *bodies)]
        self.server = self.enterContext(ScriptedServer(*responses))
        return self.enterContext(quorate.Cluster(self.server.address, identity=None))

    def test_entities_are_listed_shown_and_corrected(self):
        shelves = self.connect().actor("shelves")
        for key in "a&1", "a é", "b":
            self.shelve(key)
        self.assertEqual(list(shelves.entities("a")), ["a é", "a&1"])
        entity = shelves.entity("a&1")
        self.assertEqual((entity["key"], entity["timers"][0]["timer"]), ("a&1", "dust"))
        rows = {row["name"]: row for row in entity["rows"]}
        version = shelves.correct("a&1", rows["fees"] | {"value": {"amount": 7}})
        with self.assertRaises(quorate.Refused) as stale:
            shelves.correct("a&1", rows["fees"] | {"erase": True})
        self.assertEqual(stale.exception.status, 412)
        for name in "books", "undeclared":
            self.assertEqual(shelves.correct("a&1", rows[name] | {"erase": True}), "none")
        [fees] = shelves.entity("a&1")["rows"]
        self.assertEqual((fees["version"], fees["value"]["amount"]), (version, 7))

        shelves.correct(b"\xff", {"name": "dusted", "version": "none", "value": 1})
        self.assertEqual(list(shelves.entities())[-1], b"\xff")
        self.assertEqual(shelves.entity(b"\xff")["key"], b"\xff")
        with self.assertRaises(quorate.Refused) as missing:
            shelves.entity("nobody")
        self.assertEqual(missing.exception.status, 404)

    def test_all_pages_are_read(self):
        actor = self.scripted({"entities": [{"key": "k1"}], "next": "01"},
                              {"entities": [{"key": "k2"}], "next": None},
                              {"key": "k1", "rows": [1], "timers": [3], "next": "02"},
                              {"key": "k1", "rows": [2], "timers": [], "next": None}).actor("a")
        self.assertEqual(list(actor.entities("k")), ["k1", "k2"])
        self.assertEqual(actor.entity("k1"), {"key": "k1", "rows": [1, 2], "timers": [3]})
        starts = [urllib.parse.parse_qs(path).get("from") for path, _, _ in self.server.requests[1:]]
        self.assertEqual(starts, [None, ["01"], None, ["02"]])

    def test_a_call_has_the_header_only_if_it_is_given_a_traceparent(self):
        client = self.scripted({"started": True, "actors": [], "status": "success"})
        for options in TRACED, {"traceparent": ""}, {}:
            client.actor("a").call("M", **options)
            client.workflow("a").start({}, **options)
            client.workflow("a").signal("M", {}, **options)
            client.pool("a").call("M", **options)
        sent = [headers["traceparent"] for path, headers, _ in self.server.requests if path != "/actors"]
        self.assertEqual(sent, [TRACED["traceparent"]] * 4 + [None] * 8)

    def test_a_trace_continues_from_a_start_through_its_event_to_a_pool(self):
        client = self.connect()
        delivery = client.workflow("delivery")
        delivery.start({"shelf": "traced"}, **TRACED)
        delivery.start({"shelf": "plain"})
        traced, plain = (next(client.actor("delivery").events(key, 0, timeout=TIMEOUT_SECONDS))
                         for key in ("traced", "plain"))
        self.assertEqual(plain.traceparent, "")
        cleaner = client.pool("cleaner")
        self.assertIn(TRACE, cleaner.call("Dust", {"shelf": "a"}, traceparent=traced.traceparent))
