# SPDX-License-Identifier: BSD-3-Clause
"""A cluster of Quorate or etcd in which a member can be slowed down, and its HTTP clients."""
import base64
import contextlib
import http.client
import json
import signal
import subprocess
import threading
import time
from collections.abc import Callable, Iterator

from etcd_rig import BUILD, ETCD, QUORATE, Rig, wait_until
from cluster import Node

HUNG_MS = 600_000


def encoded(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


def call(address: str, path: str, body: dict | None = None, timeout: float = 2) -> bytes | None:
    """Sends a GET, or a POST with `body`. Returns None unless it succeeds in time."""
    with contextlib.closing(http.client.HTTPConnection(address, timeout=timeout)) as connection:
        with contextlib.suppress(OSError, http.client.HTTPException):
            connection.request("POST" if body else "GET", path, body and json.dumps(body))
            response = connection.getresponse()
            return response.read() if response.status == 200 else None
    return None


@contextlib.contextmanager
def repeated(step: Callable[[], object], pause: float) -> Iterator[list[tuple[float, object]]]:
    """Repeats `step` on a thread, and yields a growing list of (end time, result)."""
    results, stop = [], threading.Event()

    def run() -> None:
        while not stop.wait(pause):
            result = step()
            results.append((time.monotonic(), result))

    thread = threading.Thread(target=run)
    thread.start()
    try:
        yield results
    finally:
        stop.set()
        thread.join()


class SlowRig(Rig):
    """`name` is a protocol or "etcd". With `keyspace`, all requests go to a keyspace of one shard."""

    def __init__(self, name: str, keyspace: bool, small_caches: bool) -> None:
        super().__init__(ETCD if name == ETCD else QUORATE, protocol=name)
        self.keyspace = keyspace
        self.settings = "limits { store-memory = 24MiB }\n" if small_caches else ""
        if keyspace:
            self.settings += f'keyspaces = [{{ name = "k", shards = 1, protocol = "{name}" }}]'
        self.txn_path = "/v3/kv/txn" if name == ETCD else "/keyspaces/k/txn" if keyspace else "/txn"

    def start(self) -> None:
        for node in self.nodes:
            node.start(LD_PRELOAD=f"{BUILD}/tests/libslow_sync.so {BUILD}/tests/libslow_reads.so",
                       QUORATE_SLOW_SYNC=f"{node.directory}.syncs",
                       QUORATE_SLOW_READS=f"{node.directory}.reads")
        for node in self.nodes:
            node.wait_until_ready()

    def members(self) -> list[Node]:
        """The leader of group 0, or the shard's first member, comes first."""
        if self.keyspace:
            names = self.nodes[0].wait_until_stable("k")[0]["members"]
            return sorted(self.nodes, key=lambda node: names.index(node.name))
        leader = wait_until("a leader", self.leader) if self.protocol in (ETCD, "raft") else None
        return sorted(self.nodes, key=lambda node: node is not leader)

    def leader(self) -> Node | None:
        if self.system == ETCD:
            return super().leader()
        for node in self.nodes:
            lines = node.ok("GET", "/metrics").body.splitlines()
            if any(line.startswith(b"quorate_raft_is_leader") and line.endswith(b" 1") for line in lines):
                return node
        return None

    def address(self, node: Node) -> str:
        return node.etcd_address if self.system == ETCD else node.address

    def puts(self, keys: list[str]) -> dict:
        if self.system == ETCD:
            return {"success": [{"request_put": {"key": encoded(key)}} for key in keys]}
        return {"success": [{"put": {"key": key, "value": "v"}} for key in keys]}

    def costly_write(self) -> dict:
        """Compares all keys below {t}/."""
        compare = {"prefix": "{t}/", "is": ">", "version": 0}
        if self.system == ETCD:
            compare = {"key": encoded("{t}/"), "range_end": encoded("{t}0"), "result": "GREATER",
                       "version": 0}
        return {"compare": [compare]} | self.puts(["{t}x"])

    def txn(self, node: Node, body: dict, timeout: float = 2) -> bool:
        return call(self.address(node), self.txn_path, body, timeout) is not None

    def serves(self, node: Node, timeout: float = 2) -> bool:
        """Whether a write and a linearizable read succeed."""
        read = {"request_range": {"key": encoded("x")}} if self.system == ETCD else {"get": {"key": "x"}}
        return self.txn(node, self.puts(["x"]), timeout) and self.txn(node, {"success": [read]}, timeout)

    def load(self, nodes: list[Node], **options: object) -> subprocess.Popen:
        """Starts http_load with these options. It puts values unless they include `post`."""
        if self.system == ETCD:
            options["service"] = ETCD
        else:
            options |= {"keys": 100_000} | ({"keyspace": "k"} if self.keyspace else {})
        generator = subprocess.Popen(
            [BUILD / "tests/bench/http_load", "--json", "--addresses=" + ",".join(map(self.address, nodes)),
             *(f"--{name.replace('_', '-')}={value}" for name, value in options.items() if value)],
            stdout=subprocess.PIPE)
        self.callback(generator.wait)
        self.callback(generator.kill)
        return generator

    @contextlib.contextmanager
    def fault(self, node: Node, kind: str) -> Iterator[None]:
        def pause() -> None:
            node.process.send_signal(signal.SIGSTOP)
            time.sleep(0.09)
            node.process.send_signal(signal.SIGCONT)

        delay_ms = HUNG_MS if kind == "hung" else 20
        with contextlib.ExitStack() as undo:
            if kind == "cpu":
                undo.enter_context(repeated(pause, 0.01))
            elif self.system == ETCD:
                # Go does not call the C library, so nothing can be preloaded.
                tracer = self.spawn("strace", "strace", "-f", f"-p{node.process.pid}", "-etrace=fdatasync",
                                    f"-einject=fdatasync:delay_enter={delay_ms}ms")
                undo.callback(tracer.wait)
                undo.callback(tracer.kill)
                time.sleep(0.2)
                if tracer.poll() is not None:
                    raise RuntimeError("strace cannot attach to etcd; allow ptrace, or pass --faults=cpu")
            else:
                flag = node.directory.with_suffix(".reads" if kind == "reads" else ".syncs")
                flag.write_text(str(delay_ms))
                undo.callback(flag.unlink)
            yield
