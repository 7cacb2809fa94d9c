#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Runs a program beside three real nodes with TLS, and returns its exit code.

The program finds the nodes in QUORATE_CONSOLE_* (see console_test.mjs) and QUORATE_OBSERVE_* (see
tests/observe/live.py). On request, a node with workflows and one with entities start, each as a
cluster of its own.
"""
import argparse
import contextlib
import os
import subprocess
import sys
import threading
from collections.abc import Callable, Iterator
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

USER = "alice"
PASSWORD = "correct horse"


@contextlib.contextmanager
def control_server(actions: dict[str, Callable[[], object]]) -> Iterator[str]:
    """Yields the URL of a server that runs the action for the path of each POST request."""
    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            actions[self.path]()
            self.send_response_only(204)
            self.end_headers()

    with HTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


def run_beside_nodes(command: list[str]) -> int:
    # The module reads QUORATE_BUILD when it is imported.
    from cluster import BUILD, Cluster

    def start_actors(own: Cluster, keyspace: str, **environment: str) -> None:
        [node] = own.start(program=BUILD / "tests/scenarios/actor_node/actor_node", **environment)
        node.ok("PUT", f"/access/users/{USER}?wait=true", {"password": PASSWORD, "roles": ["admin"]})
        node.ok("PUT", f"/keyspaces/{keyspace}", {"shards": 2, "replicas": 1, "machine": "services"})
        node.wait_until_stable(keyspace)

    with Cluster() as cluster, Cluster(1) as single, Cluster(1) as library:
        voters = cluster.start()
        voters[0].ok("PUT", f"/access/users/{USER}?wait=true", {"password": PASSWORD, "roles": ["admin"]})
        actions = {f"/{verb}/{node.name}": getattr(node, verb)
                   for node in voters for verb in ("start", "stop", "kill", "wipe")}
        actions["/start/n4"] = lambda: cluster.join(zone="west", shards=False)
        actions["/kill/n4"] = lambda: cluster.nodes.pop(3).kill()
        actions["/start/workflows"] = lambda: start_actors(single, "trips", WORKFLOWS="haggling")
        actions["/start/entities"] = lambda: start_actors(library, "shelves", INSPECTION="1")
        urls = ",".join(f"https://{node.address}" for node in voters)
        result = subprocess.run(command, env=os.environ | {
            "QUORATE_CONSOLE_NODES": urls,
            "QUORATE_CONSOLE_WORKFLOWS": f"https://{single.nodes[0].address}",
            "QUORATE_CONSOLE_ENTITIES": f"https://{library.nodes[0].address}",
            "QUORATE_CONSOLE_CONTROL": cluster.enter_context(control_server(actions)),
            "QUORATE_CONSOLE_USER": USER,
            "QUORATE_CONSOLE_PASSWORD": PASSWORD,
            "QUORATE_OBSERVE_NODES": urls,
            "QUORATE_OBSERVE_CA": str(cluster.path / "certs/ca.pem"),
            "QUORATE_OBSERVE_CERT": str(cluster.path / "certs/admin.pem"),
            "QUORATE_OBSERVE_KEY": str(cluster.path / "certs/admin.key"),
        })
    return result.returncode


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", metavar="BUILD_DIR")
    parser.add_argument("program", metavar="PROGRAM")
    parser.add_argument("arguments", nargs=argparse.REMAINDER)
    options = parser.parse_args()
    os.environ["QUORATE_BUILD"] = options.build
    sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "scenarios"))
    return run_beside_nodes([options.program, *options.arguments])


if __name__ == "__main__":
    sys.exit(main())
