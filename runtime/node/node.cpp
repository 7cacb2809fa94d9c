// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/node/node.hpp"

#include "actors/ensure.hpp"
#include "actors/role_host.hpp"
#include "runtime/edges/edge.hpp"
#include "runtime/members/founding.hpp"
#include "runtime/members/member_features.hpp"
#include "runtime/members/membership.hpp"
#include "runtime/node/guarded_admission.hpp"
#include "runtime/node/shard_replay_trial.hpp"

#include <utility>

namespace quorate {

node::node(node_setup setup, role_runner& runner)
    : setup_(std::move(setup)),
      runner_(runner), identity_{cluster_hash(setup_.cluster), setup_.self, setup_.disk, setup_.boot, {}} {
  if (!setup_.answers)
    setup_.answers = std::make_shared<answer_budget>();
}

void node::run(std::unique_ptr<any_role> role) {
  const auto who = identity_.of(lasting_role(role->kind()));
  recover_and_run(std::move(role), who, *setup_.saved, runner_);
}

void node::start() {
  founding_setup f;
  f.spec.set_cluster(setup_.cluster);
  for (const auto& n : setup_.nodes) {
    auto* m = f.spec.add_members();
    m->set_id(n.id.value);
    m->set_name(n.name);
  }
  f.spec.set_protocol(setup_.ordering->name);
  for (const auto& [name, value] : setup_.options) {
    auto* option = f.spec.add_options();
    option->set_name(name);
    option->set_value(value);
  }
  f.spec.set_machine(setup_.machine);
  f.spec.set_users(setup_.users);
  f.spec.set_token(setup_.cluster_token);
  f.spec.set_snapshot(setup_.imported_snapshot);
  set_founding_level(f.spec, setup_.level);
  if (setup_.make_machine)
    set_feature_entries(f.spec, feature_entries(*setup_.make_machine()));
  f.unfounded = setup_.unfounded;
  f.addresses = setup_.addresses;
  f.self = setup_.self;
  f.name = setup_.name;
  f.http = setup_.http;
  f.purpose = setup_.purpose;
  f.disk = setup_.disk;
  f.exits_on_other_snapshot = setup_.exits_on_other_snapshot;
  f.hello_every = setup_.timings.hello_every;
  run(std::make_unique<role_host<edge>>(
      setup_.self, setup_.boot, setup_.clients, setup_.sessions.window, setup_.account,
      with_guarded_admission(setup_.make_machine, setup_.machine, setup_.program),
      setup_.shard_host != nullptr));
  run(std::make_unique<role_host<founding>>(std::move(f)));
}

void node::on(const founded& message) {
  if (has_group())
    return;
  if (!setup_.on_founded(message) || (message.self != node_id{} && message.self != setup_.self)) {
    // It has another number or disk ID from now on, and all that runs here knows the old one.
    runner_.restart();
    return;
  }
  // Founding has seen to it.
  ENSURE(message.protocol == setup_.ordering->name && message.machine == setup_.machine,
         "the cluster was founded with " + message.protocol + " and " + message.machine +
             ", and this node runs " + setup_.ordering->name + " and " + setup_.machine);
  identity_.members = message.members;
  identity_.cluster = message.cluster;
  group_setup first{group_id{0}, epoch_id{0}, message.members, message.options, message.known, message.level};
  first.after_replay = [this] { try_shard_replays(setup_); };
  group_.emplace(setup_, std::move(first), runner_);

  // The edge has been there before; from now on other members' replicas answer it.
  runner_.adopt(identity_.of(lasting_role(role_kind::edge)));
  if (setup_.shard_host != nullptr)
    run_shard_roles();
  group_->start(identity_);
  run(std::make_unique<role_host<balancer>>(
      balancer_setup{group_->members(), setup_.self, setup_.balancing, setup_.clients.requests_max}));
  run(std::make_unique<role_host<membership>>(membership_setup{
      group_->members(), setup_.self, setup_.timings.heartbeat_every, setup_.timings.suspect_after,
      setup_.clients.requests_max, setup_.boot, setup_.timings.replace_after, group_->view(),
      setup_.shard_host != nullptr, setup_.account, setup_.room, setup_.timings.replace_empty_after}));
  // Founding answers those who come later.
  adopt(role_kind::founding);
}

void node::adopt(role_kind role) {
  auto who = identity_.of(lasting_role(role));
  who.newest = group_->view();
  // It talks to nodes that belong to no cluster yet.
  if (role == role_kind::founding) {
    who.self.cluster = cluster_hash(setup_.cluster);
    who.members.clear();
  }
  runner_.adopt(who);
}

void node::meet(const wire::Epoch& record) {
  identity_.learn_record(record);
}

void node::tell_members() {
  for (const auto role :
       {role_kind::founding, role_kind::edge, role_kind::sync, role_kind::balancer, role_kind::membership})
    adopt(role);
}

void node::on(const epoch_began& message) {
  meet(message.record);
  group_->begin(message.record, message.at, identity_);
  tell_members();
  // The last one: the epoch's roles can be found by now.
  adopt(role_kind::replica);
}

void node::on(const record_changed& message) {
  meet(message.record);
  group_->observe(message.record);
  tell_members();
  adopt(role_kind::replica);
}

void node::on(const epochs_retired& message) {
  group_->retire(message.below);
}

}  // namespace quorate
