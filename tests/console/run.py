#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Tests the web console in Chromium, and starts the real nodes that the tests ask for.

With QUORATE_CONSOLE_SOURCE=1, the browser gets the files of runtime/console instead of those in the nodes'
programs, so a change needs no build. With QUORATE_CONSOLE_PICTURE=PREFIX, it saves screenshots.
"""
import argparse
import contextlib
import json
import os
import signal
import subprocess
import sys
import threading
import traceback
from collections.abc import Callable, Iterator, Mapping
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent


@contextlib.contextmanager
def control_server(actions: Mapping[str, Callable[..., object]]) -> Iterator[str]:
    """Yields the URL of a server that runs the action for the path of each POST request.

    The body has its keyword arguments as JSON, and the response has its result if that is a dictionary.
    """
    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            arguments = json.loads(self.rfile.read(int(self.headers.get("Content-Length", 0))) or "{}")
            try:
                result = actions[self.path](**arguments)
                status, body = 200, json.dumps(result if isinstance(result, dict) else {})
            except Exception:
                status, body = 500, traceback.format_exc()
            self.send_response_only(status)
            self.end_headers()
            self.wfile.write(body.encode())

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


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
