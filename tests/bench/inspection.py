# SPDX-License-Identifier: BSD-3-Clause
"""The parts of typed.py that measure reading entities and tracing handlers."""
import argparse
import contextlib
import http.client
import http.server
import json
import os
import random
import statistics
import subprocess
import threading
import time
from collections.abc import Callable
from pathlib import Path

from tables import ROOT, Report

BUILD = Path(os.environ.get("QUORATE_BUILD", ROOT / "build/release")).resolve()
ACTOR = "/keyspaces/bank/actors/accounts/"


def command(options: argparse.Namespace, *arguments: str) -> list[str]:
    smoke = ["--smoke"] if options.smoke else []
    return [str(BUILD / "tests/bench/inspection_load"), *smoke, options.protocol, *arguments]


def time_get_ms(connection: http.client.HTTPConnection, path: str, field: str, count: int) -> float:
    """Times one request, whose response must have `count` items in `field`."""
    began = time.perf_counter()
    connection.request("GET", path)
    body = connection.getresponse().read()
    took_ms = (time.perf_counter() - began) * 1000
    if len(json.loads(body).get(field, [])) != count:
        raise RuntimeError(f"GET {path}: {body[:200]!r}")
    return took_ms


def entities(options: argparse.Namespace, report: Report) -> list[list[str]]:
    choose = random.Random(1).randrange
    # The keys are the numbers below `size`, so each of these prefixes begins 111 of them.
    reads: list[tuple[str, Callable[[int], str], str, int]] = [
        ("a page of 100 keys", lambda size: f"entities?prefix={choose(size // 1000, size // 100)}",
         "entities", 100),
        ("one entity", lambda size: f"entity?key={choose(0, size)}", "rows", 1)]
    with contextlib.ExitStack() as stack:
        load = stack.enter_context(subprocess.Popen(command(options, "entities"), text=True,
                                                    stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        assert load.stdout
        clusters = []
        for _ in range(2):
            line = load.stdout.readline()
            if not line:
                raise subprocess.CalledProcessError(load.wait(), load.args)
            port, size = map(int, line.split())
            connection = http.client.HTTPConnection("127.0.0.1", port, timeout=60)
            clusters.append((stack.enter_context(contextlib.closing(connection)), size))
        rows = []
        for title, path, field, count in reads:
            pairs = [[time_get_ms(connection, ACTOR + path(size), field, count)
                      for connection, size in clusters] for _ in range(5 if options.smoke else 500)]
            many, few = (statistics.median(side) for side in zip(*pairs))
            rows.append([f"p50 of {title}, with 1,000,000 entities / with 1,000",
                         f"{many:.2f} ms", f"{few:.2f} ms", report.goal(many / few, at_most=2)])
    return rows


class Collector(http.server.BaseHTTPRequestHandler):
    """Accepts exported spans, and only counts the requests."""
    protocol_version = "HTTP/1.1"
    requests = 0

    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["Content-Length"]))
        Collector.requests += 1
        self.send_response(200)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_: object) -> None:
        pass


def traces(options: argparse.Namespace, report: Report) -> list[list[str]]:
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Collector) as collector:
        threading.Thread(target=collector.serve_forever, daemon=True).start()
        url = f"http://127.0.0.1:{collector.server_port}/v1/traces"
        cpu_us = json.loads(subprocess.check_output(command(options, "traces", url)))
        collector.shutdown()
    if not Collector.requests and not options.smoke:
        raise RuntimeError("the nodes have exported no spans")
    return [[f"CPU of a traced {kind} / of one that is not", f"{cpu_us[kind + '_traced']:.0f} µs",
             f"{cpu_us[kind]:.0f} µs",
             report.goal(cpu_us[kind + "_traced"] / max(cpu_us[kind], 1), at_most=1.3)]
            for kind in ("command", "workflow")]
