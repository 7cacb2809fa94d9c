#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Runs tests/full.sh in a repository whose tests/run.sh only records its stage."""
import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

STAGES = ["--asan", "suites", "benchmarks-and-upgrade", "fuzzing", "--tsan", "etcd-clients"]
RECORDER = """#!/bin/sh
stage=${1:-$QUORATE_STAGE}
echo "ran $stage"
[ "$stage" != "$FAIL" ] || exit 1
[ "$stage" != "$INTERRUPT" ] || kill -TERM $$
"""


class FullRunTest(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.root / "tests").mkdir()
        shutil.copy(Path(__file__).with_name("full.sh"), self.root / "tests")
        (self.root / "tests/run.sh").write_text(RECORDER)
        (self.root / "tests/run.sh").chmod(0o755)
        (self.root / ".gitignore").write_text("build\n")
        self.git("init")
        self.git("add", ".")
        self.commit()

    def git(self, *arguments):
        subprocess.run(["git", *arguments], cwd=self.root, check=True, capture_output=True)

    def commit(self):
        self.git("-c", "user.name=test", "-c", "user.email=test@localhost", "-c", "commit.gpgsign=false",
                 "commit", "--allow-empty", "-m", "test")

    def run_full(self, **environment):
        """Returns whether it passed, and the stages that ran."""
        result = subprocess.run([self.root / "tests/full.sh"], capture_output=True, text=True,
                                env=os.environ | environment)
        lines = result.stdout.splitlines()
        return result.returncode == 0, [line[4:] for line in lines if line.startswith("ran ")]

    def test_an_interrupted_run_resumes_and_a_finished_one_starts_again(self):
        self.assertEqual(self.run_full(INTERRUPT="fuzzing"), (False, STAGES[:4]))
        self.assertEqual(self.run_full(), (True, STAGES[3:]))
        self.assertEqual(self.run_full(), (True, STAGES))

    def test_a_failed_stage_does_not_stop_the_others_and_is_repeated_alone(self):
        self.assertEqual(self.run_full(FAIL="suites"), (False, STAGES))
        self.assertEqual(self.run_full(), (True, ["suites"]))

    def test_any_change_of_the_sources_discards_the_results(self):
        for change in (self.commit, (self.root / "new.cpp").touch,
                       lambda: (self.root / ".gitignore").write_text("build\nother\n")):
            self.run_full(FAIL="--tsan")
            change()
            self.assertEqual(self.run_full(), (True, STAGES))


if __name__ == "__main__":
    unittest.main()
