# SPDX-License-Identifier: BSD-3-Clause
"""A cluster whose clients have certificates of a second CA, as in an existing etcd installation."""
import subprocess
from pathlib import Path

from cluster import Cluster


def make_certificate(folder: Path, name: str, subject: str, ca: str = "", *extensions: str) -> None:
    """Writes NAME.pem and NAME.key. The certificate is self-signed without `ca`."""
    options = ["-CA", f"{ca}.pem", "-CAkey", f"{ca}.key"] if ca else []
    for extension in extensions:
        options += ["-addext", extension]
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
                    "-nodes", "-utf8", "-subj", subject, "-keyout", f"{name}.key", "-out", f"{name}.pem",
                    *options], cwd=folder, check=True, capture_output=True)


class OutsideCaCluster(Cluster):
    """One node with the etcd port. `tls_settings` go into the section `tls` at each start."""

    def __init__(self, settings: str = "", tls_settings: str = ""):
        super().__init__(1, settings=settings, etcd=True)
        self.tls_settings = tls_settings
        make_certificate(self.path / "certs", "users", "/CN=etcd-ca")

    def config(self) -> str:
        more = f'users-ca = "certs/users.pem"\n{self.tls_settings}\n'
        return super().config().replace("tls {", "tls { " + more)

    def issue(self, name: str, subject: str, *extensions: str, ca: str = "users") -> None:
        make_certificate(self.path / "certs", name, subject, ca, "basicConstraints=CA:FALSE", *extensions)
