# SPDX-License-Identifier: BSD-3-Clause
"""How `quorate` connects, and what it reports when a server or a transfer fails."""
import json
import os
import socket
import ssl
import subprocess
import threading
import time
import unittest

from cli_support import QUORATE, Terminal, environment, error, quorate, response, scripted_server, sign_again
from cluster import TIMEOUT_SECONDS, Cluster, full_run_only, timed, wait_until

WRITTEN = response(200, {"revision": 7})
STREAM = b"HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\n\r\n"


def at(address, *arguments, **options):
    return quorate(f"--endpoints={address}", "--timeout=60s", *arguments, **options)


class Case(unittest.TestCase):
    def assert_ends(self, result, code, message=""):
        self.assertEqual(result.returncode, code, result.stderr)
        self.assertIn(message, result.stderr.decode())


class WithNode(Case):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(size=1))
        [cls.node] = cls.cluster.start()
        cls.certs = cls.cluster.path / "certs"
        cls.config = f"--config={cls.certs}/curl.conf"
        cls.node.ok("PUT", "/kv/large", os.urandom(600_000))
        cls.snapshot = cls.node.ok("GET", "/snapshot").body

    def server_context(self, name="n1"):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.certs / f"{name}.pem", self.certs / f"{name}.key")
        return context

    def test_endpoints_are_urls_or_addresses(self):
        port = self.node.http_port
        dead = f"127.0.0.1:{self.cluster.reserve_port()}"
        for endpoints in (f"https://127.0.0.1:{port}/", f"HTTPS://LocalHost:{port}",
                          f" {dead}, localhost:{port},"):
            self.assert_ends(at(endpoints, self.config, "whoami"), 0)
        for endpoints, cause in (("ftp://a:1", "https://"), ("a:99999", "port"),
                                 ("::1:8101", "[IPv6 address]:port"),
                                 ("https://a/kv", "remove /kv"),
                                 ("127.0.0.256:1", "neither"), ("https://ann:secret@a", "credentials")):
            result = at(endpoints, "whoami")
            self.assert_ends(result, 2, cause)
            self.assertNotIn(b"secret", result.stderr)

    def test_credential_files_as_editors_save_them(self):
        forms = [b'\xef\xbb\xbfcacert = "ca.pem"\r\ncert="admin.pem" # mine\r\n# key = x\r\nkey: admin.key',
                 b"--cacert=ca.pem\n  --cert 'admin.pem'\n--key\tadmin.key # mine\nsilent",
                 b"cacert ca.pem\r\n-E admin.pem\r\nkey admin.key\r\n"]
        for form in forms:
            (self.certs / "saved.conf").write_bytes(form)
            result = at(self.node.address, "whoami", QUORATE_CURL_CONF=str(self.certs / "saved.conf"))
            self.assertEqual(result.stdout, b"user/admin\tadmin\n", (form, result.stderr))
        self.assert_ends(at(self.node.address, "whoami", QUORATE_IDENTITY=f"{self.certs}/admin"), 0)
        self.assert_ends(at(self.node.address, f"--identity={self.certs}/admin.pem", "whoami",
                            QUORATE_CURL_CONF="missing"), 0)
        for form, cause in ((b"cacert = moved.pem", "line 1: moved.pem"), (b'\ncacert = "ca.pem', "line 2"),
                            ("cacert = ca.pem".encode("utf-16"), "saved.conf is not UTF-8"),
                            ("cacert = ca.pem".encode("utf-16-le"), "saved.conf is not UTF-8"),
                            (b"cacert = admin.key", "no CA certificate"),
                            (b"cert = admin.pem\nkey = n1.key", "does not belong")):
            (self.certs / "saved.conf").write_bytes(form)
            self.assert_ends(at(self.node.address, "-K", self.certs / "saved.conf", "whoami"), 2, cause)
        for form in (b"qt_abc", b'\xef\xbb\xbf\r\n# CI\r\n "qt_abc" \r\n', b"Bearer qt_abc\r\n"):
            (self.certs / "token").write_bytes(form)
            with scripted_server(WRITTEN) as (address, requests):
                self.assert_ends(at(address, "put", "k", "v", QUORATE_TOKEN_FILE=str(self.certs / "token")),
                                 0)
            self.assertEqual(requests[0].headers["Authorization"], "Bearer qt_abc")

    def test_a_tls_failure_names_its_cause_and_is_no_unknown_outcome(self):
        put = ("put", "k", "v")
        self.cluster.run_cert("user", "demo", "old")
        sign_again(self.certs, "old", -1)
        self.assert_ends(at(self.node.address, f"--identity={self.certs}/old", *put), 1,
                         "old.pem has expired")
        self.assert_ends(at(self.node.address, *put), 1, "HTTPS only")
        self.assert_ends(at(f"https://{self.node.address}", *put), 1, "unknown CA")
        self.cluster.run_cert("--dir=other", "init", "demo", "n1")
        (self.cluster.path / "other/ca.pem").write_bytes((self.certs / "ca.pem").read_bytes())
        self.assert_ends(at(self.node.address, f"--identity={self.cluster.path}/other/admin", *put), 1,
                         "admin.pem is signed by an unknown CA")
        self.cluster.run_cert("node", "demo", "stale")
        sign_again(self.certs, "stale", -1)
        with scripted_server(WRITTEN, tls=self.server_context("stale")) as (address, _):
            self.assert_ends(at(address, self.config, *put), 1, "server's certificate or its CA has expired")
        subprocess.run(["openssl", "req", "-x509", "-key", "n1.key", "-subj", "/CN=elsewhere", "-out",
                        "far.pem",
                        "-CA", "ca.pem", "-CAkey", "ca.key"], cwd=self.certs, check=True, capture_output=True)
        os.link(self.certs / "n1.key", self.certs / "far.key")
        with scripted_server(WRITTEN, tls=self.server_context("far")) as (address, _):
            self.assert_ends(at(address, self.config, *put), 1, "not valid for 127.0.0.1")
        strict = self.server_context()
        strict.verify_mode = ssl.CERT_REQUIRED
        (self.certs / "ca.conf").write_text("cacert = ca.pem")
        with scripted_server(WRITTEN, tls=strict) as (address, _):
            self.assert_ends(at(address, "-K", self.certs / "ca.conf", *put), 1, "certificate is required")

    def test_a_plain_node_is_named_and_tolerates_the_identity_of_cpp_clients(self):
        with Cluster(size=1, tls=False) as cluster:
            [node] = cluster.start()
            self.assert_ends(at(node.address, self.config, "put", "k", "v"), 1, "speaks plain HTTP")
            self.assert_ends(at(f"http://{node.address}", self.config, "status"), 0)
            self.assert_ends(at(node.address, "status", QUORATE_IDENTITY=f"{self.certs}/admin"), 0)

    def test_the_server_name_is_sent(self):
        names = []
        context = self.server_context()
        context.sni_callback = lambda _socket, name, _context: names.append(name)
        with scripted_server(WRITTEN, tls=context) as (address, _):
            for host in ("localhost", "127.0.0.1"):
                self.assert_ends(at(address.replace("127.0.0.1", host), self.config, "put", "k", "v"), 0)
        self.assertEqual(names, ["localhost", None])

    def test_a_failed_backup_leaves_the_previous_file(self):
        folder = self.cluster.path / "backups"
        folder.mkdir()
        (folder / "b").write_bytes(b"previous")
        whole = response(200, self.snapshot)
        flipped = whole[:-1000] + bytes([whole[-1000] ^ 1]) + whole[-999:]
        for reply, cause in ((whole[:-5000], "broke off"), (flipped, "checksum"),
                             (error(403, "forbidden"), "forbidden"),
                             (response(200, self.snapshot[:-8]), "truncated"),
                             (response(200, b"<html>"), "not a valid")):
            with scripted_server(reply) as (address, _):
                self.assert_ends(at(address, "snapshot", "save", folder / "b"), 1, cause)
        release = threading.Event()
        self.addCleanup(release.set)
        with scripted_server(lambda out: (out.write(whole[:-5000]), release.wait())) as (address, requests):
            with Terminal(f"--endpoints={address}", "--timeout=60s", "snapshot", "save",
                          folder / "b") as terminal:
                terminal.type_after(b" received", b"\x03")
                self.assertEqual(terminal.finish(), 1)
            self.assert_ends(at(address, "--timeout=200", "snapshot", "save", folder / "b"), 1, "timeout")
        self.assertEqual([(path.name, path.read_bytes()) for path in folder.iterdir()], [("b", b"previous")])

        (folder / "link").symlink_to("b")
        with scripted_server(whole[:-5000], whole) as (address, _):
            self.assert_ends(at(address, "snapshot", "save", folder / "link"), 0)
        self.assertEqual((folder / "b").read_bytes(), self.snapshot)

    @full_run_only
    @timed
    def test_a_backup_may_take_longer_than_the_timeout(self):
        whole = response(200, self.snapshot)

        def trickle(out):
            for start in range(0, len(whole), len(whole) // 24):
                out.write(whole[start:start + len(whole) // 24])
                time.sleep(0.1)

        with scripted_server(trickle) as (address, _):
            self.assertEqual(at(address, "--timeout=2s", "snapshot", "save", "-").stdout, self.snapshot)


class WithScriptedServer(Case):
    def test_a_write_is_repeated_with_one_idempotency_key(self):
        with scripted_server(b"", error(504, "unknown_outcome"), error(429, "overloaded"),
                             WRITTEN) as (address, seen):
            self.assertEqual(at(address, "put", "k", "v").stdout, b"7\n")
        self.assertEqual(len({request.headers["Idempotency-Key"] for request in seen}), 1)

    def test_ipv6_and_chunked_responses(self):
        try:
            listener = self.enterContext(socket.create_server(("::1", 0), family=socket.AF_INET6))
        except OSError:
            self.skipTest("there is no IPv6 loopback")
        listener.settimeout(TIMEOUT_SECONDS)
        host = f"[::1]:{listener.getsockname()[1]}"
        with subprocess.Popen([QUORATE, f"--endpoints=http://{host}", "--timeout=60s", "get", "k"],
                              stdout=subprocess.PIPE, env=environment()) as client:
            with listener.accept()[0] as connection:
                self.assertIn(f"Host: {host}\r\n".encode(), connection.recv(4096))
                connection.sendall(b"HTTP/1.1 103 Early Hints\r\n\r\nHTTP/1.1 200 OK\r\n"
                                   b"Transfer-Encoding: chunked\r\n\r\n1\r\na\r\n2\r\nbc\r\n0\r\n\r\n")
                self.assertEqual(client.stdout.read(), b"abc")

    def test_an_unknown_outcome_is_never_reported_as_a_rejection(self):
        for *replies, code in ((error(500, "internal"), 4), (error(507, "disk_full"), 1),
                               (b"", error(507, "disk_full"), 4), (b"", error(412, "precondition_failed"), 1),
                               (error(504, "unknown_outcome"), error(403, "forbidden"), 4),
                               (response(503, b"<html>"), error(401, "unauthenticated"), 4),
                               (b"SSH-2.0\r\n\r\n", 4)):
            with scripted_server(*replies) as (address, _):
                self.assert_ends(at(address, "put", "k", "v"), code)
        with scripted_server(response(200, {}), b"") as (address, requests):
            self.assert_ends(at(address, "token", "create", "ann"), 4, "may have been executed")
        self.assertEqual([request.command for request in requests], ["GET", "POST"])
        with socket.socket() as closed:
            closed.bind(("127.0.0.1", 0))
            address = f"127.0.0.1:{closed.getsockname()[1]}"
            self.assert_ends(at(address, "--timeout=200", "put", "k", "v"), 1, "refused")
            self.assert_ends(at(address, "--timeout=200", "lock", "k", "--", "true"), 1, "not acquired")

    @timed
    def test_an_unknown_outcome_omits_a_later_attempt_s_promise(self):
        message = 'keyspace "a" has no majority; the request was not and will not be executed (wait)\x1b'
        refusal = response(503, {"status": "error", "error": "no_quorum", "message": message})
        with scripted_server(b"", refusal) as (address, _):
            self.assert_ends(at(address, "--timeout=2s", "put", "k", "v"), 4,
                             'keyspace "a" has no majority (wait)\\x1b; the request may have been executed')

    def test_a_watch_resumes_without_a_gap_or_a_repetition(self):
        def event(revision, keys, **more):
            data = {"revision": revision, "events": [{"type": "delete", "key": key} for key in keys], **more}
            return (b"" if more else b"id: %d\n" % revision) + b"data: " + json.dumps(data).encode() + b"\n\n"

        def ending(code):
            return b'event: error\ndata: {"error":"%s","message":"because of %s"}\n\n' % (code, code)

        replies = (STREAM + event(5, "ab", more=True) + ending(b"no_quorum"), error(503, "moved"),
                   STREAM + event(5, "abc", more=True) + event(5, "d") + event(6, "e")[:-1],
                   STREAM + event(6, "e").replace(b"\n", b"\r\n") + ending(b"compacted"))
        with scripted_server(*replies) as (address, requests):
            result = at(address, "watch")
        self.assert_ends(result, 1, "compacted")
        self.assertEqual(result.stdout.decode().split()[1::2], list("abcde"))
        self.assertEqual([request.headers["Last-Event-ID"] for request in requests], [None, "4", "4", "5"])

    def test_an_accepted_change_is_followed_to_its_end(self):
        accepted = response(202, {"status": "accepted", "state": "catching_up", "change": "17"})
        running = response(200, {"status": "running", "state": "asking"})
        with scripted_server(accepted, running,
                             response(200, {"status": "failed", "message": "no way"})) as (address, seen):
            self.assert_ends(at(address, "member", "add", "n4"), 1, "no way")
        self.assertEqual(seen[1].path, "/cluster/changes/17")
        view = response(200, {"epoch": 3, "protocol": "raft", "members": [{"name": "n4"}]})
        with scripted_server(accepted, response(200, {"status": "success"}), view) as (address, _):
            self.assertEqual(at(address, "member", "add", "n4").stdout, b"3\traft\tn4\n")
        with scripted_server(accepted, response(200, {"status": "success"}), view) as (address, _):
            self.assertEqual(
                at(address, "--json", "member", "add", "n4").stdout,
                b'{"status":"success","state":"closed","epoch":3,"protocol":"raft","members":["n4"]}\n')
        with scripted_server(response(202, {"state": "sealed"}), response(200, {})) as (address, seen):
            with Terminal(f"--endpoints={address}", "--timeout=60s", "protocol", "raft") as terminal:
                self.assertEqual(terminal.finish(), 0)
        self.assertIn(b"sealed", terminal.screen)
        self.assertEqual([request.command for request in seen], ["PUT", "PUT"])
        with scripted_server(accepted) as (address, _):
            self.assert_ends(at(address, "protocol", "raft", "--wait=0"), 4, "continues (catching up)")


class WithCluster(Case):
    @full_run_only
    def test_a_watch_fails_over_from_a_killed_node(self):
        with Cluster(tls=False) as cluster:
            first, second, third = cluster.start()
            second.ok("PUT", "/kv/k?wait=true", "before")
            # The third node refuses connections at first, so the watcher is at the first one.
            third.stop()
            command = [QUORATE, "watch", "--from=1", f"--endpoints={first.address},{third.address}"]
            watcher = cluster.enter_context(
                subprocess.Popen([*command, "--timeout=60s"], stdout=subprocess.PIPE, env=environment()))
            cluster.callback(watcher.kill)
            self.assertEqual(watcher.stdout.readline(), b"put\tk\tbefore\n")
            first.kill()
            third.start().wait_until_ready()
            wait_until("a write", lambda: cluster.cli("put", "k", "after").returncode == 0)
            self.assertEqual(watcher.stdout.readline(), b"put\tk\tafter\n")
