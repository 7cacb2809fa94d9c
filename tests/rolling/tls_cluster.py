# SPDX-License-Identifier: BSD-3-Clause
"""A TLS cluster of three members and one joiner, in which each node can run a different build."""
import contextlib
import http.client
import os
import socket
import ssl
import subprocess
import tempfile
import time
from pathlib import Path

NAMES = ("n1", "n2", "n3", "n4")
TIMEOUT_SECONDS = 60


def wait_until(goal, reached):
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while not reached():
        assert time.monotonic() < deadline, f"timed out waiting for {goal}"
        time.sleep(0.05)


class TlsCluster(contextlib.ExitStack):
    def __init__(self, build, protocol):
        super().__init__()
        self.protocol = protocol
        self.path = Path(self.enter_context(tempfile.TemporaryDirectory()))
        self.push(self.print_logs_on_failure)
        self.nodes = {}
        self.peer_ports = {name: self.reserve_port() for name in NAMES}
        self.http_ports = {name: self.reserve_port() for name in NAMES}
        subprocess.check_output([build / "runtime/quorate", "cert", "init", "demo", *NAMES], cwd=self.path)
        self.tls = ssl.create_default_context(cafile=self.path / "certs/ca.pem")
        self.tls.load_cert_chain(self.path / "certs/admin.pem", self.path / "certs/admin.key")

    def print_logs_on_failure(self, failure, *_):
        for name in self.nodes if failure else ():
            print(self.log(name)[-4000:])

    def reserve_port(self):
        reservation = self.enter_context(socket.socket())
        reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        reservation.bind(("127.0.0.1", 0))
        return reservation.getsockname()[1]

    def peer_address(self, node):
        return f"127.0.0.1:{self.peer_ports[node]}"

    def http_address(self, node):
        return f"127.0.0.1:{self.http_ports[node]}"

    def log(self, name):
        return (self.path / f"{name}.log").read_text()

    def spawn(self, name, *command):
        with open(self.path / f"{name}.log", "a") as log:
            process = subprocess.Popen(command, cwd=self.path, stdout=log, stderr=log,
                                       env=os.environ | {"QUORATE_IDENTITY": "certs/admin"})
        self.callback(process.wait)
        self.callback(process.kill)
        return process

    def cli(self, build, node, *arguments):
        settings = {"QUORATE_CURL_CONF": "certs/curl.conf", "QUORATE_ENDPOINTS": self.http_address(node)}
        return subprocess.check_output([build / "runtime/quorate", *arguments], cwd=self.path, text=True,
                                       env=os.environ | settings)

    def start(self, node, build, join=None):
        rows = ", ".join(f'{{ name = "{name}", host = "127.0.0.1", port = {self.peer_ports[name]}, '
                         f'http = "{self.http_address(name)}" }}' for name in (NAMES if join else NAMES[:3]))
        (self.path / f"{node}.conf").write_text(
            f'cluster {{\nname = "demo"\nprotocol = "{self.protocol}"\nnodes = [{rows}]\n'
            'tls { ca = "certs/ca.pem", certificate = "certs/{node}.pem", key = "certs/{node}.key" }\n}\n')
        options = [f"--config-file={node}.conf", f"--node={node}", f"--data-dir={node}"]
        if join:
            options.append(f"--join={self.http_address(join)}")
        self.nodes[node] = self.spawn(node, build / "runtime/node_runtime", *options)

    def stop(self, node):
        self.nodes[node].terminate()
        assert self.nodes[node].wait(TIMEOUT_SECONDS) == 0

    @contextlib.contextmanager
    def connect(self, node):
        """Yields a function that sends a request, checks the class of its status, and returns the body."""
        connection = http.client.HTTPSConnection(self.http_address(node), context=self.tls,
                                                 timeout=TIMEOUT_SECONDS)

        def request(method, path, body=None, rejected=False):
            connection.request(method, path, body)
            response = connection.getresponse()
            text = response.read().decode()
            assert response.status // 100 == (4 if rejected else 2), f"{path}: {response.status} {text}"
            return text

        with contextlib.closing(connection):
            yield request

    def is_ready(self, node):
        try:
            with self.connect(node) as request:
                return bool(request("GET", "/readyz"))
        except (OSError, AssertionError):
            return False

    def wait_until_ready(self):
        wait_until("all nodes to be ready", lambda: all(map(self.is_ready, self.nodes)))
