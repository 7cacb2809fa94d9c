#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Upgrades a TLS cluster node by node under load, rolls it back, and upgrades it again, for each protocol.

Usage: run.py OLD_BUILD NEW_BUILD

The old build's CLI and C++ client stay in use throughout. tests/upgrade builds both and calls this script.
"""
import contextlib
import json
import sys
import threading
from pathlib import Path

from tls_cluster import TlsCluster, wait_until

MEMBERS = ("n1", "n2", "n3")


class Writer(threading.Thread):
    """Writes and reads new keys at one node, without retries."""

    def __init__(self, cluster, node, prefix):
        super().__init__(daemon=True)
        self.cluster = cluster
        self.node = node
        self.prefix = prefix
        self.keys = []
        self.stopping = False
        self.failure = None

    def run(self):
        try:
            with self.cluster.connect(self.node) as request:
                while not self.stopping:
                    key = f"{self.prefix}-{len(self.keys)}"
                    request("PUT", f"/kv/{key}", key)
                    assert request("GET", f"/kv/{key}") == key
                    # Rejections are stored in the session, so both versions must produce the same bytes.
                    request("POST", "/compact", '{"revision":999999999}', rejected=True)
                    self.keys.append(key)
        except Exception as error:
            self.failure = error

    def wait_for_progress(self):
        goal = len(self.keys) + 20
        wait_until("more writes", lambda: self.failure or len(self.keys) >= goal)


@contextlib.contextmanager
def load(cluster, nodes, acknowledged):
    writers = [Writer(cluster, node, f"load-{len(acknowledged)}-{i}") for i, node in enumerate(nodes * 2)]
    for writer in writers:
        writer.start()
        writer.wait_for_progress()
    yield
    for writer in writers:
        writer.wait_for_progress()
        writer.stopping = True
        writer.join()
        assert writer.failure is None, f"a request failed at {writer.node}: {writer.failure!r}"
        acknowledged += writer.keys


def states_agree(cluster):
    states = set()
    for node in cluster.nodes:
        with cluster.connect(node) as request:
            replica = json.loads(request("GET", "/cluster"))["log"]
        states.add((replica["applied"], replica["state_hash"]))
    return len(states) == 1


def add_keyspace(cluster):
    with cluster.connect("n1") as request:
        assert "level 5" in request("PUT", "/keyspaces/users", "{}", rejected=True)
        request("PUT", "/cluster/level?timeout_ms=60000", '{"level":5}')
        request("PUT", "/keyspaces/users?timeout_ms=60000", '{"shards":4}')
    for node in cluster.nodes:
        with cluster.connect(node) as request:
            request("PUT", f"/keyspaces/users/kv/{node}?timeout_ms=60000", node)
    with cluster.connect("n2") as request:
        entries = json.loads(request("GET", "/keyspaces/users/kv?timeout_ms=60000"))["entries"]
        assert [entry["value"] for entry in entries] == sorted(cluster.nodes)
        request("GET", "/kv/n1", rejected=True)


def check(cluster, old, new):
    for node in MEMBERS:
        cluster.start(node, old)
    cluster.wait_until_ready()
    watchers = {"old-watch": old, "new-watch": new}
    for name, build in watchers.items():
        cluster.spawn(name, build / "samples/tail", "load-", cluster.peer_address("n1"))
        wait_until("the watch to start",
                   lambda: cluster.cli(old, "n1", "put", "load-probe", "x") and "probe" in cluster.log(name))

    acknowledged = []
    for build in (new, old, new):
        for node in MEMBERS:
            with load(cluster, [other for other in MEMBERS if other != node], acknowledged):
                cluster.stop(node)
                cluster.start(node, build)
                cluster.wait_until_ready()
            cluster.cli(old, node, "put", "cli", acknowledged[-1])
            assert cluster.cli(old, node, "get", "cli").strip() == acknowledged[-1]
            wait_until("equal states", lambda: states_agree(cluster))

    assert cluster.spawn("lock", old / "samples/lock", cluster.peer_address("n2")).wait(60) == 0
    assert "step 9" in cluster.log("lock")
    cluster.start("n4", new, join="n1")
    cluster.wait_until_ready()
    wait_until("equal states with the joiner", lambda: states_agree(cluster))
    with load(cluster, MEMBERS, acknowledged), cluster.connect("n2") as request:
        assert json.loads(request("GET", "/cluster"))["level"] == 3
        request("PUT", "/cluster/level?timeout_ms=60000", '{"level":4}')
        assert json.loads(request("GET", "/cluster"))["level"] == 4
    wait_until("equal states at the new level", lambda: states_agree(cluster))
    with load(cluster, MEMBERS, acknowledged):
        add_keyspace(cluster)
    wait_until("equal states with a keyspace", lambda: states_agree(cluster))
    assert set(acknowledged) <= set(cluster.cli(old, "n4", "scan", "load-").split())
    for name in watchers:
        wait_until("all events", lambda: set(acknowledged) <= set(cluster.log(name).split()))
        keys = [line.split()[1] for line in cluster.log(name).splitlines() if "probe" not in line]
        assert sorted(keys) == sorted(acknowledged)
    return len(acknowledged)


def main():
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    old, new = (Path(argument).resolve() for argument in sys.argv[1:])
    for protocol in ("mencius", "paxos", "raft"):
        with TlsCluster(old, protocol) as cluster:
            print(f"{protocol}: {check(cluster, old, new)} writes, no failed request", flush=True)


if __name__ == "__main__":
    main()
