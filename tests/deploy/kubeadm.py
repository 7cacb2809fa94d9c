# SPDX-License-Identifier: BSD-3-Clause
"""Lets kubeadm write the certificates and the static pod of etcd, with Quorate's image."""
from pathlib import Path

import yaml

import image
import isolation
from programs import output

# kubeadm writes to /etc, so it gets a root directory of its own.
ROOTFS = Path("/var/lib/kubeadm")
MANIFEST = ROOTFS / "etc/kubernetes/manifests/etcd.yaml"
PKI = Path("/var/lib/kubeadm-pki")
TAG = "3.5.30-quorate"
APISERVER_OPTIONS = ["--etcd-servers=https://127.0.0.1:2379", f"--etcd-cafile={PKI}/etcd/ca.crt",
                     f"--etcd-certfile={PKI}/apiserver-etcd-client.crt",
                     f"--etcd-keyfile={PKI}/apiserver-etcd-client.key"]


def build_image() -> Path:
    return image.build(TAG, "--build-arg=RUN_AS=0", repository="etcd")


def write_static_pod(address: str, runtime_socket: str) -> None:
    isolation.require()
    ROOTFS.mkdir()
    version = {"apiVersion": "kubeadm.k8s.io/v1beta4"}
    (ROOTFS / "kubeadm.yaml").write_text(yaml.safe_dump_all([
        version | {"kind": "InitConfiguration", "localAPIEndpoint": {"advertiseAddress": address},
                   "nodeRegistration": {"criSocket": f"unix://{runtime_socket}"}},
        version | {"kind": "ClusterConfiguration", "kubernetesVersion": "v1.34.0",
                   "certificatesDir": str(PKI),
                   "etcd": {"local": {"imageRepository": "localhost", "imageTag": TAG}}}]))
    for phase in ("certs all", "etcd local"):
        output("kubeadm", f"--rootfs={ROOTFS}", "init", "phase", *phase.split(), "--config=/kubeadm.yaml")
    PKI.symlink_to(f"{ROOTFS}{PKI}")
