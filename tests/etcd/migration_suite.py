# SPDX-License-Identifier: BSD-3-Clause
"""`quorate import-etcd` from a real etcd."""
import base64
import json
import subprocess
import unittest

from apiserver import CONFIG_MAPS, ApiServer, config_map
from cluster import BUILD, TIMEOUT_SECONDS, wait_until
from store import ETCD, Store, fetched


def etcdctl(store, *arguments, stdin=b""):
    tls = [f"--cacert={store.ca}", f"--cert={store.certificate}", f"--key={store.key}"] * store.tls
    command = [fetched("etcd") / "etcdctl", f"--endpoints={store.urls()[0]}", "--write-out=json",
               "--command-timeout=60s", *tls, *arguments]
    return subprocess.run(command, input=stdin, stdout=subprocess.PIPE, check=True).stdout


def contents(store, *options):
    """The revision, and all keys with their values, revisions, versions and leases."""
    answer = json.loads(etcdctl(store, "get", "", "--from-key", *options))
    return answer["header"]["revision"], answer["kvs"]


class Migration(unittest.TestCase):
    def run_import(self, target, *arguments, code=0):
        result = target.cli("--timeout=60s", "import-etcd", *arguments)
        self.assertEqual(result.returncode, code, result.stderr)
        return result.stderr.decode()

    def test_the_apiserver_returns_with_equal_resource_versions(self):
        with Store(ETCD, size=1) as source, Store() as target:
            options = [f"--from=https://{source.nodes[0].address}", f"--from-cacert={source.ca}",
                       f"--from-cert={source.certificate}", f"--from-key={source.key}"]
            api = ApiServer(source)
            api.ok("POST", CONFIG_MAPS, config_map("early", "1"))
            follower = target.spawn("import", BUILD / "runtime/quorate", "--timeout=60s", "import-etcd",
                                    "--follow", *options, **target.client_environment())
            wait_until("the copy", lambda: "caught up" in target.log("import"))
            target.nodes[0].kill()
            for number in range(20):
                api.ok("POST", CONFIG_MAPS, config_map(f"late{number}", "1"))
                api.ok("PUT", f"{CONFIG_MAPS}/early", config_map("early", str(number)))
            api.ok("DELETE", f"{CONFIG_MAPS}/late0")
            target.restart(target.nodes[0])
            paths = [CONFIG_MAPS, "/api/v1/namespaces", "/apis/rbac.authorization.k8s.io/v1/clusterroles"]
            versions = [api.versions(path) for path in paths]
            api.kill()

            self.run_import(target, "--finish", *options)
            self.assertEqual(follower.wait(TIMEOUT_SECONDS), 0)
            self.assertEqual(contents(target), contents(source))
            api = ApiServer(target)
            self.assertEqual([api.versions(path) for path in paths], versions)
            api.ok("PUT", f"{CONFIG_MAPS}/early", config_map("early", "moved", versions[0]["early"]))

    def test_large_revisions_a_compaction_and_a_password(self):
        def fill(prefix, count):
            for first in range(0, count, 125):
                keys = (f"{prefix}{number:0400}".encode() for number in range(first, first + 125))
                puts = [{"request_put": {"key": base64.b64encode(key).decode()}} for key in keys]
                source.nodes[0].ok("POST", "/v3/kv/txn", {"success": puts}, etcd=True)

        with Store(ETCD, size=1, tls=False) as source, Store() as target:
            origin = f"--from={source.urls()[0]}"
            fill("a/", 6_000)
            self.run_import(target, origin)
            fill("b/", 250)
            etcdctl(source, "compact", str(contents(source, "--limit=1")[0]))
            self.assertIn("copying all keys again", self.run_import(target, origin))

            before = contents(source)
            etcdctl(source, "put", "large", stdin=b"x" * 1_500_000)
            # etcd sends this revision in fragments, and no single command can hold it.
            etcdctl(source, "del", "a/", "--prefix")
            lease = json.loads(etcdctl(source, "lease", "grant", "600"))["ID"]
            etcdctl(source, "put", "leased", "", f"--lease={lease:x}")
            after = contents(source)
            etcdctl(source, "user", "add", "root:password")
            etcdctl(source, "auth", "enable")
            self.assertIn("--from-user", self.run_import(target, origin, code=1))
            (target.path / "password").write_text("password\n")
            self.run_import(target, origin, "--finish", "--from-user=root", "--from-password-file=password")

            self.assertEqual(contents(target), after)
            self.assertEqual(contents(target, f"--rev={before[0]}")[1], before[1])
            copied = json.loads(etcdctl(target, "lease", "timetolive", f"{lease:x}"))
            self.assertEqual(copied["granted-ttl"], 600)
