# SPDX-License-Identifier: BSD-3-Clause
"""The image without a configuration, with a user's program, as etcd, and in the Compose file."""
import json
import subprocess
import unittest
from pathlib import Path

import image
from programs import CLOUD, TIMEOUT_SECONDS, attempt, output, spawn, wait_until


class ImageTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        image.prepare_context()
        cls.image = image.Image(image.build("default"))

    def start(self, name: str, command: list[str]) -> subprocess.Popen[bytes]:
        process = spawn(name, *command)
        self.addCleanup(process.wait, TIMEOUT_SECONDS)
        self.addCleanup(process.terminate)
        return process

    def wait_for_probe(self, name: str, process: subprocess.Popen[bytes], probe: list[str]) -> None:
        wait_until(name, lambda: process.poll() is not None or attempt(*probe).returncode == 0)
        self.assertIsNone(process.poll(), Path(f"{name}.log").read_text())

    def client(self, data: Path, *words: str) -> list[str]:
        """Like `docker exec`, the command sees the node's volume."""
        return self.image.command(["quorate", "--timeout=90s", *words], [(data, "/data", "ro")])

    def test_it_is_small_and_has_roots_and_licences(self) -> None:
        print(f"{self.image.bytes / 1e6:.1f} MB ", end="")
        self.assertLess(self.image.bytes, 60e6)
        self.assertGreater((self.image.root / "usr/lib/ssl/cert.pem").read_text().count("BEGIN CERT"), 50)
        for package in ("quorate", "libc6", "libssl*", "ca-certificates"):
            self.assertTrue(list(self.image.root.glob(f"usr/share/doc/{package}/copyright")), package)
        self.assertIn("RocksDB", (self.image.root / "usr/share/doc/quorate/copyright").read_text())

    def test_it_serves_without_configuration_and_keeps_its_data(self) -> None:
        data = self.image.volume("standalone", "/data")
        words = self.image.config["Entrypoint"] + self.image.config["Cmd"]
        for starts in (1, 2):
            node = self.start("standalone", self.image.command(words, [(data, "/data", "rw")]))
            self.wait_for_probe("standalone", node, self.client(data, "health"))
            self.assertEqual(output(*self.client(data, "incr", "starts")), f"{starts}\n")
            anonymous = output("curl", "--silent", "--insecure", "https://127.0.0.1:8101/kv/starts")
            self.assertIn("unauthenticated", anonymous)
            node.terminate()
            self.assertEqual(node.wait(TIMEOUT_SECONDS), 0)
        self.assertEqual((data / "node").stat().st_uid, 900)

    def test_a_new_project_takes_the_place_of_node_runtime(self) -> None:
        starter = image.Image(image.build_starter("default"))
        self.assertEqual(starter.config, self.image.config)
        words = starter.config["Entrypoint"] + starter.config["Cmd"]
        data = starter.volume("own", "/data")
        node = self.start("starter", starter.command(words, [(data, "/data", "rw")]))
        self.wait_for_probe("starter", node, self.client(data, "health"))
        output(*self.client(data, "keyspace", "create", "seats", "--machine=services", "--replicas=1",
                            "--wait=1m"))
        owner = output(*self.client(data, "actor", "call", "--keyspace=seats", "seats", "Owner",
                                    '{"seat":"A1"}'))
        self.assertEqual(owner, '"nobody"\n')
        node.terminate()
        self.assertEqual(node.wait(TIMEOUT_SECONDS), 0)

    def test_it_runs_as_kubeadms_etcd(self) -> None:
        as_root = image.Image(image.build("etcd", "--build-arg=RUN_AS=0", "--build-arg=DEBIAN_RELEASE=13"))
        data = Path("etcd-data").resolve()
        data.mkdir(0o700)
        url = "http://127.0.0.1:2379"
        words = ["etcd", "--data-dir=/var/lib/etcd", f"--listen-client-urls={url}",
                 f"--advertise-client-urls={url}"]
        Path("localhost").write_text("127.0.0.1 localhost\n")
        mounts = [(data, "/var/lib/etcd", "rw"), (Path("localhost").resolve(), "/etc/hosts", "ro")]
        node = self.start("etcd", as_root.command(words, mounts))
        self.wait_for_probe("etcd", node, ["curl", "--fail", "-d", '{"key":"YQ=="}', f"{url}/v3/kv/put"])
        self.assertTrue((as_root.root / "usr/local/bin/etcd").exists())

    def test_the_compose_file_forms_a_cluster_with_tls(self) -> None:
        project = json.loads(output("docker-compose", "--file", CLOUD / "compose.yaml", "--profile=tools",
                                    "config", "--format=json"))
        hosts = connect_to_bridge(list(project["services"]))

        def container(name: str, *words: str) -> list[str]:
            service = project["services"][name]
            mounts = [(hosts, "/etc/hosts", "ro")]
            for mount in service["volumes"]:
                mounts.append((self.image.volume(mount["source"], mount["target"]), mount["target"],
                               "ro" if mount.get("read_only") else "rw"))
            for config in service.get("configs", []):
                mounts.append((project["configs"][config["source"]]["file"], config["target"], "ro"))
            default = (service.get("entrypoint") or self.image.config["Entrypoint"]) + service["command"]
            return self.image.command(list(words) or default, mounts, name, service.get("environment"))

        output(*container("certificates"))
        nodes = {name: self.start(name, container(name)) for name in ("n0", "n1", "n2")}
        for name, node in nodes.items():
            probe = project["services"][name]["healthcheck"]["test"][1:]
            self.wait_for_probe(name, node, container(name, *probe))
        self.assertNotRegex(output(*container("certificates")), "created|renewed")
        self.assertEqual({key.stem for key in Path("volume-certs").glob("*.key")}, set(nodes))

        client = ["quorate", "--timeout=90s"]
        output(*container("cli", *client, "put", "greeting", "hello"))
        anonymous = attempt(*container("n1", *client, "--endpoints=https://n2:8101", "get", "greeting"))
        self.assertRegex(anonymous.stderr, "(?i)authenticat")
        nodes["n0"].terminate()
        self.assertEqual(nodes["n0"].wait(TIMEOUT_SECONDS), 0)
        self.assertEqual(output(*container("cli", *client, "get", "greeting")), "hello")


def connect_to_bridge(names: list[str]) -> Path:
    """Gives each name a network namespace, and returns their /etc/hosts."""
    output("ip", "link", "add", "compose", "up", "type", "bridge")
    lines = ["127.0.0.1 localhost\n"]
    for number, name in enumerate(names, 1):
        output("ip", "netns", "add", name)
        output("ip", "link", "add", f"veth{number}", "up", "master", "compose", "type", "veth",
               "peer", "eth0", "netns", name)
        output("ip", "-netns", name, "-batch", "-",
               stdin=f"address add 192.0.2.{number}/24 dev eth0\nlink set eth0 up\nlink set lo up\n")
        lines.append(f"192.0.2.{number} {name}\n")
    hosts = Path("hosts").resolve()
    hosts.write_text("".join(lines))
    return hosts
