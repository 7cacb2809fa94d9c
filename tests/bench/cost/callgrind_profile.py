# SPDX-License-Identifier: BSD-3-Clause
"""Reads the instructions and calls of each function from a callgrind profile."""
import re
import subprocess
from collections import Counter
from pathlib import Path


def short_name(function: str) -> str:
    """Shortens a function's name to fit a table. Valgrind leaves the longest names mangled."""
    if function.startswith("_Z"):
        function = subprocess.check_output(["c++filt", "--no-recurse-limit", function], text=True).strip()
    function = re.sub(r"quorate::|std::|caf::detail::|\(anonymous namespace\)::", "", function)
    return re.sub(r"strong<(\w+)_tag, [\w ]+>", r"\1", function)[:110]


class Profile:
    """Expects one event, the instructions, and one position in each cost line."""

    def __init__(self, path: Path) -> None:
        self.own: Counter[str] = Counter()
        self.inclusive: Counter[str] = Counter()
        self.calls: Counter[tuple[str, str]] = Counter()  # by caller and callee
        names: dict[str, str] = {}
        current: dict[str, str] = {}
        calls = None
        total = None
        for line in path.read_text().splitlines():
            if line.startswith(("fn=", "cfn=")):
                field, _, value = line.partition("=")
                number, _, name = value.partition(" ")
                current[field] = names.setdefault(number, name)
            elif line.startswith("calls="):
                calls = int(line.removeprefix("calls=").split()[0])
                self.calls[current["fn"], current["cfn"]] += calls
            elif line.startswith("totals:"):
                total = int(line.split()[1])
            elif line and line[0] in "0123456789+-*":
                cost = int(line.partition(" ")[2] or 0)
                if calls is None:
                    self.own[current["fn"]] += cost
                elif calls:
                    self.inclusive[current["cfn"]] += cost
                calls = None
        if total != self.own.total():
            raise ValueError(f"{path} is incomplete: it has {self.own.total()} of {total} instructions")

    def calls_into(self, functions: str) -> int:
        """Counts the calls of the functions that match this pattern, except those among themselves."""
        matches = re.compile(functions).match
        return sum(count for (caller, callee), count in self.calls.items()
                   if matches(callee) and not matches(caller))
