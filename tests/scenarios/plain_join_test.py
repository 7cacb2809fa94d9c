# SPDX-License-Identifier: BSD-3-Clause
"""Nodes join a cluster that has users, but no TLS on its HTTP ports."""
import functools
import json
import socket
import struct
import unittest

from cluster import BUILD, TIMEOUT_SECONDS, Cluster, wait_until


class PlainCluster(Cluster):
    """With `peer_tls`, only the HTTP ports are plain."""

    def __init__(self, size, settings="", peer_tls=False):
        tls = ('tls { ca = "certs/ca.pem", certificate = "certs/{node}.pem", key = "certs/{node}.key", '
               'clients = false }\naccess = "open"')
        super().__init__(size, settings=f"{settings}\n{tls if peer_tls else ''}", tls=False)
        self.unlisted = []
        self.admin = {}
        if peer_tls:
            self.run_cert("init", "demo", "n1", "n2")

    def config(self):
        text = super().config()
        for node in self.unlisted:
            text = text.replace(node.row() + ",\n", "")
        return text

    def start_with_users(self):
        first = self.start()[0]
        token = first.ok("POST", "/access/tokens", {"user": "admin"}).json()["token"]
        (self.path / "token").write_text(token + "\n")
        self.admin = {"Authorization": "Bearer " + token}
        first.ok("PUT", "/access/mode", {"mode": "users"})
        return first

    def run_as_admin(self, *arguments):
        result = self.cli("--token-file=token", *arguments)
        assert result.returncode == 0, result.stderr

    def wait_for_members(self, count):
        wait_until(f"{count} members", lambda: count == len(
            self.nodes[0].request("GET", "/cluster", headers=self.admin).json().get("members", [])))
        for node in self.nodes:
            node.wait_until_ready()


def audited_joins(node):
    entries = map(json.loads, (node.directory / "audit.log").read_text().splitlines())
    return {(entry["principal"], entry["via"]) for entry in entries
            if entry.get("action") == "POST /cluster/nodes" and entry.get("outcome") == "begun"}


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ 0x82F63B78 * (crc & 1)
    return crc ^ 0xFFFFFFFF


def ask_peer_port(node, request, context=None):
    """Returns the status of a join request, or None if the node closes the connection."""
    head = struct.Struct(">BxxxIQ16x")
    connection = socket.create_connection(("127.0.0.1", node.peer_port), TIMEOUT_SECONDS)
    if context:
        connection = context.wrap_socket(connection, server_hostname="127.0.0.1")
    with connection, connection.makefile("rb") as frames:
        connection.sendall(head.pack(0x43, len(request), crc32c(request)) + request)
        try:
            while len(data := frames.read(head.size)) == head.size:
                operation, size, status = head.unpack(data)
                frames.read(size)
                if operation == 0x44:
                    return status
        except OSError:
            pass
    return None


class PlainJoin(unittest.TestCase):
    def test_without_a_token_nobody_joins_through_the_peer_port_and_http_stays_closed(self):
        with PlainCluster(1) as cluster:
            first = cluster.start_with_users()
            second = cluster.add_node().start(f"--join=localhost:{first.http_port}")
            wait_until("the remedy", lambda: "--join-token-file" in second.log())
            self.assertEqual(audited_joins(first), set())
            for method, path in ("GET", "/cluster"), ("GET", "/cluster/welcome"), ("POST", "/cluster/nodes"):
                self.assertEqual(first.request(method, path).status, 401)
            for request in b"GET /kv/a\n", b"DELETE /cluster/nodes/n2\n", b"GET /cluster/../metrics\n":
                self.assertEqual(ask_peer_port(first, request), 403)
            self.assertEqual(ask_peer_port(first, b"POST /cluster/nodes\n{"), 400)
            self.assertIsNone(ask_peer_port(first, b"no request"))

    def test_a_node_that_knows_no_peer_port_is_told_the_remedies_and_they_work(self):
        with PlainCluster(1) as cluster:
            first = cluster.start_with_users()
            cluster.unlisted = [first]
            second = cluster.add_node().start(f"--join={first.address}")
            wait_until("the remedy", lambda: "--join-token-file" in second.log())
            second.stop().start(f"--join={first.address}", "--join-token-file=missing")
            self.assertEqual(second.process.wait(TIMEOUT_SECONDS), 2)
            self.assertIn("join token file missing cannot be read", second.log())
            as_saved = f" {cluster.admin['Authorization']}\r\n"
            (cluster.path / "token.txt").write_text(as_saved, encoding="utf-8-sig")
            second.start(f"--join={first.address}", "--join-token-file=token.txt")
            cluster.wait_for_members(2)
            self.assertEqual(audited_joins(first), {("user/admin", "token")})
            second.stop().start(f"--join={first.address}", "--join-token-file=missing").wait_until_ready()

    def test_all_nodes_return_after_a_restore_and_a_member_is_replaced(self):
        with PlainCluster(3) as cluster:
            first = cluster.start_with_users()
            first.ok("PUT", "/kv/a", "1", cluster.admin)
            cluster.run_as_admin("backup", "create", "backups")
            for node in cluster.nodes:
                node.wipe()
            cluster.start("--restore-if-empty=backups", "--join-token-file=token")
            cluster.wait_for_members(3)
            last = cluster.nodes[2].wipe().start(f"--join={first.address}", "--join-token-file=token")
            cluster.run_as_admin("member", "replace", "n3", "--wait=80s")
            self.assertEqual(last.wait_until_ready().ok("GET", "/kv/a", headers=cluster.admin).body, b"1")

    def test_an_embedded_member_replaces_its_empty_disk_by_itself(self):
        settings = "replace_empty = true\ntimeouts { request = 60s, suspect = 3s, replace-empty = 3s }"
        with PlainCluster(3, settings) as cluster:
            program = BUILD / "tests/scenarios/actor_node/fragile_node"
            for node in cluster.nodes:
                node.start = functools.partial(node.start, program=program, EMBEDDED="1")
            cluster.start_with_users().ok("PUT", "/kv/a", "1", cluster.admin)
            last = cluster.nodes[2].wipe()
            last.start()
            self.assertEqual(last.wait_until_ready().ok("GET", "/kv/a", headers=cluster.admin).body, b"1")

    def test_with_tls_between_peers_only_a_node_joins_and_only_as_itself(self):
        with PlainCluster(1, peer_tls=True) as cluster:
            first = cluster.start_with_users()
            addition = b'POST /cluster/nodes\n{"name": "n9"}'
            self.assertIsNone(ask_peer_port(first, addition))
            self.assertEqual(ask_peer_port(first, b"GET /cluster\n", cluster.tls_context("admin")), 403)
            self.assertEqual(ask_peer_port(first, b"GET /cluster\n", cluster.tls_context("n2")), 200)
            self.assertEqual(ask_peer_port(first, addition, cluster.tls_context("n2")), 403)
            cluster.add_node().start(f"--join={first.address}")
            cluster.wait_for_members(2)

    def test_with_tls_for_clients_the_peer_port_serves_no_join(self):
        with Cluster(1) as cluster:
            [node] = cluster.start()
            self.assertIsNone(ask_peer_port(node, b"GET /cluster\n", cluster.tls_context("n1")))
