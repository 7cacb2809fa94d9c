# SPDX-License-Identifier: BSD-3-Clause
"""A full cluster can be emptied, the space returns to the file system, and writes resume."""
import os
import shutil
import subprocess
import sys
import unittest

from cluster import FULL_RUN, Cluster, wait_until

DISK_MIB = 200
RESERVE_MIB = 64
VALUE = os.urandom(250_000)
PRIVATE_MOUNTS = ["unshare", "--mount", *([] if os.geteuid() == 0 else ["--map-root-user"])]


def in_private_mounts(test):
    """Runs the test in a process with its own mount namespace."""
    def run(self):
        if os.environ.get("QUORATE_PRIVATE_MOUNTS"):
            return test(self)
        if subprocess.run([*PRIVATE_MOUNTS, "true"], capture_output=True).returncode != 0:
            self.skipTest("this user cannot create a mount namespace")
        subprocess.run([*PRIVATE_MOUNTS, sys.executable, "-m", "unittest", self.id()], check=True,
                       env=os.environ | {"QUORATE_PRIVATE_MOUNTS": "1"})
    return run


def mount_small_disks(cluster, nodes, mib=DISK_MIB):
    for node in nodes:
        node.directory.mkdir()
        subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={mib}m,mode=700", "small", node.directory],
                       check=True)
        cluster.callback(subprocess.run, ["umount", "--lazy", node.directory])


def start_on_small_disks(cluster, **settings):
    mount_small_disks(cluster, cluster.nodes)
    return cluster.start(**settings)


def write(node, method, path, body=None):
    return node.request(method, f"{path}{'&' if '?' in path else '?'}timeout_ms=60000", body)


def fill(node, request):
    """Writes until the cluster is full, and returns the number of successful writes."""
    count = 0
    while (status := write(node, *request(count), VALUE).status) == 200:
        count += 1
    assert status == 507 and count > 40, (status, count)
    return count


def state_bytes(node):
    files = (node.directory / "state").iterdir()
    return sum(path.stat().st_size for path in files if path.suffix in (".sst", ".blob"))


class FullDisk(unittest.TestCase):
    def cluster(self, size):
        return Cluster(size=size, settings=f"limits {{ disk-reserve = {RESERVE_MIB << 20} }}", tls=False)

    def check_emptied(self, cluster, live_bytes):
        for node in cluster.nodes:
            wait_until("free space", lambda: state_bytes(node) < live_bytes + (2 << 20))
            wait_until("writes to resume", lambda: write(node, "PUT", "/kv/again", "1").status == 200)
            self.assertEqual(node.log().count(" boot "), 1)

    @in_private_mounts
    def test_deleting_half_of_the_keys(self):
        with self.cluster(3 if FULL_RUN else 1) as cluster:
            node = start_on_small_disks(cluster)[0]
            lease = node.ok("POST", "/leases", {"ttl_ms": 600_000}).json()["id"]
            count = fill(node, lambda number: ("PUT", f"/kv/k{number:04}"))
            requests = [("PUT", f"/leases/{lease}"), ("DELETE", f"/leases/{lease}"),
                        ("PUT", "/access/roles/auditor", {"grants": []}),
                        ("POST", "/txn", {"success": [{"delete": {"key": "k0000"}}]})]
            requests += [("DELETE", f"/kv/k{number:04}") for number in range(2, count, 2)]
            for request in requests:
                response = write(node, *request)
                self.assertEqual(response.status, 200, (request, response.body))
            newest = {"revision": response.json()["revision"]}
            self.assertEqual(write(node, "POST", "/compact", newest).status, 200)
            self.check_emptied(cluster, count // 2 * len(VALUE))
            self.assertEqual(node.ok("GET", "/kv/k0001").body, VALUE)

    @in_private_mounts
    def test_trimming_the_log(self):
        with self.cluster(3 if FULL_RUN else 1) as cluster:
            node = start_on_small_disks(cluster)[0]
            count = fill(node, lambda _: ("POST", "/command?service=0&key=k"))
            self.assertEqual(write(node, "POST", "/log/trim", {"before": count}).status, 200)
            self.check_emptied(cluster, 0)

    @in_private_mounts
    def test_one_full_member_pauses_and_returns_when_the_data_is_deleted(self):
        with Cluster(tls=False) as cluster:
            n1, _, n3 = cluster.nodes
            mount_small_disks(cluster, [n3], 64)
            cluster.start()
            for number in range(280):
                wait_until("a write", lambda: write(n1, "PUT", f"/kv/k{number}", VALUE).status == 200)
            wait_until("the pause", lambda: "pausing replication" in n3.log())
            n3.kill().start()
            wait_until("a failed probe", lambda: b"below the reserve" in n3.request("GET", "/readyz").body)
            # With a little more room, it catches up at full speed, and must stop in time.
            pauses = n3.log().count("pausing replication")
            size = shutil.disk_usage(n3.directory).used + (22 << 20)
            subprocess.run(["mount", "-o", f"remount,size={size}", n3.directory], check=True)
            wait_until("another pause", lambda: n3.log().count("pausing replication") > pauses)
            for number in range(1, 280):
                response = write(n1, "DELETE", f"/kv/k{number}")
            n1.ok("POST", "/compact?timeout_ms=60000", {"revision": response.json()["revision"]})
            wait_until("the deletes", lambda: n3.request("GET", "/kv/k1").status == 404)
            self.assertEqual(n3.wait_until_ready().ok("GET", "/kv/k0").body, VALUE)
            self.assertEqual(n3.log().count(" boot "), 2)
