#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Runs chat_test.mjs in a browser, beside three nodes of samples/chat and a server for its page."""
import argparse
import functools
import json
import os
import subprocess
import sys
import threading
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import quote

from control_server import control_server

HERE = Path(__file__).resolve().parent
SETTINGS = 'keyspaces = [{ name = "chat", shards = 1, machine = "services" }]\nallowed-origins = ["%s"]'
LOBBY = {"keyspace": "chat", "service": "actors", "key": "rooms/lobby"}


def run_beside_chat(origin: str) -> int:
    # The module reads QUORATE_BUILD when it is imported.
    from cluster import BUILD, Cluster, wait_until

    with Cluster(settings=SETTINGS % origin, product_timeouts=True) as cluster:
        config = cluster.path / "chat.conf"
        config.write_text(cluster.config())
        for node in cluster.nodes:
            node.process = cluster.spawn(node.name, BUILD / "samples/chat/chat", config, node.name,
                                         node.directory)
        first, second, _ = [node.wait_until_ready() for node in cluster.nodes]
        first.wait_until_stable("chat")
        grants = [LOBBY | {"verbs": ["write"], "messages": ["Post"]}, LOBBY | {"verbs": ["read"]}]
        first.ok("PUT", "/access/roles/lobby?wait=true", {"grants": grants})
        tokens = {}
        for user in "ada", "<i>bob":
            first.ok("PUT", f"/access/users/{quote(user)}?wait=true", {"roles": ["lobby"]})
            tokens[user] = first.ok("POST", "/access/tokens?wait=true", {"user": user}).json()["token"]
        probe = {"room": "elsewhere", "id": "1", "text": "not for the lobby"}
        wait_until("the actor", lambda: second.request(
            "POST", "/keyspaces/chat/actors/rooms/Post", probe).status == 200)
        result = subprocess.run([HERE / "run.sh", "chat_test.mjs"], env=os.environ | {
            "QUORATE_CHAT": json.dumps({
                "page": origin, "tokens": tokens,
                "nodes": [f"https://{node.address}" for node in cluster.nodes],
                "control": cluster.enter_context(control_server({"/kill/n1": first.kill}))}),
        })
    return result.returncode


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", metavar="BUILD_DIR")
    os.environ["QUORATE_BUILD"] = parser.parse_args().build
    sys.path.insert(0, str(HERE.parent / "scenarios"))
    page = HERE.parents[1] / "samples/chat/page"
    handler = functools.partial(SimpleHTTPRequestHandler, directory=str(page))
    with ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
        threading.Thread(target=server.serve_forever).start()
        try:
            return run_beside_chat(f"http://127.0.0.1:{server.server_port}")
        finally:
            server.shutdown()


if __name__ == "__main__":
    sys.exit(main())
