# SPDX-License-Identifier: BSD-3-Clause
"""Requests that name a shard, and running workers, after a keyspace was restored with more shards."""
import json
import sys
import threading
import unittest
import urllib.parse

from cluster import ROOT, TIMEOUT_SECONDS, wait_until
from orders_test import Shop, keyspace
from python_actors_test import ACTORS, published, working
from scripted_server import ScriptedServer

sys.path.insert(0, str(ROOT / "samples/python"))
import quorate  # noqa: E402


def double(shop: Shop, name: str) -> None:
    keyspace(shop, "backup", name, "saved")
    keyspace(shop, "drop", name)
    keyspace(shop, "restore", name, "saved", "--shards=4")


class ScriptedTest(unittest.TestCase):
    def test_a_worker_keeps_its_progress_and_order_when_its_keyspace_doubles_during_a_job(self) -> None:
        def node(method: str, path: str) -> tuple[int, str]:
            query, now = dict(urllib.parse.parse_qsl(path.partition("?")[2])), cursors
            if int(query.get("shards", 1)) != len(now):
                return 412, json.dumps({"error": "precondition_failed", "message": "", "shards": len(now)})
            shard = int(query["shard"])
            if method == "GET":
                return 200, published(1) + published(2) if shard == len(now) - 1 else "id: 2\n\n"
            now[shard] = max(now[shard], int(query.get("done", 0)))
            return 200, json.dumps({"epoch": 1, "cursor": now[shard], "lease_ms": 500, "shards": len(now),
                                    "types": ["x::Paid"], "owner": "w", "mine": True, "hand_over": False,
                                    "jobs": []})

        def handle(event: quorate.Event) -> None:
            steps.append(event.position)
            may_finish.wait(TIMEOUT_SECONDS)
            steps.append(-event.position)

        cursors, may_finish = [0], threading.Event()
        steps: list[int] = []
        server = self.enterContext(ScriptedServer(ACTORS, node))
        with working(quorate.Cluster(server.address, identity=None).actor("a"), handle, concurrency=2):
            wait_until("the first job", lambda: steps)
            cursors = [0, 0]
            wait_until("the new lanes", lambda: cursors[0] == 2 and any(
                "events?shard=1&shards=2" in path for path, *_ in server.requests))
            may_finish.set()
            wait_until("both cursors", lambda: cursors == [2, 2])
        self.assertEqual(steps, [1, -1, 2, -2])


class RestoredTest(unittest.TestCase):
    def test_a_shard_is_named_with_the_count(self) -> None:
        shop = self.enterContext(Shop(1, keyspaces=[]))
        shop.open()
        [node] = shop.nodes
        keyspace(shop, "create", "k", "--shards=2", "--replicas=1")
        keys = [f"p/{number:02}" for number in range(20)] + ["{t}/a", "{t}/b"]
        for key in keys:
            node.ok("PUT", "/keyspaces/k/kv/" + urllib.parse.quote(key), "v")
        for query, status in ("shard=1", 200), ("shard=1&shards=2", 200), ("shard=1&shards=4", 412):
            self.assertEqual(node.request("GET", "/keyspaces/k/kv?" + query).status, status)
        double(shop, "k")
        for route in "kv", "watch", "snapshot":
            for query in "shard=1", "shard=1&shards=2", "shard=5&shards=8":
                response = node.request("GET", f"/keyspaces/k/{route}?{query}")
                self.assertEqual((response.status, response.json()["shards"]), (412, 4))
        for query in "shard=4&shards=4", "shard=1&shards=0", "shard=1&shards", "shard=1&shards=x":
            self.assertEqual(node.request("GET", "/keyspaces/k/kv?" + query).status, 400)

        restored = quorate.Cluster(node.address, identity=None).keyspace("k")
        self.assertCountEqual([one[0] for shard in range(4) for one in restored.shard(shard, 4).keys()], keys)
        with self.assertRaises(quorate.Refused) as caught:
            list(restored.shard(1).keys())
        self.assertEqual(caught.exception.shards, 4)

        self.assertIn(b"--shard=N --shards=4", shop.cli("--keyspace=k", "--shard=1", "scan").stderr)
        self.assertEqual(shop.cli("--keyspace=k", "--shard=1", "--shards=4", "scan").returncode, 0)
        keyspace(shop, "backup", "k", "at-one-moment")
        keyspace(shop, "backup", "k", "by-shard", "--local")
        for prefix, count in ("{t}/", 2), ("p/", 20):
            self.assertEqual(int(shop.cli("--keyspace=k", "del", "--prefix", prefix).stdout), count)

    def test_workers_and_waits_continue(self) -> None:
        def place(order: str) -> quorate.Event:
            body = {"order": order, "customer": "ada", "item": "none", "price": 0}
            return orders.call_and_wait("Place", body, "Failed", idempotency_key=order)

        def buy(names: list[str]) -> None:
            for name in names:
                shop.place(name)
                shop.pay(name)
            shop.wait_for_mails(names)

        shop = self.enterContext(Shop(1))
        shop.open()
        shop.supply("stock", "lamp", 100)
        shop.supply("payments", "ada", 100)
        shop.launch("mailer")
        orders = quorate.Cluster(shop.nodes[0].address, identity=None).actor("orders")
        seen: set[object] = set()
        with working(orders, lambda event: seen.add(event.key)):
            buy(["a1", "a2"])
            failed = {name: place(name) for name in ("f1", "f2", "f3", "f4")}
            double(shop, "orders")
            later = [f"b{number}" for number in range(6)]
            buy(later)
            wait_until("the Python worker", lambda: seen >= set(later))
        # The stored response names a shard of two.
        self.assertEqual({name: place(name) for name in failed}, failed)
        listed = json.loads(shop.cli("--json", "--keyspace=orders", "actor", "consumers").stdout)
        self.assertEqual(len(listed["consumers"]), 8)
        self.assertEqual(shop.cli("--keyspace=orders", "actor", "pause").returncode, 0)
