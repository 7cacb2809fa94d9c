# SPDX-License-Identifier: BSD-3-Clause
# Critical alerts need immediate action; warnings can wait for working hours. The runbook is in docs/operations/monitoring.md.
groups:
- name: quorate
  rules:
  # Write availability
  - alert: QuorateNoMajority
    expr: max by (cluster) (quorate_has_majority) == 0 or max by (cluster) (up{job="quorate"}) == 0
    for: 30s
    labels: {severity: critical}
    annotations:
      summary: "No node of {{ $labels.cluster }} reaches a majority: writes are rejected."
      runbook: docs/operations/monitoring.md#quoratenomajority
  - alert: QuorateWriteGap
    expr: quorate_write_gap_open_seconds > 5
    labels: {severity: critical}
    annotations:
      summary: "Writes are pending at {{ $labels.instance }}, and none has been acknowledged for {{ $value | humanizeDuration }}."
      runbook: docs/operations/monitoring.md#quoratewritegap
  - alert: QuorateErrors
    expr: |
      sum by (cluster, instance) (rate(quorate_http_requests_total{code=~"5..|429",page!~"GET /(healthz|livez|readyz)"}[5m]))
        / sum by (cluster, instance) (rate(quorate_http_requests_total{page!~"GET /(healthz|livez|readyz)"}[5m])) > 0.01
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "{{ $value | humanizePercentage }} of the requests at {{ $labels.instance }} fail."
      runbook: docs/operations/monitoring.md#quorateerrors
  - alert: QuorateFailedCommands
    expr: |
      sum by (cluster, instance) (rate(quorate_commands_total{edge=~"client|etcd",outcome=~"overloaded|no_quorum|unknown_outcome|disk_full|state_differs"}[5m]))
        / sum by (cluster, instance) (rate(quorate_commands_total{edge=~"client|etcd"}[5m])) > 0.01
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "{{ $value | humanizePercentage }} of the commands of C++ and etcd clients at {{ $labels.instance }} fail."
      runbook: docs/operations/monitoring.md#quorateerrors
  - alert: QuorateSlowWrites
    expr: |
      histogram_quantile(0.99, sum by (cluster, instance, le) (
        rate(quorate_http_request_seconds_bucket{page=~"(POST|PUT|DELETE) (/keyspaces/[^/]+)?/(append_log|log|command|txn|kv|leases).*"}[5m]))) > 0.15
      or histogram_quantile(0.99, sum by (cluster, instance, le) (
        rate(quorate_etcd_request_seconds_bucket{method=~"etcdserverpb.KV/(Put|DeleteRange|Txn)"}[5m]))) > 0.15
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "The p99 write latency at {{ $labels.instance }} is {{ $value | humanizeDuration }}."
      runbook: docs/operations/monitoring.md#quorateslowwrites

  # Node health
  - alert: QuorateNodeDown
    expr: up{job="quorate"} == 0
    for: 1m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }} is not responding."
      runbook: docs/operations/monitoring.md#quoratenodedown
  - alert: QuorateTargetsAbsent
    # The second part notices one cluster of several, for a day.
    expr: |
      absent(up{job="quorate"})
      or (count by (cluster) (last_over_time(up{job="quorate"}[1d])) unless count by (cluster) (up{job="quorate"}))
        and on () count(up{job="quorate"})
    for: 5m
    labels: {severity: critical}
    annotations:
      summary: 'Prometheus has no target for {{ or $labels.cluster "any cluster" }}, so its other alerts cannot fire.'
      runbook: docs/operations/monitoring.md#quoratetargetsabsent
  - alert: QuorateNodeNotScraped
    expr: max by (cluster) (quorate_members + quorate_observers) - count by (cluster) (up{job="quorate"}) > 0
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: "Prometheus has no target for {{ $value }} of the nodes of {{ $labels.cluster }}."
      runbook: docs/operations/monitoring.md#quoratetargetsabsent
  - alert: QuorateNotReady
    expr: quorate_ready == 0 and on (cluster) max by (cluster) (quorate_has_majority) == 1
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }} is running but not ready, although the cluster has a majority."
      runbook: docs/operations/monitoring.md#quoratenotready
  - alert: QuorateRestartsOften
    expr: changes(process_start_time_seconds{job="quorate"}[1h]) >= 3
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }} has started {{ $value }} times within an hour."
      runbook: docs/operations/monitoring.md#quoraterestartsoften
  - alert: QuorateDivergence
    expr: increase(quorate_state_divergences_total[1h]) > 0
    labels: {severity: critical}
    annotations:
      summary: "The state of {{ $labels.instance }} differed from that of the majority."
      runbook: docs/operations/monitoring.md#quoratedivergence
  - alert: QuorateJournalDamaged
    expr: quorate_journal_damaged == 1
    for: 5m
    labels: {severity: critical}
    annotations:
      summary: "The journal of {{ $labels.instance }} is damaged, so its next start would fail."
      runbook: docs/operations/monitoring.md#quoratejournaldamaged
  - alert: QuorateJournalRepaired
    expr: increase(quorate_journal_repairs_total[1h]) > 0
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }} has repaired missing or damaged files of its journal."
      runbook: docs/operations/monitoring.md#quoratejournalrepaired
  - alert: QuorateChecksumFailures
    expr: increase(quorate_peer_checksum_failures_total[1h]) > 0
    labels: {severity: warning}
    annotations:
      summary: "Data was damaged on its way to {{ $labels.instance }}."
      runbook: docs/operations/monitoring.md#quoratechecksumfailures
  - alert: QuorateTwoHistories
    expr: max by (cluster) (quorate_other_histories) > 0
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: "Nodes of {{ $labels.cluster }} belong to different histories, and each side may accept writes."
      runbook: docs/operations/monitoring.md#quoratetwohistories
  - alert: QuorateWrongClock
    expr: abs(quorate_clock_offset_seconds) > 60
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "The clock of {{ $labels.instance }} differs from the members' by {{ $value | humanizeDuration }}."
      runbook: docs/operations/monitoring.md#quoratewrongclock
  - alert: QuorateLagging
    # Subtracts the lag that all members share. Unreachable members have their own alert.
    expr: |
      max by (cluster, peer) (
        quorate_member_lag_seconds - ignoring (peer) group_left quorate_lag_seconds
        and quorate_peer_reachable == 1) > 2
    for: 1m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.peer }} is lagging by {{ $value | humanizeDuration }}."
      runbook: docs/operations/monitoring.md#quoratelagging
  - alert: QuorateOverloaded
    expr: avg_over_time(quorate_execution_queue_seconds[1m]) > 1
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "Commands wait {{ $value | humanizeDuration }} for execution at {{ $labels.instance }}."
      runbook: docs/operations/monitoring.md#quorateoverloaded

  # Peer connectivity
  - alert: QuorateMemberUnreachable
    expr: count by (cluster, peer) (quorate_peer_reachable == 0)
    for: 1m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.peer }} is unreachable from {{ $value }} peers."
      runbook: docs/operations/monitoring.md#quoratememberunreachable
  - alert: QuorateSlowPeer
    expr: histogram_quantile(0.99, sum by (cluster, instance, peer, le) (rate(quorate_peer_rtt_seconds_bucket[5m]))) > 0.15
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "The p99 round-trip time from {{ $labels.instance }} to {{ $labels.peer }} is {{ $value | humanizeDuration }}."
      runbook: docs/operations/monitoring.md#quorateslowpeer
  - alert: QuorateDroppedMessages
    expr: sum by (cluster, instance, peer) (rate(quorate_peer_dropped_messages_total[5m])) > 10
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }} drops {{ $value | humanize }} messages per second for {{ $labels.peer }}."
      runbook: docs/operations/monitoring.md#quoratedroppedmessages
  - alert: QuorateRevocationStorm
    # Mencius revocations or Raft elections.
    expr: |
      sum by (cluster) (rate(quorate_mencius_revocations_total[5m])) > 1
      or sum by (cluster) (increase(quorate_raft_elections_total[15m])) >= 4
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "Cluster {{ $labels.cluster }} has frequent slot revocations or leader elections."
      runbook: docs/operations/monitoring.md#quoraterevocationstorm

  # Keyspaces
  - alert: QuorateShardUnavailable
    # The minimum, because a node that is cut off sees every shard as unavailable.
    expr: min by (cluster, keyspace) (quorate_shard_unavailable) > 0
    for: 30s
    labels: {severity: critical}
    annotations:
      summary: "{{ $value }} shards of the keyspace {{ $labels.keyspace }} have no majority: requests for their keys fail."
      runbook: docs/operations/monitoring.md#quorateshardunavailable
  - alert: QuorateShardDegraded
    expr: min by (cluster, keyspace) (quorate_shard_degraded) > 0
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: "{{ $value }} shards of the keyspace {{ $labels.keyspace }} lack a replica that serves."
      runbook: docs/operations/monitoring.md#quoratesharddegraded
  - alert: QuorateShardMoveStuck
    # A move that finishes changes the number.
    expr: |
      min by (cluster, keyspace) (quorate_shard_moving) > 0
        and max by (cluster, keyspace) (changes(quorate_shard_moving[5m])) == 0
    for: 25m
    labels: {severity: warning}
    annotations:
      summary: "{{ $value }} shards of the keyspace {{ $labels.keyspace }} are moving, and none has finished for 30 minutes."
      runbook: docs/operations/monitoring.md#quorateshardmovestuck
  - alert: QuorateShardReplicaLimit
    expr: sum by (cluster, instance) (quorate_shard_replicas) > 230
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }} holds {{ $value }} shard replicas of at most 256."
      runbook: docs/operations/monitoring.md#quorateshardreplicalimit

  # Disks
  - alert: QuorateSlowSync
    expr: histogram_quantile(0.99, sum by (cluster, instance, le) (rate(quorate_journal_sync_seconds_bucket[5m]))) > 0.1
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "The p99 journal sync latency at {{ $labels.instance }} is {{ $value | humanizeDuration }}."
      runbook: docs/operations/monitoring.md#quorateslowsync
  - alert: QuorateSlowFlush
    expr: histogram_quantile(0.99, sum by (cluster, instance, le) (rate(quorate_state_flush_seconds_bucket[15m]))) > 10
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: "The p99 state flush latency at {{ $labels.instance }} is {{ $value | humanizeDuration }}."
      runbook: docs/operations/monitoring.md#quorateslowsync
  - alert: QuorateDiskFullSoon
    expr: |
      predict_linear(quorate_disk_free_bytes[6h], 24 * 3600) < quorate_disk_reserve_bytes
        and quorate_disk_free_bytes >= quorate_disk_reserve_bytes
    for: 30m
    labels: {severity: warning}
    annotations:
      summary: "Free disk space at {{ $labels.instance }} will fall to the reserve within a day."
      runbook: docs/operations/monitoring.md#quoratediskfullsoon
  - alert: QuorateDiskBelowReserve
    expr: quorate_disk_free_bytes < quorate_disk_reserve_bytes
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: "The disk of {{ $labels.instance }} has {{ $value | humanize1024 }}B left, less than its reserve."
      runbook: docs/operations/monitoring.md#quoratediskbelowreserve

  # Backups
  - alert: QuorateBackupTooOld
    # For daily backups. The maximum, because a node that lags knows an older one.
    expr: time() - max by (cluster) (quorate_backup_last_success_timestamp_seconds != 0) > 26 * 3600
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "The last backup of {{ $labels.cluster }} is {{ $value | humanizeDuration }} old."
      runbook: docs/operations/monitoring.md#quoratebackuptooold
  - alert: QuorateNoBackup
    expr: |
      count by (cluster) (quorate_backup_last_success_timestamp_seconds == 0 and time() - process_start_time_seconds > 26 * 3600)
        unless count by (cluster) (quorate_backup_last_success_timestamp_seconds != 0)
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "No backup of {{ $labels.cluster }} is recorded."
      runbook: docs/operations/monitoring.md#quoratebackuptooold

  # Replicated actors
  - alert: QuorateActorsDelayed
    expr: max by (cluster, actor) (quorate_actor_message_age_seconds or quorate_actor_consumer_lag_seconds) > 300
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "A message or event of the actor {{ $labels.actor }} has waited for {{ $value | humanizeDuration }}."
      runbook: docs/operations/monitoring.md#quorateactorsdelayed
  - alert: QuorateDeadLetters
    # Maxima here and below, because each replica of a group reports the same.
    expr: max by (cluster, keyspace) (quorate_actor_dead_letters) > 0
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.cluster }} has dead letters{{ with $labels.keyspace }} in the keyspace {{ . }}{{ end }}."
      runbook: docs/operations/monitoring.md#quoratedeadletters
  - alert: QuorateRunsStopped
    expr: max by (cluster, workflow) (quorate_workflow_stopped_runs) > 0
    for: 1m
    labels: {severity: warning}
    annotations:
      summary: "The workflow {{ $labels.workflow }} has stopped runs: at least {{ $value }}."
      runbook: docs/operations/monitoring.md#quoraterunsstopped
  - alert: QuorateTasksOverdue
    expr: max by (cluster, workflow, task) (quorate_workflow_task_wait_seconds) > 300
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "A task {{ $labels.task }} of the workflow {{ $labels.workflow }} has waited for {{ $value | humanizeDuration }}, and has no worker."
      runbook: docs/operations/monitoring.md#quoratetasksoverdue
  - alert: QuorateQueueFull
    # A queue that its workers serve is full only between their claims.
    expr: max by (cluster, keyspace, workflow, queue) (max_over_time(quorate_queue_full[2m])) > 0
    for: 3m
    labels: {severity: critical}
    annotations:
      summary: "The queue{{ with $labels.queue }} {{ . }}{{ end }} of the workflow {{ $labels.workflow }} is full, so clients cannot start runs."
      runbook: docs/operations/monitoring.md#quoratequeuefull
  - alert: QuorateHandlerThrows
    expr: max by (cluster, actor, message) (increase(quorate_actor_calls_total{outcome="exception"}[10m])) > 0
    labels: {severity: warning}
    annotations:
      summary: "The actor {{ $labels.actor }} has thrown an exception at the message {{ $labels.message }}."
      runbook: docs/operations/monitoring.md#quoratehandlerthrows
  - alert: QuorateHandlerFault
    expr: max by (cluster) (quorate_handler_suspensions + quorate_handler_disputes) > 0
    for: 1m
    labels: {severity: warning}
    annotations:
      summary: "A handler in {{ $labels.cluster }} has crashed, or is not deterministic."
      runbook: docs/operations/monitoring.md#quoratehandlerfault
  - alert: QuorateHandlerStuck
    expr: max by (cluster) (quorate_handler_running_seconds + quorate_handler_result_wait_seconds) > 30
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: "A request in {{ $labels.cluster }} has waited for a handler's result for {{ $value | humanizeDuration }}."
      runbook: docs/operations/monitoring.md#quoratehandlerstuck
  - alert: QuorateProgramsDiffer
    expr: max by (cluster) (quorate_program_groups_differing) > 0
    for: 1h
    labels: {severity: warning}
    annotations:
      summary: "The nodes of {{ $labels.cluster }} have run different programs for an hour."
      runbook: docs/operations/monitoring.md#quorateprogramsdiffer

  # Pools and singletons
  - alert: QuoratePoolDown
    # The second term remains when all nodes of the pool are gone.
    expr: sum by (cluster, pool) (quorate_pool_instances_running or 0 * quorate_pool_calls_waiting) == 0
    for: 2m
    labels: {severity: critical}
    annotations:
      summary: "The pool {{ $labels.pool }} has no running instance."
      runbook: docs/operations/monitoring.md#quoratepooldown

  # Security
  - alert: QuorateCertificateExpires
    expr: quorate_tls_certificate_expiry_timestamp_seconds - time() < 14 * 86400
    labels: {severity: warning}
    annotations:
      summary: "The {{ $labels.certificate }} certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}."
      runbook: docs/operations/monitoring.md#quoratecertificateexpires
  - alert: QuorateGuessing
    expr: sum by (cluster) (rate(quorate_auth_failures_total[5m])) > 1
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "Possible password or token guessing in {{ $labels.cluster }}: {{ $value | humanize }} authentication failures per second."
      runbook: docs/operations/monitoring.md#quorateguessing
