# SPDX-License-Identifier: BSD-3-Clause
"""What Watch streams and waiting calls may cost a node, and how they end when their user loses access."""
import unittest

from cluster import Cluster, full_run_only, wait_until
from etcd_json import Gateway, decoded
from etcd_watch_test import KEY, RANGE_END, Watch
from grpc_client import Channel, prefixed

LOCK, ELECTION = "/v3lockpb.Lock/Lock", "/v3electionpb.Election/"
PERMISSION_DENIED, UNAUTHENTICATED = 7, 16


class LimitsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(1, etcd=True))
        [cls.node] = cls.cluster.start()
        cls.etcd = cls.enterClassContext(Gateway(cls.node))

    def grant(self, user, prefix):
        grants = [{"verbs": ["read", "write"], "prefix": prefix}]
        self.node.ok("PUT", f"/access/roles/{user}", {"grants": grants})

    def add_user(self, user, prefix):
        """Returns a connection without a certificate, and the metadata of the user's calls."""
        self.grant(user, prefix)
        self.node.ok("PUT", f"/access/users/{user}", {"roles": [user]})
        created = self.node.ok("POST", "/access/tokens", {"user": user}).json()
        return self.enterContext(Channel(self.node, identity=None)), {"token": created["token"]}

    def count(self, name):
        return len(self.etcd.pairs(name + b"/", range_end=name + b"0"))

    def test_waiting_calls_end_when_their_user_loses_access(self):
        calls = []
        codes = {"demoted": PERMISSION_DENIED, "removed": UNAUTHENTICATED, "renewed": UNAUTHENTICATED}
        for user, code in codes.items():
            channel, token = self.add_user(user, user)
            name = user.encode()
            self.etcd("election/campaign", name=name, lease=self.etcd("lease/grant", TTL=600)["ID"])
            observer = channel.open(ELECTION + "Observe", token).send({1: name}, last=True)
            observer.receive()
            calls.append((observer, code))
            for method in LOCK, ELECTION + "Campaign":
                lease = channel.call("/etcdserverpb.Lease/LeaseGrant", {1: 600}, token).number(2)
                calls.append((channel.open(method, token).send({1: name, 2: lease}, last=True), code))
            wait_until("the contenders", lambda: self.count(name) == 3)
        self.grant("demoted", "other")
        self.node.ok("DELETE", "/access/users/removed")
        for token in self.node.ok("GET", "/access/tokens").json()["tokens"]:
            if token["user"] == "renewed":
                self.node.ok("DELETE", f"/access/tokens/{token['number']}")
        self.assertEqual([call.status()[0] for call, _ in calls], [code for _, code in calls])
        wait_until("the withdrawal of the contenders", lambda: self.count(b"renewed") == 1)

    def test_calls_with_an_api_token_outlast_a_new_password(self):
        channel, token = self.add_user("patient", "patient")
        held = self.etcd("lock/lock", name=b"patient", lease=self.etcd("lease/grant", TTL=600)["ID"])
        lease = channel.call("/etcdserverpb.Lease/LeaseGrant", {1: 600}, token).number(2)
        waiting = channel.open(LOCK, token).send({1: b"patient", 2: lease}, last=True)
        wait_until("the contender", lambda: self.count(b"patient") == 2)
        watch = Watch(channel, token)
        watch.create({KEY: decoded(held["key"])})
        self.node.ok("PUT", "/access/users/patient", {"password": "another password"})
        self.etcd("lock/unlock", key=decoded(held["key"]))
        waiting.receive()
        self.assertEqual(waiting.status()[0], 0)
        self.assertEqual(len(watch.events(1)), 1)

    def test_an_election_takes_values_that_fill_a_request(self):
        values = [bytes([number]) * (1536 * 1024 - 100) for number in range(3)]
        lease = int(self.etcd("lease/grant", TTL=600)["ID"])
        with Channel(self.node) as channel:
            observer = channel.open(ELECTION + "Observe").send({1: "large"}, last=True)
            for value in values[:2]:
                leader = channel.call(ELECTION + "Campaign", {1: "large", 2: lease, 3: value}).bytes(2)
                self.assertTrue(observer.receive().message(2).bytes(5) == value)
            channel.call(ELECTION + "Proclaim", {1: leader, 2: values[2]})
            self.assertTrue(observer.receive().message(2).bytes(5) == values[2])
        self.assertTrue(decoded(self.etcd("election/leader", name=b"large")["kv"]["value"]) == values[2])

    def test_a_stream_whose_client_does_not_read_stops_taking_requests(self):
        refused, large = prefixed({1: {KEY: "b", RANGE_END: "a"}}), prefixed({1: {KEY: "k" * 4000}})
        with Channel(self.node) as channel:
            watch = Watch(channel)
            watch.stream.stalled = True
            watch.create({KEY: "flood"})
            self.etcd("kv/put", key=b"flood", value=bytes(1_500_000))
            wait_until("the event to begin", lambda: channel.ping() or watch.stream.body)
            sent = 0
            for _ in range(5):
                while min(watch.stream.window, channel.window) >= len(large):
                    watch.stream.send_bytes(large)
                    sent += 1
                channel.ping()
            self.assertLessEqual(sent * len(large), channel.initial_window + 100_000)
            watch.stream.resume()
            watch.stream.send_bytes(refused)
            self.assertEqual(len(watch.events(1)), 1)
            self.assertEqual([watch.next().canceled for _ in range(sent + 1)], [False] * sent + [True])

    @full_run_only
    def test_one_user_cannot_take_all_memory_for_watched_keys(self):
        greedy, modest = (Watch(*self.add_user(user, "k")) for user in ("greedy", "modest"))
        request = {KEY: "k" * 4096}
        reason = ""
        while not reason:
            greedy.stream.send_bytes(prefixed({1: request}) * 100)
            reason = max(greedy.next().reason for _ in range(100))
        self.assertIn("this user has reached its share", reason)
        self.assertFalse(modest.create(request).canceled)
        greedy.stream.send({2: {1: 0}})
        greedy.stream.send({2: {1: 1}})
        self.assertEqual([greedy.next().id for _ in range(2)], [0, 1])
        self.assertFalse(greedy.create(request).canceled)
