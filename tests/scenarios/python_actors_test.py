# SPDX-License-Identifier: BSD-3-Clause
"""The Python client's calls, waits and workers, against a scripted node and the order sample."""
import contextlib
import importlib
import json
import pickle
import subprocess
import sys
import threading
import unittest
import urllib.parse
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

from cluster import BUILD, ROOT, TIMEOUT_SECONDS, Cluster, wait_until
from scripted_server import DISCONNECT, ScriptedServer

sys.path.insert(0, str(ROOT / "samples/python"))
import quorate  # noqa: E402

ACTORS = 200, '{"actors":[{"name":"a","keyspace":"k","messages":[{"name":"x::Get","kind":"query"}]}]}'


def error(status, code):
    return status, json.dumps({"error": code, "message": code})


def published(position, kind="x::Paid", key="o"):
    event = {"id": str(position), "position": position, "time_ms": 0, "key": key, "type": kind, "body": {}}
    return f"id: {position}\ndata: {json.dumps(event)}\n\n"


@contextlib.contextmanager
def working(actor, handler, consumer="c", types="Paid", **options):
    stop = threading.Event()
    with ThreadPoolExecutor(1) as pool:
        worker = pool.submit(actor.consume, consumer, types, handler, stop=stop, **options)
        try:
            yield
        finally:
            stop.set()
            worker.result()


class ScriptedTest(unittest.TestCase):
    """The node serves shard 1 of 2, which has two events and two other positions."""

    def setUp(self):
        self.log = self.enterContext(mock.patch("quorate._log"))
        self.grant = {"epoch": 1, "cursor": 0, "lease_ms": 10_000, "shards": 2, "time_ms": 7,
                      "types": ["x::Paid"], "owner": "w", "mine": True, "hand_over": False}
        self.claims, self.seen, self.refusal = [], [], None
        self.stream = published(1) + published(2, "x::Other") + published(3) + "id: 4\n\n"

    def actor(self, *responses, patience=TIMEOUT_SECONDS):
        self.server = self.enterContext(ScriptedServer(ACTORS, *(responses or [self.node])))
        return quorate.Cluster(self.server.address, identity=None, patience=patience).actor("a")

    def node(self, method, path):
        query = dict(urllib.parse.parse_qsl(path.partition("?")[2]))
        if self.refusal or query["shard"] == "0":
            return self.refusal or error(503, "no_quorum")
        if method == "GET":
            return 200, self.stream
        grant = self.grant  # A test may replace it meanwhile.
        if query.get("epoch") == str(grant["epoch"]):
            grant["cursor"] = max(grant["cursor"], int(query["done"]))
        if method == "DELETE":
            grant.update(epoch=0, mine=False, hand_over=False)
        self.claims.append((method, query))
        return 200, json.dumps(grant)

    def record(self, event):
        self.seen.append(event.position)

    def wait_for_cursor(self):
        wait_until("the cursor", lambda: self.grant["cursor"] == 4)

    def test_a_query_has_no_unknown_outcome(self):
        with self.assertRaises(quorate.Unreachable) as caught:
            self.actor(DISCONNECT, patience=0).call("Get")
        self.assertNotIsInstance(caught.exception, quorate.UnknownOutcome)
        self.assertRaises(quorate.UnknownOutcome, self.actor(DISCONNECT, patience=0).call, "Pay")

    def test_a_long_wait_does_not_repeat_an_executed_command(self):
        pending = 202, '{"from":5,"key":"o"}'
        actor = self.actor(pending, (200, published(5, "x::Other")), DISCONNECT, (200, published(8)))
        self.assertEqual(actor.call_and_wait("Pay", {}, "Paid").position, 8)
        self.assertEqual(self.server.requests[-1][0], "/keyspaces/k/actors/a/events?from=6&key=o")
        for responses in [pending, error(403, "forbidden")], [error(410, "compacted")]:
            self.assertRaises(quorate.Pending, self.actor(*responses).call_and_wait, "Pay", {}, "Paid")

    def test_a_pending_wait_continues_without_the_command(self) -> None:
        def node(method: str, path: str) -> tuple[int, str]:
            commands.extend([path] if method == "POST" else [])
            return (202, '{"from":5,"key":"o"}') if method == "POST" else (200, self.stream)

        commands: list[str] = []
        actor, self.stream = self.actor(node), published(5, "x::Other")
        with self.assertRaises(quorate.Pending) as first:
            actor.call_and_wait("Pay", {}, "Paid", 0)
        pending, key = first.exception, first.exception.idempotency_key
        self.assertRaises(quorate.Pending, pending.wait, 0)
        self.stream = published(8)
        self.assertEqual(actor.call_and_wait("Pay", {}, "Paid", idempotency_key=key).position, 8)
        self.assertEqual((pending.wait().position, len(commands)), (8, 1))
        actor.call_and_wait("Pay", {"other": 1}, "Paid", idempotency_key=key)
        self.assertEqual(len(commands), 2)  # The node refuses a key that is used for another command.
        self.assertEqual(pickle.loads(pickle.dumps(pending)).idempotency_key, key)

    def test_a_wait_for_erased_events_does_not_stay_pending(self) -> None:
        for responses in [(202, '{"from":5,"key":"o"}'), error(410, "compacted")], [error(410, "compacted")]:
            actor = self.actor(*responses)
            with self.assertRaises(quorate.Pending) as first:
                actor.call_and_wait("Pay", {}, "Paid", idempotency_key="k")
            self.assertRaises(quorate.Refused, actor.call_and_wait, "Pay", {}, "Paid", idempotency_key="k")
            self.assertRaises(quorate.Refused, first.exception.wait)

    def test_events_begin_at_the_call_and_resume_after_the_last_position(self) -> None:
        actor = self.actor((200, "id: 4\n\n"), (200, published(6) + "id: 7\n\n"), DISCONNECT,
                           (200, published(9)), error(410, "compacted"))
        events = actor.events("o")
        self.assertEqual(len(self.server.requests), 2)
        self.assertEqual([next(events).position for _ in range(2)], [6, 9])
        self.assertRaises(quorate.Refused, next, events)
        self.assertEqual([path.partition("?")[2] for path, _, _ in self.server.requests[1:]],
                         ["key=o", "from=5&key=o", "from=8&key=o", "from=8&key=o", "from=10&key=o"])

    def test_events_report_bad_arguments_and_a_cluster_that_is_down(self) -> None:
        actor = self.actor(DISCONNECT, patience=0)
        self.assertRaisesRegex(TypeError, "key", actor.events, None)
        self.assertRaisesRegex(ValueError, "start", actor.events, "o", -1)
        self.assertRaisesRegex(ValueError, "timeout", actor.events, "o", timeout=float("nan"))
        self.assertRaises(quorate.Unreachable, actor.events, "o")

    def test_a_failed_event_is_repeated_unchanged_while_another_shard_is_down(self):
        def fail_once(event):
            self.seen.append((event.position, dict(event.body)))
            event.body["changed"] = True
            if len(self.seen) == 1:
                raise OSError("the mail server is down")

        with working(self.actor(), fail_once, start="newest"):
            self.wait_for_cursor()
        self.assertEqual(self.seen, [(1, {}), (1, {}), (3, {})])
        self.log.exception.assert_called_once()
        self.assertEqual([query["start"] for _, query in self.claims[:2]], ["newest", "7000"])
        self.assertEqual(self.claims[-1][0], "DELETE")

    def test_a_worker_goes_back_to_a_restored_cursor(self):
        with working(self.actor(), self.record):
            self.wait_for_cursor()
            self.grant = self.grant | {"epoch": 2, "cursor": 2}
            self.wait_for_cursor()
        self.assertEqual(self.seen, [1, 3, 3])

    def test_a_slow_handler_keeps_its_lease_and_hands_it_over_afterwards(self):
        def events(*_):
            yield from ((n, quorate.Event("", "x::Paid", {}, None, n, 0)) for n in (1, 3))
            self.server.closing.wait()

        def slow(event):
            self.grant["hand_over"], before = True, len(self.claims)
            wait_until("renewals", lambda: len(self.claims) >= before + 3)
            self.record(event)

        self.grant["lease_ms"] = 1000
        with mock.patch("quorate._read_events", events), working(self.actor(), slow):
            wait_until("the release", lambda: self.grant["epoch"] == 0)
        self.assertEqual((self.seen, self.grant["cursor"]), ([1], 1))

    def test_other_events_go_on_while_a_hand_over_waits_for_a_long_one(self) -> None:
        def events(*_: object) -> Iterator[tuple[int, quorate.Event]]:
            yield 1, quorate.Event("", "x::Paid", {}, "long", 1, 0)
            is_asked.wait(TIMEOUT_SECONDS)
            yield from ((n, quorate.Event("", "x::Paid", {}, "short", n, 0)) for n in (2, 3, 4))
            self.server.closing.wait()

        def handle(event: quorate.Event) -> None:
            if event.key == "long":
                self.grant["hand_over"], before = True, len(self.claims)
                wait_until("renewals", lambda: len(self.claims) >= before + 2)
                is_asked.set()
                wait_until("the other events", lambda: len(self.seen) == 3)
            self.record(event)

        is_asked, self.grant["lease_ms"] = threading.Event(), 1000
        with mock.patch("quorate._read_events", events), working(self.actor(), handle, concurrency=2):
            wait_until("the release", lambda: self.grant["epoch"] == 0)
        self.assertEqual((self.seen, self.grant["cursor"]), ([2, 3, 4, 1], 4))

    def test_a_worker_gives_up_a_shard_whose_event_keeps_failing(self):
        with working(self.actor(), lambda _: 1 / 0, handler_timeout=0.1):
            wait_until("the release", lambda: self.grant["epoch"] == 0)
        self.assertEqual(self.grant["cursor"], 0)

    def reports(self) -> list[dict]:
        return [json.loads(body) for path, _, body in self.server.requests if "shard=1" in path and body]

    def test_concurrent_events_keep_their_keys_order_and_the_cursor_waits(self) -> None:
        def handle(event: quorate.Event) -> None:
            if event.position == 1:
                wait_until("the other key", lambda: self.seen == [3])
                cursors.append(self.grant["cursor"])
            self.record(event)

        cursors: list[int] = []
        self.stream = published(1) + published(2) + published(3, key="p") + "id: 4\n\n"
        with working(self.actor(), handle, concurrency=3):
            self.wait_for_cursor()
        self.assertEqual((self.seen, cursors), ([3, 1, 2], [0]))

    def test_an_event_is_set_aside_after_its_stored_attempts(self) -> None:
        def handle(event: quorate.Event) -> None:
            stored = [job for report in self.reports() for job in report["jobs"] if job["position"] == 1]
            self.seen.append((event.position, stored[-1]["attempts"]))
            raise OSError("no paper")

        self.assertRaisesRegex(quorate.Refused, "level 8", self.actor().consume, "c", "Paid", print,
                               attempts_max=2)
        self.grant["jobs"] = [{"position": 1, "attempts": 1}, {"position": 3, "finished": True}]
        with working(self.actor(), handle, attempts_max=3):
            self.wait_for_cursor()
        self.assertEqual(self.seen, [(1, 2), (1, 3)])
        self.assertEqual([report["set_aside"] for report in self.reports() if "set_aside" in report],
                         ["OSError: no paper"])

    def test_a_request_that_was_not_executed_uses_no_attempt(self) -> None:
        errors = [quorate.Unreachable("busy"), quorate.Unreachable("busy"), quorate.UnknownOutcome("lost")]

        def handle(event: quorate.Event) -> None:
            raise errors.pop(0)

        self.grant["jobs"] = [{"position": 3, "finished": True}]
        with working(self.actor(), handle, attempts_max=1):
            self.wait_for_cursor()
        self.assertEqual([report["set_aside"] for report in self.reports() if "set_aside" in report],
                         ["UnknownOutcome: lost"])

    def test_a_retried_event_reaches_only_its_consumer(self) -> None:
        self.stream = "".join(published(position).replace("data: {", f'retried: {{"consumer":"{name}",')
                              for position, name in [(3, "c"), (4, "other")])
        with working(self.actor(), self.record):
            self.wait_for_cursor()
        self.assertEqual(self.seen, [3])

    def test_workers_with_their_share_ask_for_a_shard_a_few_times_per_lease(self) -> None:
        asks = 0.0
        for own in range(16):
            worker = quorate._Worker(mock.Mock(), {}, 300, 1, 0)
            worker.lanes.extend(quorate._Lane(worker, mock.Mock(), shard) for shard in range(16))
            for lane in worker.lanes:
                lane.owner, lane.mine, lane.stream = f"{lane.shard:x}", lane.shard == own, mock.Mock()
                lane.queue.append(quorate._Job(1, None))
            if own:
                lane = worker.lanes[0]
                lane._plan(10, 0)
                self.assertGreater(lane._claim_due(lane.claim_at), lane.claim_at)
                asks += 10 / (lane.standby_until - lane.granted_at)
        self.assertTrue(3 <= asks <= 8, asks)

    def test_a_task_worker_consumes_events_at_an_old_node_and_claims_once_that_is_refused(self) -> None:
        def node(method: str, path: str) -> tuple[int, str]:
            if "/workflows/" not in path:
                return self.node(method, path)
            if not self.refusal:
                return error(404, "not_found")
            if "/claim" in path:
                stop.set()
            return 200, '{"tasks":[],"lost":[],"renew_ms":3000}'

        stop = threading.Event()
        self.enterContext(mock.patch("quorate._LEVEL_CHECK_SECONDS", TIMEOUT_SECONDS))
        workflow = self.actor(node)._cluster.workflow("a")
        pool = self.enterContext(ThreadPoolExecutor(1))
        self.addCleanup(stop.set)
        worker = pool.submit(workflow.serve, "Paid", "c", self.record, stop=stop, worker="pod")
        self.wait_for_cursor()
        self.refusal = 412, json.dumps({"error": "precondition_failed", "message": "Use task queues."})
        worker.result(TIMEOUT_SECONDS)
        self.assertEqual({query["worker"] for _, query in self.claims}, {"queues:pod"})
        claims = [json.loads(body) for path, _, body in self.server.requests if "/claim" in path]
        self.assertEqual((claims[0]["name"], claims[0]["slots"], claims[-1]["leave"]), ("pod", 1, True))

    def test_invalid_options_are_named(self) -> None:
        actor = self.actor()
        for name, value in ("concurrency", 0), ("attempts_max", -1), ("handler_timeout", -1):
            self.assertRaisesRegex(ValueError, name, actor.consume, "c", "Paid", print, **{name: value})

    def test_a_pool_call_is_repeated_only_if_that_is_safe(self) -> None:
        messages = [{"name": "x::Bill", "idempotent": False}, {"name": "x::Render", "idempotent": True}]
        pools, done = (200, json.dumps({"pools": [{"name": "p", "messages": messages}]})), (200, "7")
        for message, responses, expected in [
                ("Bill", [error(503, "no_instance"), error(429, "overloaded"), done], 7),
                ("Bill", [error(412, "precondition_failed")], quorate.Refused),
                ("Bill", [DISCONNECT, pools], quorate.UnknownOutcome),
                ("Bill", [(503, "a proxy"), pools], quorate.UnknownOutcome),
                ("Render", [DISCONNECT, pools, done], 7),
                ("Render", [error(504, "unknown_outcome")], quorate.UnknownOutcome),
                ("Render", [DISCONNECT, pools, DISCONNECT], quorate.UnknownOutcome)]:
            with self.subTest(responses), ScriptedServer(*responses) as server:
                pool = quorate.Cluster(server.address, identity=None, patience=TIMEOUT_SECONDS).pool("p")
                if expected == 7:
                    self.assertEqual(pool.call(message), 7)
                else:
                    self.assertRaises(expected, pool.call, message)
                self.assertEqual(len(server.requests), len(responses))
                self.assertNotIn("Idempotency-Key", server.requests[0][1])

    def test_a_worker_ends_if_it_loses_access_or_its_handler_cannot_run(self):
        async def never_awaited(_):
            pass

        def revoke(_):
            self.refusal = error(403, "forbidden")

        self.assertRaisesRegex(TypeError, "coroutine", self.actor().consume, "c", "Paid", never_awaited)
        self.assertEqual(self.grant["cursor"], 0)
        self.grant["epoch"] = 2
        self.assertRaisesRegex(quorate.Refused, "forbidden", self.actor().consume, "c", "Paid", revoke)


class OutsideKeyspacesTest(unittest.TestCase):
    def test_protobuf_and_struct_events_come_in_order(self):
        cluster = self.enterContext(Cluster(1, tls=False))
        node, = cluster.start(program=BUILD / "tests/scenarios/actor_node/actor_node", BANK_TIMERS="1")
        client = self.enterContext(quorate.Cluster(node.address, identity=None, patience=TIMEOUT_SECONDS))
        reminders, seen = client.actor("reminders"), []
        result = reminders.call_and_wait("Remind", {"account": "zoë &", "after_ms": 1}, "Reminded")
        with working(reminders, seen.append, types="Reminded, bank.Remind"):
            wait_until("both events", lambda: len(seen) == 2)
        self.assertEqual([event.type for event in seen], ["bank.Remind", "Reminded"])
        self.assertEqual((seen[1].id, seen[1].key, seen[1].body), (result.id, "zoë &", result.body))

    def test_a_message_may_be_a_protobuf_object(self) -> None:
        cluster = self.enterContext(Cluster(1, tls=False))
        subprocess.run(["protoc", f"--python_out={cluster.path}", "bank.proto"],
                       cwd=ROOT / "tests/scenarios/actor_node", check=True)
        try:
            # A Python from pyenv or a virtual environment does not see Debian's packages.
            with mock.patch("sys.path", [str(cluster.path), *sys.path, "/usr/lib/python3/dist-packages"]):
                messages = importlib.import_module("bank_pb2")
        except ModuleNotFoundError:
            self.skipTest("it needs the package python3-protobuf")
        node, = cluster.start(program=BUILD / "tests/scenarios/actor_node/actor_node",
                              BANK_TIMERS="1", BANK_PAYOUTS="1")
        client = self.enterContext(quorate.Cluster(node.address, identity=None, patience=TIMEOUT_SECONDS))
        deposit = messages.Deposit(account="zoë", amount=7)
        self.assertEqual(client.actor("bank").call("Deposit", deposit)["amount"], deposit.amount)
        remind = messages.Remind(account="zoë", after_ms=1)
        self.assertEqual(client.actor("reminders").call_and_wait("Remind", remind, "Reminded").key, "zoë")
        payouts = client.workflow("payout")
        payouts.start(deposit)
        payouts.signal("GetBalance", messages.GetBalance(account="zoë"))
        self.assertEqual(int(payouts.result("zoë", TIMEOUT_SECONDS)), deposit.amount)
        self.assertRaisesRegex(TypeError, "nor a Protobuf", payouts.start, object())

    def test_a_dead_letter_is_retried_for_its_consumer_with_its_id(self) -> None:
        def fail_once(event: quorate.Event) -> None:
            attempts.append(event)
            if len(attempts) == 1:
                raise OSError("no paper")

        self.enterContext(mock.patch("quorate._log"))
        cluster = self.enterContext(Cluster(1, tls=False))
        node, = cluster.start(program=BUILD / "tests/scenarios/actor_node/actor_node", BANK_TIMERS="1")
        client = self.enterContext(quorate.Cluster(node.address, identity=None, patience=TIMEOUT_SECONDS))
        reminders = client.actor("reminders")
        attempts: list[quorate.Event] = []
        others: list[quorate.Event] = []
        first = reminders.call_and_wait("Remind", {"account": "a", "after_ms": 1}, "Reminded")
        with (working(reminders, fail_once, types="Reminded", attempts_max=1),
              working(reminders, others.append, "other", "Reminded")):
            wait_until("the dead letter", lambda: client._json("GET", "/actors/dead_letters")["dead_letters"])
            dead, = client._json("GET", "/actors/dead_letters")["dead_letters"]
            self.assertEqual((dead["consumer"], dead["reason"]), ("c", "OSError: no paper"))
            self.assertEqual(client._json("POST", f"/actors/retry?id={dead['id']}")["count"], 1)
            last = reminders.call_and_wait("Remind", {"account": "a", "after_ms": 1}, "Reminded")
            wait_until("the last event", lambda: len(attempts) >= 3 and len(others) >= 2)
        self.assertEqual([event.id for event in attempts], [first.id, first.id, last.id])
        self.assertEqual([event.id for event in others], [first.id, last.id])


class ShopTest(unittest.TestCase):
    """With TLS, as a user who has grants for the actors and nothing else."""

    def setUp(self):
        self.enterContext(mock.patch("quorate._log"))
        rows = [f'{{ name = "{name}", shards = 2, machine = "services" }}' for name in ("orders", "amounts")]
        self.shop = shop = self.enterContext(Cluster(settings=f"keyspaces = [{','.join(rows)}]",
                                                     protocol="raft", product_timeouts=True))
        (shop.path / "shop.conf").write_text(shop.config())
        for node in shop.nodes:
            node.process = shop.spawn(node.name, BUILD / "samples/orders/orders", "node", "shop.conf",
                                      node.name, node.name)
        shop.nodes[0].wait_until_ready()
        grants = []
        for keyspace, actor in ("orders", "orders"), ("amounts", "stock"), ("amounts", "payments"):
            shop.nodes[0].wait_until_stable(keyspace)
            grants.append({"verbs": ["read", "write"], "service": "actors", "keyspace": keyspace,
                           "prefix": actor + "/"})
        self.token = None
        admin = self.client()
        admin._json("PUT", "/access/roles/shop", json.dumps({"grants": grants}))
        admin._json("PUT", "/access/users/shop", '{"roles":["shop"]}')
        self.token = shop.nodes[0].ok("POST", "/access/tokens", {"user": "shop"}).json()["token"]

    def client(self):
        return self.enterContext(quorate.Cluster(
            *(node.address for node in self.shop.nodes), config=str(self.shop.path / "certs/curl.conf"),
            token=self.token, identity=None, patience=TIMEOUT_SECONDS))

    def test_orders_are_placed_and_mailed_by_two_workers_while_a_node_fails(self):
        cluster, bought, mails = self.client(), [], ([], [])
        orders = cluster.actor("orders")
        lamp = {"customer": "ada", "item": "lamp", "price": 0}

        def buy():
            order = {"order": f"o{len(bought)}"}
            orders.call_and_wait("Place", order | lamp, "Reserved")
            bought.append(orders.call_and_wait("Pay", order, ["Paid", "Failed"]))
            self.assertEqual((bought[-1].name, bought[-1].body), ("Paid", order | {"customer": "ada"}))

        self.assertEqual(cluster.actor("stock").call("Add", {"name": "lamp", "amount": 9999}), 9999)
        self.assertRaisesRegex(quorate.Refused, '"prize" is unknown', orders.call, "Place", {"prize": 1})
        self.assertRaisesRegex(quorate.Refused, "order is unknown", orders.call, "Pay", {"order": "none"})
        self.assertRaisesRegex(quorate.Refused, "Payed", orders.consume, "c", "Payed", print)
        late_events = orders.events("late")
        late = "Place", {"order": "late"} | lamp, "Paid"
        with self.assertRaises(quorate.Pending) as pending:
            orders.call_and_wait(*late, timeout=0.6, any_cause=True)
        with self.assertRaises(quorate.Pending) as in_vain:
            orders.call_and_wait("Place", {"order": "own"} | lamp, "Paid", timeout=0.6)
        for order, awaited, code in ("c1", "Reserved", 0), ("c2", "Paid", 4):
            result = self.shop.cli("actor", "call", "orders", "Place", json.dumps({"order": order} | lamp),
                                   "--keyspace=orders", f"--wait-for={awaited}",
                                   f"--timeout={1 if code else TIMEOUT_SECONDS}s")
            self.assertEqual((result.returncode, b"Reserved" in result.stdout), (code, not code), result)

        self.assertEqual(next(late_events).name, "Reserved")
        with working(self.client().actor("orders"), mails[0].append):
            wait_until("mails of both shards",
                       lambda: buy() or len({mail.id.split("/")[1] for mail in mails[0]}) == 2)
            with working(self.client().actor("orders"), mails[1].append):
                wait_until("the second worker's share", lambda: buy() or mails[1])
                self.shop.nodes[0].kill()
                buy()
                wait_until("all mails", lambda: {mail.id for mail in mails[0] + mails[1]} ==
                           {event.id for event in bought})

        self.assertEqual(orders.call("Status", {"order": "late"}), "unpaid")
        paid = orders.call_and_wait("Pay", {"order": "late"}, "Paid")
        again = {"idempotency_key": pending.exception.idempotency_key, "any_cause": True}
        self.assertEqual(orders.call_and_wait(*late, **again), paid)
        self.assertEqual(self.client().actor("orders").call_and_wait(*late, **again), paid)
        orders.call_and_wait("Pay", {"order": "own"}, "Paid")
        self.assertRaises(quorate.Pending, in_vain.exception.wait, 0.6)
        self.assertEqual(next(late_events), paid)  # It was read from the node that has failed.
        late_events.close()
        self.assertEqual(next(orders.events("late", 0)).name, "Reserved")
        for start in None, paid.position + 1:
            self.assertEqual(list(orders.events("late", start, timeout=0.5)), [])
