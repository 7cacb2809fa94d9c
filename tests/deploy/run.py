#!/usr/bin/python3 -B
# SPDX-License-Identifier: BSD-3-Clause
"""Tests the chart, the image and the Compose file, or the chart on a kubelet. Needs Debian's PyYAML."""
import argparse
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import isolation

HERE = Path(__file__).resolve().parent
DOWNLOADS = {"chart_test": ["helm"], "image_test": ["helm"],
             "kubelet_test": ["helm", "kubernetes", "kubelet", "kubeadm", "containerd", "rclone"]}
SKIPPED = 77


def skip(name: str, reason: str) -> int:
    print(f"SKIPPED: {name}: {reason}", flush=True)
    return SKIPPED


def run_tests(name: str, build: Path, scratch: str) -> int:
    module = name.partition(".")[0]
    # Nothing is inherited: no kubeconfig, container engine, proxy or cloud credential of the caller.
    environment = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin:/usr/local/sbin:/usr/local/bin", "HOME": scratch,
                   "KUBECONFIG": f"{scratch}/kubeconfig", "DOCKER_HOST": f"unix://{scratch}/no-engine",
                   "QUORATE_BUILD": str(build), "PYTHONPATH": str(HERE), "LC_ALL": "C.UTF-8"}
    isolated = module != "chart_test"
    if isolated and not isolation.is_available():
        return skip(name, "containers need root and user namespaces")
    if isolated and not all(shutil.which(tool, path=environment["PATH"]) for tool in ("buildah", "runc")):
        return skip(name, "buildah or runc is not installed")
    for download in DOWNLOADS[module]:
        fetched = subprocess.run([HERE / "../etcd/fetch.sh", download], stdout=subprocess.PIPE, text=True)
        if fetched.returncode:
            return skip(name, f"{download} could not be fetched")
        environment[f"QUORATE_FETCHED_{download.upper()}"] = fetched.stdout.strip()
        environment["PATH"] = fetched.stdout.strip() + ":" + environment["PATH"]
    command = [sys.executable, "-Bu", "-m", "unittest", "--verbose", name]
    if isolated:
        return isolation.run(command, scratch, environment)
    return subprocess.run(command, cwd=scratch, env=environment).returncode


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", metavar="BUILD_DIR", type=Path)
    parser.add_argument("names", metavar="NAME", nargs="*", default=["chart_test", "image_test"],
                        help=f"one of {', '.join(DOWNLOADS)}, or a test in it; by default the first two")
    arguments = parser.parse_args()
    os.umask(0o022)
    codes = set()
    for name in arguments.names:
        if name.partition(".")[0] not in DOWNLOADS:
            parser.error(f"there is no test {name}")
        with tempfile.TemporaryDirectory(prefix="quorate-deploy-") as scratch:
            codes.add(run_tests(name, arguments.build.resolve(), scratch))
    return 1 if codes - {0, SKIPPED} else min(codes)


if __name__ == "__main__":
    sys.exit(main())
