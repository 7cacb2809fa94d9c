# SPDX-License-Identifier: BSD-3-Clause
"""Builds the image with buildah, and runs it with runc."""
import json
import os
import subprocess
import tarfile
import tempfile
from pathlib import Path

import isolation
from programs import CLOUD, PROGRAMS, output

CONTEXT = Path("context").resolve()
STARTER = PROGRAMS.parent / "samples/starter/starter"
STARTER_CONTEXT = Path("starter-context.tar").resolve()
STARTER_KEYSPACES = [{"name": name, "machine": "services", "shards": 2} for name in ("seats", "sales")]
BUILDAH = ["buildah", "--root=/var/lib/images", "--runroot=/run/images", "--storage-driver=vfs"]
BUILD = [*BUILDAH, "bud", "--isolation=chroot", "--pull-never"]


def prepare_context() -> None:
    CONTEXT.mkdir()
    output(CLOUD / "image_root.sh", PROGRAMS, CONTEXT / "quorate-image.tar")
    with open(STARTER_CONTEXT, "wb") as context:
        subprocess.run([CLOUD / "quorate-image.sh", STARTER], stdout=context, check=True,
                       env=os.environ | {"PATH": f"{PROGRAMS}:{os.environ['PATH']}"})
    # Packing needed dpkg's database. From here on, tools would leave their caches there.
    isolation.hide("/var/lib", "/var/cache")


def build(tag: str, *options: str, file: Path = CLOUD / "Containerfile", repository: str = "quorate") -> Path:
    """Returns an archive like that of `docker save`."""
    name = f"localhost/{repository}:{tag}"
    output(*BUILD, "-f", file, "-t", name, *options, CONTEXT)
    return save(name, f"image-{tag}.tar")


def build_starter(tag: str) -> Path:
    """The same for the project of `quorate new`, as localhost/starter."""
    name = f"localhost/starter:{tag}"
    with open(STARTER_CONTEXT, "rb") as context:
        subprocess.run([*BUILD, "--quiet", "-t", name, "-"], stdin=context, stdout=subprocess.DEVNULL,
                       check=True)
    return save(name, "starter.tar")


def save(name: str, file: str) -> Path:
    archive = Path(file).resolve()
    output(*BUILDAH, "push", name, f"docker-archive:{archive}:{name}")
    return archive


class Image:
    """Its containers have a read-only root and no capabilities."""

    def __init__(self, archive: Path) -> None:
        self.bytes = archive.stat().st_size
        self.root = archive.with_suffix("")
        with tarfile.open(archive) as files:
            manifest = json.load(files.extractfile("manifest.json"))[0]
            self.config = json.load(files.extractfile(manifest["Config"]))["config"]
            for name in manifest["Layers"]:
                with tarfile.open(fileobj=files.extractfile(name)) as layer:
                    layer.extractall(self.root, numeric_owner=True)

    def volume(self, name: str, target: str) -> Path:
        """As in Docker, a new volume begins as a copy of the image's directory."""
        path = Path(f"volume-{name}").resolve()
        if not path.exists():
            output("cp", "--archive", f"{self.root}{target}", path)
        return path

    def command(self, words: list[str], mounts: list[tuple[Path, str, str]], network: str = "",
                environment: dict[str, str] | None = None) -> list[str]:
        """Returns the command that runs a container. A mount is a source, a target, and "ro" or "rw"."""
        bundle = Path(tempfile.mkdtemp(prefix="bundle-", dir=Path.cwd()))
        user = int(self.config["User"])
        variables = [f"{name}={value}" for name, value in (environment or {}).items()]
        namespaces = [{"type": kind} for kind in ("pid", "mount", "ipc")]
        if network:
            namespaces.append({"type": "network", "path": f"/run/netns/{network}"})
        (bundle / "config.json").write_text(json.dumps({
            "ociVersion": "1.0.2",
            "root": {"path": str(self.root), "readonly": True},
            "process": {"args": words, "cwd": "/", "env": self.config["Env"] + variables,
                        "user": {"uid": user, "gid": user}, "capabilities": {}, "noNewPrivileges": True},
            "mounts": [{"type": "proc", "source": "proc", "destination": "/proc"},
                       {"type": "tmpfs", "source": "tmpfs", "destination": "/dev"},
                       *({"source": str(source), "destination": target, "options": ["bind", mode]}
                         for source, target, mode in mounts)],
            "linux": {"namespaces": namespaces, "readonlyPaths": ["/proc/sys"]}}))
        return ["runc", "--root=/run/runc", "--rootless=true", "run", f"--bundle={bundle}", bundle.name]
