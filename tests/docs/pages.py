# SPDX-License-Identifier: BSD-3-Clause
"""Extracts the code blocks of a Markdown page, with their markers and expected output."""
import re
import textwrap
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
FENCE = re.compile(
    r"^(?: *<!-- (?P<marker>not run|from|needs|tutorial):(?P<argument>[^\n]*)-->\n)?"
    r" *```(?P<language>[^\n`]*)\n(?P<code>.*?)^ *```$",
    re.MULTILINE | re.DOTALL,
)


@dataclass
class Block:
    line: int
    language: str
    code: str
    markers: dict[str, str]
    expected: str | None = None

    @property
    def runnable(self) -> bool:
        return self.language == "sh" and not {"not run", "tutorial"} & set(self.markers)


def manual() -> list[Path]:
    return [ROOT / "README.md", ROOT / "samples/README.md", *sorted(ROOT.glob("docs/**/*.md"))]


def parse(text: str) -> list[Block]:
    blocks: list[Block] = []
    previous_end = 0
    for match in FENCE.finditer(text):
        # The first column of a diff is not indentation.
        code = match["code"] if match["language"] == "diff" else textwrap.dedent(match["code"])
        adjacent = not text[previous_end:match.start()].strip()
        if match["language"] == "text" and adjacent and blocks and blocks[-1].language == "sh":
            blocks[-1].expected = code
        else:
            markers = {match["marker"]: match["argument"].strip()} if match["marker"] else {}
            blocks.append(Block(text.count("\n", 0, match.start("code")), match["language"], code, markers))
        previous_end = match.end()
    return blocks


def check_markers(blocks: list[Block]) -> list[str]:
    """Reports shell blocks that would go untested without a stated reason."""
    faults = []
    for block in blocks:
        if block.language in ("bash", "shell", "console"):
            faults.append(f"line {block.line}: label the block sh, so that it runs")
        if "" in block.markers.values():
            faults.append(f"line {block.line}: the marker needs a reason or name after its colon")
    return faults
