# SPDX-License-Identifier: BSD-3-Clause
"""Remembers passing checks by the content of their inputs."""
import functools
import hashlib
import os
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from source_files import CONFIG, ROOT


@dataclass
class Check:
    """One run of a tool. `run` returns the findings, or an empty string if the files pass."""
    tool: str
    files: list[Path]
    dependencies: list[Path]
    settings: list[str]
    run: Callable[[], str]


def cache_directory() -> Path:
    """Returns the same directory as cache_dir in cmake/setup.sh."""
    if configured := os.environ.get("QUORATE_CACHE"):
        return Path(configured).resolve()
    if configured := os.environ.get("XDG_CACHE_HOME"):
        return Path(configured, "quorate").resolve()
    home = os.path.expanduser("~")
    if os.access(home, os.W_OK):
        return Path(home, ".cache/quorate")
    return Path(f"/var/tmp/quorate-{os.geteuid()}")


@functools.cache
def _digest(path: Path, _modified_ns: int) -> str:
    return hashlib.sha256(path.read_bytes()).hexdigest()


def digest(path: Path) -> str:
    return _digest(path, path.stat().st_mtime_ns)


def stamp_of(check: Check, build: Path) -> Path:
    """Returns the file whose existence means that the check has passed, in any checkout."""
    def portable(text: str) -> str:
        return text.replace(str(build), "<build>").replace(str(ROOT), "<root>")

    inputs = {*check.files, *check.dependencies, CONFIG / "toolchain.py"}
    parts = [portable(str(part)) for part in (check.tool, *check.settings, *check.files)]
    parts += sorted(portable(f"{path} {digest(path)}") for path in inputs)
    return cache_directory() / "lint/passed" / hashlib.sha256("\0".join(parts).encode()).hexdigest()
