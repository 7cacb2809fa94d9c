// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/placement/split_request.hpp"

#include "actors/wording.hpp"
#include "runtime/shards/capacity_status.hpp"
#include "runtime/shards/shard_ancestry.hpp"

#include <algorithm>

namespace quorate {

namespace {

/// "the keyspace "users" has 3 shards".
std::string present_count_text(const shards::Keyspace& keyspace) {
  return "the keyspace " + quoted(keyspace.name()) + " has " + std::to_string(keyspace.shards()) +
         (keyspace.shards() == 1 ? " shard" : " shards");
}

status check_requested_count(const shards::Keyspace& keyspace, std::uint32_t wanted) {
  if (wanted <= limits::shards_max && descends_from(wanted, keyspace.shards()))
    return {};
  std::vector<std::string> possible;
  for (auto count = 2 * keyspace.shards(); count <= limits::shards_max; count *= 2)
    possible.push_back(std::to_string(count));
  return failure{errc::invalid_command,
                 present_count_text(keyspace) + ", and cannot get " + std::to_string(wanted) + ": " +
                     (wanted < keyspace.shards() ? "shards cannot be merged"
                      : possible.empty()         ? "the limit is " + std::to_string(limits::shards_max)
                                         : "a split doubles them, so choose one of " + listed(possible))};
}

/// Checks the first doubling node by node, and the last one in total, since the shards spread in between.
status check_split_room(const keyspace_entry& keyspace, std::uint32_t wanted, const shard_view& view,
                        std::span<const node_state> nodes) {
  const auto& settings = keyspace.settings;
  const capacity_status capacity{view};
  const auto lead = "there is no room to split the keyspace " + quoted(settings.name()) + ": ";
  if (const auto why = capacity.why_cannot_double(keyspace, false);
      !why.empty() && !view.map->is_splitting(keyspace))
    return failure{errc::too_few_nodes, lead + why + "; make room there, or add nodes"};
  std::map<node_id, std::uint64_t> others;
  for (const auto& row : view.map->rows())
    if (row->keyspace() != settings.name())
      for (const auto& node : row->target())
        ++others[node_id{node.id()}];
  std::uint64_t room = 0;
  for (const auto& node : nodes)
    if (const std::uint64_t limit = *capacity.room_of(node.id).replicas_max;
        node.standing != node_standing::leaving && node.can_run(settings))
      room += limit - std::min(limit, others[node.id]);
  const auto needed = std::uint64_t{wanted + wanted / 2} * settings.replicas();
  if (needed <= room)
    return {};
  return failure{errc::too_few_nodes, lead + std::to_string(wanted) +
                                          " shards and those that they replace have " +
                                          std::to_string(needed) + " replicas, but the nodes can take " +
                                          std::to_string(room) + "; add nodes, or choose fewer shards"};
}

}  // namespace

admin_decision decide_split(const keyspace_admin& request, const keyspace_entry& keyspace,
                            const shard_view& view, std::span<const node_state> nodes) {
  const auto& settings = keyspace.settings;
  shards::Command command;
  auto& split = *command.mutable_split();
  split.set_name(settings.name());
  split.set_created(settings.created());
  if (request.what == keyspace_admin::action::cancel_split) {
    if (settings.dropping() || (settings.split_to() == 0 && settings.split_refusal().empty()))
      return {};
    split.set_shards(settings.shards());
    return {std::move(command)};
  }
  const auto refusal = [&](const std::string& state) {
    return admin_decision{
        failure{errc::precondition_failed, "the keyspace " + quoted(settings.name()) + " " + state}};
  };
  if (settings.dropping())
    return refusal("is being dropped, so it cannot be split");
  const auto ordered = std::max(settings.shards(), settings.split_to());
  auto wanted = request.keyspace.shards();
  if (wanted == 0)
    wanted = view.map->is_splitting(keyspace) ? ordered : 2 * settings.shards();
  if (auto wrong = check_requested_count(settings, wanted))
    return {*std::move(wrong)};
  split.set_shards(wanted);
  split.set_force(request.force);
  // A request also clears a refusal, and makes a parent that has refused try again.
  if (wanted <= ordered)
    return {.outcome = std::move(command), .is_ordered = settings.split_refusal().empty()};
  if (std::ranges::any_of(keyspace.shards, [](const shard_row& row) { return row->lost(); }))
    return refusal("has shards that are lost or being restored; recover or restore them before a split");
  if (auto wrong = check_split_room(keyspace, wanted, view, nodes))
    return {*std::move(wrong)};
  return {std::move(command)};
}

std::optional<status> result_of_split(const shards::Command::Split& split, const shard_map& map) {
  const auto* keyspace = map.find(split.name());
  if (keyspace == nullptr || keyspace->settings.created() != split.created() || keyspace->settings.dropping())
    return status{failure{errc::no_such_keyspace,
                          "the keyspace " + quoted(split.name()) + " was dropped during its split"}};
  const auto& settings = keyspace->settings;
  if (std::max(settings.shards(), settings.split_to()) < split.shards())
    return status{failure{
        errc::precondition_failed,
        present_count_text(settings) + ", because its split was " +
            (settings.split_refusal().empty() ? "cancelled" : "refused: " + settings.split_refusal())}};
  const auto is_pending = [&](const shard_row& row) { return is_taking_over(*row, map); };
  if (settings.shards() < split.shards() ||
      (settings.shards() == split.shards() && std::ranges::any_of(keyspace->shards, is_pending)))
    return std::nullopt;
  return std::optional<status>{std::in_place};
}

}  // namespace quorate
