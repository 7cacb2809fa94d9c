// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/members/founding.hpp"

#include "actors/ensure.hpp"
#include "actors/fatal_storage_error.hpp"
#include "actors/hash.hpp"
#include "actors/wording.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/members/fence_remedy.hpp"
#include "runtime/members/member_features.hpp"
#include "runtime/members/reserved_disks.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace quorate {

namespace {

constexpr timer_tag hello_timer{1};
/// How long a majority waits for the other members.
constexpr std::chrono::seconds absence_patience{2};
/// Long enough for the others to see the difference too, and for a majority with equal data to found.
constexpr std::chrono::seconds difference_patience{6};
constexpr std::string_view key = "f";
constexpr std::string_view fence_key = "x";

std::string bytes_of(const wire::Founding& list) {
  return list.SerializeAsString();
}

const wire::Member* find_id(const wire::Founding& list, node_id id) {
  const auto found = std::find_if(list.members().begin(), list.members().end(),
                                  [&](const auto& m) { return m.id() == id.value; });
  return found == list.members().end() ? nullptr : &*found;
}

/// The member of that name, or null.
const wire::Member* find(const wire::Founding& list, const std::string& name) {
  const auto found = std::find_if(list.members().begin(), list.members().end(),
                                  [&](const auto& m) { return m.name() == name; });
  return found == list.members().end() ? nullptr : &*found;
}

}  // namespace

std::uint64_t cluster_hash(std::string_view name) {
  return hash_bytes(1, name);
}

founding::founding(founding_setup setup) : setup_(std::move(setup)) {
  auto* members = setup_.spec.mutable_members();
  std::sort(members->begin(), members->end(), [](const auto& a, const auto& b) { return a.id() < b.id(); });
  disks_[setup_.self] = setup_.disk;
}

std::optional<wire::Hello> founding::saved_in(const journal_view& saved) {
  wire::Hello state;
  const auto row = saved.get(key);
  if (row && (!state.ParseFromString(*row) || state.phase() == wire::Hello::BLANK))
    return std::nullopt;
  return state;
}

journal_op founding::saved_as(const wire::Hello& welcome) {
  wire::Hello state;
  state.set_phase(wire::Hello::FOUNDED);
  *state.mutable_founding() = welcome.founding();
  state.set_admitted(welcome.admitted());
  *state.mutable_epoch() = welcome.epoch();
  return {key_prefix_of(lasting_role(kind)) + std::string{key}, state.SerializeAsString(), std::nullopt,
          false};
}

std::string founding::fence_in(const journal_view& saved) {
  return with_fence_remedy(saved.get(fence_key).value_or(""));
}

journal_op founding::fence_row(const std::string& reason) {
  return {key_prefix_of(lasting_role(kind)) + std::string{fence_key}, reason, std::nullopt, false};
}

node_id founding::number_in(const wire::Hello& saved, const std::string& name) {
  if (saved.admitted() != 0)
    return node_id{saved.admitted()};
  const auto* own = find(saved.founding(), name);
  return own == nullptr ? node_id{} : node_id{own->id()};
}

wire::Founding founding::forced(wire::Founding list, std::uint64_t lineage, log_index at) {
  list.set_forced(list.forced() + 1);
  list.set_lineage(lineage);
  list.set_forced_at(at.value);
  return list;
}

void founding::recover(const journal_view& saved) {
  const auto state = saved_in(saved);
  ENSURE(state, text(setup_.self) + " founding: what was saved cannot be read");
  phase_ = state->phase();
  list_ = state->founding();
  admitted_ = state->admitted();
  joined_ = state->epoch();
  fence_ = fence_in(saved);
  addresses_.recover(saved);
}

void founding::start(out& o) {
  if (!fence_.empty()) {
    o.note(severity::error, fence_);
    o.send(setup_.self, not_founded{fence_, true});
    return;
  }
  // Whoever makes a node settles what it runs with first; to run with anything else would tear the state
  // apart.
  if (phase_ != wire::Hello::BLANK)
    if (const auto difference = founding_difference(setup_.spec, list_); !difference.empty())
      fatal_storage_error("this node's configuration conflicts with the settings fixed at bootstrap: " +
                          difference);
  addresses_.update(setup_.addresses, o);
  if (phase_ == wire::Hello::FOUNDED) {
    announce(o);
    // Who was given up may come back, and has to be told.
    if (list_.forced() > 0)
      o.set_timer(hello_timer, setup_.hello_every);
  } else {
    tell_why(setup_.self, "bootstrap: waiting for all configured members", severity::info, o);
    confirm_when_complete(o);
    say_hello(others(), o);
    o.set_timer(hello_timer, setup_.hello_every);
  }
}

std::vector<node_id> founding::others() const {
  std::vector<node_id> out;
  for (const auto& m : setup_.spec.members())
    if (m.id() != setup_.self.value)
      out.push_back(node_id{m.id()});
  return out;
}

std::string founding::name_of_node(node_id id) const {
  if (id == setup_.self && !setup_.name.empty())
    return setup_.name;
  for (const auto& m : setup_.spec.members())
    if (m.id() == id.value)
      return m.name();
  return text(id);
}

void founding::say_hello(std::span<const node_id> to, out& o) {
  wire::Hello msg;
  msg.set_cluster(setup_.spec.cluster());
  msg.set_name(name_of_node(setup_.self));
  msg.set_phase(phase_);
  msg.set_disk(setup_.disk.value);
  *msg.mutable_founding() = phase_ == wire::Hello::BLANK ? setup_.spec : list_;
  if (phase_ == wire::Hello::BLANK) {
    const auto own = setup_.addresses.find(msg.name());
    msg.set_address(own == setup_.addresses.end() ? "" : own->second);
    msg.set_http(setup_.http);
    msg.set_purpose(static_cast<wire::Observer::Purpose>(setup_.purpose));
  }
  if (!to.empty())
    o.send(to, std::move(msg));
}

void founding::adopt(const epoch_view& newest, out&) {
  newest_ = newest;
}

bool founding::supports(const wire::Founding& list, out& o) {
  const auto supported = founding_level(setup_.spec);
  if (founding_level(list) <= supported)
    return true;
  tell_why(setup_.self, level_unsupported(founding_level(list), supported), severity::error, o);
  return false;
}

void founding::join(const wire::Hello& msg, out& o) {
  if (!supports(msg.founding(), o))
    return;
  if (const auto difference = joining_difference(setup_.spec, msg.founding()); !difference.empty()) {
    tell_why(setup_.self, difference, severity::error, o);
    return;
  }
  list_ = msg.founding();
  admitted_ = msg.admitted();
  joined_ = msg.epoch();
  phase_ = wire::Hello::FOUNDED;
  save(o);
  o.cancel_timer(hello_timer);
  o.note(severity::info,
         "joining the cluster " + quoted(list_.cluster()) + " as #" + std::to_string(admitted_));
  announce(o);
}

void founding::on(timer_tag, out& o) {
  if (phase_ == wire::Hello::BLANK && !majority_heard_at_ && exits_at_ && o.now() >= *exits_at_)
    fatal_storage_error(
        "etcd's members stopped with different data; this one's files are unchanged. If the others "
        "serve, remove this member and add it with an empty directory. Otherwise start etcd, "
        "save a snapshot, and restore that on every member");
  if (phase_ == wire::Hello::FOUNDED && list_.forced() == 0)
    return;
  say_hello(others(), o);
  o.set_timer(hello_timer, setup_.hello_every);
}

std::optional<node_id> founding::number_of(const std::string& name) const {
  if (const auto* m = find(setup_.spec, name); m != nullptr && m->id() != setup_.self.value)
    return node_id{m->id()};
  for (const auto& s : setup_.unfounded)
    if (s.name == name)
      return s.id;
  return std::nullopt;
}

void founding::answer(node_id node, const wire::Hello& msg, out& o) {
  if (msg.phase() == wire::Hello::FOUNDED) {
    if (msg.founding().forced() > list_.forced() && msg.founding().cluster() == list_.cluster())
      tell_why(setup_.self,
               "the cluster was forcibly reconfigured without this node at index " +
                   std::to_string(msg.founding().forced_at()) +
                   ": keep this node's data directory, and start it with --join",
               severity::error, o);
    return;
  }
  const disk_id disk{msg.disk()};
  for (const auto* all : {&newest_.members, &newest_.observers})
    for (const auto& m : *all)
      if (m.disk == disk && find_id(list_, m.id) == nullptr) {
        wire::Hello welcome;
        welcome.set_cluster(list_.cluster());
        welcome.set_name(name_of_node(setup_.self));
        welcome.set_phase(wire::Hello::FOUNDED);
        welcome.set_disk(setup_.disk.value);
        *welcome.mutable_founding() = list_;
        welcome.set_admitted(m.id.value);
        welcome.set_admitted_disk(disk.value);
        for (const auto& known : newest_.members)
          *welcome.mutable_epoch()->add_members() = to_wire(known);
        welcome.mutable_epoch()->set_number(newest_.number.value);
        // Under the number that it has had so far, and the one that it has now.
        const std::array both{node, m.id};
        o.send(std::span{both}.subspan(node == m.id ? 1 : 0), std::move(welcome));
        return;
      }
  newcomer fresh{{node_id{}, msg.name(), disk, msg.address(), msg.http()}};
  if (wire::Observer::Purpose_IsValid(msg.purpose()))
    fresh.node.purpose = static_cast<observer_purpose>(msg.purpose());
  o.send(setup_.self, std::move(fresh));
  // Once per disk: it says hello for as long as it runs.
  if (const auto* m = find(list_, msg.name());
      m != nullptr && m->disk() != msg.disk() &&
      std::exchange(strangers_[node], disk_id{msg.disk()}) != disk_id{msg.disk()})
    o.note(severity::warning,
           msg.name() +
               " connected with an unknown disk ID (was it wiped?): it cannot vote until it is replaced");
  const std::array to{node};
  say_hello(to, o);
}

void founding::hear_of_founded(const std::string& who, const wire::Founding& list, out& o) {
  const auto self = name_of_node(setup_.self);
  const auto* us = find(list, self);
  if (us == nullptr && setup_.purpose != observer_purpose::joining) {
    tell_why(setup_.self, "waiting to be admitted to the cluster as a non-voting observer", severity::info,
             o);
  } else if (us == nullptr) {
    tell_why(setup_.self,
             "the cluster was bootstrapped without " + self + " (its members: " + founder_names(list) +
                 "): this node cannot vote until it is added",
             severity::warning, o);
  } else if (is_absent(list, *us) && !has_same_origin(*number_of(who), who, list, o)) {
    return;
  } else if (us->disk() != setup_.disk.value && (!is_absent(list, *us) || list.forced() > 0)) {
    tell_why(setup_.self,
             "the cluster was bootstrapped with a different disk for " + self +
                 " (was this one wiped?): this node cannot vote until it is replaced",
             severity::warning, o);
  } else if (const auto difference = founding_difference(setup_.spec, list); !difference.empty()) {
    tell_why(*number_of(who), who + " has a different config file: " + difference, severity::error, o);
  } else if (supports(list, o)) {
    found(list, o);
  }
}

// By name, not by the number in the message's origin: a node whose spec differs may have another one for
// itself.
void founding::on(node_id sender, const wire::Hello& msg, out& o) {
  if (!fence_.empty())
    return;
  if (phase_ == wire::Hello::FOUNDED)
    return answer(number_of(msg.name()).value_or(sender), msg, o);
  // Somebody is sure that this very disk has a number.
  if (msg.phase() == wire::Hello::FOUNDED && msg.admitted() != 0 &&
      msg.admitted_disk() == setup_.disk.value && phase_ == wire::Hello::BLANK)
    return join(msg, o);
  const auto from = number_of(msg.name());
  if (!from)
    return;
  if (msg.phase() == wire::Hello::FOUNDED && msg.founding().cluster() == setup_.spec.cluster())
    return hear_of_founded(msg.name(), msg.founding(), o);
  // Who is to have no vote has no say in this.
  if (find_id(setup_.spec, *from) == nullptr)
    return;
  if (const auto difference = founding_difference(setup_.spec, msg.founding()); !difference.empty()) {
    tell_why(*from, msg.name() + " has a different config file: " + difference, severity::error, o);
    return;
  }
  if (!has_same_origin(*from, msg.name(), msg.founding(), o))
    return;
  if (msg.phase() == wire::Hello::CONFIRMED && !supports(msg.founding(), o))
    return;
  disks_[*from] = disk_id{msg.disk()};
  levels_[*from] = founding_level(msg.founding());
  features_[*from] = features_of(msg.founding().members(0));
  if (msg.phase() == wire::Hello::CONFIRMED)
    confirmed_[*from] = bytes_of(msg.founding());
  if (follows(msg))
    confirm(msg.founding(), o);
  confirm_when_complete(o);
  found_when_agreed(o);
}

bool founding::has_same_origin(node_id node, const std::string& name, const wire::Founding& list, out& o) {
  const auto difference = origin_difference(setup_.spec, list);
  if (difference.empty())
    return true;
  // Its earlier hello may have come before it imported something else.
  if (phase_ == wire::Hello::BLANK)
    disks_.erase(node);
  if (setup_.exits_on_other_snapshot && !exits_at_)
    exits_at_ = o.now() + difference_patience;
  tell_why(node, name + " " + difference, severity::error, o);
  return false;
}

bool founding::follows(const wire::Hello& msg) const {
  const auto& theirs = msg.founding();
  const auto* own = find_id(theirs, setup_.self);
  if (msg.phase() != wire::Hello::CONFIRMED || !allows_absence(theirs) || own == nullptr ||
      (own->disk() != setup_.disk.value && !is_absent(theirs, *own)))
    return false;
  // Our list needs the sender, which will never confirm a lower one than it has.
  const auto* sender = find(list_, msg.name());
  return phase_ == wire::Hello::BLANK ||
         (sender != nullptr && sender->disk() == msg.disk() && rank_of(theirs) > rank_of(list_));
}

void founding::confirm_when_complete(out& o) {
  const auto size = static_cast<std::size_t>(setup_.spec.members_size());
  // Who is not in the list waits until it is admitted.
  if (phase_ != wire::Hello::BLANK || find_id(setup_.spec, setup_.self) == nullptr ||
      2 * disks_.size() <= size)
    return;
  auto list = setup_.spec;
  for (const auto& [node, level] : levels_)
    set_founding_level(list, std::min(founding_level(list), level));
  majority_heard_at_ = majority_heard_at_.value_or(o.now());
  if (disks_.size() < size && (!allows_absence(list) || o.now() < *majority_heard_at_ + absence_patience))
    return;
  auto common = features_of(list.members(0));
  for (const auto& [node, features] : features_)
    common = common_features(common, features);
  set_feature_entries(list, feature_entries(common));
  for (auto& m : *list.mutable_members()) {
    const auto heard = disks_.find(node_id{m.id()});
    m.set_disk((heard != disks_.end() ? heard->second : reserved_disk(list.snapshot(), m.name())).value);
  }
  for (const auto& [node, theirs] : confirmed_)
    if (!stands_by(node, list, o))
      return;
  confirm(std::move(list), o);
}

void founding::confirm(wire::Founding list, out& o) {
  list_ = std::move(list);
  phase_ = wire::Hello::CONFIRMED;
  save(o);
  say_hello(others(), o);
  found_when_agreed(o);
}

bool founding::stands_by(node_id node, const wire::Founding& list, out& o) {
  if (confirmed_.at(node) == bytes_of(list))
    return true;
  // The other node is about to follow this one.
  if (phase_ == wire::Hello::CONFIRMED && allows_absence(list) &&
      find_id(list, node)->disk() == disks_.at(node).value)
    return false;
  tell_why(node,
           name_of_node(node) + " has confirmed a different set of disk ids: a data directory was wiped "
                                "during bootstrap; empty all data directories and start again",
           severity::error, o);
  return false;
}

void founding::found_when_agreed(out& o) {
  if (phase_ != wire::Hello::CONFIRMED)
    return;
  for (const auto n : others())
    if (!is_absent(list_, *find_id(list_, n)) && (!confirmed_.contains(n) || !stands_by(n, list_, o)))
      return;
  found(wire::Founding{list_}, o);
}

void founding::found(const wire::Founding& list, out& o) {
  ENSURE(phase_ != wire::Hello::CONFIRMED || bytes_of(list) == bytes_of(list_) ||
             is_absent(list, *find_id(list, setup_.self)),
         text(setup_.self) +
             " founding: the cluster was founded with a list that this node has not confirmed");
  list_ = list;
  phase_ = wire::Hello::FOUNDED;
  save(o);
  o.cancel_timer(hello_timer);
  say_hello(others(), o);
  o.note(severity::info, "the cluster \"" + list_.cluster() + "\" is bootstrapped: " + founder_names(list_) +
                             ", protocol " + list_.protocol());
  announce(o);
}

void founding::save(out& o) {
  wire::Hello state;
  state.set_phase(phase_);
  *state.mutable_founding() = list_;
  if (admitted_ != 0) {
    state.set_admitted(admitted_);
    *state.mutable_epoch() = joined_;
  }
  o.save(std::string{key}, state.SerializeAsString());
}

void founding::announce(out& o) {
  founded msg;
  for (const auto& m : list_.members()) {
    msg.members.push_back({node_id{m.id()}, m.name(), disk_id{m.disk()}});
    msg.members.back().protocols = feature_entries(features_of(m));
  }
  // Messages of a cluster of the same name that was founded otherwise must not count.
  msg.cluster = hash_bytes(cluster_hash(list_.cluster()), bytes_of(list_));
  msg.protocol = list_.protocol();
  for (const auto& option : list_.options())
    msg.options[option.name()] = option.value();
  msg.machine = list_.machine();
  msg.level = founding_level(list_);
  msg.self = admitted_ != 0 ? node_id{admitted_} : setup_.self;
  msg.known = members_of(joined_);
  o.send(setup_.self, std::move(msg));
}

void founding::verify() const {
  const auto who = [&] { return "founding " + text(setup_.self) + ": "; };
  const auto own = disks_.find(setup_.self);
  ENSURE(own != disks_.end() && own->second == setup_.disk,
         who() + "has taken another node's disk for its own");
  ENSURE(!confirmed_.contains(setup_.self), who() + "waits for its own word");
  if (phase_ == wire::Hello::BLANK) {
    ENSURE(list_.members_size() == 0, who() + "stands by a list that it has not saved");
    return;
  }
  ENSURE(founding_difference(setup_.spec, list_).empty(),
         who() + "stands by another spec than it runs with: " + founding_difference(setup_.spec, list_));
  for (const auto& m : list_.members()) {
    ENSURE(m.disk() != 0, who() + "stands by a list in which " + m.name() + " has no disk");
    ENSURE(admitted_ != 0 || m.id() != setup_.self.value || m.disk() == setup_.disk.value ||
               is_absent(list_, m),
           who() + "stands by a list with another disk of its own");
  }
  // All others stand by what is founded.
  ENSURE(phase_ == wire::Hello::FOUNDED || std::ranges::any_of(others(),
                                                               [&](node_id n) {
                                                                 const auto said = confirmed_.find(n);
                                                                 return said == confirmed_.end() ||
                                                                        said->second != bytes_of(list_);
                                                               }),
         who() + "all have confirmed its list, and it has not founded");
}

void founding::tell_why(node_id because_of, const std::string& reason, severity level, out& o) {
  // Once: each of them says hello for as long as it runs.
  if (std::exchange(told_[because_of], reason) == reason)
    return;
  o.note(level, reason);
  o.send(setup_.self, not_founded{reason});
}

}  // namespace quorate
