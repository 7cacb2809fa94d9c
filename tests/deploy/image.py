# SPDX-License-Identifier: BSD-3-Clause
"""Builds the image with buildah, and runs it with runc."""
import json
import tarfile
import tempfile
from pathlib import Path

import isolation
from programs import CLOUD, PROGRAMS, output

CONTEXT = Path("context").resolve()


def prepare_context() -> None:
    CONTEXT.mkdir()
    output(CLOUD / "image_root.sh", PROGRAMS, CONTEXT / "quorate-image.tar")
    # Packing needed dpkg's database. From here on, tools would leave their caches there.
    isolation.hide("/var/lib", "/var/cache")


def build(tag: str, *options: str, file: Path = CLOUD / "Containerfile", repository: str = "quorate") -> Path:
    """Returns an archive like that of `docker save`."""
    buildah = ["buildah", "--root=/var/lib/images", "--runroot=/run/images", "--storage-driver=vfs"]
    archive = Path(f"image-{tag}.tar").resolve()
    name = f"localhost/{repository}:{tag}"
    output(*buildah, "bud", "--isolation=chroot", "--pull-never", "-f", file, "-t", name, *options, CONTEXT)
    output(*buildah, "push", name, f"docker-archive:{archive}:{name}")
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
