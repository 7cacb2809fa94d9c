# SPDX-License-Identifier: BSD-3-Clause
"""Compares what a cluster reports about its health with what it serves."""
import json
import re

from cluster import wait_until
from deployment import IN_KEYSPACE, KEYSPACE, SHARDS


def serves(node, shard):
    return node.request("GET", f"{IN_KEYSPACE}/kv?shard={shard}&limit=1&timeout_ms=2000").status == 200


def has_replica(node, shard):
    """A node without a usable replica redirects this request or fails it."""
    return node.request("GET", f"{IN_KEYSPACE}/snapshot?shard={shard}&consistency=local").status == 200


def unavailable_in_metrics(node):
    metrics = node.ok("GET", "/metrics").body.decode()
    return int(re.search(rf'^quorate_shard_unavailable{{keyspace="{KEYSPACE}"}} (\d+)', metrics, re.M)[1])


def shards_of(node):
    return node.ok("GET", f"{IN_KEYSPACE}?timeout_ms=2000").json()["shards"]


def doctor(cluster):
    """Returns the exit code and the output."""
    result = cluster.cli("--timeout=5s", "doctor")
    return result.returncode, result.stdout.decode()


def wait_for_doctor(cluster, goal, accepts):
    wait_until(goal, lambda: accepts(*doctor(cluster)))


def print_reports(cluster):
    for command in (["doctor"], ["keyspace", "show", KEYSPACE]):
        result = cluster.cli("--timeout=5s", *command)
        print(f"--- quorate {' '.join(command)}\n{(result.stdout + result.stderr).decode()}")


def check_replicas_of(node):
    """Call when a command or probe has just reported the node as done: it must have its replicas."""
    for shard in shards_of(node):
        if node.name in shard["target"]:
            assert has_replica(node, shard["shard"]), f"{node.name} is reported ready, but lacks {shard}"


def check_healthy(cluster):
    """Waits until all reports say that the cluster is healthy, and then checks that they are true."""
    for node in cluster.nodes:
        node.wait_until_serving().wait_until_stable(KEYSPACE)
    wait_for_doctor(cluster, "doctor to find no problem", lambda code, _: code == 0)
    voters = sorted(node.name for node in cluster.voters())
    for node in cluster.nodes:
        check_replicas_of(node)
        wait_until(f"the metrics of {node.name}", lambda: unavailable_in_metrics(node) == 0)
        for shard in shards_of(node):
            assert len(shard["members"]) == 3, shard
            assert set(shard["members"]) <= {other.name for other in cluster.nodes}, shard
        status = node.ok("GET", "/cluster").json()
        assert status["protocol"] == cluster.current_protocol, (node.name, status["protocol"])
        assert sorted(member["name"] for member in status["members"]) == voters, json.dumps(status["members"])
        assert status["log"]["divergences"] == 0, (node.name, status["log"])


def check_degraded(cluster, down):
    """With the nodes `down` stopped, the reports must name them, and exactly the shards that do not serve."""
    names = {node.name for node in down}
    witness = next(node for node in cluster.nodes if node not in down)
    lost = {shard["shard"] for shard in shards_of(witness) if len(names & set(shard["members"])) > 1}

    def reported():
        return {shard["shard"] for shard in shards_of(witness) if not shard.get("available", True)}

    wait_until(f"shards {lost} to be reported unavailable", lambda: reported() == lost)
    wait_until("the metric to agree", lambda: unavailable_in_metrics(witness) == len(lost))
    wait_for_doctor(cluster, f"doctor to name {names}", lambda code, text: code == 1 and all(
        re.search(rf"\b{name}\b", text) for name in names) and ("shard_majority" in text) == bool(lost))
    for shard in range(SHARDS):
        if shard in lost:
            assert not serves(witness, shard), f"shard {shard} serves, but is reported unavailable"
        elif len(names) == 1:
            wait_until(f"shard {shard} to serve", lambda: serves(witness, shard))
