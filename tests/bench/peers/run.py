#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Compares Quorate with ZooKeeper, NATS JetStream and Restate, and this build with other builds.

Parts:
  puts       beside ZooKeeper and NATS; also the optimized build, if there is one
  actors     an actor's deposit, beside Restate
  workflows  a workflow of three steps, beside Restate
  tasks      a workflow of three tasks, beside three ctx.run steps of Restate
  builds     puts of the optimized build / this build
  release    puts of this build / a release
  handlers   the same in a program with actors: CPU of a put and of a deposit, and latency of a workflow

docs/reference/benchmarks.md has the method. The exit status is 1 if a goal is missed or a write is lost.
"""
import argparse
import contextlib
import json
import math
import os
import signal
import statistics
import subprocess
import sys
import time
from collections import defaultdict
from collections.abc import Callable
from pathlib import Path
from typing import TypeVar

sys.path[1:1] = [str(Path(__file__).resolve().parents[2] / folder) for folder in ("bench", "scenarios")]
from cluster import BUILD, ROOT, wait_until  # noqa: E402
from private_network import is_private, restart_privately  # noqa: E402
from rounds import Load, Recorder, Round, test_read_back, wait_until_quiet, write  # noqa: E402
from systems import Nats, QuorateBank, QuorateJobs, QuorateKeys, Restate, System, ZooKeeper  # noqa: E402
from tables import Report, progress  # noqa: E402

# What each part needs.
PARTS = {"puts": ["zookeeper", "nats"], "actors": ["restate"], "workflows": ["restate"],
         "tasks": ["restate"], "builds": ["optimized"], "release": ["release"], "handlers": ["release"]}
IN_FLIGHT = (1, 256)
ACCOUNTS = 1000
OPTIMIZED = "Quorate, optimized"
# Lowest ratios to the fastest peer, by the requests in flight.
OPTIMIZED_PUT_GOALS = {1: 1.4, 256: 2.3}
RESTATE_GOALS = {"deposit": {1: 8, 256: 25}, "workflow": {1: 5, 256: 11}, "tasks": {256: 4}}
README_TITLES = {"deposit": "an actor's command", "workflow": "a workflow of three steps",
                 "tasks": "a workflow of three tasks"}

Item = TypeVar("Item")
# By system and requests in flight, and then by whether the leader alone was loaded.
PutRounds = dict[tuple[str, int], dict[bool, list[Round]]]


def in_turn(items: list[Item], turn: int) -> list[Item]:
    """Reverses the order in every other turn, so that a drift of the machine's speed favours no side."""
    return items[::-1] if turn % 2 else items


def median_of(rounds: list[Round], figure: str = "per_second") -> float:
    return float(statistics.median(getattr(one, figure) for one in rounds))


def latencies(ours: list[Round], theirs: list[Round]) -> list[str]:
    return [f"{median_of(ours, figure):,.1f} / {median_of(theirs, figure):,.1f}"
            for figure in ("p50_ms", "p99_ms")]


class Comparison:
    def __init__(self, options: argparse.Namespace, homes: dict[str, Path]) -> None:
        """`homes` has the directory of each peer and build that is available."""
        self.options = options
        self.homes = homes
        self.report = Report(options.output, options.update_docs)
        self.keys = 2000 if options.smoke else 100_000

    def recorder(self, part: str, seconds: int) -> Recorder:
        return Recorder(self.options.output / f"peers-{part}.jsonl", seconds)

    def warm_up(self, system: System, works: list[str]) -> None:
        """Tests the read-back, creates the keys of puts, and runs both loads of each work."""
        progress(f"Warming up {system.name} {system.version()}")
        test_read_back(system)
        began = time.monotonic()
        keys = self.keys if works == ["put"] else ACCOUNTS
        if works == ["put"]:
            write(system, Load("put", 256, keys), system.nodes, f"--writes={keys}")
        loads = [Load(work, clients, keys) for work in works for clients in IN_FLIGHT]
        seconds = max(1, math.ceil((system.warm_up_seconds - (time.monotonic() - began)) / len(loads)))
        for load in [] if self.options.smoke else loads:
            write(system, load, system.nodes, f"--seconds={seconds}")
        wait_until_quiet(system)

    def put_rounds(self, builds: dict[str, Path], peers: list[System]) -> PutRounds:
        """An idle Quorate would slow the peers, so it runs only during its turn."""
        recorder = self.recorder("puts", self.options.seconds)
        rounds: PutRounds = defaultdict(lambda: defaultdict(list))

        def measure(system: System, clients: int, at_leader: bool) -> None:
            leader = wait_until("a leader", system.leader) if at_leader else None
            result = recorder.measure(system, Load("put", clients, self.keys), peers, leader)
            rounds[system.name, clients][at_leader].append(result)

        sides: list[str | System] = [*builds, *peers]
        for turn in range(self.options.rounds):
            for side in in_turn(sides, turn):
                if isinstance(side, System):
                    for clients, at_leader in (1, True), (256, True), (256, False):
                        measure(side, clients, at_leader)
                    continue
                with QuorateKeys(builds[side], side) as system:
                    self.warm_up(system, ["put"])
                    for clients in IN_FLIGHT:
                        measure(system, clients, False)
        return rounds

    def puts(self) -> None:
        builds = {"Quorate": BUILD}
        if "optimized" in self.homes:
            builds[OPTIMIZED] = self.homes["optimized"]
        with contextlib.ExitStack() as running:
            systems: list[System] = []
            for name, kind in ("zookeeper", ZooKeeper), ("nats", Nats):
                if name in self.homes:
                    systems.append(running.enter_context(kind(self.homes[name])))
                    self.warm_up(systems[-1], ["put"])
            placements = self.put_rounds(builds, systems)
        # Of a peer's placements, the faster one counts.
        rounds = {key: max(placed.values(), key=median_of) for key, placed in placements.items()}
        peers = [system.name for system in systems]
        rows, optimized_rows = [], []
        for clients in IN_FLIGHT:
            rates = {name: median_of(rounds[name, clients]) for name in [*builds, *peers]}
            fastest = max(peers, key=rates.__getitem__)
            ratio = f"{rates['Quorate'] / rates[fastest]:.2f}"
            rows.append([clients, *(f"{rates[name]:,.0f}" for name in ["Quorate", *peers]), ratio,
                         *latencies(rounds["Quorate", clients], rounds[fastest, clients])])
            self.report.row_in_brief([f"put of 100 bytes, {clients}", f"{rates['Quorate']:,.0f}",
                                      f"{fastest}: {rates[fastest]:,.0f}", ratio])
            if OPTIMIZED in rates:
                goal = self.report.goal(rates[OPTIMIZED] / rates[fastest], OPTIMIZED_PUT_GOALS[clients])
                optimized_rows.append([clients, f"{rates[OPTIMIZED]:,.0f}", fastest, ratio, goal])
        self.report.table("peers-puts", ["in flight", *(f"{name} /s" for name in ["Quorate", *peers]),
                                         "Quorate / the fastest peer", "p50 ms", "p99 ms"], rows)
        if optimized_rows:
            self.report.table("peers-optimized", ["in flight", "optimized /s", "fastest peer",
                                                  "release build / peer", "optimized / peer"], optimized_rows)

    def beside_restate(self, parts: list[str], quorate: Callable[[Path], System]) -> None:
        """An idle Restate uses an eighth of a core, so only one cluster runs at a time."""
        works = {part: {"actors": "deposit", "workflows": "workflow"}.get(part, part) for part in parts}
        recorders = {part: self.recorder(part, self.options.seconds) for part in parts}
        rounds: dict[tuple[str, str, int], list[Round]] = defaultdict(list)
        for turn in range(self.options.rounds):
            for name in in_turn(["Quorate", "Restate"], turn):
                with quorate(BUILD) if name == "Quorate" else Restate(self.homes["restate"]) as system:
                    self.warm_up(system, list(works.values()))
                    for part, work in works.items():
                        for clients in RESTATE_GOALS[work]:
                            result = recorders[part].measure(system, Load(work, clients, ACCOUNTS))
                            rounds[system.name, work, clients].append(result)
        for part, work in works.items():
            rows = []
            for clients in RESTATE_GOALS[work]:
                ours, theirs = rounds["Quorate", work, clients], rounds["Restate", work, clients]
                ratio = median_of(ours) / median_of(theirs)
                rows.append([clients, f"{median_of(ours):,.0f}", f"{median_of(theirs):,.0f}",
                             self.report.goal(ratio, RESTATE_GOALS[work][clients], digits=1),
                             *latencies(ours, theirs)])
                self.report.row_in_brief([f"{README_TITLES[work]}, {clients}", f"{median_of(ours):,.0f}",
                                          f"Restate: {median_of(theirs):,.0f}", str(ratio)])
            self.report.table(f"peers-{part}",
                              ["in flight", "Quorate /s", "Restate /s", "ratio", "p50 ms", "p99 ms"], rows)

    def compare_builds(self, part: str, builds: dict[str, Path], loads: list[Load], goal: float) -> None:
        """Reports the first build's rate divided by the second's. Each turn has two new clusters."""
        recorder = self.recorder(part, self.options.pair_seconds)
        ratios: dict[Load, list[float]] = defaultdict(list)
        first, second = builds
        for turn in range(self.options.pairs):
            with contextlib.ExitStack() as running:
                systems = [running.enter_context(QuorateKeys(builds[name], name))
                           for name in in_turn([first, second], turn)]
                for system in systems if turn == 0 else []:
                    test_read_back(system)
                for load in loads:
                    rates = {system.name: recorder.measure(system, load, systems).per_second
                             for system in systems}
                    ratios[load].append(rates[first] / rates[second])
        rows = []
        for load, values in ratios.items():
            port = "gRPC" if load.work == "put" else "HTTP"
            figures = statistics.median(values), min(values), max(values)
            rows.append([f"{port}, {load.clients}, {load.bytes:,} B", *(f"{one:.2f}" for one in figures)])
        mean = statistics.geometric_mean(map(statistics.median, ratios.values()))
        rows.append(["geometric mean", self.report.goal(mean, goal), "", ""])
        self.report.table(f"peers-{part}",
                          ["port, in flight, value", f"{first} / {second}", "lowest", "highest"], rows)

    def compare_handlers(self) -> None:
        """Each turn has two new clusters, which take turns at each load."""
        measures = [("CPU µs of a put", Load("put", 256, ACCOUNTS), "cpu_us", 1.02),
                    ("CPU µs of an actor's command", Load("deposit", 256, ACCOUNTS), "cpu_us", 1.05),
                    ("p50 ms of a lone workflow", Load("workflow", 1, ACCOUNTS), "p50_ms", 1.15)]
        builds = {"this tree": BUILD, "release": self.homes["release"]}
        recorder = self.recorder("handlers", self.options.pair_seconds)
        rounds: dict[tuple[str, Load], list[Round]] = defaultdict(list)
        for turn in range(self.options.pairs):
            with contextlib.ExitStack() as running:
                systems = [running.enter_context(QuorateBank(builds[name], name))
                           for name in in_turn(list(builds), turn)]
                for _, load, _, _ in measures:
                    for system in systems:
                        rounds[system.name, load].append(recorder.measure(system, load, systems))
        rows = []
        for title, load, figure, goal in measures:
            ours, theirs = ([getattr(one, figure) for one in rounds[name, load]] for name in builds)
            ratios = [one / other for one, other in zip(ours, theirs)]
            rows.append([title, *(f"{statistics.median(side):.1f}" for side in (ours, theirs)),
                         self.report.goal(statistics.median(ratios), at_most=goal),
                         f"{min(ratios):.2f}", f"{max(ratios):.2f}"])
        self.report.table("peers-handlers", ["measure", "this tree", Path(self.options.release).name, "ratio",
                                             "lowest", "highest"], rows)

    def run(self, parts: list[str]) -> None:
        small_puts = [Load("put", clients, self.keys) for clients in (1, 64, 256)]
        if "puts" in parts:
            self.puts()
        if in_bank := [part for part in parts if part in ("actors", "workflows")]:
            self.beside_restate(in_bank, QuorateBank)
        if "tasks" in parts:
            self.beside_restate(["tasks"], QuorateJobs)
        if "builds" in parts:
            # Large values come last, because they leave compactions behind.
            loads = [*small_puts, Load("http put", 256, self.keys), Load("put", 64, self.keys, 4096)]
            builds = {"optimized": self.homes["optimized"], "release build": BUILD}
            self.compare_builds("builds", builds, loads, 1.1)
        if "release" in parts:
            builds = {"this tree": BUILD, Path(self.options.release).name: self.homes["release"]}
            self.compare_builds("release", builds, small_puts, 0.97)
        if "handlers" in parts and (self.homes["release"] / "tests/bench/bank_node").exists():
            self.compare_handlers()
        elif "handlers" in parts:
            print(f"\nNot measured in the part handlers: {self.homes['release']} has no bank_node")


def find_programs(options: argparse.Namespace) -> dict[str, str]:
    """Fetches or builds what the selected parts need, and returns the directories of what is available."""
    homes = {"optimized": str(options.optimized.resolve())} if options.optimized else {}
    for name in sorted({name for part in options.only for name in PARTS[part]} - {"optimized"}):
        if name == "release" and Path(options.release).is_dir():
            homes[name] = str(Path(options.release).resolve())
            continue
        command = ([ROOT / "tests/released/build.sh", options.release] if name == "release"
                   else [ROOT / "tests/etcd/fetch.sh", name])
        done = subprocess.run(command, stdout=subprocess.PIPE, text=True)
        if done.returncode == 0:
            homes[name] = done.stdout.strip()
        else:
            progress(f"Skipping {name}, which is not available; the reason is above.")
    return homes


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", type=lambda text: text.split(","), default=list(PARTS),
                        help="parts, with commas")
    parser.add_argument("--optimized", type=Path, metavar="DIR",
                        help="the optimized build (default: build/optimized, if it exists)")
    parser.add_argument("--release", help="a commit or a build directory (default: 41772bc6)")
    parser.add_argument("--rounds", type=int, default=3, help="beside peers")
    parser.add_argument("--seconds", type=int, default=4, help="of such a round")
    parser.add_argument("--pairs", type=int, default=6, help="of rounds of two builds")
    parser.add_argument("--pair-seconds", type=int, default=2, help="of such a round")
    parser.add_argument("--output", type=Path, default=Path("build/bench"), help="directory for the rounds")
    parser.add_argument("--update-docs", action="store_true", help="rewrite the manual's tables")
    parser.add_argument("--smoke", action="store_true",
                        help="only check that the benchmark runs; other builds default to this one")
    parser.add_argument("--homes", type=json.loads, help=argparse.SUPPRESS)
    options = parser.parse_args()
    if unknown := set(options.only) - set(PARTS):
        parser.error(f"unknown part {min(unknown)}; the parts are {', '.join(PARTS)}")
    if min(options.rounds, options.seconds, options.pairs, options.pair_seconds) < 1:
        parser.error("rounds, pairs and seconds must be at least 1")
    if options.smoke and options.update_docs:
        parser.error("the figures of --smoke do not belong in the manual")
    if options.smoke:
        options.rounds = options.seconds = options.pairs = options.pair_seconds = 1
    options.release = options.release or (str(BUILD) if options.smoke else "41772bc6")
    optimized = options.optimized or (BUILD if options.smoke else ROOT / "build/optimized")
    if (optimized / "runtime/node_runtime").exists():
        options.optimized = optimized
    elif options.optimized:
        parser.error(f"{optimized} has no runtime/node_runtime; build it with cmake/optimize.sh")
    return options


def main() -> int:
    options = parse_options()
    if options.homes is None:
        options.homes = find_programs(options)
        restart_privately("--homes=" + json.dumps(options.homes))
    homes = {name: Path(directory) for name, directory in options.homes.items()}
    if "restate" in homes and not is_private():
        del homes["restate"]
        progress("Skipping restate, which would contact GitHub. It needs unshare, ip and user namespaces.")
    if options.update_docs and "puts" in options.only and not homes.keys() >= set(PARTS["puts"]):
        sys.exit("The manual's table of puts needs both ZooKeeper and NATS; run without --update-docs.")
    for stop in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(stop, lambda number, _: sys.exit(128 + number))  # Ends the nodes.
    options.output.mkdir(parents=True, exist_ok=True)
    print(f"{os.cpu_count()} cores, load average {os.getloadavg()[0]:.1f}. "
          "Cells with two figures are Quorate / the fastest peer.", flush=True)
    comparison = Comparison(options, homes)
    comparison.run([part for part in PARTS if part in options.only and homes.keys() & set(PARTS[part])])
    for part in options.only:
        if missing := [name for name in PARTS[part] if name not in homes]:
            print(f"\nNot measured in the part {part}: {', '.join(missing)}")
    print(f"\nGoals missed: {comparison.report.missed}")
    return 1 if comparison.report.missed and not options.smoke else 0


if __name__ == "__main__":
    sys.exit(main())
