# SPDX-License-Identifier: BSD-3-Clause
# Prometheus configuration for the cluster in samples/cluster.conf. Paths are relative to this file.
global:
  scrape_interval: 5s
  evaluation_interval: 5s

rule_files: [rules.yml]

scrape_configs:
- job_name: quorate
  scheme: https
  tls_config: {ca_file: ../../certs/ca.pem, cert_file: ../../certs/prometheus.pem, key_file: ../../certs/prometheus.key}
  # `instance` must be the node's name in the cluster configuration, to match the `peer` labels.
  static_configs:
  - {targets: ["127.0.0.1:8101"], labels: {cluster: demo, instance: n1}}
  - {targets: ["127.0.0.1:8102"], labels: {cluster: demo, instance: n2}}
  - {targets: ["127.0.0.1:8103"], labels: {cluster: demo, instance: n3}}

# To send alerts to Alertmanager:
# alerting:
#   alertmanagers:
#   - static_configs: [{targets: ["127.0.0.1:9093"]}]
