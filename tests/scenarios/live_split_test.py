# SPDX-License-Identifier: BSD-3-Clause
"""Keyspaces of actors that get more shards while they serve."""
import itertools
import re
import subprocess
import sys
import threading
import unittest
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

from cluster import BUILD, ROOT, TIMEOUT_SECONDS, Cluster, Node, wait_until

sys.path.insert(0, str(ROOT / "samples/python"))
import quorate  # noqa: E402

WAIT = "?wait=true&timeout_ms=60000"
KEYSPACES = "checkouts", "amounts"
NAMES = 16  # of items, and of customers
SUPPLY = 1_000_000  # of each item, and of each customer's money
PRICE = 3
BUYERS = 4


def shard_count(node: Node, keyspace: str) -> int:
    return len(node.request("GET", "/keyspaces/" + keyspace).json().get("shards", ()))


class Checkout(unittest.TestCase):
    def setUp(self) -> None:
        rows = ", ".join(f'{{ name = "{name}", shards = 1, machine = "services" }}' for name in KEYSPACES)
        # A killed node must be noticed soon, and a stalled machine must not fail requests.
        settings = f"keyspaces = [{rows}]\ntimeouts {{ request = 60s }}"
        self.cluster = self.enterContext(Cluster(settings=settings, tls=False))
        (self.cluster.path / "store.conf").write_text(self.cluster.config())
        for node in self.cluster.nodes:
            self.launch(node)
        self.cluster.nodes[0].wait_until_ready()
        for name in KEYSPACES:
            self.cluster.nodes[0].wait_until_stable(name)
        self.numbers = itertools.count()
        self.paid: list[int] = []
        self.expired: list[int] = []
        self.closing = threading.Event()

    def launch(self, node: Node) -> None:
        node.process = self.cluster.spawn(node.name, BUILD / "samples/checkout/checkout", "node",
                                          "store.conf", node.name, node.name)

    def connect(self) -> quorate.Cluster:
        return quorate.Cluster(*(node.address for node in self.cluster.nodes), identity=None,
                               patience=TIMEOUT_SECONDS)

    def buy(self) -> None:
        """Places orders until the shop closes. Every fourth is left to its timer, which returns the item."""
        with self.connect() as client:
            checkout = client.workflow("checkout")
            while not self.closing.wait(0.05):
                n = next(self.numbers)
                pays = n % 4 != 0
                checkout.start({"order": f"o{n}", "customer": str(n % NAMES), "item": str(n // 3 % NAMES),
                                "price": PRICE, "seconds_to_pay": 900 if pays else 1})
                if pays:
                    checkout.signal("Pay", {"order": f"o{n}"}, idempotency_key=f"pay {n}")
                (self.paid if pays else self.expired).append(n)

    def await_orders(self) -> None:
        goal = len(self.paid) + 12
        wait_until("more orders", lambda: len(self.paid) >= goal)

    def split(self, keyspace: str) -> subprocess.CompletedProcess[bytes]:
        """The command is safe to repeat, which it must be if its node is killed."""
        for _ in range(3):
            result: subprocess.CompletedProcess[bytes] = self.cluster.cli(
                "--timeout=60s", "keyspace", "split", keyspace, "--shards=8", "--wait")
            if result.returncode == 0:
                break
        return result

    def grow_with_kills(self, threads: ThreadPoolExecutor) -> None:
        n1, n2, n3 = self.cluster.nodes
        splits = [threads.submit(self.split, name) for name in KEYSPACES]
        for victim, keyspace, shards in (n3, "checkouts", 2), (n2, "amounts", 4):
            wait_until(f"{shards} shards of {keyspace}", lambda: shard_count(n1, keyspace) >= shards)
            victim.kill()
            self.await_orders()
            self.launch(victim)
            victim.wait_until_ready()
        for split in splits:
            self.assertEqual(split.result().returncode, 0, split.result())
        self.assertEqual([shard_count(n1, name) for name in KEYSPACES], [8, 8])

    def test_money_and_stock_add_up_after_growth_from_1_to_8_shards_under_load_and_with_kills(self) -> None:
        client = self.enterContext(self.connect())

        def add_to_all(actor: str, amount: int) -> list[int]:
            return [client.actor(actor).call("Add", {"name": str(name), "amount": amount})
                    for name in range(NAMES)]

        add_to_all("stock", SUPPLY)
        add_to_all("payments", SUPPLY)
        mailer = self.cluster.spawn("mailer", sys.executable, "-B", ROOT / "samples/checkout/mailer.py",
                                    PYTHONPATH=str(ROOT / "samples/python"),
                                    **self.cluster.client_environment())
        with ThreadPoolExecutor(BUYERS + len(KEYSPACES)) as threads:
            buyers = [threads.submit(self.buy) for _ in range(BUYERS)]
            try:
                wait_until("the first mail", lambda: "is paid" in self.cluster.log("mailer"))
                self.grow_with_kills(threads)
                self.await_orders()
            finally:
                self.closing.set()
                for buyer in buyers:
                    buyer.result()

        for outcome, numbers in ("paid", self.paid), ("expired", self.expired):
            results = {client.workflow("checkout").result(f"o{n}", TIMEOUT_SECONDS) for n in numbers}
            self.assertEqual(results, {outcome})
        sold, bought = Counter(n // 3 % NAMES for n in self.paid), Counter(n % NAMES for n in self.paid)
        self.assertEqual(add_to_all("payments", 0), [SUPPLY - PRICE * bought[name] for name in range(NAMES)])
        # The item of an expired order returns by a message, which may arrive after the order's end.
        left = [SUPPLY - sold[name] for name in range(NAMES)]
        wait_until("the returned items", lambda: sum(add_to_all("stock", 0)) >= sum(left))
        self.assertEqual(add_to_all("stock", 0), left)
        # A mail may be repeated, but only with the same ID.
        mails = set(re.findall(r"^mail (\S+) to \d+: o(\d+)", self.cluster.log("mailer"), re.MULTILINE))
        self.assertCountEqual([int(order) for _, order in mails], self.paid)
        self.assertEqual(len({mail_id for mail_id, _ in mails}), len(mails))
        self.assertIsNone(mailer.poll())
        self.assertNotIn("name the count", self.cluster.log("mailer"))


class Refusal(unittest.TestCase):
    def test_an_undeclared_map_is_refused_by_name_until_a_release_gives_it_a_rule(self) -> None:
        cluster = self.enterContext(Cluster(1))
        program = BUILD / "tests/scenarios/actor_node/actor_node"
        [node] = cluster.start(program=program, BANK_WITHOUT_RULE="1")
        wait_until("the actor", lambda: node.ok("GET", "/actors").json()["actors"][0]["enabled_version"])
        node.ok("PUT", "/keyspaces/accounts" + WAIT, {"shards": 2, "replicas": 1, "machine": "services"})
        path = "/keyspaces/accounts/actors/bank/Deposit" + WAIT
        refused = node.request("POST", path, {"account": "a", "amount": 5})
        self.assertRegex(str(refused.json()), r"balances.*give it a rule")

        node.stop().start(program=program).wait_until_ready()
        for account in "abcdefgh":
            body = {"account": account, "amount": 5}
            wait_until("a deposit", lambda: node.request("POST", path, body).status == 200)
        result = cluster.cli("--timeout=60s", "keyspace", "split", "accounts", "--shards=4", "--wait")
        self.assertEqual(result.returncode, 0, result)
        totals = [node.ok("POST", path, {"account": account, "amount": 5}).json() for account in "abcdefgh"]
        self.assertEqual([int(total["amount"]) for total in totals], [10] * 8)
