#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Measures replicated actors: handles, messages, timers, waits, workers, workflows and task queues."""
import argparse
import json
import os
import statistics
import subprocess
import sys
from pathlib import Path

from crashes import crashes
from inspection import entities, traces
from quiet_streams import streams
from releases import releases
from run_search import search
from tables import ROOT, Report, progress
from task_queues import QUEUE_PARTS, RELEASE

BUILD = Path(os.environ.get("QUORATE_BUILD", ROOT / "build/release")).resolve()

Rows = list[list[str]]


def run_load(options: argparse.Namespace, *arguments: str | Path,
             program: str = "effects_load") -> dict[str, float]:
    smoke = ["--smoke"] if options.smoke else []
    command = [BUILD / "tests/bench" / program, *smoke, options.protocol, *arguments]
    figures: dict[str, float] = json.loads(subprocess.check_output(command))
    return figures


def rate_row(title: str, figures: dict[str, float], report: Report, at_least: float) -> list[str]:
    return [title, f"{figures['measured']:,.0f} /s", f"{figures['baseline']:,.0f} /s",
            report.goal(figures["ratio"], at_least=at_least)]


def cpu_row(title: str, many_us: float, few_us: float, report: Report) -> list[str]:
    return [title, f"{many_us:.0f} µs", f"{few_us:.0f} µs",
            report.goal(many_us / max(few_us, 1), at_most=1.5)]


def handle(options: argparse.Namespace, _: Report) -> Rows:
    """Prints its own result."""
    smoke = ["--smoke"] if options.smoke else []
    subprocess.run([BUILD / "tests/bench/typed_load", *smoke, "--protocol", options.protocol], check=True)
    return []


def messages(options: argparse.Namespace, report: Report) -> Rows:
    figures = run_load(options, "messages")
    return [rate_row("commands that send a message / plain commands", figures, report, 0.4)]


def timers(options: argparse.Namespace, report: Report) -> Rows:
    figures = run_load(options, "timers")
    many, few = figures["cpu_us_many"], figures["cpu_us_few"]
    return [cpu_row("CPU per timer, 1,000,000 pending / 10,000", many, few, report)]


def lateness(options: argparse.Namespace, report: Report) -> Rows:
    figures = run_load(options, "lateness")
    return [["timer lateness in ms, p50", f"{figures['p50_ms']:.1f}", "", ""],
            ["timer lateness in ms, p99", report.goal(figures["p99_ms"], at_most=20, digits=1), "", ""]]


def busy(options: argparse.Namespace, report: Report) -> Rows:
    figures = run_load(options, "busy")
    p99_ms, rate = figures["p99_ms"], figures["rate"]
    return [["a client's p99 beside 10,000 due timers / one handler", f"{p99_ms:.0f} ms", "10 ms",
             report.goal(p99_ms / 10, at_most=20, digits=1)],
            ["its failed commands", report.goal(figures["failed"], at_most=0, digits=0), "", ""],
            ["those timers / their handlers alone", f"{rate:.0f} /s", "100 /s", f"{rate / 100:.2f}"]]


def wait(options: argparse.Namespace, report: Report) -> Rows:
    figures = run_load(options, "wait")
    return [cpu_row("CPU of a wait after 1,000,000 events / on an empty stream",
                    figures["measured"], figures["baseline"], report)]


def workers(options: argparse.Namespace, report: Report) -> Rows:
    return [rate_row("events with four workers / with one", run_load(options, "workers"), report, 3)]


def order_cpu_us(shop: "subprocess.Popen[str]", count: int) -> float:
    """Has the program complete a round of orders, and returns the CPU time of one."""
    assert shop.stdin and shop.stdout
    print(count, file=shop.stdin, flush=True)
    line = shop.stdout.readline()
    if not line:
        raise subprocess.CalledProcessError(shop.wait(), shop.args)
    return float(line)


def checkout(options: argparse.Namespace, report: Report) -> Rows:
    def start(program: str) -> "subprocess.Popen[str]":
        return subprocess.Popen([BUILD / "tests/bench" / program, options.protocol],
                                stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    count, rounds = (100, 1) if options.smoke else (4000, 11)
    with start("checkout_load") as flows:
        order_cpu_us(flows, count // 10)  # ends its start before the other's begins
        with start("orders_load") as actors:
            order_cpu_us(actors, count // 10)
            pairs = [(order_cpu_us(flows, count), order_cpu_us(actors, count)) for _ in range(rounds)]
    measured, baseline = (statistics.median(side) for side in zip(*pairs))
    ratio = statistics.median(one / max(other, 1) for one, other in pairs)
    return [["CPU of an order in `checkout` / in `orders`", f"{measured:.0f} µs", f"{baseline:.0f} µs",
             report.goal(ratio, at_most=1.25)]]


def steps(options: argparse.Namespace, report: Report) -> Rows:
    figures = run_load(options, "steps", program="checkout_load")
    return [cpu_row("CPU of a step with 1,000,000 waiting runs / with 1,000",
                    figures["measured"], figures["baseline"], report)]


def latency(options: argparse.Namespace, report: Report) -> Rows:
    rows = []
    for protocol in ("mencius", "paxos", "raft"):
        of_protocol = argparse.Namespace(**vars(options) | {"protocol": protocol})
        p50_ms = run_load(of_protocol, "latency", program="checkout_load")
        measures: list[tuple[str, str, float | None]] = [("workflow", "a lone workflow of three steps", 9.0)]
        if protocol == options.protocol:
            measures += [("signal", "a signal with a response", 2.5),
                         ("later", "the same after one step", None)]
        for kind, title, goal in measures:
            rows.append([f"p50 of {title} / of a lone command, {protocol}", f"{p50_ms[kind]:.1f} ms",
                         f"{p50_ms['command']:.1f} ms",
                         report.goal(p50_ms[kind] / p50_ms["command"], at_most=goal, digits=1)])
    return rows


def confirmation(options: argparse.Namespace, report: Report) -> Rows:
    smoke = ["--smoke"] if options.smoke else []
    rates = json.loads(subprocess.check_output(
        [BUILD / "tests/bench/typed_load", *smoke, "--confirmation", "--protocol", options.protocol]))
    return [["a lone command with confirmation / without", f"{1000 / rates['measured_1']:.2f} ms",
             f"{1000 / rates['baseline_1']:.2f} ms", report.goal(1 / rates["ratio_1"], at_most=1.4)],
            ["the same with 256 in flight", f"{rates['measured_256']:,.0f} /s",
             f"{rates['baseline_256']:,.0f} /s", report.goal(rates["ratio_256"], at_least=0.9)]]


PARTS = {part.__name__: part for part in (handle, streams, messages, timers, wait, workers, busy, lateness)}
PARTS |= {part.__name__: part for part in (checkout, steps, latency, entities, traces, releases)}
PARTS |= {part.__name__: part for part in (confirmation, crashes)}
# The parts that fill each table of the manual.
TABLES = {"actors": [name for name in PARTS if name != "handle"], "queues": list(QUEUE_PARTS),
          "search": ["search"]}
PARTS |= QUEUE_PARTS | {"search": search}


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--smoke", action="store_true", help="use small sizes")
    parser.add_argument("--protocol", default="mencius")
    parser.add_argument("--only", default=",".join(PARTS),
                        help="parts to run, or the tables actors, queues and search (default: %(default)s)")
    parser.add_argument("--baseline", metavar="COMMIT|PREFIX",
                        help=f"of the part tasks: a commit or an installed Quorate (default: {RELEASE})")
    parser.add_argument("--update-docs", action="store_true",
                        help="rewrite the tables in docs/reference/benchmarks.md")
    options = parser.parse_args()
    names = [name for word in options.only.split(",") for name in TABLES.get(word, [word])]
    if not set(names) <= set(PARTS):
        parser.error("--only takes some of " + ",".join([*PARTS, *TABLES]))
    tables = {table: parts for table, parts in TABLES.items() if set(parts) & set(names)}
    is_complete = tables and all(set(parts) <= set(names) for parts in tables.values())
    if options.update_docs and (options.smoke or not is_complete):
        parser.error("--update-docs needs all parts of a table, and no --smoke")
    report = Report(None, options.update_docs)
    rows: dict[str, Rows] = {}
    for name in names:
        progress(f"measuring: {name}")
        try:
            rows[name] = PARTS[name](options, report)
        except subprocess.CalledProcessError as error:
            sys.exit(f"typed.py: {error}")
    for table, parts in tables.items():
        report.table(table, ["measure", "result", "baseline", "ratio"],
                     [row for name in parts for row in rows.get(name, [])])
    if tables:
        print("\nA smoke run measures nothing." if options.smoke else f"\nGoals missed: {report.missed}")
    return 1 if report.missed and not options.smoke else 0


if __name__ == "__main__":
    sys.exit(main())
