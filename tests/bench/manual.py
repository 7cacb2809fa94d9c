#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Runs the benchmarks of docs/reference/benchmarks.md, and rewrites its tables and the README's.

A benchmark that misses a goal still updates its tables. The exit status is then 1.
"""
import argparse
import dataclasses
import re
import subprocess
import sys
from pathlib import Path

from tables import Report


@dataclasses.dataclass
class Table:
    """A table of the manual, copied from the first printed table that has these columns."""
    name: str
    columns: list[str]


# The arguments of run.sh, and what to copy from the output. With --update-docs a benchmark does that itself.
RUNS = {
    "etcd": ("etcd -- --update-docs --only=puts,mixes,setups,scans,gaps,keys,kubernetes,delete", []),
    "peers": ("peers -- --update-docs --only=puts,actors,workflows,tasks,builds", []),
    "wan": ("wan -- --update-docs --seconds=10", []),
    "typed": ("typed -- --update-docs", []),
    "pools": ("pools -- --update-docs", []),
    "backup": ("backup -- --update-docs", []),
    "cost": ("cost -- --update-docs", []),
    "shard-cost": ("scale -- --only=cost", [
        Table("shard-cost", ["nodes", "CPU µs", "journal B", "sent B", "CPU", "journal", "sent"])]),
    "shard-quota": ("scale -- --only=quota", [Table("shard-quota", ["nodes", "commands/s", "speedup"])]),
    "shard-idle": ("scale -- --only=idle", [Table("shard-idle", ["", "change"])]),
    "shard-faults": ("scale -- --only=faults --connections=24", [
        Table("shard-faults", ["event", "p99 ms", "slowest ms", "failed"])]),
    "shard-split": ("scale -- --only=split", [
        Table("shard-split", ["keys of 1 KiB", "seconds", "commands/s", "p99 ms", "slowest ms", "failed"])]),
    "shard-spread": ("scale -- --only=spread", [
        Table("shard-spread", ["sent to", "3 nodes", "12 nodes", "ratio"])]),
    "sync": ("sync -- --random", [
        Table("sync", ["node", "received MiB", "seconds", "% of plain copy", "p99 before ms",
                       "p99 during sync ms"])]),
    "compare": ("compare -- --systems=mencius,paxos,raft --clients=1,256 --seconds=5", [
        Table("protocols", ["system", "clients", "writes/s"])]),
    "length": ("length", [Table("length", ["", "figure", "unit"])]),
}


def rows_of(output, columns):
    """Returns these columns of the first Markdown table in `output` that has them, or None."""
    for text in re.findall(r"(?m)(?:^\|.*\n)+", output):
        head, _, *rows = [[cell.strip() for cell in line.split("|")[1:-1]] for line in text.splitlines()]
        if set(columns) <= set(head):
            return [[row[head.index(column)] for column in columns] for row in rows]
    return None


def update(name, options):
    arguments, tables = RUNS[name]
    command = [Path(__file__).with_name("run.sh"), f"--output={options.output}", f"--built={options.built}",
               *arguments.split()]
    done = subprocess.run(command, stdout=subprocess.PIPE if tables else None, text=True)
    for table in tables:
        rows = rows_of(done.stdout, table.columns)
        if not rows:
            print(f"{done.stdout}\nmanual.py: the table {table.name} was not measured", file=sys.stderr)
            return False
        Report(options.output, update_docs=True).table(table.name, table.columns, rows)
    return done.returncode == 0


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", type=lambda text: text.split(","), default=list(RUNS),
                        help="some of " + ",".join(RUNS))
    parser.add_argument("--output", type=Path, default=Path("build/bench"))
    parser.add_argument("--built", type=Path, default=Path("build/release"))
    options = parser.parse_args()
    if unknown := set(options.only) - set(RUNS):
        parser.error(f"unknown part {min(unknown)}; the parts are {', '.join(RUNS)}")
    failed = [name for name in options.only if not update(name, options)]
    if failed:
        print("Failed, or missed a goal: " + ", ".join(failed), file=sys.stderr)
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
