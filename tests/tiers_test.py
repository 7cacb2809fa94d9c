#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Checks that tests/run.sh gives every suite of a build a tier. Usage: tiers_test.py BUILD_DIR"""
import json
import os
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
TRAITS = {"compute", "search", "nodes", "many", "alone", "tooling", "lint"}


def selected(*options, script="tests/run.sh", **environment):
    listing = subprocess.check_output([ROOT / script, "--list", *options], text=True, stderr=subprocess.PIPE,
                                      env={"PATH": os.environ["PATH"], **environment})
    return sorted(listing.split())


def registered(build):
    # In the build directory itself, CTest would overwrite the log of the run that has started this test.
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "CTestTestfile.cmake").write_text(f"subdirs([==[{build}]==])\n")
        listing = subprocess.check_output(["ctest", "--show-only=json-v1"], cwd=folder)
    return sorted(test["name"] for test in json.loads(listing)["tests"])


class Tiers(unittest.TestCase):
    def test_every_suite_has_exactly_one_line_in_tests_suites(self):
        self.assertCountEqual(selected("--full"), registered(self.build))

    def test_every_trait_and_target_is_known(self):
        targets = set(re.findall(r"\nbuild (\w+): phony", (self.build / "build.ninja").read_text()))
        for line in (ROOT / "tests/suites").read_text().splitlines():
            if line[:1].isalpha():
                _, _, traits, *needs = line.partition("#")[0].split()
                self.assertFalse(set(traits.split(",")) - TRAITS, line)
                self.assertFalse(set(needs) - targets, line)

    def test_a_filter_that_matches_no_case_fails(self):
        command = [self.build / "tests/tidy_test", "--test-case=misspelt"]
        result = subprocess.run(command, capture_output=True, text=True)
        self.assertEqual(result.returncode, 1)
        self.assertIn("no test case matches", result.stderr)
        subprocess.check_output([*command, "--list-test-cases"])

    def test_each_tier_adds_to_the_one_before(self):
        tiers = [set(selected(tier)) for tier in ("--quick", "--system", "--ci", "--full")]
        for smaller, larger in zip(tiers, tiers[1:]):
            self.assertLess(smaller, larger)

    def test_the_stages_of_a_full_run_have_each_suite_once(self):
        stages = [selected("--full", QUORATE_STAGE=stage)
                  for stage in ("suites", "benchmarks-and-upgrade", "etcd-clients")]
        self.assertCountEqual(sum(stages, []), selected("--full"))

    def test_the_variable_ci_changes_only_the_default_tier(self):
        for value in ("", "0", "false", "False"):
            self.assertEqual(selected(CI=value), selected("--quick"), value)
        for value in ("1", "true"):
            self.assertEqual(selected(CI=value), selected("--ci"), value)
        self.assertEqual(selected("--quick", CI="true"), selected())

    def test_the_ci_script_runs_its_tier_or_the_one_given(self):
        self.assertEqual(selected(script=".ci/run"), selected("--ci"))
        self.assertEqual(selected("--full", script=".ci/run"), selected("--full"))

    def test_lint_adds_only_the_static_checks(self):
        self.assertCountEqual(selected("--lint"), [*selected(), "lint_test", "tidy_clang", "tidy_format"])

    def test_sanitizers_run_real_nodes(self):
        for option in ("--asan", "--tsan"):
            self.assertLessEqual({"process_test", "process_timed_test", "runtime_quick_test", "api_test"},
                                 set(selected(option)))
            self.assertNotIn("package_test", selected(option))

    def test_a_suite_includes_its_parts(self):
        self.assertEqual(selected("--only", "runtime_test"),
                         ["runtime_quick_test", "runtime_test", "runtime_timed_test"])
        self.assertEqual(selected("--only=runtime_quick_test"), ["runtime_quick_test"])

    def test_an_unknown_suite_is_refused(self):
        with self.assertRaises(subprocess.CalledProcessError) as refusal:
            selected("--only", "*_test")
        self.assertIn("unknown suite *_test; the suites are: actors_test", refusal.exception.stderr)

    def test_a_disk_below_the_reserve_is_refused_before_the_set_up(self):
        programs = Path(self.enterContext(tempfile.TemporaryDirectory()))
        # Without the check, the run ends at CMake.
        for name, body in {"df": 'printf "1M-blocks Avail\\n%s\\n" "$SIZES"', "cmake": "exit 9"}.items():
            (programs / name).write_text(f"#!/bin/sh\n{body}\n")
            (programs / name).chmod(0o755)

        def run(total, free, script, *arguments):
            changed = {"PATH": f"{programs}:{os.environ['PATH']}", "SIZES": f"{total} {free}"}
            return subprocess.run([ROOT / script, *arguments], capture_output=True, text=True,
                                  env=os.environ | changed)

        for total, reserve in (250_000, 5000), (20_000, 1024), (800, 100):
            refused = run(total, reserve - 1, "tests/run.sh", "--only=smoke_test")
            self.assertIn(f"reject writes below {reserve} MiB", refused.stderr)
            self.assertEqual(refused.returncode, 1)
            self.assertEqual(run(total, reserve, "tests/check_disk.sh", ".").returncode, 0)


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    Tiers.build = Path(sys.argv.pop(1)).resolve()
    unittest.main()
