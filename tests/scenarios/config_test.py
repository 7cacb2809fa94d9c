# SPDX-License-Identifier: BSD-3-Clause
"""Config files: nodes by pattern, variables, encodings, and host names as node names."""
import os
import subprocess
import unittest

from cluster import BUILD, TIMEOUT_SECONDS, Cluster, Node, wait_until
from etcd_mode import EtcdCluster

PROGRAM = BUILD / "runtime/node_runtime"
PATTERN = """cluster {
  name = "demo"  # ${NOT_SET} 🙂
  nodes {
    name = "q-{i}"
    host = "127.0.0.1{i}"
    port = "710{i}"
    http = "127.0.0.1:810{i}"
    count = 2
  }
}
"""
# The text to replace in PATTERN, its replacement, and the beginning of the error.
MISTAKES = [
    ("q-{i}", "q", '4:5: cluster.nodes.name: "q" must contain {i} once'),
    ("q-{i}", "{name}{i}", '4:5: cluster.nodes.name: "{name}" is not known here; known: {i}, ${VARIABLE}'),
    ("q-{i}", "q..{i}", '4:5: cluster.nodes.name: "q..0" is not a valid name: use 1 to 200 characters'),
    ("q-{i}", "q" * 200 + "{i}", '4:5: cluster.nodes.name: "qqq'),
    ("1{i}", "1{j}", '5:5: cluster.nodes.host: "{j}" is not known here; known: {i}, {name}'),
    ('host = "127.0.0.1{i}"', "", "3:3: cluster.nodes.host: missing"),
    ("710{i}", "x{i}", '6:5: cluster.nodes.port: must be a whole number, not "x0" (expanded from "x{i}")'),
    ("810{i}", "8100", "7:5: cluster.nodes.http: 127.0.0.1:8100 is already used by cluster.nodes[0].http"),
    ("count = 2", "", "3:3: cluster.nodes.count: missing"),
    ("= 2", "= 0", "8:5: cluster.nodes.count: 0 is out of range: must be from 1 to 1000"),
    ("= 2", "= 11", "6:5: cluster.nodes.port: 71010 is out of range"),
    ("= 2", "= 2, voters = 3", "8:16: cluster.nodes.voters: 3 is more than cluster.nodes.count"),
    ("= 2", "= 10, voters = 10", "8:17: cluster.nodes.voters: 10 is out of range: must be from 1 to 9"),
    ("= 2", "= 2, votes = 1", "8:16: cluster.nodes.votes: unknown key; did you mean voters?"),
    ("= 2", "= ${NOT_SET}", "8:5: cluster.nodes.count: the environment variable NOT_SET is not set"),
    ("= 2", "= ${COUNT:3}", '8:5: cluster.nodes.count: "${COUNT:3}" is not a variable'),
    ("= 2", "= ${COUNT", "8:13: the variable that begins here has no closing brace"),
    ("= 2", '= "${COUNT"', '8:5: cluster.nodes.count: "${COUNT" has no closing brace'),
    ("= 2", "= " + "${A:-" * 9999 + "}" * 9999, "8:5: cluster.nodes.count: is longer than 1024 bytes"),
    ("nodes {", "replace_empty = 5s, nodes {", "3:3: cluster.replace_empty: must be true or false"),
    ("nodes {", "timeouts { replace-empty = ${NOT_SET:-500}ms }, nodes {",
     "3:14: cluster.timeouts.replace-empty: 500ms is less than cluster.timeouts.suspect"),
]


def zones_of(node: Node, kind: str) -> dict[str, str]:
    return {one["name"]: one.get("zone") for one in node.ok("GET", "/cluster").json().get(kind, [])}


class ReadingTest(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(Cluster(0, tls=False))

    def refusal(self, text: str | bytes, node: str = "absent", **variables: str) -> str:
        """With a valid file, the error lists the names of its nodes."""
        (self.cluster.path / "a.conf").write_bytes(text.encode() if isinstance(text, str) else text)
        result = subprocess.run([PROGRAM, "--config-file=a.conf", f"--node={node}", "--data-dir=data"],
                                cwd=self.cluster.path, env=os.environ | variables, capture_output=True,
                                text=True, timeout=TIMEOUT_SECONDS)
        self.assertEqual((result.returncode, result.stderr.count("\n")), (2, 1), result.stderr)
        return result.stderr

    def test_a_mistake_is_named_with_key_line_and_column(self) -> None:
        for old, new, error in MISTAKES:
            with self.subTest(error):
                self.assertIn("a.conf:" + error, self.refusal(PATTERN.replace(old, new, 1)))

    def test_a_default_applies_to_an_unset_or_empty_variable(self) -> None:
        text = PATTERN.replace("q-", "${FIRST:-${SECOND:-c}}-").replace("= 2", "= ${COUNT:-2}")
        self.assertIn("a-0, a-1, a-2", self.refusal(text, FIRST="a", SECOND="b", COUNT="3"))
        self.assertIn("b-0, b-1\n", self.refusal(text, FIRST="", SECOND="b"))
        self.assertIn("c-0, c-1\n", self.refusal(text))

    def test_a_variable_is_never_syntax(self) -> None:
        text = PATTERN.replace("= 2", '= ${COUNT:-2}, zone = "${ZONE:-a}"')
        for value in ('a", voters = 1 #', "a\n}", "${COUNT:-a}", "{name}"):
            self.assertIn("is not a valid zone", self.refusal(text, ZONE=value))
        self.assertIn("must be a whole number", self.refusal(text, COUNT="2, voters = 1"))

    def test_earlier_settings_keep_their_meaning(self) -> None:
        settings = ('tls { ca = "${X}.pem", certificate = "${X}.pem", key = "${X}.pem" }\n'
                    'observe { traces = "http://127.0.0.1:1/${NOT_SET}" }\ntimeouts { suspect = 1min }\n')
        self.assertIn("${X}.pem", self.refusal(PATTERN.replace("nodes", settings + "nodes"), "q-0", X="x"))

    def test_a_byte_order_mark_and_line_ends_change_neither_values_nor_positions(self) -> None:
        for mark, end in (("", "\r"), ("\ufeff", "\r\n"), ("\ufeff", "\n")):
            text = mark + PATTERN.replace("\n", end)
            with self.subTest(mark=mark, end=end):
                self.assertIn("q-0, q-1", self.refusal(text.encode()))
                self.assertIn('4:5: cluster.nodes.name: "é🙂0"',
                              self.refusal(text.replace("q-", "é🙂").encode()))

    def test_another_encoding_is_refused_with_its_line(self) -> None:
        self.assertIn("is not UTF-8 in line 1; save it as UTF-8", self.refusal(PATTERN.encode("utf-16")))
        self.assertIn("is not UTF-8 in line 2", self.refusal(b"\n# Z\xfcrich\n" + PATTERN.encode()))

    def test_etcd_mode_refuses_automatic_membership(self) -> None:
        for settings in ("replace_empty = true", 'nodes { name = "n{i}", count = 1 }'):
            with EtcdCluster(1, settings=settings) as cluster:
                self.assertIn("in etcd mode, the flags set", cluster.nodes[0].refusal())


class RunningTest(unittest.TestCase):
    def test_a_pattern_gives_voters_and_further_nodes_with_their_own_zones(self) -> None:
        with Cluster(1, tls=False) as cluster:
            [first] = cluster.nodes
            first.address = f"127.0.0.10:{first.http_port}"
            (cluster.path / "a.conf").write_text("""cluster { name = "demo", nodes {
                name = "q-{i}.db", host = "127.0.0.1{i}", port = ${PEER}, http = "127.0.0.1{i}:${HTTP}"
                zone = "${ZONE}", count = 4 } }""", "utf-8-sig")
            for i, zone in enumerate(("a", "b", "", "d")):
                cluster.spawn(f"q{i}", PROGRAM, "--config-file=a.conf", f"--node=q-{i}.db",
                              f"--data-dir=d{i}", ZONE=zone, PEER=str(first.peer_port),
                              HTTP=str(first.http_port))
            first.wait_until_ready()
            voters = {"q-0.db": "a", "q-1.db": "b", "q-2.db": "127.0.0.12"}
            wait_until("the voters", lambda: zones_of(first, "members") == voters)
            wait_until("the fourth node", lambda: zones_of(first, "observers") == {"q-3.db": "d"})

    def test_nodes_with_host_names_bootstrap_join_restart_and_leave(self) -> None:
        with Cluster(0, tls=False) as cluster:
            # The certificate of the first name has an escaped file name. The second name is the longest.
            first, second = Node(cluster, "ca.example"), Node(cluster, ("a" * 63 + ".") * 3 + "internal")
            cluster.run_cert("init", "demo", first.name, second.name)
            cluster.tls, cluster.nodes = True, [first]
            cluster.start()
            cluster.nodes.append(second)
            second.start(f"--join={first.address}").wait_until_ready()
            wait_until("the vote", lambda: zones_of(first, "members").get(second.name))
            first.ok("PUT", "/keyspaces/data", {"shards": 1, "replicas": 2})
            second.ok("PUT", "/keyspaces/data/kv/a?wait=true", "1")
            second.stop().start().wait_until_ready()
            self.assertEqual(second.ok("GET", "/keyspaces/data/kv/a?wait=true").body, b"1")
            self.assertIn(second.name.encode(), cluster.cli("member", "list").stdout)
            self.assertEqual(first.request("POST", "/cluster/nodes", {"name": ".."}).status, 400)
            first.ok("DELETE", "/keyspaces/data?wait=true")
            first.ok("DELETE", "/cluster/nodes/" + second.name)
            wait_until("the removal", lambda: list(zones_of(first, "members")) == [first.name])
