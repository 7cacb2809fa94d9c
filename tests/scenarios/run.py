#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Runs the *_test.py files of this folder, several at a time, against the programs of a build.

Tests that are marked @timed run last, one at a time.
"""
import argparse
import os
import re
import subprocess
import sys
import time
import unittest
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

HERE = Path(__file__).resolve().parent


def cases_in(test: unittest.TestSuite | unittest.TestCase) -> Iterator[unittest.TestCase]:
    if isinstance(test, unittest.TestCase):
        yield test
    else:
        for part in test:
            yield from cases_in(part)


def is_timed(case: unittest.TestCase) -> bool:
    return hasattr(getattr(case, case.id().rpartition(".")[2]), "timed")


def find_tests(name: str, timed: bool) -> list[str]:
    """Returns the IDs of the timed or the untimed tests in a module, class or test."""
    loader = unittest.TestLoader()
    suite = loader.loadTestsFromName(name)
    if loader.errors:
        sys.exit(str(loader.errors[0]))
    return [case.id() for case in cases_in(suite) if is_timed(case) == timed]


def run_tests(name: str, tests: list[str]) -> bool:
    start = time.monotonic()
    result = subprocess.run([sys.executable, "-m", "unittest", "--verbose", "--buffer", *tests], cwd=HERE,
                            text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, errors="replace")
    passed = result.returncode == 0
    lines = [f"{name} {'passed' if passed else 'FAILED'} in {time.monotonic() - start:.1f} s"]
    for test, reason in re.findall(r"(\S+) \.\.\. skipped (.*)", result.stdout):
        lines.append(f"SKIPPED: {test}: {reason}")
    print("\n".join(lines if passed else [*lines, result.stdout]), flush=True)
    return passed


def run_all(names: list[str], timed: bool, jobs: int) -> list[bool]:
    suffix = " (timed)" if timed else ""
    groups = {name + suffix: tests for name in names if (tests := find_tests(name, timed))}
    with ThreadPoolExecutor(jobs) as pool:
        return list(pool.map(run_tests, groups, groups.values()))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", metavar="BUILD_DIR", type=Path)
    parser.add_argument("names", metavar="NAME", nargs="*", help="a module, class or test; by default all")
    parser.add_argument("--jobs", type=int, default=len(os.sched_getaffinity(0)),
                        help="files at a time; by default one per available core")
    only = parser.add_mutually_exclusive_group()
    only.add_argument("--timed", action="store_true", help="run only the tests that must run alone")
    only.add_argument("--untimed", action="store_true", help="run only the other tests")
    arguments = parser.parse_intermixed_args()
    if arguments.jobs < 1:
        parser.error("--jobs must be at least 1")
    os.environ["QUORATE_BUILD"] = str(arguments.build.resolve())
    # Large files tend to take longest, so they start first.
    files = sorted(HERE.glob("*_test.py"), key=lambda path: (-path.stat().st_size, path))
    names = arguments.names or [path.stem for path in files]
    results = []
    if not arguments.timed:
        results += run_all(names, timed=False, jobs=arguments.jobs)
    if not arguments.untimed:
        results += run_all(names, timed=True, jobs=1)
    if not results:
        sys.exit("no tests were selected")
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
