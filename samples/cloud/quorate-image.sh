#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Usage: quorate-image PROGRAM | docker build -t NAME -
#
# Writes the build context of Quorate's container image to standard output, with PROGRAM in place of node_runtime.
# PROGRAM's main calls quorate::run_process. Its shared libraries are taken from this Debian system.
set -euo pipefail

usage() { sed -n '3,6s/^# \?//p' "$0"; }
refuse() {
  echo "quorate-image: $1" >&2
  exit 2
}

if [[ ${1:-} == --help || ${1:-} == -h ]]; then
  usage
  exit
fi
(($# == 1)) || refuse "it takes one program; see --help"
[[ -f $1 && -x $1 ]] || refuse "$1 is not an executable file"
[[ $(head -c 4 -- "$1" | tr -d '\0') == $'\x7fELF' ]] || refuse "$1 is not a compiled program, and the image has no shell"
grep -qaF -e --check-config -- "$1" || refuse "$1 is not a node: its main must call quorate::run_process"
[[ ! -t 1 ]] || refuse "the output is an archive; pipe it into: docker build -t NAME -"
command -v dpkg-query >/dev/null || refuse "it needs a Debian system, which supplies the libraries and their licences"
client=$(PATH=$(dirname "$0"):$PATH command -v quorate) || refuse "quorate is not on the PATH"

here=$(dirname "$(realpath "$0")")
context=$(mktemp -d)
trap 'rm -rf "$context"' EXIT
"$here/image_root.sh" "$(dirname "$client")" "$context/quorate-image.tar" "$(realpath -- "$1")" >&2
cp "$here/Containerfile" "$context/Dockerfile"
tar --create --directory "$context" --numeric-owner --owner=0 --group=0 Dockerfile quorate-image.tar
