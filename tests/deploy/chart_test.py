# SPDX-License-Identifier: BSD-3-Clause
"""What the chart renders, without a Kubernetes cluster."""
import json
import re
import unittest
from pathlib import Path
from typing import Any

import yaml

from programs import CLOUD, PROGRAMS, ROOT, attempt, output

CHART = CLOUD / "chart"
EVERYTHING = {
    "replicaCount": 5, "monitoring.enabled": True, "tls.certManager.enabled": True, "users.shop": ["writer"],
    "tls.extraHosts": ["*.db.example", "192.0.2.7"], "backup.target": "s3://b/p", "backup.keySecret": "key",
    "backup.s3": {"credentialsSecret": "s3", "caSecret": "ca"}, "restore.source": "/backups",
    "forceNewEpoch": "quorate-1:4", "antiAffinity": "required", "zones.fieldPath": "spec.nodeName",
    "keyspaces": [{"name": "7d", "shards": 2}], "etcd.enabled": False, "bindAddress": "[::]",
    "config": {"limits": {"log-bytes": 268435456, "move-bytes": "1.5 GB"}, "timeouts": {"request": "1m30s"},
               "observe": {"trace-ratio": 0.25, "console": False}, "balancer": "adaptive"}}


def settings(values: dict[str, Any]) -> list[str]:
    return [f"--set-json={key}={json.dumps(value)}" for key, value in values.items()]


def render(values: dict[str, Any], *options: str, chart: Path = CHART) -> dict[str, Any]:
    text = output("helm", "template", "quorate", chart, "--namespace=prod", *settings(values), *options)
    return {f"{one['kind']}/{one['metadata']['name']}": one for one in yaml.safe_load_all(text) if one}


def pod_templates(objects: dict[str, Any]) -> dict[str, Any]:
    return {name: one["spec"].get("jobTemplate", one)["spec"]["template"] for name, one in objects.items()
            if one["kind"] in ("StatefulSet", "Job", "CronJob")}


class ChartTest(unittest.TestCase):
    def test_lint_passes(self) -> None:
        for values in ({}, EVERYTHING):
            output("helm", "lint", "--strict", CHART, *settings(values))

    def test_the_plain_manifest_is_current_and_has_no_secret(self) -> None:
        text = (CLOUD / "quorate.yaml").read_text()
        self.assertCountEqual(yaml.safe_load_all(output(CLOUD / "manifest.sh")), yaml.safe_load_all(text),
                              "run samples/cloud/manifest.sh >samples/cloud/quorate.yaml")
        self.assertNotRegex(text, "kind: Secret|PRIVATE KEY|namespace: ")

    def test_the_packaged_chart_has_the_version_and_the_rules(self) -> None:
        output("helm", "package", CHART)
        version = output(PROGRAMS / "quorate", "--version").split()[1]
        objects = render({}, "--api-versions=monitoring.coreos.com/v1/PodMonitor",
                         chart=Path(f"quorate-{version}.tgz"))
        self.assertIn(f"localhost/quorate:{version}", json.dumps(objects["StatefulSet/quorate"]))
        rules = yaml.safe_load((ROOT / "samples/observe/rules.yml").read_text())
        self.assertEqual(objects["PrometheusRule/quorate"]["spec"], rules)
        relabelings = objects["PodMonitor/quorate"]["spec"]["podMetricsEndpoints"][0]["relabelings"]
        self.assertEqual({rule["targetLabel"] for rule in relabelings}, {"job", "cluster", "instance"})

    def test_a_node_accepts_the_configuration(self) -> None:
        for values in ({"replicaCount": 1}, EVERYTHING):
            Path("cluster.conf").write_text(render(values)["ConfigMap/quorate"]["data"]["cluster.conf"])
            # The node reads the whole file before it looks for its own name.
            done = attempt("env", "POD_NAMESPACE=prod", "ZONE=a", PROGRAMS / "node_runtime",
                           "--config-file=cluster.conf", "--node=stranger", "--data-dir=data")
            self.assertRegex(done.stderr, f"stranger.*quorate-{values['replicaCount'] - 1}")

    def test_the_advertised_hosts_are_in_the_certificates(self) -> None:
        values = {"clusterDomain": "k8s.example", "replicaCount": 5}
        own, managed = render(values), render(EVERYTHING | values)
        pattern = re.search(r'host = "(.*?)"', own["ConfigMap/quorate"]["data"]["cluster.conf"])[1]
        host = pattern.replace("{name}", "quorate-4").replace("${POD_NAMESPACE}", "prod")
        self.assertEqual(host, "quorate-4.quorate.prod.svc.k8s.example")
        words = pod_templates(own)["Job/quorate-issue"]["spec"]["containers"][0]["args"]
        output(PROGRAMS / "quorate", *(word.replace("$(NS)", "prod") for word in words
                                       if not word.startswith("--secrets")))
        for name in (host, "quorate-clients.prod.svc"):
            output("openssl", "verify", "-CAfile", "certs/ca.pem", "-verify_hostname", name,
                   "certs/quorate-4.pem")
            self.assertIn(name, managed["Certificate/quorate-4"]["spec"]["dnsNames"])
        self.assertIn("192.0.2.7", managed["Certificate/quorate-4"]["spec"]["ipAddresses"])

    def test_pods_are_confined_and_only_nodes_are_selected(self) -> None:
        for values in ({}, EVERYTHING):
            for name, pod in pod_templates(render(values)).items():
                self.assertEqual("app" in pod["metadata"]["labels"], name == "StatefulSet/quorate", name)
                self.assertNotRegex(json.dumps(pod), 'subPath|"quorate-ca"')
                volumes = {"data", *(volume["name"] for volume in pod["spec"]["volumes"])}
                for container in pod["spec"]["containers"]:
                    self.assertTrue(container["securityContext"]["readOnlyRootFilesystem"], name)
                    self.assertLessEqual({mount["name"] for mount in container["volumeMounts"]}, volumes)

    def test_wrong_values_are_refused_by_name(self) -> None:
        for key, value, named in [("replicas", 5, "replicas"), ("replicaCount", 0, "replicaCount"),
                                  ("forceNewEpoch", "yes", "forceNewEpoch"), ("users.ca", [], "users/ca"),
                                  ("backup.target", "s3://b", "backup.s3.credentialsSecret"),
                                  ("fullnameOverride", "a" * 33, "fullnameOverride")]:
            done = attempt("helm", "template", CHART, *settings({key: value}))
            self.assertEqual(done.returncode, 1, key)
            self.assertIn(named, done.stderr)
