#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""The training of cmake/optimize.sh: runs typical loads on clusters of three nodes, and checks their answers.

Sizes and concurrency differ from those of tests/bench, so that the benchmarks do not measure the training.
"""
import argparse
import contextlib
import itertools
import math
import multiprocessing
import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

sys.path.insert(1, str(Path(__file__).resolve().parents[1] / "scenarios"))
from actor_loads import ActorClient  # noqa: E402
from cluster import BUILD, Cluster, Node, wait_until  # noqa: E402
from key_loads import EtcdKeys, HttpKeys  # noqa: E402

NODE = "runtime/node_runtime"
ACTOR_NODE = "tests/scenarios/actor_node/actor_node"
KEYSPACE = "orders"
SHARDS = 5


@dataclass
class Load:
    step: Callable[[Any], None]
    client: Callable[..., Any]
    clients: int
    depth: int
    steps: int  # of each client
    in_keyspace: bool = False


@dataclass
class Session:
    weight: float  # a factor for the steps
    program: str
    protocol: str
    tls: bool
    loads: list[Load]
    switches: tuple[str, ...] = ()  # the environment variables that select the program's actors


KEYS = [
    Load(EtcdKeys.mixed, EtcdKeys, clients=2, depth=1, steps=120),
    Load(EtcdKeys.mixed, EtcdKeys, clients=3, depth=9, steps=42),
    Load(EtcdKeys.mixed, EtcdKeys, clients=3, depth=110, steps=11),
    Load(EtcdKeys.long_values, EtcdKeys, clients=3, depth=14, steps=42),
    Load(EtcdKeys.watched, EtcdKeys, clients=2, depth=20, steps=7),
    Load(HttpKeys.mixed, HttpKeys, clients=2, depth=1, steps=70),
    Load(HttpKeys.mixed, HttpKeys, clients=4, depth=45, steps=18),
    Load(HttpKeys.long_values, HttpKeys, clients=3, depth=6, steps=45),
    Load(HttpKeys.watched, HttpKeys, clients=2, depth=20, steps=6),
    Load(HttpKeys.mixed, HttpKeys, clients=2, depth=2, steps=20, in_keyspace=True),
    Load(HttpKeys.mixed, HttpKeys, clients=3, depth=55, steps=9, in_keyspace=True),
]
COMMANDS = [
    Load(ActorClient.commands, ActorClient, clients=2, depth=1, steps=250),
    Load(ActorClient.commands, ActorClient, clients=3, depth=50, steps=65),
    Load(ActorClient.commands, ActorClient, clients=2, depth=1, steps=220, in_keyspace=True),
    Load(ActorClient.commands, ActorClient, clients=3, depth=50, steps=50, in_keyspace=True),
    Load(ActorClient.workflows, ActorClient, clients=2, depth=5, steps=50),
    Load(ActorClient.workflows, ActorClient, clients=3, depth=30, steps=20, in_keyspace=True),
]
EFFECTS = [
    Load(ActorClient.effects, ActorClient, clients=3, depth=40, steps=12),
    Load(ActorClient.effects, ActorClient, clients=3, depth=40, steps=8, in_keyspace=True),
]
SESSIONS = [
    Session(1.0, NODE, "mencius", False, KEYS),
    Session(0.4, NODE, "mencius", True, KEYS),
    Session(0.25, NODE, "paxos", True, KEYS),
    Session(0.25, NODE, "raft", False, KEYS),
    Session(1.0, ACTOR_NODE, "mencius", False, COMMANDS, ("BANK_UPGRADED", "BANK_PAYOUTS")),
    Session(1.0, ACTOR_NODE, "mencius", True, EFFECTS, ("BANK_TIMERS",)),
]


class TrainingCluster(Cluster):
    def run_cert(self, *arguments: str) -> None:
        """The command shares libraries with the nodes, so its counts go into a directory that is deleted."""
        subprocess.check_output([BUILD / "runtime/quorate", "cert", *arguments], cwd=self.path,
                                env=os.environ | {"GCOV_PREFIX": str(self.path)})


def run_client(node: Node, load: Load, steps: int, prefix: str) -> None:
    place = {"root": "/keyspaces/" + KEYSPACE} if load.in_keyspace else {}
    with contextlib.closing(load.client(node, prefix, load.depth, **place)) as client:
        for _ in range(steps):
            load.step(client)


def run_load(cluster: Cluster, load: Load, scale: float, prefixes: Iterator[str]) -> None:
    """The work is fixed, and not the time, so that a busy machine gives the same mix."""
    steps = math.ceil(load.steps * scale)
    # Threads would wait for each other's interpreter lock.
    forking = multiprocessing.get_context("fork")
    clients = [forking.Process(target=run_client, args=(node, load, steps, next(prefixes)), daemon=True)
               for node in itertools.islice(itertools.cycle(cluster.nodes), load.clients)]
    for client in clients:
        client.start()
    for client in clients:
        client.join()
    if any(client.exitcode != 0 for client in clients):
        sys.exit(f"A client of {load.client.__name__}.{load.step.__name__} has failed; its error is above.")


def run_session(session: Session, scale: float) -> None:
    prefixes = (f"client-{number}/" for number in itertools.count())
    with TrainingCluster(protocol=session.protocol, tls=session.tls, etcd=True) as cluster:
        nodes = cluster.start(program=BUILD / session.program, **dict.fromkeys(session.switches, "1"))
        shape = {"shards": SHARDS, "machine": "services" if session.switches else "key_value"}
        nodes[0].ok("PUT", "/keyspaces/" + KEYSPACE, shape)
        for node in nodes:
            node.wait_until_stable(KEYSPACE)
            wait_until("the shards", lambda: node.request("GET", "/readyz?shards").status == 200)
        for load in session.loads:
            run_load(cluster, load, session.weight * scale, prefixes)
        for node in nodes:
            node.ok("GET", "/metrics")
        # A node writes its profile only when it exits normally. A shutdown that times out has status 0 too.
        for node in nodes:
            if "shutdown timed out" in node.stop().log():
                sys.exit(f"{node.name} stopped too slowly to write its profile; train on a quieter machine.")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, epilog="QUORATE_BUILD names the build directory.")
    parser.add_argument("--scale", type=float, default=1.0, help="a factor for the work of each load")
    scale = parser.parse_args().scale
    for program in NODE, ACTOR_NODE, "runtime/quorate":
        if not (BUILD / program).is_file():
            parser.error(f"{BUILD / program} is missing; build it, or set QUORATE_BUILD")
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the nodes are stopped
    for session in SESSIONS:
        start = time.monotonic()
        run_session(session, scale)
        print(f"   {Path(session.program).name} with {session.protocol}{' and TLS' if session.tls else ''}: "
              f"{time.monotonic() - start:.0f} s", flush=True)


if __name__ == "__main__":
    main()
