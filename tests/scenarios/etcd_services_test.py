# SPDX-License-Identifier: BSD-3-Clause
"""The etcd services other than Watch and Auth, on three nodes with TLS."""
import hashlib
import http.client
import json
import sys
import unittest

from cluster import BUILD, ROOT, TIMEOUT_SECONDS, Cluster, full_run_only, timed, wait_until
from etcd_json import Gateway, decoded, revision
from grpc_client import Channel, GrpcError

sys.path.append(str(ROOT / "tests/released"))

from archived_cluster import ArchivedCluster  # noqa: E402

LEASE = "/etcdserverpb.Lease/"


class ServicesTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(etcd=True))
        cls.nodes = cls.cluster.start()
        cls.all = [cls.enterClassContext(Gateway(node)) for node in cls.nodes]
        cls.etcd, cls.other, _ = cls.all
        cls.grpc = cls.enterClassContext(Channel(cls.nodes[0]))

    def test_keys_have_revisions_and_a_past(self):
        first = revision(self.etcd("kv/put", key=b"k/a", value=b"1"))
        second = self.other("kv/put", key=b"k/a", value=b"2", prev_kv=True)
        self.assertEqual((revision(second), decoded(second["prev_kv"]["value"])), (first + 1, b"1"))
        self.etcd("kv/put", key=b"k/b", value=b"0")
        self.assertEqual(self.nodes[2].ok("GET", "/kv/k%2Fb").body, b"0")
        page = self.other("kv/range", key=b"k/", range_end=b"k0", limit=1, sort_target="VALUE")
        self.assertEqual((decoded(page["kvs"][0]["key"]), page["count"], page["more"]), (b"k/b", "2", True))
        self.assertEqual(self.etcd.pairs(b"k/", range_end=b"k0", revision=first), [(b"k/a", b"1")])
        self.assertEqual(revision(self.etcd("kv/range", key=b"k/a", revision=first)), first + 2)
        deleted = self.etcd("kv/deleterange", key=b"k/", range_end=b"k0", prev_kv=True)
        self.assertEqual((deleted["deleted"], len(deleted["prev_kvs"])), ("2", 2))
        self.etcd("kv/compaction", revision=first + 1, physical=True)
        self.assertEqual(self.etcd.error("kv/range", key=b"k/a", revision=first),
                         (11, "mvcc: required revision has been compacted"))

    def test_a_transaction_takes_one_branch_and_reads_create_no_revision(self):
        create = dict(compare=[{"key": b"t", "target": "MOD", "mod_revision": 0}],
                      success=[{"request_put": {"key": b"t", "value": b"1"}}],
                      failure=[{"request_range": {"key": b"t"}}])
        created = self.etcd("kv/txn", **create)
        self.assertTrue(created["succeeded"])
        for response in self.other("kv/txn", **create), self.other("kv/txn", **create | {"success": []}):
            self.assertEqual((revision(response), response.get("succeeded")), (revision(created), None))
            self.assertEqual(decoded(response["responses"][0]["response_range"]["kvs"][0]["value"]), b"1")

    def test_previous_values_beyond_one_answer_are_returned(self):
        values = [bytes([number]) * 1_200_000 for number in range(3)]
        for number, value in enumerate(values):
            self.grpc.call("/etcdserverpb.KV/Put", {1: f"large/{number}", 2: value})
        response = self.grpc.call("/etcdserverpb.KV/DeleteRange", {1: "large/", 2: "large0", 3: 1})
        self.assertTrue([pair.bytes(5) for pair in response.messages(3)] == values)

    def test_errors_have_the_texts_that_clients_match(self):
        put = {"request_put": {"key": b"e"}}
        conflicting = {"request_put": {"key": b"e", "value": b"1", "ignore_value": True}}
        for path, request, expected in [
                ("kv/put", {}, (3, "key is not provided")),
                ("kv/range", {}, (3, "key is not provided")),
                ("kv/put", {"key": b"e", "ignore_value": True}, (3, "key not found")),
                ("kv/put", {"key": b"e", "lease": 5, "ignore_lease": True}, (3, "lease is provided")),
                ("kv/put", {"key": b"e", "lease": 5}, (5, "requested lease not found")),
                ("kv/put", {"key": b"e", "value": bytes(1_600_000)}, (3, "request is too large")),
                ("kv/range", {"key": b"e", "revision": 1 << 40},
                 (11, "mvcc: required revision is a future revision")),
                ("kv/txn", {"failure": [conflicting]}, (3, "value is provided")),
                ("kv/txn", {"failure": [put, put]}, (3, "duplicate key given in txn request")),
                ("kv/txn", {"compare": [{"key": b"e"}] * 129}, (3, "too many operations in txn request")),
                ("lease/grant", {"TTL": 9_000_000_001}, (11, "too large lease TTL")),
                ("cluster/member/remove", {"ID": 1}, (5, "member not found"))]:
            self.assertEqual(self.etcd.error(path, **request), expected)
        code, text = self.etcd.error("cluster/member/add")
        self.assertEqual((code, "--join" in text), (12, True))

    def test_the_stores_own_fields_neither_enter_nor_leave(self):
        self.grpc.call("/etcdserverpb.KV/Put", {1: "own/a", 2: "1", 100: 3_600_000, 101: "text/html"})
        self.assertNotIn("text/html", self.nodes[0].ok("GET", "/kv/own%2Fa").headers["Content-Type"])
        self.nodes[0].ok("PUT", "/kv/own%2Fb?ttl_ms=3600000", b"2", {"Content-Type": "text/plain"})
        response = self.grpc.call("/etcdserverpb.KV/Range", {1: "own/", 2: "own0", 101: 1})
        self.assertEqual((sorted(response.fields), response.number(4)), ([1, 2, 4], 2))
        self.assertEqual([sorted(pair.fields) for pair in response.messages(2)], [[1, 2, 3, 4, 5]] * 2)
        with self.assertRaises(GrpcError) as failed:
            self.grpc.call("/etcdserverpb.KV/Put", b"\x0a\x05a")
        self.assertEqual(failed.exception.code, 3)

    def test_leases(self):
        self.assertEqual(self.etcd("lease/grant", ID=-7, TTL=600)["TTL"], "600")
        self.assertEqual(self.etcd.error("lease/grant", ID=-7, TTL=600), (9, "lease already exists"))
        drawn = self.etcd("lease/grant", TTL=-1)
        self.assertEqual((int(drawn["ID"]) > 0, drawn["TTL"]), (True, "2"))
        self.etcd("kv/put", key=b"leased", lease=-7)
        left = self.other("kv/lease/timetolive", ID=-7, keys=True)
        self.assertEqual((left["grantedTTL"], [decoded(key) for key in left["keys"]]), ("600", [b"leased"]))
        self.assertIn({"ID": "-7"}, self.other("lease/leases")["leases"])

        stream = self.grpc.open(LEASE + "LeaseKeepAlive")
        ids = [-7, 0, 8] * 20
        for lease in ids:
            stream.send({1: lease})
        stream.half_close()
        self.assertEqual([(one.number(2), one.number(3)) for one in iter(stream.receive, None)],
                         [(lease, 600 if lease == -7 else 0) for lease in ids])

        self.other("lease/revoke", ID=-7)
        self.assertEqual(self.etcd.pairs(b"leased"), [])
        self.assertEqual([self.etcd("lease/timetolive", ID=lease)["TTL"] for lease in (-7, 0)], ["-1"] * 2)

    def contenders(self, name):
        return [key for key, _ in self.etcd.pairs(name + b"/", range_end=name + b"0", sort_target="CREATE")]

    def test_a_lock_passes_in_order_and_a_cancelled_contender_leaves(self):
        for lease in 0x11, 0x12, 0x13, 0x14:
            self.etcd("lease/grant", ID=lease, TTL=600)
        held = self.other("lock/lock", name=b"lock", lease=0x11)
        self.assertEqual(decoded(held["key"]), b"lock/11")
        waiting = []
        for lease in 0x12, 0x13, 0x14:
            waiting.append(self.grpc.open("/v3lockpb.Lock/Lock").send({1: "lock", 2: lease}, last=True))
            wait_until("the contender's key", lambda: len(self.contenders(b"lock")) == len(waiting) + 1)
        cancelled, expired, last = waiting
        cancelled.cancel()
        wait_until("the cancelled contender to leave", lambda: b"lock/12" not in self.contenders(b"lock"))
        self.etcd("lease/revoke", ID=0x13)
        unlocked = revision(self.other("lock/unlock", key=b"lock/11"))
        granted = last.receive()
        self.assertEqual((granted.bytes(2), granted.message(1).number(3) >= unlocked), (b"lock/14", True))
        self.assertEqual(expired.status(), (2, "mutex: session is expired"))
        own_lease = decoded(self.etcd("lock/lock", name=b"other")["key"]).removeprefix(b"other/")
        self.etcd("lease/revoke", ID=int(own_lease, 16))

    def test_an_observer_sees_every_proclamation_of_each_leader(self):
        self.assertEqual(self.etcd.error("election/leader", name=b"vote"), (2, "election: no leader"))
        for lease in 0x21, 0x22:
            self.etcd("lease/grant", ID=lease, TTL=600)
        first = self.etcd("election/campaign", name=b"vote", lease=0x21, value=b"a")["leader"]
        observer = self.grpc.open("/v3electionpb.Election/Observe").send({1: "vote"}, last=True)
        self.assertEqual(observer.receive().message(2).bytes(5), b"a")
        rival = self.enterContext(Gateway(self.nodes[2]))
        rival.send("election/campaign", name=b"vote", lease=0x22, value=b"z")
        wait_until("the rival's key", lambda: len(self.contenders(b"vote")) == 2)
        self.other("election/proclaim", leader=first, value=b"b")
        self.other("election/campaign", name=b"vote", lease=0x21, value=b"c")
        self.other("election/resign", leader=first)
        self.assertEqual(decoded(rival.receive()["leader"]["key"]), b"vote/22")
        self.assertEqual(decoded(self.etcd("election/leader", name=b"vote")["kv"]["value"]), b"z")
        self.assertEqual([observer.receive().message(2).bytes(5) for _ in range(3)], [b"b", b"c", b"z"])
        self.assertEqual(self.etcd.error("election/proclaim", leader=first), (2, "election: not leader"))
        observer.cancel()

    def test_the_members_agree(self):
        members = self.etcd("cluster/member/list", linearizable=True)["members"]
        self.assertEqual([(one["name"], one["clientURLs"]) for one in members],
                         [(node.name, [f"https://{node.etcd_address}"]) for node in self.nodes])
        headers = [etcd("maintenance/status")["header"] for etcd in self.all]
        self.assertEqual([header["member_id"] for header in headers], [one["ID"] for one in members])
        self.assertEqual(len({header["cluster_id"] for header in headers}), 1)
        wait_until("one nominal leader", lambda: all(
            etcd("maintenance/status").get("leader") == members[0]["ID"] for etcd in self.all))
        hashes = []
        for value in b"1", b"2":
            at = revision(self.etcd("kv/put", key=b"hashed", value=value))
            for etcd in self.all:
                etcd("kv/range", key=b"hashed")
            hashes += {etcd("maintenance/hashkv", revision=at)["hash"] for etcd in self.all}
        self.assertEqual((len(hashes), len(set(hashes))), (2, 2))
        self.assertNotIn("alarms", self.etcd("maintenance/alarm", alarm="CORRUPT"))

    def test_probes_need_no_user_and_metrics_count_each_method(self):
        def get(path, identity=None):
            return self.nodes[0].request("GET", path, identity=identity, etcd=True)

        self.assertEqual(get("/version").json(), {"etcdserver": "3.5.30", "etcdcluster": "3.5.0"})
        for path in "/health", "/health?serializable=true", "/livez", "/readyz":
            wait_until(path, lambda: get(path).status == 200)
        wait_until("SERVING", lambda: self.grpc.call("/grpc.health.v1.Health/Check", {}).number(1) == 1)
        self.assertEqual(get("/metrics").status, 401)
        self.etcd.error("maintenance/downgrade")
        line = b'etcd_requests_total{method="etcdserverpb.Maintenance/Downgrade",code="Unimplemented"} 1'
        self.assertIn(line, get("/metrics", "admin").body)
        self.assertIn(line, self.nodes[0].ok("GET", "/metrics").body)


class FailureTest(unittest.TestCase):
    @timed
    def test_removal_loss_of_the_majority_and_restore(self):
        with Cluster(etcd=True, product_timeouts=True) as cluster:
            n1, n2, n3 = cluster.start()
            etcd = self.enterContext(Gateway(n1))
            channel = self.enterContext(Channel(n1))
            saved = etcd("kv/put", key=b"k", value=b"saved")["header"]
            third = etcd("cluster/member/list")["members"][2]["ID"]
            n3.kill()
            self.assertEqual(etcd.pairs(b"k"), [(b"k", b"saved")])
            remaining = etcd("cluster/member/remove", ID=third)["members"]
            self.assertEqual([member["name"] for member in remaining], ["n1", "n2"])

            renewals = channel.open(LEASE + "LeaseKeepAlive", {"hasleader": "true"})
            n2.kill()
            self.assertEqual(renewals.status(), (14, "etcdserver: no leader"))
            self.assertNotIn("leader", etcd("maintenance/status"))
            self.assertEqual(n1.request("GET", "/health", etcd=True).status, 503)
            self.assertEqual(etcd.pairs(b"k", serializable=True), [(b"k", b"saved")])
            self.assertEqual(etcd.error("kv/range", key=b"k"), (14, "there is no connection available"))

            stream = channel.open("/etcdserverpb.Maintenance/Snapshot").send({}, last=True)
            backup = b"".join(part.bytes(3) for part in iter(stream.receive, None))
            self.assertEqual((len(backup) % 512, hashlib.sha256(backup[:-32]).digest()), (32, backup[-32:]))
            for damaged in backup[:-1], backup + b"\0":
                self.assertNotEqual(cluster.cli("snapshot", "verify", "-", stdin=damaged).returncode, 0)
            (cluster.path / "backup").write_bytes(backup)
            n1.wipe().start("--restore=backup").wait_until_ready()
            restored = self.enterContext(Gateway(n1))("kv/range", key=b"k")
            self.assertEqual(decoded(restored["kvs"][0]["value"]), b"saved")
            self.assertNotEqual(restored["header"]["cluster_id"], saved["cluster_id"])
            self.assertGreater(revision(restored), 10 ** 9)

    @full_run_only
    def test_a_stopping_node_withdraws_its_contenders(self):
        with Cluster(etcd=True) as cluster:
            n1, n2, _ = cluster.start()
            etcd = self.enterContext(Gateway(n1))
            for lease in 1, 2:
                etcd("lease/grant", ID=lease, TTL=600)
            etcd("lock/lock", name=b"l", lease=1)
            waiting = self.enterContext(Channel(n2)).open("/v3lockpb.Lock/Lock")
            waiting.send({1: "l", 2: 2}, last=True)
            wait_until("the contender's key", lambda: etcd.pairs(b"l/2"))
            n2.process.terminate()
            self.assertEqual(waiting.status(), (14, "there is no connection available"))
            self.assertEqual(etcd.pairs(b"l/2"), [])

    def test_a_cluster_without_the_store_names_the_setting(self):
        with Cluster(1, etcd=True, tls=False, settings='machine = "append_log"') as cluster:
            code, text = self.enterContext(Gateway(cluster.start()[0])).error("kv/put", key=b"k")
            self.assertEqual((code, "cluster.machine" in text), (9, True))

    @full_run_only
    def test_an_upgraded_cluster_is_served_once_its_feature_level_is_raised(self):
        cluster = self.enterContext(ArchivedCluster(BUILD, "4716c50/raft-stopped"))
        address = f"127.0.0.1:{cluster.port(2379)}"
        row = f'http = "{cluster.http_address("n1")}"'
        cluster.config.write_text(cluster.config.read_text().replace(row, f'{row}, etcd = "{address}"'))
        cluster.start()
        connection = http.client.HTTPConnection(address, timeout=TIMEOUT_SECONDS)
        self.addCleanup(connection.close)

        def put():
            connection.request("POST", "/v3/kv/put", '{"key": "YQ=="}')
            return json.load(connection.getresponse())

        wait_until("the refusal", lambda: "needs feature level 5" in put()["message"])
        wait_until("level 5", lambda: cluster.request("n1", "/cluster/level", "PUT", '{"level":5}')[0] == 200)
        wait_until("a write", lambda: "header" in put())
