#!/usr/bin/env python3
"""Compares two builds by pairs of measurements, as tests/bench/run.sh versus takes them.

  versus.py DIR [BOUND]   reads DIR/<pair>/{before,after}/{compare,client}.md and prints a table
  versus.py order N       the sides of N pairs in the order in which they are measured, one line per pair
  versus.py self-test

Larger ratios are worse: CPU time per command is after / before, and throughput is before / after. The table shows the
median ratio of all pairs and its distribution-free 90 % confidence interval. The k-th smallest and k-th largest ratios
enclose the median with a binomial probability, and the interval interpolates between two values of k
(T. Hettmansperger, S. Sheather, "Confidence intervals based on interpolated order statistics", 1986).
"Within 3 %" means that the interval's lower end is below 1.03, so the pairs do not demonstrate a larger regression.
"""
import math
import pathlib
import sys

CONFIDENCE = 0.9
# file: (columns that name a row, throughput, CPU seconds)
TABLES = {
    "compare": (("system", "clients"), "writes/s", ["CPU s per 10,000"]),
    "client": (("system", "outstanding"), "commands/s", ["CPU s per 10,000, servers", "client"]),
}


class Fault(Exception):
    pass


def rows_of(markdown):
    """The rows of the first table, each {column: cell}."""
    lines = [[cell.strip() for cell in line.strip().strip("|").split("|")]
             for line in markdown.splitlines() if line.startswith("|")]
    if len(lines) < 3:
        raise Fault("there is no table")
    head = lines[0]
    return [dict(zip(head, line)) for line in lines[2:]]


def figures_of(program, markdown):
    """{(system, load): (commands a second, CPU seconds per 10,000)}, of systems that use a CPU that somebody measures."""
    names, throughput, cpu = TABLES[program]
    out = {}
    for row in rows_of(markdown):
        try:
            if row[cpu[0]] == "":
                continue  # the floor
            out[tuple(row[name] for name in names)] = (float(row[throughput]), sum(float(row[c]) for c in cpu))
        except (KeyError, ValueError) as fault:
            raise Fault(f"{program}.md has an unexpected format: {fault}") from None
    return out


def median(values):
    at = sorted(values)
    n = len(at)
    return at[n // 2] if n % 2 else (at[n // 2 - 1] + at[n // 2]) / 2


def coverage(n, k):
    """How likely the k-th smallest and the k-th largest of n values have the median between them."""
    return 1 - 2 * sum(math.comb(n, i) for i in range(k)) / 2 ** n


def interval(values):
    """(lower, upper, confidence): 90 %, or less where the values are too few for that."""
    at = sorted(values)
    n = len(at)
    if coverage(n, 1) < CONFIDENCE:
        return at[0], at[-1], coverage(n, 1)
    k = max(k for k in range(1, n // 2 + 1) if coverage(n, k) >= CONFIDENCE)
    wide, narrow = coverage(n, k), coverage(n, k + 1)
    part = (wide - CONFIDENCE) / (wide - narrow)
    by = (n - k) * part / (k + (n - 2 * k) * part)
    lower = (1 - by) * at[k - 1] + by * at[k]
    upper = (1 - by) * at[n - k] + by * at[n - k - 1]
    return lower, upper, CONFIDENCE


def verdict(values, bound):
    lower, upper, confidence = interval(values)
    percent = f"{(bound - 1) * 100:.3g} %"
    if confidence < CONFIDENCE:
        return f"too few pairs: {confidence * 100:.0f} % interval"
    if lower >= bound:
        return f"worse by more than {percent}"
    return f"within {percent}" + (f", {(upper - 1) * 100:.1f} % not excluded" if upper > bound else "")


def ratios_of(pairs):
    """{(what, figure): [one ratio per pair]}; `pairs` is a list of {side: {program: figures}}."""
    out = {}
    for pair in pairs:
        means = {}
        for program in TABLES:
            before, after = pair["before"].get(program, {}), pair["after"].get(program, {})
            if before.keys() != after.keys():
                raise Fault(f"{program}: the two builds measured different loads")
            for key in before:
                for figure, ratio in (("throughput", before[key][0] / after[key][0]),
                                      ("CPU per command", after[key][1] / before[key][1])):
                    out.setdefault((f"{program} {' '.join(key)}", figure), []).append(ratio)
                    means.setdefault(figure, []).append(math.log(ratio))
        # Their geometric mean says less about each, and more about all.
        for figure, logs in means.items():
            out.setdefault(("overall", figure), []).append(math.exp(sum(logs) / len(logs)))
    return out


def table(ratios, bound):
    rows = [("benchmark", "metric", "median", "90 % interval", "")]
    for (what, figure), values in sorted(ratios.items(), key=lambda one: one[0][0] == "overall"):
        lower, upper, _ = interval(values)
        rows.append((what, figure, f"{median(values):.3f}", f"{lower:.3f} to {upper:.3f}", verdict(values, bound)))
    widths = [max(len(row[i]) for row in rows) for i in range(len(rows[0]))]
    lines = ["| " + " | ".join(cell.ljust(width) for cell, width in zip(row, widths)) + " |" for row in rows]
    lines.insert(1, "|" + "|".join("-" * (width + 2) for width in widths) + "|")
    return lines


def order(pairs):
    """ABBA: what drifts in the course of a sitting meets both sides alike."""
    return [("before", "after") if n % 2 == 0 else ("after", "before") for n in range(pairs)]


def page(folder, bound):
    pairs = []
    for pair in sorted((p for p in folder.iterdir() if p.is_dir() and p.name.isdigit()), key=lambda p: int(p.name)):
        pairs.append({side: {program: figures_of(program, path.read_text()) for program in TABLES
                             if (path := pair / side / f"{program}.md").exists()} for side in ("before", "after")})
    ratios = ratios_of(pairs)
    if not ratios:
        raise Fault(f"{folder} has no measurements")
    return [f"{len(pairs)} pairs, in the order ABBA. Larger ratios are worse (CPU per command after / before, throughput",
            "before / after). Median of the pairs' ratios and its 90 % interval, from interpolated order statistics.",
            ""] + table(ratios, bound)


def self_test():
    assert order(4) == [("before", "after"), ("after", "before")] * 2
    assert median([3, 1, 2]) == 2 and median([4, 1, 2, 3]) == 2.5
    # Tables of the sign test: of ten, the second ones hold the median with 97.9 %, the third ones with 89.1 %.
    assert abs(coverage(10, 2) - 0.97852) < 1e-4 and abs(coverage(10, 3) - 0.89063) < 1e-4
    lower, upper, confidence = interval(range(1, 11))
    assert confidence == 0.9 and 2.9 < lower < 3 and abs(lower + upper - 11) < 1e-9, (lower, upper)
    assert interval([1, 2]) == (1, 2, 0.5)
    assert interval([7.0] * 10) == (7, 7, 0.9)
    # What it promises holds: of samples with a known median, about nine in ten intervals have it.
    state, held, tries = 1, 0, 2000
    for _ in range(tries):
        values = []
        for _ in range(10):
            state = state * 6364136223846793005 + 1442695040888963407 & 2 ** 64 - 1
            values.append(math.exp((state >> 11) / 2 ** 53 - 0.5))
        low, high, _ = interval(values)
        held += low <= 1 <= high
    assert 0.88 < held / tries < 0.92, held / tries

    assert verdict([1.05] * 10, 1.03) == "worse by more than 3 %"
    assert verdict([1.03] * 10, 1.03) == "worse by more than 3 %"
    assert verdict([1.01] * 10, 1.03) == "within 3 %"
    assert verdict([0.98, 1.10] * 5, 1.03) == "within 3 %, 10.0 % not excluded"
    assert verdict([1, 1], 1.03).startswith("too few pairs")

    text = ("| system | clients | writes/s | CPU s per 10,000 |\n|---|---|---|---|\n"
            "| paxos | 16 | {} | {} |\n| baseline | 16 | 9000 | |\n")
    sides = [figures_of("compare", text.format(*cells)) for cells in ((1000, "2.00"), (500, "3.00"))]
    assert sides[0] == {("paxos", "16"): (1000, 2)}
    ratios = ratios_of([{"before": {"compare": sides[0]}, "after": {"compare": sides[1]}}])
    # Half as many a second is worse by two, half as much CPU more by one and a half.
    assert ratios[("compare paxos 16", "throughput")] == [2] and ratios[("compare paxos 16", "CPU per command")] == [1.5]
    assert abs(ratios[("overall", "throughput")][0] - 2) < 1e-12
    for wrong in ("", "| a |\n|---|\n| 1 |\n"):
        try:
            figures_of("compare", wrong)
        except Fault:
            continue
        raise AssertionError(wrong)
    try:
        ratios_of([{"before": {"compare": sides[0]}, "after": {}}])
    except Fault:
        pass
    else:
        raise AssertionError("one side alone")


def main(words):
    match words:
        case ["self-test"]:
            self_test()
        case ["order", pairs]:
            for sides in order(int(pairs)):
                print(*sides)
        case [folder, *bound] if len(bound) < 2:
            print("\n".join(page(pathlib.Path(folder), float(bound[0]) if bound else 1.03)))
        case _:
            print(__doc__, file=sys.stderr)
            return 2
    return 0


if __name__ == "__main__":
    try:
        sys.exit(main(sys.argv[1:]))
    except Fault as fault:
        sys.exit(f"versus.py: {fault}")
