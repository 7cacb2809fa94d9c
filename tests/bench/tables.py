# SPDX-License-Identifier: BSD-3-Clause
"""Formats a benchmark's tables and plots, and puts them into the manual."""
import re
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
MANUAL = ROOT / "docs/reference/benchmarks.md"
TESTING = ROOT / "docs/internals/testing.md"
README = ROOT / "README.md"
COLOURS = ["#1f6feb", "#d1242f", "#2da44e", "#8250df"]


class Report:
    """Prints each table, and counts the goals that are missed."""

    def __init__(self, output, update_docs):
        self.output = output
        self.update_docs = update_docs
        self.missed = 0

    def goal(self, value, at_least=None, at_most=None, digits=2):
        text = f"{value:,.{digits}f}"
        if at_least is None and at_most is None:
            return text
        met = value >= at_least if at_most is None else value <= at_most
        self.missed += not met
        bound = f"≥ {at_least:g}" if at_most is None else f"≤ {at_most:g}"
        return f"{text} ({bound})" if met else f"**{text} (missed: {bound})**"

    def table(self, name, columns, rows):
        """In the manual, the table stands between the comments `table NAME` and `end of table`."""
        lines = ["| " + " | ".join(map(str, cells)) + " |" for cells in [columns, *rows]]
        lines.insert(1, "|---" + "|--:" * (len(columns) - 1) + "|")
        text = "\n".join(lines)
        print(f"\n{name}\n\n{text}", flush=True)
        text = without_goals(text)
        region = re.compile(rf"(<!-- table {re.escape(name)} -->\n).*?(<!-- end of table -->)", re.DOTALL)
        if self.update_docs:
            for page in (MANUAL, TESTING):
                page.write_text(region.sub(lambda found: f"{found[1]}{text}\n{found[2]}", page.read_text()))

    def row_in_brief(self, cells):
        """Replaces the row of the README's table that has the same first cell. The last cell is a ratio."""
        if self.update_docs:
            ratio = float(without_goals(cells[-1]))
            line = without_goals("| " + " | ".join([*cells[:-1], f"{ratio:.1f}"]) + " |")
            README.write_text(re.sub(rf"(?m)^\| {re.escape(cells[0])} \|.*", line, README.read_text()))

    def plot(self, name, panels):
        """`panels` maps a title to its curves, and those map a name to one value per second."""
        parts = [panel(title, curves, 380 * (number % 2), 230 * (number // 2))
                 for number, (title, curves) in enumerate(panels.items())]
        height = 230 * ((len(panels) + 1) // 2)
        text = (f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 760 {height}" '
                'font-family="sans-serif" font-size="12">\n'
                f'<rect width="100%" height="100%" fill="white"/>\n{"".join(parts)}</svg>\n')
        (self.output / f"{name}.svg").write_text(text)


def without_goals(text):
    """The manual states results without their goals."""
    return re.sub(r"\*\*([^|*]*) \(missed: [^)]*\)\*\*| \((?:goal )?[≥≤] [^)]*\)", r"\1", text)


def panel(title, curves, left, top):
    width, height = 290, 150
    highest = max(max(values) for values in curves.values())
    step = next(factor * 10 ** power for power in range(9) for factor in (1, 2, 5)
                if 4 * factor * 10 ** power >= highest)
    seconds = max(map(len, curves.values()))
    parts = [f'<g transform="translate({left + 65} {top + 35})">',
             f'<text y="-16" font-size="14">{title}</text>',
             f'<text y="{height + 16}">0</text>',
             f'<text x="{width}" y="{height + 16}" text-anchor="end">{seconds} s</text>']
    for line in range(5):
        y = height - height * line / 4
        parts += [f'<line x2="{width}" y1="{y}" y2="{y}" stroke="#d0d7de"/>',
                  f'<text x="-6" y="{y + 4}" text-anchor="end">{line * step:,}</text>']
    for number, (name, values) in enumerate(curves.items()):
        points = " ".join(f"{(second + 0.5) * width / seconds:.1f},{height - height * value / step / 4:.1f}"
                          for second, value in enumerate(values))
        parts += [f'<polyline fill="none" stroke-width="1.8" stroke="{COLOURS[number]}" points="{points}"/>',
                  f'<text x="{90 + 70 * number}" y="{height + 16}" fill="{COLOURS[number]}">{name}</text>']
    return "\n".join([*parts, "</g>\n"])


def progress(text):
    print(text, file=sys.stderr, flush=True)
