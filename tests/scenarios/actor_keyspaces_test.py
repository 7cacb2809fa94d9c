# SPDX-License-Identifier: BSD-3-Clause
"""A keyspace that cannot run its actors is named by --check-config, the log and the doctor."""
import json
import re
import shlex
import subprocess
import unittest

from cluster import BUILD, TIMEOUT_SECONDS, Cluster, wait_until

STARTER = BUILD / "samples/starter/starter"
# The actor seats gets the default machine, and the workflow sale no keyspace.
MISTAKEN = 'keyspaces = [{ name = "seats", shards = 1, replicas = 1 }]'


class ActorKeyspacesTest(unittest.TestCase):
    def check_config(self, settings):
        cluster = self.enterContext(Cluster(1, settings=settings))
        (cluster.path / "check.conf").write_text(cluster.config())
        result = subprocess.run([STARTER, "--config-file=check.conf", "--check-config"], cwd=cluster.path,
                                capture_output=True, text=True, timeout=TIMEOUT_SECONDS)
        self.assertEqual(result.returncode, 0, result.stderr)
        return result.stderr.splitlines()

    def test_check_config_warns_and_accepts(self):
        sales, seats = self.check_config(MISTAKEN)
        self.assertRegex(sales, "^warning: .*keyspace sales cannot run the actor sale .*create sales")
        self.assertRegex(seats, '^warning: .*keyspace seats .* the machine key_value.*machine = "services"')
        rows = ", ".join(f'{{ name = "{name}", machine = "services" }}' for name in ("seats", "sales"))
        self.assertEqual(self.check_config(f"keyspaces = [{rows}]"), [])

    def test_the_cli_finds_the_keyspace_of_an_actor(self) -> None:
        seats = 'keyspaces = [{ name = "seats", shards = 2, replicas = 1, machine = "services" }]'
        cluster = self.enterContext(Cluster(1, settings=seats))
        [node] = cluster.start(program=STARTER)
        node.wait_until_stable("seats")
        wait_until("the enabled commands", lambda: b"pending" not in cluster.cli("actor", "list").stdout)
        reserved = cluster.cli("--timeout=60s", "actor", "call", "seats", "Reserve",
                               '{"seat":"A1","buyer":"ada"}')
        self.assertEqual(reserved.returncode, 0, reserved.stderr)
        for options in [], ["--keyspace=seats"]:
            owner = cluster.cli("--timeout=60s", "actor", "call", *options, "seats", "Owner", '{"seat":"A1"}')
            self.assertEqual(json.loads(owner.stdout), "ada")

    def test_the_log_and_the_doctor_name_a_remedy_that_works(self):
        cluster = self.enterContext(Cluster(1, settings=MISTAKEN))
        [node] = cluster.start(program=STARTER)
        node.wait_until_stable("seats")
        for line in ("keyspace seats cannot run the actor seats, because its machine is key_value",
                     "keyspace sales cannot run the actor sale, because it does not exist"):
            wait_until(line, lambda: re.search(f" W .*{line}", node.log()))

        def findings():
            report = json.loads(cluster.cli("--json", "doctor").stdout)
            return {(kind, one["keyspace"]): one["remedy"] for kind in ("problems", "warnings")
                    for one in report[kind] if one["check"] == "actor_keyspace"}

        call = cluster.cli("actor", "call", "--keyspace=sales", "sale", "Pay")
        self.assertIn(b'need the machine "services"', call.stderr)
        found = findings()
        self.assertEqual(set(found), {("problems", "seats"), ("warnings", "sales")})
        for command in re.findall(r"quorate (keyspace [^,.]+)", " ".join(found.values())):
            result = cluster.cli(*shlex.split(command), "--wait=1m")
            self.assertEqual(result.returncode, 0, (command, result.stderr))
        self.assertEqual(findings(), {})
        owner = node.ok("POST", "/keyspaces/seats/actors/seats/Owner", {"seat": "A1"})
        self.assertEqual(owner.json(), "nobody")
        self.assertEqual(node.log().count("keyspace sales cannot run"), 1)
