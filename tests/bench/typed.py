#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Measures replicated actors: handles, messages, timers, and the time to compile a program with one."""
import argparse
import json
import os
import re
import statistics
import subprocess
import sys
import tempfile
from pathlib import Path

from tables import ROOT, Report, progress

BUILD = Path(os.environ.get("QUORATE_BUILD", ROOT / "build/release")).resolve()
RELEASE = "9d0d5fa"
ACTOR_NODE = "tests/scenarios/actor_node/actor_node"
# What quorate/quorate.hpp promises to include of CAF and Protobuf.
DEPENDENCIES = ["caf/actor_system.hpp", "caf/actor_system_config.hpp", "caf/event_based_actor.hpp",
                "caf/scoped_actor.hpp", "caf/typed_event_based_actor.hpp", "google/protobuf/message.h"]

Rows = list[list[str]]


def run_load(options: argparse.Namespace, *arguments: str | Path) -> dict[str, float]:
    smoke = ["--smoke"] if options.smoke else []
    command = [BUILD / "tests/bench/effects_load", *smoke, options.protocol, *arguments]
    figures: dict[str, float] = json.loads(subprocess.check_output(command))
    return figures


def rate_row(title: str, figures: dict[str, float], report: Report, at_least: float) -> list[str]:
    return [title, f"{figures['measured']:,.0f} /s", f"{figures['baseline']:,.0f} /s",
            report.goal(figures["ratio"], at_least=at_least)]


def handle(options: argparse.Namespace, _: Report) -> Rows:
    """Prints its own result."""
    smoke = ["--smoke"] if options.smoke else []
    subprocess.run([BUILD / "tests/bench/typed_load", *smoke, "--protocol", options.protocol], check=True)
    return []


def messages(options: argparse.Namespace, report: Report) -> Rows:
    figures = run_load(options, "messages")
    return [rate_row("commands that send a message / plain commands", figures, report, 0.4)]


def plain(options: argparse.Namespace, report: Report) -> Rows:
    released = BUILD
    if not options.smoke:
        printed = subprocess.check_output([ROOT / "tests/released/build.sh", RELEASE], text=True)
        released = Path(printed.strip())
    figures = run_load(options, "plain", BUILD / ACTOR_NODE, released / ACTOR_NODE)
    return [rate_row(f"a handler without effects / release {RELEASE}", figures, report, 0.95)]


def timers(options: argparse.Namespace, report: Report) -> Rows:
    figures = run_load(options, "timers")
    rows = []
    for title, name, unit, at_most in ("CPU per timer", "cpu_us", "µs", 1.5), ("memory", "mib", "MiB", 1.1):
        many, few = figures[f"{name}_many"], figures[f"{name}_few"]
        rows.append([f"{title}, 1,000,000 pending / 10,000", f"{many:.0f} {unit}", f"{few:.0f} {unit}",
                     report.goal(many / max(few, 1), at_most=at_most)])
    return rows


def lateness(options: argparse.Namespace, report: Report) -> Rows:
    figures = run_load(options, "lateness")
    return [["timer lateness in ms, p50", f"{figures['p50_ms']:.1f}", "", ""],
            ["timer lateness in ms, p99", report.goal(figures["p99_ms"], at_most=50, digits=1), "", ""]]


def compile_once(source: Path, headers: Path, smoke: bool) -> tuple[float, float]:
    """Returns the compiler's CPU seconds and peak MiB. A smoke run only preprocesses."""
    cache = dict(re.findall(r"^(\w+):\w+=(.*)$", (BUILD / "CMakeCache.txt").read_text(), re.MULTILINE))
    command = [cache["CMAKE_CXX_COMPILER"], "-std=c++20", "-O0", "-E" if smoke else "-c", f"-I{headers}",
               "-isystem", f"{cache['CAF_DIR']}/../../../include", str(source)]
    with tempfile.TemporaryDirectory() as directory:
        process = os.posix_spawnp(command[0], [*command, "-o", f"{directory}/output"], os.environ)
        _, status, usage = os.wait4(process, 0)
    if status != 0:
        raise subprocess.CalledProcessError(os.waitstatus_to_exitcode(status), command)
    return usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024


def compiling(options: argparse.Namespace, report: Report) -> Rows:
    sample = ROOT / "samples/counter/main.cpp"
    with tempfile.TemporaryDirectory() as directory:
        released = ROOT
        if not options.smoke:
            released = Path(directory)
            archive = subprocess.check_output(["git", "-C", ROOT, "archive", RELEASE])
            subprocess.run(["tar", "-x", "-C", released], input=archive, check=True)
        includes = Path(directory) / "includes.cpp"
        includes.write_text("".join(f"#include <{header}>\n" for header in DEPENDENCIES))
        variants = (sample, ROOT), (sample, released), (includes, ROOT)
        rounds = [[compile_once(source, headers, options.smoke) for source, headers in variants]
                  for _ in range(1 if options.smoke else 5)]

    def row(title: str, variant: int, at_most: float | None) -> list[str]:
        cells = [f"{statistics.median(one[side][0] for one in rounds):.1f} s, {rounds[0][side][1]:.0f} MiB"
                 for side in (variant, 1)]
        ratio = statistics.median(one[variant][0] / one[1][0] for one in rounds)
        return [title, *cells, report.goal(ratio, at_most=at_most)]

    return [row(f"compiling the counter at -O0 / release {RELEASE}", 0, 0.6),
            row("only its CAF and Protobuf headers / the same", 2, None)]


PARTS = {part.__name__: part for part in (handle, messages, plain, timers, lateness, compiling)}


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--smoke", action="store_true", help="use small sizes, and this tree as the release")
    parser.add_argument("--protocol", default="mencius")
    parser.add_argument("--only", default=",".join(PARTS), help="parts to run (default: %(default)s)")
    parser.add_argument("--update-docs", action="store_true", help="rewrite the table in docs/benchmarks.md")
    options = parser.parse_args()
    names = options.only.split(",")
    if not set(names) <= set(PARTS):
        parser.error("--only takes some of " + ",".join(PARTS))
    if options.update_docs and (options.smoke or set(PARTS) - set(names) - {"handle"}):
        parser.error("--update-docs needs all parts of the table, and no --smoke")
    report = Report(None, options.update_docs)
    rows = []
    for name in names:
        progress(f"measuring: {name}")
        try:
            rows += PARTS[name](options, report)
        except subprocess.CalledProcessError as error:
            sys.exit(f"typed.py: {error}")
    if rows:
        report.table("actors", ["measure", "result", "baseline", "ratio"], rows)
        print("\nA smoke run measures nothing." if options.smoke else f"\nGoals missed: {report.missed}")
    return 1 if report.missed and not options.smoke else 0


if __name__ == "__main__":
    sys.exit(main())
