# SPDX-License-Identifier: BSD-3-Clause
"""A restore that gives a keyspace more shards."""
import json
import re
import sys
import unittest
from urllib.parse import quote

from cluster import BUILD, ROOT, TIMEOUT_SECONDS, Cluster, wait_until

sys.path.insert(0, str(ROOT / "samples/python"))
import quorate  # noqa: E402

WAIT = "?wait=true&timeout_ms=60000"


class MoreShards(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster())
        cls.nodes = cls.cluster.start()

    def cli(self, *arguments, code=0):
        result = self.cluster.cli("--timeout=30s", "--json", *arguments)
        self.assertEqual(result.returncode, code, (arguments, result.stdout, result.stderr))
        return result

    def fails(self, message, *arguments):
        self.assertIn(message, self.cli(*arguments, code=1).stderr.decode())

    def entries(self, keyspace):
        found = self.nodes[1].ok("GET", f"/keyspaces/{keyspace}/kv{WAIT}&limit=1000").json()["entries"]
        return [{**entry, "ttl_ms": "ttl_ms" in entry} for entry in found]

    def stored_keys(self, keyspace):
        shards = self.nodes[0].ok("GET", "/keyspaces/" + keyspace).json()["shards"]
        return all("keys" in shard for shard in shards) and sum(shard["keys"] for shard in shards)

    def test_keys_keep_their_values_revisions_and_ttls_and_are_stored_once(self):
        n1 = self.nodes[0]
        n1.ok("PUT", "/keyspaces/users" + WAIT, {"shards": 1})
        for i in range(60):
            key = quote(f"{{u{i % 20}}}/{i}")
            ttl = "&ttl_ms=3600000" if i % 3 == 0 else ""
            n1.ok("PUT", f"/keyspaces/users/kv/{key}{WAIT}{ttl}", "v" * (1 + i * i))
        before = self.entries("users")
        self.cli("keyspace", "backup", "users", "saved")
        self.fails("must be one of 1, 2, 4", "keyspace", "restore", "two", "saved", "--shards=3")
        self.fails("the nodes can take", "keyspace", "restore", "two", "saved", "--shards=1024")
        self.fails("drop it first", "keyspace", "restore", "users", "saved", "--shards=2")
        self.assertEqual(n1.request("GET", "/keyspaces/two").status, 404)

        self.cli("keyspace", "restore", "two", "saved", "--shards=2")
        self.assertEqual(self.entries("two"), before)
        self.cli("keyspace", "backup", "two", "saved-two")
        self.cli("keyspace", "restore", "four", "saved-two", "--shards=4")
        self.cli("keyspace", "restore", "copy", "saved-two")
        for name in "two", "four", "copy":
            self.assertEqual(self.entries(name), before)
            wait_until("the pruning of " + name, lambda name=name: self.stored_keys(name) == len(before))
            self.assertEqual(self.entries(name), before)
            self.assertEqual(n1.request("GET", f"/keyspaces/{name}/kv?shard=0").status, 412)
        self.fails("must be one of 2, 4", "keyspace", "restore", "one", "saved-two", "--shards=1")
        self.assertEqual(list(self.cluster.path.glob("n*/shards/uploads/*")), [])

    def test_an_upload_fills_only_descendants_and_a_later_command_finishes_the_restore(self):
        n1 = self.nodes[0]
        n1.ok("PUT", "/keyspaces/both" + WAIT, {"shards": 2, "machine": "services", "replicas": 1})
        n1.ok("PUT", "/keyspaces/both/kv/a" + WAIT, "kept")  # in shard 0 of 2, and 1 of 4
        self.cli("keyspace", "backup", "both", "saved-both")
        saved = self.cluster.path / "saved-both"
        first = (saved / json.loads((saved / "manifest.json").read_text())["files"][0]).read_bytes()

        def restore(query):
            n1.ok("PUT", "/keyspaces/part/upload?upload=7", first)
            return n1.request("POST", "/keyspaces/part/restore?upload=7&" + query)

        for query in ("shard=2&shards=4", "shard=0&shards=6", "shard=0&shards=1", "shard=4&shards=4",
                      "shards=4", "shard=0"):
            self.assertEqual(restore(query).status, 400, query)
        self.assertEqual(restore("shard=1&shards=4&dry_run=true").status, 200)
        self.assertEqual(n1.request("GET", "/keyspaces/part").status, 404)
        self.assertEqual(restore("shard=0&shards=4").status, 200)
        restored = json.loads(self.cli("keyspace", "restore", "part", "saved-both").stdout)["restored"]
        self.assertLessEqual({1, 2, 3}, {one["shard"] for one in restored})
        self.assertEqual([entry["key"] for entry in self.entries("part")], ["a"])


class Checkout(unittest.TestCase):
    def launch(self, node):
        return self.cluster.spawn(node.name, BUILD / "samples/checkout/checkout", "node", "store.conf",
                                  node.name, node.name)

    def start_mailer(self):
        return self.cluster.spawn("mailer", sys.executable, "-B", ROOT / "samples/checkout/mailer.py",
                                  PYTHONPATH=str(ROOT / "samples/python"),
                                  **self.cluster.client_environment())

    def cli(self, *arguments):
        result = self.cluster.cli("--timeout=30s", *arguments)
        self.assertEqual(result.returncode, 0, result)

    def grow(self, keyspace, shards):
        self.cli("--keyspace=" + keyspace, "actor", "pause")
        self.cli("keyspace", "backup", keyspace, f"{keyspace}-{shards}")
        self.cli("keyspace", "drop", keyspace)
        self.cli("keyspace", "restore", keyspace, f"{keyspace}-{shards}", f"--shards={shards}")

    def test_orders_in_every_stage_finish_once_while_both_keyspaces_grow_from_1_to_8_shards(self):
        rows = ", ".join(f'{{ name = "{name}", shards = 1, machine = "services" }}'
                         for name in ("checkouts", "amounts"))
        self.cluster = self.enterContext(Cluster(settings=f"keyspaces = [{rows}]", tls=False))
        (self.cluster.path / "store.conf").write_text(self.cluster.config())
        processes = [self.launch(node) for node in self.cluster.nodes]
        self.cluster.nodes[0].wait_until_ready()
        for name in "checkouts", "amounts":
            self.cluster.nodes[0].wait_until_stable(name)
        client = self.enterContext(quorate.Cluster(*(node.address for node in self.cluster.nodes),
                                                   identity=None, patience=TIMEOUT_SECONDS))
        checkout = client.workflow("checkout")

        def add(actor, name, amount):
            return client.actor(actor).call("Add", {"name": str(name), "amount": amount})

        def place(numbers):
            for n in numbers:
                checkout.start({"order": f"o{n}", "customer": str(n % 8), "item": str(n % 8), "price": 3})

        def pay(numbers):
            for n in numbers:
                checkout.signal("Pay", {"order": f"o{n}"})

        for name in range(8):
            add("stock", name, 100)
            add("payments", name, 100)
        mailer = self.start_mailer()
        place(range(16))
        pay(range(4))
        for n in range(4):
            checkout.result(f"o{n}", TIMEOUT_SECONDS)
        mailer.kill()
        pay(range(4, 8))  # their mails wait
        self.grow("amounts", 8)
        place(range(16, 32))  # their questions wait in the outbox
        pay(range(8, 20))
        self.grow("checkouts", 2)
        self.cli("--keyspace=amounts", "actor", "resume")
        self.cli("--keyspace=checkouts", "actor", "resume")
        self.grow("checkouts", 8)
        self.cli("--keyspace=checkouts", "actor", "resume")
        processes[0].kill()
        self.start_mailer()
        pay(range(20, 32))

        self.assertEqual([checkout.result(f"o{n}", TIMEOUT_SECONDS) for n in range(32)], ["paid"] * 32)
        self.assertEqual([(add("stock", name, 0), add("payments", name, 0)) for name in range(8)],
                         [(96, 88)] * 8)
        mails = set(re.findall(r"^mail (\S+) to \d: (o\d+)", self.cluster.log("mailer"), re.MULTILINE))
        self.assertCountEqual([order for _, order in mails], [f"o{n}" for n in range(32)])


class UnusedNodes(unittest.TestCase):
    def test_doctor_names_the_nodes_that_too_few_shards_leave_empty(self):
        def warnings():
            found = json.loads(cluster.cli("--json", "doctor").stdout)["warnings"]
            return [one for one in found if one["check"] == "unused_nodes"]

        with Cluster() as cluster:
            n1 = cluster.start()[0]
            self.assertEqual(warnings(), [])
            n1.ok("PUT", "/keyspaces/small" + WAIT, {"shards": 1, "replicas": 1})
            [warning] = wait_until("the warning", warnings)
            self.assertIn("quorate keyspace split small --shards=8", warning["remedy"])
            n1.ok("PUT", "/keyspaces/other" + WAIT, {"shards": 2, "replicas": 1})
            wait_until("its end", lambda: not warnings())
