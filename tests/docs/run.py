#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Test the manual against the built programs.

Each page gets its own directory, shell and three-node TLS cluster on free ports.

  ```sh                       runs, and must succeed
  ```text                     directly after it, is its standard output; ... matches anything
  <!-- not run: REASON -->    on the line before a block, exempts it
  <!-- needs: PROGRAM -->     skips the block if the program is not installed
  <!-- from: PATH -->         names the source file that a ```cpp or ```python block quotes
  <!-- tutorial: FILE -->     leaves the block to tests/package/tutorial.py, as does <!-- tutorial: run -->
"""
import argparse
import os
import shutil
import sys
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from pathlib import Path

import commands
import pages
import reference
import self_test
import snippets
from sandbox import SEARCH_PATH

PARALLEL_PAGES = len(os.sched_getaffinity(0))
EXIT_SKIPPED = 77


@dataclass
class Result:
    faults: list[str]
    missing_programs: list[str] = field(default_factory=list)
    summary: str = ""


def check_text(page: Path, blocks: list[pages.Block], build: Path) -> list[str]:
    faults = pages.check_markers(blocks)
    for block in blocks:
        is_cpp_quote = block.language == "cpp" and "tutorial" not in block.markers
        if is_cpp_quote or (block.language == "python" and "from" in block.markers):
            faults += snippets.check_snippet(block)
    if page.name == "cli.md":
        faults += reference.check_cli(page.read_text(), reference.cli_interface(build / "runtime/quorate"))
    if page.name == "configuration.md":
        text = reference.help_text(build / "runtime/node_runtime")
        faults += reference.check_configuration(page.read_text(), text)
    return faults


def check_page(page: Path, build: Path) -> Result:
    start = time.monotonic()
    blocks = pages.parse(page.read_text())
    result = Result(check_text(page, blocks, build))
    selected = []
    for block in blocks:
        program = block.markers.get("needs")
        if program and not shutil.which(program, path=SEARCH_PATH):
            result.missing_programs.append(program)
        elif block.runnable:
            selected.append(block)
    if selected:
        result.faults += commands.check_commands(commands.with_cluster(selected), build)
    total = sum(block.language == "sh" for block in blocks)
    result.summary = f"{len(selected)} of {total} shell blocks, {time.monotonic() - start:.1f} s"
    return result


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("build", type=Path, help="build directory, such as build/release")
    parser.add_argument("pages", type=Path, nargs="*", help="pages to test (default: all, and self-tests)")
    parser.add_argument("--jobs", type=int, default=PARALLEL_PAGES, help="pages to test at a time")
    args = parser.parse_intermixed_args()
    build = args.build.resolve()
    for file in (build / "runtime/node_runtime", build / "runtime/quorate", *args.pages):
        if not file.is_file():
            parser.error(f"{file} does not exist")

    failed = skipped = False
    with ThreadPoolExecutor(args.jobs) as pool:
        futures = {page: pool.submit(check_page, page, build) for page in args.pages or pages.manual()}
        if not args.pages:
            suite = unittest.defaultTestLoader.loadTestsFromModule(self_test)
            failed = not unittest.TextTestRunner().run(suite).wasSuccessful()
        for page, future in futures.items():
            result = future.result()
            print(f"{'FAILED' if result.faults else 'ok'}: {page}: {result.summary}", flush=True)
            for fault in result.faults:
                failed = True
                print(f"{page}: {fault}", flush=True)
            for program in result.missing_programs:
                skipped = True
                print(f"SKIPPED: a block of {page}: {program} is not installed")
    if failed:
        return 1
    return EXIT_SKIPPED if skipped else 0


if __name__ == "__main__":
    sys.exit(main())
