# SPDX-License-Identifier: BSD-3-Clause
"""A node catches up from slow peers, under steady writes, and on a disk that holds the state once."""
import contextlib
import json
import os
import subprocess
import threading
import unittest

from cluster import BUILD, Cluster, full_run_only, preloading, wait_until
from full_disk_test import in_private_mounts, write

SLOW_READS = BUILD / "tests/libslow_reads.so"
SETTINGS = f"limits {{ log-bytes = {2 << 20}, store-memory = {24 << 20} }}"
VALUE_BYTES = 100_000


def put(node, path):
    value = os.urandom(VALUE_BYTES)
    wait_until("a write", lambda: write(node, "PUT", path, value).status == 200)
    return value


def fill(node, prefix, count):
    return {f"{prefix}{number}": put(node, f"{prefix}{number}") for number in range(count)}


def restart(nodes, **environment):
    """Empties the caches from which the protocol would serve a node that is behind."""
    for node in nodes:
        node.stop().start(**environment).wait_until_ready()


def snapshot_of(node):
    """Returns the node's snapshot transfer, of group 0 or of a shard, or an empty dictionary."""
    view = node.ok("GET", "/cluster").json()
    entries = [view["catching_up"], *view["shards"]]
    return next((entry["snapshot"] for entry in entries if "snapshot" in entry), {})


def metric(node, name):
    lines = node.ok("GET", "/metrics").body.decode().splitlines()
    return next(float(line.split()[-1]) for line in lines if line.startswith(f"quorate_{name} "))


def findings(cluster, node):
    report = json.loads(cluster.cli("--json", "doctor").stdout)
    return {entry["check"]: entry["message"] for entry in report["problems"] + report["warnings"]
            if entry["node"] == node.name}


@contextlib.contextmanager
def steady_writes(node):
    """Up to 2 MB a second, so the log lasts for about a second."""
    done = threading.Event()

    def run():
        while not done.wait(0.05):
            put(node, "/kv/hot")
    thread = threading.Thread(target=run)
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join()


class CatchUp(unittest.TestCase):
    def check_values(self, node, values):
        for path, value in values.items():
            wait_until(f"{path} on {node.name}",
                       lambda: node.request("GET", path + "?consistency=local").body == value)

    def start_with_slow_peers(self, cluster, count):
        """Returns the values that n3, which is stopped, has missed."""
        if not SLOW_READS.exists():
            self.skipTest(f"{SLOW_READS} is not built")
        slow = preloading("slow_reads", QUORATE_SLOW_READS=str(cluster.path / "slow"))
        n1, _, n3 = cluster.start(**slow)
        n1.ok("PUT", "/history", {"bytes_max": 1 << 20})
        n3.stop()
        values = fill(n1, "/kv/k", count)
        # A stop flushes the state, and the next start truncates the log.
        restart(cluster.nodes[:2])
        # An acceptor forgets its votes only while the log moves on. With them, n3 would need no snapshot.
        beyond = metric(n1, "log_durable_index") + 20
        with steady_writes(n1):
            for node in cluster.nodes[:2]:
                wait_until("the log to be truncated", lambda: metric(node, "log_first_index") > beyond)
        restart(cluster.nodes[:2], **slow)
        (cluster.path / "slow").touch()
        return values

    def test_one_snapshot_from_slow_peers_under_steady_writes(self):
        with Cluster(settings=SETTINGS, tls=False) as cluster:
            n1, _, n3 = cluster.nodes
            values = self.start_with_slow_peers(cluster, 50)
            with steady_writes(n1):
                n3.start()
                wait_until("an estimate", lambda: metric(n3, "sync_snapshot_size_bytes") > 4_000_000)
                self.assertIn(b"receiving a snapshot", n3.request("GET", "/readyz").body)
                self.assertIn("n3 is receiving a snapshot from n", findings(cluster, n3)["catch_up"])
                wait_until("a read", lambda: n3.request("GET", "/kv/k0?timeout_ms=1000").status == 200)
            self.check_values(n3, values)
            self.assertEqual(n3.log().count("installing a snapshot"), 1)
            self.assertNotIn("catch-up restart", n3.log())
            self.assertIn("copying a snapshot from n", n3.log())

    @full_run_only
    def test_a_killed_receiver_keeps_what_it_has_copied(self):
        with Cluster(settings=SETTINGS, tls=False) as cluster:
            n3 = cluster.nodes[2]
            values = self.start_with_slow_peers(cluster, 200)
            n3.wipe().start(f"--join={cluster.nodes[0].address}")
            cluster.spawn("replace", BUILD / "runtime/quorate", "member", "replace", "n3",
                          QUORATE_ENDPOINTS=cluster.nodes[0].address)
            wait_until("half of the copy", lambda: snapshot_of(n3).get("done_bytes", 0) > 12_000_000)
            n3.kill()
            (cluster.path / "slow").unlink()
            self.check_values(n3.start(), values)
            self.assertLess(metric(n3, "sync_received_bytes_total"), 15_000_000)

    def fall_behind_on_a_small_disk(self, cluster, free_mib, prefix=""):
        """Returns the values. n3 is stopped, and has room for them once."""
        n1, n2, n3 = cluster.nodes
        n3.directory.mkdir()
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=256m,mode=700", "small", n3.directory],
                       check=True)
        cluster.callback(subprocess.run, ["umount", "--lazy", n3.directory])
        cluster.start()
        if prefix:
            n1.ok("PUT", f"{prefix}?timeout_ms=60000", {"shards": 1, "replicas": 3})
            n1.wait_until_stable(prefix.split("/")[-1])
        values = fill(n1, prefix + "/kv/k", 400)
        self.check_values(n3, dict(list(values.items())[-1:]))
        n3.stop()
        values |= fill(n1, prefix + "/kv/new", 80)
        restart([n1, n2])
        space = os.statvfs(n3.directory)
        (n3.directory / "ballast").write_bytes(bytes(space.f_bavail * space.f_frsize - (free_mib << 20)))
        return values

    @in_private_mounts
    def test_a_state_is_dropped_for_a_snapshot_only_while_two_others_have_one(self):
        with Cluster(settings=SETTINGS, tls=False) as cluster:
            _, n2, n3 = cluster.nodes
            values = self.fall_behind_on_a_small_disk(cluster, 44)
            n2.stop()
            n3.start()
            wait_until("the lack of space", lambda: snapshot_of(n3).get("obstacle"))
            self.assertGreater(metric(n3, "sync_snapshot_missing_bytes"), 0)
            self.assertIn("fewer than two reachable nodes", findings(cluster, n3)["catch_up_space"])
            self.assertEqual(n3.ok("GET", "/kv/k0?consistency=local").body, values["/kv/k0"])
            n2.start()
            self.check_values(n3, values)
            self.assertIn("dropping the state", n3.log())
            self.assertEqual(n3.log().count(" boot "), 2)

    @full_run_only
    @in_private_mounts
    def test_a_shard_replica_drops_its_state_and_survives_kills(self):
        with Cluster(settings=SETTINGS, tls=False) as cluster:
            n3 = cluster.nodes[2]
            values = self.fall_behind_on_a_small_disk(cluster, 150, "/keyspaces/users")
            n3.start()
            wait_until("the state to be dropped", lambda: "dropping the state" in n3.log())
            n3.kill().start()
            wait_until("the copy", lambda: snapshot_of(n3).get("done_bytes")
                       or "installing a snapshot" in n3.log() or "restored the state" in n3.log())
            n3.kill().start()

            def applied(node):
                shards = node.ok("GET", "/cluster").json()["shards"]
                return [(shard["applied"], shard["quarantined"]) for shard in shards]
            wait_until("the replica to return", lambda: applied(n3) == applied(cluster.nodes[0]))
            self.check_values(n3, values)
