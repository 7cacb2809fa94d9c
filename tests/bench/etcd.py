#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Compares Quorate with etcd (QUORATE_ETCD) through one gRPC client, with random values.

The systems take turns, each on a new cluster. etcd is loaded at all members and at its leader alone, and its
faster variant counts. The parts are:

  puts     short runs at four sizes
  steady   the same on a full store for a minute, with history compaction
  mixes    gets, kube-apiserver's transaction, and YCSB's mixes A, B and C
  setups   TLS, 5 and 9 members, and Quorate's HTTP port
  scans    CPU time of a count and a paged list, and a get beside counts
  gaps     the longest pause in writes when a node is killed or frozen
  keys     puts, gets, pages and counts with 2 million keys, and Quorate with 100,000 and 10 million
  kubernetes  500,000 keys of 4 KiB with updates, paged lists, watchers and compactions
  delete   the slowest get beside a delete of 100,000 keys
  release  puts with 64 and 256 in flight, beside the release given by --against; only on request

Compare figures only within one run. The exit status is 1 if a goal is missed.
"""
import argparse
import dataclasses
import itertools
import json
import os
import signal
import statistics
import subprocess
import sys
import time
from dataclasses import replace
from pathlib import Path

from etcd_rig import BUILD, ETCD, QUORATE, Load, Result, Rig, machine_stalls
from large_store import LargeStore
from tables import ROOT, Report, progress

PUT_GOALS = {Load(clients=1): 1.6, Load(clients=64): 3, Load(clients=256): 4,
             Load(clients=64, bytes=4096): 2.5}
MIXES = {"get": ("linearizable get", 3), "txn": ("kube-apiserver's update", 2),
         "ycsb-a": ("YCSB A, 50 % reads", None), "ycsb-b": ("YCSB B, 95 % reads", None),
         "ycsb-c": ("YCSB C, only reads", None)}
COLUMNS = ["Quorate /s", "etcd /s", "ratio", "p50 ms", "p99 ms", "CPU µs"]


def median_of(results):
    figures = {field.name: statistics.median(getattr(result, field.name) for result in results)
               for field in dataclasses.fields(Result) if field.name != "by_second"}
    return Result(**figures, by_second=results[0].by_second)


def both(ours, theirs, name, digits=0):
    return f"{getattr(ours, name):,.{digits}f} / {getattr(theirs, name):,.{digits}f}"


class Comparison:
    def __init__(self, options):
        self.options = options
        self.report = Report(options.output, options.update_docs)
        self.best_at_leader = {}

    def sized(self, load):
        return replace(load, seconds=self.options.seconds, keys=2_000 if self.options.smoke else load.keys)

    def compare(self, loads, rounds, filled=False, at_leader=(False, True), **setup):
        """Returns Quorate's and etcd's median for each load. A round runs all loads on one cluster."""
        variants = [(QUORATE, False)] + [(ETCD, choice) for choice in at_leader]
        results = {(variant, load): [] for variant in variants for load in loads}
        for turn in range(rounds):
            for variant in variants[::-1] if turn % 2 else variants:
                with Rig(variant[0], protocol=self.options.protocol, **setup) as rig:
                    if filled:
                        rig.fill(loads[0])
                    for load in loads:
                        result = rig.run(replace(load, seed=turn + 1), variant[1])
                        results[variant, load].append(result)
                        progress(f"{variant[0]}{' (leader)' * variant[1]}, {load.mix}, {load.label()}: "
                                 f"{result.per_second:,.0f}/s")
        medians = {key: median_of(series) for key, series in results.items()}
        pairs = []
        for load in loads:
            best = max(variants[1:], key=lambda variant: medians[variant, load].per_second)
            if not setup:
                self.best_at_leader[load.mix, load.label()] = best[1]
            pairs.append((medians[variants[0], load], medians[best, load]))
        return pairs

    def cells(self, ours, theirs, goal):
        return [f"{ours.per_second:,.0f}", f"{theirs.per_second:,.0f}",
                self.report.goal(ours.per_second / theirs.per_second, at_least=goal),
                both(ours, theirs, "p50_ms", 1), both(ours, theirs, "p99_ms", 1),
                both(ours, theirs, "cpu_us")]

    def put_table(self, name, pairs):
        rows = []
        for load, (ours, theirs) in pairs.items():
            written = self.report.goal(ours.written_bytes / load.bytes, digits=1,
                                       at_most=4 if load.bytes == 4096 else None)
            rows.append([load.label(), *self.cells(ours, theirs, PUT_GOALS[load]),
                         f"{written} / {theirs.written_bytes / load.bytes:.1f}",
                         both(ours, theirs, "peak_mib")])
        self.report.table(name, ["in flight, value", *COLUMNS, "bytes written per byte", "peak MiB"], rows)

    def puts(self):
        self.put_table("puts", {load: self.compare([self.sized(load)], self.options.rounds)[0]
                                for load in PUT_GOALS})

    def steady(self):
        pairs = {}
        for load in PUT_GOALS:
            seconds = self.options.steady_seconds
            long_load = replace(self.sized(load), seconds=seconds, compact_seconds=max(1, seconds // 6))
            known = self.best_at_leader.get((load.mix, load.label()))
            pairs[load], = self.compare([long_load], 1, True, (False, True) if known is None else (known,))
        self.put_table("steady", pairs)
        self.report.plot("steady-puts", {
            f"Puts per second: {load.label().replace(',', ' in flight,')}":
                {QUORATE: ours.by_second, ETCD: theirs.by_second} for load, (ours, theirs) in pairs.items()})

    def mixes(self):
        # Updates go to an empty store, where the generator knows every revision, as the apiserver does.
        others = [mix for mix in MIXES if mix != "txn"]
        loads = [self.sized(Load(mix)) for mix in others]
        pairs = dict(zip(others, self.compare(loads, self.options.rounds, filled=True)))
        pairs["txn"], = self.compare([self.sized(Load("txn"))], self.options.rounds)
        self.report.table("mixes", ["256 in flight, 100 B", *COLUMNS],
                          [[title, *self.cells(*pairs[mix], goal)] for mix, (title, goal) in MIXES.items()])

    def setups(self):
        load, rows = self.sized(Load()), []
        for title, setup, goal in [("TLS", {"tls": True}, None), ("5 members", {"size": 5}, 2.2),
                                   ("9 members", {"size": 9}, 2.2)]:
            rows.append([title, *self.cells(*self.compare([load], self.options.rounds, **setup)[0], goal)])
        self.report.table("setups", ["puts, 256 in flight, 100 B", *COLUMNS], rows)
        rounds = [(self.put_rate(load), self.http_put_rate(load)) for _ in range(self.options.rounds)]
        grpc, http = map(statistics.median, zip(*rounds))
        ratio = self.report.goal(grpc / http, at_least=1)
        self.report.table("ports", ["puts, 256 in flight, 100 B", "gRPC /s", "HTTP /s", "ratio"],
                          [[QUORATE, f"{grpc:,.0f}", f"{http:,.0f}", ratio]])

    def release(self):
        printed = subprocess.check_output([ROOT / "tests/released/build.sh", self.options.against], text=True)
        builds, rows = [BUILD, Path(printed.strip())], []
        for load in self.sized(Load(clients=64)), self.sized(Load(clients=256)):
            ratios = []
            for turn in range(self.options.rounds):
                rates = {build: self.put_rate(load, build) for build in builds[::-1 if turn % 2 else 1]}
                ratios.append(rates[builds[0]] / rates[builds[1]])
            figures = statistics.median(ratios), min(ratios), max(ratios)
            rows.append([load.label(), *(f"{figure:.2f}" for figure in figures)])
        self.report.table("release", [f"puts / {self.options.against}", "median", "lowest", "highest"], rows)

    def put_rate(self, load, build=BUILD):
        with Rig(QUORATE, protocol=self.options.protocol, build=build) as rig:
            return rig.run(load).per_second

    def http_put_rate(self, load):
        with Rig(QUORATE, protocol=self.options.protocol) as rig:
            return json.loads(subprocess.check_output([
                BUILD / "tests/bench/http_load",
                "--addresses=" + ",".join(node.address for node in rig.nodes),
                f"--connections={load.clients}", f"--keys={load.keys}", f"--bytes={load.bytes}",
                f"--seconds={load.seconds}", "--json"]))["per_second"]

    def scans(self):
        load, results = self.sized(Load(clients=1, bytes=4096, keys=30_000)), []
        for system in (QUORATE, ETCD):
            with Rig(system, size=1) as rig:
                rig.fill(load)
                time.sleep(load.seconds)  # Flushes of the fill would count as the scans' CPU time.
                costs = [rig.run(replace(load, mix=mix)).cpu_us / 1000 for mix in ("count", "list")]
                counts = rig.begin(replace(load, mix="count", clients=4), rig.nodes)
                results.append([*costs, rig.run(replace(load, mix="get")).p50_ms])
                rig.finish(counts)
        titles = {"count, CPU ms": 1, "list in pages of 500, CPU ms": 1,
                  "get beside four counts, p50 ms": None}
        self.report.table("scans", [f"{load.keys:,} keys of 4 KiB", QUORATE, ETCD, "ratio"],
                          [[title, f"{ours:,.1f}", f"{theirs:,.1f}",
                            self.report.goal(ours / theirs, at_most=goal)]
                           for (title, goal), ours, theirs in zip(titles.items(), *results)])

    def gap(self, system, fault):
        """Returns the healthy nodes' longest gap and failed requests, and the machine's longest stall."""
        load = Load(clients=16, seconds=3 if system == QUORATE else 10)
        with Rig(system, protocol=self.options.protocol) as rig, machine_stalls(rig.path) as stalls:
            victim = rig.nodes[0] if system == QUORATE else rig.leader()
            rig.begin(replace(load, clients=8), [victim])
            healthy = rig.begin(load, [node for node in rig.nodes if node is not victim])
            time.sleep(1.5)
            if fault:
                victim.process.send_signal(fault)
            result = rig.finish(healthy)
            return result.gap_ms, result.errors, max(stalls)

    def gaps(self):
        rows = []
        faults = {"killed": signal.SIGKILL, "frozen": signal.SIGSTOP}
        for name, system in [("none", QUORATE), *itertools.product(faults, (QUORATE, ETCD))]:
            runs = self.options.rounds * 2 if system == QUORATE else 1
            gaps, errors, stalls = zip(*(self.gap(system, faults.get(name)) for _ in range(runs)))
            goal = 30 if system == QUORATE and name in faults else None
            rows.append([name, system, runs,
                         self.report.goal(statistics.median(gaps), at_most=goal, digits=0),
                         f"{max(gaps):,.0f}", f"{stalls[gaps.index(max(gaps))]:,.0f}", sum(errors)])
        self.report.table("gaps", ["fault", "system", "runs", "median gap ms", "worst gap ms",
                                   "the machine's stall in that run, ms", "failed"], rows)


LARGE_PARTS = ["keys", "kubernetes", "delete"]
USUAL_PARTS = ["puts", "steady", "mixes", "setups", "scans", "gaps", *LARGE_PARTS]
PARTS = [*USUAL_PARTS, "release"]


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", type=lambda text: text.split(","), default=USUAL_PARTS,
                        help="parts, with commas")
    parser.add_argument("--against", default="41772bc6", help="the commit for the part release")
    parser.add_argument("--protocol", default="mencius")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=int, default=6, help="of a short run")
    parser.add_argument("--steady-seconds", type=int, default=60)
    parser.add_argument("--largest", type=int, default=10_000_000, help="keys of the largest store")
    parser.add_argument("--output", type=Path, default=Path("build/bench"), help="directory for plots")
    parser.add_argument("--update-docs", action="store_true", help="rewrite the manual's tables")
    parser.add_argument("--smoke", action="store_true", help="only check that the benchmark runs")
    options = parser.parse_args()
    if unknown := set(options.only) - set(PARTS):
        parser.error(f"unknown part {min(unknown)}; the parts are {', '.join(PARTS)}")
    if min(options.rounds, options.seconds, options.steady_seconds) < 1:
        parser.error("rounds and seconds must be at least 1")
    if options.smoke and options.update_docs:
        parser.error("the figures of --smoke do not belong in the manual")
    if not os.environ.get("QUORATE_ETCD"):
        parser.error("set QUORATE_ETCD to the etcd program, or use tests/bench/run.sh etcd")
    if options.smoke:
        options.rounds = options.seconds = options.steady_seconds = 1
    return options


def main():
    options = parse_options()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))  # Ends the nodes.
    options.output.mkdir(parents=True, exist_ok=True)
    version = subprocess.check_output([os.environ["QUORATE_ETCD"], "--version"], text=True).splitlines()[0]
    print(f"{version}; {options.protocol}; {os.cpu_count()} cores, load average {os.getloadavg()[0]:.1f}. "
          "Cells with two figures are Quorate / etcd.")
    comparison = Comparison(options)
    large = LargeStore(options, comparison.report)
    for part in PARTS:
        if part in options.only:
            getattr(large if part in LARGE_PARTS else comparison, part)()
    print(f"\nGoals missed: {comparison.report.missed}")
    return 1 if comparison.report.missed and not options.smoke else 0


if __name__ == "__main__":
    sys.exit(main())
