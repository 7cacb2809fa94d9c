# SPDX-License-Identifier: BSD-3-Clause
"""The cluster that a third-party client runs against: Quorate, or etcd with `run.py --reference`."""
import os
from pathlib import Path

from cluster import wait_until
from etcd_rig import ETCD, QUORATE, Rig

REFERENCE = "QUORATE_REFERENCE" in os.environ


def fetched(name):
    """The directory that fetch.sh has printed for `name`."""
    return Path(os.environ["QUORATE_FETCHED_" + name.upper().replace("-", "_")])


def python_environment(root):
    """Makes Debian's Python use the packages that are unpacked in `root`."""
    return {"PYTHONPATH": str(root / "usr/lib/python3/dist-packages"), "PYTHONDONTWRITEBYTECODE": "1",
            "LD_LIBRARY_PATH": ":".join(map(str, root.glob("usr/lib/*-linux-gnu*")))}


class Store(Rig):
    """Starts in a `with` block."""

    def __init__(self, system=ETCD if REFERENCE else QUORATE, size=3, tls=True, progress_ms=0):
        super().__init__(system, size, tls)
        self.progress_ms = progress_ms
        self.scheme = "https" if tls else "http"
        self.ca, self.certificate, self.key = (str(self.path / "certs" / name)
                                               for name in ("ca.pem", "admin.pem", "admin.key"))
        if progress_ms:
            self.settings = f"etcd {{ progress = {progress_ms}ms }}"

    def etcd_command(self, node):
        progress = f"--experimental-watch-progress-notify-interval={self.progress_ms}ms"
        return super().etcd_command(node) + [progress] * bool(self.progress_ms)

    def urls(self):
        return [f"{self.scheme}://{node.etcd_address}" for node in self.nodes]

    def use_limited_user(self, name, prefix=""):
        """Makes `certificate` and `key` those of a new user, who may only read and write keys."""
        self.run_cert("user", "demo", name)
        self.certificate, self.key = (str(self.path / f"certs/{name}.{kind}") for kind in ("pem", "key"))
        grant = ["--verbs=read,write", "--service=key_value"] + [f"--prefix={prefix}"] * bool(prefix)
        if self.system == QUORATE:
            self.cli("--timeout=60s", "role", "add", name, *grant).check_returncode()
            self.cli("--timeout=60s", "user", "add", name, f"--role={name}").check_returncode()

    def restart(self, node):
        if self.system == QUORATE:
            node.start().wait_until_ready()
        else:
            node.process = self.spawn(node.name, *self.etcd_command(node))
            wait_until("etcd's election", self.leader)

    def most_important_node(self):
        """The node whose loss costs most: etcd's leader, or any of ours."""
        return self.nodes[0] if self.system == QUORATE else wait_until("etcd's election", self.leader)
