# SPDX-License-Identifier: BSD-3-Clause
"""When a node reports that it is ready, and members that change their names and peer URLs."""
import select
import socket
import unittest

from cluster import TIMEOUT_SECONDS, Cluster, wait_until
from etcd_mode import EtcdCluster, Member, as_arguments, needs_etcdctl, quorate_only

READY_LINE = "ready to serve client requests"


class Supervisor:
    """The socket on which systemd awaits a service of Type=notify."""

    def __init__(self, cluster, name):
        self.socket = cluster.enter_context(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        self.socket.bind(str(cluster.path / name))
        self.variables = {"NOTIFY_SOCKET": self.socket.getsockname()}

    def hears_ready(self, seconds=TIMEOUT_SECONDS):
        return bool(select.select([self.socket], [], [], seconds)[0]) and b"READY=1" in self.socket.recv(999)


class PlainMember(Member):
    """Has peer certificates, and an http peer URL until `scheme` changes."""
    scheme = "http"

    def flags(self):
        return super().flags() | {"peer-client-cert-auth": str(self.scheme == "https").lower()}

    @property
    def peer_url(self):
        return f"{self.scheme}://127.0.0.1:{self.peer_port}"


@needs_etcdctl
class Readiness(unittest.TestCase):
    def test_three_ready_members_survive_the_loss_of_the_first(self):
        with EtcdCluster(1) as cluster:
            first, = cluster.start()
            for _ in range(2):
                added = first.add(cluster.add_node()).wait_until_ready()
            first.kill()
            wait_until("a write", lambda: added.request(
                "POST", "/v3/kv/put", {"key": "YQ=="}, etcd=True).status == 200)
            self.assertEqual(added.members()[added.name]["clientURLs"], [added.url])

    def test_a_restarted_member_serves_keys_only_once_it_has_met_a_majority(self):
        with EtcdCluster(2) as cluster:
            first, second = cluster.start()
            first("kv/put", key=b"city")
            second.kill()
            (cluster.path / f"{first.kill().name}.log").unlink()
            systemd = Supervisor(cluster, "notify")
            first.launch(*as_arguments(first.initial_flags() | first.flags()), **systemd.variables)
            # etcd leaves its connections unanswered instead.
            if not cluster.is_etcd:
                wait_until("the status", lambda: first.request(
                    "POST", "/v3/maintenance/status", {}, etcd=True).status == 200)
                self.assertIn("no connection", first.error("kv/range", key=b"city", serializable=True))
                self.assertEqual(first.request("GET", "/livez", etcd=True).status, 200)
            self.assertFalse(systemd.hears_ready(0.3))
            self.assertNotIn(READY_LINE, first.log())
            second.start()
            self.assertTrue(systemd.hears_ready())
            first.wait_for_log(READY_LINE)
            second.kill()
            self.assertEqual(first("kv/range", key=b"city", serializable=True)["count"], "1")

    @quorate_only
    def test_a_member_that_is_behind_on_a_full_disk_fails_the_read_check(self):
        def checks():
            return full.request("GET", "/readyz?exclude=cluster", etcd=True).body

        with EtcdCluster(2) as cluster:
            full, _ = [node.kill() for node in cluster.start()]
            cluster.settings = f"limits {{ disk-reserve = {1 << 40} }}"
            full.start()
            wait_until("a full disk", lambda: b"is behind, and its free disk" in checks())
            self.assertIn(b"[-]linearizable_read", checks())

    @quorate_only
    def test_native_nodes_start_one_by_one_and_a_restart_waits_for_readiness(self):
        def start(node, step):
            systemd = Supervisor(cluster, step + node.name)
            node.start(**systemd.variables)
            self.assertTrue(systemd.hears_ready())

        with Cluster(2, tls=False) as cluster:
            for node in cluster.nodes:
                start(node, "new")
            for node in [node.wait_until_ready() for node in cluster.nodes]:
                node.kill()
            for node in cluster.nodes:
                start(node, "used")
            node.ok("GET", "/readyz")


@needs_etcdctl
class Identity(unittest.TestCase):
    def test_a_renamed_member_is_listed_and_joined_under_its_new_name(self):
        with EtcdCluster(1) as cluster:
            first, = cluster.start()
            first.stop().name = "renamed"
            self.assertEqual(list(first.start().wait_until_ready().members()), ["renamed"])
            second = first.add(cluster.add_node()).wait_until_ready()
            second.kill().start().wait_until_ready()
            self.assertCountEqual(second.members(), ["renamed", second.name])

    @quorate_only
    def test_a_lost_disk_that_a_keyspace_needs_is_replaced_as_the_log_advises(self):
        def quorate(*arguments):
            result = cluster.cli(f"--endpoints={first.address}", *arguments)
            self.assertEqual(result.returncode, 0, result.stderr)

        with EtcdCluster(http=True) as cluster:
            first, _, lost = cluster.start()
            quorate("keyspace", "create", "users", "--shards=1", "--replicas=3")
            quorate("--keyspace=users", "put", "city", "Lisbon")
            lost.wipe().start("--initial-cluster-state=existing").wait_for_log("another data directory")
            self.assertIn("quorate member remove --force", lost.log())
            quorate("member", "remove", lost.wipe().name, "--force")
            first.add(lost).wait_until_ready()
            quorate("keyspace", "show", "users", "--wait=1m")

    def test_peers_change_to_https_one_at_a_time(self):
        with EtcdCluster(0) as cluster:
            # Each write needs both members, whatever their schemes.
            cluster.nodes += [PlainMember(cluster, name) for name in "ab"]
            for node in cluster.start():
                node.scheme = "https"
                node.change_members("update", node.id_of(node), f"--peer-urls={node.peer_url}")
                for one in cluster.nodes:
                    self.assertEqual(one.members()[node.name]["peerURLs"], [node.peer_url])
                node.stop().start().wait_until_ready()("kv/put", key=b"key")
                for one in cluster.nodes:
                    one.wait_until_ready()

    def test_peers_dial_with_a_certificate_that_names_no_host(self):
        with EtcdCluster(2) as cluster:
            cluster.start("--peer-client-cert-file=certs/root.pem", "--peer-client-key-file=certs/root.key")
