# SPDX-License-Identifier: BSD-3-Clause
"""The checkout sample under load: a changed release, a rollback, a crash, an endless loop and a clock."""
import contextlib
import http.client
import itertools
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor

from cluster import BUILD, Cluster, wait_until
from supervisor import Supervisor

PROGRAM = BUILD / "tests/scenarios/actor_node/fragile_checkout"
CHECKOUT = "/keyspaces/checkouts/workflows/checkout"
CUSTOMERS = ("ada", "bob", "cy")
PLENTY = 1_000_000
PRICE = 10


class CheckoutMistakes(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(3))
        self.supervisor = self.enterContext(Supervisor(self.cluster, program=PROGRAM))
        self.turns = itertools.cycle(self.cluster.nodes)
        self.orders = []
        for keyspace in "checkouts", "amounts":
            self.insist("PUT", "/keyspaces/" + keyspace, {"shards": 2, "replicas": 3, "machine": "services"})
            self.cluster.nodes[0].wait_until_stable(keyspace)
        self.add("stock", "lamp", PLENTY)
        for customer in CUSTOMERS:
            self.add("payments", customer, PLENTY)

    def insist(self, method, path, body=None, accepted=(200, 201)):
        """Repeats a request at one node after the other."""
        def attempt():
            with contextlib.suppress(OSError, http.client.HTTPException):
                response = next(self.turns).request_once(method, path, body)
                return response.status in accepted and response
        return wait_until(f"{method} {path} {body}", attempt)

    def add(self, actor, name, amount=0):
        path = f"/keyspaces/amounts/actors/{actor}/Add?wait=true&timeout_ms=60000"
        return int(self.insist("POST", path, {"name": name, "amount": amount}).json())

    def place(self, order, customer="ada"):
        self.insist("POST", CHECKOUT, {"order": order, "customer": customer, "item": "lamp", "price": PRICE})

    def show(self, order):
        return self.insist("GET", f"{CHECKOUT}/run?key={order}").json()

    def buy(self, order, customer):
        self.place(order, customer)
        self.insist("POST", CHECKOUT + "/signals/Pay", {"order": order})
        self.orders.append((order, customer))

    @contextlib.contextmanager
    def load(self):
        done = threading.Event()

        def shop(customer):
            for number in itertools.count():
                self.buy(f"{customer}-{number}", customer)
                if done.wait(0.05):
                    return

        with ThreadPoolExecutor() as pool:
            shoppers = [pool.submit(shop, customer) for customer in CUSTOMERS]
            try:
                yield
            finally:
                done.set()
            for shopper in shoppers:
                shopper.result()

    def await_orders(self):
        goal = len(self.orders) + 12
        wait_until("more orders", lambda: len(self.orders) >= goal)

    def roll_out(self, name, **environment):
        self.cluster.settings = f'program-settings = "{name}"'
        for node in self.cluster.nodes:
            self.supervisor.replace(node, program=PROGRAM, **environment)
            self.await_orders()

    def await_finding(self, text, count=1):
        wait_until(text, lambda: self.cluster.cli("program", "status").stdout.decode().count(text) == count)

    def await_stop(self, order):
        wait_until(f"{order} to stop", lambda: self.show(order)["status"] == "stopped")
        self.assertIn("has crashed or hung", self.show(order)["reason"])
        self.await_orders()

    def test_a_thousand_orders_meet_a_null_pointer_while_a_node_is_down(self):
        self.supervisor.lose(self.cluster.nodes[2])
        self.turns = itertools.cycle(self.cluster.nodes[:2])
        with self.load(), ThreadPoolExecutor(8) as pool:
            self.await_orders()
            list(pool.map(self.place, (f"null-{number}" for number in range(1000))))
            for number in range(0, 1000, 37):
                wait_until("the run to stop", lambda n=number: self.show(f"null-{n}")["status"] == "stopped")
            self.await_orders()
        wait_until("all runs to stop", lambda: 'quorate_workflow_stopped_runs{workflow="checkout"} 1000'
                   in self.insist("GET", "/metrics").body.decode())
        for order, _ in self.orders:
            wait_until(f"{order} to be paid",
                       lambda order=order: self.show(order).get("status_text") == "paid")
        self.assertEqual(self.add("stock", "lamp"), PLENTY - len(self.orders))
        self.assertLessEqual(max(self.supervisor.restarts.values()), 1)

    def test_all_money_and_stock_are_accounted_for(self):
        with self.load():
            self.roll_out("fee", FEE="1")
            self.roll_out("")
            self.assertEqual(self.supervisor.restarts.total(), 0)

            self.place("null")
            self.await_stop("null")
            self.assertEqual(set(self.supervisor.restarts.values()), {1})

            self.place("loop")
            self.await_finding('"loop" has been running', len(self.cluster.nodes))
            self.assertEqual(self.cluster.cli("--timeout=60s", "program", "abort").returncode, 0)
            self.await_stop("loop")

            self.buy("clock", "ada")
            self.await_finding('"clock" has had different results')
            wait_until("the clock's run to stop", lambda: self.show("clock")["status"] == "stopped")
            self.await_orders()
        # After the first crash, runs are tried in probes, which are aborted instead.
        self.assertEqual(set(self.supervisor.restarts.values()), {1})

        # Each replay computes another message, which is accepted for one turn.
        def is_paid(order):
            run = self.show(order)
            if order == "clock" and run["status"] == "stopped":
                self.cluster.cli("workflow", "retry", "checkout", order, "--accept-changes")
            return run.get("status_text") == "paid"

        for order, _ in self.orders:
            wait_until(f"{order} to be paid", lambda order=order: is_paid(order))
        self.assertEqual(self.add("stock", "lamp"), PLENTY - len(self.orders))
        spent = sum(PLENTY - self.add("payments", customer) for customer in CUSTOMERS)
        fees = spent - PRICE * len(self.orders)
        self.assertTrue(0 < fees < len(self.orders), fees)
        wait_until("the fees", lambda: self.add("payments", "fees") == fees)
