#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Follows the blocks of the manual that are marked <!-- tutorial: FILE --> or <!-- tutorial: run -->.

  write QUORATE FOLDER   writes the project of `quorate new hall`, with the files and diffs of those blocks
  run FOLDER             runs their commands in the folder of the nodes of QUORATE_ENDPOINTS
"""
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/docs"))
import pages  # noqa: E402

# In the order in which they build on each other.
PAGES = ["tutorial/first-actor.md", "tutorial/first-workflow.md", "tutorial/first-pool.md",
         "guides/actors.md", "guides/embedded-node.md"]


def marked_blocks():
    """Yields the place, the marker's argument and the block."""
    for page in pages.manual():
        unlisted = page not in [ROOT / "docs" / name for name in PAGES]
        assert not (unlisted and "<!-- tutorial:" in page.read_text()), f"{page} is missing from PAGES"
    for name in PAGES:
        for block in pages.parse((ROOT / "docs" / name).read_text()):
            if "tutorial" in block.markers:
                yield f"{name}:{block.line}", block.markers["tutorial"], block


def patched(text, diff, place):
    """Hunks are separated by @@. Without context, a hunk's lines are appended."""
    for hunk in diff.split("@@\n"):
        lines = hunk.splitlines(keepends=True)
        old, new = ("".join(line[1:] for line in lines if line[0] != other) for other in "+-")
        assert not old or text.count(old) == 1, f"{place}: the file has {text.count(old)} times: {old}"
        text = text.replace(old, new) if old else text + new
    return text


def write(quorate, folder):
    subprocess.run([quorate, "new", "hall", f"--dir={folder}"], check=True, stdout=subprocess.DEVNULL)
    for place, name, block in marked_blocks():
        if name != "run":
            file = Path(folder, name)
            is_diff = block.language == "diff"
            file.write_text(patched(file.read_text(), block.code, place) if is_diff else block.code)


def run(folder):
    for place, name, block in marked_blocks():
        if name == "run":
            output = subprocess.check_output(["bash", "-euc", block.code], cwd=folder, text=True)
            assert output == block.expected, f"{place}: {output}"


if __name__ == "__main__":
    {"write": write, "run": run}[sys.argv[1]](*sys.argv[2:])
