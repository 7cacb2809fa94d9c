// SPDX-License-Identifier: BSD-3-Clause
// etcd's Cluster service, and MoveLeader. See runtime/members/listings.hpp for the member IDs.
#include "runtime/base/sockets/service_url.hpp"
#include "runtime/etcd/api/etcd.pb.h"
#include "runtime/etcd/api/members_view.hpp"
#include "runtime/etcd/api/services.hpp"

#include <algorithm>

namespace quorate::etcd {

namespace {

constexpr int peer_urls_max = 16;

using url_list = google::protobuf::RepeatedPtrField<std::string>;
using member_change_handler = std::function<void(grpc_call& call, const reconfiguration_reply& reply)>;

pb::Member invited_member(const wire::Listing& invitation) {
  pb::Member member;
  member.set_id(invitation.id());
  *member.mutable_peerurls() = invitation.peer_urls();
  member.set_islearner(invitation.learner());
  return member;
}

pb::Member started_member(const context& node, const wire::Epoch& record, const node_status& one,
                          bool is_self) {
  const std::string scheme =
      node.options().tls || node.options().has_encrypted_peers ? "https://" : "http://";
  const auto* listing = listing_of(record, one.disk);
  const auto* stored = find_disk(record, one.disk);
  ENSURE(stored != nullptr, "the status has a node that its record lacks");
  // As in etcd, an added member is "unstarted" until it votes and has published its flags.
  if (listing != nullptr && listing->id() != one.disk.value && !listing->learner() &&
      (!one.votes || stored->etcd_member().empty()))
    return invited_member(*listing);
  const auto flags = is_self ? node.store_limits() : flags_of(*stored);
  pb::Member member;
  member.set_id(member_id_of(record, one.disk));
  member.set_name(flags.name().empty() ? one.name : flags.name());
  member.set_islearner(is_learner(record, one.disk));
  *member.mutable_peerurls() = listing != nullptr ? listing->peer_urls() : flags.peer_urls();
  *member.mutable_clienturls() = flags.client_urls();
  if (member.peerurls().empty() && !one.peer_address.empty())
    member.add_peerurls(scheme + one.peer_address);
  if (member.clienturls().empty() && !one.etcd_address.empty())
    member.add_clienturls(scheme + one.etcd_address);
  return member;
}

google::protobuf::RepeatedPtrField<pb::Member> member_list(const context& node, disk_id omitted = {}) {
  google::protobuf::RepeatedPtrField<pb::Member> members;
  const auto cluster = node.monitor().executed_status();
  if (!cluster.record)
    return members;
  for (const auto& one : cluster.nodes)
    if (one.disk != omitted)
      members.Add(started_member(node, *cluster.record, one, one.disk == cluster.self));
  for (const auto& listing : cluster.record->listings())
    if (listing.disk() == 0)
      members.Add(invited_member(listing));
  return members;
}

void reply_with_members(context& node, grpc_call& call, disk_id omitted = {}) {
  pb::MembersResponse response;
  *response.mutable_members() = member_list(node, omitted);
  node.reply(call, node.local_revision(), response.SerializeAsString());
}

/// An administrator's call that changes the members, at a node that has caught up.
struct member_call {
  context& node;
  grpc_call_ptr call;
  principal who;
  cluster_status cluster;  ///< it has a record

  /// Fails the call if the change is refused, and otherwise calls `done`.
  void reconfigure(cluster_wish change, member_change_handler done) const {
    // The progress has to be reported before the client gives up.
    reconfiguration_request request{std::move(change), node.timeout_of(*call) * 4 / 5, who, true};
    // The reply arrives on another thread, which must not own the call.
    node.admin().reconfigure(std::move(request), [&server = node.server(), waiting = std::weak_ptr{call},
                                                  done = std::move(done)](reconfiguration_reply reply) {
      server.post([waiting, done, reply = std::move(reply)] {
        const auto open = waiting.lock();
        if (open && reply.code != errc::ok)
          fail(*open, error_of(reply.code, reply.message));
        else if (open)
          done(*open, reply);
      });
    });
  }

  /// Without `done`, the response is the member list.
  void change_listing(wire::Change::Kind kind, const wire::Listing& listing,
                      member_change_handler done = {}) const {
    if (cluster.level < listings_level && cluster.level_may_be_outdated)
      return fail(*call, errors::not_executed);
    if (cluster.level < listings_level)
      return fail(*call,
                  own_error(grpc_code::failed_precondition, level_required("This call", listings_level)));
    if (!done)
      done = [&node = node](grpc_call& open, const reconfiguration_reply&) {
        reply_with_members(node, open);
      };
    wire::Change change;
    change.set_kind(kind);
    *change.mutable_listing() = listing;
    reconfigure({.what = cluster_wish::kind::listing, .listing_change = change.SerializeAsString()},
                std::move(done));
  }

  /// Null if the node is unknown or has not started.
  [[nodiscard]] const node_status* find(std::uint64_t id) const {
    const auto found = std::ranges::find(
        cluster.nodes, id, [this](const node_status& one) { return member_id_in(cluster, one.disk); });
    return found == cluster.nodes.end() ? nullptr : &*found;
  }
};

void run_member_call(const rpc& in, std::uint64_t id, std::function<void(const member_call&)> step) {
  in.node.admit(
      in.call,
      {.right = required_right::admin, .audited = audit_class::always, .subject = std::to_string(id)},
      [&node = in.node, call = in.call, step = std::move(step)](const principal& who) {
        // The member may have just been added at another node.
        node.catch_up(node.timeout_of(*call), [&node, call, who, step](const client_reply& reply) {
          if (call->ended() || !succeeded(*call, reply))
            return;
          const member_call current{node, call, who, node.monitor().executed_status()};
          if (current.cluster.record)
            step(current);
          else
            fail(*call, errors::not_executed);
        });
      });
}

wire::Listing listing_for(std::uint64_t id) {
  wire::Listing listing;
  listing.set_id(id);
  return listing;
}

/// Fails the call and returns false if the URLs cannot be those of a peer.
bool take_peer_urls(const rpc& in, const url_list& urls, wire::Listing& out) {
  for (const auto& text : urls) {
    const auto url = parse_peer_url(text);
    if (!url || url->port == 0 || urls.size() > peer_urls_max)
      break;
    if (out.address().empty())
      out.set_address(url->address());
    out.add_peer_urls(text);
  }
  const auto are_valid = !urls.empty() && out.peer_urls_size() == urls.size();
  if (!are_valid)
    fail(*in.call, errors::bad_member_urls);
  return are_valid;
}

void remove_member(const member_call& in, std::uint64_t id) {
  if (find_invitation(*in.cluster.record, id) != nullptr)
    return in.change_listing(wire::Change::UNINVITE, listing_for(id));
  const auto* found = in.find(id);
  if (found == nullptr)
    return fail(*in.call, errors::member_not_found);
  in.reconfigure({.what = cluster_wish::kind::remove, .node = {{}, found->name, {}}},
                 [&node = in.node, disk = found->disk](grpc_call& call, const reconfiguration_reply& reply) {
                   // The removal continues after the timeout.
                   if (!reply.complete() &&
                       (reply.epoch.members().empty() || find_disk(reply.epoch, disk) != nullptr))
                     return fail(call, errors::timed_out);
                   reply_with_members(node, call, disk);
                 });
}

void promote_member(const member_call& in, std::uint64_t id) {
  const auto& record = *in.cluster.record;
  if (const auto* invitation = find_invitation(record, id))
    return fail(*in.call, invitation->learner() ? errors::learner_not_ready : errors::not_a_learner);
  const auto* found = in.find(id);
  if (found == nullptr)
    return fail(*in.call, errors::member_not_found);
  if (!started_member(in.node, record, *found, false).islearner())
    return fail(*in.call, errors::not_a_learner);
  // A node publishes its addresses once it has executed the log up to its own admission.
  if (!found->reachable || find_disk(record, found->disk)->address().empty())
    return fail(*in.call, errors::learner_not_ready);
  in.reconfigure({.what = cluster_wish::kind::add, .node = {{}, found->name, {}}},
                 [&node = in.node, learner = found->id](grpc_call& call, const reconfiguration_reply& reply) {
                   if (!is_member(reply.epoch, learner))
                     return fail(call, errors::timed_out);
                   reply_with_members(node, call);
                 });
}

}  // namespace

void serve_member_list(const rpc& in) {
  pb::MemberListRequest request;
  if (!in.parse(request))
    return;
  in.node.admit(in.call, {.right = in.node.right_to_list(*in.call)},
                [&node = in.node, call = in.call, linearizable = request.linearizable()](const principal&) {
                  if (!linearizable)
                    return reply_with_members(node, *call);
                  node.catch_up(node.timeout_of(*call), [&node, call](const client_reply& reply) {
                    if (succeeded(*call, reply))
                      reply_with_members(node, *call);
                  });
                });
}

void serve_member_add(const rpc& in) {
  pb::MemberAddRequest request;
  auto listing = listing_for(static_cast<std::uint64_t>(draw_lease_id()));
  if (!in.parse(request) || !take_peer_urls(in, request.peerurls(), listing))
    return;
  listing.set_learner(request.islearner());
  const auto respond = [&node = in.node, listing](grpc_call& call, const reconfiguration_reply&) {
    pb::MemberAddResponse response;
    *response.mutable_member() = invited_member(listing);
    *response.mutable_members() = member_list(node);
    node.reply(call, node.local_revision(), response.SerializeAsString());
  };
  run_member_call(in, listing.id(), [listing, respond](const member_call& current) {
    current.change_listing(wire::Change::INVITE, listing, respond);
  });
}

void serve_member_update(const rpc& in) {
  pb::MemberUpdateRequest request;
  if (!in.parse(request))
    return;
  if (auto listing = listing_for(request.id()); take_peer_urls(in, request.peerurls(), listing))
    run_member_call(in, request.id(), [listing](const member_call& current) {
      current.change_listing(wire::Change::RELIST, listing);
    });
}

void serve_member_promote(const rpc& in) {
  if (pb::MemberRemoveRequest request; in.parse(request))
    run_member_call(in, request.id(),
                    [id = request.id()](const member_call& current) { promote_member(current, id); });
}

void serve_member_remove(const rpc& in) {
  if (pb::MemberRemoveRequest request; in.parse(request))
    run_member_call(in, request.id(),
                    [id = request.id()](const member_call& current) { remove_member(current, id); });
}

void serve_member_change(const rpc& in) {
  fail(*in.call,
       own_error(grpc_code::unimplemented,
                 "Members are added, updated and promoted through the etcd API only in etcd mode. Start the "
                 "node with --join instead; it publishes its own addresses."));
}

void serve_move_leader(const rpc& in) {
  pb::MoveLeaderRequest request;
  if (!in.parse(request))
    return;
  run_member_call(in, request.targetid(), [id = request.targetid()](const member_call& current) {
    const auto* target = current.find(id);
    if (target == nullptr || !target->votes || !target->reachable)
      return fail(*current.call, errors::bad_transferee);
    const auto respond = [&node = current.node](grpc_call& call, const reconfiguration_reply&) {
      node.reply(call, node.local_revision());
    };
    // Maintenance scripts have to keep working during an upgrade.
    if (current.cluster.level < listings_level)
      return respond(*current.call, {});
    current.change_listing(wire::Change::NOMINATE, listing_for(id), respond);
  });
}

}  // namespace quorate::etcd
