# SPDX-License-Identifier: BSD-3-Clause
"""Runs a command in namespaces from which it can neither reach nor configure the machine.

All processes, mounts and network devices in them end with the command.
"""
import os
import subprocess
from pathlib import Path

NAMESPACES = ["--net", "--mount", "--pid", "--uts", "--ipc", "--fork", "--kill-child", "--mount-proc"]
# Root stays root, so a kubelet could write the machine's sysctls and cgroups unless they are read-only.
# Forwarding is a setting of the new network namespace. The shell remains as process 1, and reaps orphans.
PREPARE = """
ip link set lo up
echo 1 >/proc/sys/net/ipv4/ip_forward
mount --no-mtab --bind /proc/sys /proc/sys
for point in /proc/sys $(findmnt --submounts --raw --noheadings --output=TARGET /sys); do
  mount --no-mtab -o remount,bind,ro "$point"
done
mount --no-mtab -t tmpfs -o mode=755 tmpfs /run
mount --make-rshared /
hostname quorate-deploy-test
"$@"
exit
"""


def is_available() -> bool:
    return os.geteuid() == 0 and subprocess.run(["unshare", "-r", *NAMESPACES, "true"]).returncode == 0


def run(command: list[str], directory: str, environment: dict[str, str]) -> int:
    # Only a process outside a user namespace can map a range of IDs, so the child reports and waits.
    handshake = ["sh", "-ec", 'echo; read -r _; exec "$@" >&2', "sh"]
    inner = ["setpriv", "--pdeathsig=KILL", "unshare", *NAMESPACES, "sh", "-ec", PREPARE, "sh", *command]
    with subprocess.Popen(["unshare", "--user", *handshake, *inner], cwd=directory, env=environment,
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE) as child:
        try:
            child.stdout.readline()
            for name in ("uid_map", "gid_map"):
                Path(f"/proc/{child.pid}/{name}").write_text("0 0 65536\n")
            child.communicate(b"\n")
        finally:
            child.kill()
    return child.returncode


def require() -> None:
    """Fails unless this process was started by `run`."""
    assert os.uname().nodename == "quorate-deploy-test", "start this test with tests/deploy/run.py"
    for path in (Path("/proc/sys/vm"), Path("/sys/fs/cgroup"), *Path("/sys/fs/cgroup").iterdir()):
        assert os.statvfs(path).f_flag & os.ST_RDONLY, f"{path} is writable"


def hide(*directories: str) -> None:
    """Covers the machine's directories with empty ones."""
    require()
    for directory in directories:
        subprocess.run(["mount", "-t", "tmpfs", "-o", "mode=755", "tmpfs", directory], check=True)
