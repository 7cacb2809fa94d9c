// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/reconfiguration_planner.hpp"

#include "actors/limits.hpp"
#include "actors/wording.hpp"
#include "runtime/members/epoch_lookup.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/members/member_features.hpp"

#include <algorithm>

namespace quorate {

bool reconfiguration_plan::is_reached(const wire::Epoch& record) const {
  return !newcomer && !dismissed &&
         std::ranges::equal(members, record.members(), {}, {}, &wire::Member::id) &&
         protocol == record.protocol() && options == options_of(record) && level == record.level();
}

wire::Change reconfiguration_plan::next_change(epoch_id current, const peer_progress& peers) const {
  wire::Change change;
  if (newcomer) {
    change.set_kind(wire::Change::ADMIT);
    *change.mutable_node()->mutable_node() = to_wire(*newcomer);
    change.mutable_node()->set_purpose(static_cast<wire::Observer::Purpose>(newcomer->purpose));
    return change;
  }
  if (dismissed) {
    change.set_kind(wire::Change::DISMISS);
    change.mutable_node()->mutable_node()->set_id(*dismissed);
    return change;
  }
  change.set_kind(wire::Change::RECONFIGURE);
  change.set_expect(current.value);
  change.set_protocol(protocol);
  for (const auto& [name, value] : options) {
    auto* option = change.add_options();
    option->set_name(name);
    option->set_value(value);
  }
  change.set_level(level);
  for (const auto id : members) {
    auto* seat = change.add_seats();
    seat->set_id(id);
    seat->set_durable(peers.durable_of(node_id{id}).value);
  }
  return change;
}

failure reconfiguration_planner::no_new_disk(const std::string& name) {
  return {errc::not_following, name + " has not connected with a new disk: start it on an empty directory"};
}

void reconfiguration_planner::met(const member& blank, time_point now) {
  std::erase_if(blanks_, [&](const auto& one) { return now - one.second.heard_at > present_for; });
  if (blanks_.size() < limits::observers_max || blanks_.contains(blank.name))
    blanks_.insert_or_assign(blank.name, blank_node{blank, now});
}

const member* reconfiguration_planner::find_blank(const std::string& name, time_point now) const {
  const auto found = blanks_.find(name);
  return found == blanks_.end() || now - found->second.heard_at > present_for ? nullptr : &found->second.node;
}

std::vector<std::string> reconfiguration_planner::new_disks(const wire::Epoch& record, time_point now) const {
  std::vector<std::string> names;
  for (const auto& m : record.members())
    if (const auto* blank = find_blank(m.name(), now);
        blank != nullptr && find_disk(record, blank->disk) == nullptr &&
        std::ranges::count(record.former(), blank->disk.value, &wire::Member::disk) == 0)
      names.push_back(m.name());
  return names;
}

void reconfiguration_planner::epoch_changed(const wire::Epoch& before, const wire::Epoch& after) {
  for (const auto& m : before.members()) {
    const auto* successor = member_named(after, m.name());
    if (successor == nullptr)
      removed_.insert(m.name());
    else if (successor->id() != m.id())
      replaced_.insert(m.name());
  }
  for (const auto& m : after.members())
    removed_.erase(m.name());
}

reconfiguration_planner::decision
reconfiguration_planner::plan(const cluster_wish& request, const wire::Epoch& record, time_point now) const {
  auto decided = plan_unsorted(request, record, now);
  if (auto* p = std::get_if<reconfiguration_plan>(&decided)) {
    std::ranges::sort(p->members);
    if (const auto twice = std::ranges::adjacent_find(p->members); twice != p->members.end())
      return failure{errc::bad_members, name_in_epoch(record, *twice) + " is listed more than once"};
  }
  return decided;
}

reconfiguration_planner::decision reconfiguration_planner::plan_unsorted(const cluster_wish& request,
                                                                         const wire::Epoch& record,
                                                                         time_point now) const {
  reconfiguration_plan p{{},           record.protocol(), options_of(record), record.level(),
                         std::nullopt, std::nullopt};
  const auto take_all_but = [&](const std::string& name) {
    for (const auto& m : record.members())
      if (m.name() != name)
        p.members.push_back(m.id());
  };
  switch (request.what) {
  case cluster_wish::kind::add:
    take_all_but(request.node.name);
    return include(std::move(p), record, request.node, false, now);
  case cluster_wish::kind::replace:
    if (member_named(record, request.node.name) == nullptr) {
      if (observer_named(record, request.node.name) == nullptr)
        break;
      return failure{errc::no_such_node,
                     request.node.name +
                         " has no vote, and is replaced by starting it on the new directory with --join"};
    }
    take_all_but(request.node.name);
    return include(std::move(p), record, request.node, true, now);
  case cluster_wish::kind::remove:
    take_all_but(request.node.name);
    if (const auto* observer = observer_named(record, request.node.name))
      p.dismissed = observer->id();
    else if (member_named(record, request.node.name) == nullptr && !removed_.contains(request.node.name) &&
             std::ranges::none_of(record.former(),
                                  [&](const auto& m) { return m.name() == request.node.name; }))
      break;
    if (p.members.empty())
      return failure{errc::bad_members,
                     "the member list must not be empty: " + request.node.name + " is the last member"};
    return p;
  case cluster_wish::kind::members:
    for (const auto& name : request.names) {
      auto next = include(std::move(p), record, {{}, name, {}}, false, now);
      if (std::holds_alternative<failure>(next))
        return next;
      p = std::get<reconfiguration_plan>(std::move(next));
      if (p.newcomer)
        return p;
    }
    return p;
  case cluster_wish::kind::protocol:
    take_all_but({});
    if (const auto known = protocol_entries(self_.protocols);
        !known.empty() && std::ranges::find(known, request.protocol) == known.end())
      return failure{errc::unknown_protocol,
                     "unknown protocol " + quoted(request.protocol) + "; known: " + listed(known)};
    p.protocol = request.protocol;
    p.options = request.options;
    return p;
  case cluster_wish::kind::level:
    take_all_but({});
    // Members that have not reported their level yet do not block the change, so check at least this program's.
    if (self_.level != 0 && request.level > self_.level)
      return failure{errc::not_spoken, self_.name + " supports feature levels up to " +
                                           std::to_string(self_.level) + "; upgrade it first"};
    // A program that raises the level to the newest one of its release keeps working with a newer cluster.
    p.level = request.level >= level_implied ? std::max(request.level, record.level()) : request.level;
    return p;
  case cluster_wish::kind::relieve:
    take_all_but(request.node.name);
    if (const auto* standby = observer_named(record, request.names.at(0));
        standby != nullptr && member_named(record, request.node.name) != nullptr) {
      p.members.push_back(standby->id());
      return p;
    }
    return failure{errc::no_such_node, "the member or its standby is no longer in the cluster"};
  case cluster_wish::kind::follow:
    take_all_but({});
    if (find_disk(record, request.node.disk) == nullptr)
      p.newcomer = request.node;
    return p;
  case cluster_wish::kind::look_up:
  case cluster_wish::kind::listing:
    break;
  }
  return failure{errc::no_such_node,
                 "unknown node " + request.node.name + "; members are " + names_of(record)};
}

reconfiguration_planner::decision reconfiguration_planner::include(reconfiguration_plan p,
                                                                   const wire::Epoch& record,
                                                                   const member& node, bool replace,
                                                                   time_point now) const {
  const auto* current = member_named(record, node.name);
  const auto* observer = observer_named(record, node.name);
  const auto* blank = find_blank(node.name, now);
  // The node has become a member since its last request to join.
  if (blank != nullptr && current != nullptr && current->disk() == blank->disk.value)
    blank = nullptr;
  // The requested disk is a member already.
  if (current != nullptr && current->disk() == node.disk.value) {
    p.members.push_back(current->id());
    return p;
  }
  if (current != nullptr && !replace) {
    if (node.disk != disk_id{})
      return failure{errc::name_in_use, node.name + " is already a member with a different disk: replace it"};
    p.members.push_back(current->id());
    return p;
  }
  if (observer != nullptr && (node.disk == disk_id{} || observer->disk() == node.disk.value) &&
      (blank == nullptr || blank->disk.value == observer->disk())) {
    p.members.push_back(observer->id());
    return p;
  }
  if (const auto* newcomer = node.disk != disk_id{} ? &node : blank) {
    p.newcomer = *newcomer;
    return p;
  }
  if (observer != nullptr) {
    p.members.push_back(observer->id());
    return p;
  }
  if (current != nullptr && replaced_.contains(node.name)) {
    p.members.push_back(current->id());
    p.presumed = true;
    return p;
  }
  if (current != nullptr)
    return no_new_disk(node.name);
  return failure{errc::not_following, node.name + " has not requested to join: start it with --join"};
}

}  // namespace quorate
