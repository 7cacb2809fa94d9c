#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Has a real Prometheus scrape nodes every second, and then asks it all that the dashboard asks.

Fails where a query has no data, a node's page cannot be read, or a rule cannot be evaluated. A node may be killed
meanwhile, and whatever the queries are about should happen: writes through every node, one of them held up.

tests/observe/run.sh live starts it. The environment:
  QUORATE_OBSERVE_NODES="http://127.0.0.1:8101,…"   the nodes, n1 first; "fake": three that only have the metrics
  QUORATE_OBSERVE_SECONDS=60                        how long
  QUORATE_OBSERVE_CA, _CERT, _KEY                   files, for https
  QUORATE_OBSERVE_CURL_OPTIONS="-K certs/curl.conf" more for curl, which gets each page once for promtool to check
  QUORATE_PROMETHEUS=DIR                            where the programs prometheus and promtool are
"""
import json
import os
import pathlib
import re
import shlex
import signal
import socket
import subprocess
import sys
import tempfile
import time
import urllib.parse
import urllib.request

sys.dont_write_bytecode = True
import fake_nodes
import sample

# How a scrape fails where the node is killed, frozen or not there.
AWAY = re.compile(r'^Get "|EOF|reset by peer|deadline exceeded')
FILES = {"ca_file": "CA", "cert_file": "CERT", "key_file": "KEY"}


def setting(name, default=""):
    return os.environ.get("QUORATE_OBSERVE_" + name, default)


def configuration(nodes):
    files = {key: str(pathlib.Path(setting(name)).resolve()) for key, name in FILES.items() if setting(name)}
    return {
        "global": {"scrape_interval": "1s", "scrape_timeout": "1s", "evaluation_interval": "1s"},
        "rule_files": [str(sample.SAMPLE / "rules.yml")],
        "scrape_configs": [{
            "job_name": "quorate",
            "scheme": urllib.parse.urlsplit(nodes[0]).scheme,
            "tls_config": files,
            "static_configs": [
                {"targets": [urllib.parse.urlsplit(node).netloc], "labels": {"cluster": "demo", "instance": f"n{i}"}}
                for i, node in enumerate(nodes, 1)],
        }],
    }


def faults_of_page(promtool, node):
    options = shlex.split(setting("CURL_OPTIONS"))
    for option, name in {"--cacert": "CA", "--cert": "CERT", "--key": "KEY"}.items():
        options += [option, setting(name)] if setting(name) else []
    got = subprocess.run(["curl", "-sS", "--fail-with-body", "--noproxy", "*", "-m", "10", *options, node + "/metrics"],
                         capture_output=True)
    if got.returncode != 0:
        return [f"{node}/metrics: {(got.stderr + got.stdout).decode(errors='replace').splitlines()[0]}"]
    said = subprocess.run([promtool, "check", "metrics"], input=got.stdout, capture_output=True)
    return [f"{node}/metrics: {line}" for line in (said.stdout + said.stderr).decode().splitlines()]


class prometheus:
    """One that runs until the block ends, in a folder of its own."""

    def __init__(self, program, config):
        self.program, self.config = program, config

    def __enter__(self):
        self.folder = tempfile.TemporaryDirectory(prefix="quorate-prometheus.")
        place = pathlib.Path(self.folder.name)
        (place / "prometheus.yml").write_text(json.dumps(self.config))
        with socket.socket() as free:
            free.bind(("127.0.0.1", 0))
            self.address = f"127.0.0.1:{free.getsockname()[1]}"
        self.log = place / "log"
        with self.log.open("wb") as log:
            self.process = subprocess.Popen(
                [self.program, f"--config.file={place}/prometheus.yml", f"--storage.tsdb.path={place}/data",
                 f"--web.listen-address={self.address}", "--log.level=warn"],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        return self

    def __exit__(self, *_):
        self.process.terminate()
        try:
            self.process.wait(10)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()
        self.folder.cleanup()

    def get(self, path, **parameters):
        # Whatever proxy the environment names is not for this machine.
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        query = urllib.parse.urlencode(parameters)
        with opener.open(f"http://{self.address}{path}?{query}", timeout=30) as answer:
            return answer.read()

    def ask(self, what, **parameters):
        return json.loads(self.get("/api/v1/" + what, **parameters))["data"]

    def values(self, query):
        """What has a value: quantiles of nothing are NaN."""
        found = self.ask("query", query=query)["result"]
        return [one for one in found if one["value"][1] != "NaN"]

    def await_ready(self):
        for _ in range(300):
            if self.process.poll() is not None:
                break
            try:
                return self.get("/-/ready")
            except OSError:
                time.sleep(0.1)
        sys.exit("live.py: Prometheus does not start:\n" + self.log.read_text())

    def await_scrapes(self):
        """It begins some seconds after its start."""
        for _ in range(200):
            found = self.ask("targets")["activeTargets"]
            if found and all(target["health"] != "unknown" for target in found):
                return
            time.sleep(0.1)


def may_be_empty(query, info, nodes, has_keyspaces, has_queues):
    """Nodes have some metrics only where they use what these are about."""
    return (("quorate_mencius_" in query and info.get("protocol") != "mencius")
            or ("quorate_balancer_" in query and info.get("balancer") == "local")
            or ("quorate_kv_" in query and info.get("machine") != "services")
            or ("quorate_shard_" in query and not has_keyspaces)
            or ("quorate_queue_" in query and not has_queues)
            or ("quorate_tls_" in query and nodes[0].startswith("http://")))


def main():
    nodes = [node.rstrip("/") for node in setting("NODES").split(",") if node]
    seconds = int(setting("SECONDS", "60"))
    if not nodes or seconds < 3:
        sys.exit(__doc__)
    if nodes == ["fake"]:
        nodes = fake_nodes.start()
    programs = pathlib.Path(os.environ.get("QUORATE_PROMETHEUS", sample.ROOT / "build/prometheus/usr/bin"))
    if not (programs / "prometheus").exists():
        sys.exit(f"live.py: there is no {programs}/prometheus: tests/observe/run.sh live fetches it")
    # Whoever ends this ends Prometheus, too.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))

    faults = [fault for node in nodes for fault in faults_of_page(programs / "promtool", node)]
    heard = set()
    with prometheus(programs / "prometheus", configuration(nodes)) as server:
        server.await_ready()
        server.await_scrapes()
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            time.sleep(0.5)
            for target in server.ask("targets")["activeTargets"]:
                name, error = target["labels"]["instance"], target["lastError"]
                if target["health"] == "up":
                    heard.add(name)
                elif error and not AWAY.search(error):
                    faults.append(f"{name}: {error}")
        for target in server.ask("targets")["activeTargets"]:
            if target["labels"]["instance"] not in heard:
                faults.append(f"{target['labels']['instance']} was never scraped: {target['lastError']}")
            elif target["health"] != "up":
                print(f"{target['labels']['instance']} is away: {target['lastError']}")

        info = next((one["metric"] for one in server.values("quorate_node_info")), {})
        asked = list(sample.queries(f"{seconds}s"))
        for title, query in asked:
            if server.values(query):
                continue
            if may_be_empty(query, info, nodes, bool(server.values("quorate_shard_replicas")),
                            bool(server.values('quorate_queue_limit{limit="concurrency"}'))):
                print(f"no data, as expected of these nodes: {title}")
            else:
                faults.append(f"no data: {title}: {query}")
        rules = [rule for group in server.ask("rules")["groups"] for rule in group["rules"]]
        faults += [f"{rule['name']}: {rule.get('lastError')}" for rule in rules if rule["health"] != "ok"]
        faults += [line for line in server.log.read_text().splitlines() if "Error on ingesting" in line]

    for fault in dict.fromkeys(faults):
        print(fault)
    print(f"{len(nodes)} nodes, {seconds} s, {len(asked)} queries, {len(rules)} rules: "
          + (f"{len(set(faults))} faults" if faults else "all is well"))
    sys.exit(bool(faults))


if __name__ == "__main__":
    main()
