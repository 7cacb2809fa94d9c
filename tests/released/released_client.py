# SPDX-License-Identifier: BSD-3-Clause
"""Loads the Python client of an earlier release from git."""
import functools
import subprocess
import sys
import types
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
TASK_EVENTS_RELEASE = "41772bc"  # The last one whose workers read tasks as events.
TASK_QUEUES_LEVEL = 10


@functools.cache
def released_client(commit: str) -> types.ModuleType:
    """Returns the module `quorate` of that commit. Skips the test if the checkout lacks it."""
    path = f"{commit}:samples/python/quorate.py"
    shown = subprocess.run(["git", "-c", "safe.directory=*", "-C", ROOT, "show", path], capture_output=True)
    if shown.returncode != 0:
        raise unittest.SkipTest(f"this checkout lacks the commit {commit}; fetch the whole history")
    module = types.ModuleType(f"quorate_{commit}")
    sys.modules[module.__name__] = module  # Its data classes look it up there.
    exec(compile(shown.stdout, path, "exec"), vars(module))
    return module
