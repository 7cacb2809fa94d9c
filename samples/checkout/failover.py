#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Runs orders on three durable nodes, kills one node, and checks that each order took effect exactly once.

This is the last step of the quick start. The nodes use free ports, and end with this script.
It imports the client in samples/python: install that, or add the folder to PYTHONPATH.
"""
from __future__ import annotations

import argparse
import contextlib
import ctypes
import functools
import http.client
import json
import os
import re
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

import quorate

HERE = Path(__file__).resolve().parent
NODES = ("n1", "n2", "n3")
ORDERS = 30
PRICE = 30
STOCK = 5
TIMEOUT_SECONDS = 60
PR_SET_PDEATHSIG = 1
ENDING_SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)


class Failure(Exception):
    """A step has failed, or its result is wrong."""


@dataclass(frozen=True)
class Order:
    """Each order has its own customer and item, so that a lost step cannot hide a repeated one."""
    order: str
    customer: str
    item: str
    balance: int


@dataclass(frozen=True)
class Outcome:
    result: str
    balance: int
    stock: int
    receipts: int


def make_orders() -> list[Order]:
    """Every fifth customer cannot afford the item, which the workflow then has to return to the stock."""
    return [Order(f"order-{n}", f"customer-{n}", f"item-{n}", 100 if n % 5 else 10)
            for n in range(1, ORDERS + 1)]


def expected_outcome(order: Order) -> Outcome:
    if order.balance < PRICE:
        return Outcome("declined", order.balance, STOCK, receipts=0)
    return Outcome("paid", order.balance - PRICE, STOCK - 1, receipts=1)


@contextlib.contextmanager
def delayed_signals() -> Iterator[None]:
    signal.pthread_sigmask(signal.SIG_BLOCK, ENDING_SIGNALS)
    try:
        yield
    finally:
        signal.pthread_sigmask(signal.SIG_UNBLOCK, ENDING_SIGNALS)


def prepare_child(parent: int) -> None:
    """Runs in a new child, so that it gets its own signals, and ends even if this script gets SIGKILL."""
    ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, ctypes.c_ulong(signal.SIGKILL))
    if os.getppid() != parent:  # it has died before that call
        os._exit(1)
    for ending in ENDING_SIGNALS:
        signal.signal(ending, signal.SIG_DFL)
    signal.pthread_sigmask(signal.SIG_UNBLOCK, ENDING_SIGNALS)


class Store(contextlib.ExitStack):
    """The nodes and the mailer. Leaving the `with` block stops them."""

    def __init__(self, folder: Path) -> None:
        super().__init__()
        self.folder = folder
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        self.endpoints: list[str] = []

    def reserve_port(self) -> str:
        # A bound socket keeps the port from other programs. SO_REUSEADDR still lets the node listen on it.
        reservation = self.enter_context(socket.socket())
        reservation.bind(("127.0.0.1", 0))
        reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        return str(reservation.getsockname()[1])

    def start(self, name: str, command: Sequence[str | Path]) -> None:
        # The caller's endpoints and credentials are those of another cluster.
        environment = {key: value for key, value in os.environ.items() if not key.startswith("QUORATE_")}
        environment["QUORATE_ENDPOINTS"] = ",".join(self.endpoints)
        prepare = functools.partial(prepare_child, os.getpid())
        # exit_on_signal would miss a child that is not in `processes` yet.
        with (self.folder / f"{name}.log").open("wb") as log, delayed_signals():
            self.processes[name] = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                                    env=environment, preexec_fn=prepare)
        self.callback(self.kill, name)

    def kill(self, name: str) -> None:
        if process := self.processes.pop(name, None):
            process.kill()
            process.wait()

    def exit_on_signal(self, number: int, _: object) -> None:
        """Raises nothing, because Python drops an exception that interrupts a destructor."""
        for process in self.processes.values():
            if process.returncode is None:
                with contextlib.suppress(OSError):
                    os.kill(process.pid, signal.SIGKILL)
                    os.waitpid(process.pid, 0)
        os._exit(128 + number)

    def log(self, name: str) -> str:
        return (self.folder / f"{name}.log").read_text(errors="replace")

    def check_running(self) -> None:
        for name, process in self.processes.items():
            if process.poll() is not None:
                last_line = self.log(name).strip().rpartition("\n")[2]
                raise Failure(f"{name} has stopped with code {process.returncode}: {last_line}")

    def start_nodes(self, program: Path) -> None:
        text = re.sub(r"\b[78]70\d\b", lambda _: self.reserve_port(), (HERE / "store.conf").read_text())
        config = self.folder / "store.conf"
        # A few orders also fit on a nearly full disk.
        config.write_text(text.replace("cluster {", "cluster {\n  limits { disk-reserve = 16MiB }"))
        self.endpoints = re.findall(r'http = "([^"]+)"', text)
        for name, endpoint in zip(NODES, self.endpoints):
            self.start(name, [program, "node", config, name, self.folder / name])
            print(f"   {name}  process {self.processes[name].pid}, clients on http://{endpoint}")

    def wait_until_ready(self) -> None:
        """Waits for every replica of every shard, because a shard survives the kill only with all three."""
        paths = ("/keyspaces/checkouts/actors/backlog", "/keyspaces/amounts/actors/backlog", "/readyz?shards")
        deadline = time.monotonic() + TIMEOUT_SECONDS
        for name, endpoint in zip(NODES, self.endpoints):
            for path in paths:
                while problem := probe(endpoint, path):
                    self.check_running()
                    if time.monotonic() > deadline:
                        raise Failure(f"{name} was not ready within {TIMEOUT_SECONDS} seconds: {problem}")
                    time.sleep(0.05)


def probe(endpoint: str, path: str) -> str | None:
    """Returns why the node does not serve this path, if it does not."""
    try:
        with contextlib.closing(http.client.HTTPConnection(endpoint, timeout=10)) as connection:
            connection.request("GET", path)
            response = connection.getresponse()
            return None if response.status == 200 else f"{path}: {response.read().decode().strip()}"
    except (OSError, http.client.HTTPException) as failure:
        return f"{path}: {failure}"


def add(cluster: quorate.Cluster, actor: str, name: str, amount: int) -> int:
    return int(cluster.actor(actor).call("Add", {"name": name, "amount": amount}))


def place(cluster: quorate.Cluster, orders: list[Order]) -> None:
    checkout = cluster.workflow("checkout")
    for order in orders:
        add(cluster, "stock", order.item, STOCK)
        add(cluster, "payments", order.customer, order.balance)
        checkout.start({"order": order.order, "customer": order.customer, "item": order.item, "price": PRICE})


def pay(cluster: quorate.Cluster, orders: list[Order]) -> None:
    checkout = cluster.workflow("checkout")
    for order in orders:
        checkout.signal("Pay", {"order": order.order})


def count_messages(cluster: quorate.Cluster) -> int:
    """Returns how many messages of the workflows are on their way."""
    status, _, body = cluster.keyspace("checkouts").ask("GET", "/actors/backlog")
    if status != 200:
        raise Failure(f"the backlog of the workflows cannot be read: {body.decode(errors='replace').strip()}")
    return sum(shard["messages"] for shard in json.loads(body)["shards"])


def await_messages(cluster: quorate.Cluster) -> None:
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while count := count_messages(cluster):
        if time.monotonic() > deadline:
            raise Failure(f"{count} messages were not delivered within {TIMEOUT_SECONDS} seconds")
        time.sleep(0.05)


def read_outcome(store: Store, cluster: quorate.Cluster, order: Order, result: str) -> Outcome:
    # A worker can get a task twice, but then with the same ID.
    receipts = set(re.findall(rf"^mail (\S+) to {order.customer}:", store.log("mailer"), re.MULTILINE))
    return Outcome(result, add(cluster, "payments", order.customer, 0), add(cluster, "stock", order.item, 0),
                   len(receipts))


def await_outcomes(store: Store, cluster: quorate.Cluster, orders: list[Order]) -> list[Outcome]:
    results = [cluster.workflow("checkout").result(order.order, TIMEOUT_SECONDS) for order in orders]
    # A declined order returns its item with flow.send, which may take effect after the run's result.
    await_messages(cluster)
    return [read_outcome(store, cluster, order, result) for order, result in zip(orders, results)]


def audit(orders: list[Order], outcomes: list[Outcome]) -> None:
    for order, outcome in zip(orders, outcomes):
        if outcome != expected_outcome(order):
            raise Failure(f"{order.order} has ended with {outcome} instead of {expected_outcome(order)}")
    paid = sum(outcome.result == "paid" for outcome in outcomes)
    print(f"All {len(orders)} workflows have finished: {paid} orders are paid, and {len(orders) - paid} "
          "were declined for lack of money.")
    print(f"   money     {sum(order.balance for order in orders)} before - {paid} x {PRICE} = "
          f"{sum(outcome.balance for outcome in outcomes)} now")
    print(f"   stock     {len(orders) * STOCK} before - {paid} = "
          f"{sum(outcome.stock for outcome in outcomes)} now; the declined orders returned their items")
    print(f"   receipts  {sum(outcome.receipts for outcome in outcomes)}, mailed by a Python worker")
    print("Each customer's balance and each item's stock show that every order took effect exactly once.")


def run(store: Store, program: Path) -> None:
    store.start_nodes(program)
    store.wait_until_ready()
    store.start("mailer", [sys.executable, HERE / "mailer.py"])
    orders, half = make_orders(), ORDERS // 2
    with quorate.Cluster(*store.endpoints, identity=None, patience=TIMEOUT_SECONDS) as cluster:
        place(cluster, orders)
        print(f"Started {ORDERS} workflows. Each reserves an item, waits for a payment, charges its customer,"
              " and has a receipt mailed.")
        pay(cluster, orders[:half])
        # The client and the mailer are connected to the first node, so they have to fail over too.
        store.kill(NODES[0])
        print(f"{NODES[0]} got SIGKILL right after payment {half}. Paying the other {ORDERS - half} orders.")
        pay(cluster, orders[half:])
        outcomes = await_outcomes(store, cluster, orders)
    store.check_running()
    audit(orders, outcomes)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=Path, help="the checkout program")
    parser.add_argument("folder", type=Path, help="a new directory for the nodes' data and logs")
    arguments = parser.parse_args()
    try:
        arguments.folder.mkdir(parents=True)
        with Store(arguments.folder) as store:
            for ending in ENDING_SIGNALS:
                signal.signal(ending, store.exit_on_signal)
            run(store, arguments.program.absolute())
    except (Failure, OSError, quorate.Refused, quorate.RunFailed, quorate.Unreachable) as failure:
        sys.exit(f"checkout: {failure}")


if __name__ == "__main__":
    main()
