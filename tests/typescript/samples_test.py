# SPDX-License-Identifier: BSD-3-Clause
"""The examples that use the package, and a client from another generator."""
import json
import re
import subprocess
import unittest
from pathlib import Path

from cluster import BUILD, ROOT, TIMEOUT_SECONDS, Cluster, wait_until
from projects import ENVIRONMENT, copy_of, install, packed_client, run, scratch, succeed

SETTINGS = """keyspaces = [{ name = "checkouts", shards = 1, replicas = 1, machine = "services" },
                           { name = "amounts", shards = 1, replicas = 1, machine = "services" }]"""
# The right text, a mistake, and a part of the compiler's complaint.
MISTAKES = [
    ("price: 30", "prise: 30", "'prise' does not exist"),
    ("amount: 1", "amount: true", "'boolean' is not assignable"),
    ("{ started }", "{ startd: started }", "'startd' does not exist"),
]


class Package(unittest.TestCase):
    def test_it_has_the_version_of_the_release(self):
        version = packed_client().stem.removeprefix("quorate-")
        self.assertIn(version, succeed(ROOT, BUILD / "runtime/quorate", "--version").split())


class Checkout(unittest.TestCase):
    def check(self, project: Path, file: str, mistakes: list[tuple[str, str, str]]) -> None:
        cluster = self.enterContext(Cluster(1, settings=SETTINGS, tls=False))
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
        for script in "generate", "build", "start":
            printed = succeed(project, "npm", "run", "--silent", script, STORE_URL=f"http://{node.address}")
        self.assertEqual(printed, "lamps in stock: 1\nstarted: true\nresult: declined\n")

        source = (project / file).read_text()
        for right, wrong, _ in mistakes:
            self.assertEqual(source.count(right), 1, right)
            source = source.replace(right, wrong)
        (project / file).write_text(source)
        result = run(project, "npm", "run", "--silent", "build")
        self.assertNotEqual(result.returncode, 0)
        for _, wrong, complaint in mistakes:
            self.assertIn(complaint, result.stdout, f"{wrong} compiles")

    def test_the_example_of_the_package(self):
        self.check(packed_client().parent, "example/order.ts", [
            *MISTAKES, ("stock: bigint", "stock: number", "'bigint' is not assignable to type 'number'"),
            ('"Pay"', '"Pya"', "Pya")])

    def test_a_client_from_openapi_typescript(self):
        project = copy_of("tests/typescript/openapi_fetch")
        install(project, "ci")
        # The generator needs the JavaScript API of TypeScript 6, whose package also has a program named tsc.
        compiler = succeed(project, "npm", "run", "--silent", "build", "--", "--version")
        self.assertRegex(compiler, r"^Version 7\.")
        self.check(project, "order.ts", [
            *MISTAKES, ("stock: number", "stock: string", "'number' is not assignable to type 'string'"),
            ("signals/store::Pay", "signals/store::Pya", "store::Pya")])


class Render(unittest.TestCase):
    def test_the_commands_of_its_readme_draw_in_two_languages_within_the_limit(self):
        packed_client()
        copy_of("samples/render")
        copy_of("samples/python")
        (scratch() / "build").mkdir()
        (scratch() / "build/release").symlink_to(BUILD)
        readme = (ROOT / "samples/render/README.md").read_text()
        start, *steps = re.findall(r"```sh\n(.*?)```", readme, re.DOTALL)
        nodes = self.enterContext(subprocess.Popen([*start.replace("--port=8801", "").split(), "--json"],
                                                   cwd=scratch(), env=ENVIRONMENT, stdout=subprocess.PIPE))
        self.addCleanup(nodes.terminate)
        endpoints = json.loads(nodes.stdout.readline())["endpoints"]
        script = re.sub(r"(?<=QUORATE_ENDPOINTS=)\S+", endpoints, "".join(steps))
        # Each worker must then stop cleanly.
        script = f"trap 'jobs -p | xargs -r kill -9' EXIT\n{script}\nwait $typescript\nwait $python"
        printed = succeed(scratch(), "timeout", str(3 * TIMEOUT_SECONDS), "bash", "-ec", script)

        bands = re.findall(r"(\w+) has drawn rows (\d+) to \d+ of (\w+)-", printed)
        self.assertEqual({language for language, _, _ in bands}, {"TypeScript", "Python"}, printed)
        self.assertCountEqual([(tenant, int(row)) for _, row, tenant in bands],
                              [(tenant, row) for tenant in ("acme", "zenith") for row in range(0, 24, 4)])
        in_progress = [len(re.findall(r"has [1-3] of 4 rows", line)) for line in printed.splitlines()]
        self.assertIn(max(in_progress), (1, 2), printed)
        rows = re.findall(r"^[ .,:;=+*#%@]{72}$", printed, re.MULTILINE)
        self.assertEqual(len(rows), 24, printed)
        self.assertIn("@" * 50, rows[12])
