# SPDX-License-Identifier: BSD-3-Clause
"""Measures and limits the CPU time of processes that a benchmark has started."""
import contextlib
import ctypes
import os
import signal
import threading
import time
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

CGROUPS = Path("/sys/fs/cgroup")
PERIOD_SECONDS = 0.02
CHECKS_PER_PERIOD = 4
LIBC = ctypes.CDLL(None)


def cpu_seconds(pid: int) -> float:
    """The CPU time of a process, including threads that have ended."""
    clock = ctypes.c_int()
    if error := LIBC.clock_getcpuclockid(pid, ctypes.byref(clock)):
        raise OSError(error, f"the CPU time of process {pid} cannot be read")
    return time.clock_gettime(clock.value)


def thread_times(pid: int) -> Counter[str]:
    """The CPU time of each running thread in ns, by its ID.

    The executors count as one thread, because a group's batches move among them but never overlap.
    """
    times: Counter[str] = Counter()
    for task in Path(f"/proc/{pid}/task").iterdir():
        with contextlib.suppress(OSError):
            is_executor = (task / "comm").read_text() == "executor\n"
            times["" if is_executor else task.name] += int((task / "schedstat").read_text().split()[0])
    return times


def busiest_thread_share(pid: int, before: Counter[str]) -> float:
    """The largest share that one thread has of the CPU time since `before`, a result of `thread_times`."""
    used = thread_times(pid) - before
    return max(used.values(), default=0) / max(used.total(), 1)


def own_cpu_cgroup() -> Path:
    """The folder of this process's cgroup in the hierarchy that has the CPU controller."""
    entries = [line.split(":", 2) for line in Path("/proc/self/cgroup").read_text().splitlines()]
    for _, controllers, path in entries:
        if "cpu" in controllers.split(","):
            return CGROUPS / "cpu" / path.lstrip("/")
    return CGROUPS / entries[-1][2].lstrip("/")


@contextlib.contextmanager
def cgroup_quota(pids: list[int], cores: float) -> Iterator[None]:
    """Puts each process into a new cgroup below ours. Raises OSError if that is not allowed."""
    parent = own_cpu_cgroup()
    period, quota = round(PERIOD_SECONDS * 1e6), round(PERIOD_SECONDS * cores * 1e6)
    if not (parent / "cgroup.procs").exists():
        raise FileNotFoundError(f"{parent} is not a cgroup")
    with contextlib.ExitStack() as undo:
        for pid in pids:
            group = parent / f"quorate-bench-{pid}"
            group.mkdir()
            undo.callback(group.rmdir)
            if (group / "cpu.max").exists():
                (group / "cpu.max").write_text(f"{quota} {period}")
            else:
                (group / "cpu.cfs_period_us").write_text(str(period))
                (group / "cpu.cfs_quota_us").write_text(str(quota))
            (group / "cgroup.procs").write_text(str(pid))
            undo.callback(leave_cgroup, parent, pid)
        yield


def leave_cgroup(parent: Path, pid: int) -> None:
    with contextlib.suppress(ProcessLookupError):
        (parent / "cgroup.procs").write_text(str(pid))


@contextlib.contextmanager
def signal_quota(pids: list[int], cores: float) -> Iterator[None]:
    """Stops each process while it is over its budget. Unused time is kept for at most one period."""
    finished = threading.Event()

    def regulate() -> None:
        allowed = {pid: cpu_seconds(pid) for pid in pids}
        stopped: set[int] = set()
        checked = time.monotonic()
        while not finished.wait(PERIOD_SECONDS / CHECKS_PER_PERIOD):
            elapsed = time.monotonic() - checked
            checked += elapsed
            for pid in pids:
                used = cpu_seconds(pid)
                allowed[pid] = min(allowed[pid] + elapsed * cores, used + PERIOD_SECONDS * cores)
                if (used > allowed[pid]) != (pid in stopped):
                    stopped ^= {pid}
                    os.kill(pid, signal.SIGSTOP if pid in stopped else signal.SIGCONT)

    regulator = threading.Thread(target=regulate)
    regulator.start()
    try:
        yield
    finally:
        finished.set()
        regulator.join()
        for pid in pids:
            os.kill(pid, signal.SIGCONT)


@contextlib.contextmanager
def cpu_quota(pids: list[int], cores: float, method: str = "auto") -> Iterator[str]:
    """Limits each process to `cores`, and yields the method used: "cgroups" or "signals"."""
    with contextlib.ExitStack() as limit:
        if method != "signals":
            try:
                limit.enter_context(cgroup_quota(pids, cores))
                method = "cgroups"
            except OSError:
                if method == "cgroups":
                    raise
                method = "signals"
        if method == "signals":
            limit.enter_context(signal_quota(pids, cores))
        yield method
