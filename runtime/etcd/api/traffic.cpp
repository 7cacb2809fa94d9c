// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/api/traffic.hpp"

#include "runtime/etcd/api/members_view.hpp"
#include "runtime/etcd/api/options.hpp"
#include "runtime/etcd/api/wire.hpp"
#include "runtime/machines/kv/kv.pb.h"

namespace quorate::etcd {

void traffic_counter::count_call(const grpc_method& method, grpc_code code, duration took) {
  const std::lock_guard lock{mutex_};
  auto& counts = methods_[&method];
  ++counts.by_code.at(static_cast<std::size_t>(code));
  if (method.streams_responses)
    return;
  counts.took.add(took);
  if (code == grpc_code::unavailable || code == grpc_code::resource_exhausted || code == grpc_code::internal)
    ++totals_.refused;
}

void traffic_counter::add_method(const grpc_method& method) {
  const std::lock_guard lock{mutex_};
  totals_.methods[method.path.substr(1)].type = method.on_open             ? "bidi_stream"
                                                : method.streams_responses ? "server_stream"
                                                                           : "unary";
}

void traffic_counter::begin_stream(const grpc_call& call) {
  if (!call.method()->streams_responses)
    return;
  const std::lock_guard lock{mutex_};
  methods_[call.method()].open_streams.insert(&call);
}

void traffic_counter::end_stream(const grpc_call& call) {
  if (!call.method()->streams_responses)
    return;
  const std::lock_guard lock{mutex_};
  methods_[call.method()].open_streams.erase(&call);
}

void traffic_counter::observe(const cluster_status& cluster) {
  const std::lock_guard lock{mutex_};
  auto& shown = totals_.cluster;
  shown.version = server_version;
  shown.cluster_version = cluster_version;
  shown.member_id = member_id_in(cluster, cluster.self);
  shown.is_learner = cluster.record && is_learner(*cluster.record, cluster.self);
  shown.leader_id = nominal_leader(cluster);
  if (shown.leader_id != 0 && std::exchange(last_leader_, shown.leader_id) != shown.leader_id)
    ++shown.leader_changes;
  auto before = std::exchange(shown.peers, {});
  for (const auto& node : cluster.nodes)
    if (node.disk != cluster.self && (node.votes || !cluster.record || !is_large_cluster(*cluster.record)))
      shown.peers[node.id] = {member_id_in(cluster, node.disk),
                              before[node.id].missed_checks + (node.reachable ? 0 : 1)};
}

void traffic_counter::count_operations(std::string_view txn_answer) {
  using kvs::msg::OpAnswer;
  for (field_reader ops{txn_answer}; ops.next();)
    for (field_reader op{ops.is_bytes() ? ops.bytes() : ""}; op.next();) {
      if (op.field() == OpAnswer::kTxnFieldNumber)
        count_operations(op.bytes());
      const std::lock_guard lock{mutex_};
      totals_.txn_puts += op.field() == OpAnswer::kPutFieldNumber ? 1 : 0;
      totals_.txn_deletes += op.field() == OpAnswer::kDeleteRangeFieldNumber ? 1 : 0;
    }
}

void traffic_counter::set_watchers(std::size_t count) {
  const std::lock_guard lock{mutex_};
  totals_.watchers = count;
}

etcd_traffic traffic_counter::get(time_point now, bool sample) {
  const std::lock_guard lock{mutex_};
  auto out = totals_;
  for (const auto& [method, counts] : methods_) {
    auto& named = out.methods[method->path.substr(1)];
    named.took = counts.took;
    named.open_streams = counts.open_streams.size();
    for (std::size_t code = 0; code < counts.by_code.size(); ++code)
      if (counts.by_code[code] > 0)
        named.codes[std::string{to_string(static_cast<grpc_code>(code))}] = counts.by_code[code];
  }
  writes_->copy_to(out, now, sample);
  return out;
}

}  // namespace quorate::etcd
