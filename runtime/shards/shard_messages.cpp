// SPDX-License-Identifier: BSD-3-Clause
// Texts and sizes of the messages of the shard roles.
#include "actors/message_text.hpp"
#include "runtime/shards/keyspace_messages.hpp"
#include "runtime/shards/replica_messages.hpp"
#include "runtime/shards/shard_view.hpp"

namespace quorate {

namespace {

/// `describe` gives the text of one element.
template <class List, class Describe>
std::string joined_texts(const List& list, Describe describe) {
  std::string out;
  for (const auto& one : list)
    out.append(out.empty() ? "" : ", ").append(describe(one));
  return out;
}

std::string reply_list_text(const std::vector<client_reply>& list) {
  return joined_texts(list, [](const client_reply& one) {
    return std::to_string(one.id.value) + " " + std::string{to_string(one.code)};
  });
}

std::string keyspace_request_text(const client_request& request) {
  return std::to_string(request.id.value) + (request.kind == request_kind::write ? " write " : " read ") +
         request.shards.keyspace;
}

std::string admin_text(const keyspace_admin& request) {
  if (request.what == keyspace_admin::action::cancel_drain)
    return std::to_string(request.id.value) + " cancel the drain of " + request.node;
  if (request.what == keyspace_admin::action::cancel_split)
    return std::to_string(request.id.value) + " cancel the split of " + request.keyspace.name();
  if (request.what == keyspace_admin::action::split)
    return std::to_string(request.id.value) + " split " + request.keyspace.name() + " into " +
           std::to_string(request.keyspace.shards()) + (request.force ? " force" : "");
  const auto what = request.what == keyspace_admin::action::put     ? " put " + request.keyspace.name()
                    : request.what == keyspace_admin::action::drop  ? " drop " + request.keyspace.name()
                    : request.what == keyspace_admin::action::drain ? " drain " + request.node
                                                                    : " await removal of " + request.node;
  return std::to_string(request.id.value) + what + (request.force ? " force" : "");
}

std::string node_set_text(const std::set<node_id>& nodes) {
  return joined_texts(nodes, [](node_id node) { return text(node); });
}

std::string node_health_text(const health_by_node::value_type& one) {
  const auto& [node, health] = one;
  return text(node) + (health.reachable ? "" : " unreachable") + (health.unheard ? " unheard" : "") +
         (health.disk >= disk_level::full ? " full" : "");
}

std::string replica_state_text(const replica_reports::value_type& one) {
  return "g" + std::to_string(one.first.value) + " " + std::string{to_string(one.second.state)};
}

std::string shard_row_text(const shard_row& row) {
  return !row ? ""
              : row->keyspace() + "/" + std::to_string(row->shard()) + " group " +
                    std::to_string(row->group()) + " plan " + std::to_string(row->plan());
}

std::string map_version_text(const shared_map& map) {
  return map ? "map " + std::to_string(map->version()) : "";
}

std::string shard_view_text(const shared_view& view) {
  return view ? map_version_text(view->map) : "";
}

}  // namespace

std::string text(const keyspace_requests& m) {
  return std::string{keyspace_requests::name} + "{" + joined_texts(m.list, keyspace_request_text) + "}";
}
std::size_t wire_size(const keyspace_requests& m) {
  return detail::bytes_of(m.list);
}

QUORATE_TEXT_OF(router_replies, reply_list_text(m.list))
QUORATE_TEXT_OF(planner_replies, reply_list_text(m.list))
QUORATE_TEXT_OF(courier_replies, reply_list_text(m.list))
QUORATE_TEXT_OF(keyspace_subscribe, text(m.request) + " " + m.request.shards.keyspace)
QUORATE_TEXT_OF(keyspace_credit, text(m.credit))
QUORATE_TEXT_OF(keyspace_admin, admin_text(m))
QUORATE_TEXT_OF(shard_reports, fields_text(m.reports))

QUORATE_TEXT_OF(start_shard, shard_row_text(m.row) + " retired below " +
                                 std::to_string(m.retired_below.value) + (m.paused ? " paused" : ""))
QUORATE_TEXT_OF(erase_shard, std::to_string(m.group.value) + (m.set_aside ? " set aside" : ""))
QUORATE_TEXT_OF(shard_erased, std::to_string(m.group.value))
QUORATE_TEXT_OF(shard_assignment,
                shard_row_text(m.row) +
                    (m.unreachable.empty() ? "" : " without " + node_set_text(m.unreachable)) +
                    (m.copy_bytes > 0 ? " may copy" : ""))
QUORATE_TEXT_OF(shard_progress, "plan " + std::to_string(m.plan) + " epoch " + std::to_string(m.epoch.value) +
                                    (m.member ? " member" : "") + (m.closed ? " closed" : "") +
                                    (m.ended ? " ended" : "") + (m.copying ? " copying" : ""))
QUORATE_TEXT_OF(disk_measured, std::string{to_string(m.level)})
QUORATE_TEXT_OF(shard_sleeps, m.asleep ? "asleep" : "awake")

QUORATE_TEXT_OF(cluster_changed, map_version_text(m.map))
QUORATE_TEXT_OF(health_changed, joined_texts(m.nodes, node_health_text) + (m.majority ? "" : "; no majority"))
QUORATE_TEXT_OF(shard_peers, node_set_text(m.nodes))
QUORATE_TEXT_OF(own_replicas, joined_texts(m.replicas, replica_state_text))
QUORATE_TEXT_OF(coordinator_view, shard_view_text(m.view))
QUORATE_TEXT_OF(router_view, shard_view_text(m.view))
QUORATE_TEXT_OF(service_view, shard_view_text(m.view))
QUORATE_TEXT_OF(planner_view, shard_view_text(m.view))
QUORATE_TEXT_OF(node_view, shard_view_text(m.view))

}  // namespace quorate
