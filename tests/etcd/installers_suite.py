# SPDX-License-Identifier: BSD-3-Clause
"""The commands of kubeadm's pods and of Debian's unit. run.py gives them a network namespace."""
import contextlib
import http.client
import json
import os
import shlex
import socket
import ssl
import subprocess
import unittest

from apiserver import CONFIG_MAPS, config_map
from cluster import TIMEOUT_SECONDS, wait_until
from etcd_mode import ETCDCTL, REFERENCE, EtcdCluster
from etcd_mode_start_test import plain_status
from store import fetched

import yaml

ADDRESS = "192.0.2.1"
KUBEADM_CONFIG = f"""
apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
localAPIEndpoint: {{advertiseAddress: {ADDRESS}}}
nodeRegistration: {{name: cp-1.example.test, criSocket: "unix:///none"}}
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: v1.34.0
apiServer: {{extraArgs: [{{name: authorization-mode, value: AlwaysAllow}}]}}
"""
# The package has no /etc/default/etcd; administrators write one like this.
DEFAULTS = '''
ETCD_LISTEN_CLIENT_URLS="http://0.0.0.0:2379"
ETCD_ADVERTISE_CLIENT_URLS="http://localhost:2379"
DAEMON_ARGS="--auto-compaction-retention 1"
'''


def setUpModule():
    assert "QUORATE_OWN_NETWORK" in os.environ, "these tests use fixed ports; start them with run.py"
    subprocess.run(["ip", "address", "add", ADDRESS, "dev", "lo"], check=True)


class Kubeadm(unittest.TestCase):
    def start_pod(self, name, program):
        """Runs the pod's command, with its volumes below the test's directory."""
        root = self.cluster.path
        pod = yaml.safe_load((root / f"etc/kubernetes/manifests/{name}.yaml").read_text())
        container, = pod["spec"]["containers"]
        arguments = [argument.replace("=/", f"={root}/") for argument in container["command"][1:]]
        return container, self.cluster.spawn(name, program, *arguments)

    def start_etcd(self):
        container, process = self.start_pod("etcd", self.cluster.program)
        ports = {port["name"]: port["containerPort"] for port in container["ports"]}
        for kind in ("startupProbe", "livenessProbe", "readinessProbe"):
            probe = container[kind]["httpGet"]
            address = f"{probe['host']}:{ports[probe['port']]}"
            wait_until(kind, lambda: plain_status(address, "GET", probe["path"]) == 200)
        return process

    def call(self, method, path, body=None):
        pki = self.cluster.path / "etc/kubernetes/pki"
        context = ssl.create_default_context(cafile=pki / "ca.crt")
        context.load_cert_chain(pki / "apiserver-kubelet-client.crt", pki / "apiserver-kubelet-client.key")
        with contextlib.closing(http.client.HTTPSConnection(ADDRESS, 6443, context=context)) as connection:
            connection.request(method, path, body and json.dumps(body), {"Content-Type": "application/json"})
            response = connection.getresponse()
            return response.status < 300 and json.load(response)

    def test_the_apiserver_runs_on_the_static_pod(self):
        with EtcdCluster(0) as self.cluster:
            # By default kubeadm writes the flags of etcd 3.6, which the reference does not know.
            older = "etcd: {local: {imageTag: 3.5.30-0}}\n" * REFERENCE
            (self.cluster.path / "kubeadm.yaml").write_text(KUBEADM_CONFIG + older)
            for phase in ("certs all", "etcd local", "control-plane apiserver"):
                self.cluster.run(fetched("kubeadm") / "kubeadm", f"--rootfs={self.cluster.path}", "init",
                                 "phase", *phase.split(), "--config=/kubeadm.yaml").check_returncode()
            etcd = self.start_etcd()
            self.start_pod("kube-apiserver", fetched("kubernetes") / "kube-apiserver")
            created = wait_until("the apiserver", lambda: self.call("POST", CONFIG_MAPS, config_map("a", "")))
            etcd.kill()
            etcd.wait()
            self.start_etcd()
            self.assertEqual(wait_until("the object", lambda: self.call("GET", CONFIG_MAPS + "/a")), created)


class DebianUnit(unittest.TestCase):
    """Does what systemd would do with the unit, except for changing the user."""

    def test_the_unit_reports_readiness_and_stops(self):
        unit = [line.partition("=")[::2] for line in
                (fetched("etcd-tools") / "etcd.service").read_text().splitlines()]
        self.assertIn(("Type", "notify"), unit)
        self.assertIn(("ExecStart", "/usr/bin/etcd $DAEMON_ARGS"), unit)
        with EtcdCluster(0) as cluster, socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
            variables = dict(
                line.replace("%H", socket.gethostname()).replace("=/", f"={cluster.path}/").split("=", 1)
                for line in [value for key, value in unit if key == "Environment"] + shlex.split(DEFAULTS))
            manager.bind(str(cluster.path / "notify"))
            manager.settimeout(TIMEOUT_SECONDS)
            for command, output in ((["put", "a", "1"], "OK\n"), (["get", "a"], "a\n1\n")):
                process = cluster.spawn("etcd", cluster.program, *variables["DAEMON_ARGS"].split(),
                                        NOTIFY_SOCKET=manager.getsockname(), **variables)
                while b"READY=1" not in manager.recv(4_096):
                    pass
                self.assertEqual(cluster.run(ETCDCTL, *command).stdout, output)
                process.terminate()
                self.assertEqual(process.wait(TIMEOUT_SECONDS), -15 if REFERENCE else 0)
