# SPDX-License-Identifier: BSD-3-Clause
"""Shows that each check accepts a correct page and rejects one with a mistake. run.py runs these tests."""
import unittest
from pathlib import Path

import commands
import pages
import reference
import snippets


def shell(code: str, expected: str | None = None) -> str:
    return f"```sh\n{code}\n```\n" + ("" if expected is None else f"```text\n{expected}\n```\n")


def run(page: str, timeout_s: float = commands.PAGE_TIMEOUT_S) -> str:
    blocks = [block for block in pages.parse(page) if block.runnable]
    return "\n".join(commands.check_commands(blocks, Path("unused"), timeout_s))


class CommandTest(unittest.TestCase):
    def test_blocks_share_a_shell(self) -> None:
        self.assertEqual(run(shell("x=1") + shell("echo $x 2 3", "1 ... 3")), "")

    def test_a_failing_command_is_reported_at_its_block(self) -> None:
        for code in ("false\ntrue", "false | cat", "false && true", "echo $undefined", "exit 0"):
            with self.subTest(code):
                self.assertIn("line 4: exit code", run(shell("true") + shell(code)))

    def test_wrong_output_fails(self) -> None:
        for expected in ("1", "1 2", "1.", "...3", ""):
            with self.subTest(expected):
                self.assertIn("but got", run(shell("echo 12", expected)))

    def test_an_api_error_fails_unless_the_page_shows_it(self) -> None:
        code = f"echo '{commands.API_ERROR}'"
        self.assertIn("a request failed", run(shell(code)))
        self.assertIn("a request failed", run(shell(code, "...")))
        self.assertEqual(run(shell(code, commands.API_ERROR)), "")

    def test_a_hanging_block_fails(self) -> None:
        self.assertIn("timed out", run(shell("sleep 600"), timeout_s=2))

    def test_an_exemption_covers_one_block(self) -> None:
        self.assertIn("exit code 4", run("<!-- not run: slow -->\n" + shell("exit 3") + shell("exit 4")))

    def test_an_exemption_needs_a_reason(self) -> None:
        self.assertFalse(pages.check_markers(pages.parse("<!-- not run: slow -->\n" + shell("true"))))
        self.assertTrue(pages.check_markers(pages.parse("<!-- not run: -->\n" + shell("true"))))
        self.assertTrue(pages.check_markers(pages.parse("```bash\ntrue\n```\n")))


class SnippetTest(unittest.TestCase):
    def test_a_snippet_must_quote_its_source_in_order(self) -> None:
        page = "<!-- from: samples/compose.cpp -->\n```cpp\nint main() {\n// ...\ncluster.crash(1);\n```\n"
        self.assertEqual(snippets.check_snippet(pages.parse(page)[0]), [])
        mistakes = [("crash", "stop"), ("compose", "missing"), ("from:", ""),
                    ("cluster.crash(1);", "struct counter {")]
        for old, new in mistakes:
            with self.subTest(old):
                self.assertTrue(snippets.check_snippet(pages.parse(page.replace(old, new))[0]))


class ReferenceTest(unittest.TestCase):
    def test_cli_differences_are_found_in_both_directions(self) -> None:
        page = "| `--json` | `QUORATE_JSON` |\n| `quorate lease grant [--ttl MS]` | |\n"
        interface = {"quorate", "quorate --json", "QUORATE_JSON", "quorate lease", "quorate lease grant",
                     "quorate lease grant --ttl"}
        self.assertEqual(reference.check_cli(page, interface), [])
        for name in ("--json", "QUORATE_JSON", "grant", "--ttl"):
            self.assert_renamed(name, reference.check_cli(page.replace(name, name + "x"), interface))

    def test_configuration_differences_are_found_in_both_directions(self) -> None:
        page = "| `--node=NAME` | |\n| `cluster.tls.ca`, `cluster.tls.key` | |\n"
        text = "  --node=NAME  the node\n  cluster.tls.ca, .key  files\n"
        self.assertEqual(reference.check_configuration(page, text), [])
        for name in ("--node", "tls.ca", "tls.key"):
            self.assert_renamed(name, reference.check_configuration(page.replace(name, name + "x"), text))

    def assert_renamed(self, name: str, faults: list[str]) -> None:
        self.assertIn(f"{name} is not documented", "\n".join(faults))
        self.assertIn(f"{name}x is not in --help", "\n".join(faults))
