// SPDX-License-Identifier: BSD-3-Clause
// The node's figures under the names that etcd's alerts and dashboards use.
#include "actors/ensure.hpp"
#include "runtime/etcd/node/etcd_module.hpp"
#include "runtime/observe/histogram.hpp"
#include "runtime/observe/metrics_page.hpp"

#include <prometheus/text_serializer.h>

#include <sstream>

namespace quorate {

namespace {

class etcd_series {
public:
  using labels = std::vector<prometheus::ClientMetric::Label>;

  template <class Number>
  void gauge(const char* name, const char* help, Number value, const labels& with = {}) {
    add(name, help, prometheus::MetricType::Gauge, with).gauge.value = static_cast<double>(value);
  }
  void counter(const char* name, const char* help, std::uint64_t value, const labels& with = {}) {
    add(name, help, prometheus::MetricType::Counter, with).counter.value = static_cast<double>(value);
  }
  void histogram(const char* name, const char* help, const time_counts& times, const labels& with = {}) {
    add(name, help, prometheus::MetricType::Histogram, with).histogram = histogram_of(times);
  }
  [[nodiscard]] std::string text() const { return prometheus::TextSerializer{}.Serialize(families_); }

private:
  prometheus::ClientMetric& add(const std::string& name, const char* help, prometheus::MetricType type,
                                const labels& with) {
    auto family = std::ranges::find(families_, name, &prometheus::MetricFamily::name);
    if (family == families_.end())
      family = families_.insert(family, {name, help, type, {}});
    auto& metric = family->metric.emplace_back();
    metric.label = with;
    return metric;
  }

  std::vector<prometheus::MetricFamily> families_;
};

std::string member_label(std::uint64_t id) {
  std::ostringstream out;
  out << std::hex << id;
  return out.str();
}

/// The value under `key`, or the default.
template <class Map>
typename Map::mapped_type value_under(const Map& map, const typename Map::key_type& key) {
  const auto found = map.find(key);
  return found == map.end() ? typename Map::mapped_type{} : found->second;
}

void add_server_series(etcd_series& out, const metric_facts& f) {
  const auto& cluster = f.etcd->cluster;
  out.gauge("etcd_server_version", "The etcd release whose API is served.", 1,
            {{"server_version", cluster.version}});
  out.gauge("etcd_cluster_version", "The same without the patch number.", 1,
            {{"cluster_version", cluster.cluster_version.substr(0, cluster.cluster_version.rfind('.'))}});
  out.gauge("etcd_server_id", "This node's member ID.", 1, {{"server_id", member_label(cluster.member_id)}});
  out.gauge("etcd_server_has_leader", "1 if this node reaches a majority.", cluster.leader_id != 0);
  out.gauge("etcd_server_is_leader", "1 if Status names this node as leader.",
            cluster.leader_id != 0 && cluster.leader_id == cluster.member_id);
  out.gauge("etcd_server_is_learner", "1 if this node awaits promotion.", cluster.is_learner);
  out.counter("etcd_server_leader_changes_seen_total", "Changes of the member that Status names as leader.",
              cluster.leader_changes);
  auto committed = f.board.replica.next;
  for (const auto& [node, next] : f.board.replica.others)
    committed = std::max(committed, next);
  out.gauge("etcd_server_proposals_committed_total", "Batches that any member is known to have applied.",
            committed);
  out.gauge("etcd_server_proposals_applied_total", "Batches that this node has applied.",
            f.board.replica.next);
  out.gauge("etcd_server_proposals_pending", "Commands that wait for their turn in the log.",
            f.board.replica.waiting);
  std::uint64_t failed = 0;
  for (const auto code : {errc::no_quorum, errc::unknown_outcome, errc::taken_back})
    failed += value_under(f.etcd->commands, code);
  out.counter("etcd_server_proposals_failed_total", "Writes that found no majority in time.", failed);
}

void add_store_series(etcd_series& out, const metric_facts& f) {
  const std::map<std::string, double> store{f.machine.begin(), f.machine.end()};
  const auto& room = f.page.room;
  auto quota = value_under(store, "kv_quota_bytes");
  auto size = value_under(store, "kv_live_bytes") + value_under(store, "kv_history_bytes");
  if (quota == 0) {
    size = static_cast<double>(f.page.state_bytes);
    quota = size + static_cast<double>(room.free - std::min(room.free, room.reserve));
  }
  out.gauge("etcd_server_quota_backend_bytes", "The quota, or else the size at which the disk is full.",
            quota);
  for (const auto* name : {"etcd_mvcc_db_total_size_in_bytes", "etcd_mvcc_db_total_size_in_use_in_bytes"})
    out.gauge(name, "What counts against etcd_server_quota_backend_bytes.", size);
  const auto calls = [&f](const std::string& name) {
    return value_under(value_under(f.etcd->methods, "etcdserverpb.KV/" + name).codes, "OK");
  };
  out.counter("etcd_mvcc_put_total", "Puts through this node.", calls("Put") + f.etcd->txn_puts);
  out.counter("etcd_mvcc_delete_total", "Deletes through this node.",
              calls("DeleteRange") + f.etcd->txn_deletes);
  out.gauge("etcd_debugging_mvcc_keys_total", "Live keys.", value_under(store, "kv_keys"));
  out.gauge("etcd_debugging_mvcc_current_revision", "The store's revision.",
            value_under(store, "kv_revision"));
  out.gauge("etcd_debugging_mvcc_compact_revision", "The oldest readable revision.",
            value_under(store, "kv_compacted_revision"));
  out.gauge("etcd_debugging_mvcc_watcher_total", "Watchers at this node.", f.etcd->watchers);
  out.histogram("etcd_disk_wal_fsync_duration_seconds", "Disk sync latency of journal commits.",
                f.journal_syncs);
  out.histogram("etcd_disk_backend_commit_duration_seconds",
                "Time to write a batch to the state, including stalls.", f.state_writes);
}

void add_network_series(etcd_series& out, const metric_facts& f) {
  out.counter("etcd_network_client_grpc_received_bytes_total", "Bytes from clients.", f.etcd->received_bytes);
  out.counter("etcd_network_client_grpc_sent_bytes_total", "Bytes to clients.", f.etcd->sent_bytes);
  for (const auto& [node, peer] : f.etcd->cluster.peers) {
    const auto id = member_label(peer.member_id);
    const auto [sent, received] = value_under(f.peer_bytes, node);
    out.counter("etcd_network_peer_sent_bytes_total", "Bytes to the peer.", sent, {{"To", id}});
    out.counter("etcd_network_peer_received_bytes_total", "Bytes from the peer.", received, {{"From", id}});
    out.counter("etcd_network_peer_sent_failures_total", "Grows by 4 a second while the peer is unreachable.",
                peer.missed_checks, {{"To", id}});
    out.histogram("etcd_network_peer_round_trip_time_seconds", "Heartbeat round-trip time to the peer.",
                  value_under(f.measures, {"peer_rtt", node}).times, {{"To", id}});
  }
}

void add_call_series(etcd_series& out, const std::string& path, etcd_traffic::method method) {
  const auto slash = path.find('/');
  const etcd_series::labels call{{"grpc_method", path.substr(slash + 1)},
                                 {"grpc_service", path.substr(0, slash)},
                                 {"grpc_type", method.type}};
  auto started = method.open_streams;
  // A rate needs a sample from before the first call.
  method.codes.try_emplace("OK");
  method.codes.try_emplace("Unavailable");
  for (const auto& [code, count] : method.codes) {
    auto with_code = call;
    with_code.insert(with_code.begin(), {"grpc_code", code});
    out.counter("grpc_server_handled_total", "Calls that have ended.", count, with_code);
    started += count;
  }
  out.counter("grpc_server_started_total", "Calls that have ended, and open streams.", started, call);
  if (method.took.count() > 0)
    out.histogram("grpc_server_handling_seconds", "Duration of unary calls.", method.took, call);
}

}  // namespace

std::string etcd::etcd_metrics_page(const metric_facts& facts) {
  ENSURE(facts.etcd.has_value(), "a node without the etcd port reports etcd's metrics");
  etcd_series out;
  add_server_series(out, facts);
  add_store_series(out, facts);
  add_network_series(out, facts);
  for (const auto& [path, method] : facts.etcd->methods)
    add_call_series(out, path, method);
  return out.text();
}

}  // namespace quorate
