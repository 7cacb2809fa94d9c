# SPDX-License-Identifier: BSD-3-Clause
"""The help and the shell completion of `quorate`, and `quorate dev`."""
import json
import os
import re
import shutil
import signal
import subprocess
import tempfile
import unittest
from contextlib import closing
from http.client import HTTPConnection
from pathlib import Path

from cli_support import QUORATE, Terminal, environment, is_running, quorate
from cluster import wait_until


def subcommands(*words):
    """Yields each command below `words` with its help text."""
    text = quorate(*words, "--help").stdout.decode()
    yield words, text
    listing = "".join(re.findall(r"commands:\n((?:.+\n)+)", text))
    for name in re.findall(r"^  ([a-z][\w-]*)", listing, re.M):
        yield from subcommands(*words, name)


class Offline(unittest.TestCase):
    def test_every_subcommand_has_an_example_and_a_test(self):
        source = "".join(path.read_text() for path in Path(__file__).parent.glob("*_test.py"))
        source = source.replace('cert("', '"cert", "').replace('backup("', '"backup", "')
        source = source.replace('actor_cli("', '"actor", "')
        for words, text in subcommands():
            self.assertRegex(text, r"Example:\n  .*quorate " + " ".join(words))
            self.assertTrue(", ".join(f'"{word}"' for word in words) in source, words)

    def test_help_lists_the_subcommands_in_groups(self):
        groups = dict(re.findall(r"(.*)commands:\n((?:.+\n)+)", quorate("--help").stdout.decode()))
        self.assertNotIn("Sub", groups)
        self.assertIn("  put ", groups["Key-value "])
        self.assertIn("  doctor ", groups["Cluster "])

    def test_help_is_also_a_subcommand(self):
        for words in (), ("put",), ("lock",), ("lease", "grant"), ("feature-level",), ("help",):
            result = quorate("--timeout=1s", "help", *words)
            self.assertEqual((result.returncode, result.stdout), (0, quorate(*words, "--help").stdout))
        result = quorate("help", "lease", "grnat")
        self.assertEqual((result.returncode, result.stdout), (2, b""))
        self.assertIn(b"did you mean grant?", result.stderr)

    def test_the_help_of_snapshots_says_how_to_restore(self):
        self.assertIn(b"--restore-if-empty=", quorate("snapshot", "--help").stdout)

    def test_the_manual_page_has_every_subcommand_and_option(self):
        page = quorate("help", "--man").stdout.decode().replace("\\-", "-")
        for words, text in subcommands():
            start = f"\n.TP\n\\fB{' '.join(words)}\\fR" if words else "\n.SH OPTIONS\n"
            self.assertIn(start, page)
            entry = page.partition(start)[2].partition("\n.RE\n" if words else "\n.SH ")[0]
            for option in set(re.findall(r"^ +(?:-\w, *)?(--[\w-]+)", text, re.M)) - {"--help"}:
                self.assertIn(f"\\fB{option}\\fR", entry, words)
        self.assertEqual(quorate("help", "--man", "put").returncode, 2)

    @unittest.skipUnless(shutil.which("groff"), "groff is not installed")
    def test_the_manual_page_is_formatted_without_warnings(self):
        result = subprocess.run(["groff", "-man", "-ww", "-Tascii", "-P-cbou"], capture_output=True,
                                input=quorate("help", "--man").stdout, check=True)
        self.assertEqual(result.stderr, b"")
        self.assertIn(b"put [OPTION...] KEY VALUE", result.stdout)

    def check_completion(self, complete):
        self.assertEqual(complete("--timeout", "5", "member", ""),
                         ["list", "latency", "add", "remove", "trim", "cancel-removal", "replace", "set"])
        self.assertEqual(complete("dev", "--protocol", ""), ["mencius", "paxos", "raft"])
        self.assertIn("snapshot", complete("--json", ""))
        self.assertLessEqual({"--forget-old", "--dir", "--json"}, set(complete("cert", "authority", "--")))
        self.assertIn("grant", complete("help", "lease", ""))
        self.assertEqual(complete("-K", ""), [])

    def test_bash_completion(self):
        script = quorate("completion").stdout.decode()
        self.assertEqual(json.loads(quorate("--json", "completion", "bash").stdout)["script"], script)
        call = 'COMP_WORDS=(quorate "$@"); COMP_CWORD=$#; _quorate; echo "${COMPREPLY[@]}"'
        self.check_completion(lambda *words: subprocess.check_output(
            ["bash", "-c", script + call, "bash", *words], text=True).split())

    @unittest.skipUnless(shutil.which("zsh"), "zsh is not installed")
    def test_zsh_completion(self):
        # The builtins of the completion system work only inside a line editor.
        stubs = 'compdef() { :; }; compset() { :; }; _files() { :; }\n'
        stubs += 'compadd() { shift; print -r -- "$@"; }\n'
        script = stubs + quorate("completion", "zsh").stdout.decode()
        call = 'words=(quorate "$@"); CURRENT=$#words; _quorate'
        self.check_completion(lambda *words: subprocess.check_output(
            ["zsh", "-fc", script + call, "zsh", *words], text=True).split())


class Dev(unittest.TestCase):
    def start(self, *options):
        process = subprocess.Popen([QUORATE, "--json", "dev", *options], stdout=subprocess.PIPE,
                                   stderr=subprocess.DEVNULL, env=environment())
        self.enterContext(process)
        self.addCleanup(process.kill)
        return process, json.loads(process.stdout.readline())

    def test_three_nodes_run_until_ctrl_c(self):
        with Terminal("dev") as terminal:
            terminal.type_after(b"Ctrl-C", b"")
            screen = terminal.screen.decode()
            nodes = [int(pid) for pid in re.findall(r"pid (\d+)", screen)]
            self.assertEqual(len(nodes), 3)
            etcd_url = re.search(r"etcd API: (\S+)", screen)[1].split(",")[2]
            with closing(HTTPConnection(etcd_url.removeprefix("http://"))) as connection:
                connection.request("GET", "/version")
                self.assertIn(b"etcdserver", connection.getresponse().read())
            os.kill(nodes[0], signal.SIGKILL)
            terminal.type_after(b"n1 has exited", b"")
            # The quick start exports credentials for its own cluster, which this one would not accept.
            self.assertRegex(screen, r"export QUORATE_ENDPOINTS=\S+\s+unset QUORATE_CURL_CONF\s")
            endpoints = re.search(r"export QUORATE_ENDPOINTS=(\S+)", screen)[1]
            self.assertEqual(quorate("put", "k", "v", "--timeout=60s", QUORATE_ENDPOINTS=endpoints).stdout,
                             b"2\n")
            terminal.type_after(b"", b"\x03")
            self.assertEqual(terminal.finish(), 0)
        self.assertFalse(any(map(is_running, nodes)))
        self.assertFalse(Path(re.search(r"Data and logs: (\S+)", screen)[1]).exists())

    def test_pages_of_the_allowed_origins_may_call_the_api(self):
        kept = f"--dir={self.enterContext(tempfile.TemporaryDirectory())}"
        first, second = "http://localhost:5173", "https://app.example.com"
        for options, allowed in ((["--nodes=1", f"--allow-origin={first}"], [first]),
                                 ([f"--allow-origin={first}/", "--allow-origin", second], [first, second]),
                                 ([], [])):
            process, cluster = self.start(kept, *options)
            for origin in first, second:
                with closing(HTTPConnection(cluster["endpoints"].removeprefix("http://"))) as connection:
                    connection.request("GET", "/livez", headers={"Origin": origin})
                    self.assertEqual(connection.getresponse().getheader("Access-Control-Allow-Origin"),
                                     origin if origin in allowed else None)
            process.terminate()
            process.wait()
        refused = quorate("dev", kept, "--reset", "--allow-origin=localhost:5173")
        self.assertIn(b'--allow-origin: "localhost:5173" must begin with https:// or http://', refused.stderr)
        self.assertTrue(Path(kept.removeprefix("--dir="), "n1").exists())

    def test_data_can_be_kept_and_no_node_survives_a_kill(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        kept = f"--dir={folder}/kept"
        for options, expected in ((["--nodes=1", "--tls"], b"1\n"), ([], b"2\n")):
            process, cluster = self.start(kept, *options)
            self.assertEqual(quorate("incr", "n", "--timeout=60s", QUORATE_ENDPOINTS=cluster["endpoints"],
                                     QUORATE_CURL_CONF=cluster["curl_config"]).stdout, expected)
            self.assertIn(b"in use", quorate("dev", kept).stderr)
            self.assertIn(b"not available",
                          quorate("dev", "--port", cluster["endpoints"].split(":")[2]).stderr)
            process.kill()
            process.wait()
            wait_until("the node to end", lambda: not is_running(cluster["nodes"][0]["pid"]))
        self.assertIn(b"not empty", quorate("dev", f"--dir={folder}").stderr)
