# SPDX-License-Identifier: BSD-3-Clause
"""The C++ samples and the C++ client's connection settings, on a cluster with access control."""
import collections
import os
import random
import subprocess
import unittest

from cluster import BUILD, FULL_RUN, TIMEOUT_SECONDS, Cluster, wait_until

SAMPLES = BUILD / "samples"
MAP_REDUCE = SAMPLES / "map_reduce/map_reduce"

for variable in ("QUORATE_ENDPOINTS", "QUORATE_CURL_CONF", "QUORATE_TOKEN_FILE", "QUORATE_IDENTITY"):
    os.environ.pop(variable, None)


def ordinary_text(size):
    """Returns lines of words whose frequencies follow Zipf's law, with punctuation and CRLF."""
    generator = random.Random(1)
    letters = "etaoinshrdlucmfwypé"
    vocabulary = ["".join(generator.choices(letters, k=generator.randint(2, 12)))
                  + generator.choice(["", ","]) for _ in range(size // 100)]
    weights = [1 / rank for rank in range(1, len(vocabulary) + 1)]
    words = generator.choices(vocabulary, weights, k=size // 7)
    return "\r\n".join(" ".join(words[at:at + 12]) for at in range(0, len(words), 12)).encode()


class SampleProgramsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(3 if FULL_RUN else 1))
        cls.node = cls.cluster.start()[0]
        cls.peer = f"127.0.0.1:{cls.node.peer_port}"
        cls.admin = cls.cluster.client_environment()
        grant = {"verbs": ["read", "write"], "prefix": "samples/"}
        cls.node.ok("PUT", "/access/roles/locker", {"grants": [grant]})
        cls.node.ok("PUT", "/access/users/alice", {"roles": ["locker"]})
        token = cls.node.ok("POST", "/access/tokens", {"user": "alice"}).json()["token"]
        (cls.cluster.path / "alice.txt").write_text(f"{token} \r\n", encoding="utf-8-sig")
        (cls.cluster.path / "ca.conf").write_text("--cacert certs/ca.pem\r\n")
        (cls.cluster.path / "alice.conf").write_text(f'cacert = "certs/ca.pem"\noauth2-bearer = "{token}"\n')

    def run_sample(self, *command, **environment):
        return subprocess.run(command, cwd=self.cluster.path, capture_output=True,
                              env=os.environ | environment, timeout=TIMEOUT_SECONDS * (10 if FULL_RUN else 1))

    def test_every_form_of_the_settings_connects(self):
        unused = f"127.0.0.1:{self.cluster.reserve_port()}"
        for arguments, environment in [
                ([], self.admin),
                ([self.peer], {"QUORATE_IDENTITY": "certs/admin", "QUORATE_ENDPOINTS": unused,
                               "QUORATE_CURL_CONF": "missing.conf"}),
                ([f"https://{self.node.address}/", "-K", "alice.conf"], {}),
                (["--endpoints", f"{unused}, {self.node.address}", "--token-file=alice.txt"],
                 {"QUORATE_CURL_CONF": "ca.conf"})]:
            with self.subTest(arguments=arguments):
                result = self.run_sample(SAMPLES / "lock", "--steps=0", *arguments, **environment)
                self.assertEqual((result.returncode, result.stderr), (0, b""))

    def test_a_failure_to_connect_names_its_cause(self):
        self.cluster.run_cert("--dir=foreign", "init", "demo", "n1")
        cases = [(["--endpoints", self.node.address], "HTTPS only"),
                 (["--endpoints", self.node.address, "--identity=foreign/admin"], "unknown CA"),
                 (["--nodes", self.peer], "requires TLS"),
                 (["--nodes", self.peer, "--identity=foreign/admin"], "certificate is not accepted"),
                 (["--nodes", self.peer, "--identity=certs/nobody"], "certs/nobody.pem"),
                 (["--nodes", self.peer, "-K", "ca.conf"], "a certificate or a token"),
                 (["--nodes", self.peer, "-K", "alice.conf"], "may not")]
        consumers = [self.cluster.spawn(f"consumer{number}", SAMPLES / "stream/stream", "consume", *arguments)
                     for number, (arguments, _) in enumerate(cases)]
        for number, (arguments, cause) in enumerate(cases):
            with self.subTest(arguments=arguments):
                self.assertEqual(consumers[number].wait(TIMEOUT_SECONDS), 1)
                self.assertIn(cause, self.cluster.log(f"consumer{number}"))

    def test_lock_prints_its_token_and_stops_when_the_key_is_deleted(self):
        holder = self.cluster.spawn("lock", SAMPLES / "lock", "--steps=1000", **self.admin)
        wait_until("the lock", lambda: "working" in self.cluster.log("lock"))
        token = self.node.ok("GET", "/kv/samples%2Flock").headers["X-Quorate-Create-Revision"]
        self.assertIn(f"fencing token {token}\n", self.cluster.log("lock"))
        self.node.ok("DELETE", "/kv/samples%2Flock")
        self.assertEqual(holder.wait(TIMEOUT_SECONDS), 1)
        self.assertIn("lock lost: its key was deleted", self.cluster.log("lock"))

    def test_tail_prints_one_line_per_change(self):
        self.cluster.spawn("tail", SAMPLES / "tail", "tail/", **self.admin)
        wait_until("a change", lambda: self.node.ok("PUT", "/kv/tail%2Fa%0Ab", "é\x1b[2J\u009b".encode())
                   and "\n" in self.cluster.log("tail"))
        self.assertEqual(self.cluster.log("tail").splitlines()[0].partition(" ")[2],
                         r"tail/a\x0ab = é\x1b[2J\u009b")

    def test_stream_counts_the_partitions_of_a_keyspace(self):
        stream = SAMPLES / "stream/stream"
        options = ["--keyspace=events", "--late-ms=100000000"]
        missing = self.run_sample(stream, "produce", "anna", *options, **self.admin)
        self.assertIn(b'there is no keyspace "events"', missing.stderr)
        joined = self.cluster.join()
        settings = {"shards": 4, "replicas": 1, "machine": "append_log"}
        self.node.ok("PUT", "/keyspaces/events?timeout_ms=60000", settings)
        self.node.wait_until_stable("events", lambda shards: [joined.name] in [s["members"] for s in shards])
        options.append("--nodes=" + self.peer)  # the client has to find the non-voting node
        self.addCleanup(self.cluster.spawn("counter", stream, "consume", *options, **self.admin).kill)
        produced = self.run_sample(stream, "produce", "anna", "--count=40", *options, **self.admin)
        self.assertEqual(produced.returncode, 0, produced.stderr)
        expected = self.run_sample(stream, "alone", "anna", "--count=40").stdout
        wait_until("the counts", lambda: self.run_sample(stream, "result", **self.admin).stdout == expected)
        self.assertEqual(self.node.ok("GET", "/log").json()["entries"], [])

    def test_map_reduce_counts_more_words_than_fit_in_a_value(self):
        texts = {"book.txt": ordinary_text(100_000_000 if FULL_RUN else 300_000),
                 "hashes.txt": b"".join(b"%0128d\n" % n for n in range(300_000 if FULL_RUN else 14_000))}
        if FULL_RUN:
            self.assertGreaterEqual(len(texts["book.txt"]), 100_000_000)
        counts = collections.Counter()
        for name, text in texts.items():
            (self.cluster.path / name).write_bytes(b"\xef\xbb\xbf" + text)
            counts.update(text.split())
        worker = self.cluster.spawn("worker", MAP_REDUCE, "work", **self.admin)
        self.addCleanup(worker.kill)
        result = self.run_sample(MAP_REDUCE, "run", "words", "--parts=1", *texts, **self.admin)
        self.assertEqual(result.returncode, 0, result.stderr)
        expected = b"".join(b"%s\t%d\n" % pair for pair in sorted(counts.items()))
        self.assertTrue(result.stdout == expected, result.stdout[:200])
        self.assertEqual(self.node.ok("GET", "/kv?prefix=mr&keys_only=true").json()["entries"], [])
