# SPDX-License-Identifier: BSD-3-Clause
"""The clients of the wide-area benchmark: an open-loop load at each site, over HTTP."""
import base64
import contextlib
import dataclasses
import http.client
import json
import os
import queue
import random
import ssl
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

WRITE, READ = "write", "read"
TIMEOUT_SECONDS = 10
CONNECTIONS_AT_START = 32
THREADS_MAX = 1024


@dataclasses.dataclass(frozen=True)
class Request:
    site: str
    kind: str
    began: float  # seconds after the start of the load
    ms: float
    ok: bool


@dataclasses.dataclass(frozen=True)
class Site:
    name: str
    address: str
    etcd: bool = False
    certificates: Path | None = None

    def tls_context(self):
        if not self.certificates:
            return None
        context = ssl.create_default_context(cafile=self.certificates / "ca.pem")
        context.load_cert_chain(self.certificates / "admin.pem", self.certificates / "admin.key")
        return context

    def connect(self, context=None):
        if not self.certificates:
            return http.client.HTTPConnection(self.address, timeout=TIMEOUT_SECONDS)
        return http.client.HTTPSConnection(self.address, timeout=TIMEOUT_SECONDS,
                                           context=context or self.tls_context())

    def request(self, connection, kind, number):
        """Writes the key with this number, or reads key 0. Returns whether that succeeded."""
        key, value = f"k{number if kind == WRITE else 0}", random.randbytes(100)
        if self.etcd:
            fields = {"key": key.encode()} | ({"value": value} if kind == WRITE else {})
            body = json.dumps({name: base64.b64encode(data).decode() for name, data in fields.items()})
            arguments = "POST", "/v3/kv/put" if kind == WRITE else "/v3/kv/range", body.encode()
        else:
            arguments = ("PUT", f"/kv/{key}", value) if kind == WRITE else ("GET", f"/kv/{key}")
        try:
            connection.request(*arguments)
            response = connection.getresponse()
            response.read()
            return response.status == 200
        except (OSError, http.client.HTTPException):
            connection.close()
            return False


def run_load(sites, rate, seconds, signals=()):
    """Sends `rate` writes and reads per second at each site, at random moments. Returns all requests.

    Each of `signals` is the second at which to send one, a process ID and the signal's number.
    """
    contexts = {site: site.tls_context() for site in sites}
    idle = {site: queue.SimpleQueue() for site in sites}
    for site in sites:
        for _ in range(CONNECTIONS_AT_START):
            connection = site.connect(contexts[site])
            with contextlib.suppress(OSError):
                connection.connect()
            idle[site].put(connection)
    start = time.monotonic()
    for second, *arguments in signals:
        threading.Timer(second, os.kill, arguments).start()

    def send(site, kind, number):
        try:
            connection = idle[site].get_nowait()
        except queue.Empty:
            connection = site.connect(contexts[site])
        began = time.monotonic()
        ok = site.request(connection, kind, number)
        ms = (time.monotonic() - began) * 1000
        idle[site].put(connection)
        return Request(site.name, kind, began - start, ms, ok)

    with ThreadPoolExecutor(THREADS_MAX) as pool:
        sent, due = [], 0
        while (due := due + random.expovariate(2 * rate * len(sites))) < seconds:
            time.sleep(max(0, start + due - time.monotonic()))
            sent.append(pool.submit(send, random.choice(sites), random.choice((WRITE, READ)), len(sent)))
    for connections in idle.values():
        while not connections.empty():
            connections.get().close()
    return [one.result() for one in sent]
