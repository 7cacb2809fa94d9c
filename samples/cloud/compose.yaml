# SPDX-License-Identifier: BSD-3-Clause
# Three nodes with TLS on one machine. See docs/operations/installing.md.
#
#   docker compose up -d
#   docker compose run --rm cli put greeting hello
name: quorate

x-container: &container
  image: ${QUORATE_IMAGE:-quorate}
  pull_policy: never
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-node: &node
  <<: *container
  restart: unless-stopped
  stop_grace_period: 1m
  depends_on:
    certificates: { condition: service_completed_successfully }
  configs:
    - { source: cluster, target: /etc/quorate/cluster.conf }
  environment: { SSL_CERT_FILE: /certs/ca.pem }
  healthcheck:
    test: [CMD, quorate, "--endpoints=https://127.0.0.1:8101", health]
    interval: 5s
    start_period: 1h

services:
  # Creates the certificates, and renews them at an `up` in their last 120 days. The nodes never see the CA's key.
  certificates:
    <<: *container
    entrypoint: [quorate]
    command: [cert, --dir=/data, ensure, --nodes-dir=/certs, demo, n0@n0, n1@n1, n2@n2]
    volumes: ["authority:/data", "certs:/certs"]
  n0:
    <<: *node
    command: [--node=n0]
    volumes: ["n0:/data", "certs:/certs:ro"]
    ports: ["127.0.0.1:8101:8101", "127.0.0.1:2379:2379"]
  n1:
    <<: *node
    command: [--node=n1]
    volumes: ["n1:/data", "certs:/certs:ro"]
    ports: ["127.0.0.1:8102:8101"]
  n2:
    <<: *node
    command: [--node=n2]
    volumes: ["n2:/data", "certs:/certs:ro"]
    ports: ["127.0.0.1:8103:8101"]
  # The command-line client, as the administrator.
  cli:
    <<: *container
    profiles: [tools]
    entrypoint: [quorate]
    command: [status]
    environment: { QUORATE_ENDPOINTS: "n0:8101,n1:8101,n2:8101", QUORATE_IDENTITY: /data/admin }
    volumes: ["authority:/data:ro"]

configs:
  cluster: { file: compose.conf }

volumes: { authority: {}, certs: {}, n0: {}, n1: {}, n2: {} }
