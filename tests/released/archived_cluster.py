# SPDX-License-Identifier: BSD-3-Clause
"""Unpacks an archived cluster and runs its nodes."""
import hashlib
import http.client
import json
import os
import re
import shutil
import socket
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
sys.path.append(str(HERE.parent / "scenarios"))
from cluster import FULL_RUN, Cluster, wait_until  # noqa: E402

MEMORY = "/dev/shm"
PATIENCE_SECONDS = 90
# By an archive's `sample`. Any other is in samples/.
PROGRAMS = {None: "runtime/node_runtime", "41772bc/program": "tests/released_program"}


def archive_names() -> list[str]:
    return sorted(str(path.relative_to(HERE)).removesuffix(".tar.xz") for path in HERE.glob("*/*.tar.xz"))


def newest_level(program: Path) -> int:
    """Returns the highest feature level that a node program supports."""
    version = subprocess.check_output([program, "--version"], text=True)
    return int(re.findall(r"^feature levels: \d+ to (\d+)$", version, re.M)[0])


class ArchivedCluster(Cluster):
    """A copy of an archive in a temporary directory, with free ports in place of the archive's."""

    def __init__(self, build: Path, name: str, in_memory: bool = not FULL_RUN) -> None:
        """`in_memory` saves the wait for the disk: an archive unpacks to about 100 MB."""
        self.expected = json.loads((HERE / f"{name}.json").read_text(encoding="utf-8"))
        self.sample: str | None = self.expected.get("sample")
        usual = PROGRAMS.get(self.sample, f"samples/{self.sample}/{self.sample}")
        self.program = build / self.expected.get("program", usual)
        self.cli = build / "runtime/quorate"
        self.token: str | None = None
        self.members: list[str] = self.expected["members"]
        has_room = in_memory and os.access(MEMORY, os.W_OK) and shutil.disk_usage(MEMORY).free > 1 << 30
        super().__init__(size=0, tls=False, parent=MEMORY if has_room else None)
        self.path = self.path.resolve()
        self.running: dict[str, subprocess.Popen[bytes]] = {}
        self.reserved: dict[int, int] = {}
        subprocess.run(["tar", "-xJf", HERE / f"{name}.tar.xz", "--no-same-owner", "--warning=no-timestamp"],
                       cwd=self.path, check=True)
        self.config = self.path / "cluster.conf"
        # An upgrade step of the changelog: 22c6551 had a lower minimum.
        text = re.sub(r"log-bytes = 1048576\b", "log-bytes = 2097152", self.config.read_text())
        self.config.write_text(re.sub(r"\b22\d{3}\b", lambda old: str(self.port(int(old[0]))), text))
        self.in_etcd_mode = any(self.path.glob("*/member"))
        if "peer_urls" in self.expected:
            self.reserve_peer_urls()

    def reserve_peer_urls(self) -> None:
        """In etcd mode the peer URLs are stored data and cannot move, so concurrent tests take turns."""
        lock = self.enter_context(socket.socket(socket.AF_UNIX))
        wait_until("the archive's peer URLs", lambda: lock.bind("\0quorate-archived-peers") is None)

    def port(self, archived: int) -> int:
        if archived not in self.reserved:
            self.reserved[archived] = self.reserve_port()
        return self.reserved[archived]

    def peer_port(self, node: str) -> int:
        return self.port(22000 + int(node[1:]))

    def http_address(self, node: str) -> str:
        return f"127.0.0.1:{self.port(22100 + int(node[1:]))}"

    def etcd_address(self, node: str) -> str:
        return f"127.0.0.1:{self.port(22150 + int(node[1:]))}"

    def arguments(self, node: str) -> list[str]:
        if not self.in_etcd_mode:
            return ["--config-file", str(self.config), "--node", node]
        # A single member has no peer that dials it, so it can listen on any port.
        peers = self.expected.get("peer_urls") or {node: f"http://127.0.0.1:{self.peer_port(node)}"}
        url = f"http://{self.etcd_address(node)}"
        return ["etcd", f"--name={node}", f"--quorate-config={self.config}",
                f"--listen-client-urls={url}", f"--advertise-client-urls={url}",
                f"--listen-peer-urls={peers[node]}", f"--initial-advertise-peer-urls={peers[node]}",
                "--initial-cluster=" + ",".join(f"{name}={peers[name]}" for name in peers)]

    def launch(self, node: str, *options: str, **environment: str) -> subprocess.Popen[bytes]:
        command = [self.program, *self.arguments(node), "--data-dir", self.path / node]
        if self.sample == "checkout":
            command = [self.program, "node", self.config, node, self.path / node]
        (self.path / f"{node}.log").write_text("")
        # A test decides when the level rises.
        defaults = {"QUORATE_LEVEL_DELAY": "never"} | self.expected.get("environment", {})
        self.running[node] = self.spawn(node, *command, *options, **defaults | environment)
        return self.running[node]

    def start(self, *options: str) -> None:
        for node in self.members:
            self.launch(node, *options)
        self.wait_until_healthy()

    def open(self) -> None:
        """Starts the nodes, restores the archive's backups, and logs in if it has users."""
        if (self.path / "target").exists():
            keys = [path.name for path in self.path.glob("backup.key")]
            self.start("--restore-if-empty=target", *(f"--backup-key-file={key}" for key in keys))
            self.run_cli("backup", "restore", "target", *(f"--key-file={key}" for key in keys), "--wait=60s")
        else:
            self.start(*(["--restore=snapshot"] if (self.path / "snapshot").exists() else []))
        for backup in sorted(self.path.glob("backups/*")):
            self.run_cli("keyspace", "restore", backup.name, str(backup), "--wait=60s")
        if "login" in self.expected:
            status, answer = self.request(self.members[0], "/access/login?timeout_ms=60000", "POST",
                                          json.dumps(self.expected["login"]))
            assert status == 200, answer
            self.token = answer["token"]
            (self.path / "token").write_text(answer["token"])

    def run_cli(self, *arguments: str) -> str:
        """Runs a `quorate` command that must succeed, and returns its output."""
        endpoint = f"--endpoints=http://{self.http_address(self.members[0])}"
        login = ["--token-file=token"] if self.token else []
        return subprocess.check_output([self.cli, endpoint, *login, "--timeout=60s", *arguments],
                                       cwd=self.path, stdin=subprocess.DEVNULL, text=True)

    def raise_level(self) -> None:
        """Raises the feature level to the newest one."""
        body = json.dumps({"level": newest_level(self.cli.with_name("node_runtime"))})
        self.wait_until("all nodes to report their version", lambda: self.request(
            self.members[0], "/cluster/level?timeout_ms=60000", "PUT", body)[0] == 200)

    def join(self, node: str) -> None:
        entry = (f'{{ name = "{node}", host = "127.0.0.1", port = {self.peer_port(node)}, '
                 f'http = "{self.http_address(node)}" }},')
        self.config.write_text(self.config.read_text().replace("nodes = [", f"nodes = [ {entry}"))
        self.launch(node, "--join", self.http_address(self.members[0]))
        self.members.append(node)
        self.wait_until_healthy()
        self.wait_until("the join", lambda: self.request(node, "/cluster")[1].get("member", False))

    def kill(self) -> None:
        for process in self.running.values():
            process.kill()
        while self.running:
            self.running.popitem()[1].wait()

    def offline(self, node: str, command: str, answer: str = "") -> subprocess.CompletedProcess[str]:
        return subprocess.run([self.program, command, "--data-dir", self.path / node],
                              input=answer, capture_output=True, text=True, timeout=PATIENCE_SECONDS)

    def request(self, node: str, path: str, method: str = "GET", body: str | None = None,
                headers: dict[str, str] | None = None, port: str = "http", sha256: str | None = None,
                as_json: bool = False, events: int = 0, **_: object) -> list[Any]:
        """Returns the status and the body: its digest with `sha256`, parsed if it is JSON, or Latin-1.

        With `events`, the body is the data of that many events of a stream.
        """
        is_etcd = port == "etcd"
        address = self.etcd_address(node) if is_etcd else self.http_address(node)
        login = {"Authorization": ("" if is_etcd else "Bearer ") + self.token} if self.token else {}
        connection = http.client.HTTPConnection(address, timeout=PATIENCE_SECONDS)
        try:
            connection.request(method, path, body, login | (headers or {}))
            response = connection.getresponse()
            if events and response.status == 200:
                data = (line.removeprefix(b"data:") for line in response if line.startswith(b"data:"))
                return [response.status, [json.loads(next(data)) for _ in range(events)]]
            if sha256:
                return [response.status, hashlib.sha256(response.read()).hexdigest()]
            if as_json or "json" in response.getheader("Content-Type", ""):
                return [response.status, json.load(response)]
            return [response.status, response.read().decode("latin-1")]
        finally:
            connection.close()

    def wait_until_healthy(self) -> None:
        self.wait_until("health", lambda: all(self.request(n, "/healthz")[0] == 200 for n in self.members))

    def wait_until(self, goal: str, reached: Callable[[], bool]) -> None:
        deadline = time.monotonic() + PATIENCE_SECONDS
        while True:
            exited = any(process.poll() is not None for process in self.running.values())
            try:
                if reached():
                    return
            except ConnectionError:
                pass
            if exited or time.monotonic() > deadline:
                raise AssertionError(f"gave up waiting for {goal}:\n" + "".join(map(self.log, self.running)))
            time.sleep(0.02)
