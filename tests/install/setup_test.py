#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Tests the downloads of cmake/setup.sh against a local server.

Each test runs a copy of the script whose checksums are those of small stand-ins for CAF and the npm packages.
"""
import base64
import hashlib
import http.server
import io
import json
import os
import re
import shutil
import subprocess
import tarfile
import tempfile
import threading
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
TOOLS = """awk basename bash c++ cat cmake cp curl cut dirname env find flock grep gzip head id mkdir mktemp
mv ninja realpath rm sed sh sha256sum sort tail tar uname""".split()
CAF_FILES = {
    "CMakeLists.txt": "cmake_minimum_required(VERSION 4.4)\n"
                      "project(caf NONE)\ninstall(FILES marker DESTINATION .)\n",
    "marker": "",
    "libcaf_core/src/binary_serializer.cpp": "",
    "libcaf_core/src/detail/type_id_list_builder.cpp": "",
    "libcaf_core/caf/config_value_reader.hpp": "",
    "libcaf_io/src/io/network/native_socket.cpp": "",
}
NPM_FILES = {
    "preact": ["dist/preact.mjs", "hooks/dist/hooks.mjs"],
    "htm": ["dist/htm.module.js", "preact/index.module.js"],
    "uplot": ["dist/uPlot.iife.min.js", "dist/uPlot.min.css"],
}


def archive(files: dict[str, str]) -> bytes:
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w:gz") as tar:
        for name, text in files.items():
            entry = tarfile.TarInfo(f"package/{name}")
            entry.size = len(text)
            tar.addfile(entry, io.BytesIO(text.encode()))
    return buffer.getvalue()


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        body = self.server.files.get(self.path)
        if body is None:
            self.send_error(404)
            return
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *args: object) -> None:
        pass


class SetupTest(unittest.TestCase):
    def setUp(self) -> None:
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        server = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler))
        self.files = server.files = {"/caf.tar.gz": archive(CAF_FILES)}
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        self.addCleanup(server.shutdown)
        self.url = f"http://127.0.0.1:{server.server_port}"

        for folder in ("cmake", "runtime/console"):
            shutil.copytree(ROOT / folder, self.root / folder)
        self.script = self.root / "cmake/setup.sh"
        checksum = hashlib.sha256(self.files["/caf.tar.gz"]).hexdigest()
        self.script.write_text(re.sub(r"caf_sha256=\w+", f"caf_sha256={checksum}", self.script.read_text()))
        (self.root / "bin").mkdir()
        self.provide(*TOOLS)

    def provide(self, *programs: str) -> None:
        for program in programs:
            path = shutil.which(program)
            if path is None:
                print(f"SKIPPED: {self.id()}: {program} is not installed")
                self.skipTest(program)
            (self.root / "bin" / program).symlink_to(path)

    def mock_apt(self, source: str) -> None:
        """Provides an apt-get that installs nothing and runs the given shell command for `apt-get source`."""
        scripts = {
            "dpkg-query": "exit 1",
            "sudo": '[ "$1" != -n ] || shift\nexec env "$@"',
            "true": "",
            "apt-get": f"""case "$*" in
                indextargets*) echo 'Debian|stable|{self.url}' ;;
                *--tar-only*) {source} ;;
                *' install '*) echo 'E: Unable to locate package'; exit 100 ;;
            esac""",
        }
        for name, text in scripts.items():
            path = self.root / "bin" / name
            path.write_text(f"#!/bin/sh\n{text}\n")
            path.chmod(0o755)

    def serve_npm_packages(self) -> None:
        self.provide("node", "npm")
        path = self.root / "runtime/console/package-lock.json"
        lock = json.loads(path.read_text())
        for name, files in NPM_FILES.items():
            entry = lock["packages"][f"node_modules/{name}"]
            manifest = {"name": name, "version": entry["version"]}
            body = archive(dict.fromkeys([*files, "LICENSE"], name) | {"package.json": json.dumps(manifest)})
            entry["integrity"] = "sha512-" + base64.b64encode(hashlib.sha512(body).digest()).decode()
            versions = {entry["version"]: manifest | {"dist": {"tarball": f"{self.url}/{name}.tgz"}}}
            self.files[f"/{name}"] = json.dumps({"name": name, "versions": versions}).encode()
            self.files[f"/{name}.tgz"] = body
        path.write_text(json.dumps(lock))

    def run_setup(self, *args: str, status: int = 0, **variables: str) -> subprocess.CompletedProcess[str]:
        env = {
            "PATH": str(self.root / "bin"),
            "HOME": str(self.root),
            "CAF_URL": f"{self.url}/caf.tar.gz",
            "npm_config_registry": self.url,
            **variables,
        }
        result = subprocess.run([self.script, *args], env=env, capture_output=True, text=True)
        self.assertEqual(result.returncode, status, result.stderr)
        return result

    def assert_builds_caf(self, **variables: str) -> str:
        result = self.run_setup(**variables)
        self.assertTrue(Path(result.stdout.strip(), "marker").exists())
        return result.stderr

    def embed(self) -> tuple[dict[str, str], str]:
        """Returns the files that a node would serve, and the build's warnings."""
        out = self.root / "files.cpp"
        libraries = self.run_setup("--console-dir").stdout.strip()
        result = subprocess.run(
            ["cmake", f"-DFOLDER={self.root}/runtime/console", f"-DLIBRARIES={libraries}", f"-DOUT={out}",
             "-P", self.root / "cmake/embed.cmake"], capture_output=True, text=True, check=True)
        rows = re.findall(r'\{"([^"]+)", \{std::string_view\{"([^"]*)"', out.read_text())
        return {name: bytes.fromhex(text.replace("\\x", "")).decode() for name, text in rows}, result.stderr

    def test_the_mirror_is_tried_first(self) -> None:
        self.mock_apt(f"curl -so actor-framework_0.orig.tar.gz {self.url}/caf.tar.gz")
        self.assertNotIn(self.url, self.assert_builds_caf(QUORATE_SKIP_PACKAGES="1"))

    def test_upstream_replaces_a_mirror_without_caf(self) -> None:
        self.mock_apt("echo 'E: No such version'; exit 100")
        self.assertIn("No such version", self.assert_builds_caf(QUORATE_SKIP_PACKAGES="1"))

    def test_upstream_replaces_a_wrong_file_from_the_mirror(self) -> None:
        self.mock_apt("echo wrong >actor-framework_0.orig.tar.gz")
        self.assertIn("sha256", self.assert_builds_caf(QUORATE_SKIP_PACKAGES="1"))

    def test_a_cached_caf_is_rebuilt_only_if_it_lacks_a_patch(self) -> None:
        prefix = Path(self.run_setup().stdout.strip())
        self.assertNotIn("Building CAF", self.assert_builds_caf())
        next(prefix.glob(".patches-*")).unlink()
        self.assertIn("Building CAF", self.assert_builds_caf())

    def test_a_changed_archive_is_rejected(self) -> None:
        self.files["/caf.tar.gz"] = archive(CAF_FILES | {"marker": "changed"})
        self.assertIn("sha256", self.run_setup(status=1).stderr)
        local = self.root / "caf.tar.gz"
        local.write_bytes(self.files["/caf.tar.gz"])
        self.assertIn("sha256", self.run_setup(status=1, CAF_TARBALL=str(local)).stderr)
        self.assertEqual(list(self.root.rglob("marker")), [])

    def test_a_failed_download_names_the_remedy(self) -> None:
        self.files.clear()
        self.assertIn("CAF_TARBALL", self.run_setup(status=1).stderr)

    def test_a_system_without_apt_gets_the_requirements_and_caf(self) -> None:
        self.assertIn("RocksDB", self.assert_builds_caf())

    def test_a_system_with_other_package_names_gets_the_requirements(self) -> None:
        self.mock_apt("exit 100")
        self.assertRegex(self.run_setup(status=1).stderr, "(?s)RocksDB.*QUORATE_SKIP_PACKAGES")

    def test_an_old_library_is_named_before_anything_is_built(self) -> None:
        for header, text, message in [
            ("rocksdb/version.h", "ROCKSDB_MAJOR 6\n#define ROCKSDB_MINOR 11", "RocksDB 7.8 .* has 6.11"),
            ("google/protobuf/stubs/common.h", "GOOGLE_PROTOBUF_VERSION 3012004", "Protobuf 3.21 .* 3.12"),
            ("spdlog/version.h", "OTHER", "spdlog 1.10 .* none was found"),
        ]:
            path = self.root / "old prefix/include" / header
            path.parent.mkdir(parents=True)
            path.write_text(f"#define {text}\n")
            errors = self.run_setup(status=1, CMAKE_PREFIX_PATH=str(self.root / "old prefix")).stderr
            self.assertRegex(errors, message + "(?s:.*)environment.yml")
        self.assertEqual(list(self.root.rglob("marker")), [])
        self.assert_builds_caf(CMAKE_PREFIX_PATH=str(self.root / "old prefix"), QUORATE_SKIP_PACKAGES="1")

    def test_an_old_tool_is_named_before_anything_is_built(self) -> None:
        compiler = f'[ "$1" != -dumpfullversion ] && exec {shutil.which("c++")} "$@"\necho 15.2.0'
        for name, text in [("c++", compiler), ("cmake", "echo cmake version 4.3.9"), ("node", "echo 24.1")]:
            path = self.root / "bin" / name
            path.unlink(missing_ok=True)
            path.write_text(f"#!/bin/sh\n{text}\n")
            path.chmod(0o755)
        errors = self.run_setup(status=1).stderr
        self.assertRegex(errors, "(?s)GCC 16 .* has 15.2.0.*CMake 4.4 .* has 4.3.9.*environment.yml")
        self.assertNotIn("Node.js 26 or later", errors)
        self.assertRegex(self.run_setup(status=1, QUORATE_TEST_TOOLS="ci").stderr, "Node.js 26 .* has 24.1")
        self.assertEqual(list(self.root.rglob("marker")), [])

    def test_only_a_conda_environment_with_the_dependencies_replaces_apt(self) -> None:
        self.mock_apt("exit 100")
        self.assertIn("apt-get could not", self.run_setup(status=1, CONDA_PREFIX=str(self.root)).stderr)
        (self.root / "include/rocksdb").mkdir(parents=True)
        self.assertIn("-conda-", self.assert_builds_caf(CONDA_PREFIX=str(self.root)))

    def test_setup_the_build_and_the_page_name_missing_libraries(self) -> None:
        messages = self.assert_builds_caf()
        files, warnings = self.embed()
        for text in (messages, warnings, files["index.html"]):
            self.assertRegex(" ".join(text.split()), "Preact, htm and uPlot.*cmake/setup.sh --console")

    def test_fetched_libraries_are_embedded(self) -> None:
        self.serve_npm_packages()
        self.run_setup()
        files, warnings = self.embed()
        self.assertEqual(warnings, "")
        self.assertEqual(files["uplot.js"], "uplot")
        self.assertIn("console.js", files["index.html"])
        self.assertNotIn("package.json", files)

    def test_a_changed_npm_package_is_rejected(self) -> None:
        self.serve_npm_packages()
        self.files["/htm.tgz"] = self.files["/uplot.tgz"]
        self.assertIn("EINTEGRITY", self.run_setup("--console", status=1).stderr)
        self.assertEqual(os.listdir(self.root / ".cache/quorate"), [])


if __name__ == "__main__":
    unittest.main()
