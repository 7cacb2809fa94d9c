# SPDX-License-Identifier: BSD-3-Clause
"""Writers of every kind of data. Each repeats a write until it succeeds, so the expected state is exact."""
import contextlib
import http.client
import itertools
import json
import random
import threading
import time
import urllib.parse

from cluster import FULL_RUN, TIMEOUT_SECONDS, Response, wait_until
from deployment import IN_KEYSPACE
from etcd_json import decoded, encoded

RETRIED = (429, 503, 504, 507)
REVISION_MAX = 10 ** 14


class Client(contextlib.AbstractContextManager):
    """Keeps its connections open. It fails over among all nodes, unless it is given one."""

    def __init__(self, cluster, node=None, token=None):
        self.cluster = cluster
        self.token = token or cluster.token
        self.node = node
        self.connections = {}
        self.turn = 0

    def __exit__(self, *_):
        for connection in self.connections.values():
            connection.close()

    def attempt(self, node, method, path, body, headers, as_user, etcd):
        place = (node, as_user, etcd)
        if place not in self.connections:
            self.connections[place] = node.connect(None if as_user else "admin", etcd)
        connection = self.connections[place]
        try:
            connection.request(method, path, body, headers)
            response = connection.getresponse()
            return Response(response.status, response.headers, response.read())
        except (OSError, http.client.HTTPException) as error:
            connection.close()
            return Response(503, None, repr(error).encode())

    def send(self, method, path, body=None, once=None, as_user=False, etcd=False):
        """Returns the successful response. `once` is an idempotency key."""
        headers = {"Idempotency-Key": once} if once else {}
        if as_user:
            headers["Authorization"] = ("" if etcd else "Bearer ") + self.token
        content = encoded(body) if isinstance(body, dict) else body
        deadline = time.monotonic() + 2 * TIMEOUT_SECONDS
        while True:
            nodes = self.cluster.nodes
            self.turn += 1
            node = self.node or nodes[self.turn % len(nodes)]
            response = self.attempt(node, method, path, content, headers, as_user, etcd)
            if response.status == 200:
                return response
            assert response.status in RETRIED and time.monotonic() < deadline, \
                f"{node.name}: {method} {path}: {response.status} {response.body[:300]}"
            time.sleep(0.05)

    def scan(self, base, prefix, as_user=False):
        after = ""
        while True:
            page = self.send("GET", f"{base}/kv?prefix={prefix}{after}", as_user=as_user).json()
            yield from page["entries"]
            if not page.get("next"):
                return
            after = "&after=" + urllib.parse.quote(page["next"], safe="")


class Writes:
    """A numbered series of writes. Write `number` goes to the slot `number % slots`.

    `read` returns how many writes each slot has received.
    """
    slots = 8
    pause = 0.05

    def __init__(self, name):
        self.name = name
        self.acknowledged = 0
        self.awaited = 0  # Up to this count, the writer takes only the shortest pause.

    def expected(self, count):
        return {slot: len(range(slot, count, self.slots)) for slot in range(min(count, self.slots))}

    def once(self, number, step=""):
        return f"{self.name}-{number}{step}"


class Keys(Writes):
    """Values of `size` bytes over HTTP, as a user who has only a prefix."""

    def __init__(self, name, size, slots, base=""):
        super().__init__(name)
        self.size = size
        self.slots = slots
        self.base = base
        self.revisions = {}

    def value(self, number):
        return random.Random(f"{self.name}-{number}").randbytes(self.size // 2).hex()

    def write(self, client, number):
        response = client.send("PUT", f"{self.base}/kv/app/{self.name}/{number % self.slots}",
                               self.value(number), self.once(number), as_user=True)
        shard, revision = response.headers["X-Quorate-Shard"], response.json()["revision"]
        highest = self.revisions.get(shard, 0)
        # A repeated write may return its first result.
        assert revision > highest or number < self.acknowledged, f"revision {revision} after {highest}"
        assert revision < REVISION_MAX, f"revision {revision} is not exact in every JSON library"
        self.revisions[shard] = max(revision, highest)

    def read(self, client):
        counts = {}
        for entry in client.scan(self.base, f"app/{self.name}/", as_user=True):
            slot = int(entry["key"].rpartition("/")[2])
            counts[slot] = entry["version"]
            assert entry["value"] == self.value(slot + (entry["version"] - 1) * self.slots), entry["key"]
        return counts


class EtcdKeys(Writes):
    """The etcd API has no idempotency keys, so each put compares the key's version."""

    def write(self, client, number):
        key = b"app/etcd/%d" % (number % self.slots)
        version = number // self.slots
        client.send("POST", "/v3/kv/txn", etcd=True, as_user=True, body={
            "compare": [{"key": key, "target": "VERSION", "result": "EQUAL", "version": version}],
            "success": [{"request_put": {"key": key, "value": b"%d" % number}}]})

    def read(self, client):
        pairs = client.send("POST", "/v3/kv/range", {"key": b"app/etcd/", "range_end": b"app/etcd0"},
                            etcd=True, as_user=True).json().get("kvs", [])
        return {int(decoded(pair["key"]).rpartition(b"/")[2]): int(decoded(pair["value"])) // self.slots + 1
                for pair in pairs}


class Leases(Writes):
    """Each write grants a lease with one key, and every second one revokes it again."""
    pause = 0.25

    def write(self, client, number):
        lease = client.send("POST", "/leases", {"ttl_ms": 86_400_000}, self.once(number)).json()["id"]
        client.send("PUT", f"/kv/leased/{number}?lease={lease}", "held", self.once(number, "-put"))
        if number % 2:
            client.send("DELETE", f"/leases/{lease}", once=self.once(number, "-revoke"))

    def expected(self, count):
        return dict.fromkeys(range(0, count, 2), 1)

    def read(self, client):
        entries = list(client.scan("", "leased/"))
        for entry in entries[:2] + entries[-2:]:
            keys = client.send("GET", f"/leases/{entry['lease']}").json()["keys"]
            assert [key["key"] for key in keys] == [entry["key"]], keys
        return {int(entry["key"].rpartition("/")[2]): entry["version"] for entry in entries}


class Appends(Writes):
    slots = 1
    first = None  # The index of write 0. A cluster that begins with a snapshot has earlier entries.

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.indices = {}

    def write(self, client, number):
        response = client.send("POST", "/append_log", {"key": "k", "value": number}, self.once(number))
        index = response.json()["index"]
        if self.first is None:
            self.first = index
        # A write follows the one before it, unless a restore or a recovery has made the indices jump.
        step = index - self.indices.get(number - 1, index - 1)
        assert step == 1 or step >= 10_000, response.body
        self.indices[number] = index

    def read(self, client):
        count, page = 0, {"next": self.first}
        while (page := client.send("GET", f"/log?from={page['next']}&limit=1000").json())["entries"]:
            entries = page["entries"]
            assert [entry["value"] for entry in entries] == list(range(count, count + len(entries)))
            count += len(entries)
        return {0: count}


class Roles(Writes):
    slots = 3
    pause = 0.4

    def write(self, client, number):
        grants = [{"verbs": ["read"], "key": str(number)}]
        client.send("PUT", f"/access/roles/team-{number % self.slots}", {"grants": grants}, self.once(number))

    def read(self, client):
        roles = client.send("GET", "/access/roles").json()["roles"]
        numbers = [int(role["grants"][0]["from"]) for role in roles if role["name"].startswith("team-")]
        return {number % self.slots: number // self.slots + 1 for number in numbers}


class Deposits(Writes):
    def __init__(self, name, base=""):
        super().__init__(name)
        self.path = f"{base}/actors/{name}/Deposit"

    def write(self, client, number):
        client.send("POST", self.path, {"account": str(number % self.slots), "amount": 1}, self.once(number))

    def read(self, client):
        balances = {slot: client.send("POST", self.path, {"account": str(slot)}).json().get("amount")
                    for slot in range(self.slots)}
        return {slot: amount for slot, amount in balances.items() if amount}


class Workload:
    def __init__(self, cluster):
        self.cluster = cluster
        # The full run has 64 MB of long values in each place, more than the log and the caches hold.
        long_values = (100_000, 640) if FULL_RUN else (10_000, 100)
        self.kinds = [Keys("short", 20, 30), Keys("long", *long_values), EtcdKeys("etcd"),
                      Leases("leases"), Appends("log"), Roles("roles"), Deposits("bank"),
                      Keys("sharded", 20, 30, IN_KEYSPACE),
                      Keys("sharded-long", *long_values, IN_KEYSPACE),
                      Deposits("savings", IN_KEYSPACE)]
        self.failure = None

    def fill(self):
        with Client(self.cluster) as client:
            for kind in self.kinds:
                for number in range(kind.slots):
                    kind.write(client, number)
                kind.acknowledged = kind.slots
            for base in ("", IN_KEYSPACE):
                client.send("PUT", f"{base}/kv/lasting?ttl_ms=30d", "kept")

    def write_until(self, stop, kind):
        try:
            with Client(self.cluster) as client:
                due = 0
                while not stop.wait(Writes.pause):
                    if time.monotonic() >= due or kind.acknowledged < kind.awaited:
                        kind.write(client, kind.acknowledged)
                        kind.acknowledged += 1
                        due = time.monotonic() + kind.pause
        except Exception as error:
            self.failure = self.failure or f"{kind.name}: {error!r}"

    @contextlib.contextmanager
    def running(self):
        """Writes all kinds while the block runs, and shows afterwards that each of them still progresses."""
        stop = threading.Event()
        threads = [threading.Thread(target=self.write_until, args=(stop, kind), daemon=True)
                   for kind in self.kinds]
        for thread in threads:
            thread.start()
        try:
            yield
            self.wait_for_progress()
        finally:
            stop.set()
        for thread in threads:
            thread.join()
        assert not self.failure, self.failure

    def marks(self):
        return {kind.name: kind.acknowledged for kind in self.kinds}

    def wait_for_progress(self):
        # The first acknowledgement may belong to a write that began earlier.
        for kind in self.kinds:
            kind.awaited = kind.acknowledged + 2
        wait_until("writes of every kind", lambda: self.failure or all(
            kind.acknowledged >= kind.awaited for kind in self.kinds))
        assert not self.failure, self.failure

    def outrun_the_log(self):
        """Writes more than the logs of group 0 and of one shard keep."""
        with Client(self.cluster) as client:
            for base, number in itertools.product(("", IN_KEYSPACE), range(6)):
                client.send("PUT", f"{base}/kv/%7Bballast%7D{number}", bytes(500_000))
        self.wait_for_progress()

    def check(self):
        """Every node returns each acknowledged write, once. Requires that the load has stopped."""
        for node in self.cluster.nodes:
            with Client(self.cluster, node) as client:
                for kind in self.kinds:
                    found, expected = kind.read(client), kind.expected(kind.acknowledged)
                    assert found == expected, f"{node.name}: {kind.name}: {differences(found, expected)}"

    def check_expiry(self):
        node = self.cluster.nodes[0]
        for base in ("", IN_KEYSPACE):
            node.ok("PUT", f"{base}/kv/brief?ttl_ms=1", "gone")
        for base in ("", IN_KEYSPACE):
            wait_until("a key to expire", lambda: node.request("GET", f"{base}/kv/brief").status == 404)
            assert node.ok("GET", f"{base}/kv/lasting").body == b"kept"

    def check_and_complete(self, marks):
        """Checks that the writes before `marks` have survived a rollback, and repeats the later ones."""
        with Client(self.cluster) as client:
            for kind in self.kinds:
                found = kind.read(client)
                lost = {slot: count for slot, count in kind.expected(marks[kind.name]).items()
                        if found.get(slot, 0) < count}
                assert not lost, f"{kind.name}: lost {json.dumps(lost)}"
                for number in range(marks[kind.name], kind.acknowledged):
                    kind.write(client, number)
                # A new write shows that revisions have not gone back.
                kind.write(client, kind.acknowledged)
                kind.acknowledged += 1


def differences(found, expected):
    return [f"slot {slot} has {found.get(slot)} writes, not {expected.get(slot)}"
            for slot in sorted(found.keys() | expected.keys()) if found.get(slot) != expected.get(slot)][:5]
