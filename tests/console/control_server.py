# SPDX-License-Identifier: BSD-3-Clause
"""Lets a test in Node.js start, stop and freeze nodes."""
import contextlib
import json
import threading
import traceback
from collections.abc import Callable, Iterator, Mapping
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer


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
