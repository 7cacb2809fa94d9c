# SPDX-License-Identifier: BSD-3-Clause
"""Starts programs in the test's working directory, and waits for conditions."""
import os
import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
CLOUD = ROOT / "samples/cloud"
PROGRAMS = Path(os.environ["QUORATE_BUILD"]) / "runtime"
TIMEOUT_SECONDS = 600


def attempt(*command: object, stdin: str = "") -> subprocess.CompletedProcess[str]:
    return subprocess.run(list(map(str, command)), input=stdin, capture_output=True, text=True,
                          errors="replace", timeout=2 * TIMEOUT_SECONDS)


def output(*command: object, stdin: str = "") -> str:
    done = attempt(*command, stdin=stdin)
    assert done.returncode == 0, f"{' '.join(done.args)}: {done.stdout[-3000:]}{done.stderr[-3000:]}"
    return done.stdout


def spawn(name: str, *command: object) -> subprocess.Popen[bytes]:
    with open(f"{name}.log", "ab") as log:
        return subprocess.Popen(list(map(str, command)), stdin=subprocess.DEVNULL, stdout=log, stderr=log)


def wait_until(goal: str, reached: Callable[[], Any]) -> Any:
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while not (result := reached()):
        assert time.monotonic() < deadline, f"timed out waiting for {goal}"
        time.sleep(0.5)
    return result


def print_tails(logs: list[Path], lines: int) -> None:
    for log in sorted(logs):
        tail = log.read_text(errors="replace").splitlines()[-lines:]
        print(f"--- {log}", *(line[:400] for line in tail), sep="\n")
