#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Measures each site's latency in a cluster across regions, beside its physical limit and etcd.

The nodes run on this machine, with delayed links between them. Every site writes and reads through its own
node at random moments, whether or not earlier requests have completed. Then the site with the nearest
majority (for etcd, the leader) is frozen, resumed and killed. Quorate uses TLS; etcd uses plain text.
"""
import argparse
import dataclasses
import multiprocessing
import os
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

from etcd_rig import ETCD, QUORATE, Rig
from tables import ROOT, Report, progress
from wan_load import READ, WRITE, Site, run_load
from wan_plot import bar_chart

sys.path.insert(0, str(ROOT / "tests/scenarios"))
from cluster import wait_until  # noqa: E402
from delayed_links import DelayedLinks, round_trips  # noqa: E402

# The round trips in ms, in the order n1-n2, n1-n3, ..., n2-n3, ..., and the longest pause at a failure.
TOPOLOGIES = {
    "equal": ([60, 60, 60], 300),
    "far": ([2, 80, 80], 350),
    "unequal": ([20, 70, 90], 380),
    # Like Ireland, California, Singapore, Canada and São Paulo.
    "five": ([136, 176, 72, 181, 173, 79, 173, 206, 321, 124], 800),
}
WARM_UP_SECONDS = 2
FAULT_SECONDS = 4
FAULTS = {"frozen": signal.SIGSTOP, "killed": signal.SIGKILL}


@dataclasses.dataclass
class Measurement:
    latencies: dict  # sorted, in ms, by site and kind
    slowest: dict  # the slowest request at the other sites in ms, by fault
    failed: int

    def percentile(self, site, kind, percent):
        latencies = self.latencies[site, kind]
        return latencies[len(latencies) * percent // 100]


class Regions(Rig):
    """A running cluster whose nodes have these round trips."""

    def __init__(self, system, milliseconds, protocol):
        size = next(size for size in range(2, 99) if size * (size - 1) // 2 >= len(milliseconds))
        self.distance = round_trips(milliseconds)
        super().__init__(system, size, tls=system == QUORATE, protocol=protocol)
        DelayedLinks(self, self.distance)

    def etcd_command(self, node):
        listen = f"--listen-peer-urls=http://127.0.0.1:{node.listen_port}"
        return [listen if str(word).startswith("--listen-peer-urls") else word
                for word in super().etcd_command(node)]

    def limit(self, node):
        """Returns the round trip to the node's nearest majority."""
        return sorted(self.distance(node.name, other.name) for other in self.nodes)[len(self.nodes) // 2]

    def site(self, node):
        if self.system == ETCD:
            return Site(node.name, node.etcd_address, etcd=True)
        return Site(node.name, node.address, certificates=self.path / "certs")

    def victim(self):
        if self.system == ETCD:
            return wait_until("etcd's leader", self.leader)
        return min(self.nodes, key=self.limit)

    def wait_until_writable(self):
        for node in self.nodes:
            site = self.site(node)
            wait_until(f"a write at {node.name}", lambda: site.request(site.connect(), WRITE, 0))

    def measure(self, options):
        # The clients have a process of their own, so that they do not delay the proxy.
        with multiprocessing.get_context("spawn").Pool(1) as clients:
            def load(seconds, *signals):
                sites = list(map(self.site, self.nodes))
                return clients.apply(run_load, (sites, options.rate, seconds, signals))

            self.wait_until_writable()
            requests = load(WARM_UP_SECONDS + options.seconds)
            result = Measurement({}, {}, sum(not one.ok for one in requests))
            for one in sorted(requests, key=lambda one: one.ms):
                if one.began >= WARM_UP_SECONDS:
                    result.latencies.setdefault((one.site, one.kind), []).append(one.ms)
            for fault, signal_number in FAULTS.items():
                self.wait_until_writable()
                victim = self.victim()
                at, pid = WARM_UP_SECONDS + 1, victim.process.pid
                end = at + FAULT_SECONDS
                requests = load(end, (at, pid, signal_number), (end, pid, signal.SIGCONT))
                others = [one for one in requests if one.site != victim.name]
                result.slowest[fault] = max(one.ms for one in others if one.began >= WARM_UP_SECONDS)
                result.failed += sum(not one.ok for one in others)
        return result


def latency_rows(report, name, limits, ours, theirs, judged):
    def cell(site, kind, percent, ratio):
        at_most = round(ratio * limits[site] + 10) if judged else None
        return report.goal(ours.percentile(site, kind, percent), at_most=at_most, digits=0)

    return [[f"{name}, {site}", limit,
             *(cell(site, kind, *goal) for kind in (WRITE, READ) for goal in ((50, 1.1), (99, 1.5))),
             *(f"{theirs.percentile(site, kind, 50):.0f}" if theirs else "–" for kind in (WRITE, READ))]
            for site, limit in limits.items()]


def fault_row(report, name, pause_max, ours, theirs):
    return [name, *(report.goal(ours.slowest[fault], at_most=pause_max, digits=0) for fault in FAULTS),
            report.goal(ours.failed, at_most=0, digits=0),
            *(f"{theirs.slowest[fault]:,.0f}" if theirs else "–" for fault in FAULTS),
            theirs.failed if theirs else "–"]


def bars(limits, results):
    return {"limit": limits} | {
        f"{system} {kind}": {site: result.percentile(site, kind, 50) for site in limits}
        for system, result in results.items() for kind in (WRITE, READ)}


def topology(text):
    """Returns a topology's name, round trips and longest pause."""
    if text in TOPOLOGIES:
        return text, *TOPOLOGIES[text]
    try:
        milliseconds = [int(part) for part in text.split(",")]
        round_trips(milliseconds)
    except ValueError:
        milliseconds = []
    if len(milliseconds) < 3 or min(milliseconds) < 0:
        raise argparse.ArgumentTypeError(f"use one of {', '.join(TOPOLOGIES)}, or a round trip in ms for "
                                         "each pair of at least three nodes, such as 20,70,90")
    return text, milliseconds, None


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--topology", type=topology, action="append",
                        help=f"{', '.join(TOPOLOGIES)}, or round trips in ms; may be repeated")
    parser.add_argument("--protocol", default="mencius")
    parser.add_argument("--rate", type=int, default=20, help="writes per second at a site, and as many reads")
    parser.add_argument("--seconds", type=int, default=15, help="of the run without faults")
    parser.add_argument("--data", default="/dev/shm", help="directory for the nodes' data")
    parser.add_argument("--output", type=Path, default=Path("build/bench"), help="directory for the plot")
    parser.add_argument("--update-docs", action="store_true", help="rewrite the manual's tables and plot")
    parser.add_argument("--smoke", action="store_true", help="only check that the benchmark runs")
    options = parser.parse_args()
    if options.rate < 1 or options.rate * options.seconds < 20:
        parser.error("--rate and --seconds must give at least 20 requests")
    if options.smoke and options.update_docs:
        parser.error("the figures of --smoke do not belong in the manual")
    if options.smoke:
        options.seconds = 2
    options.topology = options.topology or list(map(topology, ["unequal"] if options.smoke else TOPOLOGIES))
    return options


def main():
    options = parse_options()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))  # Ends the nodes.
    options.output.mkdir(parents=True, exist_ok=True)
    tempfile.tempdir = options.data
    etcd = os.environ.get("QUORATE_ETCD")
    version = subprocess.check_output([etcd, "--version"], text=True).splitlines()[0] if etcd else "No etcd"
    print(f"{version}; {options.protocol}; {os.cpu_count()} cores, load average {os.getloadavg()[0]:.1f}. "
          "Times are in ms.")
    report = Report(options.output, options.update_docs)
    judged = options.protocol == "mencius"
    latencies, faults, panels = [], [], {}
    for name, milliseconds, pause_max in options.topology:
        results = {}
        for system in [QUORATE, ETCD] if etcd else [QUORATE]:
            progress(f"{name}: {system}")
            with Regions(system, milliseconds, options.protocol) as regions:
                limits = {node.name: regions.limit(node) for node in regions.nodes}
                results[system] = regions.measure(options)
        latencies += latency_rows(report, name, limits, results[QUORATE], results.get(ETCD), judged)
        faults.append(fault_row(report, name, pause_max if judged else None, results[QUORATE],
                                results.get(ETCD)))
        panels[f"{name}: median latency in ms"] = bars(limits, results)
    report.table("wan-latency", ["site", "limit", "write p50", "write p99", "read p50", "read p99",
                                 "etcd write p50", "etcd read p50"], latencies)
    report.table("wan-faults", ["topology", "slowest, frozen", "slowest, killed", "failed requests",
                                "etcd, frozen", "etcd, killed", "etcd, failed"], faults)
    for directory in [options.output, *([ROOT / "docs/images"] if options.update_docs else [])]:
        (directory / "wan.svg").write_text(bar_chart(panels))
    print(f"\nGoals missed: {report.missed}")
    return 1 if report.missed and not options.smoke else 0


if __name__ == "__main__":
    sys.exit(main())
