# SPDX-License-Identifier: BSD-3-Clause
"""Access control over HTTP. tests/process/client_access_test.cpp covers the port of the C++ client."""
import base64
import contextlib
import json
import unittest

from cluster import Cluster, wait_until

PASSWORD = "correct horse"
SHOP = {"grants": [{"verbs": ["read", "write"], "prefix": "shop/"}]}
DATA = "/keyspaces/data"
ROLES = {
    "shop": SHOP,
    "hr": {"grants": [{"verbs": ["read", "write"], "prefix": "hr/"}]},
    "tenant": {"grants": [{"verbs": ["read", "write"], "keyspace": "data", "prefix": "shop/"}]},
    "operate": {"grants": [{"verbs": ["admin"]}]},
}
# The requests of the table use keys under shop/.
USERS = {"idle": [], "observer": ["observer"], "reader": ["reader"], "writer": ["writer"], "shop": ["shop"],
         "hr": ["hr"], "tenant": ["tenant"], "operator": ["operate"], "archiver": ["backup"]}

UNAUTHENTICATED = {"anonymous", "invalid token"}
ADMINS = {"admin", "operator"}
ACCOUNTS = {"admin", *USERS}
KNOWN = ACCOUNTS | {"node"}
ANYBODY = KNOWN | UNAUTHENTICATED | {"unknown", "disabled"}
OBSERVERS = {"admin", "observer", "archiver", "node"}
BACKUP = ADMINS | {"archiver"}
WRITE_ALL = {"admin", "writer"}
READ_ALL = WRITE_ALL | {"reader"}
WRITE_SHOP = WRITE_ALL | {"shop"}
READ_SHOP = READ_ALL | {"shop"}
PUT_COMMAND = b"\x0a\x08\x0a\x06shop/a"  # as a query, these bytes read the key

# For each route: who may use it, then the target and body if they differ from the route and from none.
# Administrative requests are invalid on purpose: a 400 or 404 also shows that the caller was admitted.
EXPECTED = {
    "GET /livez": (ANYBODY,),
    "GET /readyz": (ANYBODY,),
    "GET /healthz": (ANYBODY,),
    "GET /": (ANYBODY,),
    "GET /console/": (ANYBODY,),
    "GET /console/{name}": (ANYBODY, "/console/node.js"),
    "POST /access/login": (ANYBODY, None, {"user": "visitor", "password": PASSWORD}),
    "GET /openapi.json": (KNOWN,),
    "GET /cluster/peers": (KNOWN,),
    "GET /access/me": (KNOWN,),
    "GET /access/mode": (KNOWN,),
    "GET /access": (ACCOUNTS,),
    "GET /access/users": (ACCOUNTS,),
    "GET /access/roles": (ACCOUNTS,),
    "GET /access/tokens": (ACCOUNTS,),
    "POST /access/tokens": (ADMINS, None, {"user": "visitor"}),
    "DELETE /access/tokens/{name}": (ADMINS, "/access/tokens/1"),
    "POST /access/tokens/{name}/rotate": (KNOWN, "/access/tokens/1/rotate"),
    "PUT /access/users/{name}": (ADMINS, "/access/users/visitor", {"roles": []}),
    "PATCH /access/users/{name}": (ADMINS, "/access/users/visitor", {"remove_roles": ["hr"]}),
    "PATCH /access/roles/{name}": (ADMINS, "/access/roles/shop", {"add_grants": SHOP["grants"]}),
    "DELETE /access/users/{name}": (ADMINS, "/access/users/missing"),
    "PUT /access/roles/{name}": (ADMINS, "/access/roles/shop", SHOP),
    "DELETE /access/roles/{name}": (ADMINS, "/access/roles/missing"),
    "PUT /access/mode": (ADMINS, None, {"mode": "users"}),
    "GET /access/changes": (ADMINS,),
    "GET /metrics": (OBSERVERS,),
    "GET /console/state": (OBSERVERS,),
    "GET /trace/{name}": (OBSERVERS, "/trace/" + "1" * 32),
    "GET /log_level": (OBSERVERS,),
    "GET /cluster": (OBSERVERS,),
    "GET /cluster/changes/{name}": (OBSERVERS, "/cluster/changes/1"),
    "PUT /log_level": (ADMINS,),
    "PUT /balancer": (ADMINS,),
    "POST /cluster/nodes": (ADMINS | {"node"},),
    "GET /cluster/welcome": (ADMINS | {"node"},),
    "DELETE /cluster/nodes/{name}": (ADMINS, "/cluster/nodes/missing"),
    "POST /cluster/nodes/{name}/replace": (ADMINS, "/cluster/nodes/missing/replace"),
    "POST /cluster/nodes/{name}/cancel_removal": (ADMINS, "/cluster/nodes/missing/cancel_removal"),
    "PUT /cluster/members": (ADMINS,),
    "PUT /cluster/protocol": (ADMINS,),
    "PUT /cluster/level": (ADMINS,),
    "GET /snapshot": (BACKUP, "/snapshot?without_keyspaces=true"),
    "POST /cuts": (BACKUP, "/cuts?keyspace=missing"),
    "POST /cuts/{name}/read": (BACKUP, "/cuts/0/read"),
    "POST /cuts/{name}/renew": (BACKUP, "/cuts/0/renew"),
    "DELETE /cuts/{name}": (BACKUP, "/cuts/0"),
    "GET /keyspaces": (OBSERVERS,),
    "GET /keyspaces/{keyspace}": (OBSERVERS, DATA),
    "PUT /keyspaces/{keyspace}": (ADMINS, DATA, {"shards": 0}),
    "DELETE /keyspaces/{keyspace}": (ADMINS, "/keyspaces/missing"),
    "POST /keyspaces/{keyspace}/split": (ADMINS, DATA + "/split", {"shards": 0}),
    "DELETE /keyspaces/{keyspace}/split": (ADMINS, DATA + "/split"),
    "GET /keyspaces/{keyspace}/snapshot": (BACKUP, DATA + "/snapshot?shard=0"),
    "PUT /keyspaces/{keyspace}/upload": (ADMINS, DATA + "/upload?upload=1", "x"),
    "POST /keyspaces/{keyspace}/restore": (ADMINS, DATA + "/restore?upload=2"),
    "POST /append_log": (WRITE_SHOP, None, {"key": "shop/a", "value": 1}),
    "GET /log": (READ_ALL,),
    "GET /log/watch": (READ_SHOP, "/log/watch?key=shop/a"),
    "POST /log/trim": (WRITE_ALL, None, {"before": 0}),
    "POST /command": (WRITE_SHOP, "/command?service=1", PUT_COMMAND),
    "POST /query": (READ_SHOP, "/query?service=1", PUT_COMMAND),
    "GET /actors": (KNOWN,),
    "POST /actors/{name}/{message}": (KNOWN, "/actors/missing/Add"),  # actors_test.py checks the grants
    "GET /actors/backlog": (ADMINS,),
    "GET /actors/{name}/events": (KNOWN, "/actors/missing/events"),
    "PUT /actors/{name}/lease": (KNOWN, "/actors/missing/lease"),  # actor_events_test.py checks the grants
    "DELETE /actors/{name}/lease": (KNOWN, "/actors/missing/lease"),
    "DELETE /actors/{name}/consumer": (KNOWN, "/actors/missing/consumer"),
    "GET /actors/retention": (ADMINS,),
    "PUT /actors/retention": (ADMINS,),
    "DELETE /actors/events": (ADMINS,),
    **{f"{method} /actors/{table}": (ADMINS,) for method in ("GET", "DELETE")
       for table in ("timers", "inbox", "outbox", "dead_letters", "consumers")},
    **{f"POST /actors/{action}": (ADMINS,)
       for action in ("retry", "skip", "pause", "resume", "reset_time", "connect", "move", "purge")},
    "POST /purge": (ADMINS,),
    "GET /actors/misplaced": (ADMINS,),
    "DELETE /actors/type": (ADMINS,),
    "GET /schema": (OBSERVERS,),
    "PUT /schema": (ADMINS,),
    # inspection_test.py checks the grants of a list.
    "GET /actors/{name}/entities": (KNOWN, "/actors/missing/entities"),
    **{f"{method} /actors/{{name}}/entity": (ADMINS, "/actors/missing/entity")
       for method in ("GET", "PUT", "DELETE")},
    "DELETE /actors/{name}/entities": (ADMINS, "/actors/missing/entities"),
    # workflows_test.py checks the grants.
    **{f"{method} /workflows/{{name}}{rest}": (KNOWN, "/workflows/missing" + rest.format(message="Pay"))
       for method, rest in [("GET", "/run"), ("GET", "/result"), ("GET", "/runs"), ("GET", "/count"),
                            ("POST", ""), ("POST", "/signals/{message}"), ("POST", "/cancel"),
                            ("GET", "/tasks"), ("POST", "/tasks"), ("POST", "/claim"), ("GET", "/wait"),
                            ("GET", "/queues"), ("GET", "/queue")]},
    "PATCH /workflows/{name}/queue": (ADMINS, "/workflows/missing/queue"),
    **{f"POST /workflows/{{name}}/{action}": (ADMINS, f"/workflows/missing/{action}")
       for action in ("retry", "terminate", "erase")},
    "DELETE /pools/{name}/fences": (ADMINS, "/pools/missing/fences"),
    "PUT /kv/{name}": (WRITE_SHOP, "/kv/shop%2Fa", "1"),
    "GET /kv/{name}": (READ_SHOP, "/kv/shop%2Fa"),
    "DELETE /kv/{name}": (WRITE_SHOP, "/kv/shop%2Fa"),
    "POST /kv/{name}/increment": (WRITE_SHOP, "/kv/shop%2Fcount/increment"),
    "GET /kv": (READ_SHOP, "/kv?prefix=shop/"),
    "POST /txn": (WRITE_SHOP, None, {"failure": [{"put": {"key": "shop/a", "value": "1"}}]}),
    "GET /watch": (READ_SHOP, "/watch?prefix=shop/"),
    "POST /compact": (WRITE_ALL, None, {"revision": 1}),
    "GET /history": (READ_SHOP | {"hr"} | OBSERVERS,),
    "PUT /history": (WRITE_ALL, None, {"revisions_max": 100_000}),
    "POST /leases": (ACCOUNTS, None, {"ttl_ms": 600_000}),
    "GET /leases": (READ_ALL,),
    "GET /leases/{name}": (ACCOUNTS, "/leases/1"),
    "PUT /leases/{name}": (ACCOUNTS, "/leases/1"),
    "DELETE /leases/{name}": (ACCOUNTS, "/leases/1"),
}


def in_keyspace(route, allowed, target=None, body=None):
    """In the keyspace, `tenant` has the rights that `shop` has outside; `shop` and `hr` have none."""
    method, path = route.split()
    target = target or path
    if path.startswith("/leases"):
        allowed, target = READ_SHOP if method == "GET" else WRITE_SHOP, target + "?key=shop/a"
    if allowed != KNOWN:
        allowed = allowed - {"shop", "hr"} | ({"tenant"} if "shop" in allowed else set())
    row = (allowed, DATA + target + ("&" if "?" in target else "?") + "shard=0", body)
    return f"{method} /keyspaces/{{keyspace}}{path}", row


DATA_ROUTES = ("/append_log", "/log", "/command", "/query", "/actors", "/kv", "/txn", "/watch", "/compact",
               "/history", "/leases", "/pools", "/workflows")
EXPECTED |= dict(in_keyspace(route, *row) for route, row in EXPECTED.items()
                 if "/" + route.split("/")[1] in DATA_ROUTES)
EXPECTED["GET /actors/status"] = (OBSERVERS,)
EXPECTED["GET /programs"] = (OBSERVERS,)
EXPECTED["GET /doctor"] = (OBSERVERS,)
EXPECTED |= {f"POST /programs/{action}": (ADMINS | {"node"},)
             for action in ("abort", "force", "resume", "winner")}
EXPECTED["GET /workflows"] = (KNOWN,)
EXPECTED["GET /pools"] = (OBSERVERS,)
EXPECTED["POST /pools/{name}/{message}"] = (KNOWN, "/pools/missing/Render")


def bearer(token):
    return {"Authorization": "Bearer " + token}


def basic(user, password=PASSWORD):
    return {"Authorization": "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()}


class AccessTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(1, settings="audit { writes = true }"))
        [cls.node] = cls.cluster.start()
        for name, role in ROLES.items():
            cls.node.ok("PUT", "/access/roles/" + name, role)
        cls.node.ok("PUT", "/access/users/visitor", {"password": PASSWORD})
        cls.node.ok("PUT", DATA + "?timeout_ms=60000", {"shards": 1, "replicas": 1, "machine": "services"})

    def add_user(self, name, roles, expires_in_s=3600, **settings):
        """Returns the headers with a token of the new user."""
        self.node.ok("PUT", "/access/users/" + name, {"roles": roles, **settings})
        created = self.node.ok("POST", "/access/tokens", {"user": name, "expires_in_s": expires_in_s})
        return bearer(created.json()["token"])

    def send(self, headers, method, path, body=None):
        return self.node.request(method, path, body, headers, identity=None)

    def audit(self):
        return [json.loads(line) for line in (self.node.directory / "audit.log").read_text().splitlines()]

    def test_every_route_admits_exactly_the_expected_users(self):
        paths = self.node.ok("GET", "/openapi.json").json()["paths"]
        routes = [f"{method.upper()} {path}" for path, methods in paths.items() for method in methods]
        self.assertGreater(len(routes), 50)
        self.assertEqual(set(routes) - set(EXPECTED), set(), "each route needs a row in EXPECTED")
        callers = {name: (None, self.add_user(name, roles)) for name, roles in USERS.items()}
        self.node.ok("PUT", "/access/users/disabled", {"roles": ["admin"], "disabled": True})
        for name in ("disabled", "unknown"):
            self.cluster.run_cert("user", "demo", name)
            callers[name] = (name, {})
        callers |= {"admin": ("admin", {}), "node": ("n1", {}), "anonymous": (None, {}),
                    "invalid token": (None, bearer("qt_1_x"))}
        self.assertEqual(set(callers), ANYBODY)
        for name, (identity, headers) in callers.items():
            with contextlib.closing(self.node.connect(identity)) as connection:
                for route in routes:
                    with self.subTest(caller=name, route=route):
                        self.check_route(connection, headers, name, route)

    def check_route(self, connection, headers, caller, route):
        method, path = route.split()
        allowed, target, body = (*EXPECTED[route], None, None)[:3]
        body = json.dumps(body) if isinstance(body, dict) else body
        connection.request(method, target or path, body, headers)
        response = connection.getresponse()
        if response.headers["Content-Type"] == "text/event-stream":
            response.close()
            connection.close()
        content = response.read()
        if caller in allowed:
            self.assertIn(response.status, (308,) if path == "/" else (200, 400, 404, 409, 410), content)
        else:
            self.assertEqual(response.status, 401 if caller in UNAUTHENTICATED else 403, content)
        if response.status == 401:
            schemes = [challenge.split()[0] for challenge in response.headers.get_all("WWW-Authenticate")]
            self.assertEqual(schemes, ["Basic", "Bearer"])
        self.assertEqual(response.headers.get_all("X-Content-Type-Options"), ["nosniff"])
        if path == "/":
            self.assertEqual((response.headers["Location"], content), ("console/", b""))
        elif response.headers["Content-Type"] != "application/json" and not path.startswith("/console/"):
            self.assertIn("sandbox", response.headers["Content-Security-Policy"])

    def test_a_stored_value_is_sandboxed_and_the_console_is_not(self):
        for kind in ("text/html", "image/svg+xml", "application/xhtml+xml", "application/json"):
            self.node.ok("PUT", "/kv/page", "<script>alert(1)</script>", {"Content-Type": kind})
            headers = self.node.ok("GET", "/kv/page").headers
            self.assertEqual(headers["Content-Type"], kind)
            self.assertEqual(headers.get_all("Content-Security-Policy"), ["sandbox; default-src 'none'"])
        [policy] = self.node.ok("GET", "/console/").headers.get_all("Content-Security-Policy")
        self.assertNotIn("sandbox", policy)

    def test_a_browser_script_is_not_offered_the_password_dialog(self):
        response = self.send({"Sec-Fetch-Site": "same-origin"}, "GET", "/cluster")
        self.assertEqual(response.headers.get_all("WWW-Authenticate"), ['Bearer realm="quorate"'])

    def test_admin_cannot_be_granted_for_a_part_of_the_data(self):
        for scope in ({"prefix": "a/"}, {"key": "a"}, {"from": "a"}, {"to": "a"}, {"service": "key_value"},
                      {"keyspace": "data"}, {"keyspace": "*"}):
            role = {"grants": [{"verbs": ["read", "admin"], **scope}]}
            self.assertEqual(self.node.request("PUT", "/access/roles/partial", role).status, 400, scope)
        self.assertEqual(self.node.ok("GET", "/access").json()["warnings"], [])

    def test_a_token_cannot_outlive_itself(self):
        token = self.add_user("brief", ["shop"], expires_in_s=600)
        self.assertEqual(self.send(token, "POST", "/access/tokens", {"expires_in_s": 601}).status, 403)
        self.assertEqual(self.send(token, "POST", "/access/tokens", {"expires_in_s": 60}).status, 200)
        self.assertLessEqual(self.send(token, "POST", "/access/tokens").json()["expires_in_s"], 600)
        admin = self.add_user("root", ["admin"], expires_in_s=600)
        self.assertEqual(self.send(admin, "POST", "/access/tokens", {"expires_in_s": 86400}).status, 200)

    def test_a_token_needs_the_old_password_to_set_a_new_one(self):
        token = self.add_user("carol", [], password=PASSWORD)
        path = "/access/users/carol"
        for body in ({"password": "another one"}, {"password": None},
                     {"password": "another one", "old_password": "a wrong one"}):
            self.assertEqual(self.send(token, "PUT", path, body).status, 403, body)
        confirmed = {"password": "another one", "old_password": PASSWORD}
        self.assertEqual(self.send(token, "PUT", path, confirmed | {"roles": ["admin"]}).status, 403)
        self.assertEqual(self.send(token, "PUT", path, confirmed).status, 200)
        self.assertEqual(self.send(basic("carol", "another one"), "GET", "/access/me").status, 200)

    def test_a_repeated_access_change_is_not_executed_again(self):
        promote = ("PUT", "/access/users/dave", {"roles": ["admin"], "password": PASSWORD})
        key = {"Idempotency-Key": "promote"}
        self.node.ok(*promote, key)
        self.node.ok("PUT", "/access/users/dave", {"roles": []})
        self.node.ok(*promote, key)
        self.assertEqual(self.send(basic("dave"), "GET", "/access/me").json()["roles"], [])
        other = self.node.request(*promote[:2], {"roles": ["admin"], "password": "another one"}, key)
        self.assertEqual(other.status, 422)

        create = basic("dave") | {"Idempotency-Key": "create"}
        number = self.send(create, "POST", "/access/tokens").json()["number"]
        self.assertIn(str(number), self.send(create, "POST", "/access/tokens").json()["message"])
        self.assertEqual(len(self.send(basic("dave"), "GET", "/access/tokens").json()["tokens"]), 1)
        for _ in range(2):
            delete = basic("dave") | {"Idempotency-Key": "delete"}
            self.assertEqual(self.send(delete, "DELETE", f"/access/tokens/{number}").status, 200)
            login = self.send(key, "POST", "/access/login", {"user": "dave", "password": PASSWORD})
            self.assertEqual(self.send(bearer(login.json()["token"]), "GET", "/access/me").status, 200)

    def test_a_lease_needs_the_rights_to_its_keys(self):
        erin = self.add_user("erin", ["shop", "hr"])
        frank = self.add_user("frank", ["shop", "hr"])
        lease = self.send(erin, "POST", "/leases", {"ttl_ms": 600_000}).json()["id"]
        path = f"/leases/{lease}"
        self.assertEqual(self.send(erin, "PUT", f"/kv/hr%2Flock?lease={lease}", "1").status, 200)
        self.assertEqual(self.send(erin, "GET", path).json()["keys"], [{"key": "hr/lock"}])
        self.assertEqual([self.send(frank, method, path).status for method in ("GET", "PUT", "DELETE")],
                         [404, 404, 404])
        self.node.ok("PUT", "/access/users/erin", {"roles": ["shop"]})
        for method in ("GET", "PUT", "DELETE"):
            self.assertEqual(self.send(erin, method, path).status, 403, method)
        self.node.ok("PUT", "/access/users/erin", {"roles": ["hr"]})
        self.assertEqual(self.send(erin, "DELETE", path).json()["deleted"], 1)
        self.assertEqual(self.send(erin, "GET", path).status, 404)

    def test_correct_passwords_pass_in_parallel_and_beside_a_stale_token(self):
        self.node.ok("PUT", "/access/users/pool", {"password": PASSWORD})
        for _ in range(20):
            self.assertEqual(self.send(bearer("qt_1_stale"), "GET", "/access/me").status, 401)
        with contextlib.ExitStack() as stack:
            pool = [stack.enter_context(contextlib.closing(self.node.connect(None))) for _ in range(100)]
            for connection in pool:
                connection.connect()
            for connection in pool[::2]:
                connection.request("GET", "/access/me", None, basic("pool"))
            login = json.dumps({"user": "pool", "password": PASSWORD})
            for connection in pool[1::2]:
                connection.request("POST", "/access/login", login)
            self.assertEqual([connection.getresponse().status for connection in pool], [200] * len(pool))

    def test_failed_logins_are_throttled_and_audited_by_name(self):
        self.node.ok("PUT", "/access/users/grace", {"password": PASSWORD})
        statuses = []

        def throttled():
            response = self.send({}, "POST", "/access/login", {"user": "grace", "password": "outdated"})
            statuses.append(response.status)
            self.assertTrue(response.headers["WWW-Authenticate" if response.status == 401 else "Retry-After"])
            return response.status == 429

        wait_until("the throttle", throttled)
        self.assertEqual(statuses[:5], [401] * 5)
        outcomes = {line["outcome"] for line in self.audit() if line["principal"] == "user/grace"}
        self.assertEqual(outcomes, {"wrong_credentials", "too_many_attempts"})

    def test_retry_after_tells_when_the_rate_limit_ends(self):
        token = self.add_user("heidi", ["shop"], bytes_per_second=10)
        self.assertEqual(self.send(token, "PUT", "/kv/shop%2Fbig", "x" * 10_000).status, 200)
        limited = self.send(token, "GET", "/kv/shop%2Fbig")
        self.assertEqual(limited.json()["error"], "rate_limited")
        [seconds] = limited.headers.get_all("Retry-After")
        self.assertIn(int(seconds), range(800, 1001))

    def test_the_audit_log_names_the_keys_of_a_write(self):
        self.node.ok("POST", "/txn", {"success": [{"put": {"key": "by-txn", "value": "1"}}]})
        self.node.ok("POST", "/append_log", {"key": "by-append", "value": 1})
        self.assertEqual([(line["outcome"], line["keys"]) for line in self.audit()[-4:]], [
            ("begun", [{"verb": "write", "service": 1, "key": "by-txn"}]),
            ("ok", [{"verb": "write", "service": 1, "key": "by-txn"}]),
            ("begun", [{"verb": "write", "service": 0, "key": "by-append"}]),
            ("ok", [{"verb": "write", "service": 0, "key": "by-append"}])])
