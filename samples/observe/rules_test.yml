# SPDX-License-Identifier: BSD-3-Clause
# promtool test rules rules_test.yml
rule_files: [rules.yml]
evaluation_interval: 15s
tests:
# Every value here is nearly bad, and nobody is woken.
- name: a cluster that is just well enough
  interval: 15s
  input_series:
  - {series: 'up{job="quorate",cluster="demo",instance="n1"}', values: '1x300'}
  - {series: 'up{job="quorate",cluster="demo",instance="n2"}', values: '1x237 0x3 1x60'}
  - {series: 'quorate_has_majority{cluster="demo",instance="n1"}', values: '1x300'}
  - {series: 'quorate_has_majority{cluster="demo",instance="n2"}', values: '0x300'}
  - {series: 'quorate_ready{cluster="demo",instance="n2"}', values: '1x225 0x15 1x60'}
  - {series: 'process_start_time_seconds{job="quorate",instance="n1"}', values: '1x100 2x100 3x100'}
  - {series: 'quorate_write_gap_open_seconds{instance="n1"}', values: '5x300'}
  - {series: 'quorate_http_requests_total{cluster="demo",instance="n1",page="POST /append_log",code="200"}', values: '0+1000x300'}
  - {series: 'quorate_http_requests_total{cluster="demo",instance="n1",page="POST /append_log",code="503"}', values: '0+10x300'}
  - {series: 'quorate_http_requests_total{cluster="demo",instance="n1",page="GET /healthz",code="503"}', values: '0+1000x300'}
  - {series: 'quorate_commands_total{cluster="demo",instance="n1",edge="client",outcome="ok"}', values: '0+1000x300'}
  - {series: 'quorate_commands_total{cluster="demo",instance="n1",edge="client",outcome="no_quorum"}', values: '0+10x300'}
  - {series: 'quorate_commands_total{cluster="demo",instance="n1",edge="client",outcome="invalid_command"}', values: '0+1000x300'}
  - {series: 'quorate_http_request_seconds_bucket{cluster="demo",instance="n1",page="POST /append_log",le="0.1024"}', values: '0+100x300'}
  - {series: 'quorate_http_request_seconds_bucket{cluster="demo",instance="n1",page="POST /append_log",le="+Inf"}', values: '0+100x300'}
  - {series: 'quorate_http_request_seconds_bucket{cluster="demo",instance="n1",page="GET /log",le="0.1024"}', values: '0x300'}
  - {series: 'quorate_http_request_seconds_bucket{cluster="demo",instance="n1",page="GET /log",le="+Inf"}', values: '0+100x300'}
  - {series: 'quorate_state_divergences_total{instance="n1"}', values: '3x300'}
  - {series: 'quorate_journal_damaged{instance="n1"}', values: '0x237 1x3 0x60'}
  - {series: 'quorate_journal_repairs_total{instance="n1"}', values: '3x300'}
  - {series: 'quorate_peer_checksum_failures_total{instance="n1"}', values: '3x300'}
  - {series: 'quorate_other_histories{cluster="demo",instance="n1"}', values: '0x237 1x3 0x60'}
  - {series: 'quorate_clock_offset_seconds{instance="n1"}', values: '-60x300'}
  - {series: 'quorate_lag_seconds{cluster="demo",instance="n1"}', values: '3x300'}
  - {series: 'quorate_member_lag_seconds{cluster="demo",instance="n1",peer="n2"}', values: '5x300'}
  - {series: 'quorate_execution_queue_seconds{cluster="demo",instance="n1"}', values: '1x300'}
  - {series: 'quorate_peer_reachable{cluster="demo",instance="n1",peer="n2"}', values: '1x300'}
  - {series: 'quorate_peer_reachable{cluster="demo",instance="n1",peer="n3"}', values: '1x237 0x3 1x60'}
  - {series: 'quorate_peer_rtt_seconds_bucket{cluster="demo",instance="n1",peer="n2",le="0.1024"}', values: '0+100x300'}
  - {series: 'quorate_peer_rtt_seconds_bucket{cluster="demo",instance="n1",peer="n2",le="+Inf"}', values: '0+100x300'}
  - {series: 'quorate_peer_dropped_messages_total{cluster="demo",instance="n1",peer="n2"}', values: '0+150x300'}
  - {series: 'quorate_mencius_revocations_total{cluster="demo",instance="n1",owner="n2"}', values: '0+15x300'}
  - {series: 'quorate_raft_elections_total{cluster="other",instance="n1"}', values: '0x238 3x62'}
  - {series: 'quorate_journal_sync_seconds_bucket{cluster="demo",instance="n1",le="0.0512"}', values: '0+100x300'}
  - {series: 'quorate_journal_sync_seconds_bucket{cluster="demo",instance="n1",le="+Inf"}', values: '0+100x300'}
  - {series: 'quorate_state_flush_seconds_bucket{cluster="demo",instance="n1",le="6.5536"}', values: '0+100x300'}
  - {series: 'quorate_state_flush_seconds_bucket{cluster="demo",instance="n1",le="+Inf"}', values: '0+100x300'}
  - {series: 'quorate_disk_free_bytes{instance="n1"}', values: '2000000000x300'}
  - {series: 'quorate_disk_reserve_bytes{instance="n1"}', values: '2000000000x300'}
  - {series: 'quorate_tls_certificate_expiry_timestamp_seconds{instance="n1",certificate="node"}', values: '1213200x300'}
  - {series: 'quorate_auth_failures_total{cluster="demo",instance="n1"}', values: '0+15x300'}
  # n2 is cut off, and a move finishes every 20 minutes.
  - {series: 'quorate_shard_unavailable{cluster="demo",instance="n1",keyspace="users"}', values: '0x300'}
  - {series: 'quorate_shard_unavailable{cluster="demo",instance="n2",keyspace="users"}', values: '12x300'}
  - {series: 'quorate_shard_degraded{cluster="demo",instance="n1",keyspace="users"}', values: '0x220 3x80'}
  - {series: 'quorate_shard_moving{cluster="demo",instance="n1",keyspace="users"}', values: '4x79 3x79 2x90 1x50'}
  - {series: 'quorate_shard_moving{cluster="demo",instance="n2",keyspace="users"}', values: '4x300'}
  - {series: 'quorate_shard_replicas{cluster="demo",instance="n1",keyspace="users"}', values: '230x300'}
  alert_rule_test:
  - {eval_time: 1h, alertname: QuorateShardUnavailable, exp_alerts: []}
  - {eval_time: 1h, alertname: QuorateShardDegraded, exp_alerts: []}
  - {eval_time: 1h, alertname: QuorateShardMoveStuck, exp_alerts: []}
  - {eval_time: 1h, alertname: QuorateShardReplicaLimit, exp_alerts: []}
  - {eval_time: 1h, alertname: QuorateNoMajority, exp_alerts: []}
  - {eval_time: 1h, alertname: QuorateWriteGap, exp_alerts: []}
  - {eval_time: 1h, alertname: QuorateErrors, exp_alerts: []}
  - {eval_time: 1h, alertname: QuorateFailedCommands, exp_alerts: []}
  - {eval_time: 1h, alertname: QuorateSlowWrites, exp_alerts: []}
  - {eval_time: 1h, alertname: QuorateNodeDown, exp_alerts: []}
  - {eval_time: 1h, alertname: QuorateNotReady, exp_alerts: []}
  - {eval_time: 1h, alertname: QuorateRestartsOften, exp_alerts: []}
  - {eval_time: 1h, alertname: QuorateDivergence, exp_alerts: []}
  - {eval_time: 1h, alertname: QuorateJournalDamaged, exp_alerts: []}
  - {eval_time: 1h, alertname: QuorateJournalRepaired, exp_alerts: []}
  - {eval_time: 1h, alertname: QuorateChecksumFailures, exp_alerts: []}
  - {eval_time: 1h, alertname: QuorateTwoHistories, exp_alerts: []}
  - {eval_time: 1h, alertname: QuorateWrongClock, exp_alerts: []}
  - {eval_time: 1h, alertname: QuorateLagging, exp_alerts: []}
  - {eval_time: 1h, alertname: QuorateOverloaded, exp_alerts: []}
  - {eval_time: 1h, alertname: QuorateMemberUnreachable, exp_alerts: []}
  - {eval_time: 1h, alertname: QuorateSlowPeer, exp_alerts: []}
  - {eval_time: 1h, alertname: QuorateDroppedMessages, exp_alerts: []}
  - {eval_time: 1h, alertname: QuorateRevocationStorm, exp_alerts: []}
  - {eval_time: 1h, alertname: QuorateSlowSync, exp_alerts: []}
  - {eval_time: 1h, alertname: QuorateSlowFlush, exp_alerts: []}
  - {eval_time: 1h, alertname: QuorateDiskFullSoon, exp_alerts: []}
  - {eval_time: 1h, alertname: QuorateDiskBelowReserve, exp_alerts: []}
  - {eval_time: 1h, alertname: QuorateCertificateExpires, exp_alerts: []}
  - {eval_time: 1h, alertname: QuorateGuessing, exp_alerts: []}

# The same, a little worse. In the cluster `cut` nobody reaches a majority, and `gone` does not answer at all.
- name: a cluster in which everything is wrong
  interval: 15s
  input_series:
  - {series: 'up{job="quorate",cluster="demo",instance="n1"}', values: '1x300'}
  - {series: 'up{job="quorate",cluster="demo",instance="n3"}', values: '1x200 0x100'}
  - {series: 'up{job="quorate",cluster="gone",instance="n1"}', values: '1x200 0x100'}
  - {series: 'quorate_has_majority{cluster="demo",instance="n1"}', values: '1x300'}
  - {series: 'quorate_has_majority{cluster="cut",instance="n1"}', values: '1x200 0x100'}
  - {series: 'quorate_has_majority{cluster="cut",instance="n2"}', values: '1x200 0x100'}
  - {series: 'quorate_ready{cluster="demo",instance="n1"}', values: '1x300'}
  - {series: 'quorate_ready{cluster="demo",instance="n2"}', values: '1x200 0x100'}
  - {series: 'quorate_ready{cluster="cut",instance="n2"}', values: '1x200 0x100'}
  - {series: 'process_start_time_seconds{job="quorate",instance="n1"}', values: '1x70 2x70 3x70 4x90'}
  - {series: 'quorate_write_gap_open_seconds{instance="n1"}', values: '0x238 5.5x62'}
  - {series: 'quorate_http_requests_total{cluster="demo",instance="n1",page="POST /append_log",code="200"}', values: '0+960x300'}
  - {series: 'quorate_http_requests_total{cluster="demo",instance="n1",page="POST /append_log",code="429"}', values: '0+20x300'}
  - {series: 'quorate_http_requests_total{cluster="demo",instance="n1",page="GET /log",code="503"}', values: '0+20x300'}
  - {series: 'quorate_commands_total{cluster="demo",instance="n1",edge="client",outcome="ok"}', values: '0+980x300'}
  - {series: 'quorate_commands_total{cluster="demo",instance="n1",edge="client",outcome="no_quorum"}', values: '0+20x300'}
  - {series: 'quorate_http_request_seconds_bucket{cluster="demo",instance="n1",page="PUT /kv/{name}",le="0.1024"}', values: '0x300'}
  - {series: 'quorate_http_request_seconds_bucket{cluster="demo",instance="n1",page="PUT /kv/{name}",le="0.2048"}', values: '0+100x300'}
  - {series: 'quorate_http_request_seconds_bucket{cluster="demo",instance="n1",page="PUT /kv/{name}",le="+Inf"}', values: '0+100x300'}
  - {series: 'quorate_etcd_request_seconds_bucket{cluster="demo",instance="n2",method="etcdserverpb.KV/Txn",le="0.1024"}', values: '0x300'}
  - {series: 'quorate_etcd_request_seconds_bucket{cluster="demo",instance="n2",method="etcdserverpb.KV/Txn",le="0.2048"}', values: '0+100x300'}
  - {series: 'quorate_etcd_request_seconds_bucket{cluster="demo",instance="n2",method="etcdserverpb.KV/Txn",le="+Inf"}', values: '0+100x300'}
  - {series: 'quorate_commands_total{cluster="demo",instance="n2",edge="etcd",outcome="ok"}', values: '0+970x300'}
  - {series: 'quorate_commands_total{cluster="demo",instance="n2",edge="etcd",outcome="overloaded"}', values: '0+30x300'}
  - {series: 'quorate_state_divergences_total{instance="n1"}', values: '0x200 1x100'}
  - {series: 'quorate_journal_damaged{instance="n1"}', values: '0x200 1x100'}
  - {series: 'quorate_journal_repairs_total{instance="n1"}', values: '0x200 1x100'}
  - {series: 'quorate_peer_checksum_failures_total{instance="n1"}', values: '0x200 1x100'}
  - {series: 'quorate_other_histories{cluster="demo",instance="n1"}', values: '0x200 1x100'}
  - {series: 'quorate_clock_offset_seconds{instance="n1"}', values: '-90x300'}
  - {series: 'quorate_lag_seconds{cluster="demo",instance="n1"}', values: '3x300'}
  - {series: 'quorate_member_lag_seconds{cluster="demo",instance="n1",peer="n2"}', values: '14x300'}
  - {series: 'quorate_execution_queue_seconds{cluster="demo",instance="n1"}', values: '2x300'}
  - {series: 'quorate_member_lag_seconds{cluster="demo",instance="n1",peer="n3"}', values: '900x300'}
  - {series: 'quorate_peer_reachable{cluster="demo",instance="n1",peer="n2"}', values: '1x300'}
  - {series: 'quorate_peer_reachable{cluster="demo",instance="n1",peer="n3"}', values: '0x300'}
  - {series: 'quorate_peer_reachable{cluster="demo",instance="n2",peer="n3"}', values: '0x300'}
  - {series: 'quorate_peer_rtt_seconds_bucket{cluster="demo",instance="n1",peer="n2",le="0.1024"}', values: '0x300'}
  - {series: 'quorate_peer_rtt_seconds_bucket{cluster="demo",instance="n1",peer="n2",le="0.2048"}', values: '0+100x300'}
  - {series: 'quorate_peer_rtt_seconds_bucket{cluster="demo",instance="n1",peer="n2",le="+Inf"}', values: '0+100x300'}
  - {series: 'quorate_peer_dropped_messages_total{cluster="demo",instance="n1",peer="n2"}', values: '0+300x300'}
  - {series: 'quorate_mencius_revocations_total{cluster="demo",instance="n1",owner="n2"}', values: '0+15x300'}
  - {series: 'quorate_mencius_revocations_total{cluster="demo",instance="n2",owner="n1"}', values: '0+15x300'}
  - {series: 'quorate_raft_elections_total{cluster="other",instance="n1"}', values: '0x200 2x100'}
  - {series: 'quorate_raft_elections_total{cluster="other",instance="n2"}', values: '0x210 3x90'}
  - {series: 'quorate_journal_sync_seconds_bucket{cluster="demo",instance="n1",le="0.1024"}', values: '0x300'}
  - {series: 'quorate_journal_sync_seconds_bucket{cluster="demo",instance="n1",le="0.2048"}', values: '0+100x300'}
  - {series: 'quorate_journal_sync_seconds_bucket{cluster="demo",instance="n1",le="+Inf"}', values: '0+100x300'}
  - {series: 'quorate_state_flush_seconds_bucket{cluster="demo",instance="n1",le="13.1072"}', values: '0x300'}
  - {series: 'quorate_state_flush_seconds_bucket{cluster="demo",instance="n1",le="26.2144"}', values: '0+100x300'}
  - {series: 'quorate_state_flush_seconds_bucket{cluster="demo",instance="n1",le="+Inf"}', values: '0+100x300'}
  # n1 loses 240 MB an hour and has 2 GB above its reserve; n2 is below it.
  - {series: 'quorate_disk_free_bytes{instance="n1"}', values: '5000000000-1000000x300'}
  - {series: 'quorate_disk_reserve_bytes{instance="n1"}', values: '3000000000x300'}
  - {series: 'quorate_disk_free_bytes{instance="n2"}', values: '1073741824x300'}
  - {series: 'quorate_disk_reserve_bytes{instance="n2"}', values: '2000000000x300'}
  - {series: 'quorate_tls_certificate_expiry_timestamp_seconds{instance="n1",certificate="node"}', values: '867600x300'}
  - {series: 'quorate_auth_failures_total{cluster="demo",instance="n1"}', values: '0+15x300'}
  - {series: 'quorate_auth_failures_total{cluster="demo",instance="n2"}', values: '0+15x300'}
  - {series: 'quorate_shard_unavailable{cluster="demo",instance="n1",keyspace="users"}', values: '0x230 2x70'}
  - {series: 'quorate_shard_unavailable{cluster="demo",instance="n2",keyspace="users"}', values: '0x230 12x70'}
  - {series: 'quorate_shard_degraded{cluster="demo",instance="n1",keyspace="users"}', values: '0x100 3x200'}
  - {series: 'quorate_shard_moving{cluster="demo",instance="n1",keyspace="users"}', values: '5x100 3x200'}
  - {series: 'quorate_shard_replicas{cluster="demo",instance="n1",keyspace="users"}', values: '200x300'}
  - {series: 'quorate_shard_replicas{cluster="demo",instance="n1",keyspace="events"}', values: '31x300'}
  alert_rule_test:
  - eval_time: 1h
    alertname: QuorateShardUnavailable
    exp_alerts:
    - exp_labels: {severity: critical, cluster: demo, keyspace: users}
      exp_annotations: {summary: "2 shards of the keyspace users have no majority: requests for their keys fail.", runbook: docs/operations/monitoring.md#quorateshardunavailable}
  - eval_time: 1h
    alertname: QuorateShardDegraded
    exp_alerts:
    - exp_labels: {severity: warning, cluster: demo, keyspace: users}
      exp_annotations: {summary: "3 shards of the keyspace users lack a replica that serves.", runbook: docs/operations/monitoring.md#quoratesharddegraded}
  - eval_time: 1h
    alertname: QuorateShardMoveStuck
    exp_alerts:
    - exp_labels: {severity: warning, cluster: demo, keyspace: users}
      exp_annotations: {summary: "3 shards of the keyspace users are moving, and none has finished for 30 minutes.", runbook: docs/operations/monitoring.md#quorateshardmovestuck}
  - eval_time: 1h
    alertname: QuorateShardReplicaLimit
    exp_alerts:
    - exp_labels: {severity: warning, cluster: demo, instance: n1}
      exp_annotations: {summary: "n1 holds 231 shard replicas of at most 256.", runbook: docs/operations/monitoring.md#quorateshardreplicalimit}
  - eval_time: 1h
    alertname: QuorateNoMajority
    exp_alerts:
    - exp_labels: {severity: critical, cluster: cut}
      exp_annotations: {summary: "No node of cut reaches a majority: writes are rejected.", runbook: docs/operations/monitoring.md#quoratenomajority}
    - exp_labels: {severity: critical, cluster: gone}
      exp_annotations: {summary: "No node of gone reaches a majority: writes are rejected.", runbook: docs/operations/monitoring.md#quoratenomajority}
  - eval_time: 1h
    alertname: QuorateWriteGap
    exp_alerts:
    - exp_labels: {severity: critical, instance: n1}
      exp_annotations: {summary: "Writes are pending at n1, and none has been acknowledged for 5.5s.", runbook: docs/operations/monitoring.md#quoratewritegap}
  - eval_time: 1h
    alertname: QuorateErrors
    exp_alerts:
    - exp_labels: {severity: warning, cluster: demo, instance: n1}
      exp_annotations: {summary: "4% of the requests at n1 fail.", runbook: docs/operations/monitoring.md#quorateerrors}
  - eval_time: 1h
    alertname: QuorateFailedCommands
    exp_alerts:
    - exp_labels: {severity: warning, cluster: demo, instance: n1}
      exp_annotations: {summary: "2% of the commands of C++ and etcd clients at n1 fail.", runbook: docs/operations/monitoring.md#quorateerrors}
    - exp_labels: {severity: warning, cluster: demo, instance: n2}
      exp_annotations: {summary: "3% of the commands of C++ and etcd clients at n2 fail.", runbook: docs/operations/monitoring.md#quorateerrors}
  - eval_time: 1h
    alertname: QuorateSlowWrites
    exp_alerts:
    - exp_labels: {severity: warning, cluster: demo, instance: n1}
      exp_annotations: {summary: "The p99 write latency at n1 is 203.8ms.", runbook: docs/operations/monitoring.md#quorateslowwrites}
    - exp_labels: {severity: warning, cluster: demo, instance: n2}
      exp_annotations: {summary: "The p99 write latency at n2 is 203.8ms.", runbook: docs/operations/monitoring.md#quorateslowwrites}
  - eval_time: 1h
    alertname: QuorateNodeDown
    exp_alerts:
    - exp_labels: {severity: warning, job: quorate, cluster: demo, instance: n3}
      exp_annotations: {summary: "n3 is not responding.", runbook: docs/operations/monitoring.md#quoratenodedown}
    - exp_labels: {severity: warning, job: quorate, cluster: gone, instance: n1}
      exp_annotations: {summary: "n1 is not responding.", runbook: docs/operations/monitoring.md#quoratenodedown}
  - eval_time: 1h
    alertname: QuorateNotReady
    exp_alerts:
    - exp_labels: {severity: warning, cluster: demo, instance: n2}
      exp_annotations: {summary: "n2 is running but not ready, although the cluster has a majority.", runbook: docs/operations/monitoring.md#quoratenotready}
  - eval_time: 1h
    alertname: QuorateRestartsOften
    exp_alerts:
    - exp_labels: {severity: warning, job: quorate, instance: n1}
      exp_annotations: {summary: "n1 has started 3 times within an hour.", runbook: docs/operations/monitoring.md#quoraterestartsoften}
  - eval_time: 1h
    alertname: QuorateDivergence
    exp_alerts:
    - exp_labels: {severity: critical, instance: n1}
      exp_annotations: {summary: "The state of n1 differed from that of the majority.", runbook: docs/operations/monitoring.md#quoratedivergence}
  - eval_time: 1h
    alertname: QuorateJournalDamaged
    exp_alerts:
    - exp_labels: {severity: critical, instance: n1}
      exp_annotations: {summary: "The journal of n1 is damaged, so its next start would fail.", runbook: docs/operations/monitoring.md#quoratejournaldamaged}
  - eval_time: 1h
    alertname: QuorateJournalRepaired
    exp_alerts:
    - exp_labels: {severity: warning, instance: n1}
      exp_annotations: {summary: "n1 has repaired missing or damaged files of its journal.", runbook: docs/operations/monitoring.md#quoratejournalrepaired}
  - eval_time: 1h
    alertname: QuorateChecksumFailures
    exp_alerts:
    - exp_labels: {severity: warning, instance: n1}
      exp_annotations: {summary: "Data was damaged on its way to n1.", runbook: docs/operations/monitoring.md#quoratechecksumfailures}
  - eval_time: 1h
    alertname: QuorateTwoHistories
    exp_alerts:
    - exp_labels: {severity: critical, cluster: demo}
      exp_annotations: {summary: "Nodes of demo belong to different histories, and each side may accept writes.", runbook: docs/operations/monitoring.md#quoratetwohistories}
  - eval_time: 1h
    alertname: QuorateWrongClock
    exp_alerts:
    - exp_labels: {severity: warning, instance: n1}
      exp_annotations: {summary: "The clock of n1 differs from the members' by 1m 30s.", runbook: docs/operations/monitoring.md#quoratewrongclock}
  - eval_time: 1h
    alertname: QuorateLagging
    exp_alerts:
    - exp_labels: {severity: warning, cluster: demo, peer: n2}
      exp_annotations: {summary: "n2 is lagging by 11s.", runbook: docs/operations/monitoring.md#quoratelagging}
  - eval_time: 1h
    alertname: QuorateOverloaded
    exp_alerts:
    - exp_labels: {severity: warning, cluster: demo, instance: n1}
      exp_annotations: {summary: "Commands wait 2s for execution at n1.", runbook: docs/operations/monitoring.md#quorateoverloaded}
  - eval_time: 1h
    alertname: QuorateMemberUnreachable
    exp_alerts:
    - exp_labels: {severity: warning, cluster: demo, peer: n3}
      exp_annotations: {summary: "n3 is unreachable from 2 peers.", runbook: docs/operations/monitoring.md#quoratememberunreachable}
  - eval_time: 1h
    alertname: QuorateSlowPeer
    exp_alerts:
    - exp_labels: {severity: warning, cluster: demo, instance: n1, peer: n2}
      exp_annotations: {summary: "The p99 round-trip time from n1 to n2 is 203.8ms.", runbook: docs/operations/monitoring.md#quorateslowpeer}
  - eval_time: 1h
    alertname: QuorateDroppedMessages
    exp_alerts:
    - exp_labels: {severity: warning, cluster: demo, instance: n1, peer: n2}
      exp_annotations: {summary: "n1 drops 20 messages per second for n2.", runbook: docs/operations/monitoring.md#quoratedroppedmessages}
  - eval_time: 1h
    alertname: QuorateRevocationStorm
    exp_alerts:
    - exp_labels: {severity: warning, cluster: demo}
      exp_annotations: {summary: "Cluster demo has frequent slot revocations or leader elections.", runbook: docs/operations/monitoring.md#quoraterevocationstorm}
    - exp_labels: {severity: warning, cluster: other}
      exp_annotations: {summary: "Cluster other has frequent slot revocations or leader elections.", runbook: docs/operations/monitoring.md#quoraterevocationstorm}
  - eval_time: 1h
    alertname: QuorateSlowSync
    exp_alerts:
    - exp_labels: {severity: warning, cluster: demo, instance: n1}
      exp_annotations: {summary: "The p99 journal sync latency at n1 is 203.8ms.", runbook: docs/operations/monitoring.md#quorateslowsync}
  - eval_time: 1h
    alertname: QuorateSlowFlush
    exp_alerts:
    - exp_labels: {severity: warning, cluster: demo, instance: n1}
      exp_annotations: {summary: "The p99 state flush latency at n1 is 26.08s.", runbook: docs/operations/monitoring.md#quorateslowsync}
  - eval_time: 1h
    alertname: QuorateDiskFullSoon
    exp_alerts:
    - exp_labels: {severity: warning, instance: n1}
      exp_annotations: {summary: "Free disk space at n1 will fall to the reserve within a day.", runbook: docs/operations/monitoring.md#quoratediskfullsoon}
  - eval_time: 1h
    alertname: QuorateDiskBelowReserve
    exp_alerts:
    - exp_labels: {severity: critical, instance: n2}
      exp_annotations: {summary: "The disk of n2 has 1GiB left, less than its reserve.", runbook: docs/operations/monitoring.md#quoratediskbelowreserve}
  - eval_time: 1h
    alertname: QuorateCertificateExpires
    exp_alerts:
    - exp_labels: {severity: warning, instance: n1, certificate: node}
      exp_annotations: {summary: "The node certificate of n1 expires in 10d 0h 0m 0s.", runbook: docs/operations/monitoring.md#quoratecertificateexpires}
  - eval_time: 1h
    alertname: QuorateGuessing
    exp_alerts:
    - exp_labels: {severity: warning, cluster: demo}
      exp_annotations: {summary: "Possible password or token guessing in demo: 2 authentication failures per second.", runbook: docs/operations/monitoring.md#quorateguessing}

- name: a consumer that stops
  interval: 15s
  input_series:
  - {series: 'quorate_actor_message_age_seconds{cluster="demo",instance="n1",actor="orders"}', values: '0x300'}
  - {series: 'quorate_actor_consumer_lag_seconds{cluster="demo",instance="n1",actor="orders",consumer="mailer"}', values: '300x100 600x200'}
  alert_rule_test:
  - {eval_time: 20m, alertname: QuorateActorsDelayed, exp_alerts: []}
  - eval_time: 1h
    alertname: QuorateActorsDelayed
    exp_alerts:
    - exp_labels: {severity: warning, cluster: demo, actor: orders}
      exp_annotations: {summary: "A message or event of the actor orders has waited for 10m 0s.", runbook: docs/operations/monitoring.md#quorateactorsdelayed}

- name: a faulty release, and a worker that is never started
  interval: 1m
  input_series:
  - {series: 'quorate_workflow_stopped_runs{cluster="demo",instance="n1",workflow="checkout"}', values: '0x9 5x20 0x9'}
  - {series: 'quorate_workflow_stopped_runs{cluster="demo",instance="n2",workflow="checkout"}', values: '0x9 5x20 0x9'}
  - {series: 'quorate_workflow_task_wait_seconds{cluster="demo",instance="n1",workflow="checkout",task="Ship"}', values: '300x9 600x20 stale'}
  - {series: 'quorate_actor_dead_letters{cluster="demo",instance="n1"}', values: '0x9 1x20 0x9'}
  - {series: 'quorate_actor_dead_letters{cluster="demo",instance="n1",keyspace="orders"}', values: '0x9 2x20 0x9'}
  - {series: 'quorate_actor_calls_total{cluster="demo",instance="n1",actor="stock",message="Add",outcome="rejected"}', values: '0+9x40'}
  - {series: 'quorate_actor_calls_total{cluster="demo",instance="n1",actor="stock",message="Add",outcome="exception"}', values: '0x14 1x25'}
  alert_rule_test:
  - {eval_time: 9m, alertname: QuorateRunsStopped, exp_alerts: []}
  - {eval_time: 9m, alertname: QuorateTasksOverdue, exp_alerts: []}
  - {eval_time: 9m, alertname: QuorateDeadLetters, exp_alerts: []}
  - {eval_time: 9m, alertname: QuorateHandlerThrows, exp_alerts: []}
  - eval_time: 20m
    alertname: QuorateRunsStopped
    exp_alerts:
    - exp_labels: {severity: warning, cluster: demo, workflow: checkout}
      exp_annotations: {summary: "The workflow checkout has stopped runs: at least 5.", runbook: docs/operations/monitoring.md#quoraterunsstopped}
  - eval_time: 20m
    alertname: QuorateTasksOverdue
    exp_alerts:
    - exp_labels: {severity: warning, cluster: demo, workflow: checkout, task: Ship}
      exp_annotations: {summary: "A task Ship of the workflow checkout has waited for 10m 0s, and has no worker.", runbook: docs/operations/monitoring.md#quoratetasksoverdue}
  - eval_time: 20m
    alertname: QuorateDeadLetters
    exp_alerts:
    - exp_labels: {severity: warning, cluster: demo}
      exp_annotations: {summary: "demo has dead letters.", runbook: docs/operations/monitoring.md#quoratedeadletters}
    - exp_labels: {severity: warning, cluster: demo, keyspace: orders}
      exp_annotations: {summary: "demo has dead letters in the keyspace orders.", runbook: docs/operations/monitoring.md#quoratedeadletters}
  - eval_time: 20m
    alertname: QuorateHandlerThrows
    exp_alerts:
    - exp_labels: {severity: warning, cluster: demo, actor: stock, message: Add}
      exp_annotations: {summary: "The actor stock has thrown an exception at the message Add.", runbook: docs/operations/monitoring.md#quoratehandlerthrows}
  - {eval_time: 35m, alertname: QuorateRunsStopped, exp_alerts: []}
  - {eval_time: 35m, alertname: QuorateTasksOverdue, exp_alerts: []}
  - {eval_time: 35m, alertname: QuorateDeadLetters, exp_alerts: []}
  - {eval_time: 35m, alertname: QuorateHandlerThrows, exp_alerts: []}

- name: a backlog that is served, and that keeps filling its queue for a while
  interval: 1m
  input_series:
  - {series: 'quorate_queue_oldest_task_seconds{cluster="demo",instance="n1",keyspace="jobs",workflow="job",queue="Render"}', values: '600+60x30'}
  - {series: 'quorate_queue_full{cluster="demo",instance="n1",keyspace="jobs",workflow="job",queue="Render"}', values: '0 0 1 0x6 1 0 1 0 1 0 1 0x13'}
  alert_rule_test:
  - {eval_time: 5m, alertname: QuorateQueueFull, exp_alerts: []}
  - {eval_time: 16m, alertname: QuorateTasksOverdue, exp_alerts: []}
  - eval_time: 16m
    alertname: QuorateQueueFull
    exp_alerts:
    - exp_labels: {severity: critical, cluster: demo, keyspace: jobs, workflow: job, queue: Render}
      exp_annotations: {summary: "The queue Render of the workflow job is full, so clients cannot start runs.", runbook: docs/operations/monitoring.md#quoratequeuefull}
  - {eval_time: 25m, alertname: QuorateQueueFull, exp_alerts: []}

- name: a rollout that stays unfinished, and a handler that hangs until it is aborted
  interval: 1m
  input_series:
  - {series: 'quorate_program_groups_differing{cluster="demo",instance="n1"}', values: '4x90'}
  - {series: 'quorate_handler_running_seconds{cluster="demo",instance="n1"}', values: '0x9 60+60x4 0x75'}
  - {series: 'quorate_handler_result_wait_seconds{cluster="demo",instance="n1"}', values: '0x90'}
  - {series: 'quorate_handler_suspensions{cluster="demo",instance="n1"}', values: '0x14 1x75'}
  - {series: 'quorate_handler_disputes{cluster="demo",instance="n1"}', values: '0x90'}
  alert_rule_test:
  - {eval_time: 9m, alertname: QuorateHandlerStuck, exp_alerts: []}
  - {eval_time: 13m, alertname: QuorateHandlerFault, exp_alerts: []}
  - {eval_time: 50m, alertname: QuorateProgramsDiffer, exp_alerts: []}
  - eval_time: 13m
    alertname: QuorateHandlerStuck
    exp_alerts:
    - exp_labels: {severity: critical, cluster: demo}
      exp_annotations: {summary: "A request in demo has waited for a handler's result for 4m 0s.", runbook: docs/operations/monitoring.md#quoratehandlerstuck}
  - eval_time: 20m
    alertname: QuorateHandlerFault
    exp_alerts:
    - exp_labels: {severity: warning, cluster: demo}
      exp_annotations: {summary: "A handler in demo has crashed, or is not deterministic.", runbook: docs/operations/monitoring.md#quoratehandlerfault}
  - eval_time: 70m
    alertname: QuorateProgramsDiffer
    exp_alerts:
    - exp_labels: {severity: warning, cluster: demo}
      exp_annotations: {summary: "The nodes of demo have run different programs for an hour.", runbook: docs/operations/monitoring.md#quorateprogramsdiffer}

- name: a singleton that moves, and then stops
  interval: 1m
  input_series:
  - {series: 'quorate_pool_instances_running{cluster="demo",instance="n1",pool="billing"}', values: '1x4 0x30'}
  - {series: 'quorate_pool_instances_running{cluster="demo",instance="n2",pool="billing"}', values: '0x4 1x10 0x20'}
  alert_rule_test:
  - {eval_time: 14m, alertname: QuoratePoolDown, exp_alerts: []}
  - eval_time: 25m
    alertname: QuoratePoolDown
    exp_alerts:
    - exp_labels: {severity: critical, cluster: demo, pool: billing}
      exp_annotations: {summary: "The pool billing has no running instance.", runbook: docs/operations/monitoring.md#quoratepooldown}

- name: a node, then its cluster, then all clusters leave service discovery
  interval: 1m
  input_series:
  - {series: 'up{job="quorate",cluster="demo",instance="n1"}', values: '1x30 stale'}
  - {series: 'up{job="quorate",cluster="demo",instance="n2"}', values: '1x5 stale'}
  - {series: 'up{job="quorate",cluster="other",instance="n1"}', values: '1x40 stale'}
  - {series: 'quorate_members{cluster="demo",instance="n1"}', values: '1x30 stale'}
  - {series: 'quorate_observers{cluster="demo",instance="n1"}', values: '1x30 stale'}
  alert_rule_test:
  - {eval_time: 20m, alertname: QuorateNodeNotScraped, exp_alerts: []}
  - eval_time: 22m
    alertname: QuorateNodeNotScraped
    exp_alerts:
    - exp_labels: {severity: warning, cluster: demo}
      exp_annotations: {summary: "Prometheus has no target for 1 of the nodes of demo.", runbook: docs/operations/monitoring.md#quoratetargetsabsent}
  - {eval_time: 35m, alertname: QuorateTargetsAbsent, exp_alerts: []}
  - eval_time: 37m
    alertname: QuorateTargetsAbsent
    exp_alerts:
    - exp_labels: {severity: critical, cluster: demo}
      exp_annotations: {summary: "Prometheus has no target for demo, so its other alerts cannot fire.", runbook: docs/operations/monitoring.md#quoratetargetsabsent}
  - eval_time: 47m
    alertname: QuorateTargetsAbsent
    exp_alerts:
    - exp_labels: {severity: critical, job: quorate}
      exp_annotations: {summary: "Prometheus has no target for any cluster, so its other alerts cannot fire.", runbook: docs/operations/monitoring.md#quoratetargetsabsent}

- name: a node with an empty disk is not ready, but not down
  interval: 1m
  input_series:
  - {series: 'up{job="quorate",cluster="demo",instance="n3"}', values: '1x10'}
  - {series: 'quorate_ready{cluster="demo",instance="n3"}', values: '0x10'}
  - {series: 'quorate_has_majority{cluster="demo",instance="n3"}', values: '0x10'}
  - {series: 'quorate_has_majority{cluster="demo",instance="n1"}', values: '1x10'}
  alert_rule_test:
  - {eval_time: 6m, alertname: QuorateNodeDown, exp_alerts: []}
  - eval_time: 6m
    alertname: QuorateNotReady
    exp_alerts:
    - exp_labels: {severity: warning, cluster: demo, instance: n3}
      exp_annotations: {summary: "n3 is running but not ready, although the cluster has a majority.", runbook: docs/operations/monitoring.md#quoratenotready}

# Tests begin in 1970, and simulating a day is slow, so the timestamps are negative.
- name: backups have stopped, never began, or are unknown to one node
  interval: 5m
  input_series:
  - {series: 'process_start_time_seconds{cluster="new",instance="n1"}', values: '-93300x4'}
  - {series: 'process_start_time_seconds{cluster="demo",instance="n2"}', values: '-93300x4'}
  - {series: 'quorate_backup_last_success_timestamp_seconds{cluster="demo",instance="n1"}', values: '-93300x4'}
  - {series: 'quorate_backup_last_success_timestamp_seconds{cluster="demo",instance="n2"}', values: '0x4'}
  - {series: 'quorate_backup_last_success_timestamp_seconds{cluster="new",instance="n1"}', values: '0x4'}
  - {series: 'quorate_backup_last_success_timestamp_seconds{cluster="well",instance="n1"}', values: '-60x4'}
  - {series: 'quorate_backup_last_success_timestamp_seconds{cluster="well",instance="n2"}', values: '-93300x4'}
  alert_rule_test:
  - {eval_time: 9m, alertname: QuorateBackupTooOld, exp_alerts: []}
  - {eval_time: 9m, alertname: QuorateNoBackup, exp_alerts: []}
  - eval_time: 15m
    alertname: QuorateBackupTooOld
    exp_alerts:
    - exp_labels: {severity: warning, cluster: demo}
      exp_annotations: {summary: "The last backup of demo is 1d 2h 10m 0s old.", runbook: docs/operations/monitoring.md#quoratebackuptooold}
  - eval_time: 15m
    alertname: QuorateNoBackup
    exp_alerts:
    - exp_labels: {severity: warning, cluster: new}
      exp_annotations: {summary: "No backup of new is recorded.", runbook: docs/operations/monitoring.md#quoratebackuptooold}
