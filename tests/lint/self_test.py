#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Runs run.py on temporary trees with planted mistakes."""
import json
import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from released import manifest
from source_files import CONFIG, LAST_RELEASE, ROOT
from toolchain import Unavailable, debian_tool, node_modules

DIVISION = "inline double %s(int n) { return 1.0 * (n / 2); }\n"
USE_AFTER_FREE = "int dangling() { int* p = new int(1); delete p; return *p; }\n"
UNQUOTED = "#!/bin/sh\necho $1\n"
RELEASED = {
    "src/old.hpp": DIVISION % "old_half" + "inline int load(int* p) { return *p; }\nusing number = double;\n",
    "src/old.cpp": USE_AFTER_FREE,
    "src/old.py": "import os\ncount: int = 'one'\n",
    "src/old.js": "/** @type {number} */\nexport const count = 'one';\ndebugger;\n",
    "src/old.sh": UNQUOTED + "".join(f"echo step {step}\n" for step in range(40)),
}


class LintTest(unittest.TestCase):
    def setUp(self) -> None:
        self.scratch = Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        self.root = self.scratch / "tree"
        shutil.copytree(CONFIG, self.root / "tests/lint")
        for name in (".clang-tidy", ".clang-format", ".gitignore", "tests/clang_flags.sh"):
            shutil.copy(ROOT / name, self.root / name)
        self.write(RELEASED)
        self.write({"tests/lint/released.manifest": manifest(self.root)})
        self.configure()
        (self.scratch / "cache/lint").mkdir(parents=True)
        (self.scratch / "cache/lint/npm").symlink_to(node_modules().parents[1])

    def write(self, files: dict[str, str]) -> None:
        for name, text in files.items():
            (self.root / name).parent.mkdir(parents=True, exist_ok=True)
            (self.root / name).write_text(text)

    def configure(self, flags: str = "-DDIVISOR=2", sources: tuple[str, ...] = ("src/old.cpp",)) -> None:
        unity = "build/Unity/unity_0_cxx.cxx"
        command = f"c++ -I'{self.root}' {flags} -std=c++23 -fconcepts-diagnostics-depth=2 -c {unity}"
        entry = {"directory": str(self.root), "file": unity, "command": command}
        self.write({unity: "".join(f'#include "{self.root}/{source}"\n' for source in sources),
                    "build/compile_commands.json": json.dumps([entry])})

    def lint(self, status: int, *files: str, **environment: str) -> str:
        result = subprocess.run([sys.executable, "tests/lint/run.py", "build", *files], cwd=self.root,
                                env=os.environ | environment | {"QUORATE_CACHE": str(self.scratch / "cache")},
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        self.assertEqual(result.returncode, status, result.stdout)
        return result.stdout

    def git(self, *arguments: str) -> None:
        subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@localhost", *arguments],
                       cwd=self.root, env={"PATH": os.environ["PATH"]}, check=True, capture_output=True)

    def test_each_tool_finds_mistakes_in_new_files_only(self) -> None:
        self.write({
            "src/new.cpp": '#include "src/old.hpp"\n#include "src/used.hpp"\n' + USE_AFTER_FREE
                           + "int crash() { return load(nullptr); }\n",
            "src/used.hpp": "template <class Unused> " + DIVISION % "half",
            "src/alone.hpp": '#pragma once\n#include "src/old.hpp"\ninline ' + USE_AFTER_FREE,
            "src/new.py": "import old\n\n\ndef untyped():\n    return old.count\n",
            "src/new.js": 'import {count} from "./old.js";\ncount.toUpperCase();\n',
            "src/shell_script": UNQUOTED,
            "tests/new_test.cpp": USE_AFTER_FREE,
            "tests/python_script": "#!/usr/bin/env python3\nimport os\ncount: int = 'one'\n",
            "tests/node_script": "#!/usr/bin/env node\ndebugger;\nMath.abs('one');\n",
        })
        output = self.lint(1)
        for finding in (r"new\.cpp:.*NewDelete", r"alone\.hpp:.*NewDelete", r"new_test\.cpp:.*NewDelete",
                        r"used\.hpp:.*bugprone-integer-division", r"new\.py:.*no-untyped-def",
                        r"new\.js.*TS2339", "shell_script:.*SC2086", "python_script:.*F401",
                        "node_script.*noDebugger"):
            self.assertRegex(output, finding)
        self.assertNotRegex(output, r"old\.\w+[:(]\d")
        self.assertNotRegex(output, r"python_script.*\[assignment\]|node_script.*error TS")
        self.assertNotIn("failed: src/used.hpp", output)

    def test_the_analyzer_sees_every_new_file_of_a_unity_build(self) -> None:
        self.write({f"src/{name}.cpp": f"namespace {name} {{\n{USE_AFTER_FREE}}}\n" for name in ("a", "b")})
        self.configure(sources=("src/a.cpp", "src/old.cpp", "src/b.cpp"))
        output = self.lint(1)
        self.assertRegex(output, r"(?s)a\.cpp:.*NewDelete.*b\.cpp:.*NewDelete")
        self.assertIn("1 failed", output)
        self.assertNotIn("old.cpp", output)

    def test_the_analyzer_skips_unchanged_units_except_in_a_full_run(self) -> None:
        self.write({"src/new.cpp": '#include "src/new.hpp"\n' + USE_AFTER_FREE, "src/new.hpp": ""})
        self.git("init")
        self.git("add", ".")
        self.git("commit", "-m", "Release")
        self.git("tag", LAST_RELEASE)
        self.lint(0, QUORATE_FULL="0")
        self.assertIn("NewDelete", self.lint(1, QUORATE_FULL="1"))
        self.write({"src/new.hpp": "// Changed.\n"})
        self.assertIn("NewDelete", self.lint(1, QUORATE_FULL="0"))

    def test_a_moved_and_edited_file_is_exempt_but_a_copy_is_not(self) -> None:
        self.write({"bin/moved.sh": RELEASED["src/old.sh"].replace("step 7", "edited") + "echo $2\n"})
        self.assertIn("SC2086", self.lint(1))
        self.write({"src/old.sh": "#!/bin/sh\nexec bin/moved.sh\n"})
        self.lint(0)
        (self.root / "src/old.sh").unlink()
        self.write({"bin/old.sh": UNQUOTED})
        self.assertNotIn("moved.sh", self.lint(1))

    def test_a_shallow_clone_reuses_passes_and_repeats_failures(self) -> None:
        self.git("init")
        self.git("commit", "--allow-empty", "-m", "First")
        self.write({"src/new.cpp": '#include "src/old.hpp"\n', "src/new.sh": UNQUOTED})
        self.git("add", ".")
        self.git("commit", "-m", "Second")
        self.assertIn("1 passed, 0 cached, 1 failed", self.lint(1))
        self.git("clone", "--depth=1", self.root.as_uri(), "../shallow clone")
        self.root = self.scratch / "shallow clone"
        self.configure()
        self.write({"untracked.sh": UNQUOTED})
        self.assertIn("0 passed, 1 cached, 2 failed", self.lint(1))

    def test_headers_flags_and_configuration_invalidate_the_cache(self) -> None:
        self.write({
            "src/new.hpp": '#include "old.hpp"\n',
            "src/new.cpp": '#include "src/new.hpp"\ndouble half(number n) { return 1.0 * (n / DIVISOR); }\n',
        })
        self.lint(0)
        self.write({"src/old.hpp": "using number = int;\n"})
        self.assertIn("bugprone-integer-division", self.lint(1))
        self.write(RELEASED)
        self.assertIn("1 cached", self.lint(0))
        self.configure(flags="")
        self.assertIn("undeclared identifier 'DIVISOR'", self.lint(1))
        self.configure()
        self.write({".clang-tidy": "Checks: modernize-use-trailing-return-type\n"})
        self.assertIn("trailing return type", self.lint(1))

    def test_a_missing_file_is_a_usage_error(self) -> None:
        self.assertIn("missing.py is not a file", self.lint(2, "missing.py"))


if __name__ == "__main__":
    try:
        for program in ("clang-tidy-22", "flake8", "mypy", "shellcheck", "git", "node"):
            debian_tool(program)
        node_modules()
    except Unavailable as error:
        print(f"SKIPPED: lint_test: {error}")
        sys.exit(77)
    unittest.main()
