# SPDX-License-Identifier: BSD-3-Clause
"""Finds, installs and runs the lint tools."""
import fcntl
import functools
import os
import platform
import re
import shutil
import subprocess
from collections.abc import Callable
from pathlib import Path

from result_cache import cache_directory, digest
from source_files import CONFIG, ROOT

NPM_LOCK = CONFIG / "package-lock.json"


class Unavailable(Exception):
    """A tool is not installed."""


def execute(*command: str | Path, cwd: Path = ROOT) -> subprocess.CompletedProcess[str]:
    return subprocess.run(command, cwd=cwd, stdin=subprocess.DEVNULL, capture_output=True, errors="replace")


@functools.cache
def debian_tool(name: str) -> str:
    """Prefers Debian's program, so that a virtual environment does not change the findings."""
    path = shutil.which(name, path=os.defpath) or shutil.which(name)
    if not path:
        raise Unavailable(f"{name} is not installed; run QUORATE_TEST_TOOLS=1 cmake/setup.sh")
    return path


@functools.cache
def version(name: str) -> str:
    return " ".join(re.findall(r"\d+(?:\.\d+)+", execute(debian_tool(name), "--version").stdout))


def node_modules() -> Path:
    """Installs the locked npm packages into the cache on first use."""
    directory = cache_directory() / "lint/npm" / f"{platform.machine()}-{digest(NPM_LOCK)[:16]}"
    directory.mkdir(parents=True, exist_ok=True)
    with (directory / ".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (directory / ".complete").exists():
            shutil.copyfile(NPM_LOCK, directory / NPM_LOCK.name)
            shutil.copyfile(CONFIG / "package.json", directory / "package.json")
            result = execute(debian_tool("npm"), "ci", "--include=dev", "--ignore-scripts", "--no-audit",
                             "--cache", directory / "downloads", cwd=directory)
            if result.returncode:
                raise Unavailable(f"npm ci failed in {directory}: {' '.join(result.stderr.split())}")
            (directory / ".complete").touch()
    return directory / "node_modules"


def findings(result: subprocess.CompletedProcess[str]) -> str:
    if result.returncode == 0:
        return ""
    return result.stdout + result.stderr or f"{result.args[0]} exited with status {result.returncode}"


def filtered_findings(result: subprocess.CompletedProcess[str], heading: str,
                      keep: Callable[[re.Match[str]], bool]) -> str:
    """Splits the output at each `heading` and selects diagnostics. A crash is always reported."""
    matches = list(re.finditer(heading, result.stdout, re.MULTILINE))
    if not matches or result.returncode not in (0, 1, 2):
        return findings(result)
    ends = [match.start() for match in matches[1:]] + [len(result.stdout)]
    return "".join(result.stdout[match.start():end] for match, end in zip(matches, ends) if keep(match))
