# SPDX-License-Identifier: BSD-3-Clause
"""Draws the wide-area benchmark's latencies as groups of bars, one group per site."""
from xml.sax.saxutils import escape

COLOURS = ["#57606a", "#1f6feb", "#80b6ff", "#d1242f", "#ffa198"]
WIDTH, HEIGHT = 315, 150  # of a panel's plotting area


def panel(title, series, left, top):
    highest = max(max(values.values()) for values in series.values())
    step = next(factor * 10 ** power for power in range(9) for factor in (1, 2, 5)
                if 5 * factor * 10 ** power >= highest)
    sites = list(next(iter(series.values())))
    group = WIDTH / len(sites)
    bar = group / (len(series) + 1.5)
    parts = [f'<g transform="translate({left + 50} {top + 35})">',
             f'<text y="-14" font-size="14">{escape(title)}</text>']
    for line in range(6):
        y = HEIGHT - HEIGHT * line / 5
        parts += [f'<line x2="{WIDTH}" y1="{y}" y2="{y}" stroke="#d0d7de"/>',
                  f'<text x="-6" y="{y + 4}" text-anchor="end">{line * step:,}</text>']
    for place, site in enumerate(sites):
        centre = (place + 0.5) * group
        parts.append(f'<text x="{centre:.1f}" y="{HEIGHT + 16}" text-anchor="middle">{site}</text>')
        for number, values in enumerate(series.values()):
            height = HEIGHT * values[site] / (5 * step)
            parts.append(f'<rect x="{place * group + (number + 0.75) * bar:.1f}" y="{HEIGHT - height:.1f}" '
                         f'width="{bar - 1:.1f}" height="{height:.1f}" fill="{COLOURS[number]}"/>')
    return "\n".join([*parts, "</g>\n"])


def bar_chart(panels):
    """`panels` maps a title to its series, and those map a name to a value per site. Returns SVG."""
    names = next(iter(panels.values()))
    legend = [f'<rect x="{50 + 130 * number}" y="10" width="12" height="12" fill="{COLOURS[number]}"/>'
              f'<text x="{68 + 130 * number}" y="20">{name}</text>\n' for number, name in enumerate(names)]
    parts = [panel(title, series, 380 * (number % 2), 30 + 215 * (number // 2))
             for number, (title, series) in enumerate(panels.items())]
    height = 30 + 215 * ((len(panels) + 1) // 2)
    return (f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 760 {height}" font-family="sans-serif" '
            f'font-size="12">\n<rect width="100%" height="100%" fill="white"/>\n'
            f'{"".join(legend + parts)}</svg>\n')
