# SPDX-License-Identifier: BSD-3-Clause
"""Runs the program of actor_node/pools.hpp, and checks the files in which its processes log their calls."""
import collections
import http.client
import itertools
import subprocess
from dataclasses import dataclass
from typing import Any

from cluster import BUILD, TIMEOUT_SECONDS, Cluster, Node, wait_until

PROGRAM = BUILD / "tests/scenarios/actor_node/actor_node"

Lines = list[list[str]]


@dataclass
class History:
    executions: Lines  # kind, ID, node, token
    outcomes: Lines  # kind, ID, outcome
    ledger: list[tuple[str, int]]  # the ID and token of each fenced write, in the order of the log

    def violations(self) -> list[str]:
        return [*self.call_violations(), *self.write_violations()]

    def call_violations(self) -> list[str]:
        runs = collections.Counter((kind, call) for kind, call, _, _ in self.executions)
        found = [f"{call} ran {count} times" for (kind, call), count in runs.items()
                 if count > 1 and kind != "again"]
        for kind, call, outcome in self.outcomes:
            if outcome == "not_executed" and runs[kind, call]:
                found.append(f"{call} ran although it was not_executed")
            if outcome == "ok" and not runs[kind, call]:
                found.append(f"{call} succeeded without running")
        return found

    def write_violations(self) -> list[str]:
        tokens = [token for _, token in self.ledger]
        found = [f"{call} was written with the stale token {token}"
                 for (call, token), highest in zip(self.ledger, itertools.accumulate(tokens, max))
                 if token < highest]
        holders = {(token, node) for kind, _, node, token in self.executions if kind == "write"}
        found += [f"{count} nodes had the token {token}"
                  for token, count in collections.Counter(token for token, _ in holders).items() if count > 1]
        stored = collections.Counter(call for call, _ in self.ledger)
        allowed = {"ok": [1], "unknown_outcome": [0, 1], "rejected": [0], "not_executed": [0]}
        return found + [f"{call} was {outcome} and is stored {stored[call]} times"
                        for kind, call, outcome in self.outcomes
                        if kind == "write" and stored[call] not in allowed[outcome]]


class PoolCluster(Cluster):
    ids = itertools.count()

    def start_nodes(self, **environment: str) -> list[Node]:
        """Returns the nodes once the singleton can write."""
        nodes = self.start(program=PROGRAM, POOLS="process", **environment)
        wait_until("the first write", lambda: self.write(nodes[0]) == "ok")
        return nodes

    def start_client(self, **environment: str) -> subprocess.Popen[bytes]:
        return self.spawn("client", PROGRAM, POOLS="client", **self.client_environment() | environment)

    def start_embedded(self, **environment: str) -> Node:
        """Adds an embedded node without a vote, which also calls."""
        node = self.add_node(votes=False)
        return node.start(f"--join={self.nodes[0].address}", program=PROGRAM, POOLS="embedded", **environment)

    def stop_callers(self, *callers: subprocess.Popen[bytes]) -> None:
        (self.path / "stop").touch()
        for caller in callers:
            assert caller.wait(TIMEOUT_SECONDS) == 0

    def new_id(self) -> str:
        return f"http-{next(self.ids)}"

    def call(self, node: Node, path: str, timeout_ms: int = 2000) -> tuple[str, str]:
        """Sends one call with a new ID, and returns that and the outcome."""
        call = self.new_id()
        try:
            status = node.request_once("POST", f"/pools/{path}?timeout_ms={timeout_ms}", {"id": call}).status
        except ConnectionRefusedError:
            return call, "not_executed"
        except (OSError, http.client.HTTPException):
            return call, "unknown_outcome"
        known = {200: "ok", 429: "not_executed", 503: "not_executed"}
        return call, known.get(status, "rejected" if status < 500 else "unknown_outcome")

    def write(self, node: Node) -> str:
        return self.call(node, "writer/Write")[1]

    def holder(self, node: Node, pool: str = "writer", **fields: str) -> Any:
        """The `node` and `token` of a singleton or a key's instance, once it responds through this node."""
        def response() -> Any:
            body = {"id": self.new_id(), **fields}
            result = node.request("POST", f"/pools/{pool}/Work?timeout_ms=2000", body)
            return result.status == 200 and result.json()
        return wait_until(f"an instance of {pool}", response)

    def lines(self, file: str) -> Lines:
        path = self.path / file
        return [line.split() for line in path.read_text().split("\n")[:-1]] if path.exists() else []

    def successes(self) -> collections.Counter[str]:
        """By caller and kind, such as "client-work"."""
        return collections.Counter(call.rpartition("-")[0] for _, call, outcome in self.lines("outcomes")
                                   if outcome == "ok")

    def wait_for_calls(self, *streams: str) -> None:
        before = self.successes()
        wait_until(f"calls of {streams}", lambda: set(streams) <= set(self.successes() - before))

    def ledger(self, node: Node) -> list[tuple[str, int]]:
        entries: list[tuple[str, int]] = []
        while page := node.ok("POST", "/actors/ledger/Read?timeout_ms=60000",
                              {"from": len(entries)}).json()["entries"]:
            entries += [(entry["id"], int(entry["token"])) for entry in page]
        return entries

    def history(self, node: Node) -> History:
        return History(self.lines("executions"), self.lines("outcomes"), self.ledger(node))
