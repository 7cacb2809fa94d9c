# SPDX-License-Identifier: BSD-3-Clause
"""Requests from the web pages that cluster.allowed-origins lists, and from others."""
import base64
import contextlib
import socket
import unittest
from http.client import HTTPMessage

from cluster import TIMEOUT_SECONDS, Cluster, Node, preloading, wait_until

APP = "https://app.example.com"
ALLOW_APP = f'allowed-origins = ["{APP}"]'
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


class PlainHttpTest(unittest.TestCase):
    """Browsers send no Sec-Fetch-Site to a remote port without TLS."""
    HOSTS = '\nallowed-hosts = ["db", "inner", "null", "*.example.test"]'

    def setUp(self):
        self.cluster = self.enterContext(Cluster(1, settings=ALLOW_APP + self.HOSTS, tls=False, etcd=True))
        [self.node] = self.cluster.start()

    def test_a_foreign_host_name_is_refused(self):
        for host, status in (("evil.example.com", 421), ("db.evil.example.com:80", 421), ("[::1]", 200),
                             ("a.example.test", 200), ("LOCALHOST.:1", 200), ("10.0.0.1:8101", 200)):
            for path, body, etcd in ("/txn", "{}", False), ("/v3/kv/range", {"key": "YQ=="}, True):
                with self.subTest(host=host, path=path):
                    response = self.node.request("POST", path, body, {"Host": host}, etcd=etcd)
                    self.assertEqual(response.status, status, response.body)

    def test_only_the_own_host_and_allowed_origins_write(self):
        rows = [("db:8101", None, {}, 200), ("db:8101", APP, {}, 200), ("db:8101", "http://db:8101", {}, 200),
                ("DB:80", "http://db", {}, 200), ("db:443", "https://db", {}, 200),
                ("db", "https://db", {}, 200), ("[fd00::A]:8101", "http://[fd00::a]:8101", {}, 200),
                ("[fd00::80]:80", "http://[fd00::80]", {}, 200),
                ("inner", "http://db", {"X-Forwarded-Host": "db, second"}, 200),
                ("inner", "https://db", {"Sec-Fetch-Site": "same-origin"}, 200),
                ("db:8101", "http://other", {}, 403), ("db:8101", "null", {}, 403), ("null", "null", {}, 403),
                ("db:8101", "http://db", {}, 403), ("db", "http://db:8101", {}, 403),
                ("db", "http://other.db", {}, 403), ("db", "http://db.other", {}, 403),
                ("db:443", "http://db", {}, 403), ("[fd00::1]", "http://[fd00::2]", {}, 403),
                ("inner", "http://other", {"X-Forwarded-Host": "db"}, 403)]
        writes = [("/txn", {"success": [{"put": {"key": "a", "value": "1"}}]}, False),
                  ("/v3/kv/put", {"key": "YQ==", "value": "MQ=="}, True)]
        for host, origin, more, status in rows:
            headers = {"Host": host, "Content-Type": "text/plain"} | more
            headers |= {"Origin": origin} if origin else {}
            for path, body, etcd in writes:
                with self.subTest(headers=headers, path=path):
                    self.assertEqual(self.node.request("POST", path, body, headers, etcd=etcd).status, status)
        accepted = sum(status == 200 for *_, status in rows)
        self.assertEqual(self.node.ok("GET", "/kv").json()["revision"], 1 + accepted * len(writes))

    def test_the_console_writes_behind_a_proxy_that_rewrites_the_host(self):
        self.assertIn(b'"X-Quorate-Endpoint": "built-in"', self.node.ok("GET", "/console/node.js").body)
        self.node.ok("PUT", "/kv/a", "1", {"Origin": "http://proxy", "X-Quorate-Endpoint": "built-in"})
        preflight = {"Origin": "http://other", "Access-Control-Request-Method": "POST",
                     "Access-Control-Request-Headers": "x-quorate-endpoint, x-forwarded-host"}
        for path, etcd in ("/txn", False), ("/v3/kv/put", True):
            response = self.node.request("OPTIONS", path, None, preflight, etcd=etcd)
            self.assertNotIn("Access-Control-Allow-Origin", response.headers)

    def test_a_foreign_page_opens_no_websocket(self):
        upgrade = {"Host": "db:80", "Upgrade": "websocket", "Connection": "Upgrade",
                   "Sec-WebSocket-Version": "13", "Sec-WebSocket-Key": base64.b64encode(bytes(16)).decode()}
        # A build without wslay answers 501.
        for origin, statuses in ("http://db", (101, 501)), ("http://other", (405,)), ("null", (405,)):
            response = self.node.request("GET", "/v3/kv/put", None, upgrade | {"Origin": origin}, etcd=True)
            self.assertIn(response.status, statuses)

    def test_the_peer_port_closes_a_browsers_connection(self):
        with socket.create_connection(("127.0.0.1", self.node.peer_port), TIMEOUT_SECONDS) as connection:
            connection.sendall(b"POST / HTTP/1.1\r\nHost: db\r\nOrigin: http://other\r\n\r\n")
            with contextlib.suppress(ConnectionResetError):
                while connection.recv(4096):
                    pass
        wait_until("the warning", lambda: "is not a peer handshake" in self.node.log())


class NotRunningTest(unittest.TestCase):
    def check_errors(self, node):
        for method, status in ("OPTIONS", 200), ("PUT", 503):
            response = node.request_once(method, "/kv/a", None, {"Origin": APP})
            self.assertEqual(response.status, status)
            self.assertEqual(response.headers["Access-Control-Allow-Origin"], APP)
        self.assertEqual(node.request_once("PUT", "/kv/a", None, {"Origin": "http://other"}).status, 403)

    def test_a_page_reads_the_errors_of_a_node_that_waits_to_join(self):
        with Cluster(1, settings=ALLOW_APP, tls=False) as cluster:
            node = cluster.nodes[0].start(f"--join=127.0.0.1:{cluster.reserve_port()}")
            wait_until("the waiting node", lambda: node.request("GET", "/cluster").status == 200)
            self.check_errors(node)

    def test_a_page_reads_the_errors_of_a_node_that_starts(self):
        with Cluster(1, settings=ALLOW_APP, tls=False) as cluster:
            control = cluster.path / "hung"
            control.write_text("n1/state")
            node = cluster.nodes[0].start(**preloading("hung_writes", QUORATE_HUNG_WRITES=str(control)))
            wait_until("the starting node", lambda: node.request_once("GET", "/livez").status == 200)
            self.check_errors(node)
            control.unlink()
