# SPDX-License-Identifier: BSD-3-Clause
"""Keys and workflow runs in keyspaces that are split, for the program of actor_node/workflows.hpp."""
import contextlib
import logging
import sys
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from types import ModuleType

from cluster import ROOT, TIMEOUT_SECONDS, Cluster, wait_until
from workload import Client, Workload, Writes

sys.path.insert(0, str(ROOT / "samples/python"))
import quorate  # noqa: E402

KEYSPACES = {"users": "key_value", "trips": "services"}
TRIPS = "/keyspaces/trips/workflows/trip"
PRICE = 7


class SplitKeys(Writes):
    slots = 32

    def write(self, client: Client, number: int) -> None:
        client.send("PUT", f"/keyspaces/users/kv/k{number % self.slots}", str(number), self.once(number))

    def read(self, client: Client) -> dict[int, int]:
        return {int(entry["key"][1:]): entry["version"] for entry in client.scan("/keyspaces/users", "k")}


class Runs(Writes):
    """Write N starts a run, and confirms the run that is `slots` writes older, so that many stay open."""
    pause = 0.25

    def write(self, client: Client, number: int) -> None:
        client.send("POST", TRIPS, f'{{"trip": "{number}", "quotes": 1}}', self.once(number))
        if number >= self.slots:
            client.send("POST", TRIPS + "/signals/Confirm", f'{{"trip": "{number - self.slots}"}}',
                        self.once(number, "-confirm"))

    def expected(self, count: int) -> dict[int, object]:
        return {number: PRICE if number + self.slots < count else "unconfirmed" for number in range(count)}

    def read(self, client: Client) -> dict[int, object]:
        def outcome(number: int) -> object:
            run = client.send("GET", f"{TRIPS}/run?key={number}").json()
            is_served = run["status"] == "running" and number + self.slots < self.acknowledged
            return None if is_served else run.get("result", run["status_text"])

        return {number: wait_until(f"the run {number}", lambda: outcome(number))
                for number in range(self.acknowledged)}


class SplitWorkload(Workload):
    def __init__(self, cluster: Cluster) -> None:
        super().__init__(cluster)
        self.kinds = [SplitKeys("users"), Runs("trips")]

    def fill(self) -> None:
        first = self.cluster.nodes[0]
        for name, machine in KEYSPACES.items():
            first.ok("PUT", f"/keyspaces/{name}", {"shards": 1, "machine": machine})
            first.wait_until_stable(name)
        with Client(self.cluster) as client:
            for kind in self.kinds:
                for number in range(kind.slots):
                    kind.write(client, number)
                kind.acknowledged = kind.slots

    @contextlib.contextmanager
    def serving(self, workflow: str, module: ModuleType = quorate) -> Iterator[None]:
        """Runs one worker for the workflow's tasks, which must not end before the block does.

        `module` is the Python client that it uses.
        """
        logging.getLogger("quorate").setLevel(logging.ERROR)  # Each restart interrupts its streams.
        stop = threading.Event()
        addresses = [node.address for node in self.cluster.nodes]
        with module.Cluster(*addresses, identity=None, patience=TIMEOUT_SECONDS, timeout=10) as client, \
                ThreadPoolExecutor(1) as pool:
            worker = pool.submit(client.workflow(workflow).serve, "GetQuote", "quotes",
                                 lambda _: {"price": PRICE}, stop=stop)
            try:
                yield
            finally:
                stop.set()
                worker.result()
