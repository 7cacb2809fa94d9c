# SPDX-License-Identifier: BSD-3-Clause
"""What the console relies on when it changes users and data. tests/console checks it in a browser."""
import contextlib
import unittest

from access_test import PASSWORD, basic, bearer
from cluster import BUILD, Cluster, wait_until
from inspection_test import SHELVES, InspectionCase
from openapi_contract import jsonschema, parse_document, validate
from workflows_test import TRIP, WorkflowCase


class UsersTest(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(Cluster(1, tls=False))
        [self.node] = self.cluster.start()
        self.root = basic("root")
        self.node.ok("PUT", "/access/users/root", {"roles": ["admin"], "password": PASSWORD})

    def enforce(self) -> None:
        self.node.ok("PUT", "/access/mode", {"mode": "users"})

    def test_adding_replaces_nobody_and_can_be_repeated(self) -> None:
        for path, body in (("/access/users/bob", {"password": PASSWORD}),
                           ("/access/roles/shop", {"grants": [{"verbs": ["read"]}]})):
            for key, status in ("a", 200), ("a", 200), ("b", 412):
                headers = {"If-None-Match": "*", "Idempotency-Key": path + key}
                self.assertEqual(self.node.request("PUT", path, body, headers).status, status)
        for command in ("user", "add", "bob"), ("role", "add", "shop", "--verbs=write"):
            self.assertIn(b"already", self.cluster.cli(*command).stderr)

    def test_a_new_name_has_no_surrounding_space(self) -> None:
        for path in "users/carol%20", "users/%20carol", "roles/shop%20":
            response = self.node.request("PUT", "/access/" + path, {})
            self.assertEqual(response.status, 400, path)
            self.assertIn("space", response.json()["message"])
        self.node.ok("PUT", "/access/users/carol%20ann", {})

    def test_the_last_administrator_who_can_log_in_stays_and_a_lost_password_can_be_replaced(self) -> None:
        self.enforce()
        for method, body in (("PUT", {"roles": ["observer"]}), ("PATCH", {"disabled": True}),
                             ("PATCH", {"password": None}), ("DELETE", None)):
            response = self.node.request(method, "/access/users/root", body, self.root)
            self.assertEqual((response.status, response.json()["error"]), (409, "last_admin"), body)
        self.cluster.spawn("token", BUILD / "runtime/node_runtime", "--recover-access",
                           f"--data-dir={self.node.directory}").wait()
        changed = self.cluster.cli("--token-file=token.log", "user", "passwd", "admin", "--password-file=-",
                                   stdin=b"another password")
        self.assertEqual(changed.returncode, 0, changed)
        self.node.ok("GET", "/access/changes", None, basic("admin", "another password"))

    def test_users_learn_what_they_may_do(self) -> None:
        self.assertEqual(self.node.ok("GET", "/access/me").json()["may"],
                         {"admin": True, "observe": True, "backup": True})
        self.node.ok("PUT", "/access/roles/shop", {"grants": [{"verbs": ["write"], "prefix": "shop/"}]})
        self.node.ok("PUT", "/access/users/ann",
                     {"roles": ["shop", "reader", "backup"], "password": PASSWORD})
        self.enforce()
        me = self.node.ok("GET", "/access/me", None, basic("ann")).json()
        self.assertEqual(me["may"], {"admin": False, "observe": True, "backup": True})
        self.assertEqual(me["grants"], [{"verbs": ["write"], "from": "shop/", "to": "shop0"},
                                        {"verbs": ["read"]}, {"verbs": ["read"], "keyspace": "*"},
                                        {"verbs": ["backup"]}])

    def test_revoking_a_token_ends_its_idle_stream(self) -> None:
        self.enforce()
        token = self.node.ok("POST", "/access/tokens", {"user": "root"}, self.root).json()
        with contextlib.closing(self.node.connect()) as connection:
            connection.request("GET", "/watch?prefix=a", headers=bearer(token["token"]))
            stream = connection.getresponse()
            self.node.ok("DELETE", f"/access/tokens/{token['number']}", None, self.root)
            self.assertIn(b"forbidden", stream.read())
        self.assertEqual(self.node.request("GET", "/access/me", None, bearer(token["token"])).status, 401)


class LogoutTest(unittest.TestCase):
    def test_without_a_majority_it_fails_and_the_token_stays_valid(self) -> None:
        node, other = self.enterContext(Cluster(2, product_timeouts=True)).start()
        node.ok("PUT", "/access/users/ann?wait=true&timeout_ms=60000", {"password": PASSWORD})
        login = node.ok("POST", "/access/login?wait=true&timeout_ms=60000",
                        {"user": "ann", "password": PASSWORD}, identity=None).json()
        other.kill()
        wait_until("the loss", lambda: node.request("PUT", "/kv/probe?timeout_ms=200", "").status == 503)
        token = bearer(login["token"])
        response = node.request("DELETE", f"/access/tokens/{login['number']}", None, token, identity=None)
        self.assertEqual((response.status, response.json()["error"]), (503, "no_quorum"))
        node.ok("GET", "/access/me", None, token, identity=None)


class RunsTest(WorkflowCase):
    def test_a_repeated_start_or_control_returns_its_first_response(self) -> None:
        self.open()
        responses = []
        for path, body in ("", {"trip": "t"}), ("/terminate?key=t", None):
            headers = {"Idempotency-Key": "once" + path}
            first, second = (self.node.ok("POST", TRIP + path, body, headers).json() for _ in range(2))
            self.assertEqual(first, second)
            responses.append(second)
        self.assertEqual(responses[0], {"key": "t", "started": True})
        erase = ("POST", TRIP + "/erase?key=t", None, {"Idempotency-Key": "erase"})
        self.assertEqual([self.node.request(*erase).status for _ in range(2)], [200, 410])

    def test_a_split_leaves_events(self) -> None:
        self.open()

        def state(field: str) -> list[dict[str, str]]:
            return self.node.ok("GET", "/console/state").json()[field]

        samples = len(state("samples"))
        wait_until("a sample with the keyspace", lambda: len(state("samples")) > samples)
        self.cli("keyspace", "split", "trips", "--shards=4")
        [split] = wait_until("an event", lambda: [one for one in state("events") if one["what"] == "split"])
        self.assertEqual(split["text"], "the keyspace trips was split from 2 into 4 shards")
        self.assertIn("POST /keyspaces/trips/split", str(state("events")))


class DataTest(InspectionCase):
    def test_a_listing_leaves_out_long_values_and_still_fills_its_page(self) -> None:
        self.open()
        for scope in "", "/keyspaces/shelves":
            values = {"a": "x" * 200, "b": "", "c": "x" * 201} | {f"d{n}": "x" * 900_000 for n in range(4)}
            for key, value in values.items():
                self.node.ok("PUT", f"{scope}/kv/{key}", value)
            entries = self.call("GET", scope + "/kv?value_bytes_max=200")["entries"]
            self.assertEqual([(entry.get("value"), entry.get("size")) for entry in entries],
                             [(value, None) if len(value) <= 200 else (None, len(value))
                              for value in values.values()])

    def test_the_schema_of_an_entity_describes_the_rows_that_can_be_added(self) -> None:
        self.open()
        document = parse_document(self.node.ok("GET", "/openapi.json").body)
        body = document["paths"][SHELVES + "/entity"]["put"]["requestBody"]
        schema = body["content"]["application/json"]["schema"]
        book = {"name": "books", "entry": ["Emma", -2], "value": {"shelf": "a", "title": "Emma", "place": -2}}
        new = {"version": "none"}
        for row in book, {"name": "dusted", "value": 3}, {"name": "fees", "value": {}}:
            validate(row | new, schema, document)
            self.node.ok("PUT", SHELVES + "/entity?key=a", row | new)
        for row in (book | {"entry": ["Emma", 40_000]}, {"name": "dusted", "value": [3]},
                    {"name": "other", "value": 3}):
            with self.assertRaises(jsonschema.ValidationError):
                validate(row | new, schema, document)
            self.assertEqual(self.node.request("PUT", SHELVES + "/entity?key=b", row | new).status, 400)
