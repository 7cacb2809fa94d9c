#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Runs the *_test.py files of this folder, several at a time, against the programs of a build."""
import argparse
import os
import re
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

HERE = Path(__file__).resolve().parent
FILES_AT_A_TIME = 3


def run_file(name, build):
    start = time.monotonic()
    result = subprocess.run([sys.executable, "-m", "unittest", "--verbose", "--buffer", name], cwd=HERE,
                            text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, errors="replace",
                            env=os.environ | {"QUORATE_BUILD": str(build)})
    passed = result.returncode == 0
    lines = [f"{name} {'passed' if passed else 'FAILED'} in {time.monotonic() - start:.1f} s"]
    for test, reason in re.findall(r"(\S+) \.\.\. skipped (.*)", result.stdout):
        lines.append(f"SKIPPED: {test}: {reason}")
    print("\n".join(lines if passed else [*lines, result.stdout]), flush=True)
    return passed


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", metavar="BUILD_DIR", type=Path)
    parser.add_argument("names", metavar="NAME", nargs="*", help="a module, class or test; by default all")
    arguments = parser.parse_args()
    names = arguments.names or sorted(path.stem for path in HERE.glob("*_test.py"))
    with ThreadPoolExecutor(FILES_AT_A_TIME) as pool:
        results = list(pool.map(lambda name: run_file(name, arguments.build.resolve()), names))
    return 0 if results and all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
