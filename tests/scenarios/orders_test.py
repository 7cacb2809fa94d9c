# SPDX-License-Identifier: BSD-3-Clause
"""The order sample as real processes: killed at random moments, and restored from backups."""
import collections
import os
import random
import re
import subprocess
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from cluster import BUILD, TIMEOUT_SECONDS, Cluster, wait_until

PROGRAM = BUILD / "samples/orders/orders"
SEED = int(os.environ.get("QUORATE_SEED", "1"))
KEYSPACES = ["orders", "amounts"]
FINAL = {"paid", "declined", "expired", "sold out"}
DAY = 86_400


class Shop(Cluster):
    """The sample's nodes, mailer and client."""

    def __init__(self, size, keyspaces=KEYSPACES):
        rows = ", ".join(f'{{ name = "{name}", shards = 2, replicas = {size}, machine = "services" }}'
                         for name in keyspaces)
        super().__init__(size, settings=f"keyspaces = [{rows}]" if rows else "", tls=False)
        self.processes = {}
        self.keyspaces = keyspaces

    def launch(self, name):
        """Starts a node or the mailer."""
        arguments = ["mailer"] if name == "mailer" else ["node", "shop.conf", name, name]
        if name == "mailer":
            # remote_cluster throws if no HTTP endpoint responds within 5 s.
            for node in self.nodes:
                wait_until(f"{node.name} to respond", lambda: node.request("GET", "/livez").status == 200)
        self.processes[name] = self.spawn(name, PROGRAM, *arguments, **self.client_environment())

    def kill(self, name):
        process = self.processes[name]
        assert process.poll() is None, f"{name} has ended by itself"
        process.kill()
        process.wait()

    def open(self):
        (self.path / "shop.conf").write_text(self.config())
        for node in self.nodes:
            self.launch(node.name)
        self.nodes[0].wait_until_ready()
        for keyspace in self.keyspaces:
            self.nodes[0].wait_until_stable(keyspace)

    def attempt(self, *arguments):
        """Returns whether a command of the client succeeded, and what it printed."""
        result = subprocess.run([PROGRAM, *map(str, arguments)], capture_output=True, text=True,
                                timeout=TIMEOUT_SECONDS, env=os.environ | self.client_environment())
        assert result.returncode in (0, 1), (arguments, result)
        return result.returncode == 0, (result.stdout + result.stderr).strip()

    def call(self, *arguments, or_rejected_with=None):
        """Repeats a command until it is answered, so it must be harmless to execute twice."""
        def answered():
            succeeded, text = self.attempt(*arguments)
            return (succeeded or (or_rejected_with and re.match(or_rejected_with, text))) and [text]
        return wait_until(f"the response to {arguments}", answered)[0]

    def amount(self, actor, name):
        return int(self.call(actor, name, 0))

    def supply(self, actor, name, amount):
        """Returns the amount afterwards. It is a multiple of `amount` if a slow command was repeated."""
        return int(self.call(actor, name, amount))

    def place(self, order, customer="ada", item="lamp", price=1, seconds=DAY):
        self.call("place", order, customer, item, price, seconds, or_rejected_with="the order exists")

    def pay(self, order):
        self.call("pay", order, or_rejected_with="the order is (?!reserving)")

    def wait_for_status(self, order, statuses):
        return wait_until(f"{order} to be one of {statuses}",
                          lambda: (status := self.call("status", order)) in statuses and status)

    def backlog(self, kind, keyspace="orders"):
        response = self.nodes[0].request("GET", f"/keyspaces/{keyspace}/actors/backlog")
        return sum(shard[kind] for shard in response.json()["shards"]) if response.status == 200 else None

    def wait_until_idle(self):
        wait_until("all timers and messages", lambda: all(
            self.backlog(kind, keyspace) == 0 for keyspace in KEYSPACES for kind in ("timers", "messages")))

    def mails(self):
        """Returns the event ID and the order of each mail."""
        return re.findall(r"^mail (\S+) to \S+: (\S+) is paid$", self.log("mailer"), re.MULTILINE)

    def wait_for_mails(self, orders):
        wait_until(f"the mails for {orders}", lambda: {order for _, order in self.mails()} >= set(orders))


Order = collections.namedtuple("Order", "name customer item price seconds is_paid_for")


class KillTest(unittest.TestCase):
    def test_orders_finish_and_nothing_is_lost_although_all_processes_are_killed(self):
        generator = random.Random(SEED)
        shop = self.enterContext(Shop(3))
        shop.open()
        stock = {item: shop.supply("stock", item, count) for item, count in [("lamp", 1000), ("vase", 3)]}
        money = {name: shop.supply("payments", name, cents) for name, cents in [("ada", 9000), ("bob", 60)]}
        shop.launch("mailer")

        # Each process alone, then all at once.
        names = list(shop.processes)
        victims = [[name] for name in generator.sample(names, len(names))]
        victims.insert(generator.randrange(len(victims)), names)
        victims.append(generator.sample(names[:3], 2))
        orders = []

        def buy(order):
            shop.place(*order[:5])
            if order.is_paid_for:
                shop.pay(order.name)

        with ThreadPoolExecutor(4) as customers:
            for group in victims:
                for _ in range(8):
                    pays = generator.random() < 0.7
                    # Some payments race with the expiry.
                    seconds = generator.choice([0, 1, DAY, DAY] if pays else [0, 1, 2])
                    orders.append(Order(f"o{len(orders)}", generator.choice(list(money)),
                                        generator.choice(["lamp", "lamp", "vase"]), generator.randint(5, 40),
                                        seconds, pays))
                purchases = [customers.submit(buy, order) for order in orders[-8:]]
                # Waiting for a purchase puts the kill among the others, however slow the machine is.
                purchases[generator.randrange(4)].result()
                time.sleep(generator.uniform(0, 0.03))
                for name in group:
                    shop.kill(name)
                time.sleep(generator.uniform(0, 0.7))
                for name in group:
                    shop.launch(name)
                for purchase in purchases:
                    purchase.result()

        statuses = {order: shop.wait_for_status(order.name, FINAL) for order in orders}
        shop.wait_until_idle()
        paid = [order for order in orders if statuses[order] == "paid"]
        self.assertTrue(paid and all(order.is_paid_for for order in paid), statuses)
        self.assertIn("expired", statuses.values())
        for item, count in stock.items():
            sold = sum(order.item == item for order in paid)
            self.assertEqual(shop.amount("stock", item) + sold, count, (item, statuses))
        for name, amount in money.items():
            spent = sum(order.price for order in paid if order.customer == name)
            self.assertEqual(shop.amount("payments", name) + spent, amount, (name, statuses))
        self.assertEqual([shop.backlog("dead_letters", keyspace) for keyspace in KEYSPACES], [0, 0])

        shop.wait_for_mails([order.name for order in paid])
        # A mail may be repeated, but only with the same ID.
        self.assertCountEqual([order for _, order in set(shop.mails())], [order.name for order in paid])
        for order, price, result in [("cheap", 1, "paid"), ("dear", 10**9, "declined")] * 2:
            self.assertEqual(shop.call("buy", order, "ada", "lamp", price), result)
        for name in names:
            shop.kill(name)


def keyspace(shop, verb, name, *arguments):
    result = shop.cli("--timeout=60s", "keyspace", verb, name, *arguments)
    assert result.returncode == 0, result.stderr


class WorkerTest(unittest.TestCase):
    def test_a_worker_starts_while_the_first_shard_is_down(self):
        shop = self.enterContext(Shop(3, keyspaces=[]))
        shop.open()
        keyspace(shop, "create", "orders", "--shards=3", "--replicas=1", "--machine=services")
        keyspace(shop, "create", "amounts", "--shards=1", "--replicas=3", "--machine=services")
        [holder] = shop.nodes[0].wait_until_stable("orders")[0]["members"]
        shop.supply("stock", "lamp", 10)
        for number in range(6):
            shop.place(f"o{number}", price=0)
            shop.pay(f"o{number}")
        shop.wait_until_idle()
        shop.kill(holder)
        shop.nodes = [node for node in shop.nodes if node.name != holder]
        shop.launch("mailer")
        wait_until("a mail from another shard", shop.mails)


class BackupTest(unittest.TestCase):
    def test_a_worker_ends_if_its_keyspace_comes_back_with_more_shards(self):
        shop = self.enterContext(Shop(1, keyspaces=[]))
        shop.open()
        keyspace(shop, "create", "orders", "--shards=1", "--replicas=1", "--machine=services")
        shop.launch("mailer")
        wait_until("the cursor",
                   lambda: b"mailer" in shop.cli("actor", "consumers", "--keyspace=orders").stdout)
        keyspace(shop, "drop", "orders")
        keyspace(shop, "create", "orders", "--shards=3", "--replicas=1", "--machine=services")
        wait_until("the worker's end", lambda: "created again with 3 shards" in shop.log("mailer"))

    def test_a_restored_copy_serves_its_events_over_http(self):
        shop = self.enterContext(Shop(1))
        shop.open()
        [node] = shop.nodes
        placed = node.ok("POST", "/keyspaces/orders/actors/orders/Place?wait_for=Failed",
                         {"order": "o1", "customer": "ada", "item": "none", "price": 0})
        keyspace(shop, "backup", "orders", "saved")
        keyspace(shop, "restore", "copy", "saved")
        for name, status in ("copy", 200), ("amounts", 400):
            for method, route in ("PUT", "lease?types=Failed&worker=w&"), ("DELETE", "consumer?"):
                path = f"/keyspaces/{name}/actors/orders/{route}consumer=c&shard=0"
                self.assertEqual(node.request(method, path).status, status)
        connection = node.connect()
        self.addCleanup(connection.close)
        connection.request("GET", "/keyspaces/copy/actors/orders/events?key=o1&from=0")
        with connection.getresponse() as stream:
            self.assertIn(b"data: " + placed.body.replace(b"orders/", b"copy/") + b"\n", stream)

    def test_timers_messages_events_and_cursors_survive_in_another_cluster(self):
        def are_cursors_current():
            shards = old.nodes[0].ok("GET", "/keyspaces/orders/actors/consumers").json()["shards"]
            return all(one["waiting_since_ms"] is None for shard in shards for one in shard["consumers"])

        old = self.enterContext(Shop(1, keyspaces=[]))
        old.open()
        for name in KEYSPACES:
            keyspace(old, "create", name, "--shards=2", "--replicas=1", "--machine=services")
        lamps = old.supply("stock", "lamp", 10)
        money = old.supply("payments", "ada", 10)
        old.launch("mailer")
        for order in "mailed", "unmailed", "unpaid":
            old.place(order)
        old.pay("mailed")
        old.wait_for_mails(["mailed"])
        wait_until("the cursor", are_cursors_current)
        old.kill("mailer")
        old.pay("unmailed")
        old.wait_for_status("unmailed", ["paid"])
        old.place("expiring", seconds=5)
        old.wait_for_status("expiring", ["unpaid", "expired"])

        # Without their target, messages stay in the outbox.
        keyspace(old, "backup", "amounts", "amounts")
        keyspace(old, "drop", "amounts")
        old.place("waiting")
        keyspace(old, "backup", "orders", "orders")
        old.kill("n1")

        new = self.enterContext(Shop(1, keyspaces=[]))
        new.open()
        keyspace(new, "restore", "orders", old.path / "orders")
        self.assertEqual(new.call("status", "waiting"), "reserving")
        keyspace(new, "restore", "amounts", old.path / "amounts")
        new.launch("mailer")
        new.wait_for_status("expiring", ["expired"])
        new.wait_for_status("waiting", ["unpaid"])
        wait_until("the timers of two orders", lambda: new.backlog("timers") == 2)
        for order in "unpaid", "waiting":
            new.pay(order)
        new.wait_until_idle()
        self.assertEqual((new.amount("stock", "lamp"), new.amount("payments", "ada")), (lamps - 4, money - 4))
        new.wait_for_mails(["unmailed", "unpaid", "waiting"])
        self.assertNotIn("mailed", [order for _, order in new.mails()])
        self.assertNotIn(old.mails()[0][0], [event for event, _ in new.mails()])
