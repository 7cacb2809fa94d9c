# SPDX-License-Identifier: BSD-3-Clause
"""Plans and runs the checks of Python, shell and JavaScript files."""
import json
import os
import re
import shutil
import tempfile
from collections.abc import Iterator
from functools import partial
from pathlib import Path

from result_cache import Check
from source_files import CONFIG, ROOT, is_test
from toolchain import NPM_LOCK, debian_tool, execute, filtered_findings, findings, node_modules, version

THIS_FILE = Path(__file__)
TSC_DIAGNOSTIC = r"^(?:(?P<file>\S.*?)\(\d+,\d+\): )?error TS\d+"


def flake8(files: list[Path]) -> str:
    columns = re.findall(r"ColumnLimit: *(\d+)", (ROOT / ".clang-format").read_text())[0]
    return findings(execute(debian_tool("flake8"), "--isolated", f"--max-line-length={columns}", *files))


def mypy(files: list[Path]) -> str:
    # Samples import the Python client.
    return findings(execute("env", f"MYPYPATH={ROOT / 'samples/python'}", debian_tool("mypy"),
                            "--config-file=", "--strict", "--follow-imports=silent", "--cache-dir",
                            os.devnull, *files))


def shellcheck(path: Path) -> str:
    dialect = [] if path.read_bytes().startswith(b"#!") else ["--shell=bash"]
    return findings(execute(debian_tool("shellcheck"), "--norc", "--format=gcc", "--external-sources",
                            "--source-path=SCRIPTDIR", *dialect, path))


def stage(files: list[Path], directory: Path) -> list[str]:
    """Copies files and returns their relative names. Biome and tsc ignore a script without a suffix."""
    names = []
    for path in files:
        name = str(path.relative_to(ROOT)) + ("" if path.suffix else ".script.js")
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(path, directory / name)
        names.append(name)
    return names


def biome(files: list[Path]) -> str:
    with tempfile.TemporaryDirectory() as scratch:
        shutil.copy(CONFIG / "biome.json", scratch)
        return findings(execute(node_modules() / ".bin/biome", "lint", "--error-on-warnings", "--colors=off",
                                "--max-diagnostics=none", *stage(files, Path(scratch)), cwd=Path(scratch)))


def tsc(files: list[Path], importable: list[Path]) -> str:
    with tempfile.TemporaryDirectory() as scratch:
        directory = Path(scratch)
        stage(importable, directory)
        names = stage(files, directory)
        (directory / "node_modules").symlink_to(node_modules())
        # Checking Node's declarations is slow, but skipLibCheck would also skip ours.
        options = {"skipLibCheck": not any(".d" in path.suffixes for path in files)}
        project = {"extends": str(CONFIG / "tsconfig.json"), "compilerOptions": options, "files": names}
        (directory / "tsconfig.json").write_text(json.dumps(project))
        result = execute(directory / "node_modules/.bin/tsc", "--pretty", "false", cwd=directory)
    exempt = {str(path.relative_to(ROOT)) for path in importable}.difference(names)
    return filtered_findings(result, TSC_DIAGNOSTIC, lambda diagnostic: diagnostic["file"] not in exempt)


# Imports are not traced: a check that follows them depends on every file in the same language.

def plan_python(selected: list[Path], importable: list[Path]) -> Iterator[Check]:
    yield Check("flake8", selected, [THIS_FILE, ROOT / ".clang-format"], [version("flake8")],
                partial(flake8, selected))
    dependencies = [THIS_FILE, *(path for path in importable if not is_test(path))]
    # Separate runs allow equal module names in different directories, and several scripts without a suffix.
    groups: dict[Path, list[Path]] = {}
    for path in selected:
        if not is_test(path):
            groups.setdefault(path.parent if path.suffix == ".py" else path, []).append(path)
    for files in groups.values():
        yield Check("mypy", files, dependencies, [version("mypy")], partial(mypy, files))


def plan_shell(selected: list[Path], importable: list[Path]) -> Iterator[Check]:
    for path in selected:
        yield Check("shellcheck", [path], [THIS_FILE, *importable], [version("shellcheck")],
                    partial(shellcheck, path))


def plan_javascript(selected: list[Path], importable: list[Path]) -> Iterator[Check]:
    yield Check("biome", selected, [THIS_FILE, NPM_LOCK, CONFIG / "biome.json"], [], partial(biome, selected))
    # A project with a tsconfig.json has packages of its own, so its test compiles it.
    loose = [path for path in selected if not any(
        (ROOT / folder / "tsconfig.json").exists() for folder in path.relative_to(ROOT).parents)]
    if files := [path for path in loose if not is_test(path)]:
        yield Check("tsc", files, [THIS_FILE, NPM_LOCK, CONFIG / "tsconfig.json", *importable], [],
                    partial(tsc, files, importable))


PLANNERS = {"python": plan_python, "shell": plan_shell, "javascript": plan_javascript}
