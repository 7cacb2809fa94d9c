# SPDX-License-Identifier: BSD-3-Clause
"""Runs three nodes under callgrind, on one processor and on a clock that only the benchmark advances."""
import contextlib
import os
import select
import socket
import struct
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from cluster import TIMEOUT_SECONDS, Cluster

MEMORY_DIRECTORY = Path("/dev/shm")
MEMORY_BYTES_MIN = 1 << 30
RARE_HEARTBEATS = "timeouts { heartbeat = 1s, suspect = 60s }"
# A node spends a fixed share of its time hashing its state. On a stopped clock that seems to be free, so it
# happens far too often. Neither this nor the clock's own thread is counted.
STATE_HASH_SYMBOL = b"_ZN7quorate4sync10state_hash5go_onE"
CALLGRIND = ["valgrind", "--tool=callgrind", "--quiet", "--vgdb=no", "--fair-sched=yes",
             "--toggle-collect=quorate::sync::state_hash::go_on(*)", "--toggle-collect=*::follow_fifo(int)",
             "--collect-atstart=yes", "--dump-before=quorate_profile_boundary"]


def data_parent() -> Path | None:
    """Prefers memory, where a sync takes no time that could reorder the threads."""
    if not os.access(MEMORY_DIRECTORY, os.W_OK):
        return None
    space = os.statvfs(MEMORY_DIRECTORY)
    return MEMORY_DIRECTORY if space.f_bavail * space.f_frsize >= MEMORY_BYTES_MIN else None


class CountedCluster(Cluster):
    def __init__(self, protocol: str) -> None:
        super().__init__(protocol=protocol, settings=RARE_HEARTBEATS, tls=False, etcd=True,
                         parent=data_parent(), product_timeouts=True)
        self.fifos: list[int] = []
        self.elapsed_ms = 0
        self.boundaries = 0

    def launch(self, program: Path, clock_library: Path) -> None:
        """Starts the nodes, and returns once they are ready."""
        if STATE_HASH_SYMBOL not in program.read_bytes():
            raise RuntimeError(f"{program} lacks the symbol of state_hash::go_on; use a program that is not "
                               "stripped, or update the name in tests/bench/cost/counted_cluster.py")
        config = self.path / "cluster.conf"
        config.write_text(self.config())
        for node in self.nodes:
            fifo = self.path / f"{node.name}.clock"
            os.mkfifo(fifo)
            self.fifos.append(os.open(fifo, os.O_RDWR))
            self.callback(os.close, self.fifos[-1])
            node.process = self.spawn(
                node.name, *CALLGRIND, f"--callgrind-out-file={node.name}.profile",
                program, f"--config-file={config}", f"--node={node.name}", f"--data-dir={node.directory}",
                LD_PRELOAD=str(clock_library), QUORATE_CLOCK_FIFO=str(fifo))
        self.wait_until_quiet()
        for node in self.nodes:
            self.while_time_passes(node.wait_until_ready)
        # A thread with this policy does not preempt the one that wakes it.
        processor = max(os.sched_getaffinity(0))
        for thread in self.threads():
            with contextlib.suppress(ProcessLookupError):
                os.sched_setaffinity(int(thread.name), {processor})
                os.sched_setscheduler(int(thread.name), os.SCHED_BATCH, os.sched_param(0))

    def threads(self) -> list[Path]:
        for node in self.nodes:
            if node.process.poll() is not None:
                raise RuntimeError(f"{node.name} has ended with status {node.process.returncode}")
        return [thread for node in self.nodes for thread in Path(f"/proc/{node.process.pid}/task").iterdir()]

    def sleeping_threads(self) -> list[bytes] | None:
        """Returns how often each thread has been switched out, or None unless all of them sleep."""
        switches = []
        for thread in self.threads():
            try:
                with open(f"{thread}/status", "rb", buffering=0) as file:
                    status = file.read()
            except (FileNotFoundError, ProcessLookupError):
                return None
            if b"State:\tS" not in status:
                return None
            switches.append(status[status.index(b"voluntary_ctxt_switches"):])
        return switches

    def wait_until_quiet(self) -> None:
        """Returns once no thread of any node has anything to do."""
        deadline = time.monotonic() + 2 * TIMEOUT_SECONDS
        pause = 0.002
        while not (before := self.sleeping_threads()) or before != self.sleeping_threads():
            if time.monotonic() > deadline:
                raise RuntimeError("a node stays busy although its clock is stopped")
            time.sleep(pause)
            pause = min(1.5 * pause, 0.1)

    def tell_clocks(self, value: int) -> None:
        for fifo in self.fifos:
            os.write(fifo, struct.pack("q", value))
        self.wait_until_quiet()

    def advance(self, milliseconds: int) -> None:
        self.elapsed_ms += milliseconds
        self.tell_clocks(milliseconds * 1_000_000)

    def advance_to_next_second(self) -> None:
        """Idles until the middle of the next second, which lies between two heartbeats."""
        end_ms = (self.elapsed_ms // 1000 + 1) * 1000 + 500
        while self.elapsed_ms < end_ms:
            self.advance(10 - self.elapsed_ms % 10)

    def await_response(self, connection: socket.socket) -> None:
        """Advances the clock only if the response depends on a timer, such as the request's deadline."""
        self.wait_until_quiet()
        while not select.select([connection], [], [], 0.02)[0]:
            self.advance(1)

    def while_time_passes(self, work: Callable[[], Any]) -> None:
        with ThreadPoolExecutor(1) as pool:
            result = pool.submit(work)
            while not result.done():
                self.advance(10)
                time.sleep(0.01)
            result.result()

    def take_profiles(self) -> list[Path]:
        """Returns each node's profile of the work since the last call."""
        self.wait_until_quiet()
        self.tell_clocks(-1)
        self.boundaries += 1
        return [self.path / f"{node.name}.profile.{self.boundaries}" for node in self.nodes]
