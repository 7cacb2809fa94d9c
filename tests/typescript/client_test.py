# SPDX-License-Identifier: BSD-3-Clause
"""Starts nodes for each file of user/, generates their types, and compiles and runs the file."""
import functools
import json
import signal
import subprocess
import threading
import unittest
from collections.abc import Sequence
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer

from cluster import BUILD, ROOT, Cluster, wait_until
from control_server import control_server
from projects import run, succeed, user_project

PROGRAMS = BUILD / "tests/scenarios/actor_node"
KEYSPACE = 'keyspaces = [{ name = "%s", shards = 2, replicas = %d, machine = "services" }]'


class Client(unittest.TestCase):
    def setUp(self):
        self.project = user_project()
        self.environment = {}

    def start(self, size: int, program: str, keyspace: str, settings: str = "", **variables: str) -> None:
        """Also writes the types to KEYSPACE.ts, and lets the tests kill, freeze and start the nodes."""
        settings += KEYSPACE % (keyspace, size)
        self.cluster = self.enterContext(Cluster(size, settings=settings, product_timeouts=True))
        nodes = self.cluster.start(program=PROGRAMS / program, **variables)
        nodes[0].wait_until_stable(keyspace)
        wait_until("the actors", lambda: all(
            actor["enabled_version"] for actor in nodes[0].ok("GET", "/actors").json()["actors"]))
        verbs = {"kill": lambda node: node.kill(),
                 "start": lambda node: node.start(program=PROGRAMS / program, **variables),
                 "freeze": lambda node: node.freeze(),
                 "thaw": lambda node: node.process.send_signal(signal.SIGCONT)}
        actions = {f"/{verb}/{node.name}": functools.partial(action, node)
                   for verb, action in verbs.items() for node in nodes}
        self.environment = self.cluster.client_environment() | {
            "TEST_CONTROL": self.enterContext(control_server(actions)),
            "TEST_CERTS": str(self.cluster.path / "certs"), "TEST_CLI": str(BUILD / "runtime/quorate")}
        succeed(self.project, "npx", "quorate-types", f"{keyspace}.ts", **self.environment)

    def check(self, *files: str, compiled: Sequence[str] = ()) -> None:
        project = {"extends": "./tsconfig.json", "files": [*files, *compiled]}
        (self.project / "selected.json").write_text(json.dumps(project))
        succeed(self.project, "npx", "tsc", "--project", "selected.json")
        for file in files:
            print(succeed(self.project, "node", file, **self.environment))

    def token(self, user: str, *roles: str) -> str:
        self.cluster.nodes[0].ok("PUT", f"/access/users/{user}?wait=true", {"roles": roles})
        return self.cluster.nodes[0].ok("POST", "/access/tokens?wait=true", {"user": user}).json()["token"]

    def test_retries(self):
        self.check("retries.ts")

    def test_the_generator_explains_bad_input(self):
        for arguments, complaint in ((["tsconfig.json"], "name one output file"),
                                     (["--document=package.json", "a.ts"], "not a node's OpenAPI document"),
                                     (["--endpoints=nonsense", "a.ts"], "is not a valid endpoint")):
            result = run(self.project, "node_modules/.bin/quorate-types", *arguments)
            self.assertEqual(result.returncode, 1)
            self.assertRegex(result.stdout, rf"\Aquorate-types: .*{complaint}.*\n\Z")

    def test_types_keys_and_credentials(self):
        self.start(1, "kinds_node", "sales")
        self.environment["TEST_TOKEN"] = self.token("nobody")
        self.check("types.ts", "store.ts", "credentials.ts")

    def test_actors_and_failover(self):
        self.start(3, "actor_node", "orders", BANK_TIMERS="1")
        self.check("actors.ts")

    def test_workflows(self):
        self.start(1, "actor_node", "trips", WORKFLOWS="haggling")
        self.check("workflows.ts")

    def test_workers(self):
        self.start(3, "actor_node", "trips", WORKFLOWS="haggling")
        self.check("workers.ts", compiled=["worker_process.ts"])

    def test_a_blocked_event_loop(self):
        self.start(1, "actor_node", "trips", WORKFLOWS="haggling")
        self.check("blocking.ts", compiled=["blocking_process.ts"])

    def test_queues(self):
        self.start(1, "actor_node", "trips", WORKFLOWS="queues")
        self.check("queues.ts")

    def test_a_page_of_another_origin(self):
        handler = functools.partial(SimpleHTTPRequestHandler, directory=str(self.project))
        server = self.enterContext(ThreadingHTTPServer(("127.0.0.1", 0), handler))
        threading.Thread(target=server.serve_forever).start()
        self.addCleanup(server.shutdown)
        origin = f"http://127.0.0.1:{server.server_port}"
        self.start(3, "kinds_node", "sales", f'allowed-origins = ["{origin}"]\n')
        succeed(self.project, "npx", "tsc", "--project", "page.json")
        settings = {"page": f"{origin}/page.html", "token": self.token("ada", "admin"),
                    "endpoints": [f"https://{node.address}" for node in self.cluster.nodes],
                    "control": self.environment["TEST_CONTROL"]}
        result = subprocess.run([ROOT / "tests/console/run.sh", "../typescript/browser.mjs"], text=True,
                                input=json.dumps(settings), capture_output=True, timeout=600)
        if result.returncode == 77:
            self.skipTest(result.stdout.strip().removeprefix("SKIPPED: "))
        self.assertEqual(result.returncode, 0, result.stdout + result.stderr)
