#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Tests the run summary on the output of a real CTest."""
import pathlib
import subprocess
import tempfile
import unittest

from report import summarize


def junit_of(script):
    with tempfile.TemporaryDirectory() as folder:
        pathlib.Path(folder, "CTestTestfile.cmake").write_text(
            f'add_test(suite sh -c "{script}")\nset_tests_properties(suite PROPERTIES SKIP_RETURN_CODE 77)\n')
        subprocess.run(["ctest", "--quiet", "--output-junit", "out.xml"], cwd=folder, capture_output=True)
        return pathlib.Path(folder, "out.xml").read_text()


class SummaryTest(unittest.TestCase):
    def test_a_complete_run_passes_in_ci(self):
        self.assertEqual(summarize(junit_of("true"), [], True),
                         (["Nothing was skipped.", "1 passed, 0 failed, 0 skipped"], 0))

    def test_a_failure_is_named(self):
        lines, code = summarize(junit_of("false"), [], False)
        self.assertIn("Failed: suite", lines)
        self.assertEqual(code, 1)

    def test_the_failed_checks_of_a_suite_are_repeated(self):
        script = "echo fine && echo a_test.cpp:7: ERROR: CHECK failed && echo values: 1 && echo fine && false"
        lines, _ = summarize(junit_of(script), [], False)
        self.assertEqual(lines[:3], ["Failed: suite", "  a_test.cpp:7: ERROR: CHECK failed values: 1",
                                     "Nothing was skipped."])

    def test_every_form_of_skip_is_listed_and_fails_only_in_ci(self):
        report = "echo SKIPPED: no root"
        for script in (report, f"{report} && exit 77", "echo no root && exit 77"):
            for in_ci in (False, True):
                lines, code = summarize(junit_of(script), [], in_ci)
                self.assertIn("Skipped: suite: no root", lines)
                self.assertEqual(code, int(in_ci))

    def test_an_empty_run_fails(self):
        self.assertEqual(summarize("<testsuite/>", [], False)[1], 1)


if __name__ == "__main__":
    unittest.main()
