#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Measures what idle etcd watchers cost three nodes: write throughput and memory, against none.

All watchers are at the first node, half on keys and half on prefixes that lie between the written keys.
Runs with and without them alternate. Exits with 1 if a goal is missed.
"""
import argparse
import contextlib
import statistics
import sys
from typing import Iterator

from etcd_rig import QUORATE, Load, Rig, process_figure
from cluster import Node
from grpc_client import Channel

SLOWDOWN_MAX_PERCENT = 10
MEMORY_MAX_MIB = 100
STREAMS = 100


@contextlib.contextmanager
def idle_watchers(node: Node, count: int) -> Iterator[None]:
    with Channel(node) as channel:
        for first in range(STREAMS):
            stream = channel.open("/etcdserverpb.Watch/Watch")
            numbers = range(first, count, STREAMS)
            for number in numbers:
                key = f"/bench/{number * Load.keys // count:010}/idle"
                stream.send({1: {1: key + "/", 2: key + "0"} if number % 2 else {1: key}})
            for _ in numbers:
                if stream.receive().number(4):
                    raise RuntimeError("a watcher was refused")
        yield


def resident_mib(node: Node) -> float:
    return process_figure(node.process.pid, "status", "RssAnon") / 1024


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--watchers", type=int, default=10_000)
    parser.add_argument("--bytes", type=int, default=100, help="of a written value")
    parser.add_argument("--seconds", type=int, default=3, help="of one run")
    parser.add_argument("--rounds", type=int, default=5)
    options = parser.parse_args()
    load = Load(bytes=options.bytes, seconds=options.seconds)
    with Rig(QUORATE) as rig:
        node = rig.nodes[0]
        before = resident_mib(node)
        with idle_watchers(node, options.watchers):
            memory = resident_mib(node) - before
        rig.run(load)
        slowdowns = []
        print("writes/s without   with    CPU us/write without   with")
        for number in range(options.rounds):
            results = {}
            for watched in (False, True) if number % 2 else (True, False):
                with idle_watchers(node, options.watchers) if watched else contextlib.nullcontext():
                    results[watched] = rig.run(load)
            alone, beside = results[False], results[True]
            slowdowns.append(100 * (1 - beside.per_second / alone.per_second))
            print(f"{alone.per_second:16.0f} {beside.per_second:6.0f} {alone.cpu_us:23.1f} "
                  f"{beside.cpu_us:6.1f}")
    slowdown = statistics.median(slowdowns)
    print(f"{options.watchers} idle watchers: writes are {slowdown:.1f} % slower "
          f"(goal: {SLOWDOWN_MAX_PERCENT}), {memory:.1f} MiB more memory (goal: {MEMORY_MAX_MIB})")
    return int(slowdown > SLOWDOWN_MAX_PERCENT or memory > MEMORY_MAX_MIB)


if __name__ == "__main__":
    sys.exit(main())
