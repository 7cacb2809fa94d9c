# SPDX-License-Identifier: BSD-3-Clause
"""Compares the reference tables with the programs' --help, in both directions."""
import re
import subprocess
from pathlib import Path

OPTION = re.compile(r"(?<![\w-])--?[a-zA-Z][\w-]*")


def help_text(program: Path, *words: str) -> str:
    return subprocess.check_output([str(program), *words, "--help"], text=True, timeout=60)


def help_options(text: str) -> set[str]:
    return set(OPTION.findall(" ".join(re.findall(r"^  (-\S+)", text, re.MULTILINE))))


def table_terms(page: str) -> list[str]:
    """Returns the code spans in the first column of the page's tables."""
    cells = re.findall(r"^\|([^|]*)\|", page, re.MULTILINE)
    return re.findall(r"`([^`]+)`", " ".join(cells))


def differences(documented: set[str], actual: set[str]) -> list[str]:
    missing = [f"{name} is not documented" for name in sorted(actual - documented)]
    return missing + [f"{name} is not in --help" for name in sorted(documented - actual)]


def cli_interface(program: Path, *words: str) -> set[str]:
    """Returns entries such as 'quorate put' and 'quorate put --ttl', for all subcommands."""
    text = help_text(program, *words)
    command = " ".join(["quorate", *words])
    options = help_options(text) - ({"-h", "--help"} if words else set())
    entries = {command} | {f"{command} {option}" for option in options}
    entries.update(re.findall(r"Env:(\w+)", text))
    subcommands = "".join(re.findall(r"commands:\n((?:.+\n)+)", text))
    for name in re.findall(r"^  ([a-z][\w-]*)", subcommands, re.MULTILINE):
        entries |= cli_interface(program, *words, name)
    return entries


def check_cli(page: str, interface: set[str]) -> list[str]:
    documented = set(re.findall(r"\| `(QUORATE_\w+)` \|", page))
    # A row such as `NAME = [--a] [--b]` defines the options that [NAME] stands for in others.
    for name, options in re.findall(r"^\| `([A-Z]+) = ([^`]+)`", page, re.MULTILINE):
        page = page.replace(f"`{name} = {options}`", "").replace(f"[{name}]", options)
    for term in table_terms(page):
        match = re.match(r"quorate( [a-z][\w-]*)*", term)
        command = match[0] if match else "quorate"
        words = command.split()
        documented.update(" ".join(words[:count + 1]) for count in range(len(words)))
        documented.update(f"{command} {option}" for option in OPTION.findall(term))
    return differences(documented, interface)


def help_keys(text: str) -> set[str]:
    """Returns the configuration keys, expanding lists such as 'cluster.tls.ca, .key'."""
    keys = set()
    for key, siblings in re.findall(r"^  (cluster(?:\.[\w-]+)+)((?:, \.[\w-]+)*)", text, re.MULTILINE):
        keys.add(key)
        keys.update(section(key) + sibling for sibling in siblings.split(", ")[1:])
    return keys


def section(key: str) -> str:
    return key.rpartition(".")[0]


def check_configuration(page: str, text: str) -> list[str]:
    """Ignores the sections of protocols, policies and strategies, which --help does not list."""
    keys = help_keys(text)
    sections = {"cluster"} | {section(key) for key in keys}
    terms = table_terms(page)
    documented = {term for term in terms if section(term) in sections}
    documented.update(OPTION.findall(" ".join(terms)))
    return differences(documented, keys | help_options(text))
