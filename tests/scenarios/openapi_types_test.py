# SPDX-License-Identifier: BSD-3-Clause
"""Compares the schemas of a program's types with what its node accepts and prints.

The program is actor_node/kinds.cpp.
"""
import contextlib
import json
import re
import unittest
from typing import Any

from cluster import BUILD, Cluster, wait_until
from openapi_contract import DOCUMENT, check_schemas, jsonschema, parse_document, read_checked, validate

PROGRAM = BUILD / "tests/scenarios/actor_node/kinds_node"
MIRROR = "/actors/mirror/"
EVERYTHING = MIRROR + "kinds::Everything"
RECORD = MIRROR + "kinds.Record"
ODD = MIRROR + "%3cb%3e%7bname%7d%3f%23%25%20%22%2a%5c"
SALE = "/keyspaces/sales/workflows/sale"

# For each field, values that the node and the schema both accept, and values that both refuse.
STRUCT_VALUES: dict[str, tuple[list[Any], list[Any]]] = {
    "flag": ([False], [0, "true", None]),
    "tiny": ([-128, 127], [-129, 128, 1.5]),
    "count": ([2**32 - 1], [-1, 2**32]),
    "large": ([-2**63, 2**63 - 1, "-9223372036854775808"], [2**63, "1x", None]),
    "larger": ([2**64 - 1, "18446744073709551615"], [-1, "-1", 2**64]),
    "ratio": ([0.25, 1], [1e39, "NaN", None]),
    "real": ([1e300], ["many", "Infinity", "-Infinity", None]),
    "text": (["zoë", {"base64": "/wA="}], [1, {}, {"base64": "", "more": 1}]),
    "wide": ([[8364]], ["€", [65536]]),
    "paint": ([0, "green"], ["blue", 2, 256]),
    "delay": ([3], ["3s"]),
    "numbers": ([[], [5]], [5, ["five"]]),
    "marks": ([[True, False]], [[1]]),
    "digest": ([[255] * 40], [[0] * 39, [256] * 40]),
    "pair": ([[1, "a"]], [[1], ["a", 1], [1, "a", 2]]),
    "by_name": ([[["a", {}]], {"a": {"amount": 1}}], [[["a", 1]], {"a": {"amont": 1}}, [["a"]]]),
    "by_point": ([[[[1, 2], True]]], [{"1": True}, [[1, True]]]),
    "limit": ([0, None], [[1]]),
    "credit": ([{}, None], [1, {"amont": 1}]),
    "gaps": ([[{}, {"value": 1}, {"value": None}]], [[1], [None]]),
    "choice": ([1, "one"], [True, [], {"amont": 1}]),
    "code": ([{"code": "abc", "hidden": 1}], [{}]),
    "check": ([{"count": 1, "a/b~": True}, {"count": 1, "priority": 2, "a/b~": False}],
              [{"count": 1}, {"a/b~": True}, {"count": 1, "a/b~": True, "more": 1}]),
    "tree": ([{"parts": [{"value": {"parts": [{"value": {"parts": [{"value": 1}]}}]}}]}],
             [{"parts": [{"value": {"parts": [{"value": True}]}}]}]),
    "root": ([{"folders": [{"links": [{"folders": [{"folders": [{"name": "deep"}]}]}]}]}],
             [{"folders": [{"links": [{"folders": [{"folders": [{"nam": "deep"}]}]}]}]}]),
    "boxes": ([{"items": [{"items": [{"items": [True]}]}]}],
              [{"items": [{"items": [{"items": [{}]}]}]}, {"items": [{"items": [True]}]}]),
    "record": ([{"large": "1"}], [{"lage": "1"}]),
}
PROTOBUF_VALUES: dict[str, tuple[list[Any], list[Any]]] = {
    "small": ([-2**31], [2**31, "one"]),
    "count": ([2**32 - 1], [-1]),
    "large": ([-2**63, "9223372036854775807"], ["one"]),
    "larger": ([2**64 - 1, "18446744073709551615"], [-1]),
    "ratio": ([0.5, "NaN"], [1e39]),
    "real": ([1e300, "-Infinity"], ["many"]),
    "flag": ([True], [1]),
    "first_name": (["zoë"], [1]),
    "data": (["/wA="], [1]),
    "state": (["DONE", 1, 7], ["OTHER"]),
    "limit": ([0], [{}]),
    "children": ([[{"children": [{"small": 1}]}]], [[{"children": [{"smal": 1}]}]]),
    "totals": ([{"a": "1", "b": 2}], [{"a": True}]),
    "mail": (["a"], [1]),
    "phone": ([0], ["one"]),
    "time": (["2020-01-02T03:04:05Z"], [1]),
    "delay": (["-1.500s"], ["1m"]),
    "wrapped": ([1, "1"], [True]),
    "extra": ([{"a": [1, None, {}]}], [1]),
}


class TypesTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(Cluster(1))
        [cls.node] = cls.cluster.start(program=PROGRAM)
        for keyspace in "sales", "other":
            cls.node.ok("PUT", "/keyspaces/" + keyspace, {"shards": 1, "replicas": 1, "machine": "services"})
            cls.node.wait_until_stable(keyspace)
        wait_until("the actors", lambda: cls.node.request("POST", MIRROR + "Debit", {}).status == 200)
        cls.text = cls.node.ok("GET", "/openapi.json").body
        cls.document = parse_document(cls.text)
        cls.schemas = cls.document["components"]["schemas"]

    def allows(self, path: str, body: Any) -> bool:
        content = self.document["paths"][path]["post"]["requestBody"]["content"]
        try:
            validate(body, content["application/json"]["schema"], self.document)
        except jsonschema.ValidationError:
            return False
        return True

    def call(self, method: str, target: str, body: Any = None, status: int = 200) -> Any:
        """Returns the response, after validating it and the request against the path's own schemas."""
        path = target.partition("?")[0]
        if method == "POST":
            self.assertEqual(self.allows(path, body), status != 400, "the schema")
        with contextlib.closing(self.node.connect()) as connection:
            connection.request(method, target.replace("{keyspace}", "other"),
                               None if body is None else json.dumps(body))
            with connection.getresponse() as response:
                value = read_checked(self.document["paths"][path][method.lower()], response, self.document)
        self.assertEqual(response.status, status, value)
        return value

    def check_values(self, path: str, schema: str, values: dict[str, tuple[list[Any], list[Any]]]) -> None:
        fields = [name for name in self.schemas[schema]["properties"] if not name.startswith("@")]
        self.assertEqual(fields, list(values))
        self.call("POST", path, {"unknown": 1}, status=400)
        for field, (accepted, refused) in values.items():
            for status, value in [(200, one) for one in accepted] + [(400, one) for one in refused]:
                with self.subTest(field=field, value=value):
                    self.call("POST", path, {field: value}, status=status)

    def test_the_node_and_the_schema_accept_the_same_structs(self) -> None:
        self.check_values(EVERYTHING, "kinds.Everything-Input", STRUCT_VALUES)
        tagged = {"choice": {"amount": 1}, "@choice-type": "kinds::Debit"}
        self.assertLessEqual(tagged.items(), self.call("POST", EVERYTHING, tagged).items())
        self.call("POST", EVERYTHING, tagged | {"@choice-type": "kinds::Tree"}, status=400)

    def test_the_node_and_the_schema_accept_the_same_protobuf_messages(self) -> None:
        self.check_values(RECORD, "kinds.Record-Input", PROTOBUF_VALUES)
        self.call("POST", RECORD, {"mail": "a", "phone": 1}, status=400)

    def test_a_response_requires_exactly_the_fields_that_are_always_printed(self) -> None:
        for path, body, schema in ((EVERYTHING, {"limit": None}, "kinds.Everything-Output"),
                                   (RECORD, {}, "kinds.Record-Output")):
            self.assertCountEqual(self.schemas[schema]["required"], self.call("POST", path, body))

    def test_the_defaults_are_the_values_of_omitted_fields(self) -> None:
        def defaults(schema: str) -> dict[str, Any]:
            return {name: field["default"] for name, field in self.schemas[schema]["properties"].items()
                    if "default" in field}

        printed = self.call("POST", EVERYTHING, {})
        described = defaults("kinds.Everything-Input")
        self.assertEqual(set(printed) - set(described), {"@choice-type", "tree", "root", "boxes", "record"})
        self.assertEqual(described, {name: printed[name] for name in described})
        self.assertEqual((described["delay"], described["limit"], described["paint"]), (900, 10, "green"))
        self.assertEqual(defaults("kinds.Credit-Input"), {"amount": 7})
        self.assertEqual(defaults("kinds.Everything.root-Input"), {"name": "new", "folders": [], "links": []})

    def test_a_recursive_struct_without_a_name_refers_to_itself(self) -> None:
        name = "kinds.Everything.root-Output"
        for field in "folders", "links":
            self.assertEqual(self.schemas[name]["properties"][field]["items"],
                             {"$ref": "#/components/schemas/" + name})

    def test_each_message_that_clients_may_send_has_a_path_where_its_actor_runs(self) -> None:
        mirror = [EVERYTHING, RECORD, ODD]
        mirror += [MIRROR + name for name in ("kinds::Credit", "kinds::Debit", "events")]
        self.assertCountEqual(set(self.document["paths"]) - set(DOCUMENT["paths"]), [
            *mirror, *("/keyspaces/{keyspace}" + path for path in mirror), "/pools/converter/kinds::Credit",
            SALE, SALE + "/signals/kinds::Offer", SALE + "/run", SALE + "/result",
            "/keyspaces/sales/actors/sale/events"])
        self.assertEqual(self.call("POST", ODD, {}), "odd")
        self.assertEqual(self.call("POST", "/keyspaces/{keyspace}" + MIRROR + "kinds::Credit?shard=0", {}),
                         [{"amount": 7}])
        self.assertEqual(self.call("POST", "/pools/converter/kinds::Credit", {}), {"amount": -7})

    def test_a_program_changes_no_built_in_part_and_keeps_the_document_valid(self) -> None:
        for path, operations in DOCUMENT["paths"].items():
            self.assertEqual(self.document["paths"][path], operations)
        for name, schema in DOCUMENT["components"]["schemas"].items():
            self.assertEqual(self.schemas[name], schema)
        check_schemas(self.document)
        names = []
        for path, operations in self.document["paths"].items():
            for operation in operations.values():
                names.append(operation["operationId"])
                self.assertEqual([one["name"] for one in operation["parameters"] if one["in"] == "path"],
                                 re.findall("{(.*?)}", path))
        self.assertCountEqual(names, set(names))
        self.assertEqual(self.node.ok("GET", "/openapi.json").body, self.text)

    def test_a_workflow_has_the_types_of_its_input_signals_responses_and_result(self) -> None:
        offer = SALE + "/signals/kinds::Offer"
        self.call("POST", SALE, {"idd": "a"}, status=400)
        self.call("POST", SALE, {"id": "a"})
        self.call("GET", SALE + "/result?key=a&timeout_ms=300", status=202)
        self.call("POST", offer, {"id": "a", "prise": 3}, status=400)
        both = {"input": {"id": "b"}, "signal": {"id": "b", "price": 3}}
        for key, query, body in ("a", "", {"id": "a", "price": 3}), ("b", "?start=true", both):
            self.assertEqual(self.call("POST", offer + query, body)["response"], {"amount": 3})
            self.assertEqual(self.call("GET", f"{SALE}/result?key={key}")["result"], {"amount": 3})
            self.assertEqual(self.call("GET", f"{SALE}/run?key={key}")["input"], {"id": key})
        self.call("GET", "/keyspaces/sales/actors/sale/events?key=a&from=0")
        for path, method, field, schema in ((offer, "post", "response", "kinds.Credit"),
                                            (SALE + "/result", "get", "result", "kinds.Debit"),
                                            (SALE + "/run", "get", "input", "Run")):
            content = self.document["paths"][path][method]["responses"]["200"]["content"]
            self.assertEqual(content["application/json"]["schema"]["properties"][field],
                             {"$ref": f"#/components/schemas/{schema}-Output"})

    def test_the_type_of_an_event_decides_the_schema_of_its_body(self) -> None:
        event = self.call("GET", MIRROR + "events?from=0")
        self.assertEqual((event["type"], event["body"]), ("kinds::Debit", {"amount": 0}))
        for wrong in {"body": {"amount": "0"}}, {"type": "kinds::Credit"}:
            with self.assertRaises(jsonschema.ValidationError):
                validate(event | wrong, {"$ref": "#/components/schemas/quorate.Event-Output"}, self.document)

    def test_the_lists_of_actors_and_pools_name_a_response_that_is_a_struct(self) -> None:
        messages = {one["name"]: (one["response"], one.get("response_type"))
                    for one in self.call("GET", "/actors")["actors"][0]["messages"]}
        self.assertEqual(messages["kinds::Everything"], ("struct", "kinds::Everything"))
        self.assertEqual(messages["kinds::Credit"], ("struct", "list<kinds::Credit>"))
        self.assertEqual(messages["kinds.Record"], ("kinds.Record", None))
        [message] = self.call("GET", "/pools")["pools"][0]["messages"]
        self.assertEqual((message["response"], message["response_type"]), ("struct", "kinds::Debit"))

    def test_only_the_users_who_may_list_the_actors_see_the_types(self) -> None:
        tokens = {}
        for user in "plain", "disabled":
            self.node.ok("PUT", f"/access/users/{user}?wait=true", {"roles": []})
            tokens[user] = self.node.ok("POST", "/access/tokens?wait=true", {"user": user}).json()["token"]
        self.node.ok("PUT", "/access/users/disabled?wait=true", {"roles": [], "disabled": True})
        for token, is_allowed in (tokens["plain"], True), (tokens["disabled"], False), (None, False):
            headers = {"Authorization": "Bearer " + token} if token else {}
            for path in "/actors", "/openapi.json":
                response = self.node.request("GET", path, headers=headers, identity=None)
                self.assertEqual((response.status == 200, b"kinds::" in response.body), (is_allowed,) * 2)
