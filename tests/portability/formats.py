#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Builds with different libraries take turns on one directory. Usage: formats.py BUILD_DIR BUILD_DIR"""
import os
import random
import sys
from pathlib import Path

if len(sys.argv) != 3:
    sys.exit(__doc__)
BUILDS = [Path(argument).resolve() for argument in sys.argv[1:]]
os.environ["QUORATE_BUILD"] = str(BUILDS[0])
sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "scenarios"))

from backup_rig import WAIT, create_keyspace  # noqa: E402
from cluster import Cluster  # noqa: E402
from damaged_state_test import table_version  # noqa: E402

TURNS = 8
SCOPES = ("", "/keyspaces/users")


def write(node, expected, chance):
    """Short values go to tables, and long ones to blob files."""
    for _ in range(200):
        path = f"{chance.choice(SCOPES)}/kv/k{chance.randrange(300)}"
        if expected.get(path) and chance.random() < 0.3:
            node.ok("DELETE", path + WAIT)
            expected[path] = None
        else:
            expected[path] = chance.randbytes(chance.choice((10, 500, 100_000)))
            node.ok("PUT", path + WAIT, expected[path])


def check(node, expected):
    for path, value in expected.items():
        response = node.request("GET", path + WAIT)
        assert (response.body if response.status == 200 else None) == value, (path, response.status)


def main():
    chance = random.Random(1)
    expected = {}
    # With one node and a short log, nothing can make up for a store that cannot be read.
    with Cluster(1, tls=False, settings="limits { log-bytes = 2MiB, store-memory = 24MiB }") as cluster:
        [node] = cluster.nodes
        for turn in range(TURNS):
            build = BUILDS[turn % 2]
            node.start(build=build).wait_until_ready()
            if turn == 0:
                create_keyspace(node, "users", shards=2)
            check(node, expected)
            write(node, expected, chance)
            if turn in (2, 5):
                # A restore writes its tables without a memtable, and the other build's backup is the source.
                assert cluster.cli("backup", "create", f"backup-{turn}", build=build).returncode == 0
                build = BUILDS[1 - turn % 2]
                node.wipe().start(f"--restore=backup-{turn}", build=build).wait_until_ready()
                assert cluster.cli("backup", "restore", f"backup-{turn}", build=build).returncode == 0
                node.stop().start(build=BUILDS[turn % 2]).wait_until_ready()
                check(node, expected)
                write(node, expected, chance)
            node.kill() if turn % 3 == 1 else node.stop()
            # A kill may leave a table unfinished.
            versions = {table_version(table) for table in node.directory.rglob("*.sst")}
            assert turn % 3 == 1 or versions == {5}, (build, versions)
        check(node.start().wait_until_ready(), expected)
        assert not list(node.directory.rglob("damaged-*")) and "verify" not in node.log(), node.log()
    print(f"Both builds have read each other's data in {TURNS} turns.")


main()
