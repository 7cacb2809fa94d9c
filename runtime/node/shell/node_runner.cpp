// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/node/shell/node_runner.hpp"

#include "actors/shell/actor_exceptions.hpp"
#include "actors/shell/role_spawner.hpp"
#include "actors/shell/shard_relay.hpp"
#include "runtime/edges/edge.hpp"
#include "runtime/node/shell/peer_intake.hpp"
#include "runtime/node/shell/shard_lifecycle.hpp"
#include "runtime/placement/reconciler.hpp"
#include "runtime/ports/native/client_service.hpp"
#include "runtime/replica/replica.hpp"

#include <caf/send.hpp>

#include <map>
#include <utility>

namespace quorate {

namespace {

/// The messages that the actor of every role accepts.
using any_role_actor = caf::typed_actor<caf::result<void>(start_role), caf::result<void>(role_identity)>;

class node_runner : public role_runner {
public:
  static inline const char* name = "node";

  node_runner(node_actor::pointer self, node_setup setup, node_runner_parts parts)
      : self_(self), parts_(std::move(parts)), links_(*parts_.environment->links),
        relay_(std::make_shared<shard_relay>(self->home_system(), parts_.environment->links)),
        shards_(lifecycle_parts(setup)), node_(with_shard_host(std::move(setup)), *this) {}

  node_actor::behavior_type make_behavior();

  void run(std::unique_ptr<any_role> role, const role_identity& identity) override;
  void adopt(const role_identity& identity) override;
  void retire(group_id group, epoch_id below) override;
  void restart() override {
    if (parts_.restart)
      parts_.restart();
  }

private:
  [[nodiscard]] shard_lifecycle::parts lifecycle_parts(const node_setup& setup);
  [[nodiscard]] node_setup with_shard_host(node_setup setup) {
    setup.shard_host = parts_.stores ? &shards_ : nullptr;
    return setup;
  }
  void publish_self();
  void on(const founded& msg);
  void on(group_id group, const epoch_began& msg);
  /// Starts the roles that were spawned, now that all of them can be found. Messages within a node are not repeated, so one
  /// to a role that does not exist yet would be lost.
  void launch();
  void end_roles(const link::handle_map& roles);
  /// Tells the host's owner and the clients of other processes.
  void tell_members(const wire::Epoch& record) const;
  /// Returns whether the role runs.
  template <class Role, class Message>
  bool pass_on(group_id group, const origin& from, Message&& message) {
    const auto role = local_role<Role>(links_, group);
    if (role)
      self_->send(role, from, std::forward<Message>(message));
    return static_cast<bool>(role);
  }

  node_actor::pointer self_;
  node_runner_parts parts_;
  links& links_;
  std::shared_ptr<shard_relay> relay_;
  std::vector<std::pair<role_address, caf::strong_actor_ptr>> spawned_;
  shard_lifecycle shards_;
  node node_;
};

shard_lifecycle::parts node_runner::lifecycle_parts(const node_setup& setup) {
  return {.self = self_,
          .environment = parts_.environment,
          .stores = parts_.stores,
          .board = parts_.shard_board,
          .disk_work = parts_.disk_work,
          .run_roles =
              [this](const start_shard& request) {
                node_.on(request);
                launch();
              },
          .end_roles = [this](group_id group) { end_roles(links_.own().handles(group)); },
          .erased =
              [this](group_id group) { pass_on<reconciler>(group_id{0}, parts_.self, shard_erased{group}); },
          .mute = [this](group_id group, bool muted) { relay_->mute(group, muted); },
          .machines = setup.shards.machines};
}

void node_runner::publish_self() {
  // The host does this too, but perhaps only after founding has reported a cluster that exists already.
  const auto address = lasting_role(role_kind::node);
  const auto own = caf::actor_cast<caf::strong_actor_ptr>(self_);
  links_.own().add(address, own);
  if (!parts_.published)
    return;
  // Balancers of other nodes hand commands over to this actor.
  parts_.published(address, own);
  if (parts_.stores)
    for (const auto kind : shard_relay::kinds)
      parts_.published(relay_address(kind), relay_->make_handle(kind));
}

node_actor::behavior_type node_runner::make_behavior() {
  ignore_unexpected_messages(self_);  // other nodes have its handle
  end_with_exceptions(self_, parts_.environment->fatal, "node");
  publish_self();
  node_.start();
  launch();
  return {
      [this](const origin&, const founded& msg) { on(msg); },
      [this](const origin& from, const epoch_began& msg) { on(from.group, msg); },
      [this](const origin& from, const epochs_retired& msg) { node_.on(from.group, msg); },
      [this](const origin& from, const record_changed& msg) {
        node_.on(from.group, msg);
        if (from.group == group_id{0})
          tell_members(msg.record);
      },
      [this](const origin&, const not_founded& msg) {
        parts_.board->set([&](auto& board) {
          board.reason = msg.reason;
          board.fenced = msg.fenced;
        });
      },
      [this](const origin&, const connectivity& msg) {
        if (parts_.intake)
          parts_.intake->on(msg);
        if (parts_.traced)
          parts_.traced(msg.traced);
        parts_.board->set([&](auto& board) {
          board.peers = msg;
          board.peers_at = std::chrono::steady_clock::now();
        });
      },
      [this](const origin& from, const replica_stats& msg) {
        if (from.group == group_id{0} && parts_.intake)
          parts_.intake->on(msg);
        if (from.group == group_id{0})
          parts_.board->set([&](auto& board) { board.replica = msg; });
        else
          parts_.shard_board->report(from.group, msg);
      },
      [this](const origin& from, const sync_stats& msg) {
        if (from.group == group_id{0})
          parts_.board->set([&](auto& board) { board.sync = msg; });
        else
          parts_.shard_board->report(from.group, msg);
      },
      [this](const origin&, const balancer_stats& msg) {
        parts_.board->set([&](auto& board) { board.balancer = msg; });
      },
      // Only requests that arrived before the edge could be found. It runs by now.
      [this](const origin& from, const client_requests& msg) { pass_on<edge>(group_id{0}, from, msg); },
      // The replica checks the sender, and responds to it.
      [this](const origin& from, handover& msg) {
        const auto bytes = wire_size(msg);
        if (!pass_on<replica>(from.group, from, submission{std::move(msg.commands)}))
          links_.received(from.node, bytes);
      },
      [this](const origin&, const start_shard& msg) { shards_.start(msg); },
      [this](const origin&, const erase_shard& msg) { node_.on(msg); },
      [this](const origin& from, const shard_sleeps& msg) { node_.on(from.group, msg); },
      [this](const origin&, const node_view& msg) { parts_.shard_board->set_view(msg.view); },
      [this](const origin&, const routing_stats& msg) { parts_.shard_board->report(msg); },
      [this](const journal_done& done) { shards_.rows_erased(done); },
      [](const node_task& task) { task.run(); },
  };
}

void node_runner::on(const founded& msg) {
  node_.on(msg);
  launch();
  if (!node_.has_group())
    return;
  tell_members(node_.record());
  parts_.board->set([&](auto& board) {
    board.founded = true;
    board.members = node_.members();
    board.protocol = node_.record().protocol();
  });
}

void node_runner::on(group_id group, const epoch_began& msg) {
  node_.on(group, msg);
  launch();
  if (group != group_id{0})
    return;
  tell_members(msg.record);
  parts_.board->set([&](auto& board) {
    board.members = members_of(msg.record);
    board.protocol = msg.record.protocol();
  });
}

void node_runner::run(std::unique_ptr<any_role> role, const role_identity& identity) {
  const auto* spawner = role->spawner();
  const std::vector<role_kind> also(role->kinds().begin() + 1, role->kinds().end());
  const auto handle = spawner->spawn(std::move(role), self_->system(), parts_.environment, identity);
  if (!parts_.keep(identity.at, handle))
    return;
  if (identity.at.group != group_id{0})
    shards_.watch(identity.at.group, handle);
  spawned_.emplace_back(identity.at, handle);
  for (const auto kind : also) {
    const auto address = address_of(kind, identity.at);
    links_.own().add(address, handle);
    spawned_.emplace_back(address, handle);
  }
}

void node_runner::launch() {
  for (const auto& [address, handle] : spawned_) {
    self_->send(caf::actor_cast<any_role_actor>(handle), start_role{});
    const auto is_local_only = address.role == role_kind::planner || address.role == role_kind::reconciler;
    if (address.group != group_id{0})
      relay_->add(address, handle);
    else if (parts_.published && !is_local_only)
      parts_.published(address, handle);
  }
  spawned_.clear();
}

void node_runner::adopt(const role_identity& identity) {
  if (const auto role = local_actor<any_role_actor>(links_, identity.at.role, identity.at.group))
    self_->send(role, identity);
}

void node_runner::retire(group_id group, epoch_id below) {
  auto roles = links_.own().handles(group);
  std::erase_if(
      roles, [&](const auto& role) { return !lives_in_epoch(role.first.role) || role.first.epoch >= below; });
  end_roles(roles);
  std::vector<journal_op> ops;
  for (const auto role : {role_kind::proposer, role_kind::acceptor, role_kind::learner})
    ops.push_back(
        {key_prefix_of({group, epoch_id{0}, role}), key_prefix_of({group, below, role}), std::nullopt, true});
  caf::anon_send(parts_.environment->journal, journal_write{std::move(ops), false, 0, nullptr});
}

void node_runner::end_roles(const link::handle_map& roles) {
  // One actor may serve several kinds. Ordered by ID, so that deterministic runs repeat.
  std::map<caf::actor_id, caf::strong_actor_ptr> actors;
  for (const auto& [address, handle] : roles) {
    links_.own().remove(address);
    actors.emplace(handle->id(), handle);
    if (address.group != group_id{0})
      relay_->remove(address);
    else if (parts_.withdrawn)
      parts_.withdrawn(address);
  }
  for (const auto& [id, handle] : actors) {
    parts_.vital.release(handle);
    caf::anon_send_exit(caf::actor_cast<caf::actor>(handle), caf::exit_reason::user_shutdown);
  }
}

void node_runner::tell_members(const wire::Epoch& record) const {
  if (parts_.members_changed)
    parts_.members_changed(record);
  client_members places;
  places.epoch = record.number();
  for (const auto& m : record.members())
    if (!m.address().empty())
      places.addresses.push_back(m.address());
  if (const auto service = local_actor<client_service_actor>(links_, role_kind::client_service))
    caf::anon_send(service, std::move(places));
}

}  // namespace

bool node_runner_parts::keep(const role_address& address, const caf::strong_actor_ptr& handle) const {
  if (!actors->add(handle))
    return false;
  vital.watch(handle, text(address));
  environment->links->own().add(address, handle);
  return true;
}

node_actor spawn_node(caf::actor_system& system, node_setup setup, node_runner_parts parts) {
  return system.spawn<node_actor::stateful_impl<node_runner>>(std::move(setup), std::move(parts));
}

}  // namespace quorate
