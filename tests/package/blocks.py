#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Writes the files that a page shows: blocks of code under a line that begins with their name, `like this`.

Usage: blocks.py PAGE FOLDER
"""
import pathlib
import re
import sys

page, folder = pathlib.Path(sys.argv[1]).read_text(), pathlib.Path(sys.argv[2])
folder.mkdir(parents=True, exist_ok=True)
blocks = re.findall(r"^`([\w.]+)`[^\n]*:\n\n```\w*\n(.*?)^```$", page, re.MULTILINE | re.DOTALL)
for name, text in blocks:
    (folder / name).write_text(text)
# tests/docs checks the blocks that quote a source file.
code = len(re.findall(r"(?<!-->\n)^```(?:cpp|cmake)$", page, re.MULTILINE))
if len([1 for name, _ in blocks if name.endswith((".cpp", ".hpp", ".txt"))]) != code:
    sys.exit(f"{sys.argv[1]}: a block of code has no name, so nobody builds it")
