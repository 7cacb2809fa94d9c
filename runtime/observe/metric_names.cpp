// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/observe/metric_names.hpp"

#include <algorithm>
#include <array>

namespace quorate {

namespace {

using enum metric_kind;

constexpr std::array names{
    metric_name{"node_info", gauge, "cluster,node,disk,version,protocol,machine,balancer",
                "Node identity and configuration, as labels. Always 1."},
    metric_name{"founded", gauge, "", "1 if the node belongs to a cluster."},
    metric_name{"has_majority", gauge, "", "1 if the node can reach a majority of the members."},
    metric_name{"ready", gauge, "", "1 if the node is ready for client requests, as reported by /readyz."},
    metric_name{"quarantined", gauge, "",
                "1 if the node rejects requests because its state diverged from the majority."},
    metric_name{"other_histories", gauge, "",
                "Other lineages of the cluster whose nodes this node meets, and which are not fenced."},
    metric_name{"clock_offset_seconds", gauge, "",
                "The node's clock minus the majority's, or the most distant member's if no majority agrees."},
    metric_name{"member", gauge, "", "1 if the node is a voting member."},
    metric_name{"epoch", gauge, "", "Latest epoch (cluster configuration) applied by the node."},
    metric_name{"level", gauge, "", "Feature level of the cluster."},
    metric_name{"members", gauge, "", "Number of voting members."},
    metric_name{"observers", gauge, "", "Number of non-voting nodes."},
    metric_name{"epochs_begun_total", counter, "", "Membership or protocol changes that took effect."},
    metric_name{"backup_last_success_timestamp_seconds", gauge, "",
                "When the last backup of the whole cluster was completed; 0 if there was none."},

    metric_name{"http_requests_total", counter, "page,code",
                "HTTP responses by endpoint (\"none\" for unknown endpoints) and status code."},
    metric_name{"http_request_seconds", histogram, "page",
                "Time from receiving a complete HTTP request to the start of its response."},
    metric_name{"http_requests_in_flight", gauge, "", "HTTP requests waiting for a response."},
    metric_name{"http_connections", gauge, "", "Open HTTP client connections."},
    metric_name{"http_received_bytes_total", counter, "",
                "Bytes received from HTTP clients, excluding TLS overhead."},
    metric_name{"http_sent_bytes_total", counter, "", "Bytes sent to HTTP clients, excluding TLS overhead."},
    metric_name{"http_refused_total", counter, "", "HTTP requests and connections rejected by a limit."},
    metric_name{"http_loop_lag_seconds", histogram, "", "Timer delay of the HTTP event loop."},
    metric_name{"watch_streams", gauge, "", "Open event streams over HTTP."},

    metric_name{"etcd_requests_total", counter, "method,code",
                "Ended calls on the etcd port, by RPC and gRPC status code."},
    metric_name{"etcd_request_seconds", histogram, "method",
                "Duration of calls on the etcd port, except streams."},
    metric_name{"etcd_requests_in_flight", gauge, "", "Open calls on the etcd port, including streams."},
    metric_name{"etcd_connections", gauge, "", "Open connections to the etcd port."},
    metric_name{"etcd_watchers", gauge, "", "Watchers on the etcd port."},
    metric_name{"etcd_received_bytes_total", counter, "",
                "Bytes received on the etcd port, excluding TLS overhead."},
    metric_name{"etcd_sent_bytes_total", counter, "", "Bytes sent on the etcd port, excluding TLS overhead."},

    metric_name{"commands_total", counter, "edge,outcome",
                "Client writes received by this node, by client port (http, client, etcd) and outcome."},
    metric_name{"commands_waiting", gauge, "", "Commands awaiting an outcome on this node."},
    metric_name{
        "write_gap_seconds", histogram, "",
        "Write gap: time between two acknowledged writes on the HTTP or etcd port while one was pending."},
    metric_name{"write_gap_recent_seconds", gauge, "",
                "Longest write gap in the last minute, including the current one."},
    metric_name{"write_gap_open_seconds", gauge, "",
                "Duration of the current write gap, or 0 if there is none."},

    metric_name{"log_applied_index", gauge, "", "Number of log batches applied."},
    metric_name{"log_durable_index", gauge, "",
                "Number of log batches whose effects are durable on this node."},
    metric_name{"log_first_index", gauge, "", "Index of the oldest batch retained for lagging nodes."},
    metric_name{"log_member_applied_index", gauge, "peer", "Applied log index last reported by the peer."},
    metric_name{"sessions", gauge, "", "Open sessions of clients and of the nodes' edge roles."},
    metric_name{"state_divergences_total", counter, "",
                "Detected state divergences between this node and other members."},
    metric_name{"quarantines_total", counter, "",
                "Times a replica on this node was quarantined because its state diverged."},
    metric_name{"lag_seconds", gauge, "",
                "Age of the first committed batch of group 0 that this node has not executed and saved."},
    metric_name{"member_lag_seconds", gauge, "peer", "Lag of the member, as this node sees it."},
    metric_name{"execution_queue_seconds", gauge, "",
                "How long a new command would wait for execution in the busiest group."},
    metric_name{"execution_stalled_seconds", gauge, "",
                "How long the slowest group has been executing its current batch; 0 below 5 s."},
    metric_name{"machine_errors_total", counter, "",
                "Commands for which the state machine threw an exception."},

    metric_name{"journal_sync_seconds", histogram, "", "Disk sync latency of journal commits."},
    metric_name{"journal_written_bytes_total", counter, "", "Bytes written to the journal."},
    metric_name{"journal_disk_bytes", gauge, "", "Size of the journal files on disk."},
    metric_name{"journal_damaged", gauge, "",
                "1 while the journal has damage that would fail the node's next start."},
    metric_name{"journal_repairs_total", counter, "", "Times the journal became intact again after damage."},
    metric_name{"state_flush_seconds", histogram, "", "Duration of state store flushes to disk."},
    metric_name{"rocksdb_memtable_bytes", gauge, "", "Memory used by RocksDB memtables."},
    metric_name{"rocksdb_block_cache_bytes", gauge, "", "Memory used by the RocksDB block cache."},
    metric_name{"row_cache_bytes", gauge, "", "Memory used by the row cache, for all groups."},
    metric_name{"row_cache_limit_bytes", gauge, "", "The part of store-memory that the row cache may use."},
    metric_name{"rocksdb_pending_compaction_bytes", gauge, "",
                "Estimated bytes that RocksDB compaction has yet to rewrite."},
    metric_name{"rocksdb_level_files", gauge, "level", "Number of RocksDB files, by level."},
    metric_name{"rocksdb_writes_held", gauge, "",
                "1 if RocksDB is throttling writes until compaction catches up."},
    metric_name{"state_disk_bytes", gauge, "", "Size of the state store files on disk."},
    metric_name{"disk_free_bytes", gauge, "", "Free space on the node's fullest disk."},
    metric_name{"disk_size_bytes", gauge, "", "Total size of the node's fullest disk."},
    metric_name{"disk_reserve_bytes", gauge, "", "Reserved free space on the node's fullest disk."},

    metric_name{"peer_reachable", gauge, "peer", "1 if the peer is reachable."},
    metric_name{"peer_connected", gauge, "peer", "1 if a connection to the peer is open."},
    metric_name{"peer_silence_seconds", gauge, "peer", "Time since the peer's last heartbeat."},
    metric_name{"peer_losses_total", counter, "peer", "Times the peer became unreachable."},
    metric_name{"peer_returns_total", counter, "peer", "Times the peer became reachable."},
    metric_name{"peer_restarts_total", counter, "peer", "Observed restarts of the peer."},
    metric_name{"peer_rtt_seconds", histogram, "peer", "Heartbeat round-trip time to the peer."},
    metric_name{"peer_min_rtt_seconds", gauge, "peer",
                "Shortest round trip to the peer in the last 10 seconds."},
    metric_name{"quorum_rtt_seconds", gauge, "",
                "Round trip to the nearest majority: the lower limit of this node's latency."},
    metric_name{"peer_in_flight_bytes", gauge, "peer", "Bytes sent to the peer and not yet acknowledged."},
    metric_name{
        "peer_dropped_messages_total", counter, "peer",
        "Messages to the peer dropped because too many bytes were in flight (cluster.limits.link-bytes)."},
    metric_name{"peer_checksum_failures_total", counter, "",
                "Plain connections of the peer port closed because their data failed its checksum."},
    metric_name{"peer_sent_bytes_total", counter, "peer", "Bytes sent to the peer, excluding TLS overhead."},
    metric_name{"peer_received_bytes_total", counter, "peer",
                "Bytes received from the peer, excluding TLS overhead."},

    metric_name{"sync_received_bytes_total", counter, "", "Bytes received from peers to catch up."},
    metric_name{"sync_sent_bytes_total", counter, "", "Bytes sent to peers that were catching up."},
    metric_name{"sync_wrong_parts_total", counter, "", "Corrupt snapshot parts received."},
    metric_name{"sync_snapshot_done_bytes", gauge, "",
                "Bytes copied or compared of the snapshots being received."},
    metric_name{"sync_snapshot_size_bytes", gauge, "",
                "Estimated bytes to copy or compare for those snapshots; 0 if unknown."},
    metric_name{"sync_snapshot_remaining_seconds", gauge, "",
                "Estimated time until those snapshots are complete; 0 if unknown."},
    metric_name{"sync_snapshot_restarts", gauge, "",
                "How often those transfers had to continue from another snapshot."},
    metric_name{"sync_snapshot_missing_bytes", gauge, "", "Disk space that those transfers are waiting for."},
    metric_name{"snapshots_taken_total", counter, "", "Snapshots installed from peers."},

    metric_name{"balancer_commands_total", counter, "to", "Commands that the balancer routed to the member."},
    metric_name{"balancer_failures_total", counter, "to", "Commands routed to the member that failed."},
    metric_name{"balancer_outstanding", gauge, "to", "Commands routed to the member that await a response."},
    metric_name{"balancer_latency_seconds", gauge, "to", "The balancer's latency estimate for the member."},

    metric_name{"shard_replicas", gauge, "keyspace", "Shard replicas on this node."},
    metric_name{"shard_awake", gauge, "keyspace", "Shard replicas on this node that are not asleep."},
    metric_name{"shard_moving", gauge, "keyspace",
                "Shards that have not finished their current placement plan."},
    metric_name{"shard_unavailable", gauge, "keyspace",
                "Shards of which no majority of the members can vote."},
    metric_name{"shard_degraded", gauge, "keyspace", "Available shards that lack a replica that serves."},
    metric_name{"shard_split_state", gauge, "keyspace",
                "1 while the keyspace is splitting, 2 while its split is blocked, otherwise 0."},
    metric_name{"shard_bytes", gauge, "keyspace,shard", "Size on disk of this node's replica of the shard."},
    metric_name{"shard_keys", gauge, "keyspace,shard", "Keys in this node's replica of the shard."},
    metric_name{"shard_writes_per_second", gauge, "keyspace,shard",
                "Writes that this node's replica of the shard executes per second."},
    metric_name{"shard_commands_total", counter, "keyspace",
                "Keyspace writes that this node took from clients."},
    metric_name{"shard_batches_total", counter, "keyspace",
                "Batches executed with writes that were submitted to this node's shard replicas."},
    metric_name{"shard_forwarded_total", counter, "keyspace",
                "Keyspace writes that this node took from clients and sent to another node."},

    metric_name{"mencius_revocations_total", counter, "owner",
                "Mencius slot ranges that this node revoked from their owner."},
    metric_name{"mencius_yields_total", counter, "to",
                "Times this node handed its commands to another member because it was slow."},
    metric_name{"mencius_held_up_seconds", histogram, "owner",
                "Time that delivery waited for the owner's slots, for waits of 5 ms or more."},
    metric_name{"paxos_takeovers_total", counter, "",
                "Paxos slots that this node took over from another proposer."},
    metric_name{"raft_elections_total", counter, "", "Raft elections won by this node."},
    metric_name{"raft_term", gauge, "", "Current Raft term."},
    metric_name{"raft_is_leader", gauge, "", "1 if this node is the Raft leader."},

    metric_name{"kv_revision", gauge, "", "Current revision of the key-value store."},
    metric_name{"kv_compacted_revision", gauge, "", "Oldest readable revision of the key-value store."},
    metric_name{"kv_keys", gauge, "", "Keys."},
    metric_name{"kv_leases", gauge, "", "Leases."},
    metric_name{"kv_live_bytes", gauge, "", "Size of the current keys and values."},
    metric_name{"kv_history_bytes", gauge, "", "Size of the retained key-value history."},
    metric_name{"kv_quota_bytes", gauge, "", "In etcd mode, the quota for keys and history together."},

    metric_name{"tls_certificate_expiry_timestamp_seconds", gauge, "certificate",
                "Expiry time of the node, intermediate, ca or users-ca certificate, in Unix seconds."},
    metric_name{"auth_failures_total", counter, "",
                "Requests that failed authentication or were throttled after repeated failures."},
    metric_name{"auth_denied_total", counter, "", "Requests denied for lack of permission."},
    metric_name{"role_lag_seconds", histogram, "",
                "Timer delay of the node's roles, including mailbox and CPU wait."},
    metric_name{"log_lines_total", counter, "level", "Log lines written, by level."},
    metric_name{"trace_dropped_spans_total", counter, "",
                "Spans not exported because the collector failed or was too slow."},

    metric_name{"actor_commands_total", counter, "actor",
                "Commands, timers and messages that the node has executed for a replicated actor."},
    metric_name{"actor_queries_total", counter, "actor", "Queries that the node has run for the actor."},
    metric_name{"actor_rejections_total", counter, "actor",
                "Commands, timers and messages that it has rejected."},
    metric_name{"actor_exceptions_total", counter, "actor",
                "Those at which it has thrown any other exception."},
    metric_name{"actor_handler_seconds", histogram, "actor",
                "Execution time of its commands, timers and messages."},
    metric_name{"actor_calls_total", counter, "actor,message,outcome",
                "Calls of one of its handlers, including queries: ok, rejected or exception."},
    metric_name{"actor_call_seconds_total", counter, "actor,message", "Their execution time."},
    metric_name{"actor_timer_lateness_seconds", histogram, "actor",
                "Time from a timer's due time to the proposal that ran it."},
    metric_name{
        "actor_message_age_seconds", gauge, "actor",
        "Age of the oldest waiting message to the actor, among the 16 oldest of each group on the node."},
    metric_name{"actor_consumer_lag_seconds", gauge, "actor,consumer",
                "Age of the oldest event that the consumer has not passed."},
    metric_name{"actor_timers", gauge, "keyspace",
                "Pending timers in the node's groups. Group 0 has no keyspace."},
    metric_name{"actor_messages", gauge, "keyspace", "Messages that these groups have yet to deliver."},
    metric_name{"actor_dead_letters", gauge, "keyspace", "Dead letters that these groups retain."},
    metric_name{"actor_timer_overdue_seconds", gauge, "keyspace",
                "How long their earliest timer has been due."},
    metric_name{"actor_time_ahead_seconds", gauge, "keyspace",
                "How far a group's time is ahead of the node's clock."},
    metric_name{"workflow_stopped_runs", gauge, "workflow",
                "Runs in the node's groups that wait for a retry."},
    metric_name{"workflow_task_wait_seconds", gauge, "workflow,task",
                "Age of the oldest task in the queues where tasks of this type wait without a worker."},
    metric_name{"workflow_overdue_tasks", gauge, "workflow,task",
                "The number of such tasks, once that age is a minute."},
    metric_name{"queue_waiting_tasks", gauge, "keyspace,workflow,queue",
                "Tasks that wait in a queue of the node's groups. Beyond 100 queues of a workflow, the rest "
                "share an empty name."},
    metric_name{"queue_running_tasks", gauge, "keyspace,workflow,queue",
                "Tasks that its workers have claimed."},
    metric_name{"queue_oldest_task_seconds", gauge, "keyspace,workflow,queue",
                "How long its oldest waiting task has waited."},
    metric_name{"queue_workers", gauge, "keyspace,workflow,queue", "Its workers."},
    metric_name{"queue_full", gauge, "keyspace,workflow,queue",
                "1 if it is full, so that clients cannot start runs."},
    metric_name{"queue_limit", gauge, "keyspace,workflow,queue,limit",
                "The limits that it has: concurrency, rate, group_concurrency, group_rate and waiting_max. "
                "Rates are per second."},
    metric_name{"program_groups_differing", gauge, "",
                "The node's groups whose members run different programs."},
    metric_name{"handler_suspensions", gauge, "",
                "Calls that have crashed in its groups, and queries on the node."},
    metric_name{"handler_restarts_total", counter, "",
                "Times that the process has restarted itself after a crash of user code."},
    metric_name{"handler_probe_crashes_total", counter, "",
                "Calls that have crashed a probe instead of the node."},
    metric_name{"handler_disputes", gauge, "", "Handlers that have made the replicas of its groups differ."},
    metric_name{"handler_running_seconds", gauge, "",
                "How long the slowest call of a handler has been running."},
    metric_name{"handler_result_wait_seconds", gauge, "",
                "How long a batch has been waiting for the members to agree on its result."},

    metric_name{"pool_instances", gauge, "pool",
                "Instances of a pool that the node should run; 0 without a singleton's lease. Of virtual "
                "actors, its partitions."},
    metric_name{"pool_instances_running", gauge, "pool", "Those that have started and not ended."},
    metric_name{"pool_capacity", gauge, "pool", "Calls that these instances can have open."},
    metric_name{"pool_load", gauge, "pool", "Calls that are queued or running at the node's instances."},
    metric_name{"pool_completed_total", counter, "pool", "Calls that the node's instances have completed."},
    metric_name{"pool_restarts_total", counter, "pool", "Instances that have failed on the node."},
    metric_name{"pool_leases_total", counter, "pool",
                "Leases of a singleton or of partitions that the node has acquired."},
    metric_name{"pool_keys", gauge, "pool", "Keys of virtual actors that have an instance on the node."},
    metric_name{"pool_calls_total", counter, "pool,outcome",
                "Calls that entered the cluster at the node and have ended, by outcome."},
    metric_name{"pool_call_seconds_total", counter, "pool",
                "Total time that these calls took, including waiting."},
    metric_name{"pool_calls_waiting", gauge, "pool",
                "Calls that entered at the node and wait for a node with room."},
    metric_name{"pool_calls_open", gauge, "pool",
                "Calls that the node has sent to instances, and that have no response yet."},
    metric_name{"pool_repeats_total", counter, "pool",
                "Idempotent calls that the node has sent again after a failure."},

    metric_name{"process_cpu_seconds_total", counter, "", "CPU time used by the process."},
    metric_name{"process_resident_memory_bytes", gauge, "", "Resident memory size of the process."},
    metric_name{"process_virtual_memory_bytes", gauge, "", "Virtual memory size of the process."},
    metric_name{"process_open_fds", gauge, "", "Open file descriptors."},
    metric_name{"process_max_fds", gauge, "", "Limit on open file descriptors."},
    metric_name{"process_start_time_seconds", gauge, "",
                "Start time of the process, in seconds since the Unix epoch."},
};

constexpr std::string_view kinds[] = {"counter", "gauge", "histogram"};

}  // namespace

std::span<const metric_name> metric_names() {
  return names;
}

const metric_name* find_metric(std::string_view name) {
  const auto found = std::ranges::find(names, name, &metric_name::name);
  return found == names.end() ? nullptr : &*found;
}

std::string full_name(std::string_view name) {
  return std::string{name.starts_with("process_") ? "" : metric_prefix}.append(name);
}

std::string metrics_text() {
  std::string out =
      "# Metrics\n\nEach node exports these metrics at `GET /metrics` in the Prometheus text "
      "format. This page is generated from "
      "[metric_names.cpp](../../runtime/observe/metric_names.cpp). For the scrape configuration, "
      "dashboard and alerts, see [samples/observe](../../samples/observe/README.md).\n\nDurations "
      "are in seconds. Histogram buckets start at 50 µs and double in size. Protocol metrics "
      "appear only if the cluster runs that protocol, and counters of rare events appear after "
      "the first event.\n\n| metric | type | labels | meaning |\n|---|---|---|---|\n";
  for (const auto& m : names)
    out.append("| `")
        .append(full_name(m.name))
        .append("` | ")
        .append(kinds[static_cast<std::size_t>(m.kind)])
        .append(" | ")
        .append(m.labels)
        .append(" | ")
        .append(m.help)
        .append(" |\n");
  return out;
}

}  // namespace quorate
