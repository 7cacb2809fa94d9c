# SPDX-License-Identifier: BSD-3-Clause
"""The chart, the plain manifest and kubeadm's etcd on a real kubelet. No acknowledged write may be lost."""
import contextlib
import json
import os
import ssl
import unittest
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import yaml

import addons
import image
import kubeadm
import kubernetes
from programs import CLOUD, PROGRAMS, ROOT, output, print_tails, spawn, wait_until
from release import TIMEOUT, Release

VERSION = yaml.safe_load((CLOUD / "chart/Chart.yaml").read_text())["appVersion"]
VOTERS = ["member"] * 3


def setUpModule() -> None:
    try:
        kubernetes.start(VERSION)
    except AssertionError:
        print_tails([*Path().glob("*.log"), *Path("/var/log/pods").glob("*/etcd/*.log")], 15)
        raise
    addons.start()


@contextlib.contextmanager
def namespace(name: str, policy: str = "restricted") -> Iterator[Release]:
    release = Release(name)
    release.kubectl("label", "namespace", name, f"pod-security.kubernetes.io/enforce={policy}")
    print()
    try:
        yield release
    except Exception:
        release.describe()
        print_tails(list(Path("/var/log/pods").glob(f"{name}_*/*/*.log")), 25)
        raise
    finally:
        release.kubectl("delete", "namespace", name, "--wait=false")


def start_s3(release: Release) -> dict[str, object]:
    """Returns the values for encrypted backups to a server with a private CA."""
    Path("s3/bucket").mkdir(parents=True)
    address = f"{kubernetes.ADDRESS}:9000"
    kubernetes.processes.append(spawn("s3", "rclone", "serve", "s3", "s3", f"--addr={address}",
                                      "--auth-key=tester,secret", "--cert=pki/api.pem", "--key=pki/api.key"))
    output(PROGRAMS / "quorate", "backup", "key", "key")
    release.kubectl("create", "secret", "generic", "store", "--from-file=key,ca.crt=pki/ca.pem",
                    "--from-literal=AWS_ACCESS_KEY_ID=tester", "--from-literal=AWS_SECRET_ACCESS_KEY=secret")
    return {"backup.target": "s3://bucket/prod", "backup.keySecret": "store", "backup.s3.caSecret": "store",
            "backup.s3.endpoint": f"https://{address}", "backup.s3.credentialsSecret": "store"}


class KubeletTest(unittest.TestCase):
    def test_whole_life(self) -> None:
        with namespace("prod") as release:
            release.apply({"users.shop": ["writer"]})
            with release.under_load("install"):
                self.check_access(release)
            with release.under_load("lose a volume"):
                volume = release.get("pvc/data-quorate-0")["spec"]["volumeName"]
                release.lose_volumes(0)
                release.wait_until_ready()
                self.assertNotEqual(release.get("pvc/data-quorate-0")["spec"]["volumeName"], volume)
            with release.under_load("roll"):
                pods, certificates = release.pods(), release.get("secret/quorate-ca")["data"]
                release.apply({"config.limits.move-bytes": "32MiB"} | start_s3(release))
                self.assertFalse(pods.items() & release.pods().items())
                self.assertEqual(release.get("secret/quorate-ca")["data"], certificates)
            pods = release.pods()
            self.scale(release)
            with release.under_load("renew the certificates"):
                self.renew(release)
            self.assertEqual(release.pods(), pods)
            with self.back_up_and_uninstall(release):
                release.kubectl("delete", "secret", "quorate-ca", "quorate-nodes")
                release.apply({"restore.source": "s3://bucket/prod"})
            with release.under_load("back up again"):
                release.run_cron_job("quorate-backup")

    def test_a_new_project(self) -> None:
        with namespace("own") as release:
            release.apply({"image.repository": "localhost/starter", "shutdownDelaySeconds": 0,
                           "keyspaces": release.values["keyspaces"] + image.STARTER_KEYSPACES})
            for keyspace in image.STARTER_KEYSPACES:
                release.cli("keyspace", "show", keyspace["name"], "--wait=5m")
            release.cli("workflow", "start", "sale", '{"id":"o1","seat":"A1","buyer":"ada"}')
            with release.under_load("roll with an open run"):
                pods = release.pods()
                release.kubectl("rollout", "restart", "statefulset/quorate")
                release.wait_until_ready()
                self.assertFalse(pods.items() & release.pods().items())
            release.cli("workflow", "signal", "sale", "Pay", '{"id":"o1"}')
            self.assertEqual(release.cli("workflow", "result", "sale", "o1"), '"sold"\n')

    def test_disasters_with_a_backup_volume(self) -> None:
        with namespace("disasters") as release:
            release.apply({"shutdownDelaySeconds": 0, "zones.fieldPath": "metadata.name"})
            with self.back_up_and_uninstall(release):
                release.apply({"restore.source": "/backups", "restore.step": "cluster", "replicaCount": 1})
                release.apply({"restore.step": "keyspaces", "replicaCount": 3})
            with release.under_load("reinstall on the same volumes"):
                release.uninstall()
                release.apply({"restore.source": ""})

            # A read through the survivor makes sure that it has all writes.
            survivor = f"{release.pod_host(1)}:8101"
            release.cli("scan", endpoints=survivor)
            release.cli("--keyspace=users", "scan", endpoints=survivor)
            release.lose_volumes(0, 2)
            epoch = json.loads(release.cli("--json", "status", endpoints=survivor))["epoch"]
            release.apply({"forceNewEpoch": f"quorate-1:{epoch}"}, wait=False)
            release.delete_pods(list(release.pods()))
            release.wait_until_ready()
            release.cli("keyspace", "recover", "users", "--yes")
            with release.under_load("forced recovery"):
                wait_until("three voters", lambda: release.roles() == VOTERS)

    def test_moving_on_from_the_earlier_manifest(self) -> None:
        with namespace("earlier", policy="baseline") as release:
            output(PROGRAMS / "quorate", "cert", f"--dir={release.files}", "init", "demo",
                   *(f"quorate-{number}@quorate-clients,{release.host}" for number in range(3)))
            release.kubectl("create", "secret", "generic", "quorate-certs", f"--from-file={release.files}")
            manifest = output("git", "-c", "safe.directory=*", "-C", ROOT, "show",
                              "9d0d5fa:samples/cloud/quorate.yaml")
            release.kubectl("apply", "--filename=-",
                            stdin=manifest.replace("image: quorate", f"image: localhost/quorate:{VERSION}"))
            release.kubectl("rollout", "status", "statefulset/quorate", TIMEOUT)
            release.cli("health", "--wait=10m")
            release.cli("keyspace", "create", "users", "--shards=4")
            with release.under_load("apply the generated manifest"):
                release.kubectl("create", "secret", "generic", "quorate-ca", f"--from-file={release.files}")
                on_one_machine = output(CLOUD / "manifest.sh", "--set=antiAffinity=preferred")
                release.kubectl("apply", "--filename=-", stdin=on_one_machine)
                release.wait_until_ready()
                release.run_cron_job("quorate-backup")
                self.follow_member_list(release)
            with release.under_load("hand it over to Helm"):
                release.apply({"clusterName": "demo"}, "--take-ownership", "--force-conflicts")

    def test_rendered_without_helms_release(self) -> None:
        with namespace("synced") as release:
            release.sync({"replicaCount": 4, "users.shop": ["writer"], "serviceAccount.create": True})
            with release.under_load("sync a lower count"):
                release.sync({"replicaCount": 3})
                self.assertEqual(release.roles(), VOTERS)
            release.run_cron_job("quorate-backup")
            release.kubectl("delete", "statefulset,job", "--all", "--cascade=foreground")
            release.kubectl("delete", "pvc", "--selector=app=quorate")
            release.sync({"restore.source": "/backups"})
            release.check_writes()
            release.download("quorate-shop")
            release.cli("put", "a", "b", user="shop")

    def test_the_earlier_chart_larger_claims_and_a_timed_out_restore(self) -> None:
        output("git", "-c", "safe.directory=*", "-C", ROOT, "archive", f"--output={Path.cwd()}/earlier.tar",
               "41772bc6", "samples/cloud/chart", "samples/observe/rules.yml")
        output("tar", "--extract", "--file=earlier.tar")
        with namespace("upgraded") as release:
            release.apply({"shutdownDelaySeconds": 0, "image.tag": VERSION},
                          chart=Path("samples/cloud/chart"))
            with release.under_load("upgrade the chart"):
                release.apply({}, "--reuse-values")
            self.enlarge_claims(release)
            with self.back_up_and_uninstall(release):
                # The pods are not scheduled until Helm has given up.
                with self.assertRaisesRegex(AssertionError, "deadline exceeded|timed out"):
                    release.apply({"restore.source": "/backups", "nodeSelector": {"late": "yes"}},
                                  "--no-hooks", "--timeout=3s")
                release.kubectl("label", "nodes", "--all", "late=yes")
                release.wait_for_jobs()
                release.apply({"restore.source": "/backups", "nodeSelector": {"late": "yes"}})

    def enlarge_claims(self, release: Release) -> None:
        pods = release.pods()
        with self.assertRaisesRegex(AssertionError, "--cascade=orphan"):
            release.apply({"storage.size": "50Gi"})
        for claim in release.kubectl("get", "pvc", "--selector=app=quorate", "--output=name").split():
            release.kubectl("patch", claim, '--patch={"spec":{"resources":{"requests":{"storage":"50Gi"}}}}')
        release.kubectl("delete", "statefulset", "quorate", "--cascade=orphan")
        release.apply({"storage.size": "50Gi"})
        self.assertEqual(release.pods(), pods)

    def test_the_scheduler_separates_the_voters(self) -> None:
        def add_machine(zone: str) -> None:
            """No kubelet runs on it, so only pods that tolerate everything are scheduled there."""
            labels = {"topology.kubernetes.io/zone": zone, "kubernetes.io/hostname": zone}
            kubernetes.api("/api/v1/nodes", {"metadata": {"name": zone, "labels": labels},
                                             "status": {"capacity": {"cpu": 9, "memory": "9Gi", "pods": 9}}})
            self.addCleanup(release.kubectl, "delete", "node", zone)

        def voters_zones() -> list[str]:
            return sorted(pod["spec"].get("nodeName", "") for pod in release.get("pods")["items"][:3])

        with namespace("zones") as release:
            add_machine("a")
            add_machine("b")
            objects = release.render({"zones": {"spread": "required", "separateVoters": True},
                                      "replicaCount": 6, "tolerations": [{"operator": "Exists"}]})
            [nodes] = [one for one in objects if one["kind"] == "StatefulSet"]
            release.kubectl("create", "--filename=-", stdin=json.dumps(nodes))
            wait_until("a voter in each of two zones", lambda: voters_zones() == ["", "a", "b"])
            add_machine("c")
            wait_until("the third voter", lambda: voters_zones() == ["a", "b", "c"])

    def follow_member_list(self, release: Release) -> None:
        request = ["--data", "{}", "--request-target", "/v3/cluster/member/list"]
        members = json.loads(release.curl(*request, f"https://{release.host}:2379"))["members"]
        self.assertEqual(len(members), 3)
        for member in members:
            release.curl(*request, member["clientURLs"][0])

    def check_access(self, release: Release) -> None:
        self.follow_member_list(release)
        keys = {name for name in release.get("secret/quorate-nodes")["data"] if name.endswith(".key")}
        self.assertEqual(keys, {f"{pod}.key" for pod in release.pods()})
        for user in ("backup", "metrics", "shop"):
            release.download(f"quorate-{user}")
        self.assertIn("quorate_has_majority", release.curl(f"https://{release.host}:8101/metrics",
                                                           user="metrics"))
        release.cli("put", "a", "b", user="shop")
        with self.assertRaisesRegex(AssertionError, "403"):
            release.curl("-XPUT", "--data", "c", f"https://{release.host}:8101/kv/a", user="backup")
        wait_until("the budget", lambda: release.get("pdb/quorate")["status"]["disruptionsAllowed"] == 1)
        # No pod has all shards of this keyspace.
        release.cli("keyspace", "create", "spread", "--shards=3", "--replicas=2")
        release.cli("keyspace", "backup", "spread", "spread")
        release.cli("keyspace", "drop", "spread")

    def scale(self, release: Release) -> None:
        def grow() -> None:
            release.apply({"replicaCount": 5})
            self.assertEqual(release.roles(), VOTERS + ["non-voting"] * 2)
            wait_until("replicas on the new nodes", lambda: holders() == set(release.pods()))

        def holders() -> set[str]:
            keyspace = json.loads(release.cli("--json", "keyspace", "show", "users"))
            return {node for shard in keyspace["shards"] for node in shard["members"]}

        def check_shrunk() -> None:
            self.assertEqual(release.roles(), VOTERS)
            wait_until("two pods to end", lambda: len(release.pods()) == 3)
            self.assertEqual(holders(), set(release.pods()))

        with release.under_load("scale to 5"):
            grow()
        with release.under_load("refuse to scale to 2"):
            with self.assertRaisesRegex(AssertionError, "quorate-drain"):
                release.apply({"replicaCount": 2})
            self.assertIn("users has 3 replicas", release.kubectl("logs", "job/quorate-drain"))
            self.assertEqual((len(release.pods()), len(release.roles())), (5, 5))
        with release.under_load("scale to 3"):
            release.apply({"replicaCount": 3})
            check_shrunk()
        with release.under_load("scale to 5 on the old volumes, and roll back"):
            grow()
            release.helm("rollback", "quorate", "--wait")
            release.values["replicaCount"] = 3
            check_shrunk()

    def renew(self, release: Release) -> None:
        release.apply({"tls.renewBeforeDays": 365})
        before = release.get("secret/quorate-nodes")["data"]
        release.run_cron_job("quorate-renew")
        after = release.get("secret/quorate-nodes")["data"]
        self.assertEqual(before["ca.pem"], after["ca.pem"])
        self.assertNotEqual(before["quorate-0.pem"], after["quorate-0.pem"])
        release.download("quorate-nodes")
        for number in range(3):
            renewed = (release.files / f"quorate-{number}.pem").read_text()
            address = (release.pod_host(number), 8101)
            wait_until("a reload", lambda: ssl.get_server_certificate(address) == renewed)

    @contextlib.contextmanager
    def back_up_and_uninstall(self, release: Release) -> Iterator[None]:
        """The block must bring back all writes that were acknowledged before the backup began."""
        with release.under_load("back up"):
            saved = release.written()
            release.run_cron_job("quorate-backup")
        release.cli("put", "after-the-backup", "x")
        release.uninstall()
        release.kubectl("delete", "pvc", "--selector=app=quorate")
        release.acknowledged = saved
        yield
        with release.under_load("restored"):
            self.assertEqual(release.cli("scan", "after-the-backup"), "")
            wait_until("three voters", lambda: release.roles() == VOTERS)


class StaticPodTest(unittest.TestCase):
    """kubeadm's unchanged pod for etcd, which holds the data of this Kubernetes."""

    def wait_for_probes(self, restarts: int) -> dict[str, Any]:
        """Returns the container's status once the kubelet reports it as ready."""
        def ready() -> dict[str, Any] | None:
            pod = kubernetes.api(f"/api/v1/namespaces/kube-system/pods/etcd-{os.uname().nodename}")
            statuses = pod["status"].get("containerStatuses", []) if pod["kind"] == "Pod" else []
            return next((one for one in statuses if one["ready"] and one["restartCount"] >= restarts), None)

        status = wait_until("etcd's pod to be ready", ready)
        self.assertEqual(status["restartCount"], restarts)
        return status

    def test_the_apiserver_keeps_its_objects_when_the_container_ends(self) -> None:
        [container] = yaml.safe_load(kubeadm.MANIFEST.read_text())["spec"]["containers"]
        self.assertLessEqual({"startupProbe", "livenessProbe", "readinessProbe"}, set(container))
        status = self.wait_for_probes(restarts=0)
        path = "/api/v1/namespaces/default/configmaps"
        for restarts, (signal, exit_code) in enumerate((("SIGKILL", 137), ("SIGTERM", 0)), start=1):
            created = kubernetes.api(path, {"metadata": {"name": signal.lower()}, "data": {"a": "b"}})
            self.assertEqual(created["kind"], "ConfigMap", created)
            output("ctr", f"--address={kubernetes.SOCKET}", "--namespace=k8s.io", "tasks", "kill",
                   f"--signal={signal}", status["containerID"].removeprefix("containerd://"))
            status = self.wait_for_probes(restarts)
            self.assertEqual(status["lastState"]["terminated"]["exitCode"], exit_code)
            self.assertEqual(kubernetes.api(f"{path}/{signal.lower()}"), created)
        wait_until("a liveness probe to pass", self.liveness_probe_has_passed)

    def liveness_probe_has_passed(self) -> bool:
        metrics = output("kubectl", kubernetes.KUBECONFIG, "get",
                         f"--raw=/api/v1/nodes/{os.uname().nodename}/proxy/metrics/probes")
        labels = ('container="etcd"', 'probe_type="Liveness"', 'result="successful"')
        return any(all(label in line for label in labels) for line in metrics.splitlines())
