# SPDX-License-Identifier: BSD-3-Clause
"""Runs real nodes on loopback for a test, with TLS unless the test asks otherwise."""
import contextlib
import http.client
import io
import json
import os
import shutil
import signal
import socket
import ssl
import subprocess
import sys
import tempfile
import time
import unittest
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
BUILD = Path(os.environ.get("QUORATE_BUILD", ROOT / "build/release")).resolve()
FULL_RUN = os.environ.get("QUORATE_FULL", "0") not in ("", "0")
TIMEOUT_SECONDS = 90
# By default, a node rejects requests once the peers that it needs for a majority have stalled for 2 s.
STALL_TOLERANT = "timeouts { request = 60s, suspect = 5s }"
STILL_STARTING = b"Try another node, or again later."


def full_run_only(test):
    """Marks a slow test, which exists only in `tests/run.sh --full`."""
    return test if FULL_RUN else None


def timed(test):
    """Marks a test method that depends on failure detection or on elapsed time. run.py runs it alone."""
    test.timed = True
    return test


def preloading(library, **variables):
    """The environment of a node that loads a library of tests/preload."""
    return {"LD_PRELOAD": str(BUILD / f"tests/lib{library}.so"),
            "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0", **variables}


def wait_until(goal, reached):
    """Returns the first true result of `reached`. A failed connection or a missing field counts as not yet,
    since a node omits what it does not know until another has reported it."""
    start = time.monotonic()
    while True:
        cause = ""
        try:
            if result := reached():
                return result
        except (OSError, http.client.HTTPException, LookupError) as error:
            cause = f": {error!r}"
        waited = time.monotonic() - start
        assert waited < TIMEOUT_SECONDS, f"timed out waiting for {goal}{cause}"
        # Each poll costs a TLS handshake or a process, so long waits poll less often.
        time.sleep(min(0.05 + waited / 8, 0.25))


@dataclass
class Response:
    status: int
    headers: http.client.HTTPMessage
    body: bytes

    def json(self):
        return json.loads(self.body)


class Node:
    """A node's ports and directory, which outlive its processes."""

    def __init__(self, cluster, name, **settings):
        """`settings` are further fields of the node's row in the config file, such as `zone`."""
        self.settings = settings
        self.cluster = cluster
        self.name = name
        self.directory = cluster.path / name
        self.peer_port = cluster.reserve_port()
        self.http_port = cluster.reserve_port()
        self.address = f"127.0.0.1:{self.http_port}"
        self.etcd_port = cluster.reserve_port() if cluster.etcd else None
        self.etcd_address = f"127.0.0.1:{self.etcd_port}" if cluster.etcd else None
        self.process = None

    def row(self):
        settings = {"etcd": self.etcd_address} | self.settings
        more = "".join(f", {name} = {json.dumps(value)}" for name, value in settings.items()
                       if value is not None)
        return (f'{{ name = "{self.name}", host = "127.0.0.1", port = {self.peer_port}, '
                f'http = "{self.address}"{more} }}')

    def start(self, *options, build=BUILD, program=None, **environment):
        config = self.cluster.path / f"{self.name}.conf"
        config.write_text(self.cluster.config())
        self.process = self.cluster.spawn(
            self.name, program or build / "runtime/node_runtime", f"--config-file={config}",
            f"--node={self.name}", f"--data-dir={self.directory}", *options, **environment)
        return self

    def stop(self):
        self.process.terminate()
        assert self.process.wait(TIMEOUT_SECONDS) == 0
        return self

    def kill(self):
        self.process.kill()
        self.process.wait()
        return self

    def freeze(self):
        """Returns once all threads have stopped. SIGCONT resumes the node."""
        self.process.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, self.process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)

    def wipe(self):
        shutil.rmtree(self.kill().directory)
        return self

    def log(self):
        return self.cluster.log(self.name)

    def crash_restarts(self):
        """How often its processes have restarted themselves after a crash of user code."""
        return self.log().count("has restarted itself after a crash")

    def connect(self, identity="admin", etcd=False):
        """Returns an HTTP connection. `identity` names a certificate in certs/; None presents none."""
        address = self.etcd_address if etcd else self.address
        if not self.cluster.tls:
            return http.client.HTTPConnection(address, timeout=TIMEOUT_SECONDS)
        context = self.cluster.tls_context(identity)
        return http.client.HTTPSConnection(address, timeout=TIMEOUT_SECONDS, context=context)

    def request(self, method, path, body=None, headers=None, identity="admin", etcd=False):
        """Sends a request, to the etcd port if `etcd`. A dictionary as `body` is sent as JSON.

        It waits for a node that is still opening its data, so that no test depends on how long that takes.
        """
        deadline = time.monotonic() + TIMEOUT_SECONDS
        response = self.request_once(method, path, body, headers, identity, etcd)
        while response.status == 503 and STILL_STARTING in response.body and time.monotonic() < deadline:
            time.sleep(0.1)
            response = self.request_once(method, path, body, headers, identity, etcd)
        return response

    def request_once(self, method, path, body=None, headers=None, identity="admin", etcd=False):
        content = json.dumps(body) if isinstance(body, dict) else body
        with contextlib.closing(self.connect(identity, etcd)) as connection:
            connection.request(method, path, content, headers or {})
            response = connection.getresponse()
            return Response(response.status, response.headers, response.read())

    def ok(self, method, path, *arguments, **options):
        response = self.request(method, path, *arguments, **options)
        assert response.status == 200, f"{self.name}: {path}: {response.status} {response.body[:300]}"
        return response

    def gauge(self, name):
        """The value of a metric without labels."""
        lines = self.ok("GET", "/metrics").body.decode().splitlines()
        [value] = [line.split()[1] for line in lines if line.startswith(f"quorate_{name} ")]
        return float(value)

    def wait_until_ready(self):
        wait_until(f"{self.name} to be ready", lambda: self.request("GET", "/readyz").status == 200)
        return self

    def wait_until_stable(self, keyspace, reached=lambda shards: True):
        """Returns the keyspace's shards once none is moving and `reached` accepts them."""
        def shards():
            state = self.request("GET", "/keyspaces/" + keyspace).json()
            return state.get("stable") and reached(state["shards"]) and state["shards"]
        return wait_until(f"the keyspace {keyspace} to be stable", shards)


class Cluster(contextlib.ExitStack):
    """Use in a `with` block: it ends all processes, and prints their logs if the block fails."""

    def __init__(self, size=3, protocol="mencius", settings="", tls=True, etcd=False, parent=None,
                 product_timeouts=False):
        """With `etcd`, each node serves the etcd API at its `etcd_address`. `parent` holds the directory.

        The timeouts are STALL_TOLERANT, unless `product_timeouts` is set or `settings` has its own.
        """
        super().__init__()
        self.etcd = etcd
        self.product_timeouts = product_timeouts
        self.protocol = protocol
        self.settings = settings
        self.tls = tls
        self.tls_contexts = {}
        self.path = Path(self.enter_context(tempfile.TemporaryDirectory(prefix="quorate-", dir=parent)))
        self.push(self.print_logs_on_failure)
        self.nodes = [Node(self, f"n{number}") for number in range(1, size + 1)]
        if tls:
            self.run_cert("init", "demo", *(node.name for node in self.nodes))

    def run_cert(self, *arguments):
        subprocess.check_output([BUILD / "runtime/quorate", "cert", *arguments], cwd=self.path)

    def tls_context(self, identity):
        """Reuses a context for as long as its files stay the same."""
        names = ["ca.pem", f"{identity}.pem", f"{identity}.key"] if identity else ["ca.pem"]
        ca, *credentials = files = [self.path / "certs" / name for name in names]
        contents = tuple(file.read_bytes() for file in files)
        if contents not in self.tls_contexts:
            context = ssl.create_default_context(cafile=ca)
            if credentials:
                context.load_cert_chain(*credentials)
            self.tls_contexts[contents] = context
        return self.tls_contexts[contents]

    def config(self):
        tls = 'tls { ca = "certs/ca.pem", certificate = "certs/{node}.pem", key = "certs/{node}.key" }'
        rows = ",\n".join(node.row() for node in self.nodes)
        timeouts = "" if self.product_timeouts or "timeouts" in self.settings else STALL_TOLERANT
        return (f'cluster {{\nname = "demo"\nprotocol = "{self.protocol}"\n{self.settings}\n'
                f'nodes = [{rows}]\n{tls if self.tls else ""}\n{timeouts}\n}}\n')

    def start(self, *options, **settings):
        """Starts all nodes and returns them once they are ready."""
        for node in self.nodes:
            node.start(*options, **settings)
        return [node.wait_until_ready() for node in self.nodes]

    def add_node(self, **settings):
        """Returns a new node, not yet started, which config files list from now on."""
        node = Node(self, f"n{len(self.nodes) + 1}", **settings)
        self.nodes.append(node)
        if self.tls:
            self.run_cert("node", "demo", node.name)
        return node

    def join(self, **settings):
        """Starts a new node without a vote, which adds capacity, and returns it once it is ready."""
        node = self.add_node(votes=False, **settings)
        return node.start(f"--join={self.nodes[0].address}").wait_until_ready()

    def client_environment(self):
        settings = {"QUORATE_ENDPOINTS": ",".join(node.address for node in self.nodes)}
        return settings | ({"QUORATE_CURL_CONF": str(self.path / "certs/curl.conf")} if self.tls else {})

    def cli(self, *arguments, stdin=b"", build=BUILD, **environment):
        """Runs `quorate` as the administrator and returns the completed process."""
        return subprocess.run([build / "runtime/quorate", *arguments], cwd=self.path, input=stdin,
                              capture_output=True, timeout=TIMEOUT_SECONDS,
                              env=os.environ | self.client_environment() | environment)

    def spawn(self, name, *command, **environment):
        """Starts a process that appends its output to the log `name`."""
        with open(self.path / f"{name}.log", "a") as log:
            process = subprocess.Popen(command, cwd=self.path, stdin=subprocess.DEVNULL, stdout=log,
                                       stderr=log, env=os.environ | environment)
        self.callback(process.wait)
        self.callback(process.kill)
        return process

    def log(self, name):
        return (self.path / f"{name}.log").read_text(errors="replace")

    def reserve_port(self):
        """A bound socket that never listens reserves the port across restarts of its node."""
        reservation = self.enter_context(socket.socket())
        reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        reservation.bind(("127.0.0.1", 0))
        return reservation.getsockname()[1]

    def print_logs_on_failure(self, failure, *_):
        # TestCase.enterContext hides the failure. unittest --buffer discards the output of a passing test.
        buffered = isinstance(sys.stdout, io.StringIO)
        if buffered or (failure and not issubclass(failure, unittest.SkipTest)):
            for path in sorted(self.path.glob("*.log")):
                print(f"--- {path.name}\n{self.log(path.stem)[-3000:]}")
