# SPDX-License-Identifier: BSD-3-Clause
"""Lists the source files of a tree and detects their languages."""
import os
import re
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

CONFIG = Path(__file__).resolve().parent
ROOT = CONFIG.parents[1]
LAST_RELEASE = "41772bc6"

HEADER_SUFFIXES = (".hpp", ".h")
SUFFIXES = {
    "c++": (".cpp", ".cc", ".cxx", *HEADER_SUFFIXES),
    "python": (".py", ".pyi"),
    "shell": (".sh", ".bash"),
    "javascript": (".js", ".mjs", ".cjs", ".ts", ".mts", ".cts"),
}
INTERPRETERS = {"python": rb"python[\d.]*", "shell": rb"(ba|da)?sh", "javascript": rb"node(js)?"}


def language_of(path: Path) -> str | None:
    if path.suffix:
        return next((name for name, suffixes in SUFFIXES.items() if path.suffix in suffixes), None)
    with path.open("rb") as file:
        shebang = file.readline(200)
    for name, interpreter in INTERPRETERS.items():
        if re.match(rb"#!.*\b" + interpreter + rb"\b", shebang):
            return name
    return None


def is_test(path: Path) -> bool:
    return path.is_relative_to(ROOT / "tests")


def unchanged_since_release() -> set[Path]:
    """Returns the files that are the same as in the last release, or none without the Git history."""
    def git_files(*arguments: str) -> set[Path]:
        output = subprocess.run(["git", *arguments], cwd=ROOT, capture_output=True, check=True).stdout
        return {ROOT / os.fsdecode(name) for name in output.split(b"\0") if name}

    try:
        released = git_files("ls-tree", "-r", "-z", "--name-only", LAST_RELEASE)
        return released - git_files("diff", "-z", "--name-only", "--no-renames", LAST_RELEASE, "--")
    except (OSError, subprocess.CalledProcessError):
        return set()


def walk(root: Path) -> Iterator[Path]:
    """Yields the files outside build directories, installed packages and the directories in .gitignore."""
    ignored = {".git/", "node_modules/"}
    if (root / ".gitignore").is_file():
        ignored.update((root / ".gitignore").read_text().splitlines())
    for directory, children, names in os.walk(root):
        if Path(directory) != root and {"CMakeCache.txt", "pyvenv.cfg"}.intersection(names):
            children.clear()
            continue
        children[:] = [child for child in children if f"{child}/" not in ignored]
        yield from (Path(directory, name) for name in names)


def find_sources(root: Path) -> dict[Path, str]:
    """Maps each source file, tracked or not, to its language."""
    paths = set(walk(root))
    if (root / ".git").exists() and shutil.which("git"):
        def git_files(*options: str) -> set[Path]:
            output = subprocess.run(["git", "ls-files", "-z", *options], cwd=root, capture_output=True).stdout
            return {root / os.fsdecode(name) for name in output.split(b"\0")}

        paths -= git_files("--others", "--ignored", "--exclude-standard")
        paths |= git_files("--cached")
    return {
        path: language for path in sorted(paths, key=str)
        if path.is_file() and not path.is_symlink() and (language := language_of(path))
    }
