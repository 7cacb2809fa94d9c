#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Generates the types of samples/typescript from a node of samples/checkout, then compiles and runs it.

Exits with 77 (skipped) if npm is missing or cannot fetch its packages.
"""
import argparse
import os
import shutil
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
SETTINGS = """keyspaces = [{ name = "checkouts", shards = 1, replicas = 1, machine = "services" },
                           { name = "amounts", shards = 1, replicas = 1, machine = "services" }]"""
# The right text, a mistake, and a part of the compiler's complaint.
MISTAKES = [
    ("price: 30", "prise: 30", "'prise' does not exist"),
    ("amount: 1", "amount: true", "'boolean' is not assignable"),
    ("{ started }", "{ startd: started }", "'startd' does not exist"),
    ("stock: number", "stock: string", "'number' is not assignable to type 'string'"),
    ("signals/store::Pay", "signals/store::Pya", "store::Pya"),
]


def npm(project: Path, *arguments: str, url: str = "") -> subprocess.CompletedProcess[str]:
    return subprocess.run(["npm", "--no-update-notifier", *arguments], cwd=project, text=True, timeout=600,
                          env=os.environ | {"STORE_URL": url}, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT)


def succeed(project: Path, script: str, url: str) -> str:
    result = npm(project, "run", "--silent", script, url=url)
    assert result.returncode == 0, result.stdout
    return result.stdout


def check_mistakes(project: Path) -> None:
    source = (project / "order.ts").read_text()
    for right, wrong, _ in MISTAKES:
        assert source.count(right) == 1, right
        source = source.replace(right, wrong)
    (project / "order.ts").write_text(source)
    result = npm(project, "run", "--silent", "build")
    assert result.returncode != 0
    for _, wrong, complaint in MISTAKES:
        assert complaint in result.stdout, f"{wrong} compiles:\n{result.stdout}"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", metavar="BUILD_DIR")
    os.environ["QUORATE_BUILD"] = parser.parse_args().build
    sys.path.insert(0, str(ROOT / "tests/scenarios"))
    # The module reads QUORATE_BUILD when it is imported.
    from cluster import BUILD, Cluster, wait_until

    if shutil.which("npm") is None:
        print("SKIPPED: typescript: there is no npm")
        return 77
    with Cluster(1, settings=SETTINGS, tls=False) as cluster:
        project = cluster.path / "typescript"
        shutil.copytree(ROOT / "samples/typescript", project,
                        ignore=shutil.ignore_patterns("node_modules", "build", "store.d.ts"))
        installed = npm(project, "ci", "--include=dev", "--ignore-scripts", "--no-audit", "--no-fund")
        if installed.returncode != 0:
            is_ours = "EUSAGE" in installed.stdout or "EINTEGRITY" in installed.stdout
            print(installed.stdout if is_ours else "SKIPPED: typescript: npm cannot fetch its packages")
            return 1 if is_ours else 77
        # The generator needs the JavaScript API of TypeScript 6, whose package also has a program named tsc.
        compiler = npm(project, "run", "--silent", "build", "--", "--version").stdout
        assert compiler.startswith("Version 7."), compiler
        config = cluster.path / "store.conf"
        config.write_text(cluster.config())
        [node] = cluster.nodes
        node.process = cluster.spawn(node.name, BUILD / "samples/checkout/checkout", "node", config,
                                     node.name, node.directory)
        node.wait_until_ready()
        for keyspace in "checkouts", "amounts":
            node.wait_until_stable(keyspace)
        wait_until("the actors", lambda: node.request(
            "POST", "/keyspaces/amounts/actors/payments/Add", {"name": "ada", "amount": 0}).status == 200)
        url = f"http://{node.address}"
        succeed(project, "generate", url)
        succeed(project, "build", url)
        printed = succeed(project, "start", url)
        assert printed == "lamps in stock: 1\nstarted: true\nresult: declined\n", printed
        check_mistakes(project)
    return 0


if __name__ == "__main__":
    sys.exit(main())
