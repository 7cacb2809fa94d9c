# SPDX-License-Identifier: BSD-3-Clause
"""A temporary copy of the reader's working directory, with the manual's ports mapped to free ones."""
import os
import re
import shutil
import socket
import tempfile
from contextlib import ExitStack
from pathlib import Path

from pages import ROOT

# Examples use 6x0y for the etcd API, 7x0y for peers, 8x0y for HTTP and 9091 for Prometheus.
PORT = re.compile(r"\b(?:[678][1-9]0[1-9]|9091)\b")

# tests/observe/run.sh unpacks Prometheus here if it is not installed.
PROMETHEUS = os.environ.get("QUORATE_PROMETHEUS") or str(ROOT / "build/prometheus/usr/bin")
SEARCH_PATH = os.pathsep.join([*os.get_exec_path(), PROMETHEUS])


class Sandbox(ExitStack):
    def __init__(self, build: Path) -> None:
        super().__init__()
        self.path = Path(self.enter_context(tempfile.TemporaryDirectory(prefix="quorate-docs-")))
        self._ports: dict[str, str] = {}
        shutil.copytree(ROOT / "samples", self.path / "samples")
        for file in (self.path / "samples").rglob("*"):
            if file.suffix in (".conf", ".yml"):
                file.write_text(self.map_ports(file.read_text()))
        (self.path / "build").mkdir()
        (self.path / "build/release").symlink_to(build)

    def map_ports(self, text: str) -> str:
        return PORT.sub(lambda match: self._free_port(match[0]), text)

    def _free_port(self, documented: str) -> str:
        if documented not in self._ports:
            # A bound socket keeps the kernel from assigning the port to another test.
            # SO_REUSEADDR still lets the node listen on it.
            reservation = self.enter_context(socket.socket())
            reservation.bind(("127.0.0.1", 0))
            reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            self._ports[documented] = str(reservation.getsockname()[1])
        return self._ports[documented]

    def environment(self) -> dict[str, str]:
        inherited = {
            name: value for name, value in os.environ.items()
            if not name.startswith("QUORATE_") and not name.lower().endswith("_proxy")
        }
        return inherited | {
            "PATH": SEARCH_PATH,
            "HOME": str(self.path),
            "QUORATE_ENDPOINTS": self.map_ports("127.0.0.1:8101"),
            "QUORATE_NODE_RUNTIME": str(self.path / "build/release/runtime/node_runtime"),
        }
