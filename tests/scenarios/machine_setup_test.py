# SPDX-License-Identifier: BSD-3-Clause
"""Nodes on real machines: Debian's /etc/hosts, certificates that lack a host, process 1 of a container."""
import os
import signal
import socket
import subprocess
import sys
import unittest
from collections.abc import Callable
from pathlib import Path

from cluster import BUILD, TIMEOUT_SECONDS, Cluster, Node, wait_until

UNSHARE = ["unshare", *([] if os.geteuid() == 0 else ["--map-root-user"])]
ADDRESSES = {"n1": "192.0.2.1", "n2": "192.0.2.2"}


def in_private_network(test: Callable[..., None]) -> Callable[..., None]:
    """Runs the test in a process whose only interface is a loopback device with ADDRESSES."""
    def run(self: unittest.TestCase) -> None:
        if os.environ.get("QUORATE_PRIVATE_NETWORK"):
            return test(self)
        if subprocess.run([*UNSHARE, "--net", "true"], capture_output=True).returncode != 0:
            self.skipTest("this user cannot create namespaces")
        steps = ["ip link set lo up", *(f"ip address add {one} dev lo" for one in ADDRESSES.values())]
        subprocess.run([*UNSHARE, "--net", "sh", "-ec", "; ".join([*steps, 'exec "$@"']), "sh",
                        sys.executable, "-m", "unittest", self.id()], check=True,
                       env=os.environ | {"QUORATE_PRIVATE_NETWORK": "1"})
    return run


def start_inside(node: Node, config: str, *wrapper: str) -> None:
    (node.cluster.path / f"{node.name}.conf").write_text(config)
    node.process = node.cluster.spawn(node.name, *wrapper, BUILD / "runtime/node_runtime",
                                      f"--node={node.name}", f"--config-file={node.name}.conf",
                                      f"--data-dir={node.directory}")


def start_on_debian(node: Node, addresses: dict[str, str] = ADDRESSES, tls_keys: str = "",
                    host: str = "") -> None:
    """Every host in the config file is a name, and the node's own resolves to 127.0.1.1."""
    config = node.cluster.config().replace("tls {", "tls { " + tls_keys)
    for one in node.cluster.nodes:
        config = config.replace(one.row(), one.row().replace("127.0.0.1", f"{one.name}.example"))
    if host:
        config = config.replace(f'host = "{node.name}.example"', f'host = "{host}"')
    lines = [f"{ip} {name}.example\n" for name, ip in (addresses | {node.name: "127.0.1.1"}).items()]
    (node.cluster.path / f"{node.name}.hosts").write_text("".join(lines))
    start_inside(node, config, "unshare", "--mount", "sh", "-ec", 'mount --bind "$0" /etc/hosts; exec "$@"',
                 f"{node.name}.hosts")
    wait_until("the start", lambda: "serves clients" in node.log())


def is_exposed(node: Node, port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex((ADDRESSES[node.name], port)) == 0


class MachineSetupTest(unittest.TestCase):
    @in_private_network
    def test_nodes_with_tls_are_reachable_although_their_names_are_loopback(self) -> None:
        with Cluster(2, etcd=True) as cluster:
            for node in cluster.nodes:
                start_on_debian(node)
                for port in (node.peer_port, node.http_port, node.etcd_port):
                    self.assertTrue(is_exposed(node, port))
                self.assertIn(f'using listen = "0.0.0.0:{node.peer_port}"', node.log())
            cluster.nodes[0].wait_until_ready()

    @in_private_network
    def test_a_port_without_tls_stays_on_loopback_with_a_warning(self) -> None:
        for peer_tls in (False, True):
            with Cluster(2, tls=peer_tls, settings="insecure = true") as cluster:
                node = cluster.nodes[0]
                start_on_debian(node, tls_keys="clients = false,")
                self.assertEqual(is_exposed(node, node.peer_port), peer_tls)
                self.assertFalse(is_exposed(node, node.http_port))
                self.assertRegex(node.log(), " W .*n1.example resolves to 127.0.1.1 .* or set http")

    @in_private_network
    def test_a_cluster_on_one_machine_stays_on_loopback(self) -> None:
        with Cluster(2) as cluster:
            node = cluster.nodes[0]
            start_on_debian(node, {"n2": "127.0.1.2"})
            self.assertFalse(is_exposed(node, node.peer_port) or is_exposed(node, node.http_port))
            self.assertNotIn("resolves to", node.log())
            self.assertIn(f"http binds the loopback address 127.0.1.1:{node.http_port}", node.log())

    @in_private_network
    def test_a_node_warns_if_only_its_client_address_is_loopback(self) -> None:
        with Cluster(1) as cluster:
            node = cluster.nodes[0]
            start_on_debian(node, host=ADDRESSES["n1"])
            self.assertTrue(is_exposed(node, node.peer_port))
            self.assertRegex(node.log(), " W .*n1.example resolves to 127.0.1.1 .* or set http")

    @in_private_network
    def test_a_node_warns_if_its_certificate_lacks_an_advertised_host(self) -> None:
        with Cluster(2, tls=False, etcd=True) as cluster:
            cluster.run_cert("init", "demo", "n1@n1.example", "n2@other.example")
            cluster.tls = True
            covered, lacking = cluster.nodes
            lacking.etcd_address = f"192.0.2.2:{lacking.etcd_port}"
            for node in cluster.nodes:
                start_on_debian(node)
            self.assertNotIn("certificate lacks", covered.log())
            for host in ("n2.example", "192.0.2.2"):
                self.assertRegex(lacking.log(), f" W .*advertises {host}, but its certificate lacks")

    @in_private_network
    def test_a_fatal_signal_ends_process_one(self) -> None:
        libraries = subprocess.check_output(["ldd", BUILD / "runtime/node_runtime"], text=True)
        # A node with a sanitizer leaves the fatal signals to it, and handles only SIGABRT.
        fatal = [] if "san.so" in libraries else [signal.SIGQUIT, signal.SIGSEGV]
        with Cluster(1, tls=False) as cluster:
            [node] = cluster.nodes
            for number, code in [(one, 128 + one) for one in (signal.SIGABRT, *fatal)]:
                start_inside(node, cluster.config(), "unshare", "--pid", "--kill-child")
                parent = node.wait_until_ready().process.pid
                os.kill(int(Path(f"/proc/{parent}/task/{parent}/children").read_text()), number)
                self.assertEqual(node.process.wait(TIMEOUT_SECONDS), code)
