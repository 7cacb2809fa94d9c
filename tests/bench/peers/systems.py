# SPDX-License-Identifier: BSD-3-Clause
"""Starts three nodes of Quorate or of a peer on loopback. Each syncs a write before it is acknowledged."""
import contextlib
import json
import re
import shutil
import socket
import subprocess
from pathlib import Path
from typing import Any

from cluster import Cluster, Node, wait_until
from cpu_quota import cpu_seconds
from job_cluster import WORKFLOW, keyspace_setting, peer_addresses
from private_network import is_private


class System(Cluster):  # type: ignore[misc]
    """A cluster that runs inside its `with` block. `apis` maps each kind of work to an API of peers_load."""
    name: str
    apis: dict[str, str]
    warm_up_seconds = 2

    def __init__(self, home: Path, settings: str = "") -> None:
        """`home` is the directory of the programs."""
        super().__init__(settings=settings, tls=False, etcd=True, product_timeouts=True)
        self.home = home
        self.pids: list[int] = []

    def __enter__(self) -> "System":
        with contextlib.ExitStack() as on_failure:
            on_failure.push(super().__enter__())
            self.launch()
            on_failure.pop_all()
        return self

    def launch(self) -> None:
        """Returns once the cluster takes writes."""
        raise NotImplementedError

    def leader(self) -> Node | None:
        """Of a key-value peer: the node through which all writes pass, once the others follow it."""
        raise NotImplementedError

    def version(self) -> str:
        return f"from {self.home}"

    def port(self, node: Node, api: str) -> int:
        return int(node.etcd_port if api == "etcd" else node.http_port)

    def spawn(self, name: str, *command: object, **environment: str) -> Any:
        process = super().spawn(name, *command, **environment)
        self.pids.append(process.pid)
        return process

    def cpu_seconds(self) -> float:
        return float(sum(map(cpu_seconds, self.pids)))


class QuorateKeys(System):
    apis = {"put": "etcd", "http put": "quorate-keys"}

    def __init__(self, build: Path, name: str = "Quorate") -> None:
        super().__init__(build)
        self.name = name

    def launch(self) -> None:
        self.start(build=self.home)


class QuorateBank(System):
    apis = {"deposit": "quorate-actor", "workflow": "quorate-workflow", "put": "etcd"}

    def __init__(self, build: Path, name: str = "Quorate") -> None:
        super().__init__(build, 'keyspaces = [{ name = "bank", shards = 3, machine = "services" }]')
        self.name = name

    def launch(self) -> None:
        for node in self.start(program=self.home / "tests/bench/bank_node"):
            node.wait_until_stable("bank")
            wait_until("the actors", lambda: node.request(
                "POST", "/keyspaces/bank/actors/account/GetBalance", {"account": "none"}).status == 200)


class QuorateJobs(System):
    name = "Quorate"
    apis = {"tasks": "quorate-tasks"}

    def __init__(self, build: Path) -> None:
        super().__init__(build, keyspace_setting(3))

    def launch(self) -> None:
        program = self.home / "tests/bench/queue_load"
        self.spawn("worker", program, "work", peer_addresses(self.start(program=program)), "256")
        for node in self.nodes:
            node.wait_until_stable("jobs")
            wait_until("the worker", lambda: node.request(
                "GET", f"{WORKFLOW}/queue?queue=Work").json()["queue"]["workers"])


class ZooKeeper(System):
    name = "ZooKeeper"
    apis = {"put": "zookeeper"}
    warm_up_seconds = 25  # for the JIT compiler
    JARS = ["zookeeper", "zookeeper-jute", "commons-cli", "commons-io", "metrics-core", "snappy-java",
            "slf4j-api", "slf4j-simple"]

    def launch(self) -> None:
        java = next(self.home.glob("usr/lib/jvm/*/bin/java"), "java")
        jars = ":".join(f"{self.home}/usr/share/java/{name}.jar" for name in self.JARS)
        servers = [f"server.{number}=127.0.0.1:{node.peer_port}:{self.reserve_port()}"
                   for number, node in enumerate(self.nodes, 1)]
        for number, node in enumerate(self.nodes, 1):
            node.directory.mkdir()
            (node.directory / "myid").write_text(f"{number}\n")
            config = self.path / f"{node.name}.cfg"
            config.write_text("\n".join([
                "tickTime=2000", "initLimit=10", "syncLimit=5", "forceSync=yes", "admin.enableServer=false",
                f"dataDir={node.directory}", "clientPortAddress=127.0.0.1", f"clientPort={node.http_port}",
                *servers, ""]))
            # The JVM opens no JMX port unless an option asks for one.
            self.spawn(node.name, java, "-Xms1g", "-Xmx1g", "-XX:+UseParallelGC", "-XX:-UsePerfData",
                       "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", jars,
                       "org.apache.zookeeper.server.quorum.QuorumPeerMain", config)
        wait_until("ZooKeeper's election", self.leader)

    def status(self, node: Node) -> str:
        with socket.create_connection(("127.0.0.1", node.http_port), timeout=10) as connection:
            connection.sendall(b"srvr")
            return connection.makefile().read()

    def leader(self) -> Node | None:
        modes = ["".join(re.findall(r"Mode: (\w+)", self.status(node))) for node in self.nodes]
        is_complete = sorted(modes) == ["follower", "follower", "leader"]
        return self.nodes[modes.index("leader")] if is_complete else None

    def version(self) -> str:
        return str(re.findall(r"version: ([\d.]+)", self.status(self.nodes[0]))[0])


class Nats(System):
    name = "NATS"
    apis = {"put": "nats"}
    # The stream that a client library creates for a key-value bucket without history.
    BUCKET = {"name": "KV_bench", "subjects": ["$KV.bench.>"], "storage": "file", "num_replicas": 3,
              "max_msgs_per_subject": 1, "discard": "new", "allow_rollup_hdrs": True, "deny_delete": True,
              "allow_direct": True}

    def launch(self) -> None:
        routes = [f"nats://127.0.0.1:{node.peer_port}" for node in self.nodes]
        for node in self.nodes:
            config = self.path / f"{node.name}.conf"
            config.write_text(json.dumps({
                "server_name": node.name, "listen": node.address,
                # By default, JetStream acknowledges writes at once and syncs every two minutes.
                "jetstream": {"store_dir": str(node.directory), "sync_interval": "always"},
                "cluster": {"name": "bench", "listen": f"127.0.0.1:{node.peer_port}", "routes": routes}}))
            self.spawn(node.name, self.home / "nats-server", "--config", config)
        wait_until("NATS's bucket", lambda: "config" in self.ask("STREAM.CREATE.KV_bench", self.BUCKET))
        wait_until("NATS's election", self.leader)

    def ask(self, subject: str, request: object) -> Any:
        """Returns the response of JetStream's API. It times out while JetStream has no leader."""
        body = json.dumps(request)
        with socket.create_connection(("127.0.0.1", self.nodes[0].http_port), timeout=2) as connection:
            inbox = f"_INBOX.{connection.getsockname()[1]}"
            connection.sendall(f'CONNECT {{"verbose":false}}\r\nSUB {inbox} 1\r\n'
                               f"PUB $JS.API.{subject} {inbox} {len(body)}\r\n{body}\r\n".encode())
            return next((json.loads(line) for line in connection.makefile() if line.startswith("{")), {})

    def leader(self) -> Node | None:
        group = self.ask("STREAM.INFO.KV_bench", {}).get("cluster", {})
        if [replica["current"] for replica in group.get("replicas", [])] != [True, True]:
            return None
        return next((node for node in self.nodes if node.name == group.get("leader")), None)

    def version(self) -> str:
        return subprocess.check_output([self.home / "nats-server", "--version"], text=True).split()[-1][1:]


class Restate(System):
    name = "Restate"
    apis = {"deposit": "restate-actor", "workflow": "restate-workflow", "tasks": "restate-tasks"}
    warm_up_seconds = 10
    PARTITIONS = 12

    def launch(self) -> None:
        assert is_private(), "Restate would contact GitHub"
        admin = Node(self, "admin")
        for node in self.nodes:
            config = self.path / f"{node.name}.toml"
            config.write_text(self.node_config(node, admin))
            self.spawn(node.name, self.home / "restate-server", "--no-logo", "--config-file", config)
        # Node.js looks for packages beside the script.
        script = shutil.copy(Path(__file__).with_name("restate_bank.mjs"), self.path)
        (self.path / "node_modules").symlink_to(self.home / "node_modules")
        handler_port = self.reserve_port()
        self.spawn("handler", "node", script, str(handler_port), RESTATE_LOGGING="WARN",
                   NODE_ENV="production")
        headers = {"Content-Type": "application/json"}
        deployment = {"uri": f"http://127.0.0.1:{handler_port}"}
        wait_until("Restate's deployment",
                   lambda: admin.request("POST", "/deployments", deployment, headers).status in (200, 201))
        for node in self.nodes:
            wait_until("Restate's ingress",
                       lambda: node.request("POST", "/account/none/balance", {}, headers).status == 200)

    def node_config(self, node: Node, admin: Node) -> str:
        """Only the first node has the admin API. Journals are dropped when their invocation ends."""
        is_first = node is self.nodes[0]
        roles = ["http-ingress", "worker", "log-server", "metadata-server", *(["admin"] if is_first else [])]
        return f"""
            node-name = "{node.name}"
            roles = {json.dumps(roles)}
            base-dir = "{node.directory}"
            auto-provision = {json.dumps(is_first)}
            default-replication = 2
            default-num-partitions = {self.PARTITIONS}
            default-journal-retention = "0s"
            disable-telemetry = true
            disable-prometheus = true
            log-filter = "warn"
            listen-mode = "tcp"
            bind-ip = "127.0.0.1"
            advertised-host = "127.0.0.1"
            bind-address = "127.0.0.1:{node.peer_port}"
            advertised-address = "http://127.0.0.1:{node.peer_port}"
            metadata-client.addresses = ["http://127.0.0.1:{self.nodes[0].peer_port}"]
            log-server.rocksdb-disable-wal-fsync = false
            worker.invoker.no-proxy = "127.0.0.1"
            ingress.bind-address = "{node.address}"
            admin.bind-address = "{admin.address}"
            admin.disable-web-ui = true
            """

    def version(self) -> str:
        return subprocess.check_output([self.home / "restate-server", "--version"], text=True).split()[1]
