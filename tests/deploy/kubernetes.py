# SPDX-License-Identifier: BSD-3-Clause
"""Starts Kubernetes with one machine in the test's namespaces. Its etcd is Quorate, in kubeadm's pod."""
import functools
import http.client
import json
import os
import shutil
import ssl
from pathlib import Path
from typing import Any

import image
import isolation
import kubeadm
from programs import PROGRAMS, attempt, output, spawn, wait_until

ADDRESS = "192.0.2.1"
SERVICES = "198.51.100.0/24"
API_SERVICE = "198.51.100.1"
PODS = "198.18.0.0/16"
SOCKET = "/run/containerd/test.sock"
TOKEN = os.urandom(16).hex()
PKI = Path("pki").resolve()
KUBECONFIG = "--kubeconfig=" + os.environ["KUBECONFIG"]
PACKAGES = Path(os.environ["QUORATE_FETCHED_CONTAINERD"])
CONTAINERD = f"""
version = 2
disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.aufs"]
[grpc]
address = "{SOCKET}"
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/quorate:pause"
disable_cgroup = true
disable_apparmor = true
disable_hugetlb_controller = true
restrict_oom_score_adj = true
[plugins."io.containerd.grpc.v1.cri".cni]
bin_dir = "{PACKAGES}/usr/lib/cni"
conf_dir = "/run/pod-network"
"""
processes = []


@functools.cache
def tls_context() -> ssl.SSLContext:
    return ssl.create_default_context(cafile=PKI / "ca.pem")


def api(path: str, body: dict[str, Any] | None = None) -> dict[str, Any]:
    """Reads an object or a list, or creates an object. An error is returned as its Status object."""
    connection = http.client.HTTPSConnection(ADDRESS, 6443, context=tls_context())
    try:
        connection.request("POST" if body else "GET", path, body and json.dumps(body),
                           {"Authorization": f"Bearer {TOKEN}", "Content-Type": "application/json"})
        return json.load(connection.getresponse())
    finally:
        connection.close()


def start_program(name: str, *options: object) -> None:
    processes.append(spawn(Path(name).name, name, *options))


def write_json(path: str, content: dict[str, Any]) -> None:
    Path(path).parent.mkdir(exist_ok=True)
    Path(path).write_text(json.dumps(content))


def prepare_machine() -> None:
    isolation.hide("/var/log")
    # Services need a route. This one ends in a bridge without ports.
    output("ip", "-batch", "-", stdin=f"link add machine up type bridge\n"
           f"address add {ADDRESS}/24 dev machine\nroute add default dev machine\n")
    Path("/run/resolv.conf").write_text(f"nameserver {ADDRESS}\n")
    resolver = Path("/etc/resolv.conf").resolve()
    if resolver.is_relative_to("/run"):
        resolver.parent.mkdir(parents=True, exist_ok=True)
        resolver.touch()
    output("mount", "--bind", "/run/resolv.conf", resolver)
    Path("/run/bin").mkdir()
    for name in ("iptables", "iptables-save", "iptables-restore"):
        Path("/run/bin", name).symlink_to(PACKAGES / "usr/sbin/xtables-nft-multi")
    libraries = next(PACKAGES.glob("usr/lib/*-linux-gnu*"))
    os.environ.update(PATH=f"/run/bin:{PACKAGES}/usr/bin:{os.environ['PATH']}",
                      LD_LIBRARY_PATH=str(libraries), XTABLES_LIBDIR=str(libraries / "xtables"))


def write_credentials() -> None:
    output(PROGRAMS / "quorate", "cert", f"--dir={PKI}", "init", "kubernetes", f"api@{ADDRESS},{API_SERVICE}")
    Path("tokens.csv").write_text(f"{TOKEN},admin,1,system:masters\n")
    server = {"server": f"https://{ADDRESS}:6443", "certificate-authority": f"{PKI}/ca.pem"}
    write_json(os.environ["KUBECONFIG"], {
        "apiVersion": "v1", "kind": "Config", "current-context": "test",
        "clusters": [{"name": "test", "cluster": server}],
        "users": [{"name": "test", "user": {"token": TOKEN}}],
        "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]})


def start_control_plane() -> None:
    # The apiserver exits if etcd takes long to start, and no kubelet restarts this one.
    wait_for_command("curl", "--fail", "http://127.0.0.1:2381/readyz")
    start_program("kube-apiserver", *kubeadm.APISERVER_OPTIONS, f"--advertise-address={ADDRESS}",
                  f"--service-cluster-ip-range={SERVICES}", f"--tls-cert-file={PKI}/api.pem",
                  f"--tls-private-key-file={PKI}/api.key", "--token-auth-file=tokens.csv",
                  "--authorization-mode=RBAC", "--kubelet-preferred-address-types=InternalIP",
                  "--service-account-issuer=quorate-test", f"--service-account-key-file={PKI}/api.pem",
                  f"--service-account-signing-key-file={PKI}/api.key")
    wait_for_command("kubectl", KUBECONFIG, "get", "--raw=/readyz")
    single = [KUBECONFIG, "--leader-elect=false", "--secure-port=0"]
    start_program("kube-controller-manager", *single, f"--root-ca-file={PKI}/ca.pem",
                  "--flex-volume-plugin-dir=/var/lib/flex", "--pvclaimbinder-sync-period=2s")
    start_program("kube-scheduler", *single)
    start_program("kube-proxy", KUBECONFIG, "--conntrack-max-per-core=0", "--oom-score-adj=0",
                  "--conntrack-tcp-timeout-established=0", "--conntrack-tcp-timeout-close-wait=0",
                  "--iptables-localhost-nodeports=false")


def start_kubelet(images: list[Path]) -> None:
    addresses = {"type": "host-local", "subnet": PODS, "routes": [{"dst": "0.0.0.0/0"}]}
    write_json("/run/pod-network/pods.conflist",
               {"cniVersion": "1.0.0", "name": "pods", "plugins": [{"type": "ptp", "ipam": addresses}]})
    Path("containerd.toml").write_text(CONTAINERD)
    start_program("containerd", "--config=containerd.toml")
    for archive in images:
        wait_for_command("ctr", f"--address={SOCKET}", "--namespace=k8s.io", "images", "import", archive)
    write_json("kubelet.json", {
        "apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration",
        "featureGates": {"KubeletInUserNamespace": True}, "containerRuntimeEndpoint": f"unix://{SOCKET}",
        "cgroupsPerQOS": False, "enforceNodeAllocatable": [], "makeIPTablesUtilChains": False,
        "failSwapOn": False, "localStorageCapacityIsolation": False, "oomScoreAdj": 0,
        "evictionHard": {"memory.available": "0%"}, "imageGCHighThresholdPercent": 100,
        "clusterDNS": [ADDRESS], "clusterDomain": "cluster.local", "volumePluginDir": "/var/lib/flex",
        "staticPodPath": str(kubeadm.MANIFEST.parent),
        "syncFrequency": "10s", "authorization": {"mode": "AlwaysAllow"},
        "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}}})
    start_program("kubelet", KUBECONFIG, "--config=kubelet.json", f"--node-ip={ADDRESS}")


def wait_for_command(*command: object) -> None:
    def succeeds() -> bool:
        ended = [process.args[0] for process in processes if process.poll() is not None]
        assert not ended, f"{ended} ended"
        return attempt(*command).returncode == 0
    wait_until(str(command), succeeds)


def start(tag: str) -> None:
    """Returns when pods of the images localhost/quorate:`tag` and localhost/starter:`tag` can run."""
    image.prepare_context()
    shutil.copy("/bin/sleep", image.CONTEXT)
    pause = image.CONTEXT / "pause"
    pause.write_text(f'FROM localhost/quorate:{tag}\nCOPY sleep /\nENTRYPOINT ["/sleep"]\nCMD ["infinity"]\n')
    images = [image.build(tag), image.build("pause", file=pause), kubeadm.build_image(),
              image.build_starter(tag)]
    prepare_machine()
    write_credentials()
    kubeadm.write_static_pod(ADDRESS, SOCKET)
    start_kubelet(images)
    start_control_plane()
    wait_for_command("kubectl", KUBECONFIG, "wait", "--for=condition=Ready", f"node/{os.uname().nodename}")
