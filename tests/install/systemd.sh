#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Usage: tests/install/systemd.sh ROOT PACKAGE OLD_PACKAGE
#
# Boots a copy of ROOT with systemd-nspawn, without a network, and runs service_lifecycle.sh in it. Needs root.
# ROOT comes from `debootstrap --variant=minbase --include=systemd,dbus,libnss-systemd`, with the package's dependencies
# installed or in apt's cache. OLD_PACKAGE is that of version 0.1.0.
set -euo pipefail

if (($# != 3)); then
  sed -n '3,7s/^# \?//p' "$0" >&2
  exit 2
fi
if ((EUID != 0)) || ! command -v systemd-nspawn >/dev/null; then
  echo "SKIPPED: systemd: needs root and systemd-nspawn"
  exit 77
fi

scratch=$(mktemp -d)
trap 'rm -rf --one-file-system "$scratch"' EXIT
root=$scratch/root
cp -a "$1/." "$root"
echo "quorate-test-$$" >"$root/etc/hostname"
mkdir "$root/test"
cp "$2" "$root/test/new.deb"
cp "$3" "$root/test/old.deb"
cp "$(dirname "$0")/service_lifecycle.sh" "$root/test/"
cat >"$root/etc/systemd/system/lifecycle.service" <<'UNIT'
[Unit]
Wants=multi-user.target
After=multi-user.target
SuccessAction=exit
FailureAction=exit

[Service]
Type=oneshot
TimeoutStartSec=600
WorkingDirectory=/test
ExecStart=/test/service_lifecycle.sh
StandardOutput=append:/test/log
UNIT

systemd-nspawn --quiet --directory="$root" --machine="quorate-test-$$" --private-network --register=no --keep-unit \
  --link-journal=no --console=read-only --boot -- --unit=lifecycle.service >"$scratch/boot.log" || true
cat "$root/test/log" || cat "$scratch/boot.log"
[[ -e $root/test/passed ]]
