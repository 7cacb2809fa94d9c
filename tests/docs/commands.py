# SPDX-License-Identifier: BSD-3-Clause
"""Runs a page's shell blocks in one shell, and checks their exit codes and output."""
import os
import re
import shlex
import signal
import subprocess
from contextlib import suppress
from pathlib import Path

from pages import Block
from sandbox import Sandbox

PAGE_TIMEOUT_S = 180
API_ERROR = '"status":"error"'

# Leaves what the README's first block leaves, without the failover demonstration.
START_CLUSTER = Block(0, "sh", """
build/release/runtime/quorate cert init demo n1 n2 n3
export PATH="$PWD/build/release/runtime:$PATH" QUORATE_CURL_CONF="$PWD/certs/curl.conf"
for name in n1 n2 n3; do
  node_runtime --config-file=samples/cluster.conf --node=$name --data-dir=build/$name &
done
for port in 8101 8102 8103; do
  until curl -fs -K certs/curl.conf https://127.0.0.1:$port/readyz; do sleep 0.2; done
done
quorate append greeting '"hello"'
""", {})


def with_cluster(blocks: list[Block]) -> list[Block]:
    if "samples/quickstart.sh --keep" in blocks[0].code:
        return blocks
    return [START_CLUSTER, *blocks]


def matches(expected: str, output: str) -> bool:
    """'...' matches anything. Line breaks are optional: quorate ends a value with one only on a terminal."""
    lines = [r"\s+".join(map(re.escape, line.split())) for line in expected.splitlines()]
    pattern = r"\s*".join(lines).replace(re.escape("..."), ".*")
    return re.fullmatch(pattern, output.strip(), re.DOTALL) is not None


def run_script(script: str, sandbox: Sandbox, timeout_s: float) -> str:
    """Returns how the shell ended, after stopping its background jobs."""
    with subprocess.Popen(["bash", "-euo", "pipefail", "-c", script], cwd=sandbox.path,
                          env=sandbox.environment(), stdin=subprocess.DEVNULL,
                          start_new_session=True) as shell:
        try:
            return f"exit code {shell.wait(timeout_s)}"
        except subprocess.TimeoutExpired:
            # The quick start needs time to stop its nodes, which are outside the process group.
            os.killpg(shell.pid, signal.SIGTERM)
            with suppress(subprocess.TimeoutExpired):
                shell.wait(10)
            return f"timed out after {timeout_s} s"
        finally:
            with suppress(ProcessLookupError):
                os.killpg(shell.pid, signal.SIGKILL)


def stop_quick_start(output: str) -> None:
    """Stops the nodes that quickstart.sh --keep left running, by the IDs that it printed."""
    for pids in re.findall(r"^ +kill ([\d ]+)$", output, re.MULTILINE):
        for pid in pids.split():
            with suppress(ProcessLookupError):
                os.kill(int(pid), signal.SIGKILL)


def check_commands(blocks: list[Block], build: Path, timeout_s: float = PAGE_TIMEOUT_S) -> list[str]:
    with Sandbox(build) as sandbox:
        # With a trap, the shell waits for its foreground command before it exits.
        script = "trap 'exit 143' TERM\n"
        for number, block in enumerate(blocks):
            stem = shlex.quote(str(sandbox.path / str(number)))
            script += f"exec >{stem}.out 2>{stem}.err\n{sandbox.map_ports(block.code)}"
            # set -e alone ignores a failure on the left of &&.
            script += f"(exit $?)\n: >{stem}.done\n"
        ending = run_script(script, sandbox, timeout_s)

        faults = []
        for number, block in enumerate(blocks):
            output = (sandbox.path / f"{number}.out").read_text(errors="replace")
            if "quickstart.sh" in block.code:
                stop_quick_start(output)
            where = f"line {block.line}" if block.line else "starting the cluster"
            if not (sandbox.path / f"{number}.done").exists():
                errors = (sandbox.path / f"{number}.err").read_text(errors="replace")
                faults.append(f"{where}: {ending}\n{block.code}{output}{errors}")
                break
            if block.expected is not None and not matches(sandbox.map_ports(block.expected), output):
                faults.append(f"{where}: expected\n{block.expected}but got\n{output}")
            elif output.count(API_ERROR) > (block.expected or "").count(API_ERROR):
                # curl exits with 0 after an HTTP error.
                faults.append(f"{where}: a request failed\n{output}")
        return faults
