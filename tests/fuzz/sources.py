#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Prints the sources and .proto files that the fuzz targets need, one a line, relative to the project's root.

They are found by following #include lines from the targets: a header brings the .cpp file of its name, or the .proto
file that it is generated from, which brings what it imports. So a new file
needs no edit here, and the program for libFuzzer is made from a part of the runtime only. A header that several files
implement names none of them: of these, whole folders are taken.
"""
import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
WHOLE = ["balancers/policies", "runtime/access", "runtime/edges/http/pages", "runtime/machines/kv", "runtime/tls"]
# In a shell/ folder because they need CAF, and no actors.
CODECS = ["runtime/messages/shell/command_lists.cpp"]
# The protocols need their actors, so fuzzer.cpp defines an empty registry.
REPLACED = [ROOT / "protocols/registry.cpp"]
INCLUDE = re.compile(r'^(?:#include|import) "([^"]+)"', re.MULTILINE)


def main() -> int:
    waiting = [ROOT / "balancers/registry.cpp", *(ROOT / "tests/fuzz").glob("*target*.cpp")]
    for folder in WHOLE:
        waiting += (ROOT / folder).glob("*.cpp")
    reached = set()
    while waiting:
        file = waiting.pop()
        if file in reached or file in REPLACED or not file.exists():
            continue
        reached.add(file)
        for name in INCLUDE.findall(file.read_text()):
            stem = name.removesuffix(".pb.h")
            waiting += [ROOT / f"{stem}.proto"] if stem != name else [ROOT / name, (ROOT / name).with_suffix(".cpp")]
    sources = [str(file.relative_to(ROOT)) for file in reached if file.suffix in (".cpp", ".proto")]
    # Actors (shell/) are of no use there: the targets take messages apart and start nothing.
    print("\n".join(sorted(s for s in sources if not s.startswith("tests/") and "/shell/" not in s) + CODECS))
    return 0


if __name__ == "__main__":
    sys.exit(main())
