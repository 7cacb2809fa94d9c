# SPDX-License-Identifier: BSD-3-Clause
"""An HTTP client for the actors that tests/scenarios/actor_node runs with BANK_TIMERS."""
import contextlib
import http.client
import json
import urllib.parse
from collections.abc import Iterable, Iterator
from typing import Any, NamedTuple

from cluster import TIMEOUT_SECONDS
from grpc_client import Message, encode


class Group(NamedTuple):
    keyspace: str
    shard: int

    def url(self, path: str, **parameters: object) -> str:
        if self.keyspace:
            path = f"/keyspaces/{self.keyspace}{path}"
            parameters["shard"] = self.shard
        return f"{path}?{urllib.parse.urlencode(parameters)}"


class Worker(NamedTuple):
    """A process that serves a typed consumer of the actor `reminders`. `types` is sorted."""
    consumer: str
    types: tuple[str, ...]
    name: str


GROUP_0 = Group("", 0)
# The types of the two events of each reminder.
REMIND = "bank.Remind"
REMINDED = "Reminded"


class Bank:
    """Talks to one node without TLS. A `base` is a keyspace's path, or empty for group 0."""

    def __init__(self, address: str) -> None:
        self.address = address

    @contextlib.contextmanager
    def response(self, method: str, url: str, body: bytes = b"",
                 headers: dict[str, str] | None = None) -> Iterator[http.client.HTTPResponse]:
        with contextlib.closing(http.client.HTTPConnection(self.address, timeout=TIMEOUT_SECONDS)) as link:
            link.request(method, url, body, headers or {})
            with link.getresponse() as response:
                assert response.status == 200, f"{method} {url}: {response.status} {response.read()!r}"
                yield response

    def call(self, method: str, url: str, **fields: object) -> Any:
        url += ("&" if "?" in url else "?") + "wait=true&timeout_ms=60000"
        with self.response(method, url, json.dumps(fields).encode() if fields else b"") as response:
            return json.load(response)

    def deposit(self, account: str, amount: int) -> None:
        self.call("POST", "/actors/bank/Deposit", account=account, amount=amount)

    def balances(self, accounts: Iterable[str]) -> dict[str, int]:
        return {account: self.call("POST", "/actors/bank/GetBalance", account=account).get("amount", 0)
                for account in accounts}

    def remind(self, base: str, account: str, amount: int, after_ms: int = 0) -> None:
        """After the delay, the actor publishes two events and sends a deposit to group 0."""
        self.call("POST", f"{base}/actors/reminders/Remind",
                  account=account, amount=amount, after_ms=after_ms)

    def remind_and_wait(self, base: str, account: str, amount: int) -> dict[str, Any]:
        """Returns the reminder's second event. The account is also the idempotency key."""
        url = f"{base}/actors/reminders/Remind?wait_for={REMINDED}&wait=true&timeout_ms=60000"
        body = json.dumps({"account": account, "amount": amount}).encode()
        with self.response("POST", url, body, {"Idempotency-Key": account}) as response:
            return json.load(response)

    def cancel_reminder(self, base: str, account: str) -> int:
        return self.call("DELETE", f"{base}/actors/timers?actor=reminders&timer=due&key={account}")["count"]

    def repair(self, group: Group, action: str, **parameters: object) -> int:
        return self.call("POST", group.url(f"/actors/{action}", **parameters))["count"]

    def set_retention(self, group: Group, **limits: int) -> int:
        return self.call("PUT", group.url("/actors/retention", **limits))["count"]

    def page(self, group: Group, name: str) -> dict[str, Any]:
        page = self.call("GET", group.url(f"/actors/{name}"))
        return page["shards"][0] if "shards" in page else page

    def listing(self, group: Group, table: str) -> list[dict[str, Any]]:
        return self.page(group, table)[table]

    def is_idle(self, groups: Iterable[Group]) -> bool:
        backlogs = [self.page(group, "backlog") for group in groups]
        return not any(backlog["timers"] or backlog["messages"] for backlog in backlogs)

    def lease_consumer(self, group: Group, epoch: int = 0, done: int = 0) -> tuple[int, int]:
        """Takes the lease, or with `done` moves the cursor and releases it. Returns the epoch and the cursor.

        The fields are those of Request.Consume and Grant in runtime/framework/effects/effects.proto.
        """
        command = b"\x80" + encode({5: {1: "reminders", 2: "mailer", 4: epoch, 5: done, 6: done > 0}})
        with self.response("POST", group.url("/command", service=2, timeout_ms=60000), command) as response:
            grant = Message(response.read())
        return grant.number(1), grant.number(2)

    def consume(self, group: Group) -> list[str]:
        """Acts as a worker until no event waits, and returns the events' keys. One must be waiting."""
        keys = []
        epoch, cursor = self.lease_consumer(group)
        for event in self.events_after(group, cursor):
            keys.append(event["key"])
            assert self.lease_consumer(group, epoch, event["position"]) == (epoch, event["position"])
            if self.listing(group, "consumers")[0]["waiting_position"] is None:
                return keys
        raise AssertionError(f"the event stream of {group} ended after {keys}")

    def events_after(self, group: Group, cursor: int) -> Iterator[dict[str, Any]]:
        start = {"from": cursor + 1 if cursor else 0}
        with self.response("GET", group.url("/actors/reminders/events", **start)) as stream:
            yield from (json.loads(line[5:]) for line in stream if line.startswith(b"data:"))

    def lease(self, group: Group, worker: Worker, method: str = "PUT", **parameters: object) -> Any:
        """Takes or renews the lease of a typed consumer, or releases it with DELETE. Needs level 7."""
        return self.call(method, group.url("/actors/reminders/lease", consumer=worker.consumer,
                                           types=",".join(worker.types), worker=worker.name, **parameters))

    def work(self, group: Group, worker: Worker) -> list[str]:
        """Like `consume`, for a typed consumer. Returns the keys of the events of the worker's types."""
        def has_waiting_event() -> bool:
            return any(row["waiting_position"] is not None for row in self.listing(group, "consumers")
                       if (row["consumer"].partition("#")[0], tuple(row["types"])) == worker[:2])

        keys = []
        lease = self.lease(group, worker)
        assert lease["epoch"], f"{worker} does not get the lease in {group}: {lease}"
        for event in self.events_after(group, lease["cursor"]):
            if event["type"] in worker.types:
                keys.append(event["key"])
            moved = self.lease(group, worker, epoch=lease["epoch"], done=event["position"])
            assert moved["cursor"] == event["position"], moved
            if not has_waiting_event():
                self.lease(group, worker, "DELETE", epoch=lease["epoch"])
                return keys
        raise AssertionError(f"the event stream of {group} ended after {keys}")
