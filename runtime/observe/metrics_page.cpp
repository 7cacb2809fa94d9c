// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/observe/metrics_page.hpp"

#include "actors/ensure.hpp"
#include "actors/limits.hpp"
#include "actors/members.hpp"
#include "runtime/encoding/controls.hpp"
#include "runtime/encoding/hex.hpp"
#include "runtime/encoding/utf8.hpp"
#include "runtime/observe/hexadecimal.hpp"
#include "runtime/observe/histogram.hpp"
#include "runtime/observe/metric_names.hpp"
#include "runtime/observe/round_trip_matrix.hpp"
#include "runtime/observe/shard_pages.hpp"
#include "runtime/observe/snapshot_figures.hpp"
#include "runtime/shards/keyspace_status.hpp"

#include <prometheus/text_serializer.h>

#include <algorithm>

namespace quorate {

namespace {

double seconds(duration time) {
  return std::chrono::duration<double>(time).count();
}

/// Gathers the page. What is not in the table of names cannot be put into it.
class page_writer {
public:
  using values = std::vector<std::string>;  ///< of the labels that the table names, in its order

  void put(std::string_view name, double value, const values& labels = {}) {
    auto& m = add(name, labels);
    m.counter.value = m.gauge.value = value;
  }
  void put(std::string_view name, const time_counts& times, const values& labels = {}) {
    add(name, labels).histogram = histogram_of(times);
  }
  /// What is not in the table: of a state machine, or a protocol, that others have made.
  void put_foreign(const std::string& name, double value) {
    add_foreign(name, prometheus::MetricType::Gauge, {}).gauge.value = value;
  }
  void put_foreign(const std::string& name, const measures_board::sum& sum, const std::string& about) {
    using enum prometheus::MetricType;
    if (sum.what == measure_effect::kind::time)
      add_foreign(name, Histogram, about).histogram = histogram_of(sum.times);
    else if (sum.what == measure_effect::kind::level)
      add_foreign(name, Gauge, about).gauge.value = static_cast<double>(sum.value);
    else
      add_foreign(name, Counter, about).counter.value = static_cast<double>(sum.value);
  }
  [[nodiscard]] std::string text() const { return prometheus::TextSerializer{}.Serialize(families_); }

private:
  prometheus::ClientMetric& add_foreign(const std::string& name, prometheus::MetricType type,
                                        const std::string& about) {
    last_ = nullptr;
    if (families_.empty() || families_.back().name != full_name(name))
      families_.push_back({full_name(name), "Application-defined metric.", type, {}});
    auto& m = families_.back().metric.emplace_back();
    if (!about.empty())
      m.label.push_back({"node", encoding::escape_controls(about)});
    return m;
  }
  prometheus::ClientMetric& add(std::string_view name, const values& labels) {
    const auto* known = find_metric(name);
    ENSURE(known != nullptr, "a metric without a row: " + std::string{name});
    if (families_.empty() || last_ != known) {
      last_ = known;
      auto& family = families_.emplace_back();
      family.name = full_name(name);
      family.help = known->help;
      family.type = known->kind == metric_kind::counter ? prometheus::MetricType::Counter
                    : known->kind == metric_kind::gauge ? prometheus::MetricType::Gauge
                                                        : prometheus::MetricType::Histogram;
    }
    auto& m = families_.back().metric.emplace_back();
    auto rest = known->labels;
    for (const auto& value : labels) {
      const auto end = std::min(rest.find(','), rest.size());
      m.label.push_back({std::string{rest.substr(0, end)}, encoding::escape_controls(value)});
      rest.remove_prefix(std::min(end + 1, rest.size()));
    }
    ENSURE(rest.empty(), "a metric with other labels than its row: " + std::string{name});
    return m;
  }

  std::vector<prometheus::MetricFamily> families_;
  const metric_name* last_ = nullptr;
};

void put_cluster(page_writer& out, const metric_facts& f) {
  const auto& replica = f.board.replica;
  const auto* record = replica.epoch.get();
  out.put("node_info", 1,
          {f.page.cluster, f.page.name, hexadecimal(f.page.disk.value), f.version,
           f.board.founded ? f.board.protocol : f.page.protocol, f.page.machine,
           f.board.balancer.policy.empty() ? f.page.balancer : f.board.balancer.policy});
  out.put("founded", f.board.founded ? 1 : 0);
  out.put("has_majority", f.board.founded && f.board.peers.majority ? 1 : 0);
  out.put("ready", f.ready ? 1 : 0);
  out.put("quarantined", replica.quarantine.empty() ? 0 : 1);
  out.put("other_histories", static_cast<double>(f.page.other_histories));
  out.put("clock_offset_seconds", std::chrono::duration<double>{f.page.clock_offset}.count());
  out.put("member", f.board.founded && replica.member ? 1 : 0);
  out.put("epoch", record == nullptr ? 0 : static_cast<double>(record->number()));
  out.put("level", record == nullptr ? 0 : record->level());
  out.put("members", static_cast<double>(f.board.members.size()));
  out.put("observers", record == nullptr ? 0 : record->observers_size());
}

void put_etcd(page_writer& out, const etcd_traffic& etcd) {
  for (const auto& [name, method] : etcd.methods)
    for (const auto& [code, count] : method.codes)
      out.put("etcd_requests_total", static_cast<double>(count), {name, code});
  for (const auto& [name, method] : etcd.methods)
    if (method.took.count() > 0)
      out.put("etcd_request_seconds", method.took, {name});
  out.put("etcd_requests_in_flight", static_cast<double>(etcd.calls));
  out.put("etcd_connections", static_cast<double>(etcd.connections));
  out.put("etcd_watchers", static_cast<double>(etcd.watchers));
  out.put("etcd_received_bytes_total", static_cast<double>(etcd.received_bytes));
  out.put("etcd_sent_bytes_total", static_cast<double>(etcd.sent_bytes));
}

void put_clients(page_writer& out, const metric_facts& f) {
  for (const auto& [name, page] : f.http.pages)
    for (const auto& [status, count] : page.statuses)
      out.put("http_requests_total", static_cast<double>(count), {name, std::to_string(status)});
  for (const auto& [name, page] : f.http.pages)
    out.put("http_request_seconds", page.took, {name});
  out.put("http_requests_in_flight", static_cast<double>(f.page.http.in_flight));
  out.put("http_connections", static_cast<double>(f.page.http.connections));
  out.put("http_received_bytes_total", static_cast<double>(f.http.received_bytes));
  out.put("http_sent_bytes_total", static_cast<double>(f.http.sent_bytes));
  out.put("http_refused_total", static_cast<double>(f.page.http.refused));
  out.put("http_loop_lag_seconds", f.http.lag);
  out.put("watch_streams", static_cast<double>(f.http.streams));
  std::vector edges{std::pair{"http", &f.http.commands}, std::pair{"client", &f.client_commands}};
  if (f.etcd) {
    put_etcd(out, *f.etcd);
    edges.emplace_back("etcd", &f.etcd->commands);
  }
  // There from the start: an alert on what grows would miss the first one.
  for (const auto& [edge, counts] : edges) {
    out.put("commands_total", counts->contains(errc::ok) ? static_cast<double>(counts->at(errc::ok)) : 0,
            {edge, "ok"});
    for (const auto& [code, count] : *counts)
      if (code != errc::ok)
        out.put("commands_total", static_cast<double>(count), {edge, std::string{to_string(code)}});
  }
  out.put("commands_waiting", static_cast<double>(f.board.replica.waiting));
  out.put("write_gap_seconds", f.http.gaps);
  out.put("write_gap_recent_seconds", seconds(f.http.recent_gap));
  out.put("write_gap_open_seconds", seconds(f.http.open_gap));
}

void put_log_and_disk(page_writer& out, const metric_facts& f) {
  const auto& replica = f.board.replica;
  out.put("log_applied_index", static_cast<double>(replica.next));
  out.put("log_durable_index", static_cast<double>(replica.durable));
  out.put("log_first_index", static_cast<double>(replica.log_first));
  for (const auto& [node, next] : replica.others)
    out.put("log_member_applied_index", static_cast<double>(next), {name_of(node, f.board.members)});
  out.put("backup_last_success_timestamp_seconds", static_cast<double>(replica.backup_ms) / 1'000);
  out.put("sessions", static_cast<double>(replica.sessions));
  out.put("state_divergences_total", static_cast<double>(replica.divergences));
  out.put("machine_errors_total", static_cast<double>(replica.thrown));
  auto stalled_for = replica.stalled_for;
  auto queue_delay = replica.lag.queue_delay;
  for (const auto& [group, local] : f.page.shards.replicas) {
    stalled_for = std::max(stalled_for, local.replica.stalled_for);
    queue_delay = std::max(queue_delay, local.replica.lag.queue_delay);
  }
  out.put("lag_seconds", seconds(replica.lag.lag));
  for (const auto& [node, other] : replica.lag_of_others)
    out.put("member_lag_seconds", seconds(other.lag), {name_of(node, f.board.members)});
  out.put("execution_queue_seconds", seconds(queue_delay));
  out.put("execution_stalled_seconds", static_cast<double>(stalled_for.count()));
  out.put("journal_sync_seconds", f.journal_syncs);
  out.put("journal_written_bytes_total", static_cast<double>(f.journal_written));
  out.put("journal_disk_bytes", static_cast<double>(f.page.journal_bytes));
  const auto damage = f.page.damage ? f.page.damage->get() : damage_board::contents{};
  out.put("journal_damaged", damage.journal_damage.empty() ? 0.0 : 1.0);
  out.put("journal_repairs_total", static_cast<double>(damage.journal_repairs));
  out.put("peer_checksum_failures_total", static_cast<double>(damage.checksum_failures));
  out.put("state_flush_seconds", f.state_flushes);
  out.put("rocksdb_memtable_bytes", static_cast<double>(f.state.memtable_bytes));
  out.put("rocksdb_block_cache_bytes", static_cast<double>(f.state.cache_bytes));
  out.put("row_cache_bytes", static_cast<double>(f.state.row_cache_bytes));
  out.put("row_cache_limit_bytes", static_cast<double>(f.state.row_cache_bytes_max));
  out.put("rocksdb_pending_compaction_bytes", static_cast<double>(f.state.to_compact_bytes));
  for (std::size_t level = 0; level < f.state.files.size(); ++level)
    out.put("rocksdb_level_files", static_cast<double>(f.state.files[level]), {std::to_string(level)});
  out.put("rocksdb_writes_held", f.state.held ? 1 : 0);
  out.put("state_disk_bytes", static_cast<double>(f.page.state_bytes));
  out.put("disk_free_bytes", static_cast<double>(f.page.room.free));
  out.put("disk_size_bytes", static_cast<double>(f.page.room.total));
  out.put("disk_reserve_bytes", static_cast<double>(f.page.room.reserve));
}

/// The members and observers. While a member is being replaced, only the first node of its name is listed.
std::vector<member> named_nodes(const status_board::contents& board) {
  auto nodes = board.members;
  if (const auto* record = board.replica.epoch.get())
    for (const auto& observer : record->observers())
      if (const auto& node = observer.node(); std::ranges::count(nodes, node.name(), &member::name) == 0)
        nodes.push_back({node_id{node.id()}, node.name(), disk_id{node.disk()}});
  return nodes;
}

void put_peers(page_writer& out, const metric_facts& f) {
  const auto nodes = named_nodes(f.board);
  std::vector<std::pair<node_id, std::string>> others;
  for (const auto& [node, peer] : f.board.peers.peers)
    others.emplace_back(node, name_of(node, nodes));
  const auto each = [&](std::string_view name, auto value) {
    for (const auto& [node, called] : others)
      out.put(name, static_cast<double>(value(node)), {called});
  };
  const auto& peers = f.board.peers.peers;
  each("peer_reachable", [&](node_id n) { return peers.at(n).reachable; });
  each("peer_connected", [&](node_id n) { return std::ranges::count(f.page.connected, n); });
  each("peer_silence_seconds", [&](node_id n) { return seconds(peers.at(n).silence); });
  each("peer_min_rtt_seconds", [&](node_id n) { return seconds(peers.at(n).round_trip); });
  if (const auto own = round_trips_of(f.page.self, f.page.self, f.board); own && own->quorum)
    out.put("quorum_rtt_seconds", seconds(*own->quorum));
  const auto of_link = [&](auto member) {
    return [&, member](node_id n) {
      const auto found = f.page.links.find(n);
      return found == f.page.links.end() ? 0 : found->second.*member;
    };
  };
  each("peer_in_flight_bytes", of_link(&page_facts::link_stats::in_flight));
  each("peer_dropped_messages_total", of_link(&page_facts::link_stats::dropped));
  // Of all nodes, because a router also sends to those whose heartbeats this node does not get.
  // Among many nodes, most pairs are never connected, and their series would grow with the square.
  const auto many = nodes.size() > f.board.members.size() + limits::small_cluster_observers_max;
  const auto put_bytes = [&](std::string_view name, auto direction) {
    for (const auto& node : nodes) {
      const auto found = f.peer_bytes.find(node.id);
      const auto bytes = found == f.peer_bytes.end() ? 0 : found->second.*direction;
      if (node.id != f.page.self && (bytes > 0 || !many))
        out.put(name, static_cast<double>(bytes), {node.name});
    }
  };
  using both = std::pair<std::uint64_t, std::uint64_t>;
  put_bytes("peer_sent_bytes_total", &both::first);
  put_bytes("peer_received_bytes_total", &both::second);
  out.put("sync_received_bytes_total", static_cast<double>(f.board.sync.received_bytes));
  out.put("sync_sent_bytes_total", static_cast<double>(f.board.sync.sent_bytes));
  out.put("sync_wrong_parts_total", static_cast<double>(f.board.sync.wrong_parts));
  const auto snapshots = all_snapshots(f.board.sync.snapshot, f.page.shards);
  out.put("sync_snapshot_done_bytes", static_cast<double>(snapshots.done_bytes));
  out.put("sync_snapshot_size_bytes", static_cast<double>(snapshots.total_bytes));
  out.put("sync_snapshot_remaining_seconds", seconds(snapshots.left.value_or(std::chrono::seconds{0})));
  out.put("sync_snapshot_restarts", snapshots.restarts);
  out.put("sync_snapshot_missing_bytes", static_cast<double>(snapshots.missing_bytes));
  const auto given = [&](std::string_view name, auto value) {
    for (const auto& [node, one] : f.board.balancer.of)
      out.put(name, static_cast<double>(value(one)), {name_of(node, f.board.members)});
  };
  given("balancer_commands_total", [](const auto& one) { return one.taken; });
  given("balancer_failures_total", [](const auto& one) { return one.failed; });
  given("balancer_outstanding", [](const auto& one) { return one.outstanding; });
  given("balancer_latency_seconds", [](const auto& one) { return seconds(one.latency); });
}

void put_shard_loads(page_writer& out, const metric_facts& f) {
  const auto& view = f.page.shards.view;
  if (!view || !view->reports.contains(f.page.self))
    return;
  const auto each = [&](std::string_view name, auto value_of) {
    for (const auto& [group, replica] : view->reports.at(f.page.self)->replicas) {
      const auto row = view->map->find(group);
      const std::optional<std::uint64_t> value = value_of(replica.load);
      if (row && value)
        out.put(name, static_cast<double>(*value), {row->keyspace(), std::to_string(row->shard())});
    }
  };
  each("shard_bytes", [](const shard_load& load) { return load.bytes; });
  each("shard_keys", [](const shard_load& load) { return load.keys; });
  each("shard_writes_per_second", [](const shard_load& load) { return load.writes_per_second; });
}

void put_split_states(page_writer& out, const metric_facts& f) {
  const auto& view = f.page.shards.view;
  if (!view)
    return;
  for (const auto& [name, keyspace] : view->map->keyspaces()) {
    const auto split = view->map->is_splitting(keyspace) ? status_of(keyspace, *view).split : split_status{};
    out.put("shard_split_state", split.blocked ? 2.0 : split.shards != 0 ? 1.0 : 0.0, {name});
  }
}

void put_keyspaces(page_writer& out, const metric_facts& f) {
  const auto keyspaces = figures_by_keyspace(f.page.shards);
  const auto each = [&](std::string_view name, std::uint64_t keyspace_figures::*value) {
    for (const auto& [keyspace, figures] : keyspaces)
      out.put(name, static_cast<double>(figures.*value), {keyspace});
  };
  each("shard_replicas", &keyspace_figures::replicas);
  each("shard_awake", &keyspace_figures::awake);
  each("shard_moving", &keyspace_figures::moving);
  each("shard_unavailable", &keyspace_figures::unavailable);
  each("shard_degraded", &keyspace_figures::degraded);
  put_split_states(out, f);
  put_shard_loads(out, f);
  each("shard_commands_total", &keyspace_figures::commands);
  each("shard_batches_total", &keyspace_figures::batches);
  each("shard_forwarded_total", &keyspace_figures::forwarded);
}

void put_pools(page_writer& out, const pool_figures& pools) {
  using hosted = hosted_pool_figures;
  for (const auto& [metric, field] : {std::pair{"pool_instances", &hosted::instances},
                                      {"pool_instances_running", &hosted::running},
                                      {"pool_capacity", &hosted::capacity},
                                      {"pool_load", &hosted::load},
                                      {"pool_completed_total", &hosted::completed},
                                      {"pool_restarts_total", &hosted::restarts},
                                      {"pool_leases_total", &hosted::leases},
                                      {"pool_keys", &hosted::keys}})
    for (const auto& [name, pool] : pools.hosted)
      if (pool.is_virtual || (field != &hosted::keys && (pool.is_singleton || field != &hosted::leases)))
        out.put(metric, static_cast<double>(pool.*field), {name});
  for (const auto& [name, pool] : pools.routed)
    for (const auto& [code, count] : pool.results)
      out.put("pool_calls_total", static_cast<double>(count), {name, std::string{to_string(code)}});
  for (const auto& [name, pool] : pools.routed)
    out.put("pool_call_seconds_total", seconds(pool.time), {name});
  for (const auto& [metric, field] : {std::pair{"pool_calls_waiting", &routed_pool_figures::waiting},
                                      {"pool_calls_open", &routed_pool_figures::open},
                                      {"pool_repeats_total", &routed_pool_figures::repeats}})
    for (const auto& [name, pool] : pools.routed)
      out.put(metric, static_cast<double>(pool.*field), {name});
}

void put_actor_load(page_writer& out, const std::vector<actor_figures::actor>& actors) {
  const auto each = [&](std::string_view name, auto value_of) {
    for (const auto& actor : actors)
      out.put(name, value_of(actor), {actor.name});
  };
  each("actor_commands_total", [](const auto& one) { return static_cast<double>(one.commands.count()); });
  each("actor_queries_total", [](const auto& one) { return static_cast<double>(one.queries); });
  each("actor_rejections_total", [](const auto& one) { return static_cast<double>(one.rejections); });
  each("actor_exceptions_total", [](const auto& one) { return static_cast<double>(one.exceptions); });
  each("actor_handler_seconds", [](const auto& one) { return one.commands; });
  each("actor_timer_lateness_seconds", [](const auto& one) { return one.timer_lateness; });
}

/// A label must be UTF-8, or Prometheus drops the whole page.
std::string label_text(const std::string& name) {
  return encoding::is_well_formed_utf8(name) ? name : encoding::to_hex(name);
}

void put_actor_calls(page_writer& out, const std::vector<actor_figures::actor>& actors) {
  for (const auto& actor : actors)
    for (const auto& message : actor.messages)
      for (const auto& [outcome, count] : {std::pair{"ok", message.successes},
                                           {"rejected", message.rejections},
                                           {"exception", message.exceptions}})
        out.put("actor_calls_total", static_cast<double>(count),
                {actor.name, label_text(message.name), outcome});
  for (const auto& actor : actors)
    for (const auto& message : actor.messages)
      out.put("actor_call_seconds_total", seconds(message.time), {actor.name, label_text(message.name)});
}

/// By name and labels.
using gauge_table = std::map<std::string_view, std::map<page_writer::values, double>>;

void raise_to_age(double& gauge, actor_figures::age age) {
  gauge = std::max(gauge, std::chrono::duration<double>(age).count());
}

void add_queue_limit_gauges(gauge_table& gauges, page_writer::values labels,
                            const actor_figures::queue& queue) {
  labels.emplace_back();
  const auto add = [&](const char* limit, std::optional<double> value) {
    labels.back() = limit;
    if (value)
      gauges["queue_limit"][labels] = *value;
  };
  add("concurrency", queue.limits.concurrency);
  add("rate", queue.limits.rate_per_second);
  add("group_concurrency", queue.group_limits.concurrency);
  add("group_rate", queue.group_limits.rate_per_second);
  add("waiting_max", static_cast<double>(queue.waiting_max));
}

/// A program can make any number of queues. Those of task types always have their own series, and the others up to a limit.
void add_queue_gauges(gauge_table& gauges, const actor_figures& figures) {
  constexpr std::size_t named_queues_max = 100;  // for each workflow
  std::map<std::string_view, std::size_t> named;
  for (const auto& group : figures.groups)
    for (const auto& queue : group.queues) {
      const auto has_series = queue.is_of_task_type || ++named[queue.workflow] <= named_queues_max;
      const page_writer::values labels{group.keyspace, queue.workflow,
                                       has_series ? label_text(queue.name) : ""};
      gauges["queue_waiting_tasks"][labels] += static_cast<double>(queue.waiting);
      gauges["queue_running_tasks"][labels] += static_cast<double>(queue.running);
      gauges["queue_workers"][labels] += queue.workers;
      raise_to_age(gauges["queue_oldest_task_seconds"][labels], queue.oldest);
      auto& full = gauges["queue_full"][labels];
      full = queue.is_full ? 1 : full;
      if (has_series)
        add_queue_limit_gauges(gauges, labels, queue);
    }
}

void put_actor_backlog(page_writer& out, const actor_figures& figures) {
  gauge_table gauges;
  add_queue_gauges(gauges, figures);
  for (const auto& actor : figures.actors) {
    gauges["actor_message_age_seconds"][{actor.name}] = 0;
    if (actor.is_workflow)
      gauges["workflow_stopped_runs"][{actor.name}] = 0;
  }
  for (const auto& group : figures.groups) {
    const page_writer::values keyspace{group.keyspace};
    gauges["actor_timers"][keyspace] += static_cast<double>(group.timers);
    gauges["actor_messages"][keyspace] += static_cast<double>(group.messages);
    gauges["actor_dead_letters"][keyspace] += static_cast<double>(group.dead_letters);
    raise_to_age(gauges["actor_timer_overdue_seconds"][keyspace], group.timer_overdue);
    raise_to_age(gauges["actor_time_ahead_seconds"][keyspace], group.time_ahead);
    for (const auto& message : group.oldest_messages)
      raise_to_age(gauges["actor_message_age_seconds"][{message.actor}], message.waited);
    for (const auto& consumer : group.consumers)
      raise_to_age(gauges["actor_consumer_lag_seconds"][{consumer.actor, label_text(consumer.name)}],
                   consumer.lag);
    for (const auto& workflow : group.workflows) {
      gauges["workflow_stopped_runs"][{workflow.name}] += static_cast<double>(workflow.stopped_runs);
      for (const auto& tasks : workflow.tasks) {
        const page_writer::values labels{workflow.name, label_text(tasks.type)};
        gauges["workflow_overdue_tasks"][labels] += static_cast<double>(tasks.overdue);
        raise_to_age(gauges["workflow_task_wait_seconds"][labels], tasks.longest_wait);
      }
    }
  }
  for (const auto& [name, series] : gauges)
    for (const auto& [labels, value] : series)
      out.put(name, value, labels);
}

void put_programs(page_writer& out, const program_figures& figures) {
  if (figures.groups.empty() && figures.suspects.empty())
    return;
  std::map<std::string_view, double> gauges{
      {"handler_suspensions", static_cast<double>(figures.suspensions())},
      {"handler_restarts_total", static_cast<double>(figures.restarts)},
      {"handler_probe_crashes_total", static_cast<double>(figures.probe_crashes)}};
  const auto raise = [](double& gauge, std::chrono::seconds time) {
    gauge = std::max(gauge, static_cast<double>(time.count()));
  };
  for (const auto& group : figures.groups) {
    const auto& status = *group.status;
    gauges["program_groups_differing"] += programs_differ(*status.state) ? 1 : 0;
    gauges["handler_disputes"] += status.state->disputes_size() + (status.winners ? 1 : 0);
    raise(gauges["handler_running_seconds"], status.slow_for);
    raise(gauges["handler_result_wait_seconds"], status.waited);
  }
  for (const auto& query : figures.slow_queries)
    raise(gauges["handler_running_seconds"], std::chrono::floor<std::chrono::seconds>(query.running_for));
  for (const auto& [name, value] : gauges)
    out.put(name, value);
}

/// What can happen stands there from the start: Prometheus sees only what grows.
measures_board::sums with_zeros(const metric_facts& f) {
  auto out = f.measures;
  for (const auto* name : {"epochs_begun", "snapshots_taken", "quarantines"})
    out[{name, {}}];
  const auto own = f.board.protocol;
  if (f.board.founded && (own == "paxos" || own == "raft"))
    out[{own == "paxos" ? "paxos_takeovers" : "raft_elections", {}}];
  for (const auto& [node, peer] : f.board.peers.peers) {
    for (const auto* name : {"peer_losses", "peer_returns", "peer_restarts"})
      out[{name, node}];
    if (own == "mencius")
      out[{"mencius_revocations", node}];
  }
  return out;
}

/// What roles have counted. Families stand together, so in the order of the names.
void put_measures(page_writer& out, const metric_facts& f) {
  for (const auto& [key, sum] : with_zeros(f)) {
    auto name = std::string{key.first};
    if (sum.what != measure_effect::kind::level)
      name += sum.what == measure_effect::kind::time ? "_seconds" : "_total";
    page_writer::values labels;
    const auto* known = find_metric(name);
    if (known == nullptr) {
      out.put_foreign(name, sum, key.second == node_id{} ? "" : name_of(key.second, f.board.members));
      continue;
    }
    if (!known->labels.empty())
      labels.push_back(name_of(key.second, f.board.members));
    if (sum.what == measure_effect::kind::time)
      out.put(name, sum.times, labels);
    else
      out.put(name, static_cast<double>(sum.value), labels);
  }
}

void put_process(page_writer& out, const metric_facts& f) {
  for (const auto& [name, value] : f.machine)
    if (find_metric(name) != nullptr)
      out.put(name, value);
    else
      out.put_foreign("machine_" + name, value);
  if (f.certificate_end)
    out.put("tls_certificate_expiry_timestamp_seconds", *f.certificate_end, {"node"});
  for (const auto& [role, end] : f.authority_ends)
    out.put("tls_certificate_expiry_timestamp_seconds", end, {role});
  out.put("auth_failures_total", static_cast<double>(f.http.unknown_callers));
  out.put("auth_denied_total", static_cast<double>(f.http.forbidden));
  for (const auto& [level, count] : f.log_lines)
    out.put("log_lines_total", static_cast<double>(count), {level});
  out.put("trace_dropped_spans_total", static_cast<double>(f.dropped_spans));
}

void put_resource_usage(page_writer& out, const metric_facts& f) {
  out.put("process_cpu_seconds_total", f.process.cpu_seconds);
  out.put("process_resident_memory_bytes", static_cast<double>(f.process.resident_bytes));
  out.put("process_virtual_memory_bytes", static_cast<double>(f.process.virtual_bytes));
  out.put("process_open_fds", static_cast<double>(f.process.open_files));
  out.put("process_max_fds", static_cast<double>(f.process.files_max));
  out.put("process_start_time_seconds", f.process.start_seconds);
}

}  // namespace

std::string metrics_page(const metric_facts& facts) {
  page_writer out;
  put_cluster(out, facts);
  put_clients(out, facts);
  put_log_and_disk(out, facts);
  put_peers(out, facts);
  put_keyspaces(out, facts);
  put_actor_load(out, facts.actors.actors);
  put_actor_calls(out, facts.actors.actors);
  put_actor_backlog(out, facts.actors);
  put_programs(out, facts.programs);
  put_pools(out, facts.pools);
  put_measures(out, facts);
  put_process(out, facts);
  put_resource_usage(out, facts);
  return out.text();
}

std::string waiting_metrics_page(const page_facts& node) {
  metric_facts facts;
  facts.page = node;
  facts.version = node.version;
  facts.process = read_process_figures();
  page_writer out;
  put_cluster(out, facts);
  put_resource_usage(out, facts);
  return out.text();
}

}  // namespace quorate
