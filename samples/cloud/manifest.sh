#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Prints the chart as a plain manifest for any namespace. Arguments, such as --set, go to `helm template`.
set -euo pipefail
cat <<'END'
# SPDX-License-Identifier: BSD-3-Clause
# Generated from the Helm chart by samples/cloud/manifest.sh; do not edit. See docs/operations/kubernetes.md.
END
# "demo" is the name in the volumes of earlier manifests.
helm template quorate "$(dirname "$0")/chart" --set clusterName=demo,plainManifest=true,backup.target=/backups,drain.when=never "$@" |
  sed '/^ *$/d'
