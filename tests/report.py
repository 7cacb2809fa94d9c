#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Prints the summary of a test run: outdated seeds, failures, and everything skipped with its reason.

Usage: report.py JUNIT [SKIP...]

JUNIT is the output of `ctest --output-junit`. Each SKIP is a further "name: reason" to list.
Exits with 1 if a suite failed, if none ran, or if anything was skipped in CI.
"""
import os
import re
import sys
from xml.etree import ElementTree

# Lines that begin a failure in the output of doctest, unittest, Node's test runner and the sanitizers.
FAILURE = re.compile(
    r"^(\S+:\d+: (FATAL )?ERROR: |(FAIL|ERROR): |\w*Error: |\s*not ok |SUMMARY: \w+Sanitizer)")
FAILURES_SHOWN = 5
LINE_LENGTH_MAX = 300


def failures_in(output):
    """Returns the first failures, each with the line after it. A long log may be cut, but its end is kept."""
    lines = output.splitlines()
    found = [" ".join(lines[at:at + 2]) for at, line in enumerate(lines) if FAILURE.match(line)]
    return ["  " + " ".join(text.split())[:LINE_LENGTH_MAX] for text in found[:FAILURES_SHOWN]]


def summarize(junit, extra_skips, in_ci):
    """Returns the lines to print and the exit code."""
    passed = 0
    failed = {}
    skipped = list(extra_skips)
    lines = []
    for suite in ElementTree.fromstring(junit).iter("testcase"):
        name = suite.get("name")
        output = suite.findtext("system-out") or ""
        reasons = re.findall(r"^SKIPPED: (.*)", output, re.MULTILINE)
        if suite.get("status") == "run":
            passed += 1
        elif suite.get("status") == "fail":
            failed[name] = failures_in(output)
        elif not reasons:
            reasons = output.strip().splitlines()[-1:] or ["no reason given"]
        skipped += [f"{name}: {reason}" for reason in reasons]
        if "OUTDATED SEED: " in output:
            lines.append(f"Known seeds are outdated; run: QUORATE_WRITE_SEEDS=1 tests/run.sh --only {name}")
    for name, failures in failed.items():
        lines += [f"Failed: {name}", *failures]
    lines += [f"Skipped: {reason}" for reason in skipped] or ["Nothing was skipped."]
    if skipped and in_ci:
        lines.append("In CI a skipped test is a failure.")
    lines.append(f"{passed} passed, {len(failed)} failed, {len(skipped)} skipped")
    return lines, int(bool(failed or (skipped and in_ci) or not (passed or skipped)))


def main():
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    in_ci = os.environ.get("CI", "").lower() not in ("", "0", "false")
    with open(sys.argv[1], encoding="utf-8", errors="replace") as junit:
        lines, code = summarize(junit.read(), sys.argv[2:], in_ci)
    print("\n".join(lines))
    return code


if __name__ == "__main__":
    sys.exit(main())
