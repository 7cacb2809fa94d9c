# SPDX-License-Identifier: BSD-3-Clause
"""One installation in a Kubernetes namespace, and clients that use it from outside that namespace."""
import base64
import contextlib
import http.client
import itertools
import json
import ssl
import threading
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import yaml

from argo import in_phase
from kubernetes import KUBECONFIG
from programs import CLOUD, PROGRAMS, TIMEOUT_SECONDS, attempt, output, wait_until

TIMEOUT = f"--timeout={TIMEOUT_SECONDS}s"
# The path of each store, and the client's options for it.
STORES = {"/kv": [], "/keyspaces/users/kv": ["--keyspace=users"]}


class Release:
    def __init__(self, namespace: str) -> None:
        self.namespace = namespace
        self.host = f"quorate-clients.{namespace}.svc.cluster.local"
        self.files = Path(f"files-{namespace}")
        self.files.mkdir()
        # All pods share one small machine.
        self.values = {"antiAffinity": "preferred", "backup.target": "/backups",
                       "resources.requests": {"cpu": "50m", "memory": "128Mi"}, "shutdownDelaySeconds": 3,
                       "replaceEmpty.after": "5s", "keyspaces": [{"name": "users", "shards": 4}]}
        self.acknowledged: dict[str, list[str]] = {store: [] for store in STORES}
        self.unacknowledged = 0
        self.numbers = itertools.count()
        self.kubectl("create", "namespace", namespace)

    def kubectl(self, *words: object, stdin: str = "") -> str:
        return output("kubectl", KUBECONFIG, f"--namespace={self.namespace}", *words, stdin=stdin)

    def get(self, *words: str) -> dict[str, Any]:
        return json.loads(self.kubectl("get", *words, "--output=json"))

    def helm(self, *words: object) -> str:
        return output("helm", KUBECONFIG, f"--namespace={self.namespace}", words[0], TIMEOUT, *words[1:])

    def apply(self, changes: dict[str, Any], *options: str, wait: bool = True,
              chart: Path = CLOUD / "chart") -> None:
        """Installs or upgrades the chart. The changes are kept for later calls if that succeeds."""
        values = self.values | changes
        settings = [f"--set-json={key}={json.dumps(value)}" for key, value in values.items()]
        waiting = ["--wait", "--wait-for-jobs"] if wait else []
        self.helm("upgrade", "--install", "quorate", chart, *settings, *waiting, *options)
        self.values = values
        self.download("quorate-admin")
        if wait:
            self.wait_until_ready()

    def render(self, changes: dict[str, Any]) -> list[dict[str, Any]]:
        self.values |= changes
        settings = [f"--set-json={key}={json.dumps(value)}" for key, value in self.values.items()]
        text = self.helm("template", "quorate", CLOUD / "chart", *settings)
        return [one for one in yaml.safe_load_all(text) if one]

    def sync(self, changes: dict[str, Any]) -> None:
        """Applies the output of `helm template` in the order that Argo CD would, without pruning."""
        objects = self.render(changes)
        self.run_hooks(in_phase("PreSync", objects))
        self.kubectl("apply", "--filename=-", stdin=yaml.safe_dump_all(in_phase("Sync", objects)))
        self.download("quorate-admin")
        self.wait_until_ready()
        self.wait_for_jobs()
        self.run_hooks(in_phase("PostSync", objects))

    def run_hooks(self, hooks: list[dict[str, Any]]) -> None:
        for hook in hooks:
            self.kubectl("create", "--filename=-", stdin=json.dumps(hook))
            self.wait_for_jobs()
        self.kubectl("delete", "--filename=-", stdin=yaml.safe_dump_all(hooks))

    def wait_for_jobs(self) -> None:
        def is_complete(job: dict[str, Any]) -> bool:
            conditions = {one["type"] for one in job["status"].get("conditions", [])}
            assert "Failed" not in conditions, f"the job {job['metadata']['name']} failed"
            return "Complete" in conditions
        wait_until("the jobs", lambda: all(map(is_complete, self.get("jobs")["items"])))

    def uninstall(self) -> None:
        self.helm("uninstall", "quorate")
        wait_until("the pods to end", lambda: not self.pods())

    def wait_until_ready(self) -> None:
        self.kubectl("rollout", "status", "statefulset/quorate", TIMEOUT)
        count = self.get("statefulset/quorate")["spec"]["replicas"]
        pods = ",".join(f"{self.pod_host(number)}:8101" for number in range(count))
        self.cli("health", f"--wait={TIMEOUT_SECONDS}s", endpoints=f"{pods},{self.host}:8101")

    def pod_host(self, number: int) -> str:
        return f"quorate-{number}.quorate.{self.namespace}.svc.cluster.local"

    def pods(self) -> dict[str, str]:
        return {pod["metadata"]["name"]: pod["metadata"]["uid"]
                for pod in self.get("pods", "--selector=app=quorate")["items"]}

    def download(self, secret: str) -> None:
        for name, content in self.get("secret", secret)["data"].items():
            (self.files / name).write_bytes(base64.b64decode(content))
            (self.files / name).chmod(0o600)

    def cli(self, *words: str, user: str = "admin", endpoints: str = "") -> str:
        return output(PROGRAMS / "quorate", f"--identity={self.files / user}", "--timeout=90s",
                      f"--endpoints={endpoints or self.host + ':8101'}", *words)

    def curl(self, *words: str, user: str = "admin") -> str:
        return output("curl", "--fail", "--silent", "--show-error", "--cacert", self.files / "ca.pem",
                      "--cert", self.files / f"{user}.pem", "--key", self.files / f"{user}.key", *words)

    def roles(self) -> list[str]:
        return [line.split("\t")[1] for line in sorted(self.cli("member", "list").splitlines())]

    def run_cron_job(self, name: str) -> None:
        self.kubectl("create", "job", "now", f"--from=cronjob/{name}")
        self.kubectl("wait", "--for=condition=Complete", "job/now", TIMEOUT)
        self.kubectl("delete", "job/now")

    def delete_pods(self, names: list[str], *options: str) -> None:
        """kubectl's own wait can hang on a replacement pod of the same name (Kubernetes issue 135562)."""
        pods = self.pods()
        deleted = {pods[name] for name in names}
        self.kubectl("delete", "pod", "--wait=false", *options, *names)
        wait_until("the deleted pods to end", lambda: deleted.isdisjoint(self.pods().values()))

    def lose_volumes(self, *numbers: int) -> None:
        self.kubectl("delete", "--wait=false", *(f"pvc/data-quorate-{number}" for number in numbers))
        self.delete_pods([f"quorate-{number}" for number in numbers], "--now")

    def write_until(self, stop: threading.Event, store: str, context: ssl.SSLContext) -> None:
        """Each write has a new connection to the Service, and is not retried."""
        while not stop.wait(0.05):
            key = f"k{next(self.numbers)}"
            connection = http.client.HTTPSConnection(self.host, 8101, context=context, timeout=10)
            with contextlib.closing(connection), contextlib.suppress(OSError, http.client.HTTPException):
                connection.request("PUT", f"{store}/{key}", f"value of {key}")
                if connection.getresponse().status in (200, 201):
                    self.acknowledged[store].append(key)
                    continue
            self.unacknowledged += 1

    def written(self) -> dict[str, list[str]]:
        return {store: list(keys) for store, keys in self.acknowledged.items()}

    def wait_for_writes(self) -> None:
        for store, keys in self.written().items():
            wait_until(f"writes to {store}", lambda: len(self.acknowledged[store]) >= len(keys) + 20)

    def check_writes(self) -> None:
        for store, keys in self.written().items():
            found = dict(line.split("\t") for line in self.cli(*STORES[store], "scan").splitlines())
            lost = [key for key in keys if found.get(key) != f"value of {key}"]
            assert keys and not lost, f"{store} lacks {len(lost)} of {len(keys)} writes: {lost[:10]}"

    @contextlib.contextmanager
    def under_load(self, event: str) -> Iterator[None]:
        """Writes to all stores before, during and after the block, and then checks all writes so far."""
        began = time.monotonic()
        self.unacknowledged = 0
        context = ssl.create_default_context(cafile=self.files / "ca.pem")
        context.load_cert_chain(self.files / "admin.pem", self.files / "admin.key")
        stop = threading.Event()
        writers = [threading.Thread(target=self.write_until, args=(stop, store, context)) for store in STORES]
        for writer in writers:
            writer.start()
        try:
            self.wait_for_writes()
            yield
            self.wait_for_writes()
        finally:
            stop.set()
            for writer in writers:
                writer.join()
        self.check_writes()
        print(f"{event}: {time.monotonic() - began:.0f} s, {self.unacknowledged} failed writes; "
              f"all {sum(map(len, self.acknowledged.values()))} acknowledged ones are there")

    def describe(self) -> None:
        listing = attempt("kubectl", KUBECONFIG, f"--namespace={self.namespace}", "get", "events,pvc,pods")
        print(listing.stdout[-6000:])
