#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Runs unmodified etcd clients against three nodes. fetch.sh downloads each of them on first use."""
import argparse
import os
import subprocess
import sys
import time
from pathlib import Path

HERE = Path(__file__).resolve().parent
# For each suite: its unittest modules, and what fetch.sh provides for it.
SUITES = {
    "etcdctl": ("etcdctl_test", ["etcd"]),
    "npm-etcd3": ("npm_suite", ["npm-etcd3"]),
    "python-etcd3": ("python_suite", ["etcd", "python-etcd3"]),
    "patroni": ("patroni_suite", ["patroni"]),
    "apiserver": ("apiserver_suite", ["kubernetes"]),
    "storage-tests": ("storage_suite", ["storage-tests"]),
    "migration": ("migration_suite", ["etcd", "kubernetes"]),
    "start": ("etcd_mode_start_test etcd_mode_settings_test installers_suite",
              ["etcd", "etcd-tools", "kubeadm", "kubernetes"]),
    "members": ("etcd_mode_members_test etcd_mode_readiness_test", ["etcd"]),
    "directory": ("etcd_mode_directory_test directory_suite", ["etcd"]),
    "users": ("etcd_mode_users_test", ["etcd"]),
    "move-in": ("move_suite.MoveIn", ["etcd", "etcd-tools"]),
    "move-out": ("move_suite.MoveOut etcd_mode_snapshot_test.NativeRestore",
                 ["etcd", "etcd-tools", "kubernetes"]),
    "monitoring": ("etcd_mode_limits_test alerts_suite", ["etcd", "etcd-tools", "prometheus"]),
}
OWN_NETWORK = ["unshare", "--map-root-user", "--net", "sh", "-c",
               'ip link set lo up && QUORATE_OWN_NETWORK=1 exec "$@"', "sh"]


def run_suite(name, build, reference):
    modules, programs = SUITES[name]
    folders = [HERE, HERE.parent / "scenarios", HERE.parent / "bench"]
    environment = os.environ | {"QUORATE_BUILD": str(build), "QUORATE_FULL": "1",
                                "PYTHONPATH": ":".join(map(str, folders))}
    for program in dict.fromkeys(programs + ["etcd"] * reference):
        fetched = subprocess.run([HERE / "fetch.sh", program], stdout=subprocess.PIPE, text=True)
        if fetched.returncode != 0:
            return f"NOT RUN: {program} could not be fetched"
        directory = fetched.stdout.strip()
        environment["QUORATE_FETCHED_" + program.upper().replace("-", "_")] = directory
        if program == "etcd":
            environment |= {"QUORATE_ETCD": f"{directory}/etcd", "QUORATE_ETCDCTL": f"{directory}/etcdctl"}
        if program == "etcd-tools":
            environment["QUORATE_ETCDUTL"] = f"{directory}/etcdutl"
            environment["PYTHONPATH"] += f":{directory}"
    if reference:
        environment["QUORATE_REFERENCE"] = "1"
    start = time.monotonic()
    command = [sys.executable, "-m", "unittest", "--verbose", *modules.split()]
    result = subprocess.run(OWN_NETWORK * (name == "start") + command, env=environment)
    return f"{'passed' if result.returncode == 0 else 'FAILED'} in {time.monotonic() - start:.0f} s"


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", metavar="BUILD_DIR", type=Path)
    parser.add_argument("names", metavar="SUITE", nargs="*", help=", ".join(SUITES) + "; by default all")
    parser.add_argument("--reference", action="store_true",
                        help="run the clients against etcd instead (except etcdctl and migration)")
    arguments = parser.parse_intermixed_args()
    known = [name for name in SUITES if not (arguments.reference and name in ("etcdctl", "migration"))]
    if unknown := set(arguments.names).difference(known):
        parser.error(f"unknown suite {min(unknown)}; choose from {', '.join(known)}")
    if not (arguments.build / "runtime/node_runtime").exists():
        parser.error(f"{arguments.build} has no runtime/node_runtime; build it first")
    results = {name: run_suite(name, arguments.build.resolve(), arguments.reference)
               for name in arguments.names or known}
    for name, result in results.items():
        print(f"{name:<15}{result}")
    return 0 if all(result.startswith("passed") for result in results.values()) else 1


if __name__ == "__main__":
    sys.exit(main())
