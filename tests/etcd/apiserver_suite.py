# SPDX-License-Identifier: BSD-3-Clause
"""kube-apiserver on three nodes with TLS, and what a killed node costs its writes."""
import itertools
import json
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from apiserver import CONFIG_MAPS, ApiServer, config_map
from cluster import wait_until
from store import Store

WRITERS = 8
WRITE_INTERVAL_SECONDS = 0.05
SECONDS_AFTER_KILL = 12


class Kubernetes(unittest.TestCase):
    def test_the_apiserver_works_before_and_after_a_node_is_killed(self):
        with Store() as store:
            store.use_limited_user("apiserver")
            self.api = ApiServer(store, "--event-ttl=3s")
            self.check_objects("before")
            self.check_writes_while_killing(store.most_important_node())
            self.check_objects("after")

    def check_objects(self, name):
        api, path = self.api, f"{CONFIG_MAPS}/{name}"
        start = api.ok("GET", CONFIG_MAPS)["metadata"]["resourceVersion"]
        version = api.ok("POST", CONFIG_MAPS, config_map(name, "1"))["metadata"]["resourceVersion"]
        api.ok("PUT", path, config_map(name, "2", version))
        self.assertEqual(api.request("PUT", path, config_map(name, "stale", version))[0], 409)
        api.ok("DELETE", path)
        with api.connect() as connection:
            stream = api.send(connection, "GET", f"{CONFIG_MAPS}?watch=true&resourceVersion={start}")
            events = [json.loads(stream.readline()) for _ in range(3)]
        self.assertEqual([(event["type"], event["object"]["data"]["value"]) for event in events],
                         [("ADDED", "1"), ("MODIFIED", "2"), ("DELETED", "2")])

        roles, names, token = "/apis/rbac.authorization.k8s.io/v1/clusterroles", [], ""
        while token is not None:
            page = api.ok("GET", f"{roles}?limit=10&continue={token}")
            names += [item["metadata"]["name"] for item in page["items"]]
            token = page["metadata"].get("continue")
        self.assertGreater(len(names), 10)
        self.assertEqual(names, list(api.versions(roles)))

        events = "/api/v1/namespaces/default/events"
        api.ok("POST", events, {"metadata": {"name": name}, "involvedObject": {"namespace": "default"}})
        wait_until("the event's lease to end", lambda: api.request("GET", f"{events}/{name}")[0] == 404)

    def write(self, writer, stop, writes):
        with self.api.connect() as connection:
            for number in itertools.takewhile(lambda _: not stop.wait(WRITE_INTERVAL_SECONDS),
                                              itertools.count()):
                name, began = f"w{writer}-{number}", time.monotonic()
                response = self.api.send(connection, "POST", CONFIG_MAPS, config_map(name, ""))
                response.read()
                writes.append((name, response.status == 201, began, time.monotonic()))

    def check_writes_while_killing(self, node):
        stop, writes = threading.Event(), []
        with ThreadPoolExecutor(WRITERS) as pool:
            writers = [pool.submit(self.write, writer, stop, writes) for writer in range(WRITERS)]
            try:
                wait_until("the first writes", lambda: len(writes) >= 30 * WRITERS)
                killed = time.monotonic()
                node.kill()
                time.sleep(SECONDS_AFTER_KILL)
            finally:
                stop.set()
        for writer in writers:
            writer.result()
        failed = sum(not succeeded for _, succeeded, _, _ in writes)
        ends = sorted([killed] + [end for _, succeeded, _, end in writes if succeeded and end > killed])
        pause = max(later - earlier for earlier, later in itertools.pairwise(ends))
        before, after = (max(end - began for _, _, began, end in writes if (end > killed) == is_after)
                         for is_after in (False, True))
        print(f"\n{node.name} killed: {failed} of {len(writes)} writes failed; longest pause {pause:.2f} s; "
              f"slowest write {after:.2f} s (before: {before:.2f} s)")
        acknowledged = {name for name, succeeded, _, _ in writes if succeeded}
        self.assertEqual(acknowledged.difference(self.api.versions(CONFIG_MAPS)), set())
        if node.cluster.system == "Quorate":
            self.assertLessEqual(failed, WRITERS, "only the calls in flight may fail")
