#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Packs samples/typescript, installs the file, and tests it against real nodes.

Exits with 77 (skipped) if npm is missing or cannot fetch its packages, or if there is no Chromium.
"""
import argparse
import os
import shutil
import sys
import unittest
from pathlib import Path

HERE = Path(__file__).resolve().parent


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", metavar="BUILD_DIR")
    parser.add_argument("patterns", nargs="*", help="run only the tests with one of these in their names")
    arguments = parser.parse_args()
    if shutil.which("npm") is None:
        print("SKIPPED: typescript: there is no npm")
        return 77
    # The module cluster reads QUORATE_BUILD when it is imported.
    os.environ["QUORATE_BUILD"] = str(Path(arguments.build).resolve())
    sys.path += [str(HERE.parent / "scenarios"), str(HERE.parent / "console")]
    loader = unittest.TestLoader()
    loader.testNamePatterns = [f"*{pattern}*" for pattern in arguments.patterns] or None
    result = unittest.TextTestRunner(verbosity=2, buffer=True).run(loader.discover(str(HERE), "*_test.py"))
    for _, reason in result.skipped:
        print(f"SKIPPED: typescript: {reason}")
    if not result.wasSuccessful() or not (result.testsRun or result.skipped):
        return 1
    return 77 if result.skipped else 0


if __name__ == "__main__":
    sys.exit(main())
