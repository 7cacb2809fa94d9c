#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Tests samples/quickstart.sh with programs that are already built. Usage: run.py BUILD_DIR [TEST...]"""
import contextlib
import os
import re
import signal
import subprocess
import sys
import textwrap
import threading
import time
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
BUILD = Path(sys.argv.pop(1)).resolve()
CHECKOUT = BUILD / "samples/checkout/checkout"
TIMEOUT_SECONDS = 120

sys.path[:0] = [str(ROOT / folder) for folder in ("tests/docs", "samples/python", "samples/checkout")]
import failover  # noqa: E402
import quorate  # noqa: E402
from sandbox import Sandbox  # noqa: E402


class SandboxCase(unittest.TestCase):
    def setUp(self) -> None:
        self.sandbox = self.enterContext(Sandbox(BUILD))
        self.path = self.sandbox.path
        self.environment = self.sandbox.environment() | {"PYTHONUNBUFFERED": "1"}
        self.addCleanup(self.kill_leftovers)

    def processes(self) -> list[int]:
        """Returns the live processes that this test has started: all of them work in its sandbox."""
        found = []
        for folder in Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):
                if (folder / "cwd").readlink() == self.path.resolve():
                    found.append(int(folder.name))
        return sorted(found)

    def kill_leftovers(self) -> None:
        for pid in self.processes():
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)

    def start(self, *command: str | Path) -> subprocess.Popen[str]:
        return subprocess.Popen(command, cwd=self.path, env=self.environment, text=True,
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, start_new_session=True)

    def finish(self, process: subprocess.Popen[str], code: int = 0) -> str:
        output = process.communicate(timeout=TIMEOUT_SECONDS)[0]
        self.assertEqual(process.returncode, code, output)
        return output

    def read_until(self, process: subprocess.Popen[str], text: str) -> None:
        assert process.stdout
        output = ""
        while text not in output:
            line = process.stdout.readline()
            self.assertTrue(line, output)
            output += line

    def write_script(self, name: str, text: str) -> Path:
        script = self.path / name
        script.parent.mkdir(exist_ok=True)
        script.write_text(f"#!/bin/sh\n{text}\n")
        script.chmod(0o755)
        return script


class QuickStartTest(SandboxCase):
    def replace_build(self) -> None:
        """Lets the script take the path of a fresh clone. Its build links the targets that it asks for."""
        del self.environment["QUORATE_NODE_RUNTIME"]
        (self.path / "build/release").unlink()
        self.write_script("cmake/setup.sh", 'PATH="$PWD/cmake:$PATH"')
        self.write_script("cmake/cmake", "")
        self.write_script("cmake/build.sh", f"""for target; do case $target in
            node_runtime) ln -s '{BUILD}/runtime' "$1" ;;
            checkout) ln -s '{BUILD}/samples' "$1" ;;
            esac; done""")

    def assert_nothing_is_left(self) -> None:
        self.assertEqual(self.processes(), [])
        self.assertEqual(list(self.path.glob("build/quickstart.*")), [])

    def test_ends_with_workflows_and_keeps_only_the_first_cluster(self) -> None:
        self.replace_build()
        self.environment["QUORATE_IDENTITY"] = "certs/of-another-cluster"
        output = self.finish(self.start("samples/quickstart.sh", "--keep"))
        self.assertRegex(output, r"(?s)votes again.*n1 got SIGKILL.*All 30 workflows.*All steps succeeded")
        self.assertIn("2460 before - 24 x 30 = 1740 now", output)
        self.assertIn("150 before - 24 = 126 now", output)
        [kept] = re.findall(r"(?m)^ +kill ([\d ]+)$", output)
        self.assertEqual(self.processes(), sorted(map(int, kept.split())))
        self.assertEqual(list(self.path.glob("build/quickstart.*/checkout")), [])

    def test_ctrl_c_during_the_workflows_stops_everything(self) -> None:
        self.replace_build()
        script = self.start("samples/quickstart.sh", "--keep")
        self.read_until(script, "clients on http://")
        os.killpg(script.pid, signal.SIGINT)
        self.assertNotIn("Traceback", self.finish(script, 130))
        self.assert_nothing_is_left()

    def test_a_signal_during_the_start_of_a_node_stops_that_node(self) -> None:
        script = self.path / "samples/quickstart.sh"
        record = "pid[$node]=$!"
        script.write_text(script.read_text().replace(record, f"kill -TERM $$; {record}"))
        self.finish(self.start("samples/quickstart.sh"), 143)
        self.assert_nothing_is_left()

    def test_a_given_runtime_skips_the_workflows(self) -> None:
        output = self.finish(self.start("samples/quickstart.sh"))
        self.assertRegex(output, r"(?s)Skipped.*QUORATE_NODE_RUNTIME.*All steps succeeded")
        self.assertNotIn("clients on http://", output)
        self.assert_nothing_is_left()


class FailoverTest(SandboxCase):
    def start_failover(self, program: Path = CHECKOUT) -> subprocess.Popen[str]:
        self.environment["PYTHONPATH"] = "samples/python"
        return self.start("samples/checkout/failover.py", program, "data")

    def start_with_signal_after_fork(self, number: signal.Signals) -> subprocess.Popen[str]:
        """The script's first child sends it the signal, and is slow to go on."""
        self.environment["PYTHONPATH"] = "samples/python:samples/checkout"
        code = textwrap.dedent(f"""
            import failover, os, time
            def signal_the_parent():
                os.kill(os.getppid(), {number.value})
                time.sleep(0.5)
            os.register_at_fork(after_in_child=signal_the_parent)
            failover.main()""")
        return self.start(sys.executable, "-c", code, CHECKOUT, number.name)

    def assert_processes_end(self) -> None:
        deadline = time.monotonic() + 10
        while self.processes() and time.monotonic() < deadline:
            time.sleep(0.02)
        self.assertEqual(self.processes(), [])

    def test_a_second_charge_is_found(self) -> None:
        script = self.path / "samples/checkout/failover.py"
        payment = 'checkout.signal("Pay", {"order": order.order})'
        charge = 'order.order == "order-7" and add(cluster, "payments", order.customer, -PRICE)'
        script.write_text(script.read_text().replace(payment, f"{payment}; {charge}"))
        output = self.finish(self.start_failover(), 1)
        self.assertIn("order-7 has ended with Outcome(result='paid', balance=40,", output)
        self.assertEqual(self.processes(), [])

    def test_a_node_that_fails_is_named(self) -> None:
        program = self.write_script("broken", '[ "$3" = n2 ] || exec sleep 600; echo no space; exit 1')
        output = self.finish(self.start_failover(program), 1)
        self.assertIn("checkout: n2 has stopped with code 1: no space", output)
        self.assertEqual(self.processes(), [])

    def test_the_nodes_end_with_a_killed_script(self) -> None:
        script = self.start_failover()
        self.read_until(script, "n3  process")
        script.kill()
        self.finish(script, -signal.SIGKILL)
        self.assert_processes_end()

    def test_a_signal_during_the_start_of_a_node_stops_that_node_first(self) -> None:
        for number in signal.SIGINT, signal.SIGTERM, signal.SIGHUP:
            with self.subTest(number.name):
                self.finish(self.start_with_signal_after_fork(number), 128 + number)
                self.assertEqual(self.processes(), [])

    def test_a_node_does_not_start_after_the_script_is_killed(self) -> None:
        self.finish(self.start_with_signal_after_fork(signal.SIGKILL), -signal.SIGKILL)
        self.assert_processes_end()


class AuditTest(SandboxCase):
    def connect(self, store: failover.Store) -> quorate.Cluster:
        return quorate.Cluster(*store.endpoints, identity=None, patience=TIMEOUT_SECONDS)

    def control_messages(self, store: failover.Store, verb: str) -> None:
        with self.connect(store) as cluster:
            for shard in 0, 1:
                status, _, body = cluster.keyspace("amounts").shard(shard).ask("POST", f"/actors/{verb}")
                self.assertEqual(status, 200, body)

    def test_an_item_that_returns_after_the_result_is_counted(self) -> None:
        store = self.enterContext(failover.Store(self.path))
        store.start_nodes(CHECKOUT)
        store.wait_until_ready()
        (self.path / "mailer.log").touch()
        cluster = self.enterContext(self.connect(store))
        checkout, order = cluster.workflow("checkout"), failover.Order("o1", "ada", "lamp", 10)
        failover.place(cluster, [order])
        deadline = time.monotonic() + TIMEOUT_SECONDS
        while checkout.show("o1").get("status_text") != "unpaid":
            self.assertLess(time.monotonic(), deadline)
            time.sleep(0.02)

        self.control_messages(store, "pause")
        checkout.cancel("o1")
        self.assertEqual(checkout.result("o1", TIMEOUT_SECONDS), "cancelled")
        self.assertEqual(failover.add(cluster, "stock", "lamp", 0), failover.STOCK - 1)

        resume = threading.Timer(1, self.control_messages, [store, "resume"])
        resume.start()
        self.addCleanup(resume.join)
        self.assertEqual(failover.await_outcomes(store, cluster, [order]),
                         [failover.Outcome("cancelled", 10, failover.STOCK, receipts=0)])


if __name__ == "__main__":
    unittest.main()
