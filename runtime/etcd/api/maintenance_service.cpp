// SPDX-License-Identifier: BSD-3-Clause
// etcd's Maintenance service, except Snapshot.
#include "runtime/etcd/api/etcd.pb.h"
#include "runtime/etcd/api/members_view.hpp"
#include "runtime/etcd/api/services.hpp"
#include "runtime/etcd/api/wire.hpp"
#include "runtime/machines/kv/kv.pb.h"

#include <algorithm>

namespace quorate::etcd {

namespace {

/// Clients expect a positive size, but a new store has no files yet.
constexpr std::uint64_t database_bytes_min = 4'096;
constexpr std::uint64_t hash_page_bytes = 16U << 20;
/// Clients take the hash 0, that of no keys, for a failure. From this level on, all members report 1 instead.
constexpr std::uint32_t nonzero_hash_level = 7;

void reply_with_status(context& node, grpc_call& call) {
  const auto cluster = node.monitor().executed_status();
  const auto head = node.local_head().value_or(kvs::head{});
  // Tools compare the size with the quota.
  const auto used = head.quota_bytes != 0 ? head.used_bytes() : node.monitor().state_bytes();
  const auto bytes = static_cast<std::int64_t>(std::max(used, database_bytes_min));
  pb::StatusResponse response;
  response.set_version(std::string{server_version});
  response.set_dbsize(bytes);
  response.set_dbsizeinuse(bytes);
  response.set_leader(nominal_leader(cluster));
  response.set_raftindex(cluster.applied);
  response.set_raftappliedindex(cluster.applied);
  response.set_raftterm(cluster.epoch + 1);
  response.set_islearner(!cluster.record || is_learner(*cluster.record, cluster.self));
  if (head.is_over_quota())
    response.add_errors("memberID:" + std::to_string(member_id_in(cluster, cluster.self)) +
                        " alarm:NOSPACE ");
  if (!cluster.has_majority)
    response.add_errors(std::string{errors::no_leader.text});
  else if (!cluster.health.ok)
    response.add_errors(cluster.health.reason);
  node.reply(call, node.local_revision(), response.SerializeAsString());
}

void reply_with_alarms(context& node, grpc_call& call, pb::AlarmType wanted) {
  pb::AlarmResponse response;
  const auto is_over_quota = node.is_over_quota();
  const auto& cluster = node.refresh_cluster();
  for (const auto& one : cluster.nodes)
    for (const auto& [type, raised] :
         {std::pair{pb::NOSPACE, one.disk_full || is_over_quota}, {pb::CORRUPT, one.state_differs}})
      if (raised && (wanted == pb::NONE || wanted == type)) {
        auto& alarm = *response.add_alarms();
        alarm.set_memberid(member_id_in(cluster, one.disk));
        alarm.set_alarm(type);
      }
  node.reply(call, node.local_revision(), response.SerializeAsString());
}

/// Hashes the local keys page by page, so that other reads are served in between.
void continue_hash(context& node, const grpc_call_ptr& call, const principal& who, kvs::msg::HashQuery page,
                   bool with_compacted) {
  page.set_bytes_max(hash_page_bytes);
  auto request = node.store_request(request_kind::read_local, kvs::msg::Query::kHashFieldNumber,
                                    page.SerializeAsString());
  request.who = who;
  node.submit(std::move(request), [&node, call, who, with_compacted](const client_reply& reply) {
    kvs::msg::HashAnswer answer;
    if (call->ended() || !read_answer(*call, reply, answer))
      return;
    if (answer.next_key().empty()) {
      return node.reply_with(*call, answer.revision(), [&](std::string& out) {
        append_number(out, 2, std::max(answer.hash(), node.cluster().level >= nonzero_hash_level ? 1U : 0U));
        if (with_compacted)
          append_number(out, 3, answer.compacted() > 0 ? answer.compacted() : -1);
      });
    }
    kvs::msg::HashQuery next;
    next.set_revision(answer.moment());
    next.set_from_key(answer.next_key());
    next.set_hash(answer.hash());
    continue_hash(node, call, who, std::move(next), with_compacted);
  });
}

void begin_hash(const rpc& in, std::int64_t revision, bool with_compacted) {
  in.node.admit(in.call, {.right = required_right::admin},
                [&node = in.node, call = in.call, revision, with_compacted](const principal& who) {
                  kvs::msg::HashQuery first;
                  first.set_revision(revision);
                  continue_hash(node, call, who, std::move(first), with_compacted);
                });
}

}  // namespace

void serve_status(const rpc& in) {
  in.node.admit(in.call, {.right = required_right::user},
                [&node = in.node, call = in.call](const principal&) { reply_with_status(node, *call); });
}

void serve_alarm(const rpc& in) {
  pb::AlarmRequest request;
  if (!in.parse(request))
    return;
  // An alarm ends by itself together with its cause.
  if (request.action() == pb::AlarmRequest::DEACTIVATE)
    return serve_without_effect(in);
  if (request.action() != pb::AlarmRequest::GET)
    return fail(*in.call, own_error(grpc_code::unimplemented,
                                    "Alarms reflect the state of the nodes and cannot be activated."));
  in.node.admit(in.call, {.right = in.node.right_to_list(*in.call)},
                [&node = in.node, call = in.call, wanted = request.alarm()](const principal&) {
                  reply_with_alarms(node, *call, wanted);
                });
}

void serve_hash(const rpc& in) {
  begin_hash(in, 0, false);
}

void serve_hash_kv(const rpc& in) {
  pb::HashKVRequest request;
  if (in.parse(request))
    begin_hash(in, request.revision(), true);
}

void serve_without_effect(const rpc& in) {
  in.node.admit(
      in.call, {.right = required_right::admin},
      [&node = in.node, call = in.call](const principal&) { node.reply(*call, node.local_revision()); });
}

void serve_downgrade(const rpc& in) {
  fail(*in.call, own_error(grpc_code::unimplemented, "A cluster cannot be downgraded through the etcd API."));
}

}  // namespace quorate::etcd
