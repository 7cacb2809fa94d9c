// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/members/epoch_record.hpp"

#include "actors/bytes.hpp"
#include "actors/limits.hpp"
#include "actors/wording.hpp"
#include "runtime/members/listings.hpp"
#include "runtime/members/member_features.hpp"
#include "runtime/shards/map_claims.hpp"
#include "runtime/shards/shard_ancestry.hpp"

#include <algorithm>
#include <set>

namespace quorate {

namespace {

change_result refused(errc code, std::string why) {
  return {code, std::move(why), std::nullopt};
}

template <class Number>
std::string bytes_of(Number value) {
  std::string out;
  put_little(out, value);
  return out;
}

const wire::Observer* find_observer(const wire::Epoch& record, std::uint32_t id) {
  const auto found =
      std::ranges::find_if(record.observers(), [&](const auto& o) { return o.node().id() == id; });
  return found == record.observers().end() ? nullptr : &*found;
}

const wire::Member* find_member(const wire::Epoch& record, std::uint32_t id) {
  const auto found = std::ranges::find_if(record.members(), [&](const auto& m) { return m.id() == id; });
  return found == record.members().end() ? nullptr : &*found;
}

constexpr int former_max = 64;

/// A disk that comes back gets its number again: what it has saved is under that one.
void remember(wire::Epoch& record, const wire::Member& gone) {
  auto* all = record.mutable_former();
  auto* last = all->Add();
  last->set_id(gone.id());
  last->set_name(gone.name());
  last->set_disk(gone.disk());
  std::rotate(all->pointer_begin(), all->pointer_end() - 1, all->pointer_end());
  if (all->size() > former_max)
    all->RemoveLast();
}

/// Takes out the observers that `which` names.
template <class Which>
void drop_observers(wire::Epoch& record, Which which) {
  auto* all = record.mutable_observers();
  all->erase(std::remove_if(all->begin(), all->end(), which), all->end());
}

/// What a member's program says of itself is in the record: a refusal does not depend on whose program executes it.
std::string cannot_run(const wire::Member& node, const wire::Change& change) {
  if (node.level() != 0 && node.level() < change.level())
    return node.name() + " speaks level " + std::to_string(node.level()) + " at the most: update it first";
  const auto& known = node.protocols();
  if (!std::ranges::all_of(known, is_feature_entry) &&
      std::ranges::find(known, change.protocol()) == known.end())
    return node.name() + " runs a program that does not know " + quoted(change.protocol()) +
           ": update it first";
  return {};
}

change_result admit(const wire::Epoch& now, const wire::Observer& asked) {
  const auto& node = asked.node();
  if (node.name().empty() || node.disk() == 0)
    return refused(errc::invalid_command, "a node without a name or a disk cannot be admitted");
  if (const auto* known = find_disk(now, disk_id{node.disk()})) {
    if (known->name() != node.name())
      return refused(errc::name_in_use, "this disk is " + known->name() + "'s");
    return {errc::ok, bytes_of(known->id()), std::nullopt};
  }
  const auto has_address = [&](const wire::Member& m) {
    return !node.address().empty() && m.address() == node.address() && m.name() != node.name();
  };
  for (const auto& m : now.members())
    if (has_address(m))
      return refused(errc::address_in_use, node.address() + " is " + m.name() + "'s address");
  auto next = now;
  // A disk that was lost before it became a member's.
  for (const auto& o : now.observers())
    if (o.node().name() == node.name())
      remember(next, o.node());
  drop_observers(next, [&](const auto& o) { return o.node().name() == node.name(); });
  drop_departed_listings(next);
  for (const auto& o : next.observers())
    if (has_address(o.node()))
      return refused(errc::address_in_use, node.address() + " is " + o.node().name() + "'s address");
  const auto most = now.level() >= shards_level ? limits::observers_max_at_level_5 : limits::observers_max;
  // A new member is an observer until it has caught up, and a full cluster must be able to replace members.
  const auto reserve =
      now.level() >= shards_level && asked.purpose() == wire::Observer::JOINING ? limits::members_max : 0;
  if (next.observers_size() >= static_cast<int>(most + reserve))
    return refused(errc::bad_members, "there are " + std::to_string(most) + " observers, and more cannot be");
  const auto before =
      std::ranges::find_if(next.former(), [&](const auto& m) { return m.disk() == node.disk(); });
  if (before != next.former().end()) {
    auto* back = next.add_observers();
    *back = asked;
    back->mutable_node()->set_id(before->id());
    const auto id = before->id();
    next.mutable_former()->erase(before);
    return {errc::ok, bytes_of(id), std::move(next)};
  }
  // A node of an earlier history keeps its ID, by which its shards know it.
  if (node.id() != 0 && now.level() >= shard_claims_level) {
    if (node.id() >= limits::node_numbers_max - limits::configured_nodes_max ||
        nodes_in(now).contains(node_id{node.id()}) ||
        std::ranges::find(now.former(), node.id(), &wire::Member::id) != now.former().end())
      return refused(errc::invalid_command,
                     "the node ID " + std::to_string(node.id()) + " is invalid or belongs to another disk");
    *next.add_observers() = asked;
    next.set_next_node(std::max(now.next_node(), node.id() + 1));
    return {errc::ok, bytes_of(node.id()), std::move(next)};
  }
  // The highest ones are for nodes that belong to nothing (runtime/founded_spec.cpp).
  if (now.next_node() >= limits::node_numbers_max - 1'000)
    return refused(errc::bad_members, "all numbers for nodes have been given");
  auto* fresh = next.add_observers();
  *fresh = asked;
  fresh->mutable_node()->set_id(now.next_node());
  next.set_next_node(now.next_node() + 1);
  return {errc::ok, bytes_of(fresh->node().id()), std::move(next)};
}

change_result dismiss(const wire::Epoch& now, std::uint32_t id) {
  const auto* gone = find_observer(now, id);
  if (gone == nullptr)
    return {};
  auto next = now;
  remember(next, gone->node());
  drop_observers(next, [&](const auto& o) { return o.node().id() == id; });
  drop_departed_listings(next);
  return {errc::ok, {}, std::move(next)};
}

change_result renew(const wire::Epoch& now, const wire::Member& said) {
  auto next = now;
  const auto take = [&](wire::Member& node) {
    if (node.id() != said.id() || node.disk() != said.disk())
      return false;
    const auto name = node.name();
    node = said;
    node.set_name(name);
    return true;
  };
  for (auto& m : *next.mutable_members())
    if (take(m))
      return {errc::ok, {}, std::move(next)};
  for (auto& o : *next.mutable_observers())
    if (take(*o.mutable_node()))
      return {errc::ok, {}, std::move(next)};
  return refused(errc::no_such_node, said.name() + " is neither a member nor an observer");
}

change_result reconfigure(const wire::Epoch& now, const wire::Change& change, log_index at) {
  if (change.expect() != now.number())
    return refused(errc::epoch_changed, "the cluster is in epoch " + std::to_string(now.number()) +
                                            ", and this change was made for epoch " +
                                            std::to_string(change.expect()) +
                                            "; look at GET /cluster and ask again");
  if (change.seats().empty())
    return refused(errc::bad_members, "no members");
  if (change.seats_size() > static_cast<int>(limits::members_max))
    return refused(errc::bad_members, std::to_string(change.seats_size()) + " members, and " +
                                          std::to_string(limits::members_max) + " are the most");
  if (change.protocol().empty())
    return refused(errc::unknown_protocol, "no protocol");
  if (change.level() < now.level())
    return refused(errc::bad_members, "the level cannot go back from " + std::to_string(now.level()) +
                                          " to " + std::to_string(change.level()));
  wire::Epoch next = now;
  next.clear_members();
  std::set<std::string> names;
  for (const auto& seat : change.seats()) {
    const auto* stays = find_member(now, seat.id());
    const auto* joins = stays == nullptr ? find_observer(now, seat.id()) : nullptr;
    if (stays == nullptr && joins == nullptr)
      return refused(errc::not_following,
                     "#" + std::to_string(seat.id()) + " is neither a member nor an observer");
    const auto& node = stays != nullptr ? *stays : joins->node();
    if (!names.insert(node.name()).second)
      return refused(errc::bad_members, node.name() + " twice");
    if (joins != nullptr && seat.durable() + now.lag_max() < at.value)
      return refused(errc::not_caught_up, node.name() + " is " + std::to_string(at.value - seat.durable()) +
                                              " batches behind; it is added when it has caught up");
    if (auto why = cannot_run(node, change); !why.empty())
      return refused(errc::not_spoken, std::move(why));
    *next.add_members() = node;
  }
  for (const auto& m : now.members())
    if (find_member(next, m.id()) == nullptr)
      remember(next, m);
  std::sort(next.mutable_members()->begin(), next.mutable_members()->end(),
            [](const auto& a, const auto& b) { return a.id() < b.id(); });
  drop_observers(next, [&](const auto& o) { return find_member(next, o.node().id()) != nullptr; });
  drop_departed_listings(next);
  next.set_number(now.number() + 1);
  next.set_start(at.next().value);
  next.set_protocol(change.protocol());
  *next.mutable_options() = change.options();
  next.set_level(change.level());
  return {errc::ok, bytes_of(next.number()), std::move(next)};
}

/// A PREPARE_SPLIT counts as accepted here. The executor then asks the machine, and records its refusal.
change_result change_split(const wire::Epoch& now, const wire::Change& change, log_index at) {
  if (now.ended())
    return refused(errc::no_such_keyspace, "the shard's keyspace has been dropped");
  const auto step = "step " + std::to_string(change.plan()) + " of a split ";
  auto next = now;
  auto& split = *next.mutable_split();
  if (change.kind() != wire::Change::SEAL) {
    if (change.plan() <= split.step())
      return refused(errc::epoch_changed, step + "is not newer than step " + std::to_string(split.step()));
    split.Clear();
    split.set_step(change.plan());
    split.set_prepared(change.kind() == wire::Change::PREPARE_SPLIT);
    return {errc::ok, {}, std::move(next)};
  }
  if (change.first_child() == 0)
    return refused(errc::invalid_command, step + "names no children");
  if (!split.prepared() || split.step() != change.plan())
    return refused(errc::epoch_changed, step + "is not prepared");
  split.set_first_child(change.first_child());
  split.set_sealed_at(at.next().value);
  next.set_ended(true);
  return {errc::ok, {}, std::move(next)};
}

/// A shard has no observers: its holders follow the log because the shard map lists them.
change_result change_shard(const wire::Epoch& now, const wire::Change& change, log_index at) {
  // Members clone a sealed shard at different times, and must derive the same children.
  if (is_sealed(now))
    return refused(errc::no_such_keyspace, "the shard has been split");
  if (now.level() >= shard_split_level && change.kind() >= wire::Change::PREPARE_SPLIT &&
      change.kind() <= wire::Change::SEAL)
    return change_split(now, change, at);
  auto next = now;
  if (change.kind() == wire::Change::END) {
    next.set_ended(true);
    return {errc::ok, {}, std::move(next)};
  }
  if (change.kind() != wire::Change::RECONFIGURE)
    return refused(errc::invalid_command, "a shard changes its members only by a plan");
  // The nodes of an overtaken plan may have erased their replicas.
  if (change.plan() <= now.plan())
    return refused(errc::epoch_changed, "plan " + std::to_string(change.plan()) +
                                            " is not newer than the shard's plan " +
                                            std::to_string(now.plan()));
  // The plan also describes the members that stay: their protocols and program features may have changed.
  next.clear_members();
  for (const auto& node : change.nodes())
    *(find_member(now, node.id()) != nullptr ? next.add_members() : next.add_observers()->mutable_node()) =
        node;
  auto result = reconfigure(next, change, at);
  if (result.record) {
    result.record->clear_observers();
    result.record->clear_former();
    result.record->set_plan(change.plan());
  }
  return result;
}

}  // namespace

wire::Epoch founding_epoch(const std::vector<member>& members, const std::string& protocol,
                           const std::map<std::string, std::string>& options, std::uint64_t lag_max) {
  wire::Epoch record;
  std::uint32_t last = 0;
  for (const auto& m : members) {
    *record.add_members() = to_wire(m);
    last = std::max(last, m.id.value);
  }
  record.set_protocol(protocol);
  for (const auto& [name, value] : options) {
    auto* option = record.add_options();
    option->set_name(name);
    option->set_value(value);
  }
  record.set_next_node(last + 1);
  record.set_level(level_implied);
  record.set_lag_max(lag_max);
  return record;
}

member member_of(const wire::Member& from) {
  member out{node_id{from.id()}, from.name(), disk_id{from.disk()}, from.address(), from.http()};
  out.level = from.level();
  out.protocols.assign(from.protocols().begin(), from.protocols().end());
  out.zone = from.zone();
  out.machines.assign(from.machines().begin(), from.machines().end());
  out.holds_shards = from.holds_shards();
  out.etcd = from.etcd();
  out.etcd_member = from.etcd_member();
  return out;
}

wire::Member to_wire(const member& from) {
  wire::Member out;
  out.set_id(from.id.value);
  out.set_name(from.name);
  out.set_disk(from.disk.value);
  out.set_address(from.address);
  out.set_http(from.http);
  out.set_level(from.level);
  for (const auto& name : from.protocols)
    out.add_protocols(name);
  out.set_zone(from.zone);
  for (const auto& name : from.machines)
    out.add_machines(name);
  out.set_holds_shards(from.holds_shards);
  out.set_etcd(from.etcd);
  out.set_etcd_member(from.etcd_member);
  return out;
}

std::vector<member> members_of(const wire::Epoch& record) {
  std::vector<member> out;
  for (const auto& m : record.members())
    out.push_back(member_of(m));
  return out;
}

std::vector<member> observers_of(const wire::Epoch& record) {
  std::vector<member> out;
  for (const auto& o : record.observers()) {
    out.push_back(member_of(o.node()));
    out.back().purpose = static_cast<observer_purpose>(o.purpose());
  }
  return out;
}

std::map<std::string, std::string> options_of(const wire::Epoch& record) {
  std::map<std::string, std::string> out;
  for (const auto& option : record.options())
    out[option.name()] = option.value();
  return out;
}

bool is_member(const wire::Epoch& record, node_id node) {
  return find_member(record, node.value) != nullptr;
}

bool is_large_cluster(const wire::Epoch& record) {
  return record.level() >= shards_level &&
         record.observers_size() > static_cast<int>(limits::small_cluster_observers_max);
}

const wire::Member* find_disk(const wire::Epoch& record, disk_id disk) {
  for (const auto& m : record.members())
    if (m.disk() == disk.value)
      return &m;
  for (const auto& o : record.observers())
    if (o.node().disk() == disk.value)
      return &o.node();
  return nullptr;
}

std::string names_of(const wire::Epoch& record) {
  std::vector<std::string> names;
  for (const auto& m : record.members())
    names.push_back(m.name() + (m.http().empty() ? "" : " (" + m.http() + ")"));
  return listed(names);
}

wire::Epoch forced_epoch(const wire::Epoch& now, const wire::Member& alone, log_index at) {
  constexpr std::uint64_t sessions_apart = std::uint64_t{1} << 40;
  wire::Epoch next = now;
  next.clear_members();
  next.clear_observers();
  next.clear_former();
  *next.add_members() = alone;
  next.clear_listings();
  if (const auto* own = listing_of(now, disk_id{alone.disk()}))
    *next.add_listings() = *own;
  next.set_number(now.number() + 1);
  next.set_start(at.value);
  next.set_next_node(std::max(now.next_node(), alone.id() + 1));
  next.set_sessions_from(now.sessions_from() + sessions_apart);
  return next;
}

change_result execute_change(const wire::Epoch& now, std::string_view change, log_index at) {
  wire::Change asked;
  if (!asked.ParseFromArray(change.data(), static_cast<int>(change.size())))
    return refused(errc::invalid_command, "this change of the cluster cannot be read");
  if (now.plan() != 0)
    return change_shard(now, asked, at);
  if (now.level() >= listings_level && is_listing_change(asked))
    return change_listings(now, asked, admit);
  switch (asked.kind()) {
  case wire::Change::ADMIT:
    return admit(now, asked.node());
  case wire::Change::DISMISS:
    return dismiss(now, asked.node().node().id());
  case wire::Change::RECONFIGURE:
    return reconfigure(now, asked, at);
  case wire::Change::RENEW:
    return renew(now, asked.node().node());
  default:
    return refused(errc::invalid_command, "this version does not know such a change of the cluster");
  }
}

}  // namespace quorate
