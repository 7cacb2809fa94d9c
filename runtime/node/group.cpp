// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/node/group.hpp"

#include "actors/ensure.hpp"
#include "actors/role_host.hpp"
#include "actors/wording.hpp"
#include "runtime/members/member_features.hpp"
#include "runtime/replica/feed.hpp"
#include "runtime/replica/reader.hpp"
#include "runtime/replica/replica.hpp"
#include "runtime/replica/timekeeper.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace quorate {

group::group(const node_setup& node, group_setup setup, role_runner& runner)
    : node_(node), setup_(std::move(setup)), runner_(runner) {}

void recover_and_run(std::unique_ptr<any_role> role, const role_identity& who, const journal& saved,
                     role_runner& runner) {
  role->recover(*saved.view(who.at));
  runner.run(std::move(role), who);
}

void node_identity::learn(const std::vector<member>& others) {
  for (const auto& m : others)
    if (std::ranges::none_of(members, [&](const member& known) { return known.id == m.id; }))
      members.push_back(m);
}

void group::start(node_identity& who) {
  const std::shared_ptr<state_machine> machine = node_.make_machine();
  replica_setup r;
  r.members = setup_.members;
  r.self = node_.self;
  r.epoch = setup_.epoch;
  r.boot = node_.boot;
  if (!node_.http.empty() || !node_.protocols.empty()) {
    const auto own = node_.addresses.find(node_.name);
    r.seat = {node_.self, node_.name, node_.disk, own == node_.addresses.end() ? "" : own->second,
              node_.http};
    r.seat.level = node_.level;
    r.seat.protocols = node_.protocols;
    std::ranges::move(feature_entries(*machine), std::back_inserter(r.seat.protocols));
  }
  r.protocol = node_.ordering->name;
  r.options = setup_.options;
  r.level = setup_.level;
  r.known = setup_.known;
  r.cannot_run = [find =
                      node_.find_protocol](const std::string& name,
                                           const std::map<std::string, std::string>& options) -> std::string {
    const auto* known = find ? find(name) : nullptr;
    if (known == nullptr)
      return "runs a program that does not know " + quoted(name) + ": update it first";
    const auto wrong = known->check_options(options);
    return wrong ? "does not take these options of " + name + ": " + wrong->message : "";
  };
  r.machine = machine;
  r.state = node_.state;
  r.timings = node_.timings;
  r.limits = node_.log;
  r.sessions = node_.sessions;
  r.memory = node_.memory;
  r.users = node_.users;
  r.rules_changed = node_.rules_changed;
  r.account = node_.account;
  auto log = std::make_unique<role_host<replica>>(std::move(r));
  const auto at = lasting_role(role_kind::replica, setup_.id);
  log->recover(*node_.saved->view(at));
  newest_ = log->role().newest();
  const auto epochs = log->role().epochs_to_run();
  for (const auto& own : epochs)
    who.learn(members_of(own.record));
  who.learn(members_of(newest_));
  who.learn(observers_of(newest_));
  // A crash may have come between a retirement and the end of what its roles had saved.
  if (const auto below = log->role().retired_below(); below > setup_.epoch)
    runner_.retire(setup_.id, below);

  auto everyone = members_of(newest_);
  for (const auto& m : setup_.known)
    if (std::ranges::none_of(everyone, [&](const member& known) { return known.id == m.id; }))
      everyone.push_back(m);
  runner_.run(std::move(log), who.of(at));
  runner_.run(std::make_unique<role_host<reader>>(machine, node_.answers, node_.users),
              who.of(lasting_role(role_kind::reader, setup_.id)));
  runner_.run(std::make_unique<role_host<feed>>(node_.self, std::string{machine->name()}, machine->events(),
                                                node_.memory, node_.users, machine),
              who.of(lasting_role(role_kind::feed, setup_.id)));
  runner_.run(std::make_unique<role_host<timekeeper>>(node_.self, node_.boot, machine),
              who.of(lasting_role(role_kind::timekeeper, setup_.id)));
  recover_and_run(
      node_.catching_up->make({std::move(everyone), node_.self, node_.boot, node_.timings.pull_again,
                               node_.memory, node_.account, node_.sync_options}),
      who.of(lasting_role(role_kind::sync, setup_.id)), *node_.saved, runner_);
  for (const auto& own : epochs)
    run_epoch(own.record, own.at, who);
}

void group::begin(const wire::Epoch& record, cursor at, const node_identity& who) {
  newest_ = record;
  if (is_member(record, node_.self))
    run_epoch(record, at, who);
}

void group::retire(epoch_id below) {
  running_.erase(running_.begin(), running_.lower_bound(below.value));
  runner_.retire(setup_.id, below);
}

void group::run_epoch(const wire::Epoch& record, cursor at, const node_identity& who) {
  if (!running_.insert(record.number()).second)
    return;
  const auto* ordering =
      record.protocol() == node_.ordering->name ? node_.ordering : node_.find_protocol(record.protocol());
  ENSURE(ordering, "epoch " + std::to_string(record.number()) + " has the protocol " +
                       quoted(record.protocol()) + ", which this program does not know");
  protocol_context context;
  context.group = setup_.id;
  context.epoch = epoch_id{record.number()};
  context.members = members_of(record);
  context.self = node_.self;
  context.boot = node_.boot;
  context.start = at;
  context.options = options_of(record);
  context.limits = node_.memory;
  context.account = node_.account;
  context.level = record.level();
  for (auto& role : ordering->make_roles(context)) {
    const auto where = address_of(role->kind(), {setup_.id, context.epoch, role->kind()});
    recover_and_run(std::move(role), who.of(where, context.members), *node_.saved, runner_);
  }
}

}  // namespace quorate
