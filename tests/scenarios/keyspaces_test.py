# SPDX-License-Identifier: BSD-3-Clause
"""The HTTP API of keyspaces. keyspace_moves_test.py covers failures and changes of the cluster."""
import contextlib
import json
import signal
import sys
import unittest
from urllib.parse import quote

from cluster import BUILD, ROOT, Cluster, wait_until
from watch_test import Watch

sys.path.append(str(ROOT / "tests/released"))

from archived_cluster import ArchivedCluster  # noqa: E402

USERS = "/keyspaces/users"
LOGS = "/keyspaces/logs"
PATIENT = "timeout_ms=60000"


def put_op(key, **fields):
    return {"put": {"key": key, "value": "1", **fields}}


def kv_command(key):
    """As a command, these bytes put the key; as a query, they read it."""
    return bytes([0x0A, len(key) + 2, 0x0A, len(key)]) + key.encode()


class KeyspaceTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        logs = 'keyspaces = [{ name = "logs", shards = 2, machine = "append_log" }]'
        cls.cluster = cls.enterClassContext(Cluster(settings="audit { writes = true }\n" + logs))
        cls.nodes = cls.n1, cls.n2, cls.n3 = cls.cluster.start()
        cls.n1.ok("PUT", f"{USERS}?{PATIENT}")
        for keyspace in "users", "logs":
            cls.n1.wait_until_stable(keyspace)

    def fails(self, status, error, text, *request, **options):
        response = self.n2.request(*request, **options)
        self.assertEqual((response.status, response.json().get("error")), (status, error), response.body)
        self.assertIn(text, response.json()["message"])

    def create(self, name, **settings):
        self.addCleanup(self.n1.request, "DELETE", f"/keyspaces/{name}?{PATIENT}")
        return self.n1.ok("PUT", f"/keyspaces/{name}?{PATIENT}", settings).json()

    def scan(self, query):
        """Returns the keys of each page."""
        pages, after = [], ""
        with contextlib.closing(self.n3.connect()) as connection:
            while after is not None:
                connection.request("GET", f"{USERS}/kv?{query}{after}")
                page = json.load(connection.getresponse())
                pages.append([entry["key"] for entry in page["entries"]])
                after = "&after=" + page["next"] if "next" in page else None
        return pages

    def put_all(self, values):
        with contextlib.closing(self.n1.connect()) as connection:
            for key, value in values.items():
                connection.request("PUT", f"{USERS}/kv/{quote(key)}", value)
                response = connection.getresponse()
                self.assertEqual(response.status, 200, response.read())

    def add_user(self, name, *grants, **settings):
        """Returns the arguments with which a request is made as the new user."""
        self.n1.ok("PUT", "/access/roles/" + name, {"grants": grants})
        self.n1.ok("PUT", "/access/users/" + name, {"roles": [name], **settings})
        token = self.n1.ok("POST", "/access/tokens", {"user": name}).json()["token"]
        return {"headers": {"Authorization": "Bearer " + token}, "identity": None}

    def test_a_keyspace_is_described_alike_at_every_node(self):
        def placement(keyspace):
            """Omits the replicas' states and figures, which reach the nodes at different moments."""
            fields = "shard", "members", "target", "why", "available"
            return keyspace | {"shards": [{name: shard[name] for name in fields if name in shard}
                                          for shard in keyspace["shards"]]}

        state = placement(self.n2.ok("GET", USERS).json())
        self.assertEqual(state | {"shards": len(state["shards"])}, {
            "name": "users", "machine": "key_value", "protocol": "mencius", "replicas": 3, "stable": True,
            "shards": 12, "id": state["id"]})
        for number, shard in enumerate(state["shards"]):
            self.assertEqual(shard, {"shard": number, "members": shard["target"], "target": shard["target"],
                                     "why": ""})
            self.assertCountEqual(shard["members"], ["n1", "n2", "n3"])
        self.assertIn(state, map(placement, self.n3.ok("GET", "/keyspaces").json()["keyspaces"]))
        repeated = self.n3.ok("PUT", USERS, {"shards": 12, "machine": "key_value"}).json()
        self.assertEqual(placement(repeated), state)
        for key, shard in ("a", 4), ("{alice}/cart", 11), ("{}x", 0):
            self.assertEqual(placement(self.n1.ok("GET", f"{USERS}?key={quote(key)}").json())["shards"],
                             [state["shards"][shard]])

    def test_bad_settings_are_refused(self):
        for body, text in [
            *(({"shards": count}, "1 to 1024") for count in (0, 1025, -1, 1.5, True, "2x", None, 2**32 + 1)),
            ({"replicas": 10}, "1 to 9"), ({"machine": 5}, "machine"), ({"shard": 2}, '"shard"'),
            ({"machine": "redis"}, "key_value"), ({"protocol": "zab"}, "raft"), ("[]", "object"),
            ({"shards": 2, "Shards": 3}, "more than once"), ({"name": "other"}, "path"),
        ]:
            with self.subTest(body=body):
                self.fails(400, "wrong_field", text, "PUT", "/keyspaces/bad", body)
        self.fails(400, "malformed_json", "byte", "PUT", "/keyspaces/bad", '{"shards":')
        for name in "Bad", "a%2Fb", "x" * 33, "%00":
            self.fails(400, "wrong_field", "a-z", "PUT", "/keyspaces/" + name)
        self.fails(409, "keyspace_exists", "12 shards", "PUT", USERS, {"shards": 6})
        self.fails(409, "keyspace_exists", "key_value", "PUT", USERS, {"machine": "append_log"})
        self.fails(409, "too_few_nodes", "needs 5 nodes", "PUT", "/keyspaces/bad", {"replicas": 5})
        self.fails(409, "too_few_nodes", "at most 256", "PUT", "/keyspaces/bad", {"shards": 1024})
        self.fails(409, "too_few_nodes", "n3", "DELETE", "/cluster/nodes/n3")
        self.fails(400, "bad_parameter", "force", "DELETE", USERS + "?force=maybe")
        for method, path in ("GET", ""), ("DELETE", ""), ("PUT", "/kv/a"), ("GET", "/watch?key=a"):
            self.fails(404, "no_such_keyspace", '"bad"', method, "/keyspaces/bad" + path)

    def test_single_keys_work_as_outside_a_keyspace(self):
        cart = USERS + "/kv/{alice}/cart"
        created = self.n1.ok("PUT", cart, "3", {"If-None-Match": "*", "Content-Type": "text/plain"})
        read = self.n2.ok("GET", USERS + "/kv/%7Balice%7D%2Fcart")
        self.assertEqual((read.body, read.headers["Content-Type"]), (b"3", "text/plain"))
        self.assertEqual([one.headers["X-Quorate-Shard"] for one in (created, read)], ["11", "11"])
        self.assertEqual(self.n2.request("GET", "/kv/{alice}/cart").status, 404)
        tag = created.headers["ETag"]
        self.assertEqual(self.n3.request("GET", cart, None, {"If-None-Match": tag}).status, 304)
        self.n3.ok("PUT", cart + "?ordered", "4", {"If-Match": tag})
        self.fails(412, "precondition_failed", "", "PUT", cart, "5", {"If-Match": tag})
        revision = created.json()["revision"]
        self.assertEqual(self.n1.ok("GET", f"{cart}?revision={revision}&shard=11").body, b"3")
        once = {"Idempotency-Key": "increment"}
        for node in self.nodes:
            self.assertEqual(node.ok("POST", cart + "/increment", None, once).json()["value"], 5)
        self.fails(422, "idempotency_mismatch", "", "DELETE", cart, None, once)
        self.assertEqual(self.n3.ok("DELETE", cart).json()["deleted"], 1)
        self.assertEqual(self.n1.request("GET", cart).headers["X-Quorate-Shard"], "11")

        self.n1.ok("PUT", USERS + "/kv/brief?ttl_ms=100", "1")
        wait_until("the key to expire", lambda: self.n2.request("GET", USERS + "/kv/brief").status == 404)
        self.n1.ok("POST", USERS + "/command?key=raw", kv_command("raw"))
        self.assertIn(b"raw", self.n2.ok("POST", USERS + "/query?key=raw", kv_command("raw")).body)

    def test_a_transaction_works_within_a_tag_and_can_be_repeated(self):
        self.n1.ok("PUT", USERS + "/kv/{bob}/old", "kept")
        txn = {"compare": [{"key": "{bob}/new", "version": 0}],
               "success": [put_op("{bob}/new"), put_op("bob"), {"get": {"prefix": "{bob}/"}}]}
        once = {"Idempotency-Key": "txn"}
        first, again = (node.ok("POST", USERS + "/txn", txn, once) for node in self.nodes[:2])
        self.assertTrue(first.json()["succeeded"])
        self.assertIn(b"kept", first.body)
        self.assertEqual(again.body, first.body)
        self.assertEqual(again.headers["X-Quorate-Shard"], first.headers["X-Quorate-Shard"])
        read_only = {"success": [{"get": {"key": "{bob}/old"}}]}
        self.assertIn(b"kept", self.n3.ok("POST", USERS + "/txn", read_only).body)

    def test_requests_that_span_shards_change_nothing(self):
        def revisions():
            return [self.n1.ok("GET", f"{USERS}/history?shard={shard}").json()["revision"]
                    for shard in range(12)]

        neighbour = next(key for key in (f"k{n}" for n in range(500))
                         if self.n1.ok("GET", f"{USERS}?key={key}").headers["X-Quorate-Shard"] == "4")
        before = revisions()
        for remedy, *request in [
            ("same tag", "POST", "/txn", {"success": [put_op("a"), put_op("{alice}/x")]}),
            ("same tag", "POST", "/txn", {"success": [put_op("a")], "failure": [put_op(neighbour)]}),
            ("whole tag", "POST", "/txn", {"success": [{"delete": {"prefix": "a"}}]}),
            ("whole tag", "POST", "/txn", {"success": [{"get": {"prefix": "{alice"}}]}),
            ("shard 4", "PUT", "/kv/a?shard=5", "1"),
            ("shard=N", "GET", "/kv?revision=1"),
            ("shard=N", "GET", "/kv?after=2.61"),
            ("whole tag", "GET", "/watch"),
            ("whole tag", "GET", "/watch?prefix=a"),
            ("shard 4", "GET", "/watch?key=a&shard=5"),
            ("shard=N", "POST", "/compact", {"revision": 1}),
            ("shard=N", "GET", "/history"),
            ("shard=N", "PUT", "/history", {"revisions_max": 5}),
            ("key=", "POST", "/command", kv_command("a")),
            ("same tag", "POST", "/command?key=b", kv_command("a")),
            ("key=", "POST", "/query", kv_command("a")),
            ("key=", "POST", "/leases?shard=0", {"ttl_ms": 5000}),
            ("key=", "GET", "/leases/1"),
            ("shard 4", "POST", "/leases?key=a&shard=5", {"ttl_ms": 5000}),
        ]:
            with self.subTest(request=request):
                self.fails(400, "cross_shard", remedy, request[0], USERS + request[1], *request[2:])
        self.assertEqual(revisions(), before)
        for shard in "12", "-1", "x", "4294967296":
            self.fails(400, "bad_parameter", "0 to 11", "GET", f"{USERS}/kv?shard={shard}")
        self.fails(400, "bad_parameter", "shard", "GET", "/kv?shard=0")

    def test_a_scan_merges_all_shards_in_key_order(self):
        keys = sorted([f"scan/{n}" for n in range(30)] + [f"scan/{{skew}}{n}" for n in range(10)])
        self.put_all(dict.fromkeys(keys, "1"))
        self.assertEqual(self.scan("prefix=scan/"), [keys])
        self.assertEqual(self.scan("prefix=scan/&limit=7&keys_only"),
                         [keys[at:at + 7] for at in range(0, 40, 7)])
        self.assertEqual(self.scan("prefix=scan/{skew}&limit=6"), [keys[30:36], keys[36:]])
        self.assertEqual(self.scan("from=scan/2&to=scan/21"), [["scan/2", "scan/20"]])
        self.assertEqual(self.scan("prefix=scan/none"), [[]])
        counts = [self.n2.ok("GET", f"{USERS}/kv?prefix=scan/&count_only{shard}").json()["count"]
                  for shard in ["", *(f"&shard={n}" for n in range(12))]]
        self.assertEqual((counts[0], sum(counts[1:])), (40, 40))

    def test_a_scan_skips_no_key_when_a_shard_reaches_its_size_limit(self):
        values = {f"big/{n}{{heavy}}": "x" * 200_000 for n in range(5)} | {f"big/{n}": "1" for n in range(9)}
        self.put_all(values)
        pages = self.scan("prefix=big/")
        self.assertGreater(len(pages), 1)
        self.assertEqual(sum(pages, []), sorted(values))

    def test_a_scan_returns_values_that_exceed_a_shards_share(self):
        values = {f"huge/{n}": str(n) * 1_200_000 for n in range(2)}
        self.put_all(values)
        first = self.n3.ok("GET", f"{USERS}/kv?prefix=huge/&{PATIENT}").json()
        second = self.n3.ok("GET", f"{USERS}/kv?prefix=huge/&after={first['next']}&{PATIENT}").json()
        self.assertNotIn("next", second)
        for page, (key, value) in zip((first, second), values.items()):
            [entry] = page["entries"]
            self.assertEqual((entry["key"], entry["value"] == value), (key, True))

    def test_a_watch_resumes_at_another_node(self):
        target = USERS + "/watch?prefix={carol}/"
        watch = Watch(self.n2, target)
        first = self.n1.ok("PUT", USERS + "/kv/{carol}/a", "1")
        self.assertEqual(watch.response.headers["X-Quorate-Shard"], first.headers["X-Quorate-Shard"])
        self.assertEqual(watch.read_data()["revision"], first.json()["revision"])
        self.put_all({"carol": "other prefix", "{carol}/b": "2"})
        for resumed in target, USERS + "/watch?key={carol}/b":
            [event] = Watch(self.n3, resumed, watch.last_id).read_data()["events"]
            self.assertEqual(event["entry"]["key"], "{carol}/b")
        shard = "shard=" + first.headers["X-Quorate-Shard"]
        [event] = Watch(self.n3, f"{USERS}/watch?{shard}", watch.last_id).read_data()["events"]
        self.assertEqual(event["entry"]["key"], "carol")
        self.n3.ok("POST", f"{USERS}/compact?{shard}", {"revision": first.json()["revision"] + 2})
        self.fails(410, "compacted", "", "GET", f"{USERS}/kv/{{carol}}/a?revision={first.json()['revision']}")
        history = self.n1.ok("GET", f"{USERS}/history?{shard}").json()
        self.assertEqual(history["revisions_max"], 1_000_000 // 12)

    def test_a_configured_log_counts_its_entries_per_shard(self):
        watch = Watch(self.n3, LOGS + "/log/watch?key=a")
        for value, (key, shard, index) in enumerate([("a", "0", 0), ("{alice}/x", "1", 0), ("a", "0", 1)]):
            response = self.n1.ok("POST", LOGS + "/append_log", {"key": key, "value": value})
            self.assertEqual((response.headers["X-Quorate-Shard"], response.json()["index"]), (shard, index))
        self.assertEqual([watch.read_data()["value"] for _ in range(2)], [0, 2])
        for query, values in ("key=a", [0, 2]), ("shard=1", [1]):
            entries = self.n2.ok("GET", f"{LOGS}/log?{query}").json()["entries"]
            self.assertEqual([entry["value"] for entry in entries], values)
        self.assertEqual(self.n2.ok("POST", LOGS + "/log/trim?shard=0", {"before": 1}).json(), {"first": 1})
        self.fails(400, "cross_shard", "key=", "GET", LOGS + "/log")
        self.fails(400, "cross_shard", "key=", "GET", LOGS + "/log/watch")
        self.fails(400, "cross_shard", "shard=N", "POST", LOGS + "/log/trim", {"before": 1})
        self.fails(400, "not_spoken", '"key_value"', "PUT", LOGS + "/kv/a", "1")
        self.fails(400, "not_spoken", '"append_log"', "POST", USERS + "/append_log", {"key": "a", "value": 1})

    def test_a_name_is_usable_everywhere_at_once_and_empty_after_a_drop(self):
        path = "/keyspaces/brief"
        for settings in ({"Shards": "2", "protocol": "RAFT"},
                         {"shards": 3.0, "machine": "Services", "replicas": 1}):
            state = self.create("brief", **settings)
            for node in reversed(self.nodes):
                target = f"{path}/kv/{node.name}?{PATIENT}"
                self.assertEqual(node.request("GET", target).json()["error"], "no_such_key")
                node.ok("PUT", target, "1")
            self.assertEqual(self.n2.ok("GET", path + "/kv?count_only").json()["count"], 3)
            if state["machine"] == "services":
                self.n2.ok("POST", path + "/append_log", {"key": "a", "value": 1})
                self.fails(404, "no_such_lease", "tag or key", "PUT", path + "/kv/a?lease=1", "1")
                self.n2.ok("PUT", f"{path}?{PATIENT}", {"replicas": 3, "protocol": "paxos"})
                self.assertEqual([len(one["members"]) for one in self.n3.wait_until_stable("brief")], [3] * 3)
                self.assertEqual(self.n3.ok("GET", path + "/kv?count_only").json()["count"], 3)
            watch = Watch(self.n3, path + "/watch?key=a")
            self.n2.ok("DELETE", f"{path}?{PATIENT}")
            self.assertEqual(watch.read_data()["error"], "no_such_keyspace")
            for node in self.nodes:
                self.assertEqual(node.request("PUT", path + "/kv/a", "1").json()["error"], "no_such_keyspace")
                self.assertEqual(node.request("GET", path).status, 404)

    def test_a_node_that_has_missed_a_creation_catches_up_before_it_responds(self):
        with contextlib.closing(self.n3.connect()) as connection:
            connection.request("GET", "/livez")
            connection.getresponse().read()
            self.n3.freeze()
            try:
                self.create("missed", shards=1, replicas=1)
                connection.request("GET", "/keyspaces/missed/kv?wait&" + PATIENT)
            finally:
                self.n3.process.send_signal(signal.SIGCONT)
            self.assertEqual(json.load(connection.getresponse()).get("entries"), [])
        self.n3.wait_until_ready()

    def test_a_grant_covers_only_its_keyspace_and_service(self):
        self.create("other", shards=1)
        both = ["read", "write"]
        targets = ["/kv/{d}", USERS + "/kv/{d}", USERS + "/kv/{e}", "/keyspaces/other/kv/{d}"]
        for name, grant, expected in [
            ("plain", {}, [200, 403, 403, 403]),
            ("named", {"keyspace": "users", "prefix": "{d}", "service": "key_value"}, [403, 200, 403, 403]),
            ("any", {"keyspace": "*"}, [403, 200, 200, 200]),
            ("logs", {"keyspace": "*", "service": "append_log"}, [403, 403, 403, 403]),
        ]:
            user = self.add_user(name, {"verbs": both, **grant})
            for method in "PUT", "GET":
                statuses = [self.n2.request(method, f"{one}?{PATIENT}", **user).status for one in targets]
                self.assertEqual(statuses, expected, (name, method))
            for method in "PUT", "DELETE":
                self.fails(403, "forbidden", "administer", method, USERS, **user)
        roles = {role["name"]: role["grants"] for role in self.n3.ok("GET", "/access/roles").json()["roles"]}
        self.assertEqual(roles["logs"], [{"verbs": both, "keyspace": "*", "service": "append_log"}])
        for grant in {"verbs": ["observe"]}, {"keyspace": ""}, {"keyspace": "Users"}, {"keyspace": ["users"]}:
            role = {"grants": [{"verbs": both, "keyspace": "users"} | grant]}
            self.assertEqual(self.n1.request("PUT", "/access/roles/bad", role).status, 400, grant)

    def test_a_revocation_stops_requests_and_streams(self):
        user = self.add_user("erin", {"verbs": ["read", "write"], "keyspace": "users", "prefix": "{erin}/"})
        self.cluster.run_cert("user", "demo", "erin")
        self.n2.ok("PUT", USERS + "/kv/{erin}/a", "1", **user)
        self.n2.ok("GET", USERS + "/kv?prefix={erin}/", **user)
        self.fails(403, "forbidden", 'keyspace "users"', "GET", USERS + "/kv", **user)
        self.fails(403, "forbidden", "", "GET", USERS + "/watch?shard=0", **user)
        audit = [json.loads(line) for line in (self.n2.directory / "audit.log").read_text().splitlines()]
        lines = [(line["outcome"], line["keys"][0]) for line in audit if line["principal"] == "user/erin"]
        where = {"service": 1, "keyspace": "users"}
        self.assertEqual(lines[1:3], [("ok", {"verb": "write", "key": "{erin}/a"} | where),
                                      ("forbidden", {"verb": "read", "from": ""} | where)])

        with contextlib.closing(self.n2.connect("erin")) as connection:
            connection.request("GET", USERS + "/watch?prefix={erin}/")
            stream = connection.getresponse()
            self.assertEqual(stream.status, 200)
            self.n1.ok("PUT", "/access/users/erin", {"roles": []})
            while (line := stream.readline()) != b"event: error\n":
                self.assertTrue(line)
            self.assertIn(b"forbidden", stream.readline())
            stream.close()
        self.fails(403, "forbidden", "", "PUT", USERS + "/kv/{erin}/a", "2", **user)

    def test_rate_limits_apply(self):
        user = self.add_user("frank", {"verbs": ["write"], "keyspace": "users"}, bytes_per_second=10)
        self.n2.ok("PUT", USERS + "/kv/frank", "x" * 10_000, **user)
        self.fails(429, "rate_limited", "", "PUT", USERS + "/kv/frank", "x", **user)


class ActorTest(unittest.TestCase):
    def test_the_key_of_a_message_selects_the_shard(self):
        cluster = self.enterContext(Cluster(1))
        [node] = cluster.start(program=BUILD / "tests/scenarios/actor_node/actor_node")
        wait_until("the actor", lambda: node.ok("GET", "/actors").json()["actors"][0]["enabled_version"])
        node.ok("PUT", f"/keyspaces/accounts?{PATIENT}", {"shards": 2, "replicas": 1, "machine": "services"})
        bank = "/keyspaces/accounts/actors/bank/"
        counts = [0, 0]
        for account in "abcdefgh":
            response = node.ok("POST", f"{bank}Deposit?{PATIENT}", {"account": account, "amount": 5})
            counts[int(response.headers["X-Quorate-Shard"])] += 1
        self.assertNotIn(0, counts)
        self.assertEqual(node.ok("POST", bank + "GetBalance", {"account": "a"}).json()["amount"], 5)
        self.assertEqual([node.ok("POST", f"{bank}Count?shard={shard}").json() for shard in (0, 1)], counts)
        self.assertEqual(node.request("POST", bank + "Count").json()["error"], "cross_shard")
        self.assertEqual(node.ok("POST", "/actors/bank/Count").json(), 0)


class UpgradeTest(unittest.TestCase):
    def test_an_older_cluster_gets_keyspaces_with_level_5(self):
        cluster = self.enterContext(ArchivedCluster(BUILD, "4716c50/raft-stopped"))
        cluster.start()

        def send(method, path, body=None):
            return cluster.request("n1", f"{path}?{PATIENT}", method, body and json.dumps(body))

        settings = {"shards": 2, "replicas": len(cluster.members)}
        role = {"grants": [{"verbs": ["read"], "keyspace": "users"}]}
        wait_until("the members to report their level",
                   lambda: send("PUT", "/cluster/level", {"level": 4})[0] == 200)
        self.assertEqual(send("GET", "/keyspaces"), [200, {"keyspaces": []}])
        for status, *request in [(400, "PUT", USERS, settings), (400, "PUT", "/access/roles/r", role),
                                 (404, "GET", USERS + "/kv/a")]:
            response = send(*request)
            self.assertEqual(response[0], status, response)
            self.assertIn('PUT /cluster/level {"level":5}', response[1]["message"])
        for request in [("/cluster/level", {"level": 5}), (USERS, settings), ("/access/roles/r", role),
                        (USERS + "/kv/sharded", 7)]:
            response = send("PUT", *request)
            self.assertEqual(response[0], 200, response)
        self.assertEqual(send("GET", USERS + "/kv")[1]["entries"][0]["value"], "7")
        self.assertEqual(send("GET", "/kv/sharded")[0], 404)
