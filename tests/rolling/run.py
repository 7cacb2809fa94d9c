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

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "scenarios"))
from cluster import Cluster, wait_until  # noqa: E402


@contextlib.contextmanager
def connect(node):
    """Yields a function that sends a request, checks the class of its status, and returns the body."""
    def request(method, path, body=None, rejected=False):
        connection.request(method, path, body)
        response = connection.getresponse()
        text = response.read().decode()
        assert response.status // 100 == (4 if rejected else 2), f"{path}: {response.status} {text}"
        return text

    with contextlib.closing(node.connect()) as connection:
        yield request


def cli(build, node, *arguments):
    result = node.cluster.cli(*arguments, build=build, QUORATE_ENDPOINTS=node.address)
    assert result.returncode == 0, result.stderr
    return result.stdout.decode()


def run_sample(program, name, node, *arguments):
    return node.cluster.spawn(name, program, *arguments, f"127.0.0.1:{node.peer_port}",
                              QUORATE_IDENTITY="certs/admin")


class Writer(threading.Thread):
    """Writes and reads new keys at one node, without retries."""

    def __init__(self, node, prefix):
        super().__init__(daemon=True)
        self.node = node
        self.prefix = prefix
        self.keys = []
        self.stopping = False
        self.failure = None

    def run(self):
        try:
            with connect(self.node) as request:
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
def load(nodes, acknowledged):
    writers = [Writer(node, f"load-{len(acknowledged)}-{i}") for i, node in enumerate(nodes * 2)]
    for writer in writers:
        writer.start()
        writer.wait_for_progress()
    yield
    for writer in writers:
        writer.wait_for_progress()
        writer.stopping = True
        writer.join()
        assert writer.failure is None, f"a request failed at {writer.node.name}: {writer.failure!r}"
        acknowledged += writer.keys


def states_agree(cluster):
    states = set()
    for node in cluster.nodes:
        with connect(node) as request:
            replica = json.loads(request("GET", "/cluster"))["log"]
        states.add((replica["applied"], replica["state_hash"]))
    return len(states) == 1


def add_keyspace(cluster):
    with connect(cluster.nodes[0]) as request:
        assert "level 5" in request("PUT", "/keyspaces/users", "{}", rejected=True)
        request("PUT", "/cluster/level?timeout_ms=60000", '{"level":5}')
        request("PUT", "/keyspaces/users?timeout_ms=60000", '{"shards":4}')
    for node in cluster.nodes:
        with connect(node) as request:
            request("PUT", f"/keyspaces/users/kv/{node.name}?timeout_ms=60000", node.name)
    with connect(cluster.nodes[1]) as request:
        entries = json.loads(request("GET", "/keyspaces/users/kv?timeout_ms=60000"))["entries"]
        assert [entry["value"] for entry in entries] == [node.name for node in cluster.nodes]
        request("GET", "/kv/n1", rejected=True)


def check(cluster, old, new):
    members = cluster.start(build=old)
    n1, n2, _ = members
    watchers = {"old-watch": old, "new-watch": new}
    for name, build in watchers.items():
        run_sample(build / "samples/tail", name, n1, "load-")
        wait_until("the watch to start",
                   lambda: cli(old, n1, "put", "load-probe", "x") and "probe" in cluster.log(name))

    acknowledged = []
    for build in (new, old, new):
        for node in members:
            with load([other for other in members if other != node], acknowledged):
                node.stop().start(build=build).wait_until_ready()
            cli(old, node, "put", "cli", acknowledged[-1])
            assert cli(old, node, "get", "cli").strip() == acknowledged[-1]
            wait_until("equal states", lambda: states_agree(cluster))

    assert run_sample(old / "samples/lock", "lock", n2).wait(60) == 0
    assert "step 9" in cluster.log("lock")
    n4 = cluster.add_node().start(f"--join={n1.address}", build=new).wait_until_ready()
    wait_until("equal states with the joiner", lambda: states_agree(cluster))
    with load(members, acknowledged), connect(n2) as request:
        assert json.loads(request("GET", "/cluster"))["level"] == 3
        request("PUT", "/cluster/level?timeout_ms=60000", '{"level":4}')
        assert json.loads(request("GET", "/cluster"))["level"] == 4
    wait_until("equal states at the new level", lambda: states_agree(cluster))
    with load(members, acknowledged):
        add_keyspace(cluster)
    wait_until("equal states with a keyspace", lambda: states_agree(cluster))
    assert set(acknowledged) <= set(cli(old, n4, "scan", "load-").split())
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
        with Cluster(protocol=protocol, product_timeouts=True) as cluster:
            print(f"{protocol}: {check(cluster, old, new)} writes, no failed request", flush=True)


if __name__ == "__main__":
    main()
