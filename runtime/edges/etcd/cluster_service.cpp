// SPDX-License-Identifier: BSD-3-Clause
// etcd's Cluster service. A member's ID is the ID of its data directory.
#include "runtime/edges/etcd/etcd.pb.h"
#include "runtime/edges/etcd/services.hpp"

#include <algorithm>

namespace quorate::etcd {

namespace {

void reply_with_members(context& node, grpc_call& call, std::optional<disk_id> removed = std::nullopt) {
  const std::string scheme = node.options().tls ? "https://" : "http://";
  pb::MembersResponse response;
  for (const auto& one : node.refresh_cluster().nodes) {
    if (one.disk == removed)
      continue;
    auto& member = *response.add_members();
    member.set_id(one.disk.value);
    member.set_name(one.name);
    member.set_islearner(!one.votes);
    if (!one.peer_address.empty())
      member.add_peerurls(scheme + one.peer_address);
    if (!one.etcd_address.empty())
      member.add_clienturls(scheme + one.etcd_address);
  }
  node.reply(call, node.local_revision(), response.SerializeAsString());
}

bool is_listed(const wire::Epoch& record, disk_id disk) {
  return std::ranges::any_of(record.members(), [&](const auto& m) { return m.disk() == disk.value; }) ||
         std::ranges::any_of(record.observers(),
                             [&](const auto& o) { return o.node().disk() == disk.value; });
}

void finish_removal(context& node, grpc_call& call, disk_id disk, const reconfiguration_reply& reply) {
  if (reply.code != errc::ok)
    return fail(call, error_of(reply.code, reply.message));
  // The removal continues after the timeout.
  if (!reply.complete() && (reply.epoch.members().empty() || is_listed(reply.epoch, disk)))
    return fail(call, errors::timed_out);
  reply_with_members(node, call, disk);
}

void remove_member(context& node, const grpc_call_ptr& call, disk_id disk, principal who) {
  const auto& nodes = node.refresh_cluster().nodes;
  const auto found = std::ranges::find(nodes, disk, &node_status::disk);
  if (found == nodes.end())
    return fail(*call, errors::member_not_found);
  reconfiguration_request request;
  request.change.what = cluster_wish::kind::remove;
  request.change.node.name = found->name;
  // The progress has to be reported before the client gives up.
  request.timeout = node.timeout_of(*call) * 4 / 5;
  request.who = std::move(who);
  // The reply arrives on another thread, which must not own the call.
  node.admin().reconfigure(std::move(request), [&node, &server = node.server(), disk,
                                                waiting = std::weak_ptr{call}](reconfiguration_reply reply) {
    server.post([&node, disk, waiting, reply = std::move(reply)] {
      if (const auto open = waiting.lock())
        finish_removal(node, *open, disk, reply);
    });
  });
}

}  // namespace

void serve_member_list(const rpc& in) {
  pb::MemberListRequest request;
  if (!in.parse(request))
    return;
  in.node.admit(in.call, {.right = required_right::user},
                [&node = in.node, call = in.call, linearizable = request.linearizable()](const principal&) {
                  if (!linearizable)
                    return reply_with_members(node, *call);
                  node.catch_up(node.timeout_of(*call), [&node, call](const client_reply& reply) {
                    if (succeeded(*call, reply))
                      reply_with_members(node, *call);
                  });
                });
}

void serve_member_remove(const rpc& in) {
  pb::MemberRemoveRequest request;
  if (!in.parse(request))
    return;
  in.node.admit(in.call,
                {.right = required_right::admin,
                 .audited = audit_class::always,
                 .subject = std::to_string(request.id())},
                [&node = in.node, call = in.call, disk = disk_id{request.id()}](principal who) {
                  remove_member(node, call, disk, std::move(who));
                });
}

void serve_member_change(const rpc& in) {
  fail(*in.call, own_error(grpc_code::unimplemented,
                           "Members cannot be added, updated or promoted through the etcd API. Start the "
                           "node with --join instead; it publishes its own addresses."));
}

}  // namespace quorate::etcd
