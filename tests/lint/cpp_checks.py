# SPDX-License-Identifier: BSD-3-Clause
"""Plans and runs clang-tidy."""
import os
import re
import tempfile
from collections.abc import Iterator
from functools import cache, partial
from pathlib import Path

from compile_database import CompileDatabase
from result_cache import Check
from source_files import HEADER_SUFFIXES, ROOT, is_test, unchanged_since_release
from toolchain import debian_tool, execute, filtered_findings, version

PROGRAM = "clang-tidy-22"
CONFIG_FILE = ROOT / ".clang-tidy"
DIAGNOSTIC = r"^(?:(?P<file>\S.*?):\d+:\d+: )?(?:error|warning): .*\[(?P<check>\S+)\]$"
# A template, or a function with an `auto` parameter.
TEMPLATE = re.compile(r"\btemplate\s*<|\w\([^()]*\bauto\b")
DEEP_ANALYSIS = os.environ.get("QUORATE_FULL", "0") not in ("", "0")


@cache
def standard_library() -> str:
    """Returns the flag that selects GCC's standard library."""
    return execute(ROOT / "tests/clang_flags.sh").stdout.strip()


def clang_tidy(sources: list[Path], files: list[Path], flags: list[str], analyze: bool) -> str:
    """Compiles `sources` as one unit, which saves time, and reports the findings in `files`."""
    if len(sources) == 1:
        return check_unit(sources[0], files, flags, analyze)
    with tempfile.TemporaryDirectory() as scratch:
        # The analyzer looks into included source files only if the main file has this name.
        unit = Path(scratch, "UnifiedSource.cpp")
        unit.write_text("".join(f'#include "{source}"\n' for source in sources))
        return check_unit(unit, files, flags, analyze)


def check_unit(unit: Path, files: list[Path], flags: list[str], analyze: bool) -> str:
    def keep(diagnostic: re.Match[str]) -> bool:
        # Code that does not compile is not analyzed, so a compiler error counts wherever it is.
        if not diagnostic["file"] or diagnostic["check"] == "clang-diagnostic-error":
            return True
        return (ROOT / diagnostic["file"]).resolve() in files

    # Each assertion multiplies the paths through a test, so a deep analysis would always exhaust its budget.
    is_deep = DEEP_ANALYSIS and not is_test(files[0])
    analysis = "mode=deep,max-nodes=50000" if is_deep else "mode=shallow,max-nodes=10000"
    # A header is compiled as a source file: with `-x c++-header`, clang-tidy discards all the flags.
    command = [debian_tool(PROGRAM), "--quiet", f"--config-file={CONFIG_FILE}", "--header-filter=.*",
               *([] if analyze else ["--checks=-clang-analyzer-*"]),
               str(unit), "--", "-x", "c++", "-w", *flags,
               "-Xclang", "-analyzer-config", "-Xclang", analysis]
    # Skipping unused templates in the libraries saves time, and hides nothing if these files define none.
    # The option is not standard C++, so a compiler error must be confirmed without it.
    if not any(TEMPLATE.search(path.read_text(errors="replace")) for path in files):
        result = execute(*command, "-fdelayed-template-parsing")
        if result.returncode in (0, 1) and "clang-diagnostic-error" not in result.stdout:
            return filtered_findings(result, DIAGNOSTIC, keep)
    return filtered_findings(execute(*command), DIAGNOSTIC, keep)


def plan(selected: list[Path], new: set[Path], build: Path) -> Iterator[Check]:
    """Yields a check for the .cpp files of each translation unit, and for each header that none includes."""
    database = CompileDatabase(build)
    units: dict[Path, list[Path]] = {}
    for path in sorted(selected, key=lambda file: file.suffix in HEADER_SUFFIXES):
        units.setdefault(database.units.get(path, path), []).append(path)
    covered: set[Path] = set()
    analyzed_before = set() if DEEP_ANALYSIS else unchanged_since_release()
    for sources in units.values():
        includes = set().union(*map(database.includes, sources))
        if sources[0].suffix not in HEADER_SUFFIXES:
            covered |= includes
        elif covered.issuperset(sources):
            continue
        files = [*sources, *sorted(includes & new)]
        flags = [*database.flags(sources[0]), standard_library()]
        analyze = not analyzed_before.issuperset(files)
        yield Check("clang-tidy", files, [*includes, CONFIG_FILE, Path(__file__)],
                    [version(PROGRAM), str(DEEP_ANALYSIS), str(analyze), *flags],
                    partial(clang_tidy, sources, files, flags, analyze))
