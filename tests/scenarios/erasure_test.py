# SPDX-License-Identifier: BSD-3-Clause
"""What a reader of one key sees, and erasing and purging keys, on real nodes."""
import contextlib
import hashlib
import itertools
import json
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor

from actor_effects_test import fill_disk
from cluster import TIMEOUT_SECONDS, full_run_only, wait_until
from full_disk_test import in_private_mounts
from python_actors_test import working
from workflow_control_test import HAGGLE, ControlCase
from workflows_test import PROGRAM, START


def marker(name):
    """Returns a text that no compression shortens."""
    return hashlib.sha256(name.encode()).hexdigest()


def files_with(folder, text):
    found = []
    for path in folder.rglob("*"):
        with contextlib.suppress(FileNotFoundError, IsADirectoryError):
            if text[8:40].encode() in path.read_bytes():
                found.append(str(path.relative_to(folder)))
    return found


class ErasureCase(ControlCase):
    def end_with(self, key, text):
        """Leaves the text in the run, its events and a remembered response. Returns that request."""
        self.haggle.start({"trip": key})
        self.haggle.heartbeat(self.task_token(key), text * 40)
        request = "POST", f"{HAGGLE}/terminate?key={key}&reason={text}"
        self.assertEqual(self.call(*request, once=key)["reason"], text)
        return request

    def events(self, key):
        with contextlib.closing(self.client().actor("haggle").events(key, 0, timeout=1)) as events:
            return [event.type for event in events]


class ReaderTest(ErasureCase):
    def test_a_reader_of_one_key_sees_the_status_and_the_result(self):
        self.open(tls=True)
        tokens = {}
        for name, verbs, prefix in [("owner", ["read", "write"], "haggle/a"),
                                    ("support", ["read"], "haggle/"), ("blind", ["write"], "haggle/a")]:
            grant = {"verbs": verbs, "service": "actors", "keyspace": "trips", "prefix": prefix}
            self.node.ok("PUT", "/access/roles/" + name, {"grants": [grant]})
            self.node.ok("PUT", "/access/users/" + name, {"roles": [name]})
            tokens[name] = self.node.ok("POST", "/access/tokens?wait=true", {"user": name}).json()["token"]
        self.call("POST", HAGGLE + "/signals/Offer?start=true",
                  {"input": {"trip": "a"}, "signal": {"trip": "a", "price": 4}}, token=tokens["owner"])
        private = {"input", "steps", "waiting"}
        for name, visible in ("owner", set()), ("support", private):
            run = self.call("GET", HAGGLE + "/run?key=a", token=tokens[name])
            self.assertEqual((private & run.keys(), run["status_value"]), (visible, {"price": 4}))
            listed = self.call("GET", HAGGLE + "/runs", token=tokens[name])["runs"]
            self.assertEqual(["waiting" in run for run in listed], [bool(visible)])
        self.haggle.complete(self.task_token("a"), {"price": 9})
        self.assertEqual(self.call("GET", HAGGLE + "/run?key=a", token=tokens["owner"])["result"], 9)
        for name, status in ("owner", 403), ("support", 200):
            first = self.call("GET", "/keyspaces/trips/actors/haggle/events?key=a&from=0", token=tokens[name])
            self.assertNotIn("task", first)
            self.call("GET", HAGGLE + "/queue?queue=GetQuote", status=status, token=tokens[name])
        self.haggle.start({"trip": "ab"})
        self.haggle.terminate("ab", "fraud")
        cancelled = self.call("POST", HAGGLE + "/cancel?key=ab", token=tokens["blind"])
        self.assertNotIn("fraud", json.dumps(cancelled))
        for method, target in [("DELETE", "/keyspaces/trips/actors/haggle/entity?key=a"),
                               ("POST", "/actors/purge"), ("POST", "/purge?id=1")]:
            self.call(method, target, status=403, token=tokens["owner"])

    def test_another_input_is_refused_unless_it_joins(self):
        self.open()
        self.haggle.start({"trip": "a"})
        other = {"trip": "a", "quotes": 5000}
        self.assertIn("another input", self.call("POST", HAGGLE, other, status=412)["message"])
        self.assertFalse(self.haggle.start(other, join_existing=True))
        self.cli("workflow", "start", "haggle", json.dumps(other), code=1)
        self.cli("workflow", "start", "haggle", json.dumps(other), "--join-existing")


class PurgeTest(ErasureCase):
    def assert_gone(self, *texts):
        for node in self.cluster.nodes:
            for text in texts:
                self.assertEqual(files_with(node.directory, text), [], node.name)

    def test_a_purge_leaves_no_trace_in_the_files_or_a_new_backup(self):
        self.open(3, tls=True)
        erased, kept = [marker(key) for key in ("one", "p1", "p2")], marker("kept")
        request = self.end_with("one", erased[0])
        for key, text in ("p1", erased[1]), ("p2", erased[2]), ("kept", kept):
            self.end_with(key, text)
        self.client().workflow("errand").start({"trip": "outside"})
        self.client().workflow("errand").terminate("outside", erased[0])
        # One node has it in its tables, and the others in their journals.
        self.cluster.nodes[1].stop()
        self.cluster.nodes[1].start(**START | {"WORKFLOWS": "haggling"})
        self.cluster.nodes[1].wait_until_ready()
        self.cli("backup", "create", "before")
        self.assertTrue(files_with(self.cluster.path / "before", erased[0]))

        self.assertEqual(self.cli("erase", "haggle", "one"), "1\n")
        self.assertEqual(self.cli("erase", "haggle", "--prefix=p"), "2\n")
        self.assertTrue(self.client().actor("errand").erase("outside"))
        self.assertEqual(self.events("one"), [])
        self.call(*request, once="one", status=410)
        self.assertEqual(self.cli("purge").count("purged"), 3)
        self.assert_gone(*erased)
        self.cli("backup", "create", "after")
        for text in erased:
            self.assertEqual(files_with(self.cluster.path / "after", text), [])

        for node in self.cluster.nodes:
            self.assertTrue(files_with(node.directory, kept))
            node.kill()
        self.cluster.start(**START | {"WORKFLOWS": "haggling"})
        self.assertEqual(self.haggle.show("kept")["reason"], kept)
        self.assertIn("quorate.workflow_wire.Ended", self.events("kept"))
        self.call(*request, once="one", status=410)

    def test_a_purge_waits_for_a_consumer_and_a_node(self):
        self.open(3)
        text = marker("one")

        def consuming():
            return working(self.client().actor("haggle"), print, consumer="quotes", types="Ended")

        with consuming():
            wait_until("the consumer of each shard",
                       lambda: self.cli("actor", "consumers", "--keyspace=trips").count("quotes") == 2)
        self.end_with("one", text)
        self.cli("erase", "haggle", "one")
        self.assertIn("quotes", wait_until("the consumer to be named", lambda: self.obstacle("consumer")))
        with consuming():
            absent = self.cluster.nodes[2]
            absent.kill()
            wait_until("the node to be missed", lambda: self.obstacle(absent.name + ": it does not respond"))
            absent.start(**START | {"WORKFLOWS": "haggling"})
            self.cli("purge")
        self.assert_gone(text)

    def test_a_purge_ends_while_commands_go_on(self):
        self.open(3)
        stop = threading.Event()

        def write(runs):
            for number in itertools.takewhile(lambda _: not stop.wait(0.01), itertools.count()):
                runs.start({"trip": str(number)})

        with ThreadPoolExecutor(1) as pool:
            writer = pool.submit(write, self.client().workflow("haggle"))
            try:
                for _ in range(3):
                    self.cli("purge", f"--max-wait={TIMEOUT_SECONDS // 3}s")
            finally:
                stop.set()
            writer.result()

    def test_a_purge_covers_the_logs_of_every_protocol(self):
        self.open(3)
        texts = []
        for protocol in "paxos", "raft":
            self.cli("protocol", protocol)
            self.node.ok("PUT", "/keyspaces/trips", {"protocol": protocol})
            self.node.wait_until_stable("trips")
            texts.append(marker(protocol))
            self.end_with(protocol, texts[-1])
            self.client().workflow("errand").start({"trip": protocol})
            self.client().workflow("errand").terminate(protocol, texts[-1])
            for actor in "haggle", "errand":
                self.cli("erase", actor, protocol)
            self.cli("purge")
            self.assert_gone(*texts)

    def test_an_erasure_outlasts_a_forced_recovery(self):
        self.open()
        text = marker("one")
        request = self.end_with("one", text)
        self.cli("erase", "haggle", "one")
        self.node.stop()
        subprocess.run([PROGRAM, "--force-new-epoch", f"--data-dir={self.node.directory}"], input=b"demo\n",
                       env={"WORKFLOWS": "haggling"}, capture_output=True, check=True,
                       timeout=TIMEOUT_SECONDS)
        self.node.start(**START | {"WORKFLOWS": "haggling"}).wait_until_ready()
        self.cli("purge")
        self.assert_gone(text)
        self.call(*request, once="one", status=410)

    @in_private_mounts
    def test_a_key_can_be_erased_and_purged_on_a_full_disk(self):
        self.open(small_disks=True)
        text = marker("one")
        self.end_with("one", text)
        fill_disk(self.node)
        wait_until("a full disk", lambda: self.node.request("POST", HAGGLE, {"trip": "one"}).status == 507)
        self.assertEqual(self.cli("erase", "haggle", "one"), "1\n")
        self.assertEqual(self.events("one"), [])
        self.cli("purge")
        self.assert_gone(text)

    @full_run_only
    def test_a_purge_waits_until_the_parents_of_a_split_are_gone(self):
        self.open(3)
        text = marker("one")
        self.end_with("one", text)
        self.cli("keyspace", "split", "trips", "--shards=4", "--wait")
        self.cli("erase", "haggle", "one")
        wait_until("the purge", lambda: self.cluster.cli("purge", "--max-wait=20s").returncode == 0)
        self.assert_gone(text)

    def obstacle(self, words):
        output = self.cli("purge", "--max-wait=2s", code=1)
        return output if words in output else None

    def test_wrong_requests_erase_nothing(self):
        self.open()
        self.haggle.start({"trip": "open"})
        self.assertIn("has not ended", self.cli("erase", "haggle", "open", code=1))
        for arguments in [], [""], ["--prefix="], ["open", "--prefix=o"]:
            self.cli("erase", "haggle", *arguments, code=2)
        self.assertEqual(self.cli("erase", "haggle", "other"), "0\n")
        self.call("DELETE", "/keyspaces/trips/actors/haggle/entities?prefix=&shard=0", status=400)
        self.call("POST", "/actors/purge?id=5", status=400)
        self.assertFalse(self.call("POST", f"/purge?id={2**62}")["done"])
        self.cli("purge")
        self.assertEqual(self.haggle.show("open")["status"], "running")
