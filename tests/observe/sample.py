#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Reads samples/observe and the table of metrics, and says where they do not fit together.

sample.py check         one line per fault
sample.py rules FILE    writes every query of the dashboard into FILE, as a rule for promtool
"""
import json
import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
SAMPLE = ROOT / "samples/observe"
TABLE = ROOT / "docs/reference/metrics.md"
RUNBOOK = "docs/operations/monitoring.md"
# What Prometheus adds by itself, or by samples/observe/prometheus.yml.
SCRAPED = {"job", "cluster", "instance"}


def metrics():
    """Of every metric of a node: h, c or g (histogram, counter, gauge), and the names of its labels."""
    rows = re.findall(r"^\| *`((?:quorate|process)_\w+)[^|]*\| *([hcg])[^|]*\|([^|]*)\|", TABLE.read_text(), re.M)
    return {name: (kind, re.findall(r"\w+", labels)) for name, kind, labels in rows}


def queries(window):
    """Title and query of everything that the dashboard asks, as Grafana would for all nodes of the cluster `demo`."""
    for panel in json.loads((SAMPLE / "grafana.json").read_text())["panels"]:
        for target in panel["targets"]:
            query = target["expr"].replace("$__rate_interval", window)
            yield panel["title"], query.replace("$cluster", "demo").replace("$instance", ".*")


def faults():
    known = metrics()
    if len(known) < 50:
        yield f"{TABLE} has {len(known)} metrics: is its form another one?"
    texts = {file.name: file.read_text() for file in SAMPLE.iterdir() if file.is_file()}
    texts["grafana.json"] = "\n".join(query for _, query in queries("1m"))
    texts[RUNBOOK] = (ROOT / RUNBOOK).read_text()
    for file in ("rules.yml", "rules_test.yml", "grafana.json", "README.md", RUNBOOK):
        for name, labels in re.findall(r'\b((?:quorate|process)_\w+)(?:\{((?:[^"}]|"[^"]*")*)\})?', texts[file]):
            base = re.sub("_(bucket|sum|count)$", "", name)
            kind, own = known.get(name) or known.get(base, ("", []))
            if not kind or (name not in known and kind != "h"):
                yield f"{file}: no node has {name}"
                continue
            used = set(re.findall(r'(\w+)(?:=~|!~|!=|=)"', labels))
            for label in sorted(used - SCRAPED - set(own) - ({"le"} if kind == "h" else set())):
                yield f"{file}: {name} has no label {label}"

    alerts = re.findall(r"alert: (\w+)", texts["rules.yml"])
    links = re.findall(r"runbook: docs/operations/monitoring\.md#(\S+)", texts["rules.yml"])
    headings = {line.lstrip("# ").lower().replace(" ", "-") for line in texts[RUNBOOK].splitlines() if line[:1] == "#"}
    expected = re.findall(r"alertname: (\w+),?\s+exp_alerts:\s*(\[\])?", texts["rules_test.yml"])
    if len(links) != len(alerts):
        yield f"rules.yml: {len(alerts)} alerts have {len(links)} runbooks"
    for link in sorted(set(links) - headings):
        yield f"rules.yml: {RUNBOOK} has no heading {link}"
    for alert in alerts:
        if alert not in texts[RUNBOOK]:
            yield f"{RUNBOOK}: does not mention {alert}"
        if (alert, "") not in expected:
            yield f"rules_test.yml: {alert} never fires"
        if (alert, "[]") not in expected:
            yield f"rules_test.yml: {alert} is never silent"


if __name__ == "__main__":
    if sys.argv[1:] == ["check"]:
        found = list(faults())
        print("\n".join(found), end="\n" if found else "")
        sys.exit(bool(found))
    if sys.argv[1:2] != ["rules"] or len(sys.argv) != 3:
        sys.exit(__doc__)
    rules = [{"record": f"panel:{i}", "expr": query} for i, (_, query) in enumerate(queries("1m"))]
    # JSON is YAML, too.
    pathlib.Path(sys.argv[2]).write_text(json.dumps({"groups": [{"name": "panels", "rules": rules}]}))
