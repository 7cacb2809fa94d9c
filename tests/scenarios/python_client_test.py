# SPDX-License-Identifier: BSD-3-Clause
"""The Python client, against scripted servers and a real cluster."""
import contextlib
import itertools
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import unittest
from pathlib import Path
from unittest import mock

from cluster import FULL_RUN, ROOT, TIMEOUT_SECONDS, Cluster, wait_until
from scripted_server import DISCONNECT, ScriptedServer

sys.path.insert(0, str(ROOT / "samples/python"))
import quorate  # noqa: E402

for variable in ("QUORATE_ENDPOINTS", "QUORATE_CURL_CONF", "QUORATE_TOKEN_FILE", "QUORATE_IDENTITY"):
    os.environ.pop(variable, None)


def error(status, code):
    return status, json.dumps({"status": "error", "error": code, "message": code})


def changes(revision, *keys, last=True):
    data = json.dumps({"revision": revision, "events": keys})
    return (f"id: {revision}\n" if last else "") + f"data: {data}\n\n"


class SettingsTest(unittest.TestCase):
    def test_a_file_in_another_encoding_than_utf_8_is_refused_by_name(self):
        path = os.path.join(self.enterContext(tempfile.TemporaryDirectory()), "saved.txt")
        for encoding, text in (("utf-16", "qt_a"), ("utf-16-le", "qt_a"), ("latin-1", "# caf\xe9\nqt_a")):
            with open(path, "w", encoding=encoding) as file:
                file.write(text)
            for variable in "QUORATE_CURL_CONF", "QUORATE_TOKEN_FILE":
                with self.subTest(encoding=encoding, variable=variable):
                    with mock.patch.dict(os.environ, {variable: path}):
                        self.assertRaisesRegex(ValueError, "saved.txt .*save it as UTF-8", quorate.Cluster)


class OutcomeTest(unittest.TestCase):
    def test_a_write_that_may_have_been_executed_is_never_reported_as_refused(self):
        unknown = [error(504, "unknown_outcome"), error(500, "internal"), (502, "<html>"), (503, "<html>"),
                   DISCONNECT]
        for first, then in itertools.product(unknown, [error(403, "forbidden"), error(507, "disk_full")]):
            with self.subTest(first=first, then=then), ScriptedServer(first, then) as server:
                self.assertRaises(quorate.UnknownOutcome, quorate.Cluster(server.address).put, "k", b"v")

    def test_an_unknown_outcome_omits_a_later_attempt_s_promise(self):
        full = {"error": "disk_full", "message": "no space; the command was not and will not be executed"}
        with ScriptedServer(DISCONNECT, (507, json.dumps(full))) as server:
            with self.assertRaisesRegex(quorate.UnknownOutcome, "may have been executed.*: no space$"):
                quorate.Cluster(server.address).put("k", b"v")

    def test_a_definite_result_is_reported_as_such(self):
        for responses, expected in [
                ([error(503, "no_quorum"), error(403, "forbidden")], 403),
                ([error(504, "unknown_outcome"), error(412, "precondition_failed")], 412),
                ([(413, "<html>")], 413)]:
            with ScriptedServer(*responses) as server, self.assertRaises(quorate.Refused) as caught:
                quorate.Cluster(server.address).put("k", b"v")
            self.assertEqual(caught.exception.status, expected)
        with ScriptedServer(error(503, "no_quorum")) as server:
            with self.assertRaisesRegex(quorate.Unreachable, "no_quorum") as caught:
                quorate.Cluster(server.address, patience=0).put("k", b"v")
            self.assertNotIsInstance(caught.exception, quorate.UnknownOutcome)

    def test_retries_pass_a_proxy_error_with_one_idempotency_key(self):
        with ScriptedServer((503, "<html>"), DISCONNECT, (200, '{"revision":7}')) as server:
            self.assertEqual(quorate.Cluster(server.address).put("k", b"v"), 7)
            self.assertEqual(len({headers["Idempotency-Key"] for _, headers, _ in server.requests}), 1)

    def test_another_server_s_404_is_not_a_missing_key(self):
        with ScriptedServer((404, "<html>")) as server:
            self.assertRaises(quorate.Refused, quorate.Cluster(server.address).get, "k")


class WatchTest(unittest.TestCase):
    def test_each_event_comes_once_after_errors_and_cut_streams(self):
        streams = [changes(5, "a") + f"event: error\ndata: {error(503, 'moved')[1]}\n\n",
                   "id: 8\n\n" + changes(9, "b", last=False) + 'id: 9\ndata: {"revis',
                   changes(9, "b", "c", last=False),
                   changes(9, "b", last=False) + changes(9, "c", "d") + changes(10, "e")
                   + f"event: error\ndata: {error(410, 'compacted')[1]}\n\n"]
        seen = []
        with ScriptedServer(*((200, stream) for stream in streams)) as server:
            with self.assertRaises(quorate.Refused) as caught:
                seen.extend(quorate.Cluster(server.address).watch("p", 2))
        self.assertEqual(caught.exception.status, 410)
        self.assertEqual(seen, [(5, ["a"]), (9, ["b"]), (9, ["c"]), (9, ["d"]), (10, ["e"])])
        self.assertEqual([path.rpartition("=")[2] for path, _, _ in server.requests], ["2", "6", "9", "9"])

    @mock.patch("quorate._STREAM_SILENCE_SECONDS", 0.2)
    def test_a_silent_node_is_left(self):
        with ScriptedServer((200, changes(2, "a")), stays_silent=True) as silent:
            with ScriptedServer((200, changes(2, "a") + changes(3, "b"))) as other:
                watch = quorate.Cluster(silent.address, other.address).watch("p", 2)
                self.assertEqual(list(itertools.islice(watch, 2)), [(2, ["a"]), (3, ["b"])])

    def test_an_outage_is_an_error_at_first_and_a_warning_later(self):
        with ScriptedServer(error(503, "no_quorum")) as server:
            with self.assertRaisesRegex(quorate.Unreachable, "no_quorum"):
                next(quorate.Cluster(server.address, patience=0).watch("p", 2))
        with ScriptedServer((200, ":\n\n"), DISCONNECT, DISCONNECT, (200, changes(2, "a"))) as server:
            with self.assertLogs("quorate") as logs:
                self.assertEqual(next(quorate.Cluster(server.address, patience=0).watch("p", 2)), (2, ["a"]))
            self.assertEqual(len(logs.output), 1)


class CustomEndpointTest(unittest.TestCase):
    def test_only_ask_reaches_a_custom_endpoint_that_overlaps_a_built_in_one(self):
        with ScriptedServer((200, '{"pools": []}'), (200, "{}"), (200, changes(2, "a"))) as server:
            client = quorate.Cluster(server.address)
            client.pools()
            client.ask("GET", "/pools")
            next(client.watch("p", 2))
        self.assertEqual([headers["X-Quorate-Endpoint"] for _, headers, _ in server.requests],
                         ["built-in", None, "built-in"])


class PackageTest(unittest.TestCase):
    def test_installs_offline(self):
        python = "/usr/bin/python3"
        probe = [python, "-c", "import pip, wheel"]
        if not shutil.which(python) or subprocess.run(probe, capture_output=True).returncode != 0:
            self.skipTest("needs python3-pip, python3-setuptools and python3-wheel")
        with tempfile.TemporaryDirectory() as scratch:
            source = shutil.copytree(ROOT / "samples/python", Path(scratch, "source"))
            subprocess.run([python, "-m", "pip", "--isolated", "install", "--no-index", "--no-cache-dir",
                            "--no-build-isolation", "--no-compile", "--target", "site", source],
                           cwd=scratch, check=True, stdout=subprocess.DEVNULL)
            script = "import importlib.metadata, quorate; print(importlib.metadata.version('quorate'))"
            version = subprocess.check_output([python, "-c", script], cwd=Path(scratch, "site"), text=True)
        self.assertIn(f"project(quorate VERSION {version.strip()} ", (ROOT / "CMakeLists.txt").read_text())


class ClusterTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster())
        cls.nodes = cls.cluster.start()
        cls.certs = cls.cluster.path / "certs"

    def client(self, *nodes, **settings):
        nodes = nodes or [node.address for node in self.nodes]
        settings = {"config": str(self.certs / "curl.conf"), "patience": TIMEOUT_SECONDS} | settings
        return self.enterContext(quorate.Cluster(*nodes, **settings))

    def test_settings_as_editors_save_them(self):
        token = self.nodes[0].ok("POST", "/access/tokens", {"user": "admin"}).json()["token"]
        (self.certs / "ca.conf").write_text("--cacert ca.pem # relative\r\n", encoding="utf-8-sig")
        (self.certs / "token.txt").write_text(f"\r\n{token} \r\n", encoding="utf-8-sig")
        environment = {"QUORATE_ENDPOINTS": f"127.0.0.1:{self.cluster.reserve_port()}, "
                                            f"https://localhost:{self.nodes[0].http_port}/",
                       "QUORATE_CURL_CONF": str(self.certs / "ca.conf"),
                       "QUORATE_TOKEN_FILE": str(self.certs / "token.txt")}
        with mock.patch.dict(os.environ, environment), quorate.Cluster(patience=TIMEOUT_SECONDS) as client:
            watch = client.watch("a b+/")
            revision = client.put("a b+/é", "é\n\x1b")
            self.assertEqual(next(watch)[0], revision)
            output = subprocess.check_output([sys.executable, quorate.__file__, "keys", "a b+/"], text=True)
        self.assertEqual(output, "a b+/é é\\n\\x1b\n")

    def test_connection_failures_name_their_cause(self):
        self.cluster.run_cert("--dir=foreign", "init", "demo", "n1")
        foreign = self.cluster.path / "foreign"
        with self.assertRaisesRegex(quorate.Unreachable, "node's TLS certificate is not accepted"):
            self.client(config=str(foreign / "curl.conf")).get("k")
        shutil.copy(self.certs / "ca.pem", foreign)
        with self.assertRaisesRegex(quorate.Unreachable, "rejected the client's TLS certificate"):
            self.client(config=str(foreign / "curl.conf")).get("k")
        with self.assertRaisesRegex(quorate.Refused, "QUORATE_CURL_CONF"):
            self.client(config=None).get("k")
        self.assertRaisesRegex(OSError, "bob.pem", self.client, config=None, identity=str(self.certs / "bob"))
        self.assertRaisesRegex(ValueError, "without TLS", self.client, "http://n1.invalid:1", token="qt_x")
        self.assertRaisesRegex(ValueError, "not a valid endpoint", self.client, "127.0.0.1")

    def test_a_leader_notices_the_loss_of_its_key(self):
        client = self.client()
        for fault in (lambda lock: client.delete("leader"), lambda lock: client.put("leader", "n2"),
                      lambda lock: client.ask("DELETE", f"/leases/{lock.lease}")):
            lost = threading.Event()
            with self.assertRaisesRegex(quorate.LockLost, "deleted or replaced"):
                with client.elect("leader", "n1", ttl=3600, on_lost=lambda _: lost.set()) as lock:
                    self.assertEqual(client.get("leader"), b"n1")
                    self.assertRaises(TimeoutError, client.lock, "leader", timeout=0)
                    self.assertFalse(lock.wait_lost(0.3))
                    fault(lock)
                    self.assertTrue(lost.wait(TIMEOUT_SECONDS))
            client.delete("leader")

    def test_mutual_exclusion_under_faults(self):
        """Each contender knows one node, so a frozen node isolates a holder from the majority."""
        holders, overlaps = [], []
        done, hand_over = threading.Event(), threading.Event()

        def contend(node, client):
            while not done.is_set():
                with contextlib.suppress(TimeoutError, quorate.LockLost, quorate.Unreachable):
                    with client.lock("job", ttl=2, timeout=0.2) as lock:
                        overlaps.extend(old for _, old in holders if old.held or old.token >= lock.token)
                        holders.append((node, lock))
                        while not (lock.wait_lost(0.02) or hand_over.is_set()):
                            pass

        def next_holder(count):
            wait_until("another holder", lambda: len(holders) > count)

        threads = [threading.Thread(target=contend, args=(node, self.client(node.address, patience=1)))
                   for node in self.nodes]
        for thread in threads:
            thread.start()
        try:
            next_holder(0)
            for fault in ["freeze", "kill"] * (10 if FULL_RUN else 1):
                count, (node, lock) = len(holders), holders[-1]
                node.freeze() if fault == "freeze" else node.kill()
                next_holder(count)
                self.assertIsNotNone(lock.loss)
                node.process.send_signal(signal.SIGCONT) if fault == "freeze" else node.start()
                node.wait_until_ready()
            hand_over.set()
            next_holder(len(holders) + 5)
        finally:
            done.set()
            hand_over.set()
            for thread in threads:
                thread.join()
        self.assertEqual(overlaps, [])

    def test_a_lock_is_renewed_while_its_node_is_frozen(self):
        with self.client(timeout=0.5).lock("long") as lock:
            first_deadline = lock._valid_until
            self.nodes[0].freeze()
            try:
                wait_until("a renewal", lambda: lock._valid_until > first_deadline or lock.loss)
                self.assertFalse(lock.wait_lost(20 if FULL_RUN else 0), lock.loss)
            finally:
                self.nodes[0].process.send_signal(signal.SIGCONT)
        self.assertIsNone(self.client().get("long"))
