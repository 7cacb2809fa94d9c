# SPDX-License-Identifier: BSD-3-Clause
"""`quorate new`, and `quorate dev --program` through rebuilds, crashes and mistakes."""
import json
import os
import re
import subprocess
import tempfile
import unittest
from pathlib import Path

from cli_support import QUORATE, environment, is_running, quorate
from cluster import BUILD, ROOT, TIMEOUT_SECONDS, wait_until

STARTER = BUILD / "samples/starter/starter"
FRAGILE = BUILD / "tests/scenarios/actor_node/fragile_node"


class NewTest(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def files(self):
        return {str(path.relative_to(self.folder)): path.read_text()
                for path in self.folder.rglob("*") if path.is_file()}

    def test_the_project_is_the_sample_under_its_own_name(self):
        self.assertEqual(quorate("new", "My_starter2", cwd=self.folder).returncode, 0)
        sample = {f"My_starter2/{path.name.replace('starter', 'My_starter2')}":
                  re.sub(r"\A.*SPDX.*\n", "", path.read_text()).replace("starter", "My_starter2")
                  for path in (ROOT / "samples/starter").iterdir() if path.is_file()}
        self.assertEqual(self.files(), sample)

    def test_a_name_that_would_not_build_is_refused(self):
        for name in ("", "my-shop", "1st", "a b", " shop", "café", "../shop", "a/b", ".", "shop\n", "x" * 65,
                     "\x1b[2J", "test", "all", "quorate_core"):
            with self.subTest(name=name):
                result = quorate("new", name, cwd=self.folder)
                self.assertEqual((result.returncode, result.stderr.count(b"\n")), (2, 1), result.stderr)
                self.assertNotIn(b"\x1b", result.stderr)
        self.assertEqual(list(self.folder.iterdir()), [])

    def test_a_tilde_is_the_home_directory(self):
        home = self.folder / "me"
        self.assertEqual(quorate("new", "a", "--dir=~/a", cwd=self.folder, HOME=home).returncode, 0)
        self.assertEqual(quorate("new", "b", "--dir", "--help", cwd=self.folder).returncode, 2)
        self.assertEqual(os.listdir(self.folder), ["me"])
        self.assertIn("me/a/a.hpp", self.files())

    def test_nothing_is_overwritten(self):
        (self.folder / "notes.txt").write_text("mine")
        (self.folder / "README.md").symlink_to("elsewhere")
        result = quorate("new", "shop", "--dir=.", cwd=self.folder)
        self.assertEqual((result.returncode, self.files()), (1, {"notes.txt": "mine"}))
        self.assertIn(b"README.md exists", result.stderr)

        (self.folder / "README.md").unlink()
        self.assertEqual(quorate("new", "shop", "--dir=.", cwd=self.folder).returncode, 0)
        (self.folder / "shop.hpp").write_text("edited")
        before = self.files()
        self.assertEqual(quorate("new", "shop", "--dir=.", cwd=self.folder).returncode, 1)
        self.assertEqual(self.files(), before)


class DevProgramTest(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.program = self.folder / "my program"
        self.read_up_to = 0

    def build(self, command):
        """Replaces the program as a linker does. It becomes a script that runs `command`."""
        self.program.unlink(missing_ok=True)
        self.program.write_text(f'#!/bin/sh\n{command} "$@"\n')
        self.program.chmod(0o755)

    def build_fragile(self, release):
        self.build(f"RELEASE={release} exec '{FRAGILE}'")

    def start(self, *options):
        with open(self.folder / "notes", "a") as notes:
            self.dev = self.enterContext(subprocess.Popen(
                [QUORATE, "--json", "dev", "--program=my program", *options], cwd=self.folder,
                stdout=subprocess.PIPE, stderr=notes, env=environment()))
        self.addCleanup(self.dev.terminate)
        self.addCleanup(lambda: print((self.folder / "notes").read_text()))
        self.cluster = json.loads(self.dev.stdout.readline())

    def stop(self):
        self.dev.terminate()
        self.assertEqual(self.dev.wait(TIMEOUT_SECONDS), 0)

    def await_note(self, pattern):
        """Returns the next match in what `dev` prints."""
        found = wait_until(pattern, lambda: re.compile(pattern).search((self.folder / "notes").read_text(),
                                                                       self.read_up_to))
        self.read_up_to = found.end()
        return found

    def attempt(self, *arguments):
        settings = {"QUORATE_ENDPOINTS": self.cluster["endpoints"],
                    "QUORATE_CURL_CONF": self.cluster["curl_config"]}
        return quorate(*arguments, **{name: value for name, value in settings.items() if value})

    def ask(self, *arguments):
        result = self.attempt("--timeout=60s", *arguments)
        self.assertEqual(result.returncode, 0, result.stderr)
        return result.stdout.decode().strip()

    def add(self, *options):
        return int(self.ask("actor", "call", *options, "ledger", "Add", '{"amount":1}'))

    def test_a_rebuild_keeps_the_data_and_the_service(self):
        self.build(f"exec '{STARTER}'")
        self.start("--tls")
        self.ask("workflow", "start", "sale", '{"id":"o1","seat":"A1","buyer":"ada"}')
        self.build(f"exec '{STARTER}'")
        old = [node["pid"] for node in self.cluster["nodes"]]
        writes = 0
        while any(map(is_running, old)):
            writes += 1
            self.assertEqual(self.ask("incr", "n"), str(writes))
        note = self.await_note("all nodes run the new build.*")[0]
        new = [int(pid) for pid in re.findall(r"pid (\d+)", note)]
        self.assertEqual(len(new), 3)
        self.assertEqual(self.one_at_a_time(), ["n1", "n1", "n2", "n2", "n3", "n3"])
        self.ask("workflow", "signal", "sale", "Pay", '{"id":"o1"}')
        self.assertEqual(self.ask("workflow", "result", "sale", "o1"), '"sold"')
        self.stop()
        self.assertFalse(any(map(is_running, new)))

    def one_at_a_time(self):
        """Returns the nodes in the order in which they have stopped, and started again."""
        events = []
        for log in Path(self.cluster["directory"]).glob("n?.log"):
            lines = re.findall(r"^(\S+) .*(stopping: SIGTERM|serves clients on)", log.read_text(), re.M)
            events += [(time, log.stem) for time, _ in lines[1:]]
        return [name for _, name in sorted(events)]

    def test_a_rebuild_gets_its_new_keyspaces_on_a_single_node(self):
        self.build(f"exec '{BUILD / 'runtime/node_runtime'}'")
        self.start("--nodes=1")
        self.build(f"exec '{STARTER}'")
        self.await_note("all nodes run the new build")
        self.assertEqual(self.ask("actor", "call", "--keyspace=seats", "seats", "Owner", '{"seat":"A1"}'),
                         '"nobody"')

    def test_a_crash_is_shown_and_its_repair_is_rolled_out(self):
        self.build_fragile("")
        self.start()
        self.assertEqual(self.add(), 1)
        self.attempt("actor", "call", "ledger", "Fail", '{"how":"abort"}')
        self.await_note("fragile.Fail of the actor ledger .* has crashed")
        self.build_fragile("repaired")
        self.await_note("all nodes run the new build")
        self.assertEqual(self.add(), 2)

    def test_a_node_with_the_old_build_may_die_during_the_restarts(self):
        self.build_fragile("")
        self.start()
        old = self.cluster["nodes"][2]["pid"]
        self.build(f"case $2 in --node=n1) kill -9 {old};; esac; exec '{FRAGILE}'")
        self.assertEqual(self.await_note("all nodes run the new build|the restarts have stopped")[0],
                         "all nodes run the new build")

    def test_a_bad_build_leaves_the_cluster_serving(self):
        self.build_fragile("doubling")
        self.start()
        self.build("echo not a node; exit 3")
        self.await_note(r"exited with code 3\n.*not a node\n.*this build is not started")
        self.assertTrue(all(is_running(node["pid"]) for node in self.cluster["nodes"]))
        # It lacks an actor that the cluster has enabled.
        self.build_fragile("")
        self.await_note(r'n1 \| .*"second"(?s:.*)the restarts have stopped')
        self.assertEqual(self.add(), 2)
        self.build_fragile("doubling")
        self.await_note("all nodes run the new build")

    def test_replicas_that_differ_are_reported(self):
        self.build(f"RELEASE=random exec '{FRAGILE}'")
        self.start()
        self.ask("keyspace", "create", "books", "--machine=services", "--shards=1", "--wait=1m")
        self.attempt("actor", "call", "--keyspace=books", "ledger", "Add", '{"amount":1}')
        self.await_note("fragile.Add of the actor ledger .* different results .*keyspace books")
        self.assertEqual(self.attempt("doctor").returncode, 1)

    def test_changed_results_are_reported_during_the_restarts_and_end_with_equal_replicas(self):
        self.build_fragile("")
        self.start()
        # n2 stays down between a new and an old node.
        self.build("case $2 in --node=n2) touch waiting; until [ -e go ]; do sleep 0.1; done;; esac; "
                   f"RELEASE=doubling exec '{FRAGILE}'")
        wait_until("the restart of n2", (self.folder / "waiting").exists)
        # The script hides the change from the program's ID, and no majority confirms either result.
        unconfirmed = self.attempt("actor", "call", "--timeout=10s", "ledger", "Add", '{"amount":1}')
        self.assertEqual(unconfirmed.returncode, 4, unconfirmed)
        self.await_note("the replicas differ")
        (self.folder / "go").touch()
        self.assertNotIn("not ready", self.await_note("all nodes run the new build.*")[0])
        wait_until("equal replicas", lambda: {
            self.attempt(f"--endpoints={node['url']}", "actor", "call", "ledger", "Total").stdout
            for node in self.cluster["nodes"]} == {b"2\n"})

    def test_it_ends_if_its_data_is_deleted(self):
        self.build_fragile("")
        self.start("--dir=build/data", "--nodes=1")
        (self.folder / "build").rename(self.folder / "trash")
        self.await_note("build/data was deleted")
        self.assertEqual(self.dev.wait(TIMEOUT_SECONDS), 1)

    def test_reset_starts_with_empty_data(self):
        self.build_fragile("doubling")
        self.start("--dir=kept", "--nodes=1")
        self.assertEqual(self.add(), 2)
        self.stop()
        (self.folder / "kept/notes.txt").write_text("mine")
        self.build_fragile("")
        refused = quorate("dev", f"--program={self.program}", "--dir=kept", cwd=self.folder)
        self.assertEqual(refused.returncode, 1)
        self.assertRegex(refused.stderr.decode(), '"second"(?s:.*)with --reset')
        self.start("--dir=kept", "--reset", "--tls")
        self.assertEqual((self.add(), len(self.cluster["nodes"])), (1, 1))
        self.assertEqual(os.listdir(self.folder / "kept").count("notes.txt"), 1)

    def test_a_file_that_is_no_node_is_refused(self):
        for program, code, message in (("missing", 2, b"build it first"), (".", 2, b"build it first"),
                                       ("", 2, b"build it first"), ("/bin/false", 1, b"run_process"),
                                       ("/bin/true", 1, b"run_process")):
            with self.subTest(program=program):
                result = quorate("dev", "--program", program, cwd=self.folder)
                self.assertEqual(result.returncode, code, result.stderr)
                self.assertIn(message, result.stderr)
