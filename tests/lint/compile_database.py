# SPDX-License-Identifier: BSD-3-Clause
"""Provides the compiler flags and the project includes of any C++ file."""
import functools
import json
import os
import re
import shlex
from pathlib import Path

from source_files import ROOT

# Warning, optimization and code generation flags are omitted: many are specific to GCC.
PARSER_FLAG = re.compile(r"-[DUI]|-isystem|-iquote|-include|-std=|-pthread|-m|-f(no-)?(exceptions|rtti)")
SEPARATE_VALUE = ("-D", "-U", "-I", "-isystem", "-iquote", "-include")
INCLUDE_DIRECTORY = re.compile(r"(?:-I|-isystem|-iquote)(.+)")


def parser_flags(command: str) -> list[str]:
    words = iter(shlex.split(command))
    joined = [word + next(words) if word in SEPARATE_VALUE else word for word in words]
    return [flag for flag in joined if PARSER_FLAG.match(flag) and "cmake_pch" not in flag]


@functools.cache
def include_names(path: Path) -> list[str]:
    return re.findall(r'#[ \t]*include[ \t]*["<]([^">\n]+)', path.read_text(errors="replace"))


@functools.cache
def find_header(directory: Path, name: str) -> Path | None:
    return (directory / name).resolve() if (directory / name).is_file() else None


@functools.cache
def direct_includes(path: Path, directories: tuple[Path, ...]) -> set[Path]:
    search_path = (path.parent, *directories)
    headers = set()
    for name in include_names(path):
        for directory in search_path:
            if header := find_header(directory, name):
                headers.add(header)
                break
    return headers


class CompileDatabase:
    def __init__(self, build: Path) -> None:
        self.build = build
        self.commands: dict[Path, list[str]] = {}
        # The translation unit of each file; several files share one in a unity build.
        self.units: dict[Path, Path] = {}
        for entry in json.loads((build / "compile_commands.json").read_text()):
            file = Path(entry["directory"], entry["file"])
            flags = parser_flags(entry["command"])
            members = map(Path, include_names(file)) if file.parent.name == "Unity" else [file]
            for member in members:
                self.commands.setdefault(member.resolve(), flags)
                self.units.setdefault(member.resolve(), file)

    def flags(self, path: Path) -> list[str]:
        """Returns the file's flags, or those of the closest file that the build compiles."""
        if path in self.commands:
            return self.commands[path]

        def closeness(other: Path) -> tuple[int, int, bool, str]:
            shared = len(os.path.commonprefix([path.parts, other.parts]))
            return shared, -len(other.parts), other.stem == path.stem, str(other)

        return self.commands[max(self.commands, key=closeness)]

    def includes(self, path: Path) -> set[Path]:
        """Returns the project and generated headers that a file includes, directly or not."""
        flags = self.flags(path)
        search_path = [Path(match[1]).resolve() for match in map(INCLUDE_DIRECTORY.match, flags) if match]
        directories = tuple(directory for directory in search_path
                            if directory.is_relative_to(ROOT) or directory.is_relative_to(self.build))
        found: set[Path] = set()
        pending = [path]
        while pending:
            headers = direct_includes(pending.pop(), directories) - found
            found |= headers
            pending.extend(headers)
        return found
