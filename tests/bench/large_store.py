# SPDX-License-Identifier: BSD-3-Clause
"""The parts of etcd.py whose stores are large."""
import dataclasses
import statistics
import time
from dataclasses import replace

from etcd_rig import ETCD, QUORATE, Load, Result, Rig
from etcd_json import Gateway
from tables import progress


@dataclasses.dataclass
class Measured:
    fill: Result
    page: Result
    count: Result
    puts: Result
    gets: Result


class LargeStore:
    def __init__(self, options, report):
        self.options = options
        self.report = report

    def rig(self, system):
        return Rig(system, protocol=self.options.protocol)

    def size(self, keys):
        return keys // 200 if self.options.smoke else keys

    def faster_at_leader(self, rig, load):
        """Short trial runs choose etcd's faster variant."""
        trial = replace(load, seconds=max(1, self.options.seconds // 2), compact_seconds=0, seed=2)
        return rig.system == ETCD and rig.run(trial, True).per_second > rig.run(trial).per_second

    def measure(self, system, keys):
        load = Load(keys=self.size(keys), seconds=self.options.steady_seconds)
        scan = replace(load, clients=1, seconds=max(1, self.options.seconds // 2))
        # With the seed of the puts, the gets would read only keys that were just written.
        gets = replace(load, mix="get", seconds=2 * self.options.seconds, seed=3)
        with self.rig(system) as rig:
            results = [rig.fill(load), *(rig.run(replace(scan, mix=mix)) for mix in ("page", "count")),
                       *(rig.run(one, self.faster_at_leader(rig, one)) for one in (load, gets))]
        progress(f"{system}, {load.keys:,} keys: " + ", ".join(f"{one.per_second:,.0f}/s" for one in results))
        return Measured(*results)

    def versus(self, title, ours, theirs, digits=0, **goal):
        return [title, f"{ours:,.{digits}f}", f"{theirs:,.{digits}f}",
                self.report.goal(ours / theirs, digits=2 if ours / theirs >= 0.01 else 4, **goal)]

    def keys(self):
        theirs = self.measure(ETCD, 2_000_000)
        sizes = {keys: self.measure(QUORATE, keys)
                 for keys in dict.fromkeys((2_000_000, 100_000, self.options.largest))}
        ours = sizes[2_000_000]
        rows = [self.versus("puts /s", ours.puts.per_second, theirs.puts.per_second, at_least=3),
                self.versus("gets /s", ours.gets.per_second, theirs.gets.per_second, at_least=4),
                self.versus("first page of 500, ms", ours.page.p50_ms, theirs.page.p50_ms, 1, at_most=0.1),
                self.versus("count, ms", ours.count.p50_ms, theirs.count.p50_ms, 1, at_most=0.1),
                self.versus("peak MiB", ours.gets.peak_mib, theirs.gets.peak_mib, at_most=0.5)]
        # Quorate's own figures are in the next table.
        self.report.table("large", [f"{self.size(2_000_000):,} keys", ETCD, f"{QUORATE} / {ETCD}"],
                          [[title, other, ratio] for title, _, other, ratio in rows])
        self.report.table("keys", ["keys", "puts /s", "ratio", "p99 ms", "gets /s", "ratio", "first page ms",
                                   "fill: bytes written per byte", "busiest thread: puts", "gets",
                                   "peak MiB"],
                          [self.size_row(keys, sizes[keys], sizes[100_000]) for keys in sorted(sizes)])

    def size_row(self, keys, own, small):
        goal = self.report.goal
        written = own.fill.written_bytes * own.fill.operations / self.size(keys) / Load.bytes
        return [f"{self.size(keys):,}", f"{own.puts.per_second:,.0f}",
                goal(own.puts.per_second / small.puts.per_second, at_least=0.6), f"{own.puts.p99_ms:.1f}",
                f"{own.gets.per_second:,.0f}",
                goal(own.gets.per_second / small.gets.per_second, at_least=0.5), f"{own.page.p50_ms:.1f}",
                goal(written, at_most=7, digits=1), goal(own.puts.busiest_thread, at_most=0.3),
                goal(own.gets.busiest_thread, at_most=0.3),
                goal(own.gets.peak_mib, at_most=1024, digits=0)]

    def kubernetes(self):
        seconds = max(1, self.options.steady_seconds // 2)
        store = Load(bytes=4096, keys=self.size(500_000), prefix="/registry/pods/default/pod-", clients=1)
        updates = replace(store, mix="txn", clients=64, watchers=100, seconds=seconds)
        compacted = replace(updates, compact_seconds=max(1, seconds // 3))
        columns = []
        for system in (QUORATE, ETCD):
            with self.rig(system) as rig:
                rig.fill(store)
                page = rig.run(replace(store, mix="page", seconds=1))
                at_leader = self.faster_at_leader(rig, updates)
                lists = rig.begin(replace(store, mix="pages", seconds=seconds // 2 + 1), rig.nodes)
                rig.run(replace(updates, seconds=seconds // 2 + 1, seed=3), at_leader)
                pages = rig.finish(lists)
                if pages.errors:
                    raise RuntimeError(f"{system}: {pages.errors} pages failed")
                writes = rig.run(compacted, at_leader)
            columns.append([writes.per_second, writes.p99_ms, page.p50_ms, pages.p50_ms, writes.peak_mib])
        titles = ["updates /s", "their p99, ms", "first page of 500, ms", "later pages beside updates, ms",
                  "peak MiB"]
        self.report.table("kubernetes", [f"{store.keys:,} keys of 4 KiB", QUORATE, ETCD, "ratio"],
                          [self.versus(*row) for row in zip(titles, *columns)])

    def get_beside_delete(self, rig, number):
        """Returns the delete's time and that of the slowest get, in ms."""
        prefix = f"/doomed/{number}"
        rig.fill(Load(keys=self.size(100_000), prefix=prefix + "/"))
        gets = rig.begin(Load("get", clients=3, keys=100, seconds=4), rig.nodes)
        time.sleep(1)
        with Gateway(rig.nodes[0]) as call:
            began = time.monotonic()
            response = call("kv/deleterange", key=f"{prefix}/".encode(), range_end=f"{prefix}0".encode())
            took_ms = 1000 * (time.monotonic() - began)
        result = rig.finish(gets)
        if result.errors or int(response["deleted"]) != self.size(100_000):
            raise RuntimeError(f"{rig.system}: a get or the delete failed")
        return took_ms, result.max_ms

    def delete(self):
        rows = []
        for system in (QUORATE, ETCD):
            with self.rig(system) as rig:
                rig.fill(Load(keys=100))
                rounds = [self.get_beside_delete(rig, number) for number in range(self.options.rounds)]
            took, slowest = map(statistics.median, zip(*rounds))
            rows.append(self.versus(system, slowest, took, at_most=0.1 if system == QUORATE else None))
        self.report.table("delete", ["system", "slowest get, ms", "the delete, ms", "ratio"], rows)
