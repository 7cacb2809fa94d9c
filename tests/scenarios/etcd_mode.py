# SPDX-License-Identifier: BSD-3-Clause
"""Members started with etcd's flags: Quorate, or etcd under `tests/etcd/run.py --reference`."""
import contextlib
import hashlib
import json
import os
import shutil
import subprocess
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor

from cluster import BUILD, STALL_TOLERANT, TIMEOUT_SECONDS, Cluster, Node, wait_until
from etcd_json import Gateway
from outside_ca import make_certificate

REFERENCE = "QUORATE_REFERENCE" in os.environ
ETCD = os.environ.get("QUORATE_ETCD")
ETCDCTL = shutil.which(os.environ.get("QUORATE_ETCDCTL", "etcdctl"))
# Up to version 3.5, etcdctl has the same commands for snapshots.
ETCDUTL = os.environ.get("QUORATE_ETCDUTL") or shutil.which("etcdutl") or ETCDCTL
ALL_KEYS = {"key": b"\0", "range_end": b"\0"}

needs_etcdctl = unittest.skipUnless(ETCDCTL, "etcdctl is not installed (Debian package etcd-client)")
quorate_only = unittest.skipIf(REFERENCE, "etcd differs here")


def as_arguments(flags):
    return [f"--{name}={value}" for name, value in flags.items()]


def fingerprint(directory):
    def digest(path):
        with path.open("rb") as file:
            return hashlib.file_digest(file, "sha1").digest()
    return {path: (path.stat().st_mtime_ns, digest(path)) for path in directory.rglob("*") if path.is_file()}


class Member(Node):
    def __init__(self, cluster, name):
        super().__init__(cluster, name)
        self.url = f"https://{self.etcd_address}"
        self.metrics_address = f"127.0.0.1:{cluster.reserve_port()}"

    @property
    def peer_url(self):
        return f"https://127.0.0.1:{self.peer_port}"

    def initial_flags(self):
        return {"name": self.name, "initial-advertise-peer-urls": self.peer_url,
                "initial-cluster": ",".join(f"{node.name}={node.peer_url}" for node in self.cluster.nodes)}

    def flags(self):
        tls = {"cert-file": "certs/n1.pem", "key-file": "certs/n1.key", "trusted-ca-file": "certs/ca.pem",
               "client-cert-auth": "true"}
        return {"data-dir": str(self.directory), "listen-peer-urls": self.peer_url,
                "listen-client-urls": self.url, "advertise-client-urls": self.url,
                "listen-metrics-urls": f"http://{self.metrics_address}",
                **tls, **{"peer-" + name: value for name, value in tls.items()}}

    def launch(self, *arguments, **environment):
        config = self.cluster.path / f"{self.name}.conf"
        row = f'nodes = [{{ name = "{self.name}", http = "{self.address}" }}]' * self.cluster.http
        config.write_text(f"cluster {{\n{STALL_TOLERANT}\n{self.cluster.settings}\n{row}\n}}\n")
        self.process = self.cluster.spawn(self.name, self.cluster.program, *arguments, **environment,
                                          ETCD_QUORATE_CONFIG=str(config))
        return self

    def start(self, *options):
        return self.launch(*as_arguments(self.initial_flags() | self.flags()), *options)

    def stop(self):
        self.process.terminate()
        assert self.process.wait(TIMEOUT_SECONDS) == 0 or self.cluster.is_etcd
        return self

    def refusal(self, *options):
        """Returns the output of a start that must fail."""
        (self.cluster.path / f"{self.name}.log").unlink(missing_ok=True)
        assert self.start(*options).process.wait(TIMEOUT_SECONDS) > 0
        return self.log()

    def is_ready(self):
        assert self.process.poll() is None, f"{self.name} has ended"
        return self.request("GET", "/readyz", etcd=True).status == 200

    def wait_until_ready(self):
        wait_until(f"{self.name} to be ready", self.is_ready)
        return self

    def wait_for_log(self, text):
        wait_until(f"{self.name} to log {text}", lambda: text in self.log())

    def __call__(self, path, **request):
        with Gateway(self) as gateway:
            return gateway(path, **request)

    def error(self, path, **request):
        with Gateway(self) as gateway:
            return gateway.error(path, **request)[1]

    def try_etcdctl(self, *arguments, identity="root"):
        return self.cluster.run(
            ETCDCTL, f"--endpoints={self.url}", "--cacert=certs/ca.pem", f"--cert=certs/{identity}.pem",
            f"--key=certs/{identity}.key", "--dial-timeout=60s", "--command-timeout=600s", *arguments)

    def etcdctl(self, *arguments, **options):
        result = self.try_etcdctl(*arguments, **options)
        assert result.returncode == 0, (arguments, result.stderr)
        return result.stdout

    def json(self, *arguments):
        return json.loads(self.etcdctl("--write-out=json", *arguments))

    def change_members(self, *arguments):
        """Repeats the command after the errors on which installers repeat it."""
        def attempt():
            result = self.try_etcdctl("member", *arguments)
            assert result.returncode == 0 or any(
                text in result.stderr for text in ("unhealthy cluster", "in sync with leader")), result.stderr
            return result.stdout
        return wait_until(f"member {arguments[0]}", attempt)

    def members(self):
        listed = self("cluster/member/list", linearizable=True)["members"]
        return {member.get("name", ""): member for member in listed}

    def id_of(self, member):
        return f"{int(self.members()[member.name]['ID']):x}"

    def add(self, joiner, *options, flags=()):
        """Adds a member, and starts it with the variables that etcdctl prints."""
        printed = self.change_members("add", joiner.name, f"--peer-urls={joiner.peer_url}", *options)
        variables = dict(line.replace('"', "").split("=", 1) for line in printed.splitlines() if "=" in line)
        return joiner.launch(*as_arguments(joiner.flags()), *flags, **variables)

    def save(self, name="snapshot.db"):
        self.etcdctl("snapshot", "save", name)
        return self.cluster.path / name

    def restore(self, snapshot, *options):
        result = self.cluster.run(ETCDUTL, "snapshot", "restore", snapshot, f"--data-dir={self.directory}",
                                  *as_arguments(self.initial_flags()), *options)
        assert result.returncode == 0, result.stderr
        return self

    @contextlib.contextmanager
    def under_load(self):
        """Writes and reads meanwhile, and fails if a request does. Yields the list of written keys."""
        def work():
            with Gateway(self) as gateway:
                while not done.wait(0.01):
                    key = f"load/{self.name}/{len(written):06}".encode()
                    gateway("kv/put", key=key, value=key)
                    assert gateway.pairs(key) == [(key, key)]
                    written.append(key)

        written, done = [], threading.Event()
        with ThreadPoolExecutor(1) as pool:
            worker = pool.submit(work)
            try:
                yield written
            finally:
                done.set()
            worker.result()


class EtcdCluster(Cluster):
    """Its certificates are an installer's: n1 for members, root, and admin without a common name."""

    def __init__(self, size=3, is_etcd=REFERENCE, http=False, settings=""):
        super().__init__(0, tls=False, etcd=True, settings=settings)
        self.tls, self.is_etcd, self.http = True, is_etcd, http
        self.program = self.path / "etcd"
        self.program.symlink_to(ETCD if is_etcd else BUILD / "runtime/node_runtime")
        (self.path / "certs").mkdir()
        make_certificate(self.path / "certs", "ca", "/CN=etcd-ca")
        self.issue("n1", "/CN=member", "subjectAltName=IP:127.0.0.1")
        self.issue("admin", "/O=clients")
        self.issue("root", "/CN=root")
        self.ca, self.certificate, self.key = (str(self.path / "certs" / name)
                                               for name in ("ca.pem", "root.pem", "root.key"))
        for _ in range(size):
            self.add_node()

    def issue(self, name, subject, *extensions):
        make_certificate(self.path / "certs", name, subject, "ca", "basicConstraints=CA:FALSE", *extensions)

    def add_node(self):
        self.nodes.append(Member(self, f"Etcd-{len(self.nodes) + 1}.example.test"))
        return self.nodes[-1]

    def urls(self):
        return [node.url for node in self.nodes]

    def client_environment(self):
        return {"QUORATE_ENDPOINTS": ",".join(node.address for node in self.nodes),
                "QUORATE_IDENTITY": "certs/root"}

    def run(self, *command, **environment):
        return subprocess.run(command, cwd=self.path, env=environment, capture_output=True, text=True,
                              timeout=10 * TIMEOUT_SECONDS)

    def start_from(self, snapshot, *options):
        for node in self.nodes:
            node.restore(snapshot, *options)
        return self.start()
