// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/api/housekeeping.hpp"

#include "runtime/etcd/api/members_view.hpp"
#include "runtime/machines/kv/kv.pb.h"
#include "runtime/machines/kv/large_requests.hpp"

namespace quorate::etcd {

housekeeping::housekeeping(context& node)
    : node_(node), compaction_(node.options().kept_time, node.options().kept_revisions) {
  if (node.options().is_etcd_mode)
    timer_ = node.server().after({}, [this] { tick(); });
}

void housekeeping::tick() {
  constexpr std::chrono::milliseconds interval{250};
  const auto& cluster = node_.cluster();
  if (cluster.has_left)
    return node_.options().on_removed();
  timer_ = node_.server().after(interval, [this] { tick(); });
  const auto head = node_.local_head();
  if (!head || head->closed || cluster.level < kvs::large_requests_level)
    return;
  const auto compaction = compaction_.advance(node_.server().now().time_since_epoch(), head->revision);
  if (is_waiting_ || nominal_leader(cluster) != member_id_in(cluster, cluster.self))
    return;
  kvs::msg::Command command;
  if (const auto quota = node_.store_limits().quota_bytes();
      head->quota_bytes != quota || head->revisions_max != INT64_MAX || head->bytes_max != INT64_MAX) {
    // As in etcd, only a compaction shortens the history.
    auto& history = *command.mutable_keep_history();
    history.set_revisions(INT64_MAX);
    history.set_bytes(INT64_MAX);
    history.set_quota_bytes(quota);
  } else if (compaction > head->compacted) {
    command.mutable_compact()->set_revision(static_cast<std::int64_t>(compaction));
  } else {
    return;
  }
  auto request = node_.store_request(request_kind::write, command.SerializeAsString());
  request.from_node = true;
  is_waiting_ = true;
  node_.submit(std::move(request), [this](const client_reply&) { is_waiting_ = false; });
}

}  // namespace quorate::etcd
