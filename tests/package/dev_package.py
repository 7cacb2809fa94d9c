#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Unpacks the packages quorate and quorate-dev into a folder, and takes a new project to its first call.

With --measure or QUORATE_FULL=1, it compiles without ccache and prints the CPU time of those steps.
"""
import argparse
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path

SKIPPED = 77
# The compiler and CMake need not be Debian's.
TOOL_FOLDERS = [os.path.dirname(shutil.which(tool)) for tool in ("c++", "cmake")]
SYSTEM_PATH = os.pathsep.join([*TOOL_FOLDERS, "/usr/bin", "/bin"])


def run(*command, **options):
    done = subprocess.run(list(map(str, command)), capture_output=True, text=True, **options)
    assert done.returncode == 0, f"{command}: {done.stdout[-3000:]}{done.stderr[-3000:]}"
    return done.stdout


def pack_and_unpack(build, place):
    """Returns the package quorate-dev."""
    for config in ("CPackConfig.cmake", "CPackDevConfig.cmake"):
        run("cpack", "--config", config, "-B", place / "packages", "-D", "CPACK_POST_BUILD_SCRIPTS=",
            cwd=build)
    [node], [dev] = (list(place.glob(f"packages/{name}_*.deb")) for name in ("quorate", "quorate-dev"))
    contents = []
    for package in (node, dev):
        listing = run("dpkg-deb", "--vextract", package, place / "root").splitlines()
        contents.append({path for path in listing if not path.endswith("/")})
    assert not contents[0] & contents[1], "dpkg refuses two packages with the same file"
    assert not (place / "root/usr/include/caf").exists(), "this is the place of Debian's libcaf-dev"
    # As on Debian, where CMake finds the package below /lib if /bin comes first on the PATH.
    (place / "root/lib").symlink_to("usr/lib")
    return dev


def first_call(place, environment, cmake_options):
    """The reader's steps. Returns the build folder."""
    run("quorate", "new", "shop", cwd=place, env=environment)
    project = place / "shop"
    run("cmake", "-B", "build", f"-Dquorate_DIR={place}/root/lib/cmake/quorate", *cmake_options, cwd=project,
        env=environment)
    run("cmake", "--build", "build", cwd=project, env=environment)
    with subprocess.Popen(["quorate", "--json", "dev", "--program=build/shop"], cwd=project, env=environment,
                          stdout=subprocess.PIPE) as dev:
        try:
            endpoints = json.loads(dev.stdout.readline())["endpoints"]
            owner = run("quorate", f"--endpoints={endpoints}", "--timeout=60s", "actor", "call",
                        "--keyspace=seats", "seats", "Owner", '{"seat":"A1"}', env=environment)
            assert owner == '"nobody"\n', owner
        finally:
            dev.terminate()
    return project / "build"


def check_dependencies(package, build):
    """Every header, library and CMake file that the build took from the system must come with the package."""
    records = [*build.glob("CMakeFiles/*.dir/*.o.d"), *build.glob("CMakeFiles/*.dir/link.txt"),
               build / "CMakeFiles/Makefile.cmake"]
    used = {os.path.normpath(path) for record in records
            for path in re.findall(r'(?<![\w./-])/usr/(?:include|lib)/[^\s",:]+', record.read_text())}
    assert any("rocksdb" in path for path in used) and any("doctest" in path for path in used), used
    owners = {line.split(":")[0] for line in subprocess.run(
        ["dpkg-query", "--search", *filter(os.path.isfile, used)], capture_output=True, text=True
    ).stdout.splitlines()}
    depends = run("dpkg-deb", "--field", package, "Depends")
    names = {alternatives.split()[0] for alternatives in depends.split(",")} - {"quorate"}
    closure = set(run("apt-cache", "depends", "--recurse", "--important", *names).splitlines())
    assert names <= closure, f"Debian has no {names - closure}"
    assert owners <= closure, f"quorate-dev does not depend on {owners - closure}"


def cpu_seconds():
    times = os.times()
    return times.children_user + times.children_system


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", metavar="BUILD_DIR", type=Path)
    parser.add_argument("--measure", action="store_true", default=os.environ.get("QUORATE_FULL") == "1")
    arguments = parser.parse_args()
    if not all(map(shutil.which, ("dpkg-deb", "apt-cache"))):
        print("SKIPPED: quorate-dev: this is not a Debian system")
        return SKIPPED
    with tempfile.TemporaryDirectory() as scratch:
        place = Path(scratch).resolve()
        package = pack_and_unpack(arguments.build.resolve(), place)
        # Neither CMAKE_PREFIX_PATH nor any other way to the builder's CAF.
        environment = {"PATH": f"{place}/root/usr/bin:{SYSTEM_PATH}", "HOME": scratch}
        options = []
        if not arguments.measure:
            launcher = ["nice", "-n19"]
            if shutil.which("ccache"):
                launcher += ["ccache"]
                environment |= {"CCACHE_DIR": run("ccache", "--get-config=cache_dir").strip(),
                                "CCACHE_BASEDIR": scratch}
            options = ["-DCMAKE_CXX_COMPILER_LAUNCHER=" + ";".join(launcher)]
        cpu_before, began = cpu_seconds(), time.monotonic()
        build = first_call(place, environment, options)
        if arguments.measure:
            print(f"quorate new to the first answered call: {cpu_seconds() - cpu_before:.0f} CPU seconds, "
                  f"{time.monotonic() - began:.0f} s; the package has {package.stat().st_size / 1e6:.0f} MB")
        run(build / "shop_test")
        check_dependencies(package, build)
        context = subprocess.run(["quorate-image", build / "shop"], env=environment, stdout=subprocess.PIPE,
                                 check=True).stdout
        listing = subprocess.run(["tar", "--list"], input=context, stdout=subprocess.PIPE, check=True).stdout
        assert listing == b"Dockerfile\nquorate-image.tar\n", listing
        refused = subprocess.run(["quorate-image", build / "shop_test"], env=environment, capture_output=True)
        assert (refused.returncode, refused.stdout) == (2, b""), refused.stderr
        if os.environ.get("QUORATE_FULL") == "1":
            run("lintian", "--allow-root", "--fail-on", "error", package)
    return 0


if __name__ == "__main__":
    sys.exit(main())
