# SPDX-License-Identifier: BSD-3-Clause
"""Runs a kube-apiserver on a store, and calls its API."""
import contextlib
import http.client
import json
import secrets
import ssl
import subprocess

from cluster import TIMEOUT_SECONDS, wait_until
from store import fetched

CONFIG_MAPS = "/api/v1/namespaces/default/configmaps"


def config_map(name, value, version=""):
    return {"metadata": {"name": name, "resourceVersion": version}, "data": {"value": value}}


class ApiServer:
    """Ends with its store, whose certificates it also uses for itself."""

    def __init__(self, store, *options):
        self.port = store.reserve_port()
        self.token = secrets.token_hex()
        self.context = ssl.create_default_context(cafile=store.ca)
        (store.path / "tokens.csv").write_text(f"{self.token},admin,1,system:masters\n")
        subprocess.run(["openssl", "genrsa", "-out", "accounts.key", "2048"], cwd=store.path, check=True)
        self.process = store.spawn(
            "apiserver", fetched("kubernetes") / "kube-apiserver", "--etcd-servers=" + ",".join(store.urls()),
            f"--etcd-cafile={store.ca}", f"--etcd-certfile={store.certificate}",
            f"--etcd-keyfile={store.key}", "--bind-address=127.0.0.1", f"--secure-port={self.port}",
            "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none",
            "--service-cluster-ip-range=10.0.0.0/24", "--tls-cert-file=certs/n1.pem",
            "--tls-private-key-file=certs/n1.key", "--token-auth-file=tokens.csv",
            "--authorization-mode=RBAC", "--service-account-issuer=quorate-test",
            "--service-account-key-file=accounts.key", "--service-account-signing-key-file=accounts.key",
            *options)
        wait_until("the apiserver to be ready", self.is_ready)

    def is_ready(self):
        assert self.process.poll() is None, "the apiserver has ended"
        return self.request("GET", "/readyz")[0] == 200 and self.request(
            "GET", "/api/v1/namespaces/default")[0] == 200

    def kill(self):
        self.process.kill()
        self.process.wait()

    def connect(self):
        return contextlib.closing(http.client.HTTPSConnection(
            "127.0.0.1", self.port, timeout=TIMEOUT_SECONDS, context=self.context))

    def send(self, connection, method, path, body=None):
        """Returns the response, whose body is still to be read."""
        headers = {"Authorization": f"Bearer {self.token}", "Content-Type": "application/json"}
        connection.request(method, path, body and json.dumps(body), headers)
        return connection.getresponse()

    def request(self, method, path, body=None):
        with self.connect() as connection:
            response = self.send(connection, method, path, body)
            return response.status, response.read()

    def ok(self, method, path, body=None):
        status, content = self.request(method, path, body)
        assert status in (200, 201), f"{method} {path}: {status} {content[:300]}"
        return json.loads(content)

    def versions(self, path):
        """Returns the resourceVersion of each object of a collection, by name."""
        items = self.ok("GET", path)["items"]
        return {item["metadata"]["name"]: item["metadata"]["resourceVersion"] for item in items}
