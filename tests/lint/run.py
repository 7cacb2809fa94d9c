#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Runs the static checks on every file added after release 4716c50.

Exits with 0 if all pass, 1 on findings, 2 on a usage error, and 77 if a tool is missing.
"""
import argparse
import os
import sys
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import cpp_checks
import script_checks
from released import new_files
from result_cache import Check, stamp_of
from source_files import ROOT, find_sources
from toolchain import Unavailable


def report(text: str) -> None:
    """Prints with a single write, so that the output of threads does not interleave."""
    print(text.replace(f"{ROOT}/", "").rstrip() + "\n", end="", flush=True)


def run_check(check: Check, build: Path) -> str:
    """Returns the outcome: cached, passed, failed or skipped."""
    stamp = stamp_of(check, build)
    if stamp.exists():
        return "cached"
    start = time.monotonic()
    try:
        findings = check.run()
    except Unavailable as error:
        report(f"SKIPPED: {check.tool}: {error}")
        return "skipped"
    outcome = "failed" if findings else "passed"
    others = f" and {len(check.files) - 1} more" if len(check.files) > 1 else ""
    report(f"{check.tool} {outcome}: {check.files[0]}{others} ({time.monotonic() - start:.1f} s)\n{findings}")
    # An input may have been edited while the tool ran.
    if not findings and stamp == stamp_of(check, build):
        stamp.parent.mkdir(parents=True, exist_ok=True)
        stamp.touch()
    return outcome


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", metavar="BUILD_DIR", type=Path, help="directory with compile_commands.json")
    parser.add_argument("files", metavar="FILE", type=Path, nargs="*", default=[],
                        help="check only these files or directories")
    parser.add_argument("--language", choices=["c++", *script_checks.PLANNERS], help="check one language")
    arguments = parser.parse_args()
    build = arguments.build.resolve()
    if build.is_file():
        parser.error(f"{build} is a file; the first argument is a build directory, such as build/release")

    sources = find_sources(ROOT)
    new = new_files(sources)
    selected: set[Path] = set()
    for requested in map(Path.resolve, arguments.files or [ROOT]):
        if not requested.exists() or not requested.is_relative_to(ROOT):
            parser.error(f"{requested} is not a file or directory in {ROOT}")
        matches = [path for path in new
                   if path.is_relative_to(requested) and arguments.language in (None, new[path])]
        if not matches:
            report(f"{requested}: no source file added after the release; nothing to check")
        selected.update(matches)

    checks: list[Check] = []
    outcomes: Counter[str] = Counter()
    for language in sorted({new[path] for path in selected}, reverse=True):
        files = sorted(path for path in selected if new[path] == language)
        try:
            if language != "c++":
                importable = [path for path in sources if sources[path] == language]
                checks.extend(script_checks.PLANNERS[language](files, importable))
            elif (build / "compile_commands.json").is_file():
                checks.extend(cpp_checks.plan(files, set(new), build))
            else:
                parser.error(f"{build} has no compile_commands.json; configure and build it first")
        except Unavailable as error:
            report(f"SKIPPED: static checks of {language}: {error}")
            outcomes["skipped"] += 1

    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        outcomes.update(pool.map(lambda check: run_check(check, build), checks))
    totals = ", ".join(f"{outcomes[name]} {name}" for name in ("passed", "cached", "failed", "skipped"))
    report(f"lint: {len(selected)} files; checks: {totals}")
    if outcomes["failed"]:
        return 1
    return 77 if outcomes["skipped"] else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except OSError as failure:
        sys.exit(f"lint: {failure}")
