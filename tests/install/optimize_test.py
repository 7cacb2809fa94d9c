#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Runs cmake/optimize.sh on a tiny project, which fetches a library as a user's project fetches Quorate."""
import fcntl
import os
import shutil
import signal
import subprocess
import tempfile
import unittest
from pathlib import Path

SCRIPT = Path(__file__).resolve().parents[2] / "cmake/optimize.sh"
REPLICA = "quorate_unit_replica"  # The script takes a library of this name for the request path.
TRAINING = 'sh "my train.sh"; echo $$ > training.log'  # The quoted file is an input, and the log is none.
FILES = {
    "CMakeLists.txt": """
        cmake_minimum_required(VERSION 4.4)
        project(shop CXX)
        add_compile_options(-g1 -Wall -Werror "-ffile-prefix-map=${PROJECT_SOURCE_DIR}=.")
        include(FetchContent)
        FetchContent_Declare(library URL "${PROJECT_SOURCE_DIR}/library")
        FetchContent_MakeAvailable(library)
        add_library(light STATIC light.cpp)
        target_compile_options(light PRIVATE -O1)
        add_library(excluded STATIC excluded.cpp)
        set_target_properties(excluded PROPERTIES QUORATE_NO_PROFILE ON)
        add_executable(shop main.cpp)
        target_link_libraries(shop PRIVATE quorate_unit_replica light excluded)
        target_link_options(shop PRIVATE ${SHOP_LINK_OPTIONS})
        """,
    "library/CMakeLists.txt": """
        add_library(quorate_unit_replica STATIC serve.cpp)
        set_target_properties(quorate_unit_replica PROPERTIES UNITY_BUILD ON)
        """,
    # GCC warns if it finds no profile for a function, and identifies a static one by its file's path.
    "library/serve.cpp": """
        [[gnu::noinline]] static int price(int order) { return order % 7 == 0 ? order / 7 : 1; }
        int serve(int order) { return price(order) + 1; }
        """,
    "light.cpp": "int light() { return 1; }",
    "excluded.cpp": """
        #include <cstdio>
        int excluded() { return 2; }
        namespace quorate {
        void end_after(unsigned seconds, const char*, int) { std::printf("%u s\\n", seconds); }
        }
        """,
    "main.cpp": """
        #include <cstdio>
        #include <cstdlib>
        int serve(int), light(), excluded();
        namespace quorate { void end_after(unsigned, const char*, int); }
        int main(int, char** argv) {
          int sum = light() + excluded();
          for (int order = std::atoi(argv[1]); order > 0; --order)
            sum += serve(order);
          for (volatile int idle = 0; idle < 5000;)
            idle = idle + 1;
          std::printf("%d\\n", sum);
          quorate::end_after(5, "", 0);
        }
        """,
    "my train.sh": '"$QUORATE_BUILD/shop" 5000',
}


class ProjectCase(unittest.TestCase):
    project: Path

    @classmethod
    def setUpClass(cls) -> None:
        cls.project = Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="my shop "))).resolve()
        (cls.project / "library").mkdir()
        for name, text in FILES.items():
            (cls.project / name).write_text(text)

    def run_script(self, *arguments: str, status: int = 0, **environment: str) -> str:
        environment["QUORATE_SKIP_PACKAGES"] = "1"
        result = subprocess.run([SCRIPT, *arguments], cwd=self.project, text=True, stdout=subprocess.PIPE,
                                stderr=subprocess.STDOUT, env=os.environ | environment)
        self.assertEqual(result.returncode, status, result.stdout)
        return result.stdout

    def optimize(self, *arguments: str, status: int = 0, **environment: str) -> str:
        return self.run_script("--source", ".", "--target=shop", "--train", TRAINING, *arguments,
                               status=status, **environment)


class RefusalTest(ProjectCase):
    def assert_refused(self, output: str, reason: str) -> None:
        self.assertIn(reason, output)
        self.assertEqual(output.count("\n"), 1, output)
        self.assertFalse((self.project / "build").exists())

    def test_help_names_every_option(self) -> None:
        text = self.run_script("--help")
        for option in "--source", "--target", "--train", "--retrain", "--build", "--test":
            self.assertIn(f"\n  {option} ", text)

    def test_wrong_arguments(self) -> None:
        for arguments, reason in [
            (["--fast"], "unknown option --fast"),
            (["--train"], "--train needs a value"),
            (["--target", "--retrain"], "--target needs a value"),
            (["--source=missing"], "has no CMakeLists.txt"),
            (["--source=.", "--target=shop"], "--source needs --target and --train"),
            (["--test", "--target=shop"], "takes no --target"),
        ]:
            self.assert_refused(self.run_script(*arguments, status=2), reason)

    def test_clang(self) -> None:
        compiler = self.project / "compiler"
        compiler.write_text("#!/bin/sh\necho Debian clang version 19.1.4\n")
        compiler.chmod(0o755)
        self.assert_refused(self.optimize(status=1, CXX=str(compiler)), "needs GCC")

    def test_a_launcher_in_the_compiler_variable(self) -> None:
        self.assert_refused(self.optimize(status=1, CXX="ccache g++"), "CXX must name only the compiler")

    def test_a_missing_tool(self) -> None:
        tools = self.project / "bin"
        tools.mkdir()
        for name in "bash", "realpath", "dirname", "c++", "cmake":
            (tools / name).symlink_to(str(shutil.which(name)))
        self.assert_refused(self.optimize(status=1, PATH=str(tools), CXX="c++"), "ninja is missing")


class BuildTest(ProjectCase):
    build: Path
    times: dict[Path, int]

    def compiled(self) -> set[str]:
        """Returns the stage and target of each object that has changed since the last call."""
        times = {path: path.stat().st_mtime_ns for path in self.build.rglob("*.o")}
        changed = [path for path in times if times[path] != self.times.get(path)]
        self.times = times
        return {f"{path.relative_to(self.build).parts[0]} {folder.stem}"
                for path in changed for folder in path.parents if folder.suffix == ".dir"}

    def check_failed_trainings(self) -> None:
        self.assertIn("the training has failed with status 3", self.optimize("--train=exit 3", status=1))
        targets = "shop", REPLICA, "light", "excluded", "quorate_patient_exit"
        self.assertEqual(self.compiled(), {f"instrumented {name}" for name in targets})
        for training in "true", '"$QUORATE_BUILD/shop" 0':
            output = self.optimize("--train", training, status=1)
            self.assertIn("no profile of Quorate's request path", output)
        self.assertIn("\n60 s\n", output, "an instrumented node must get more time to stop")
        self.assertEqual(self.compiled(), set())

    def check_a_program_left_running(self) -> None:
        start = ('cp "$(command -v sleep)" "$QUORATE_BUILD"; '
                 '"$QUORATE_BUILD/sleep" 60 >/dev/null 2>&1 & echo $! >pid')
        output = self.optimize("--train", f'{start}; sh "my train.sh"', status=1)
        process = int((self.project / "pid").read_text())
        try:
            self.assertIn(f"the training has left instrumented programs running (process {process})", output)
            self.assertIn("an earlier run has left", self.optimize(status=1))
        finally:
            os.kill(process, signal.SIGKILL)

    def check_wrapped_functions(self) -> None:
        wrap = "-DSHOP_LINK_OPTIONS=LINKER:--wrap={0},--defsym=__wrap_{0}=main".format
        self.assertIn("would ignore --wrap=_Z5servei", self.optimize("--", wrap("_Z5servei"), status=1))
        output = self.optimize("--train=exit 3", "--", wrap("_Z8excludedv"), status=1)
        self.assertIn("the training has failed", output, "an excluded target's function may be wrapped")

    def check_first_success(self) -> None:
        self.assertNotIn("warning", self.optimize())
        self.assertEqual(self.compiled(),
                         {f"optimized {name}" for name in ("shop", REPLICA, "light", "excluded")})
        self.assertEqual({path.name for path in self.build.glob("optimized/**/*.gcda")},
                         {"main.cpp.gcda", "unity_0_cxx.cxx.gcda"})
        program = self.build / "optimized/shop"
        self.assertEqual(subprocess.check_output([program, "14"]), b"32\n5 s\n")
        symbols = subprocess.check_output(["nm", "--demangle", program], text=True)
        self.assertIn("light()", symbols)
        self.assertNotIn("serve(int)", symbols, "the link must inline it")
        self.assertNotIn("gcov", symbols)
        self.assertNotIn(bytes(self.project), program.read_bytes())

    def check_changes(self) -> None:
        profiled = {"optimized shop", f"optimized {REPLICA}"}
        (self.project / "light.cpp").write_text("int light() { return 3; }")
        self.assertIn("The profile is up to date.", self.optimize())
        self.assertEqual(self.compiled(), {"instrumented light", "optimized light"})

        self.assertNotIn("up to date", self.optimize("--retrain"))
        self.assertEqual(self.compiled(), profiled)

        (self.project / "my train.sh").write_text('"$QUORATE_BUILD/shop" 6000')
        self.optimize()
        self.assertEqual(self.compiled(), profiled)

        changed = FILES["main.cpp"].replace("int sum =", "int unused;\nint sum = (argv[2] != nullptr) +")
        (self.project / "main.cpp").write_text(changed)
        output = self.optimize()
        self.assertEqual(self.compiled(), profiled | {"instrumented shop"})
        self.assertNotIn("coverage-mismatch", output)
        self.assertIn("unused variable 'unused'", output)
        self.assertIn("unused variable 'unused'", self.optimize(), "a later run must still show the warning")
        self.assertEqual(self.compiled(), set())

    def test_each_run_repeats_only_what_is_out_of_date(self) -> None:
        self.build = self.project / "build"
        self.times = {}
        self.check_failed_trainings()
        self.check_a_program_left_running()
        self.check_first_success()
        self.check_changes()
        self.check_wrapped_functions()

    def test_a_build_type_without_optimization_is_refused(self) -> None:
        output = self.optimize("--build=debug", "--", "-DCMAKE_BUILD_TYPE=Debug", status=1)
        self.assertIn("there is nothing to optimize", output)

    def test_a_second_run_in_the_same_folder_is_refused(self) -> None:
        (self.project / "busy").mkdir()
        with open(self.project / "busy/optimize.lock", "w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            self.assertIn("another run is using", self.optimize("--build=busy", status=1))


if __name__ == "__main__":
    unittest.main()
