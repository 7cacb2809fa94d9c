# SPDX-License-Identifier: BSD-3-Clause
"""What the tests of the `quorate` command share: terminals, scripted servers and process states."""
import contextlib
import http.server
import json
import os
import pty
import select
import subprocess
import threading
from pathlib import Path

from cluster import BUILD, TIMEOUT_SECONDS, wait_until

QUORATE = str(BUILD / "runtime/quorate")


def environment(**settings):
    inherited = {name: value for name, value in os.environ.items() if not name.startswith("QUORATE_")}
    return inherited | settings


def quorate(*arguments, cwd=None, stdin=b"", **settings):
    """Runs the command without any inherited connection settings."""
    return subprocess.run([QUORATE, *arguments], cwd=cwd, input=stdin, capture_output=True,
                          timeout=TIMEOUT_SECONDS, env=environment(**settings))


def rows(output):
    return [line.split("\t") for line in output.decode().splitlines()]


class CommandLine:
    """Runs the command against `self.cluster` in a TestCase, and checks the form of its output."""

    def run_cli(self, *arguments, code=0, **options):
        result = self.cluster.cli("--timeout=60s", *arguments, **options)
        self.assertEqual(result.returncode, code, (arguments, result.stdout, result.stderr))
        return result

    def plain(self, *arguments, **options):
        output = self.run_cli(*arguments, **options).stdout
        self.assertTrue(output == b"" or output.endswith(b"\n"), output)
        return rows(output)

    def number(self, *arguments, **options):
        [[value]] = self.plain(*arguments, **options)
        return int(value)

    def json(self, *arguments, **options):
        output = self.run_cli("--json", *arguments, **options).stdout
        self.assertEqual(output.count(b"\n"), 1, output)
        return json.loads(output)

    def fails(self, code, message, *arguments, **options):
        result = self.run_cli(*arguments, code=code, **options)
        self.assertIn(message, result.stderr.decode())
        self.assertEqual(result.stderr.count(b"\n"), 1, result.stderr)

    def stream(self, name, *arguments):
        process = self.cluster.spawn(name, QUORATE, "--timeout=60s", *arguments,
                                     **self.cluster.client_environment())
        self.addCleanup(process.kill)
        return process

    def lines(self, name, count):
        wait_until(f"{count} lines of {name}", lambda: self.cluster.log(name).count("\n") >= count)
        return self.cluster.log(name).splitlines()


def is_running(pid):
    """False once all threads have ended, even if the process has not been reaped."""
    try:
        status = Path(f"/proc/{pid}/status").read_text()
        return "State:\tZ" not in status or "Threads:\t1\n" not in status
    except OSError:
        return False


def sign_again(certs, name, days):
    """Gives a certificate another lifetime. With `days` = -1 it has expired."""
    def x509(*options, stdin=None):
        return subprocess.run(["openssl", "x509", "-copy_extensions", "copy", *options], input=stdin,
                              cwd=certs, check=True, capture_output=True).stdout

    request = x509("-x509toreq", "-in", f"{name}.pem", "-key", f"{name}.key")
    signed = x509("-req", "-days", str(days), "-CA", "ca.pem", "-CAkey", "ca.key", stdin=request)
    (certs / f"{name}.pem").write_bytes(signed)


class Terminal(contextlib.ExitStack):
    """Runs the command in the foreground of a new terminal."""

    def __init__(self, *arguments, **settings):
        super().__init__()
        self.screen = b""
        self.keyboard, device = pty.openpty()
        self.callback(os.close, self.keyboard)
        # A test run that was started in the background inherits an ignored SIGINT.
        command = ["env", "--default-signal=INT,QUIT", "setsid", "--ctty", QUORATE, *arguments]
        self.process = subprocess.Popen(command, stdin=device, stdout=device, stderr=device,
                                        env=environment(**settings))
        os.close(device)
        self.callback(self.process.wait)
        self.callback(self.process.kill)

    def read(self):
        assert select.select([self.keyboard], [], [], TIMEOUT_SECONDS)[0], self.screen
        try:
            part = os.read(self.keyboard, 65536)
        except OSError:
            part = b""
        self.screen += part
        return part

    def type_after(self, prompt, keys):
        while prompt not in self.screen:
            assert self.read(), self.screen
        os.write(self.keyboard, keys)

    def finish(self):
        while self.read():
            pass
        return self.process.wait(TIMEOUT_SECONDS)


def response(status, body):
    content = body if isinstance(body, bytes) else json.dumps(body, separators=(",", ":")).encode()
    return b"HTTP/1.1 %d X\r\nConnection: close\r\nContent-Length: %d\r\n\r\n" % (status,
                                                                                  len(content)) + content


def error(status, code):
    return response(status, {"status": "error", "error": code, "message": f"because of {code}"})


@contextlib.contextmanager
def scripted_server(*replies, tls=None):
    """Answers each request with the next raw reply, or lets a function write it, and repeats the last one.
    Yields the address and the list of requests."""
    requests = []

    class Handler(http.server.BaseHTTPRequestHandler):
        def answer(self):
            self.rfile.read(int(self.headers.get("Content-Length", 0)))
            reply = replies[min(len(requests), len(replies) - 1)]
            requests.append(self)
            with contextlib.suppress(OSError):
                reply(self.wfile) if callable(reply) else self.wfile.write(reply)

        do_GET = do_PUT = do_POST = do_DELETE = answer

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        if tls:
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        try:
            yield f"127.0.0.1:{server.server_port}", requests
        finally:
            server.shutdown()
