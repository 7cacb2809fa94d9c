# SPDX-License-Identifier: BSD-3-Clause
"""Starts a cluster of Quorate or etcd, loads it over gRPC, and measures what its processes use."""
import contextlib
import dataclasses
import json
import os
import subprocess
import sys
import threading
import time
from pathlib import Path

from cpu_quota import busiest_thread_share, cpu_seconds, thread_times

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "scenarios"))
from cluster import BUILD, Cluster, wait_until  # noqa: E402

QUORATE, ETCD = "Quorate", "etcd"


@dataclasses.dataclass(frozen=True)
class Load:
    """Options of etcd_load."""
    mix: str = "put"
    clients: int = 256
    bytes: int = 100
    keys: int = 100_000
    seconds: int = 6
    compact_seconds: int = 0
    seed: int = 1
    prefix: str = "/bench/"
    watchers: int = 0

    def options(self):
        return [f"--{name.replace('_', '-')}={value}" for name, value in dataclasses.asdict(self).items()
                if value]

    def label(self):
        size = f"{self.bytes // 1024} KiB" if self.bytes >= 1024 else f"{self.bytes} B"
        return f"{self.clients}, {size}"


@dataclasses.dataclass
class Result:
    operations: int
    per_second: float
    p50_ms: float
    p99_ms: float
    max_ms: float
    gap_ms: float
    errors: int
    by_second: list
    cpu_us: float = 0  # of all nodes, per operation
    written_bytes: float = 0  # to the disk by one node, per operation
    peak_mib: float = 0  # resident, of the largest node since its start
    busiest_thread: float = 0  # its share of the first node's CPU time


def process_figure(pid, file, name):
    lines = Path(f"/proc/{pid}/{file}").read_text().splitlines()
    return next(int(line.split()[1]) for line in lines if line.startswith(name + ":"))


class Rig(Cluster):
    """A running cluster. etcd gets the ports, directories and certificates that Quorate would."""

    def __init__(self, system, size=3, tls=False, protocol="mencius", build=BUILD):
        super().__init__(size, protocol, tls=tls, etcd=True, product_timeouts=True)
        self.system = system
        self.build = build

    def start(self):
        return super().start(build=self.build)

    def __enter__(self):
        with contextlib.ExitStack() as on_failure:
            on_failure.push(super().__enter__())
            if self.system == QUORATE:
                self.start()
            else:
                for node in self.nodes:
                    node.process = self.spawn(node.name, *self.etcd_command(node))
                wait_until("etcd's election", self.leader)
            on_failure.pop_all()
        return self

    def etcd_command(self, node):
        scheme = "https" if self.tls else "http"
        peers = {other.name: f"{scheme}://127.0.0.1:{other.peer_port}" for other in self.nodes}
        clients = f"{scheme}://{node.etcd_address}"
        command = [os.environ["QUORATE_ETCD"], f"--name={node.name}", f"--data-dir={node.directory}",
                   f"--listen-client-urls={clients}", f"--advertise-client-urls={clients}",
                   f"--listen-peer-urls={peers[node.name]}",
                   f"--initial-advertise-peer-urls={peers[node.name]}",
                   "--initial-cluster=" + ",".join(map("=".join, peers.items())),
                   f"--quota-backend-bytes={8 << 30}", "--log-level=error"]
        if self.tls:
            # With a listener of its own for gRPC, etcd does not serve that through Go's slower HTTP server.
            command.append(f"--listen-client-http-urls=https://{node.address}")
            for side in ("", "peer-"):
                command += [f"--{side}cert-file=certs/{node.name}.pem",
                            f"--{side}key-file=certs/{node.name}.key",
                            f"--{side}trusted-ca-file=certs/ca.pem"]
        return command

    def leader(self):
        """Returns etcd's leader once all members know it."""
        leaders = set()
        for node in self.nodes:
            metrics = node.request("GET", "/metrics", etcd=not self.tls).body
            if b"\netcd_server_has_leader 1" not in metrics:
                return None
            if b"\netcd_server_is_leader 1" in metrics:
                leaders.add(node)
        return next(iter(leaders), None)

    def begin(self, load, nodes):
        """Starts the generator, with three connections or one per node."""
        command = [BUILD / "tests/bench/etcd_load", *load.options(),
                   f"--connections={max(1, 3 // len(nodes))}",
                   "--addresses=" + ",".join(node.etcd_address for node in nodes)]
        if self.tls:
            command += ["--ca=certs/ca.pem", "--certificate=certs/admin.pem", "--key=certs/admin.key"]
        generator = subprocess.Popen(command, cwd=self.path, stdout=subprocess.PIPE)
        self.callback(generator.wait)
        self.callback(generator.kill)
        return generator

    @staticmethod
    def finish(generator):
        output, _ = generator.communicate()
        if generator.returncode != 0:
            raise RuntimeError("the load generator failed")
        return Result(**json.loads(output))

    def run(self, load, at_leader=False):
        """Runs a load in which no request may fail."""
        nodes = [wait_until("etcd's leader", self.leader)] if at_leader else self.nodes
        cpu, written = self.usage()
        threads = thread_times(self.nodes[0].process.pid)
        result = self.finish(self.begin(load, nodes))
        if result.errors:
            raise RuntimeError(f"{self.system}: {result.errors} requests failed")
        cpu_after, written_after = self.usage()
        result.cpu_us = (cpu_after - cpu) * 1e6 / result.operations
        result.written_bytes = (written_after - written) / len(self.nodes) / result.operations
        result.busiest_thread = busiest_thread_share(self.nodes[0].process.pid, threads)
        peaks = [process_figure(node.process.pid, "status", "VmHWM") for node in self.nodes]
        result.peak_mib = max(peaks) / 1024
        return result

    def fill(self, load):
        return self.run(Load("fill", 6, load.bytes, load.keys, prefix=load.prefix))

    def usage(self):
        ids = [node.process.pid for node in self.nodes]
        return sum(map(cpu_seconds, ids)), sum(process_figure(pid, "io", "write_bytes") for pid in ids)


@contextlib.contextmanager
def machine_stalls(directory):
    """Yields a growing list of how long, in ms, it takes to wake up and to sync one block."""
    stalls, stop = [], threading.Event()

    def probe():
        with open(directory / "probe", "wb", buffering=0) as file:
            while not stop.is_set():
                began = time.monotonic()
                time.sleep(0.005)
                os.pwrite(file.fileno(), b"x", 0)
                os.fdatasync(file.fileno())
                stalls.append((time.monotonic() - began) * 1000 - 5)

    thread = threading.Thread(target=probe)
    thread.start()
    try:
        yield stalls
    finally:
        stop.set()
        thread.join()
