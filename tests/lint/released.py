#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Recognizes released files, even moved and edited ones, without the Git history.

Each line of released.manifest has a file's number of distinct lines, a sample of their hashes, and its path.
A file that is moved after many changes gets its new path there, since it would no longer be recognized.
As a program, prints the manifest of a checkout.
"""
import argparse
import re
import zlib
from dataclasses import dataclass
from pathlib import Path

from source_files import CONFIG, ROOT, find_sources

SAMPLE_SIZE = 16
SIMILARITY_MIN = 0.5  # The threshold of Git's rename detection.
BOILERPLATE = re.compile(rb"SPDX-License|^(#!|#include|#pragma|(}//|using)?namespace)|^\W*$")


def line_hashes(path: Path) -> list[str]:
    """Returns short hashes of the distinctive lines, in a fixed pseudorandom order."""
    lines = {b"".join(line.split()) for line in path.read_bytes().splitlines()}
    distinctive = {line for line in lines if not BOILERPLATE.search(line)} or lines or {b""}
    return [f"{checksum & 0xffff:04x}" for checksum in sorted(map(zlib.crc32, distinctive))]


@dataclass
class Fingerprint:
    line_count: int
    sample: set[str]

    def similarity(self, hashes: set[str]) -> float:
        """Estimates the shared lines as a fraction of the longer file."""
        shared = min(len(hashes), self.line_count * len(self.sample & hashes) / len(self.sample))
        return shared / max(self.line_count, len(hashes))

    def matches(self, path: Path) -> bool:
        return path.is_file() and self.similarity(set(line_hashes(path))) >= SIMILARITY_MIN


def new_files(sources: dict[Path, str]) -> dict[Path, str]:
    """Removes the released files from sources. A copy of a released file is new."""
    released = {}
    for line in (CONFIG / "released.manifest").read_text().splitlines():
        count, sample, name = line.split(" ", 2)
        released[ROOT / name] = Fingerprint(int(count), set(re.findall("....", sample)))
    new = {path: language for path, language in sources.items() if path not in released}

    moves = []
    for path in new:
        hashes = set(line_hashes(path))
        for origin, fingerprint in released.items():
            if fingerprint.sample.isdisjoint(hashes):
                continue
            similarity = fingerprint.similarity(hashes)
            # A move may leave a forwarding file at the old path.
            if similarity >= SIMILARITY_MIN and not fingerprint.matches(origin):
                moves.append((similarity, origin, path))
    for _, origin, path in sorted(moves, reverse=True):
        if origin in released and path in new:
            del released[origin], new[path]
    return new


def manifest(root: Path) -> str:
    lines = []
    for path in find_sources(root):
        hashes = line_hashes(path)
        lines.append(f"{len(hashes)} {''.join(hashes[:SAMPLE_SIZE])} {path.relative_to(root)}\n")
    return "".join(lines)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("checkout", type=Path)
    print(manifest(parser.parse_args().checkout), end="")
