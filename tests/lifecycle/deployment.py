# SPDX-License-Identifier: BSD-3-Clause
"""A cluster with every feature on, whose nodes have disks that a test can fill or slow down."""
import json
import os
import shutil
import subprocess
from pathlib import Path
from typing import NamedTuple

from archived_cluster import newest_level
from cluster import BUILD, FULL_RUN, ROOT, Cluster, Node, wait_until

KEYSPACE = "shop"
IN_KEYSPACE = f"/keyspaces/{KEYSPACE}"
SHARDS = 3
RESERVE_BYTES = 32 << 20
DISK_BYTES = 2 << 30
ACTOR_NODE = "tests/scenarios/actor_node/actor_node"
LEVEL_3_SNAPSHOT = ROOT / "tests/released/4716c50/snapshot.tar.xz"
# The log is short, so that a node that was away needs a snapshot. Moves are slow, so that a command that
# returns before they end is noticed.
SETTINGS = f"""limits {{ log-entries = 1000, log-bytes = 2MiB, store-memory = 24MiB,
                        disk-reserve = {RESERVE_BYTES}, move-bytes = {32 if FULL_RUN else 4}MiB }}
timeouts {{ request = 30s }}
audit {{ writes = true }}"""


def level_of(build):
    return newest_level(build / ACTOR_NODE)


def set_level(cluster, level, **settings):
    def is_accepted():
        result = cluster.cli("--timeout=60s", "level", str(level), **settings)
        # As the manual says, a member may not have reported its new version yet.
        assert result.returncode == 0 or b"upgrade it first" in result.stderr, result.stderr
        return result.returncode == 0

    wait_until("all nodes to report their version", is_accepted)
    wait_until("the level", lambda: cluster.nodes[0].ok("GET", "/cluster").json()["level"] == level)


class Origin(NamedTuple):
    """The programs and the feature level with which a cluster begins."""
    build: Path
    level: int

    def start(self, cluster, **settings):
        """Starts the cluster's nodes for the first time, and returns them once they are ready."""
        if self.level == level_of(self.build):
            return cluster.start(**settings)
        # A new cluster has the highest level, but a restored one has that of its snapshot.
        subprocess.run(["tar", "-xJf", LEVEL_3_SNAPSHOT, "--no-same-owner", "--warning=no-timestamp",
                        "snapshot"], cwd=cluster.path, check=True)
        first, *others = cluster.nodes
        first.start("--restore=snapshot", **settings).wait_until_ready()
        through_first = {"build": self.build, "QUORATE_ENDPOINTS": first.address}
        set_level(cluster, self.level, **through_first)
        if cluster.tls:
            first.ok("PUT", "/access/mode", {"mode": "users"})
        for node in others:
            node.start(f"--join={first.address}", **settings)
            result = cluster.cli("--timeout=60s", "member", "add", node.name, "--wait=80s", **through_first)
            assert result.returncode == 0, result.stderr
        return [node.wait_until_ready() for node in cluster.nodes]


class Machine(Node):
    """A node on a file system of its own. Requires a private mount namespace."""

    def __init__(self, cluster, name, **settings):
        super().__init__(cluster, name, **settings)
        self.build = BUILD
        self.disk = self.directory
        self.directory = self.disk / "data"
        self.sync_delay = cluster.path / f"{name}.sync-delay"
        self.disk.mkdir()
        subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={DISK_BYTES}", name, self.disk], check=True)
        cluster.callback(subprocess.run, ["umount", "--lazy", self.disk])

    @property
    def votes(self):
        return self.settings.get("votes", True)

    @property
    def running(self):
        return self.process is not None and self.process.poll() is None

    def start(self, *options):
        return super().start(
            *options, program=self.build / ACTOR_NODE, BANK_UPGRADED="1",
            LD_PRELOAD=str(BUILD / "tests/libslow_sync.so"), QUORATE_SLOW_SYNC=str(self.sync_delay),
            ASAN_OPTIONS=os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0")

    def leave_free(self, free_bytes):
        """Resizes the disk. None restores its usual size."""
        size = DISK_BYTES if free_bytes is None else shutil.disk_usage(self.disk).used + free_bytes
        subprocess.run(["mount", "-o", f"remount,size={size}", self.disk], check=True)

    def delay_syncs(self, milliseconds):
        self.sync_delay.write_text(str(milliseconds))

    def wait_until_serving(self):
        """Waits for the signal on which an operator goes on to the next node."""
        def ready():
            assert self.running, f"{self.name} has exited"
            response = self.request("GET", "/readyz?shards")
            assert response.status in (200, 503), response.body
            return response.status == 200

        wait_until(f"{self.name} and its shards to be ready", ready)
        return self


class Deployment(Cluster):
    """Has TLS, users, the etcd port, a keyspace, the plain actor `bank` and the sharded actor `savings`."""

    def __init__(self, protocol, origin):
        super().__init__(size=0, protocol=protocol, settings=SETTINGS, tls=False, etcd=True)
        self.tls = True
        self.origin = origin
        self.current_protocol = protocol
        self.names_used = 0
        self.token = None
        self.run_cert("init", "demo", "n1")
        for _ in range(3):
            self.add_node().build = origin.build

    def add_node(self, **settings):
        self.names_used += 1
        node = Machine(self, f"n{self.names_used}", **settings)
        if self.names_used > 1:
            self.run_cert("node", "demo", node.name)
        # The load's threads read the list, so it is replaced and never changed.
        self.nodes = [*self.nodes, node]
        return node

    def forget(self, node):
        self.nodes = [other for other in self.nodes if other is not node]

    def voters(self):
        return [node for node in self.nodes if node.votes]

    def bootstrap(self):
        first = self.origin.start(self)[0]
        self.admin("keyspace", "create", KEYSPACE, f"--shards={SHARDS}", "--machine=services", "--wait=80s")
        grants = [{"verbs": ["read", "write"], "prefix": "app/", **where}
                  for where in ({}, {"keyspace": KEYSPACE})]
        first.ok("PUT", "/access/roles/app", {"grants": grants})
        first.ok("PUT", "/access/users/app", {"roles": ["app"]})
        self.token = first.ok("POST", "/access/tokens", {"user": "app"}).json()["token"]
        for path in ("/actors/bank", f"{IN_KEYSPACE}/actors/savings"):
            for number in range(4 * SHARDS):
                wait_until("the actors to be enabled", lambda: first.request(
                    "POST", f"{path}/Deposit", {"account": f"probe{number}"}).status == 200)

    def admin(self, *arguments, through=None, build=BUILD):
        """Runs a `quorate` command that must succeed, and returns its JSON output."""
        nodes = [through] if through else [node for node in self.nodes if node.running]
        endpoints = ",".join(node.address for node in nodes)
        result = self.cli("--timeout=60s", "--json", *arguments, build=build, QUORATE_ENDPOINTS=endpoints)
        assert result.returncode == 0, f"quorate {arguments}: {result.returncode} {result.stderr.decode()}"
        return json.loads(result.stdout)
