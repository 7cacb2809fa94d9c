#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Tests the web console in Chromium, and starts the real nodes that the tests ask for.

With QUORATE_CONSOLE_SOURCE=1, the browser gets the files of runtime/console instead of those in the nodes'
programs, so a change needs no build. With QUORATE_CONSOLE_PICTURE=PREFIX, it saves screenshots.
"""
import argparse
import contextlib
import os
import signal
import subprocess
import sys
from pathlib import Path
from typing import Any

from control_server import control_server

HERE = Path(__file__).resolve().parent


class Clusters(contextlib.ExitStack):
    """The clusters of the current test file. clusters.mjs calls these methods."""

    def __init__(self) -> None:
        super().__init__()
        self.started: list[Any] = []

    def start(self, size: int, tls: bool, settings: str, program: str, environment: dict[str, str],
              keyspaces: dict[str, object]) -> dict[str, object]:
        # The module reads QUORATE_BUILD when it is imported.
        from cluster import BUILD, Cluster

        cluster = self.enter_context(Cluster(size, tls=tls, settings=settings))
        launch = {"program": BUILD / program, **environment}
        first, *_ = cluster.start(**launch)
        for name, keyspace in keyspaces.items():
            first.ok("PUT", f"/keyspaces/{name}", keyspace)
            first.wait_until_stable(name)
        self.started.append((cluster, launch))
        urls = [f"{'https' if tls else 'http'}://{node.address}" for node in cluster.nodes]
        return {"id": len(self.started) - 1, "urls": urls, "directory": str(cluster.path)}

    def control(self, id: int, verb: str, name: str) -> None:
        cluster, launch = self.started[id]
        if verb == "join":
            cluster.join(zone="west", shards=False)
            return
        [node] = [node for node in cluster.nodes if node.name == name]
        {"start": lambda: node.start(**launch), "resume": lambda: node.process.send_signal(signal.SIGCONT),
         "freeze": node.freeze, "stop": node.stop, "kill": node.kill, "wipe": node.wipe}[verb]()

    def request(self, id: int, method: str, path: str, body: str | None) -> dict[str, object]:
        cluster, _ = self.started[id]
        response = cluster.nodes[0].request(method, path, body and body.encode())
        return {"status": response.status, "text": response.body.decode(errors="replace")}

    def end(self, failed: bool) -> None:
        for cluster, _ in self.started if failed else []:
            cluster.print_logs_on_failure(AssertionError)
        sys.stdout.flush()
        self.started.clear()
        self.close()


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", metavar="BUILD_DIR")
    parser.add_argument("names", metavar="NAME", nargs="*", help="run only NAME_test.mjs")
    options = parser.parse_args()
    os.environ["QUORATE_BUILD"] = options.build
    sys.path.insert(0, str(HERE.parent / "scenarios"))
    with Clusters() as clusters:
        actions = {f"/{name}": getattr(clusters, name) for name in ("start", "control", "request", "end")}
        with control_server(actions) as url:
            return subprocess.run([HERE / "run.sh", "console_test.mjs", *options.names],
                                  env=os.environ | {"QUORATE_CONSOLE_CONTROL": url}).returncode


if __name__ == "__main__":
    sys.exit(main())
