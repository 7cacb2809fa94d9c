# SPDX-License-Identifier: BSD-3-Clause
apiVersion: v2
name: quorate
description: A leaderless replicated log and key-value store, with TLS, monitoring and backups
type: application
version: 0.7.0
appVersion: "0.7.0"
kubeVersion: ">=1.27.0-0"
