#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Takes a cluster with every feature on through the events of its life, under load.

After each event, every node must return all acknowledged data, and the health reports must agree with what
serves. By default each event happens once. With QUORATE_FULL=1, a seed chooses their order, and the state is
large. QUORATE_SEEDS then adds a run for each of the other protocols. Only --from needs the git history.
"""
import argparse
import os
import random
import signal
import subprocess
import sys
import time
from pathlib import Path

HERE = Path(__file__).resolve().parent
PROTOCOLS = ("mencius", "paxos", "raft")
SKIPPED = 77
LEVEL_MIN = 6


def build_release(commit):
    """Returns the directory of the release's programs, or exits if the checkout lacks its commit."""
    result = subprocess.run([HERE.parent / "released/build.sh", commit], stdout=subprocess.PIPE, text=True)
    if result.returncode == SKIPPED:
        print(f"SKIPPED: rolling upgrade: this checkout lacks the git history of {commit}")
        sys.exit(SKIPPED)
    result.check_returncode()
    return Path(result.stdout.strip())


def live(seed, names, earlier):
    """Runs one cluster through the named events. With an earlier Origin, the upgrade comes first."""
    from cluster import BUILD
    from deployment import Deployment, Origin, level_of
    from events import EVENTS, Life
    from reports import check_healthy, print_reports
    from tenant import Tenant
    from workload import Workload

    names = ["upgrade"] * bool(earlier) + [name for name in names if name != "upgrade"]
    protocol = PROTOCOLS[seed % len(PROTOCOLS)]
    print(f"seed {seed}, {protocol}: {' '.join(names)}", flush=True)
    with Deployment(protocol, earlier or Origin(BUILD, level_of(BUILD))) as cluster:
        cluster.bootstrap()
        life = Life(cluster, Workload(cluster), Tenant(cluster), random.Random(seed))
        life.load.fill()
        for name in names:
            start = time.monotonic()
            print(f"  {name}: ", end="", flush=True)
            try:
                EVENTS[name](life)
                check_healthy(cluster)
                life.load.check()
                life.load.check_expiry()
                life.tenant.check()
            except Exception:
                print("FAILED")
                print_reports(cluster)
                raise
            writes = sum(life.load.marks().values())
            print(f"{writes} writes intact, {time.monotonic() - start:.1f} s", flush=True)


def enter_private_mounts():
    """Restarts this script in a mount namespace, where each node gets a file system of its own."""
    from full_disk_test import PRIVATE_MOUNTS

    if os.environ.get("QUORATE_PRIVATE_MOUNTS"):
        return
    if subprocess.run([*PRIVATE_MOUNTS, "true"], capture_output=True).returncode != 0:
        print("SKIPPED: life cycle: this user cannot create a mount namespace")
        sys.exit(SKIPPED)
    os.execvpe(PRIVATE_MOUNTS[0], [*PRIVATE_MOUNTS, sys.executable, *sys.argv],
               os.environ | {"QUORATE_PRIVATE_MOUNTS": "1"})


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", metavar="BUILD_DIR", type=Path)
    parser.add_argument("events", metavar="EVENT", nargs="*", help="run only these, in this order")
    parser.add_argument("--seed", type=int, help="repeat the run of this seed")
    parser.add_argument("--from", dest="release", metavar="COMMIT",
                        help="build this release, start on it, and first upgrade, roll back and upgrade "
                             "again (41772bc6 or later)")
    parser.add_argument("--from-build", metavar="BUILD_DIR", type=lambda path: Path(path).resolve(),
                        help="the same, starting on the programs of another build")
    parser.add_argument("--level", type=int,
                        help=f"the feature level before the upgrade, from {LEVEL_MIN} (default: the highest)")
    arguments = parser.parse_intermixed_args()
    # The modules of the scenarios read the build directory when they are imported.
    os.environ["QUORATE_BUILD"] = str(arguments.build.resolve())
    sys.path[1:1] = [str(HERE.parent / "scenarios"), str(HERE.parent / "released")]
    sys.dont_write_bytecode = True
    from cluster import FULL_RUN
    from deployment import Origin, level_of
    from events import EVENTS
    from upgrades import upgrade_other_clusters

    if unknown := set(arguments.events) - set(EVENTS):
        parser.error(f"unknown event {unknown.pop()}; the events are: {' '.join(EVENTS)}")
    is_upgrade = arguments.release or arguments.from_build
    if not is_upgrade and ("upgrade" in arguments.events or arguments.level is not None):
        parser.error("the event upgrade and --level need --from=COMMIT or --from-build=BUILD_DIR")
    if arguments.level is not None and arguments.level < LEVEL_MIN:
        parser.error(f"the load needs --level={LEVEL_MIN} or higher")
    enter_private_mounts()
    earlier = None
    if is_upgrade:
        programs = arguments.from_build or build_release(arguments.release)
        earlier = Origin(programs, arguments.level or level_of(programs))
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the nodes are stopped
    seeds = [0]
    if FULL_RUN:
        seeds = list(range(len(PROTOCOLS))) if os.environ.get("QUORATE_SEEDS") else [1]
    for seed in seeds if arguments.seed is None else [arguments.seed]:
        names = list(EVENTS)
        if FULL_RUN:
            order = random.Random(seed)
            names += order.sample(names, 3)
            order.shuffle(names)
        live(seed, arguments.events or names, earlier)
    if earlier:
        upgrade_other_clusters(earlier)


if __name__ == "__main__":
    main()
