# SPDX-License-Identifier: BSD-3-Clause
"""What the chart renders, without a Kubernetes cluster."""
import json
import re
import socket
import unittest
from pathlib import Path
from typing import Any

import yaml

from argo import annotation, in_phase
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
    values = {"backup.target": "/backups"} | values
    return [f"--set-json={key}={json.dumps(value)}" for key, value in values.items()]


def render(values: dict[str, Any], *options: str, chart: Path = CHART) -> dict[str, Any]:
    text = output("helm", "template", "quorate", chart, "--namespace=prod", *settings(values), *options)
    return {f"{one['kind']}/{one['metadata']['name']}": one for one in yaml.safe_load_all(text) if one}


def pod_templates(objects: dict[str, Any]) -> dict[str, Any]:
    return {name: one["spec"].get("jobTemplate", one)["spec"]["template"] for name, one in objects.items()
            if one["kind"] in ("StatefulSet", "Job", "CronJob")}


def jobs_in(phase: str, objects: dict[str, Any]) -> list[str]:
    return [one["metadata"]["name"].split("-")[1] for one in in_phase(phase, objects.values())
            if one["kind"] == "Job"]


def s3_pods(values: dict[str, Any]) -> list[dict[str, Any]]:
    """Returns the pod specs of the nodes, the backup job and the restore job."""
    in_s3 = {"backup.target": "s3://b/p", "backup.unencrypted": True, "restore.source": "s3://b/p"}
    pods = pod_templates(render(in_s3 | values))
    found = [pod["spec"] for pod in pods.values() if "s3://b/p" in json.dumps(pod)]
    assert len(found) == 3
    return found


def variables(pod: dict[str, Any]) -> dict[str, Any]:
    entries = pod["containers"][0]["env"]
    found = {entry["name"]: entry.get("value") or entry["valueFrom"] for entry in entries}
    assert len(found) == len(entries), "server-side apply refuses a repeated name"
    return found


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

    def test_a_sync_drains_first_and_its_hooks_need_no_later_object(self) -> None:
        self.assertEqual(jobs_in("PreSync", render({})), ["issue", "drain"])
        values = EVERYTHING | {"serviceAccount.create": True, "extraEnvFrom": [{"secretRef": {"name": "e"}}]}
        objects = render(values)
        self.assertEqual(objects, render(values))
        pod = pod_templates(objects)["Job/quorate-drain"]["spec"]
        self.assertNotRegex(json.dumps(pod), "serviceAccountName|envFrom")
        self.assertTrue(all(volume["secret"]["optional"] for volume in pod["volumes"]))
        # Before the first sync, nothing listens and cert-manager has issued nothing.
        with socket.socket() as closed:
            closed.bind(("127.0.0.1", 0))
            words = [word.replace("=/identity", "=missing") for word in pod["containers"][0]["args"]
                     if not word.startswith("--endpoints")]
            output(PROGRAMS / "quorate", f"--endpoints=127.0.0.1:{closed.getsockname()[1]}", *words)

    def test_a_sync_never_prunes_the_backups(self) -> None:
        claim = render({})["PersistentVolumeClaim/quorate-backups"]
        self.assertIn("Prune=false", annotation(claim, "argocd.argoproj.io/sync-options"))

    def test_a_restore_depends_on_no_hook(self) -> None:
        values = {"restore.source": "/backups"}
        objects = render(values)
        self.assertCountEqual(jobs_in("Sync", objects), ["restore", "users"])
        self.assertIn("wait", jobs_in("PostSync", objects))
        # Kubernetes refuses to change a Job.
        changed = render(values | {"image.tag": "next"})
        self.assertEqual(len(changed.keys() - objects.keys()), 2)
        first_step = pod_templates(render(values | {"restore.step": "cluster"}))
        self.assertCountEqual([name for name, pod in first_step.items() if "claimName" in json.dumps(pod)],
                              ["StatefulSet/quorate", "CronJob/quorate-backup"])

    def test_all_pods_that_reach_s3_get_the_account_and_the_variables(self) -> None:
        source = {"configMapKeyRef": {"name": "site", "key": "region"}}
        values = {"serviceAccount": {"name": "vault", "annotations": {"role": "r"}}, "backup.s3.region": "a",
                  "extraEnv": [{"name": "AWS_REGION", "valueFrom": source}],
                  "extraEnvFrom": [{"secretRef": {"name": "more"}}]}
        for pod in s3_pods(values):
            self.assertEqual(pod["serviceAccountName"], "vault")
            self.assertEqual(variables(pod)["AWS_REGION"], source)
            self.assertNotIn("AWS_ACCESS_KEY_ID", variables(pod))
            self.assertEqual(pod["containers"][0]["envFrom"], values["extraEnvFrom"])
        objects = render(values)
        self.assertEqual(annotation(objects["ServiceAccount/vault"], "role"), "r")
        self.assertIn("AWS_REGION", variables(pod_templates(objects)["StatefulSet/quorate"]["spec"]))
        self.assertNotIn("ServiceAccount/vault", render({"serviceAccount.name": "vault"}))

    def test_rotating_credentials_are_files_in_a_mounted_directory(self) -> None:
        for key, variable in [("roleArn", "AWS_WEB_IDENTITY_TOKEN_FILE"),
                              ("credentialsFileSecret", "AWS_SHARED_CREDENTIALS_FILE")]:
            for pod in s3_pods({f"backup.s3.{key}": "x"}):
                file = Path(variables(pod)[variable])
                mounts = {one["mountPath"]: one["name"] for one in pod["containers"][0]["volumeMounts"]}
                [volume] = [one for one in pod["volumes"] if one["name"] == mounts[str(file.parent)]]
                self.assertIn(f'"path": "{file.name}"', json.dumps(volume))
                self.assertNotRegex(json.dumps(pod), "subPath|AWS_ACCESS_KEY_ID")

    def test_required_zones_reach_the_nodes(self) -> None:
        for values in ({"zones.spread": "required"}, {"zones.separateVoters": True}):
            objects = render(values)
            self.assertIn('zone = "${ZONE}"', objects["ConfigMap/quorate"]["data"]["cluster.conf"])
            pod = pod_templates(objects)["StatefulSet/quorate"]
            self.assertIn("topology.kubernetes.io/zone", str(variables(pod["spec"])["ZONE"]))
            self.assertEqual(pod, pod_templates(render(values | {"replicaCount": 6}))["StatefulSet/quorate"])

    def test_by_default_each_node_has_a_machine_which_is_its_zone(self) -> None:
        pod = pod_templates(render({}))["StatefulSet/quorate"]["spec"]
        self.assertIn("requiredDuringSchedulingIgnoredDuringExecution", pod["affinity"]["podAntiAffinity"])
        self.assertIn("spec.nodeName", str(variables(pod)["ZONE"]))

    def test_an_upgrade_keeps_the_volume_for_backups(self) -> None:
        self.assertIn("PersistentVolumeClaim/quorate-backups", render({"backup.target": ""}, "--is-upgrade"))

    def test_one_command_sets_all_users_and_adoption_is_asked_for(self) -> None:
        values = {"users.shop": ["writer", "observer"], "restore.source": "/backups"}
        self.assertRegex(json.dumps(render(values)), '"user", "sync", "chart-user", .*"shop=writer,observer"')
        self.assertNotIn("adopt", jobs_in("Sync", render(values)))
        self.assertIn("adopt", jobs_in("Sync", render(values | {"restore.adopt": True})))

    def test_reused_values_may_lack_the_newer_keys(self) -> None:
        missing = dict.fromkeys(["serviceAccount", "extraEnv", "extraEnvFrom", "zones.separateVoters",
                                 "backup.s3.audience", "backup.s3.credentialsFileSecret"])
        values = {"backup.s3.roleArn": "r"}
        self.assertEqual(s3_pods(values | missing), s3_pods(values))

    def test_the_tag_of_a_users_program_is_not_taken_for_a_version(self) -> None:
        values = {"image.tag": "0.1.0", "image.quorateVersion": "0.6.0", "restore.source": "/backups"}
        self.assertIn("--restored", json.dumps(render(values)))

    def test_wrong_values_are_refused_by_name(self) -> None:
        for key, value, named in [("replicas", 5, "replicas"), ("replicaCount", 0, "replicaCount"),
                                  ("forceNewEpoch", "yes", "forceNewEpoch"), ("users.ca", [], "users/ca"),
                                  ("backup.target", "s3://b", "backup.keySecret"),
                                  ("backup.target", "", "set backup.target"),
                                  ("extraEnv", [{"name": "A", "value": 1}], "extraEnv"),
                                  ("fullnameOverride", "a" * 33, "fullnameOverride")]:
            done = attempt("helm", "template", CHART, *settings({key: value}))
            self.assertEqual(done.returncode, 1, key)
            self.assertIn(named, done.stderr)
