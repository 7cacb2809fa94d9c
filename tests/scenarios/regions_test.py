# SPDX-License-Identifier: BSD-3-Clause
"""A cluster works over delayed and broken links, and shows its round trips.

The default timeouts must suffice on such links. Requests wait for a majority, so a stall fails no test.
"""
import base64
import json
import re
import unittest

from cluster import FULL_RUN, Cluster, wait_until
from delayed_links import DelayedLinks

PATIENT = "wait=true&timeout_ms=60000"
FAR_MS = 500 if FULL_RUN else 80


def distance(one, other):
    """n1 and n2 share a region, and every other node has its own."""
    return 20 if {one, other} == {"n1", "n2"} else FAR_MS


def metric(node, name):
    found = re.search(rf"(?m)^{re.escape(name)} (\S+)$", node.ok("GET", "/metrics").body.decode())
    return found and float(found[1])


def write_and_read(test, writer, reader):
    key = f"/kv/{writer.name}-{reader.name}?{PATIENT}"
    writer.ok("PUT", key, writer.name)
    test.assertEqual(reader.ok("GET", key).body.decode(), writer.name)


class RegionsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(etcd=True, product_timeouts=True))
        cls.links = DelayedLinks(cls.cluster, distance)
        cls.n1, cls.n2, cls.n3 = cls.cluster.start()
        # It falls asleep while the other tests run.
        cls.n1.ok("PUT", "/keyspaces/users?timeout_ms=60000", {"shards": 1})
        cls.n3.ok("PUT", f"/keyspaces/users/kv/alice?{PATIENT}", "1")

    def test_a_lease_expires_everywhere(self):
        lease = self.n3.ok("POST", f"/leases?{PATIENT}", {"ttl_ms": 600_000}).json()["id"]
        self.n3.ok("PUT", f"/kv/kept?lease={lease}&{PATIENT}", "1")
        self.n3.ok("PUT", f"/kv/brief?ttl_ms=200&{PATIENT}", "1")
        wait_until("the key to expire", lambda: self.n1.request("GET", "/kv/brief").status == 404)
        self.assertEqual(self.n1.ok("GET", f"/kv/kept?{PATIENT}").body, b"1")
        self.n2.ok("DELETE", f"/leases/{lease}?{PATIENT}")

    def test_every_node_shows_the_round_trips_and_limits(self):
        def complete():
            members = json.loads(self.cluster.cli("--json", "member", "latency").stdout)["members"]
            return all(len(one["round_trips_ms"]) == len(members) - 1 for one in members) and members

        members = wait_until("all round trips", complete)
        # A busy machine lengthens a round trip, but nothing shortens one.
        for one in members:
            for other, measured in one["round_trips_ms"].items():
                self.assertGreaterEqual(measured, distance(one["name"], other))
            nearest = sorted(one["round_trips_ms"].values())[len(members) // 2 - 1]
            self.assertEqual(one["quorum_round_trip_ms"], nearest)
        rows = [line.split() for line in self.cluster.cli("member", "latency").stdout.decode().splitlines()]
        self.assertRegex(" ".join(rows[-len(members)]), r"^n1 (\d+\.\d|-) 0\.0 (\d+\.\d|-) (\d+\.\d|-)")
        for name in ("quorate_quorum_rtt_seconds", 'quorate_peer_min_rtt_seconds{peer="n1"}'):
            self.assertGreaterEqual(wait_until(name, lambda: metric(self.n3, name)), FAR_MS / 1000)

    def test_the_etcd_port_serves_every_site(self):
        key, value = (base64.b64encode(text).decode() for text in (b"afar", b"1"))
        wait_until("the put", lambda: self.n3.request("POST", "/v3/kv/put", {"key": key, "value": value},
                                                      etcd=True).status == 200)
        for node in (self.n1, self.n3):
            found = wait_until("the range", lambda: node.request("POST", "/v3/kv/range", {"key": key},
                                                                 etcd=True).json().get("kvs"))
            self.assertEqual(found[0]["value"], value)

    def test_the_idle_keyspace_sleeps_and_wakes(self):
        for node in (self.n1, self.n2, self.n3):
            wait_until(f"the shard to sleep on {node.name}",
                       lambda: any(one["asleep"] for one in node.ok("GET", "/cluster").json()["shards"]))
        self.assertEqual(self.n2.ok("GET", f"/keyspaces/users/kv/alice?{PATIENT}").body, b"1")

    def test_the_members_grow_by_a_distant_node(self):
        n4 = self.links.add(self.cluster.add_node()).start(f"--join={self.n1.address}")
        wait_until("n4 to be a member", lambda: n4.request("GET", "/cluster").json().get("member"))
        write_and_read(self, n4, self.n1)


class BrokenLinkTest(unittest.TestCase):
    def test_a_raft_follower_without_a_link_to_the_leader_serves_clients(self):
        with Cluster(protocol="raft", tls=False, product_timeouts=True) as cluster:
            links = DelayedLinks(cluster, lambda *_: 10)
            nodes = cluster.start()
            leader = wait_until("a leader", lambda: next(
                (node for node in nodes if metric(node, "quorate_raft_is_leader")), None))
            follower = next(node for node in nodes if node is not leader)
            links.broken.add(frozenset((leader.name, follower.name)))
            wait_until("the link to break", lambda: metric(
                follower, f'quorate_peer_connected{{peer="{leader.name}"}}') == 0)
            write_and_read(self, follower, leader)
            write_and_read(self, leader, follower)
