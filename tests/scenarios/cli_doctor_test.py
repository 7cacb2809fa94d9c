# SPDX-License-Identifier: BSD-3-Clause
"""`quorate doctor` finds each problem that these tests cause on real nodes."""
import ctypes
import ctypes.util
import json
import shutil
import unittest

from cli_support import Terminal, rows, sign_again
from cluster import BUILD, Cluster, full_run_only, wait_until
from etcd_mode import EtcdCluster


def change_state_hash(node, folder="state"):
    """Flips a bit in the hash of a stopped node's state, as a nondeterministic command would."""
    rocks = ctypes.CDLL(ctypes.util.find_library("rocksdb"))
    pointer, size, error = ctypes.c_void_p, ctypes.c_size_t, ctypes.c_char_p()

    def call(name, *arguments):
        function = getattr(rocks, f"rocksdb_{name}")
        function.restype = pointer
        return pointer(function(*arguments))

    database = call("open", call("options_create"), bytes(node.directory / folder), ctypes.byref(error))
    assert not error.value, error.value
    changed = 0
    # A key is a generation byte and a name; "a" holds the applied index and ends with the hash.
    for key in (bytes([generation]) + b"a" for generation in range(256)):
        length = size()
        row = call("get", database, call("readoptions_create"), key, size(2), ctypes.byref(length),
                   ctypes.byref(error))
        if length.value == 32:
            value = ctypes.string_at(row, 32)
            call("put", database, call("writeoptions_create"), key, size(2),
                 value[:-1] + bytes([value[-1] ^ 1]),
                 size(32), ctypes.byref(error))
            changed += 1
    call("flush", database, call("flushoptions_create"), ctypes.byref(error))
    call("close", database)
    assert changed and not error.value, error.value


class Doctor(unittest.TestCase):
    def expect(self, cluster, expected, *options):
        """Waits until the problems are exactly these (check, node) pairs, and returns the report."""
        last = {}

        def matches():
            result = cluster.cli("--json", "doctor", *options)
            last.update(json.loads(result.stdout), code=result.returncode)
            return {(problem["check"], problem["node"]) for problem in last["problems"]} == set(expected)

        try:
            wait_until("the diagnosis", matches)
        except AssertionError:
            self.fail(f"expected {expected}, got {last}")
        self.assertEqual((last["code"], last["healthy"]), (1, False) if expected else (0, True))
        self.assertTrue(all(problem["message"] and problem["remedy"] for problem in last["problems"]))
        return last

    def test_problems_of_a_running_cluster(self):
        with Cluster(settings='access = "open"') as cluster:
            first, second, third = cluster.start()
            first.ok("PUT", "/access/mode?wait=true", {"mode": "users"})
            only_first = f"--endpoints={first.address}"
            wait_until("the discovery of all nodes",
                       lambda: len(self.expect(cluster, [], only_first)["nodes"]) == 3)

            first.ok("PUT", "/access/mode?wait=true", {"mode": "open"})
            self.expect(cluster, [("access", "")])
            self.assertIn(["problem", "access", "-"], [row[:3] for row in rows(cluster.cli("doctor").stdout)])
            with Terminal("doctor", **cluster.client_environment()) as terminal:
                self.assertEqual(terminal.finish(), 1)
            self.assertRegex(terminal.screen, rb"problem: access is open.*\n  remedy: ")
            first.ok("PUT", "/access/mode?wait=true", {"mode": "users"})

            absent = {"name": "n9", "disk": "abc", "host": "127.0.0.1", "port": cluster.reserve_port()}
            self.assertEqual(first.request("POST", "/cluster/nodes?timeout_ms=100&wait=true", absent).status,
                             202)
            wait_until("the admission", lambda: first.ok("GET", "/cluster").json()["observers"])
            self.expect(cluster, [("reconfiguration", "")], "--stuck-after=300")
            self.assertEqual(cluster.cli("member", "remove", "n9", "--timeout=60s").returncode, 0)

            third.stop()
            self.expect(cluster, [("unreachable", "n3"), ("tolerance", "")], only_first)
            for _ in range(40):
                first.ok("PUT", "/kv/k?wait=true", "v")
            self.expect(cluster, [("unreachable", "n3"), ("tolerance", ""), ("lag", "n3")], "--lag-max=20")

            sign_again(cluster.path / "certs", "n3", 3)
            reserve = min(shutil.disk_usage(cluster.path).total, 1 << 40)
            cluster.settings = f"limits {{ disk-reserve = {reserve} }}"
            third.start()
            self.expect(cluster, [("certificate", "n3"), ("disk", "n3")], only_first)

            second.kill()
            third.kill()
            self.expect(cluster, [("unreachable", "n2"), ("unreachable", "n3"), ("majority", "")])
            sign_again(cluster.path / "certs", "admin", 3)
            first.kill()
            self.expect(cluster, [("unreachable", first.address), ("certificate", "")], only_first)

    @full_run_only
    def test_diverged_state(self):
        with Cluster() as cluster:
            first, second, third = cluster.start()
            for node in (second, third):
                first.ok("PUT", "/kv/k?wait=true", "v")
                node.ok("GET", "/kv/k?wait=true")
            third.stop()
            change_state_hash(second.stop())
            # Without the third node, no majority can repair it.
            second.start()
            self.expect(cluster,
                        [("diverged", "n1"), ("diverged", "n2"), ("unreachable", "n3"), ("tolerance", "")])
            third.start()
            wait_until("the repair", lambda: self.expect(cluster, [])["warnings"])
            self.assertEqual(self.expect(cluster, [])["warnings"][0]["check"], "diverged")

    def test_a_repaired_shard_is_a_warning(self):
        with Cluster() as cluster:
            first, second, _ = cluster.start()
            first.ok("PUT", "/keyspaces/users?timeout_ms=60000", {"shards": 1})
            first.wait_until_stable("users")
            second.ok("PUT", "/keyspaces/users/kv/k?wait=true", "v")
            [replica] = second.ok("GET", "/cluster").json()["shards"]
            change_state_hash(second.stop(), f"shards/{replica['group']}")
            second.start()

            def is_repaired():
                first.request("PUT", "/keyspaces/users/kv/k", "v")
                return "state repaired" in second.log()

            wait_until("the repair", is_repaired)
            [warning] = [one for one in self.expect(cluster, [])["warnings"] if one["check"] == "diverged"]
            self.assertEqual(warning["node"], "n2")
            self.assertIn("shards/*.diverged-*", warning["remedy"])
            self.assertTrue(list(second.directory.glob("shards/*.diverged-*")))

    @full_run_only
    def test_mixed_versions_and_a_lost_disk(self):
        with Cluster() as cluster:
            version = json.loads(cluster.cli("--json", "version").stdout)["version"].encode()
            other = cluster.path / "other/runtime/node_runtime"
            other.parent.mkdir(parents=True)
            program = (BUILD / "runtime/node_runtime").read_bytes()
            other.write_bytes(program.replace(version + b"\0", b"9" + version[1:] + b"\0"))
            other.chmod(0o755)
            third = cluster.start()[2]
            third.stop().start(build=cluster.path / "other")
            self.assertIn(" on n3", self.expect(cluster, [("versions", "")])["problems"][0]["message"])
            third.wipe().start()
            report = self.expect(cluster, [("membership", "n3"), ("unreachable", "n3"), ("tolerance", "")])
            self.assertIn("quorate member replace n3", report["problems"][0]["remedy"])

    def test_a_native_cluster_with_etcds_name_gets_native_remedies(self):
        with Cluster(1, etcd=True) as cluster:
            shutil.rmtree(cluster.path / "certs")
            cluster.run_cert("init", "etcd", "n1")
            config = cluster.config()
            cluster.config = lambda: config.replace('"demo"', '"etcd"')
            [node] = cluster.start()
            wait_until("the etcd address", lambda: "etcd" in node.ok("GET", "/cluster").json()["members"][0])
            report = cluster.cli("doctor").stdout
            self.assertIn(b"start nodes with --join", report)
            self.assertNotIn(b"etcdctl", report)
            self.assertEqual(node.ok("GET", "/cluster").json()["mode"], "native")

    def test_etcd_mode_gets_etcds_remedies(self):
        with EtcdCluster(1, http=True) as cluster:
            [member] = cluster.start()
            self.assertEqual(member.ok("GET", "/cluster").json()["mode"], "etcd")
            self.assertIn(b"etcdctl auth enable", cluster.cli("doctor").stdout)
            self.assertIn(b"etcdctl auth enable", member.ok("GET", "/doctor").body)
