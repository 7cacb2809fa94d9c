#!/usr/bin/env python3
"""Reads tests/budget: how many seconds each suite may take on an idle machine.

  budget.py suites                 the names of all suites that run
  budget.py seconds NAME           what this suite may take
  budget.py check NAME...          fails unless exactly these suites have their line, and the sums are kept
  budget.py table USED [JUNIT]     what was used beside what is allowed; USED has lines "build|run NAME SECONDS",
                                   JUNIT is what ctest --output-junit writes
  budget.py self-test
"""
import pathlib
import sys
import xml.etree.ElementTree

SUMS = {"build": 1500, "run": 1500, "full": 1500}
# Neither is a test of CTest's: tests/run.sh itself measures them.
NOT_TESTS = {"fuzzing"}


class Fault(Exception):
    pass


def read(text, where):
    """Gives {kind: {name: seconds}}, in the order of the lines."""
    rows = {kind: {} for kind in SUMS}
    for number, line in enumerate(text.splitlines(), 1):
        words = line.split()
        if not words or words[0].startswith("#"):
            continue
        try:
            kind, name, seconds = words
            value = float(seconds)
            if not 0 <= value < 1e6 or name in rows[kind]:
                raise ValueError
        except (KeyError, ValueError):
            raise Fault(f"{where}:{number}: not a new \"build|run NAME SECONDS\": {line}") from None
        rows[kind][name] = value
    return rows


def faults(budget, suites):
    """One line for each suite without a line, each line without a suite, and each sum that is too large."""
    named = set(budget["run"] | budget["full"]) - NOT_TESTS
    out = [f"tests/budget: no line for {name}" for name in sorted(set(suites) - named)]
    out += [f"tests/budget: there is no suite {name}" for name in sorted(named - set(suites))]
    for kind, most in SUMS.items():
        total = sum(budget[kind].values())
        if total > most:
            out.append(f"tests/budget: the lines of \"{kind}\" make {total:.0f} s, and {most} s are there")
    return out


def of_junit(text):
    return {case.get("name"): float(case.get("time", 0))
            for case in xml.etree.ElementTree.fromstring(text).iter("testcase")
            if case.get("status") not in ("notrun", "disabled")}


def table(budget, used):
    """What was used of what is allowed, the largest first, with the sums, and a warning at each that used too much."""
    lines = []
    for kind, title in (("build", "building"), ("run", "everything else")):
        if not used[kind]:
            continue
        lines.append(f"{title:<28} {'used s':>8} {'allowed s':>10}")
        for name, seconds in sorted(used[kind].items(), key=lambda row: -row[1]):
            allowed = budget[kind].get(name)
            # What has taken a second more is nothing to look at.
            over = allowed is not None and seconds > allowed + 1
            lines.append(f"  {name:<26} {seconds:8.1f} {'none' if allowed is None else f'{allowed:.0f}':>10}"
                         + ("  more than allowed" if over else ""))
        total = sum(used[kind].values())
        allowed = sum(budget[kind].get(name, 0) for name in used[kind])
        lines.append(f"  {'sum':<26} {total:8.1f} {allowed:10.0f}"
                     + ("  more than allowed, on a machine that may be busy" if total > allowed + 1 else ""))
    return lines


def self_test():
    budget = read("# text\nbuild all 10\n\nrun a 5\nrun fuzzing 7.5\n", "b")
    assert budget == {"build": {"all": 10}, "run": {"a": 5, "fuzzing": 7.5}, "full": {}}
    for wrong in ("run a", "walk a 5", "run a x", "run a -1", "run a nan", "run a 5\nrun a 5"):
        try:
            read(wrong, "b")
        except Fault as fault:
            assert str(fault).startswith("b:"), fault
        else:
            raise AssertionError(wrong)
    assert faults(budget, ["a"]) == []
    assert faults(budget, ["a", "c"]) == ["tests/budget: no line for c"]
    assert faults(budget, []) == ["tests/budget: there is no suite a"]
    rich = read("run a 1501", "b")
    assert len(faults(rich, ["a"])) == 1 and "1501 s" in faults(rich, ["a"])[0]
    junit = """<testsuite><testcase name="a" time="9.5" status="run"/>
               <testcase name="c" time="0" status="notrun"/></testsuite>"""
    assert of_junit(junit) == {"a": 9.5}
    lines = table(budget, {"build": {"all": 9}, "run": {"a": 9.5, "fuzzing": 7, "new": 1}})
    assert [line.split()[0] for line in lines] == ["building", "all", "sum", "everything", "a", "fuzzing", "new", "sum"]
    assert [n for n, line in enumerate(lines) if "more than allowed" in line] == [4, 7], lines
    assert "none" in lines[6] and lines[7].split()[1:3] == ["17.5", "12"]


def main(words):
    if words == ["self-test"]:
        self_test()
        return 0
    path = pathlib.Path(__file__).parent.parent / "budget"
    budget = read(path.read_text(), "tests/budget")
    expected = budget["run"] | budget["full"]
    match words:
        case ["suites"]:
            print("\n".join(sorted(set(expected) - NOT_TESTS)))
        case ["seconds", name]:
            if name not in expected:
                raise Fault(f"tests/budget: no line for {name}")
            print(f"{expected[name]:.0f}")
        case ["check", *suites]:
            self_test()
            found = faults(budget, suites)
            print("\n".join(found) or f"{len(suites)} suites")
            return 1 if found else 0
        case ["table", used_path, *junit]:
            used = read(pathlib.Path(used_path).read_text(), used_path)
            for one in junit:
                used["run"] = of_junit(pathlib.Path(one).read_text()) | used["run"]
            print("\n".join(table(budget, used)))
        case _:
            print(__doc__, file=sys.stderr)
            return 2
    return 0


if __name__ == "__main__":
    try:
        sys.exit(main(sys.argv[1:]))
    except Fault as fault:
        sys.exit(str(fault))
