# SPDX-License-Identifier: BSD-3-Clause
"""A client of the actors of tests/scenarios/actor_node, which knows what each of its accounts must hold."""
import collections
import itertools
import random

from cluster import Node, wait_until
from pipelines import HttpPipeline, Request, expect

ACCOUNTS_PER_CLIENT = 900
DRIP_STEPS = 3


class ActorClient:
    """Owns the accounts below `prefix`. Each step sends `depth` requests at once."""

    def __init__(self, node: Node, prefix: str, depth: int, root: str = "") -> None:
        """`root` is the path of the keyspace `orders`."""
        self.prefix = prefix
        self.depth = depth
        self.root = root
        self.http = HttpPipeline(node)
        self.chance = random.Random(prefix)
        self.balances: collections.Counter[str] = collections.Counter()
        self.run_numbers = itertools.count()

    def close(self) -> None:
        self.http.close()

    def new_amounts(self) -> dict[str, int]:
        numbers = self.chance.sample(range(ACCOUNTS_PER_CLIENT), self.depth)
        return {f"{self.prefix}{number}": self.chance.randrange(1, 900) for number in numbers}

    def has_balances(self, accounts: list[str]) -> bool:
        answers = self.http.send_json(Request("POST", "/actors/bank/GetBalance", {"account": account})
                                      for account in accounts)
        return [answer.get("amount", 0) for answer in answers] == [self.balances[one] for one in accounts]

    def commands(self) -> None:
        """Needs BANK_UPGRADED."""
        path = f"{self.root}/actors/savings/Deposit" if self.root else "/actors/bank/Deposit"
        for _ in range(4):
            amounts = self.new_amounts()
            self.balances.update(amounts)
            answers = self.http.send_json(Request("POST", path, {"account": account, "amount": amount})
                                          for account, amount in amounts.items())
            expect("the deposits of " + self.prefix, [answer["amount"] for answer in answers],
                   [self.balances[account] for account in amounts])
        if not self.root:
            expect("the balances of " + self.prefix, self.has_balances(list(amounts)), True)

    def effects(self) -> None:
        """Starts timers, which publish events and send deposits to the bank. Needs BANK_TIMERS."""
        orders = f"{self.root}/actors/orders" if self.root else "/actors/local_orders"
        amounts = self.new_amounts()
        self.http.send(Request("POST", orders + "/Drip", {"account": account, "left": DRIP_STEPS})
                       for account in amounts)
        self.http.send(Request("POST", self.root + "/actors/reminders/Remind",
                               {"account": account, "amount": amount, "after_ms": amount % 2 * 15})
                       for account, amount in amounts.items())
        self.balances.update({account: amount + DRIP_STEPS for account, amount in amounts.items()})
        wait_until("the deposits of " + self.prefix, lambda: self.has_balances(list(amounts)))

    def workflows(self) -> None:
        """Needs BANK_PAYOUTS."""
        path = self.root + "/workflows/payout"
        amounts = {f"{self.prefix}{next(self.run_numbers)}": amount for amount in self.new_amounts().values()}
        self.http.send(Request("POST", path, {"account": key, "amount": amount})
                       for key, amount in amounts.items())
        self.http.send(Request("POST", path + "/signals/GetBalance", {"account": key}) for key in amounts)
        answers = self.http.send_json(Request("GET", f"{path}/result?key={key}") for key in amounts)
        expect("the runs of " + self.prefix, answers,
               [{"status": "completed", "result": amount} for amount in amounts.values()])
