# SPDX-License-Identifier: BSD-3-Clause
"""An upgraded cluster converts its key-value rows without a write, and loses no value or history."""
import http.client
import json
import re
import sys
import unittest

from cluster import BUILD, ROOT, wait_until

sys.path.append(str(ROOT / "tests/released"))

from archived_cluster import ArchivedCluster  # noqa: E402


class ConversionTest(unittest.TestCase):
    def test_an_idle_cluster_converts_its_rows_at_level_5(self):
        cluster = self.enterContext(ArchivedCluster(BUILD, "4716c50/raft-stopped"))
        cluster.start()

        def send(method, path, body=None):
            separator = "&" if "?" in path else "?"
            content = json.dumps(body) if isinstance(body, dict) else body
            return cluster.request("n1", f"{path}{separator}timeout_ms=60000", method, content)

        def ok(*request):
            status, response = send(*request)
            self.assertEqual(status, 200, response)
            return response

        def live_bytes(node):
            found = re.search(r"^quorate_kv_live_bytes\S* (\S+)", cluster.request(node, "/metrics")[1], re.M)
            return float(found[1]) if found else 0

        for lease in ok("GET", "/leases")["leases"]:
            send("DELETE", f"/leases/{lease['id']}")
        first = ok("PUT", "/kv/long/0", "a" * 5000)["revision"]
        values = {f"long/{number}": str(number) * 600_000 for number in range(5)}
        for key, value in values.items():
            ok("PUT", "/kv/" + key, value)
        self.assertEqual(live_bytes("n1"), 0)

        wait_until("the members to report their level",
                   lambda: send("PUT", "/cluster/level", {"level": 5})[0] == 200)
        wait_until("the conversion", lambda: all(live_bytes(node) > 3_000_000 for node in cluster.members))
        cluster.kill()
        cluster.start()

        for key, value in values.items():
            self.assertEqual(ok("GET", "/kv/" + key), value)
        ok("PUT", "/kv/long/0", "b" * 5000)
        self.assertEqual(ok("GET", f"/kv/long/0?revision={first}"), "a" * 5000)

        connection = http.client.HTTPConnection(cluster.http_address("n1"), timeout=90)
        self.addCleanup(connection.close)
        connection.request("GET", f"/watch?key=long/0&previous=true&from={first}")
        response = self.enterContext(connection.getresponse())
        blocks = (json.loads(line[6:]) for line in response if line.startswith(b"data: "))
        previous = None
        for value in "a" * 5000, values["long/0"], "b" * 5000:
            event, = next(blocks)["events"]
            self.assertEqual(event["entry"]["value"], value)
            self.assertEqual(event.get("previous", {}).get("value"), previous)
            previous = value
