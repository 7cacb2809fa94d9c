# SPDX-License-Identifier: BSD-3-Clause
"""Runs peers_load against a system, and records each round."""
import dataclasses
import itertools
import json
import subprocess
import time
from collections.abc import Iterable
from pathlib import Path

from cluster import BUILD, Node
from systems import System
from tables import progress

DATA_DIFFERS = 3  # peers_load's exit status
QUIET_CORES = 0.2
SEEDS = itertools.count(1)


@dataclasses.dataclass(frozen=True)
class Load:
    work: str  # a key of System.apis
    clients: int
    keys: int
    bytes: int = 100


@dataclasses.dataclass
class Round:
    per_second: float
    p50_ms: float
    p99_ms: float
    operations: int
    keys_read_back: int
    client_cpu_seconds: float
    idle_cores: float  # what the other running systems used meanwhile
    cpu_us: float  # of the system's nodes, for one operation


def generate(system: System, load: Load, nodes: list[Node],
             *options: str) -> subprocess.CompletedProcess[str]:
    """Puts overwrite the same keys in every run. Other work gets new accounts, whose balances start at 0."""
    api = system.apis[load.work]
    seed = next(SEEDS)
    is_new = not load.work.endswith("put") or any(option.startswith("--lose") for option in options)
    return subprocess.run(
        [BUILD / "tests/bench/peers_load", f"--api={api}", f"--clients={load.clients}", f"--keys={load.keys}",
         f"--bytes={load.bytes}", f"--seed={seed}", f"--prefix={f'run{seed}-' if is_new else 'key'}",
         "--ports=" + ",".join(str(system.port(node, api)) for node in nodes), *options],
        capture_output=True, text=True)


def write(system: System, load: Load, nodes: list[Node], option: str) -> str:
    """Returns the generator's JSON. Raises RuntimeError if a request fails or a write is lost."""
    done = generate(system, load, nodes, option)
    if done.returncode != 0:
        raise RuntimeError(f"{system.name}, {load}: status {done.returncode}: {done.stderr}")
    return done.stdout


def test_read_back(system: System) -> None:
    """Has the generator withhold a first write, and then an overwrite. It must notice each."""
    for work, writes in itertools.product(system.apis, (1, 2)):
        done = generate(system, Load(work, 1, 1), system.nodes, f"--writes={writes}", f"--lose={writes}")
        if done.returncode != DATA_DIFFERS:
            raise RuntimeError(f"{system.name}, {work}: the read-back has not reported the loss of write "
                               f"{writes}: status {done.returncode}: {done.stderr}")


def wait_until_quiet(system: System) -> None:
    """Gives compactions and garbage collections up to 5 s, so that they do not slow the next round."""
    for _ in range(25):
        before = system.cpu_seconds()
        time.sleep(0.2)
        if system.cpu_seconds() - before < 0.2 * QUIET_CORES:
            return


class Recorder:
    """Measures the rounds of one part, and writes a line of JSON for each."""

    def __init__(self, file: Path, seconds: int) -> None:
        self.file = file
        self.seconds = seconds
        file.write_text("")

    def measure(self, system: System, load: Load, running: Iterable[System] = (),
                leader: Node | None = None) -> Round:
        """Loads all nodes, or only the `leader`."""
        others = [other for other in running if other is not system]
        began = time.monotonic()
        cpu_before = sum(other.cpu_seconds() for other in others)
        own_before = system.cpu_seconds()
        output = json.loads(write(system, load, [leader] if leader else system.nodes,
                                  f"--seconds={self.seconds}"))
        cpu_us = 1e6 * (system.cpu_seconds() - own_before) / output["operations"]
        idle_cores = (sum(other.cpu_seconds() for other in others) - cpu_before) / (time.monotonic() - began)
        result = Round(**output, idle_cores=round(idle_cores, 3), cpu_us=round(cpu_us, 3))
        record = {"system": system.name, "at_leader": leader is not None, **vars(load), **vars(result)}
        with self.file.open("a") as lines:
            print(json.dumps(record), file=lines)
        place = ", at its leader" if leader else ""
        progress(f"{system.name}{place}: {load.work}, {load.clients} in flight: "
                 f"{result.per_second:,.0f} /s; idle systems used {idle_cores:.2f} cores")
        wait_until_quiet(system)
        return result
