# SPDX-License-Identifier: BSD-3-Clause
"""The rows of typed.py for the cost of quiet streams, waits and watches."""
import argparse
import json
import os
import subprocess
from pathlib import Path

from tables import ROOT, Report

TITLES = {
    "http_streams": "an event beside 10,000 quiet HTTP streams",
    "http_waits": "an event beside 10,000 HTTP waits",
    "followers": "an event beside 10,000 quiet C++ followers",
    "http_watches": "a put beside 10,000 quiet HTTP watches of keys",
}


def streams(options: argparse.Namespace, report: Report) -> list[list[str]]:
    program = Path(os.environ.get("QUORATE_BUILD", ROOT / "build/release")) / "tests/bench/streams_load"
    smoke = ["--smoke"] if options.smoke else []
    figures = json.loads(subprocess.check_output([str(program.resolve()), *smoke, options.protocol]))
    rows = []
    for name, title in TITLES.items():
        beside_us, alone_us = figures[name]
        rows.append([f"CPU of {title} / beside none", f"{beside_us:.0f} µs", f"{alone_us:.0f} µs",
                     report.goal(beside_us / max(alone_us, 1), at_most=2)])
    return rows
