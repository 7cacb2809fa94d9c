# SPDX-License-Identifier: BSD-3-Clause
"""Nodes keep one command line for their whole life, as in a StatefulSet."""
import contextlib
import http.client
import itertools
import random
import threading
import time
import unittest

from cluster import Cluster, Node, wait_until

PREFIXES = ("/kv", "/keyspaces/users/kv")


class PatternCluster(Cluster):
    """The nodes q-0 to q-4 have loopback addresses of their own, and the same ports."""

    def __init__(self, count=3, voters=3, keyspace=True):
        super().__init__(0, tls=False)
        self.tls = True
        self.count = count
        self.voters = voters
        self.keyspace = keyspace
        self.network = f"127.{random.randrange(1, 250)}.{random.randrange(250)}"
        self.nodes = [Node(self, f"q-{i}") for i in range(5)]
        for i, node in enumerate(self.nodes):
            node.address = f"{self.network}.1{i}:28101"
        self.run_cert("init", "demo", *(f"q-{i}@{self.network}.1{i}" for i in range(5)))

    def config(self):
        return f'''cluster {{
          name = "demo"
          replace_empty = true
          timeouts {{ replace-empty = 1s }}
          nodes {{ name = "q-{{i}}", host = "{self.network}.1{{i}}", port = 27101,
                   http = "{self.network}.1{{i}}:28101", count = {self.count}, voters = {self.voters} }}
          {'keyspaces = [{ name = "users", shards = 4 }]' if self.keyspace else ""}
          tls {{ ca = "certs/ca.pem", certificate = "certs/{{node}}.pem", key = "certs/{{node}}.key" }}
        }}'''

    def start(self, *options):
        nodes = [node.start(*options) for node in self.nodes[:self.count]]
        return [node.wait_until_ready() for node in nodes]


def state(node):
    return node.request("GET", "/cluster").json()


def wait_for_members(node, voters, others=0):
    def reached():
        now = state(node)
        # A joining node shows earlier epochs while it catches up.
        return now.get("member") and (len(now["members"]), len(now["observers"])) == (voters, others)
    wait_until(f"{voters} voters and {others} others", reached)


def wait_for_shards(node):
    wait_until(f"{node.name} to have its shards", lambda: node.request("GET", "/readyz?shards").status == 200)


def wait_for_reason(node, text):
    wait_until(f"{node.name} to report {text}", lambda: text in state(node).get("reason", ""))


def put(node, path):
    wait_until("a write", lambda: node.request("PUT", path, "v").status == 200)


def get(node, path):
    wait_until("the value", lambda: node.request("GET", path).body == b"v")


@contextlib.contextmanager
def checked_writes(nodes):
    """Writes while the block runs, and then requires every acknowledged key."""
    acknowledged = {prefix: set() for prefix in PREFIXES}
    done = threading.Event()

    def write():
        for number in itertools.takewhile(lambda _: not done.wait(0.2), range(1900)):
            prefix = PREFIXES[number % 2]
            with contextlib.suppress(OSError, http.client.HTTPException):
                if random.choice(nodes).request("PUT", f"{prefix}/k{number}", "v").status == 200:
                    acknowledged[prefix].add(f"k{number}")

    writer = threading.Thread(target=write)
    writer.start()
    try:
        wait_until("the first writes", lambda: all(acknowledged.values()))
        yield
    finally:
        done.set()
        writer.join()
    for prefix, keys in acknowledged.items():
        scan = prefix + "?limit=1000"
        entries = wait_until("a scan", lambda: nodes[0].request("GET", scan).json().get("entries"))
        assert keys <= {entry["key"] for entry in entries}


class AutomaticMembership(unittest.TestCase):
    def test_all_volumes_are_lost_in_turn(self):
        with PatternCluster() as cluster:
            nodes = cluster.start()
            nodes[0].wait_until_stable("users")
            with checked_writes(nodes):
                for node in nodes:
                    wait_for_shards(node.wipe().start())
            wait_for_members(nodes[0], 3)

    def test_the_count_adds_and_drains_nodes(self):
        with PatternCluster() as cluster:
            nodes = cluster.start()
            extra = cluster.nodes[3:]
            nodes[0].wait_until_stable("users")
            with checked_writes(nodes):
                cluster.count, cluster.voters = 5, 4
                for node in extra:
                    node.start()
                wait_for_members(nodes[0], 4, 1)
                nodes[0].wait_until_stable("users", lambda now: "q-3" in str(now) and "q-4" in str(now))
                # A node that still has the old file leaves the new nodes alone.
                cluster.count, cluster.voters = 3, 3
                wait_for_shards(nodes[1].stop().start())
                self.assertNotIn("has fallen", nodes[1].log())
                cluster.count, cluster.voters = 5, 4
                wait_for_shards(nodes[1].stop().start())

                cluster.count, cluster.voters = 3, 3
                nodes[1].stop().start()
                wait_for_members(nodes[0], 3)
                for node in extra:
                    wait_until("the removal", lambda: state(node).get("safe_to_stop"))
                    node.stop()

                cluster.count, cluster.voters = 5, 4
                wait_for_shards(nodes[1].stop().start())
                for node in extra:
                    node.start()
                wait_for_members(nodes[0], 4, 1)

    def test_a_voter_serves_with_voters_that_joined_while_it_was_down(self):
        with PatternCluster(keyspace=False) as cluster:
            first, second, absent = cluster.start()
            absent.stop()
            cluster.count = cluster.voters = 5
            for node in cluster.nodes[3:]:
                node.start()
            for node in cluster.nodes[3:]:
                wait_for_members(node, 5)
                put(node, "/kv/a")
            first.kill()
            second.kill()
            cluster.count = cluster.voters = 3
            get(absent.start(), "/kv/a")

    def test_doctor_reports_a_count_that_a_keyspace_or_the_other_voters_do_not_allow(self):
        with PatternCluster(count=4, keyspace=False) as cluster:
            first, second, *_ = cluster.start()
            wait_until("the keyspace", lambda: first.request(
                "PUT", "/keyspaces/wide", {"shards": 1, "replicas": 4}).status < 300)
            first.wait_until_stable("wide", lambda shards: "q-3" in str(shards))
            cluster.count = 3
            first.stop().start()
            wait_until("the cause", lambda: "wide" in state(first).get("scale_down_blocked", ""))
            wait_until("the finding", lambda: b"problem\tscale_down" in cluster.cli("doctor").stdout)
            wait_until("the drop", lambda: first.request("DELETE", "/keyspaces/wide").status < 300)
            wait_until("the next cause",
                       lambda: "majority of the voters" in state(first).get("scale_down_blocked", ""))
            wait_for_members(first, 3, 1)
            second.stop().start()
            wait_for_members(first, 3)
            wait_until("the end of the report", lambda: "scale_down_blocked" not in state(first))

    def test_a_count_that_is_raised_again_cancels_the_drain(self):
        with PatternCluster(count=2, voters=1, keyspace=False) as cluster:
            voter, holder = cluster.start()
            wait_until("the keyspace", lambda: voter.request(
                "PUT", "/keyspaces/lone", {"shards": 4, "replicas": 1}).status < 300)
            voter.wait_until_stable("lone", lambda shards: "q-1" in str(shards))
            holder.stop()
            cluster.count = 1
            voter.stop().start().wait_until_ready()
            wait_until("the drain", lambda: state(voter)["observers"][0].get("draining"))
            cluster.count = 2
            voter.stop().start()
            wait_until("the cancellation", lambda: "q-1 stays" in voter.log())
            wait_until("its effect", lambda: "draining" not in state(voter)["observers"][0])

    def test_a_lost_majority_waits_for_a_forced_recovery_that_acts_once(self):
        with PatternCluster(keyspace=False) as cluster:
            first, second, last = cluster.start()
            put(last, "/kv/a")
            for node in (first.wipe(), second.wipe()):
                node.start()
            wait_for_reason(first, "waiting to join")
            time.sleep(3)
            self.assertEqual(state(last)["epoch"], 0)
            self.assertTrue(state(first)["empty"] and state(second)["empty"])
            self.assertEqual(first.request("GET", "/livez").status, 200)

            last.stop().start("--force-new-epoch-once=q-2:0")
            get(first, "/kv/a")
            for node in (first, second, last):
                wait_for_members(node, 3)
            lineage = state(first)["lineage"]
            last.stop().start("--force-new-epoch-once=q-2:0").wait_until_ready()
            self.assertEqual((state(last)["lineage"], len(state(last)["members"])), (lineage, 3))

    def test_nodes_with_the_option_return_after_a_forced_recovery(self):
        with PatternCluster() as cluster:
            nodes = cluster.start()
            put(nodes[0], "/keyspaces/users/kv/a")
            for node in nodes:
                node.stop()
            nodes[1].start("--force-new-epoch-once=q-1:0").wait_until_ready()
            nodes[0].start("--force-new-epoch-once=q-1:0")
            # Started together, the two could form a majority of the old history, which uses up the option.
            wait_for_members(nodes[1], 2)
            # Without the option, a node keeps its data.
            wait_for_reason(nodes[2].start(), "forcibly reconfigured")
            nodes[2].stop().start("--force-new-epoch-once=q-1:0")
            wait_for_members(nodes[1], 3)
            get(nodes[1], "/keyspaces/users/kv/a")

    def test_a_forced_recovery_that_found_a_majority_never_acts(self):
        with PatternCluster(keyspace=False) as cluster:
            nodes = cluster.start()
            put(nodes[0], "/kv/a")
            named = nodes[1].stop().start("--force-new-epoch-once=q-1:0")
            wait_until("its boot", lambda: "node boot 2" in named.log())
            self.assertIn("nothing to recover", named.kill().log())
            for node in nodes:
                node.kill()
            named.start("--force-new-epoch-once=q-1:0")
            wait_until("its start", lambda: state(named)["founded"])
            self.assertEqual(len(state(named)["members"]), 3)

    def test_empty_voters_start_no_second_cluster_beside_a_node_with_data(self):
        with PatternCluster(count=2, voters=1, keyspace=False) as cluster:
            voter, other = cluster.start()
            other.stop()
            wait_for_reason(voter.wipe().start(), "waiting for q-1")
            other.start()
            wait_for_reason(voter, "waiting to join")
            self.assertTrue(state(voter)["empty"])

    def test_a_lost_volume_with_an_outdated_count_starts_no_second_cluster(self):
        with PatternCluster(keyspace=False) as cluster:
            first, second, _ = cluster.start()
            cluster.count = cluster.voters = 1
            wait_for_reason(first.wipe().start(), "serving majority")
            put(second, "/kv/a")
            report = cluster.cli("doctor", QUORATE_ENDPOINTS=second.address).stdout
            self.assertIn(b"one of 2 histories of this cluster is on q-0", report)

    def test_a_replaced_volume_keeps_its_data_and_joins_again(self):
        with PatternCluster(count=4, keyspace=False) as cluster:
            nodes = cluster.start()
            for node in nodes[2:]:
                disks = {state(node)["disk"]}
                old = node.stop().directory
                node.directory = cluster.path / f"new-{node.name}"
                wait_for_shards(node.start())
                wait_for_members(nodes[0], 3, 1)
                disks.add(state(node)["disk"])
                node.stop().directory = old
                wait_for_shards(node.start())
                wait_for_members(nodes[0], 3, 1)
                self.assertNotIn(state(node)["disk"], disks)
                self.assertLessEqual({"identity", "journal", "state"},
                                     {path.name for path in (old / "replaced-1").iterdir()})

    def test_a_restore_happens_only_if_all_nodes_are_empty(self):
        with PatternCluster(keyspace=False) as cluster:
            nodes = cluster.start()
            put(nodes[0], "/kv/saved")
            (cluster.path / "file").write_bytes(nodes[0].ok("GET", "/snapshot").body)
            # The first nodes still find the old cluster.
            for node in (nodes[0].wipe(), nodes[1].wipe()):
                wait_for_reason(node.start("--restore-if-empty=file"), "waiting to join:")
            nodes[2].wipe().start("--restore-if-empty=file")
            for node in nodes:
                wait_for_shards(node)
            get(nodes[2], "/kv/saved")
            put(nodes[2], "/kv/later")
            get(nodes[0].wipe().start("--restore-if-empty=file"), "/kv/later")

    def test_volumes_that_return_one_by_one_overrule_an_automatic_restore(self):
        with PatternCluster(keyspace=False) as cluster:
            nodes = cluster.start()
            put(nodes[0], "/kv/saved")
            (cluster.path / "file").write_bytes(nodes[0].ok("GET", "/snapshot").body)
            put(nodes[0], "/kv/later")
            volumes = [node.stop().directory for node in nodes]
            for node in nodes:
                node.directory = cluster.path / f"unmounted-{node.name}"
            cluster.start("--restore-if-empty=file")
            for node, volume in zip(nodes[1:], volumes[1:]):
                node.stop().directory = volume
                node.start("--restore-if-empty=file")
                wait_until("the histories to meet", lambda: state(node)["history"].get("others"))
            get(nodes[1], "/kv/later")
            wait_for_reason(nodes[0], "serving majority")

    def test_a_new_disk_reports_the_shard_that_needs_the_old_one(self):
        with PatternCluster(keyspace=False) as cluster:
            first, _, last = cluster.start()
            wait_until("the keyspace", lambda: first.request(
                "PUT", "/keyspaces/lone", {"shards": 6, "replicas": 1}).status < 300)
            first.wait_until_stable("lone", lambda shards: "q-2" in str(shards))
            last.wipe().start()
            wait_until("the cause", lambda: "lone" in last.log())
            self.assertEqual(state(first)["epoch"], 0)

    def test_join_takes_a_list_with_a_dead_address(self):
        with Cluster(1) as cluster:
            first, = cluster.start()
            dead = f"127.0.0.1:{cluster.reserve_port()}"
            new = cluster.add_node().start(f"--join={dead}, https://{first.address},")

            def votes():
                now = state(new)
                self.assertFalse(now.get("safe_to_stop"))
                return now.get("member")

            wait_until("its vote", votes)
            wait_for_members(first, 2)
