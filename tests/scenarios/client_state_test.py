# SPDX-License-Identifier: BSD-3-Clause
"""Connections, cursors, positions and locks stay valid, or say that they are not."""
import contextlib
import http.client
import sys
import unittest
from urllib.parse import quote

from backup_rig import create_keyspace
from cli_support import QUORATE
from cluster import ROOT, Cluster, wait_until
from etcd_json import Gateway

sys.path.append(str(ROOT / "samples/python"))
import quorate  # noqa: E402


class SharedReader:
    """Lets several responses read from one buffer."""

    def __init__(self, connection):
        self.file = connection.sock.makefile("rb")

    def makefile(self, _):
        return self

    def close(self):
        pass

    def __getattr__(self, name):
        return getattr(self.file, name)


def pipeline(node, requests):
    with contextlib.closing(node.connect()) as connection:
        connection.connect()
        connection.sock.sendall("".join(
            f"{line} HTTP/1.1\r\nHost: localhost\r\nContent-Length: {len(body)}\r\n\r\n{body}"
            for line, body in requests).encode())
        reader, bodies = SharedReader(connection), []
        for _ in requests:
            response = http.client.HTTPResponse(reader)
            response.begin()
            bodies.append(response.read())
        reader.file.close()
        return bodies


class ClientState(unittest.TestCase):
    def open(self, size=1):
        self.cluster = self.enterContext(Cluster(size, tls=False, etcd=True))
        self.node = self.cluster.start()[0]

    def test_pipelined_requests_take_effect_in_order(self):
        self.open(3)
        create_keyspace(self.node, "data", replicas=3)
        for key in "/kv/a", "/keyspaces/data/kv/a":
            requests = [request for number in range(100) for request in (
                (f"PUT {key}", "stale"), (f"PUT {key}", str(number)), (f"GET {key}", ""))]
            self.assertEqual(pipeline(self.node, requests)[2::3], [b"%d" % number for number in range(100)])

    def test_a_client_does_not_fail_over_to_another_cluster(self):
        self.open()
        [foreign] = self.enterContext(Cluster(1, tls=False)).start()
        client = quorate.Cluster(self.node.address, foreign.address, patience=2)
        client.put("a", "1")
        self.node.kill()
        self.assertRaises((quorate.Refused, quorate.Unreachable), client.put, "a", "2")
        self.assertEqual(foreign.request("GET", "/kv/a").status, 404)
        refusal = foreign.request("PUT", "/kv/a", "2", {"X-Quorate-Cluster": "demo/1234"})
        self.assertEqual((refusal.status, refusal.json()["error"]), (421, "wrong_cluster"))

    def test_doctor_reports_a_node_of_another_cluster_without_waiting_for_it(self):
        self.open()
        [foreign] = self.enterContext(Cluster(1, tls=False)).start()
        both = f"--endpoints={self.node.address},{foreign.address}"
        result = self.cluster.cli("--timeout=10m", both, "doctor")
        self.assertRegex(result.stdout, b"histories|another cluster")
        self.assertNotIn(b"unreachable", result.stdout)

    def test_a_scan_reads_each_shard_at_one_moment(self):
        self.open()
        create_keyspace(self.node, "data")
        keys = [f"{{{tag}}}{name}" for tag in "abc" for name in "xyz"]

        def write_all(value):
            for key in keys:
                self.node.ok("PUT", "/keyspaces/data/kv/" + quote(key), value)

        write_all("old")
        page = self.node.ok("GET", "/keyspaces/data/kv?limit=2").json()
        write_all("new")
        entries = page["entries"]
        while page.get("next"):
            page = self.node.ok("GET", "/keyspaces/data/kv?limit=2&after=" + quote(page["next"])).json()
            entries += page["entries"]
        self.assertEqual([(one["key"], one["value"]) for one in entries], [(key, "old") for key in keys])

    def test_a_position_in_a_lost_part_of_the_log_is_refused(self):
        self.open()
        self.node.ok("POST", "/append_log", {"key": "a", "value": "kept"})
        (self.cluster.path / "saved").write_bytes(self.node.ok("GET", "/snapshot").body)
        lost = [self.node.ok("POST", "/append_log", {"key": "a", "value": "lost"}).json()["index"]
                for _ in range(3)]
        self.node.wipe().start("--restore=saved").wait_until_ready()
        self.assertEqual(self.node.ok("GET", "/log?from=0").json()["next"], 1)
        self.assertEqual(self.node.request("GET", f"/log?from={lost[-1] + 1}").status, 410)
        for _ in range(5):
            self.node.ok("POST", "/append_log", {"key": "a", "value": "new"})
        self.assertEqual(self.node.request("GET", f"/log?from={lost[-1] + 1}").status, 410)
        self.assertEqual([one["value"] for one in self.node.ok("GET", "/log?from=0").json()["entries"]],
                         ["kept"] + ["new"] * 5)

    def test_the_locks_of_both_ports_exclude_each_other(self):
        self.open()
        etcd = self.enterContext(Gateway(self.node))
        held = etcd("lock/lock", name=b"job", lease=etcd("lease/grant", TTL=600)["ID"])
        self.assertIn(b"holds it", self.cluster.cli("lock", "--wait=1s", "job", "--", "true").stderr)
        etcd("lock/unlock", key=held["key"])
        holder = self.cluster.spawn("holder", QUORATE, "lock", "job", "--", "sleep", "600",
                                    **self.cluster.client_environment())
        wait_until("the lock", lambda: self.node.request("GET", "/kv/job").status == 200)
        with contextlib.closing(self.node.connect(etcd=True)) as connection:
            lease = etcd("lease/grant", TTL=600)["ID"]
            connection.request("POST", "/v3/lock/lock", f'{{"name":"am9i","lease":"{lease}"}}')
            connection.sock.settimeout(1)
            self.assertRaises(TimeoutError, connection.sock.recv, 1)
            holder.terminate()
            connection.sock.settimeout(60)
            self.assertEqual(connection.getresponse().status, 200)
