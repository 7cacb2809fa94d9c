# SPDX-License-Identifier: BSD-3-Clause
"""Copies of the npm projects in a temporary folder, with the layout of the repository."""
import atexit
import functools
import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

from cluster import ROOT

ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith("QUORATE_")} | {
    "npm_config_audit": "false", "npm_config_fund": "false", "npm_config_update_notifier": "false",
    "npm_config_loglevel": "warn", "npm_config_include": "dev", "npm_config_prefer_offline": "true"}


def run(folder: Path, *command: str | Path, **environment: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(command, cwd=folder, text=True, timeout=600, env=ENVIRONMENT | environment,
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)


def succeed(folder: Path, *command: str | Path, **environment: str) -> str:
    result = run(folder, *command, **environment)
    assert result.returncode == 0, f"{command}:\n{result.stdout}"
    return result.stdout


def install(folder: Path, *arguments: str | Path) -> None:
    result = run(folder, "npm", *arguments, "--ignore-scripts")
    is_ours = any(code in result.stdout for code in ("EUSAGE", "EINTEGRITY", "ERESOLVE", "ENOENT", "ETARGET"))
    if result.returncode != 0 and not is_ours:
        raise unittest.SkipTest("npm cannot fetch its packages")
    assert result.returncode == 0, result.stdout


@functools.cache
def scratch() -> Path:
    folder = tempfile.mkdtemp(prefix="quorate-typescript-")
    atexit.register(shutil.rmtree, folder)
    return Path(folder)


def copy_of(project: str) -> Path:
    made = shutil.ignore_patterns("node_modules", "build", "*.tgz", "__pycache__")
    return shutil.copytree(ROOT / project, scratch() / project, ignore=made, dirs_exist_ok=True)


@functools.cache
def packed_client() -> Path:
    """Returns the file that `npm pack` makes, which also compiles the package."""
    package = copy_of("samples/typescript")
    install(package, "ci")
    succeed(package, "npm", "pack")
    [packed] = package.glob("*.tgz")
    return packed


@functools.cache
def user_project() -> Path:
    """Returns a project with the tests of user/, which has installed the packed file."""
    project = copy_of("tests/typescript/user")
    install(project, "install", packed_client())
    return project
