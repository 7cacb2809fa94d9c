# SPDX-License-Identifier: BSD-3-Clause
"""Requests from the web pages that cluster.allowed-origins lists, and from others."""
import base64
import contextlib
import unittest
from http.client import HTTPMessage

from cluster import Cluster, Node

APP = "https://app.example.com"
FROM_APP = {"Origin": APP, "Sec-Fetch-Site": "cross-site"}


class AllowedOriginsTest(unittest.TestCase):
    node: Node
    bearer: dict[str, str]

    @classmethod
    def setUpClass(cls) -> None:
        settings = 'allowed-origins = ["https://App.example.com:443/"]'
        [cls.node] = cls.enterClassContext(Cluster(1, settings=settings)).start()
        cls.node.ok("PUT", "/access/users/ada", {"roles": ["writer"], "password": "correct horse"})
        login = cls.node.ok("POST", "/access/login", {"user": "ada", "password": "correct horse"}, FROM_APP,
                            identity=None)
        cls.bearer = {"Authorization": "Bearer " + login.json()["token"]}

    def assert_shared(self, headers: HTTPMessage, origin: str | None = APP) -> None:
        self.assertEqual(headers["Access-Control-Allow-Origin"], origin)
        self.assertEqual(headers["Vary"], "Origin")
        self.assertNotIn("Access-Control-Allow-Credentials", headers)

    def test_a_preflight_needs_no_credentials(self) -> None:
        asked = FROM_APP | {"Access-Control-Request-Method": "PUT"}
        for path in "/kv/a", "/missing":
            response = self.node.ok("OPTIONS", path, None, asked, identity=None)
            self.assert_shared(response.headers)
            self.assertIn("Authorization", response.headers["Access-Control-Allow-Headers"])
            self.assertIn("PUT", response.headers["Access-Control-Allow-Methods"])

    def test_only_a_bearer_token_authenticates(self) -> None:
        basic = {"Authorization": "Basic " + base64.b64encode(b"ada:correct horse").decode()}
        cookie = {"Cookie": "token=" + self.bearer["Authorization"].split()[1]}
        for identity, headers in ("admin", {}), (None, basic), (None, cookie):
            for method, body in ("GET", None), ("PUT", "1"), ("PUT", "1" * 20_000):
                response = self.node.request(method, "/kv/denied", body, FROM_APP | headers, identity)
                self.assertEqual(response.status, 401)
                self.assert_shared(response.headers)
                self.assertEqual(response.headers.get_all("WWW-Authenticate"), ['Bearer realm="quorate"'])
        self.assertEqual(self.node.request("GET", "/kv/denied").status, 404)
        me = self.node.ok("GET", "/access/me", None, FROM_APP | self.bearer, identity="admin")
        self.assertEqual(me.json()["principal"], "user/ada")

    def test_writes_errors_and_streams_can_be_read_by_the_page(self) -> None:
        headers = FROM_APP | self.bearer
        for method, path, more, status in (("PUT", "/kv/a", {}, 200), ("GET", "/missing", {}, 404),
                                           ("GET", "/access/changes", {}, 403),
                                           ("PUT", "/kv/a", {"Content-Range": "bytes 0-0/2"}, 400)):
            response = self.node.request(method, path, "1" if method == "PUT" else None, headers | more,
                                         identity=None)
            self.assertEqual(response.status, status)
            self.assert_shared(response.headers)
        with contextlib.closing(self.node.connect(None)) as connection:
            connection.request("GET", "/watch?prefix=a", headers=headers)
            stream = connection.getresponse()
            self.assertIn("text/event-stream", stream.headers["Content-Type"])
            self.assert_shared(stream.headers)

    def test_other_origins_and_the_console_are_treated_as_without_the_list(self) -> None:
        for origin in "null", APP + ":8443", APP + ".example", APP.replace("https", "http"):
            headers = FROM_APP | self.bearer | {"Origin": origin}
            preflight = self.node.request("OPTIONS", "/kv/a", None, headers, identity=None)
            self.assert_shared(preflight.headers, None)
            response = self.node.request("PUT", "/kv/a", "1", headers, identity=None)
            self.assertEqual(response.status, 403)
            self.assert_shared(response.headers, None)
        own_page = {"Origin": APP, "Sec-Fetch-Site": "same-origin"}
        self.assert_shared(self.node.ok("PUT", "/kv/a", "1", own_page, identity="admin").headers, None)
