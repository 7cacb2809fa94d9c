// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/placement/admin_decision.hpp"

#include "actors/spelling.hpp"
#include "actors/wording.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/members/member_features.hpp"
#include "runtime/placement/cluster_state.hpp"
#include "runtime/placement/split_request.hpp"
#include "runtime/shards/drain_cancellation.hpp"
#include "runtime/shards/map_commands.hpp"
#include "runtime/shards/map_identity.hpp"
#include "runtime/shards/pool_members.hpp"
#include "runtime/shards/shard_ancestry.hpp"
#include "runtime/shards/shard_room.hpp"

#include <algorithm>

namespace quorate {

namespace {

/// For a node that has just started to describe itself and be heard.
constexpr duration nodes_settle_within = std::chrono::seconds{2};
/// For a new epoch record to get from the replica to the planner.
constexpr duration record_arrives_within = std::chrono::milliseconds{100};
/// With few batches in flight, the writes to a shard share batches.
constexpr std::string_view shard_window = "2";
constexpr std::size_t excuses_max = 5;

std::string counted(std::size_t count, std::string_view noun) {
  return std::to_string(count).append(" ").append(noun).append(count == 1 ? "" : "s");
}

/// Replaces `name` by its spelling in `known`.
status resolve_setting(std::string& name, const std::set<std::string>& known, std::string_view what) {
  name = std::string{spelling::resolve(name, known)};
  if (known.contains(name))
    return {};
  return failure{errc::invalid_command, "unknown " + std::string{what} + " " + quoted(name) +
                                            "; known: " + listed(std::vector(known.begin(), known.end()))};
}

void set_protocol_options(shards::Keyspace& keyspace, const wire::Epoch& record, const planner_setup& setup) {
  std::map<std::string, std::string> options;
  if (keyspace.protocol() == record.protocol())
    options = options_of(record);
  auto with_window = options;
  with_window.try_emplace("window", shard_window);
  const auto* ordering = setup.find_protocol ? setup.find_protocol(keyspace.protocol()) : nullptr;
  if (ordering != nullptr && ordering->check_options != nullptr && !ordering->check_options(with_window))
    options = std::move(with_window);
  keyspace.clear_options();
  for (const auto& [name, value] : options) {
    auto& option = *keyspace.add_options();
    option.set_name(name);
    option.set_value(value);
  }
}

/// Why the node cannot take a replica of the keyspace; empty if it can.
std::string excuse_of(const node_state& node, const shards::Keyspace& keyspace, const shard_map& map) {
  if (node.is_described() && !node.described->holds_shards())
    return "has shards = false";
  if (map.is_draining(node.id) || node.standing == node_standing::leaving)
    return "is being removed";
  if (node.unheard || node.unreachable)
    return "is unreachable";
  if (node.joining || !node.is_described())
    return "is still joining";
  if (!node.can_run(keyspace))
    return "lacks the machine " + quoted(keyspace.machine()) + " or the protocol " +
           quoted(keyspace.protocol());
  return node.full ? "has a full disk" : "";
}

/// What may keep a node that takes replicas from taking all that it is offered; empty if nothing does.
std::string limit_of(const node_state& node, std::uint64_t keyspace_bytes) {
  const auto room = node.room();
  if (room.free_bytes && keyspace_bytes > 0 && *room.free_bytes < space_for_copy(keyspace_bytes))
    return "has disk space for only " + std::to_string(*room.free_bytes >> 20) + " MiB of replicas";
  if (room.replicas_max && *room.replicas_max < limits::replicas_of_node_max)
    return "holds at most " + counted(*room.replicas_max, "replica") + " (ulimit -n)";
  return {};
}

failure unknown_keyspace_failure(const std::string& name) {
  return {errc::no_such_keyspace,
          "there is no keyspace " + quoted(name) + "; see `quorate keyspace list` or GET /keyspaces"};
}

/// A node that has not described itself yet is taken to hold shards.
std::uint32_t one_shard_per_node(const wire::Epoch& record) {
  const auto holders = std::ranges::count_if(nodes_in(record), [](const auto& node) {
    return node.second->zone().empty() || node.second->holds_shards();
  });
  return std::clamp(static_cast<std::uint32_t>(holders), std::uint32_t{1}, limits::shards_max);
}

/// Programs repeat their request at each start, with the number of shards that the keyspace began with.
bool precedes_split(std::uint32_t shards, const shards::Keyspace& keyspace) {
  return keyspace.split_from() != 0 && shards < keyspace.shards() && descends_from(keyspace.shards(), shards);
}

status check_lasting_settings(const shards::Keyspace& existing, const shards::Keyspace& wanted) {
  const auto lead =
      "the keyspace " + quoted(existing.name()) + " exists with " + counted(existing.shards(), "shard");
  if (existing.machine() != wanted.machine())
    return failure{errc::keyspace_exists, lead + " and the machine " + quoted(existing.machine()) +
                                              ", which cannot change; use another name, or drop it first"};
  if (existing.shards() == wanted.shards())
    return {};
  if (wanted.shards() < existing.shards())
    return failure{errc::keyspace_exists,
                   lead +
                       ", and shards cannot be merged; omit the number, use another name, or drop it first"};
  const auto can_reach = descends_from(wanted.shards(), existing.shards());
  return failure{errc::keyspace_exists,
                 lead + ", which this request cannot change; " +
                     (can_reach ? "run" : "use another name, drop it first, or double them with") +
                     " `quorate keyspace split " + existing.name() +
                     (can_reach ? " --shards=" + std::to_string(wanted.shards()) : "") +
                     "` or POST /keyspaces/" + existing.name() + "/split"};
}

/// The decisions for one request.
class admin_judge {
public:
  admin_judge(const shard_view& view, const planner_setup& setup)
      : view_(view), map_(*view.map), setup_(setup), nodes_(node_states(view, setup)) {}

  [[nodiscard]] admin_decision put(const shards::Keyspace& asked, bool configured) const {
    if (view_.record->level() < shards_level)
      return {failure{errc::not_spoken, level_required("A keyspace", shards_level)}, record_arrives_within};
    if (configured && map_.was_used(asked.name()))
      return {};
    if (asked.auto_shards() && view_.record->level() < shard_split_level)
      return {failure{errc::not_spoken, level_required("A keyspace with shards = auto", shard_split_level)},
              record_arrives_within};
    const auto* existing = map_.find(asked.name());
    if (existing != nullptr && existing->settings.dropping())
      return {failure{errc::keyspace_exists,
                      "the keyspace " + quoted(asked.name()) +
                          " is being dropped; retry when it is gone, or drop it with force=true"}};
    auto settings =
        settings_for(asked, existing != nullptr ? &existing->settings : nullptr, *view_.record, setup_);
    if (auto* wrong = std::get_if<failure>(&settings))
      return {std::move(*wrong)};
    const auto& keyspace = std::get<shards::Keyspace>(settings);
    return existing != nullptr ? change(existing->settings, keyspace) : create(keyspace, configured);
  }

  [[nodiscard]] admin_decision drop(const std::string& name, bool force) const {
    const auto* existing = map_.find(name);
    if (existing == nullptr)
      return {unknown_keyspace_failure(name)};
    shards::Command command;
    command.mutable_drop()->set_name(name);
    command.mutable_drop()->set_created(existing->settings.created());
    // A shard without replicas can never report its end, and one that is being restored has no clients to stop.
    const auto has_no_replica = [](const shard_row& row) { return row->lost() && row->target().empty(); };
    const auto is_idle = [&](const shard_row& row) {
      return (row->upload() != 0 || row->ended()) && !map_.unsealed_parent(*row);
    };
    command.mutable_drop()->set_force(force || std::ranges::any_of(existing->shards, has_no_replica) ||
                                      std::ranges::all_of(existing->shards, is_idle));
    return {std::move(command)};
  }

  [[nodiscard]] admin_decision split(const keyspace_admin& request) const {
    const auto* existing = map_.find(request.keyspace.name());
    if (existing == nullptr)
      return {unknown_keyspace_failure(request.keyspace.name())};
    if (view_.record->level() < shard_split_level)
      return {failure{errc::not_spoken, level_required("Splitting a keyspace", shard_split_level)},
              record_arrives_within};
    return decide_split(request, *existing, view_, nodes_);
  }

  [[nodiscard]] admin_decision cancel_drain(const std::string& name) const {
    shards::Command command;
    auto known = false;
    for (const auto& node : nodes_) {
      known = known || node.described->name() == name;
      if (node.described->name() == name && map_.is_draining(node.id))
        command.mutable_undrain()->add_nodes(node.id.value);
    }
    if (!known)
      return {failure{errc::no_such_node, "the cluster has no node " + quoted(name) +
                                              "; if it has been removed already, start it with --join"}};
    if (!command.has_undrain())
      return {};
    if (view_.record->level() < drain_cancellation_level)
      return {failure{errc::not_spoken,
                      level_required("Cancelling the removal of " + name, drain_cancellation_level)},
              record_arrives_within};
    return {std::move(command)};
  }

  /// `resume`: the drain must have begun already.
  [[nodiscard]] admin_decision drain(const std::string& name, bool force, bool resume) {
    shards::Command command;
    auto& drain = *command.mutable_drain();
    drain.set_expect(map_.version());
    drain.set_force(force);
    // The mark also makes the node fail its readiness probe.
    auto may_hold = removal_delay_in(view_, setup_.shards.removal_delay) > duration{};
    auto begun = true;
    // While a member is being replaced, two nodes have its name.
    for (auto& node : nodes_)
      if (node.described->name() == name) {
        drain.add_nodes(node.id.value);
        // A node without replicas could get some before it is removed.
        may_hold = may_hold || node.standing != node_standing::leaving || !map_.held_by(node.id).empty();
        begun = begun && map_.is_draining(node.id);
        node.standing = node_standing::leaving;
      }
    if (resume && !begun)
      return {removal_cancelled(name)};
    if (!may_hold || drain.nodes().empty())
      return {};
    if (view_.record->members_size() == 1 && view_.record->members(0).name() == name)
      return {
          failure{errc::bad_members, "the member list must not be empty: " + name + " is the last member"}};
    if (force || begun)
      return {std::move(command)};
    // The targets do not show replicas that were just added and are not planned yet.
    for (const auto& entry : map_.keyspaces()) {
      const auto& settings = entry.second.settings;
      std::uint32_t staying = 0;
      auto needed = false;
      for (const auto& node : nodes_) {
        const auto able = node.described->holds_shards() && node.can_run(settings);
        staying += able && node.standing != node_standing::leaving ? 1 : 0;
        needed = needed || (able && node.described->name() == name);
      }
      if (needed && !settings.dropping() && staying < settings.replicas())
        return too_few(settings, "without " + name + ", ");
    }
    const auto placed = place(placement_of(map_, nodes_));
    for (const auto& keyspace : placed)
      for (const auto& shard : keyspace.shards)
        if (!shard.fixed && std::ranges::find_first_of(shard.target, drain.nodes(), {}, &node_id::value) !=
                                shard.target.end())
          return too_few(map_.find(keyspace.name)->settings, "without " + name + ", ");
    return {std::move(command), {}, true};
  }

private:
  [[nodiscard]] std::vector<placement_keyspace> place(std::vector<placement_keyspace> keyspaces) const {
    place_replicas(placement_nodes(nodes_), keyspaces);
    return keyspaces;
  }

  /// Places the keyspace's shards around those of the other keyspaces. Returns nothing if there are too few
  /// nodes.
  [[nodiscard]] std::optional<placement_keyspace> place_alone(const shards::Keyspace& settings) const {
    auto keyspaces = placement_of(map_, nodes_);
    auto own = placement_of(settings, nodes_);
    own.shards.resize(settings.shards());
    if (const auto old = std::ranges::find(keyspaces, own.name, &placement_keyspace::name);
        old != keyspaces.end()) {
      own.shards = std::move(old->shards);
      keyspaces.erase(old);
    }
    for (auto& other : keyspaces)
      for (auto& shard : other.shards)
        shard.fixed = true;
    keyspaces.push_back(std::move(own));
    auto placed = std::move(place(std::move(keyspaces)).back());
    const auto is_short = [&](const placement_shard& shard) {
      return !shard.fixed && shard.target.size() < placed.replicas;
    };
    if (std::ranges::any_of(placed.shards, is_short))
      return std::nullopt;
    return placed;
  }

  /// `also_unheard`: count nodes that have been silent for long, since they may be starting.
  [[nodiscard]] duration settling(bool also_unheard) const {
    const auto unsettled = std::ranges::any_of(nodes_, [&](const node_state& node) {
      return node.standing == node_standing::absent && (also_unheard || !node.unheard);
    });
    return unsettled ? nodes_settle_within : duration{0};
  }

  [[nodiscard]] admin_decision too_few(const shards::Keyspace& keyspace, const std::string& lead = {}) const {
    std::vector<std::string> excuses;
    std::size_t able = 0;
    for (const auto& node : nodes_)
      if (const auto excuse = excuse_of(node, keyspace, map_); excuse.empty())
        ++able;
      else if (excuses.size() < excuses_max)
        excuses.push_back(node.described->name() + " " + excuse);
    std::uint64_t bytes = 0;
    if (const auto* existing = map_.find(keyspace.name()))
      for (const auto& row : existing->shards)
        bytes += shard_bytes(*row, view_.reports);
    auto limited = false;
    for (const auto& node : nodes_)
      if (const auto limit = limit_of(node, bytes);
          able >= keyspace.replicas() && !limit.empty() && excuse_of(node, keyspace, map_).empty()) {
        limited = true;
        if (excuses.size() < excuses_max)
          excuses.push_back(node.described->name() + " " + limit);
      }
    auto why = lead + "the keyspace " + quoted(keyspace.name()) + " needs ";
    if (able < keyspace.replicas())
      why += counted(keyspace.replicas(), "node") + " for its replicas, but has " + std::to_string(able);
    else
      why += "room for " + counted(std::size_t{keyspace.shards()} * keyspace.replicas(), "replica") + " on " +
             counted(able, "node") +
             (limited ? ", but these are short of resources"
                      : ", but a node holds at most " + std::to_string(limits::replicas_of_node_max) +
                            " of all keyspaces");
    if (!excuses.empty())
      why += " (" + listed(excuses) + ")";
    why += able < keyspace.replicas() ? "; add nodes, or use fewer replicas"
           : limited                  ? "; give them more, add nodes, or use fewer shards"
                                      : "; add nodes, or use fewer shards";
    if (!lead.empty())
      why +=
          ". If the node is gone for good, quorate member remove --force (force=true over HTTP) removes it "
          "at once, and its shards have one replica less until a node is added";
    return {failure{errc::too_few_nodes, std::move(why)}, settling(true), true};
  }

  [[nodiscard]] admin_decision create(const shards::Keyspace& keyspace, bool configured) const {
    if (map_.keyspaces().size() >= limits::keyspaces_max)
      return {failure{errc::invalid_command, "the cluster has " + std::to_string(limits::keyspaces_max) +
                                                 " keyspaces, which is the limit; drop one first"}};
    const auto placed = place_alone(keyspace);
    if (!placed)
      return too_few(keyspace);
    shards::Command command;
    auto& create = *command.mutable_create();
    *create.mutable_keyspace() = keyspace;
    create.set_once(configured);
    for (const auto& shard : placed->shards) {
      auto& target = *create.add_targets();
      for (const auto node : shard.target)
        target.add_ids(node.value);
    }
    return {std::move(command), settling(configured), true};
  }

  [[nodiscard]] admin_decision change(const shards::Keyspace& before, const shards::Keyspace& after) const {
    const auto grows = after.replicas() > before.replicas();
    if (!grows && after.replicas() == before.replicas() && after.protocol() == before.protocol() &&
        after.auto_shards() == before.auto_shards())
      return {};
    for (const auto& node : nodes_)
      if (node.can_run(before) && !node.can_run(after) &&
          std::ranges::any_of(map_.find(before.name())->shards,
                              [&](const shard_row& row) { return is_target(*row, node.id); }))
        return {failure{errc::not_spoken, node.described->name() + " runs a program that does not have " +
                                              quoted(after.protocol()) + "; upgrade it first"}};
    // Placement falls back on leaving members, which could then never be removed.
    const auto staying = std::ranges::count_if(nodes_, [&](const node_state& node) {
      return node.standing != node_standing::leaving && node.can_run(after);
    });
    if (grows && (static_cast<std::uint32_t>(staying) < after.replicas() || !place_alone(after)))
      return too_few(after);
    shards::Command command;
    *command.mutable_change()->mutable_keyspace() = after;
    return {std::move(command), {}, grows};
  }

  const shard_view& view_;
  const shard_map& map_;
  const planner_setup& setup_;
  std::vector<node_state> nodes_;
};

}  // namespace

std::variant<shards::Keyspace, failure> settings_for(const shards::Keyspace& asked,
                                                     const shards::Keyspace* existing,
                                                     const wire::Epoch& record, const planner_setup& setup) {
  shards::Keyspace keyspace;
  if (existing != nullptr) {
    keyspace = *existing;
  } else {
    keyspace.set_shards(asked.auto_shards() ? one_shard_per_node(record) : keyspace_defaults::shards);
    keyspace.set_replicas(keyspace_defaults::replicas);
    keyspace.set_machine(std::string{keyspace_defaults::machine});
    keyspace.set_protocol(record.protocol());
  }
  std::set<std::string> machines;
  std::set<std::string> protocols{record.protocol(), keyspace.protocol()};
  if (existing != nullptr)
    machines.insert(existing->machine());
  for (const auto& [name, factory] : setup.shards.machines)
    machines.insert(name);
  for (const auto& [id, node] : nodes_in(record)) {
    machines.insert(node->machines().begin(), node->machines().end());
    protocols.insert(node->protocols().begin(), node->protocols().end());
  }
  std::erase_if(protocols, is_feature_entry);
  if (setup.find_protocol && setup.find_protocol(asked.protocol()) != nullptr)
    protocols.insert(asked.protocol());

  keyspace.set_name(asked.name());
  const auto shards = existing != nullptr && precedes_split(asked.shards(), *existing) ? 0 : asked.shards();
  if (shards != 0)
    keyspace.set_shards(shards);
  if (asked.auto_shards() || shards != 0)
    keyspace.set_auto_shards(asked.auto_shards());
  if (asked.replicas() != 0)
    keyspace.set_replicas(asked.replicas());
  if (!asked.machine().empty())
    keyspace.set_machine(asked.machine());
  if (!asked.protocol().empty())
    keyspace.set_protocol(asked.protocol());
  if (auto wrong = check_keyspace(keyspace))
    return *std::move(wrong);
  if (auto wrong = resolve_setting(*keyspace.mutable_machine(), machines, "machine"))
    return *std::move(wrong);
  if (auto wrong = resolve_setting(*keyspace.mutable_protocol(), protocols, "protocol"))
    return *std::move(wrong);
  if (auto wrong = existing != nullptr ? check_lasting_settings(*existing, keyspace) : status{})
    return *std::move(wrong);
  if (existing == nullptr || existing->protocol() != keyspace.protocol())
    set_protocol_options(keyspace, record, setup);
  if (existing == nullptr && record.level() >= keyspace_identity_level)
    keyspace.set_numbers_from(asked.numbers_from());
  if (existing == nullptr)
    for (auto& entry : features_for(keyspace, record))
      keyspace.add_features(std::move(entry));
  return keyspace;
}

admin_decision decide_admin(const keyspace_admin& request, bool configured, const shard_view& view,
                            const planner_setup& setup) {
  admin_judge judge{view, setup};
  switch (request.what) {
  case keyspace_admin::action::put:
    return judge.put(request.keyspace, configured);
  case keyspace_admin::action::drop:
    return judge.drop(request.keyspace.name(), request.force);
  case keyspace_admin::action::drain:
    return judge.drain(request.node, request.force, request.resume);
  case keyspace_admin::action::cancel_drain:
    return judge.cancel_drain(request.node);
  case keyspace_admin::action::split:
  case keyspace_admin::action::cancel_split:
    return judge.split(request);
  case keyspace_admin::action::await_removal:
    break;
  }
  return {failure{errc::invalid_command, "unknown request about keyspaces"}};
}

std::vector<waiting_keyspace> waiting_keyspaces_in(const shard_view& view, const planner_setup& setup) {
  std::vector<waiting_keyspace> waiting;
  for (const auto& configured : setup.shards.keyspaces) {
    if (view.map->was_used(configured.name()))
      continue;
    auto& one = waiting.emplace_back(waiting_keyspace{configured, "it is being created"});
    if (auto settings = settings_for(configured, nullptr, *view.record, setup);
        std::holds_alternative<shards::Keyspace>(settings))
      one.settings = std::get<shards::Keyspace>(std::move(settings));
    const auto decision = admin_judge{view, setup}.put(configured, true);
    if (const auto* obstacle = std::get_if<failure>(&decision.outcome))
      one.why = obstacle->message;
    else if (!view.majority)
      one.why = "no majority of the voting members is reachable";
  }
  return waiting;
}

}  // namespace quorate
