# SPDX-License-Identifier: BSD-3-Clause
"""Patroni keeps its primary while nodes are killed, and then fails over a real PostgreSQL."""
import contextlib
import http.client
import json
import os
import shutil
import signal
import subprocess
import tempfile
import time
import unittest
from pathlib import Path

from cluster import TIMEOUT_SECONDS, wait_until
from store import REFERENCE, Store, fetched, python_environment

TTL_SECONDS = 20  # Patroni's minimum
# PostgreSQL does not run as root.
UNPRIVILEGED = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"] if os.geteuid() == 0 else []


class Member:
    """One Patroni with its PostgreSQL. `home` holds copies of the programs and certificates."""

    def __init__(self, store, home, name):
        self.port, self.api_port = store.reserve_port(), store.reserve_port()
        self.data = home / name
        self.environment = python_environment(home / "root")
        self.programs = max(path.parent for root in (Path("/"), home / "root")
                            for path in root.glob("usr/lib/postgresql/*/bin/initdb"))
        etcd = {"hosts": [node.etcd_address for node in store.nodes], "protocol": store.scheme}
        if store.tls:
            etcd |= {"cacert": f"{home}/ca.pem", "cert": f"{home}/patroni.pem",
                     "key": f"{home}/patroni.key"}
        database, api = f"127.0.0.1:{self.port}", f"127.0.0.1:{self.api_port}"
        config = {
            "scope": "test", "name": name, "etcd3": etcd, "watchdog": {"mode": "off"},
            "restapi": {"listen": api, "connect_address": api},
            "bootstrap": {"dcs": {"ttl": TTL_SECONDS, "loop_wait": 1, "retry_timeout": 9},
                          "initdb": ["no-sync", {"locale": "C"}]},
            "postgresql": {
                "listen": database, "connect_address": database, "data_dir": str(self.data),
                "bin_dir": str(self.programs), "pgpass": f"{home}/{name}.pgpass",
                "basebackup": {"checkpoint": "fast"}, "parameters": {"unix_socket_directories": str(home)},
                "pg_hba": ["host all all 127.0.0.1/32 trust", "host replication all 127.0.0.1/32 trust"],
                "authentication": {"superuser": {"username": "postgres"},
                                   "replication": {"username": "replicator"}}}}
        (home / f"{name}.yml").write_text(json.dumps(config))
        self.process = store.spawn(name, *UNPRIVILEGED, "env", f"--chdir={home}", "/usr/bin/python3",
                                   home / "root/usr/bin/patroni", home / f"{name}.yml", HOME=str(home),
                                   **self.environment)
        store.callback(self.crash)

    def crash(self):
        """Ends Patroni without letting it release its lease, and PostgreSQL without a checkpoint."""
        if self.process.returncode is not None:
            return
        self.process.kill()
        self.process.wait()
        pid_file = self.data / "postmaster.pid"
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            os.kill(abs(int(pid_file.read_text().split()[0])), signal.SIGQUIT)
            wait_until("PostgreSQL to end", lambda: not pid_file.exists())

    def request(self, method, path, body=None):
        connection = http.client.HTTPConnection("127.0.0.1", self.api_port, timeout=TIMEOUT_SECONDS)
        with contextlib.closing(connection):
            connection.request(method, path, body and json.dumps(body))
            response = connection.getresponse()
            return json.loads(response.read()) if response.status == 200 else None

    def sql(self, statement):
        result = subprocess.run(
            [self.programs / "psql", "--no-psqlrc", "--quiet", "--tuples-only", "--no-align",
             "--host=127.0.0.1", f"--port={self.port}", "--username=postgres", f"--command={statement}"],
            capture_output=True, text=True, env=self.environment)
        return result.stdout.split() if result.returncode == 0 else None


class Patroni(unittest.TestCase):
    def make_home(self, store):
        home = Path(store.enter_context(tempfile.TemporaryDirectory(prefix="patroni-")))
        shutil.copytree(fetched("patroni"), home / "root", symlinks=True)
        for file in (store.ca, store.certificate, store.key) if store.tls else ():
            shutil.copy(file, home)
        if UNPRIVILEGED:
            subprocess.run(["chown", "--recursive", "65534:65534", home], check=True)
        return home

    def test_failover_with_a_node_killed(self):
        # With TLS, the etcd of these tests has its JSON gateway on another port.
        with Store(tls=not REFERENCE) as store:
            if store.tls:
                store.use_limited_user("patroni", "/service/")
            home = self.make_home(store)
            primary = Member(store, home, "first")
            wait_until("the primary", lambda: primary.request("GET", "/primary"))
            replica = Member(store, home, "second")
            primary.sql("CREATE TABLE t (n int); INSERT INTO t VALUES (1)")
            wait_until("replication", lambda: replica.sql("SELECT n FROM t") == ["1"])

            # One after the other, because Patroni picks its node at random. The last stays down.
            for node in store.nodes:
                node.kill()
                wait_until("a change of the configuration",
                           lambda: primary.request("PATCH", "/config", {"killed": node.name}))
                wait_until("the replica to see it",
                           lambda: (replica.request("GET", "/config") or {}).get("killed") == node.name)
                if node is not store.nodes[-1]:
                    store.restart(node)
            time.sleep(TTL_SECONDS + 2)
            self.assertEqual(primary.request("GET", "/primary")["timeline"], 1)
            self.assertNotIn("demot", store.log("first").lower())

            primary.crash()
            wait_until("the failover", lambda: replica.sql("INSERT INTO t VALUES (2)") is not None)
            self.assertEqual(replica.sql("SELECT n FROM t ORDER BY n"), ["1", "2"])
            promoted = wait_until("the new primary", lambda: replica.request("GET", "/primary"))
            self.assertEqual(promoted["timeline"], 2)
