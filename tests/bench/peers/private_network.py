# SPDX-License-Identifier: BSD-3-Clause
"""Moves the benchmark into a network that has only loopback.

Restate asks GitHub for its latest release at each start, and has no setting that turns this off.
"""
import os
import subprocess
import sys
from pathlib import Path

UNSHARE = ["unshare", "--map-root-user", "--net", "sh", "-ec", 'ip link set lo up; exec "$@"', "sh"]


def is_private() -> bool:
    """Whether the network has no route apart from loopback."""
    ipv6 = Path("/proc/net/ipv6_route")
    ipv4_routes = Path("/proc/net/route").read_text().splitlines()[1:]
    ipv6_routes = ipv6.read_text().splitlines() if ipv6.exists() else []
    return all("lo" in route.split() for route in ipv4_routes + ipv6_routes)


def restart_privately(*more_arguments: str) -> None:
    """Replaces this process with the same script in a new network. Returns if the system forbids that."""
    if subprocess.run(["env", *UNSHARE, "true"]).returncode == 0:
        os.execvp(UNSHARE[0], [*UNSHARE, sys.executable, *sys.argv, *more_arguments])
