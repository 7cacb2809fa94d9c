# SPDX-License-Identifier: BSD-3-Clause
"""Pages /metrics as nodes would give them: every metric of the table, with all its labels."""
import http.server
import itertools
import threading
import time

import sample

NODES = ["n1", "n2", "n3"]
VALUES = {
    "peer": NODES, "owner": NODES, "to": NODES,
    "page": ["POST /append_log", "GET /log"], "code": ["200", "503"],
    "edge": ["http", "client"], "outcome": ["ok", "no_quorum"],
    "protocol": ["mencius"], "balancer": ["adaptive"], "machine": ["services"],
    "limit": ["concurrency"],
}
BUCKETS = [50e-6 * 2**k for k in range(20)]
BEGUN = time.time()


def lines(name, kind, labels):
    yield f"# HELP {name} Of a node that is none."
    yield f"# TYPE {name} {dict(h='histogram', c='counter', g='gauge')[kind]}"
    grown = int(10 * (time.time() - BEGUN))
    for values in itertools.product(*(VALUES.get(label, ["x"]) for label in labels)):
        pairs = [f'{label}="{value}"' for label, value in zip(labels, values)]
        own = "{" + ",".join(pairs) + "}"
        if kind != "h":
            yield f"{name}{own} {grown if kind == 'c' else 1}"
            continue
        for bound in [*BUCKETS, float("inf")]:
            le = 'le="%s"' % ("+Inf" if bound == float("inf") else f"{bound:g}")
            yield f"{name}_bucket{{{','.join([*pairs, le])}}} {grown if bound > 0.001 else 0}"
        yield f"{name}_sum{own} {grown * 0.001}"
        yield f"{name}_count{own} {grown}"


class page(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        text = "".join(line + "\n" for name, of in sample.metrics().items() for line in lines(name, *of)).encode()
        self.send_response(200)
        self.send_header("Content-Type", "text/plain; version=0.0.4")
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    def log_message(self, *_):
        pass


def start():
    """Serves until the process ends; gives the addresses."""
    servers = [http.server.ThreadingHTTPServer(("127.0.0.1", 0), page) for _ in NODES]
    for server in servers:
        threading.Thread(target=server.serve_forever, daemon=True).start()
    return [f"http://127.0.0.1:{server.server_port}" for server in servers]
