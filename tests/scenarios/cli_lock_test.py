# SPDX-License-Identifier: BSD-3-Clause
"""`quorate lock` never has two holders, whatever happens to the holder or the cluster."""
import os
import signal
import threading
import time
import unittest

from cli_support import QUORATE, Terminal, is_running
from cluster import FULL_RUN, TIMEOUT_SECONDS, Cluster, full_run_only, timed, wait_until

# Three processes that ignore SIGTERM: the program, a child, and a child in another process group.
STUBBORN = """trap '' TERM; sleep 300 & one=$!
timeout 300 sh -c 'trap "" TERM; echo $$ >$0.inner; exec sleep 300' $0 &
until [ -s $0.inner ]; do sleep 0.02; done
echo $$ $one $(cat $0.inner) $QUORATE_LOCK_LEASE $QUORATE_FENCING_TOKEN >$0.new; mv $0.new $0; wait"""
# Prints its fencing token, and then those of the given processes that still run.
SUCCESSOR = r"""echo $QUORATE_FENCING_TOKEN
for p; do grep -qs '^State:.[^Z]' /proc/$p/status && echo $p; done; true"""


class Locks(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster())
        cls.nodes = cls.cluster.start()

    def lock(self, name, *program, options=()):
        return self.cluster.cli("--timeout=60s", "lock", name, "--ttl=5m", *options, "--", *program)

    def hold(self, name, ttl, **settings):
        """Returns the holder, the processes of its program, its lease and its token."""
        path = self.cluster.path / name

        def start():
            process = self.cluster.spawn(name, QUORATE, "--timeout=60s", "lock", name, f"--ttl={ttl}", "--",
                                         "sh", "-c",
                                         STUBBORN, name, **self.cluster.client_environment() | settings)
            wait_until("the program", lambda: path.exists() or process.poll() is not None)
            # A busy machine can make a short TTL expire.
            return path.exists() and process

        holder = wait_until("a holder", start)
        *processes, lease, token = path.read_text().split()
        return holder, processes, lease, int(token)

    def assert_successor_is_alone(self, name, processes, token):
        result = self.lock(name, "sh", "-c", SUCCESSOR, "sh", *processes)
        self.assertEqual(result.returncode, 0, result.stderr)
        next_token, *survivors = result.stdout.split()
        self.assertEqual(survivors, [])
        self.assertGreater(int(next_token), token)

    def test_arguments_input_and_exit_code_pass_unchanged(self):
        words = [b"[0-9]", b"[a,b]", b"", b"--", b"--json", b"--ttl=", b"++", b"%%", b"{}", b"a b\n\xff",
                 b"\x01", b"lock"]
        self.assertEqual(self.lock("a", "printf", "<%s>", *words).stdout,
                         b"".join(b"<%s>" % word for word in words))
        self.assertEqual(self.cluster.cli("lock", "a", "--timeout=60s", "--", "cat", stdin=b"in").stdout,
                         b"in")
        self.assertEqual(self.lock("a", "sh", "-c", "exit 7").returncode, 7)
        self.assertEqual(self.lock("a", "sh", "-c", "kill -USR1 $$").returncode, 128 + signal.SIGUSR1)
        self.assertEqual(self.lock("a", "/no/such/program").returncode, 127)

    def test_a_program_can_use_the_terminal(self):
        with Terminal("--timeout=60s", "lock", "t", "--ttl=5m", "--", "sh", "-c",
                      "echo ready; exec sed -u 's/^/got /'",
                      **self.cluster.client_environment()) as terminal:
            terminal.type_after(b"ready", b"it\n")
            terminal.type_after(b"got it", b"\x1a\x03")
            self.assertEqual(terminal.finish(), 128 + signal.SIGINT)

    def test_what_a_program_leaves_running_ends_before_the_release(self):
        result = self.lock("b", "sh", "-c", "sleep 300 & echo $!; setsid sleep 300 >&- 2>&- & echo $!")
        leftover, daemon = map(int, result.stdout.split())
        self.addCleanup(os.kill, daemon, signal.SIGKILL)
        self.assertEqual((result.returncode, is_running(leftover), is_running(daemon)), (0, False, True))

    def test_every_kind_of_loss_stops_the_program_without_waiting_for_the_ttl(self):
        for name, cause in (("deleted", "deleted"), ("overwritten", "another client"), ("revoked", "lease")):
            holder, processes, lease, _ = self.hold(name, "1h")
            self.assertIn(b"another client holds it", self.lock(name, "true", options=["--wait=0"]).stderr)
            self.nodes[0].ok("PUT" if name == "overwritten" else "DELETE",
                             (f"/leases/{lease}" if name == "revoked" else f"/kv/{name}") + "?wait=true")
            self.assertEqual(holder.wait(TIMEOUT_SECONDS), 1)
            self.assertIn(cause, self.cluster.log(name))
            self.assertFalse(any(map(is_running, processes)))

    def test_a_waiting_contender_lets_the_holder_of_a_deleted_key_stop(self):
        _, processes, _, _ = self.hold("taken", "1h")
        with Terminal("--timeout=60s", "lock", "taken", "--ttl=5m", "--", "sh", "-c", SUCCESSOR, "sh",
                      *processes, **self.cluster.client_environment()) as contender:
            contender.type_after(b"waiting for the holder", b"")
            self.nodes[0].ok("DELETE", "/kv/taken?wait=true")
            self.assertEqual(contender.finish(), 0)
        self.assertRegex(contender.screen, rb"\x1b\[K\d+\r\n$")

    def test_a_leader_notices_that_its_key_is_deleted(self):
        leader = self.cluster.spawn("leader", QUORATE, "--timeout=60s", "elect", "e", "me", "--ttl=1h",
                                    **self.cluster.client_environment())
        wait_until("the election", lambda: "elected" in self.cluster.log("leader"))
        self.nodes[0].ok("DELETE", "/kv/e?wait=true")
        self.assertEqual(leader.wait(TIMEOUT_SECONDS), 1)

    def test_the_program_of_a_killed_or_frozen_holder_ends_before_the_next_begins(self):
        holders = {name: self.hold(name, "3s") for name in ("killed", "frozen")}
        holders["killed"][0].kill()
        holders["frozen"][0].send_signal(signal.SIGSTOP)
        for name, (_, processes, _, token) in holders.items():
            self.assert_successor_is_alone(name, processes, token)
        holders["frozen"][0].send_signal(signal.SIGCONT)
        self.assertEqual(holders["frozen"][0].wait(TIMEOUT_SECONDS), 1)

    @full_run_only
    def test_the_program_of_a_holder_that_is_cut_off_ends_before_the_next_begins(self):
        holder, processes, _, token = self.hold("cut", "3s", QUORATE_ENDPOINTS=self.nodes[2].address)
        self.nodes[2].kill()
        self.assert_successor_is_alone("cut", processes, token)
        self.assertEqual(holder.wait(TIMEOUT_SECONDS), 1)
        self.assertIn("cannot be renewed", self.cluster.log("cut"))
        self.nodes[2].start().wait_until_ready()

    def test_contenders_exclude_each_other_while_nodes_fail(self):
        # flock(1) is the referee: the kernel frees it only when all processes of a holder are gone.
        program = "flock -n referee sh -c 'echo $QUORATE_FENCING_TOKEN >>turns; sleep 0.15'"
        program += " || [ $? != 1 ] || : >overlap"
        turns = self.cluster.path / "turns"
        turns.touch()
        finished = threading.Event()

        def contend():
            while not finished.is_set():
                self.cluster.cli("lock", "shared", "--ttl=2s", "--wait=2s", "--", "sh", "-c", program)

        def wait_for_turns():
            before = len(turns.read_text().split())
            wait_until("more turns", lambda: len(turns.read_text().split()) >= before + 2)

        threads = [threading.Thread(target=contend) for _ in range(3)]
        for thread in threads:
            thread.start()
        try:
            for node in self.nodes * 3 if FULL_RUN else self.nodes[:1]:
                wait_for_turns()
                node.kill()
                wait_for_turns()
                node.start().wait_until_ready()
                if FULL_RUN:
                    for frozen in (other for other in self.nodes if other is not node):
                        frozen.freeze()
                    time.sleep(3)
                    for thawed in self.nodes:
                        thawed.process.send_signal(signal.SIGCONT)
        finally:
            finished.set()
            for thread in threads:
                thread.join()
        tokens = [int(token) for token in turns.read_text().split()]
        self.assertEqual(tokens, sorted(set(tokens)))
        self.assertFalse((self.cluster.path / "overlap").exists())

    @full_run_only
    @timed
    def test_a_holder_survives_a_frozen_node_but_not_a_lost_majority(self):
        holder, processes, _, _ = self.hold("long", "8s")
        for node in self.nodes:
            node.freeze()
            time.sleep(5)
            node.process.send_signal(signal.SIGCONT)
            node.wait_until_ready()
        self.assertTrue(all(map(is_running, processes)))
        for node in self.nodes[1:]:
            node.kill()
        self.assertEqual(holder.wait(TIMEOUT_SECONDS), 1)
        self.assertFalse(any(map(is_running, processes)))
        for node in [node.start() for node in self.nodes[1:]]:
            node.wait_until_ready()
