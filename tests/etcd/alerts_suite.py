# SPDX-License-Identifier: BSD-3-Clause
"""etcd's own alerts and dashboard, unchanged, in a real Prometheus."""
import json
import re
import time
import unittest
import urllib.parse
import urllib.request

from cluster import wait_until
from etcd_mode import EtcdCluster
from store import fetched


class Alerts(unittest.TestCase):
    def query(self, expression):
        url = f"http://{self.address}/api/v1/query?" + urllib.parse.urlencode({"query": expression})
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url) as response:
            return json.load(response)["data"]["result"]

    def start_prometheus(self, cluster, rules):
        self.address = f"127.0.0.1:{cluster.reserve_port()}"
        targets = [node.metrics_address for node in cluster.nodes]
        (cluster.path / "rules.yml").write_text(json.dumps(rules))
        (cluster.path / "prometheus.yml").write_text(json.dumps({
            "global": {"scrape_interval": "1s", "evaluation_interval": "1s"}, "rule_files": ["rules.yml"],
            "scrape_configs": [{"job_name": "etcd", "static_configs": [{"targets": targets}]}]}))
        cluster.spawn("prometheus", fetched("prometheus") / "prometheus", "--config.file=prometheus.yml",
                      "--storage.tsdb.path=series", f"--web.listen-address={self.address}")

    def test_every_series_exists_and_a_lost_majority_fires(self):
        mixin = json.loads((fetched("etcd-tools") / "mixin.json").read_text())
        panels = [target["expr"].replace("$cluster", "etcd").replace("$__rate_interval", "1m")
                  for row in mixin["dashboards"]["etcd.json"]["rows"] for panel in row["panels"]
                  for target in panel["targets"]]
        names = set(re.findall(r"\b(?:etcd|grpc_server)_\w+", " ".join(
            rule["expr"] for group in mixin["alerts"]["groups"] for rule in group["rules"])))
        self.assertGreater(min(len(panels), len(names)), 8)
        with EtcdCluster() as cluster:
            first, second, third = cluster.start("--metrics=extensive")
            self.start_prometheus(cluster, mixin["alerts"])
            with first.under_load():
                # etcd creates this counter at the first failure.
                for expression in [*panels, *names - {"etcd_network_peer_sent_failures_total"}]:
                    wait_until(expression, lambda: self.query(expression))
                self.assertEqual(self.query('ALERTS{severity="critical"}'), [])
            second.kill()
            third.kill()
            time.sleep(30)
            for expression in ('ALERTS{alertname="etcdNoLeader",alertstate="firing"}',
                               "rate(etcd_network_peer_sent_failures_total[2m]) > 0.01"):
                wait_until(expression, lambda: self.query(expression))
            second.start()
            wait_until("the alert to end", lambda: not self.query('ALERTS{alertname="etcdNoLeader"}'))
