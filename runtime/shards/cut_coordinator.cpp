// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/shards/cut_coordinator.hpp"

#include "actors/ensure.hpp"
#include "actors/wording.hpp"
#include "runtime/shards/map_identity.hpp"
#include "runtime/shards/map_split.hpp"

#include <algorithm>
#include <utility>

namespace quorate::cuts {

namespace {

std::string name_of_group(const shard_row& row) {
  if (!row)
    return "the data outside keyspaces";
  const auto name = is_parent(*row) ? "the parent of shards " + std::to_string(2 * row->shard()) + " and " +
                                          std::to_string(2 * row->shard() + 1)
                                    : "shard " + std::to_string(row->shard());
  return name + " of the keyspace " + quorate::quoted(row->keyspace());
}

status check_can_be_cut(const shard_row& row) {
  if (row->dropping() || row->upload() != 0)
    return failure{errc::keyspace_exists,
                   name_of_group(row) + " is being dropped or restored; retry when that has finished"};
  if (row->lost())
    return failure{errc::no_quorum,
                   name_of_group(row) + " has no data; restore, recover or drop the keyspace first"};
  return std::nullopt;
}

/// Whether a restore has created the keyspace, and none of its shards has served yet.
bool has_never_served(const keyspace_entry& keyspace) {
  const auto is_waiting = [](const shard_row& row) { return is_placeholder(*row) || row->upload() != 0; };
  // Otherwise the uploads replace shards that had data.
  const auto is_as_created = [&](const shard_row& row) {
    return row->first().plan() <= keyspace.settings.created();
  };
  return keyspace.settings.restored_from() != 0 && std::ranges::all_of(keyspace.shards, is_waiting) &&
         std::ranges::any_of(keyspace.shards, is_as_created);
}

}  // namespace

client_request request_for(const shard_row& row, const Command& command) {
  client_request request;
  request.body = payload{command.SerializeAsString()};
  request.from_node = request.about_cut = request.frees_space = true;
  if (row)
    request.shards = {row->keyspace(), shard_selector::scope::shard, row->shard(), {}, row->shards()};
  return request;
}

coordinator::coordinator(const shard_map& map, std::string_view keyspace, std::chrono::milliseconds hold_max,
                         omissions allowed)
    : layout_(layout_of(map)), hold_max_(hold_max), allowed_(allowed) {
  ENSURE(keyspace.empty() || allowed == omissions::none,
         "the cut of one keyspace could be left without a group");
  if (keyspace.empty())
    parts_.push_back({nullptr});
  for (const auto& [name, entry] : map.keyspaces())
    if (keyspace.empty() || name == keyspace)
      add_keyspace(map, entry);
  if (parts_.empty())
    failed_ = failure{errc::no_such_keyspace, "there is no keyspace " + quorate::quoted(keyspace)};
  if (!failed_)
    begin_round(Command::PROBE);
}

void coordinator::add_keyspace(const shard_map& map, const keyspace_entry& keyspace) {
  const auto is_unused = keyspace.settings.dropping() || has_never_served(keyspace);
  for (const auto& shard : keyspace.shards) {
    const auto parent = serving_parent(*shard, map);
    const auto row = parent && !shard->dropping() ? parent : shard;
    if (parts_.empty() || parts_.back().row != row)
      parts_.push_back({row});
    auto& group = parts_.back();
    if (row != shard)
      group.children.push_back(shard);
    auto obstacle = check_can_be_cut(row);
    if (!obstacle)
      continue;
    const auto was_not_reached = keyspace.settings.restored_from() != 0 && is_placeholder(*row);
    group.is_gap = !is_unused && !was_not_reached;
    group.missing = row->dropping()                         ? "it is being dropped"
                    : row->upload() != 0 || was_not_reached ? "its restore is unfinished"
                                                            : "it has no data";
    if (!failed_ && allowed_ < (group.is_gap ? omissions::unavailable : omissions::unused))
      failed_ = std::move(obstacle);
  }
}

bool coordinator::replace_sealed_parents() {
  auto replaced = false;
  for (auto& group : std::exchange(parts_, {})) {
    if (!group.state.has_children()) {
      parts_.push_back(std::move(group));
      continue;
    }
    ENSURE(!group.children.empty(), "a cut goes on with a sealed group whose children it does not know");
    for (const auto& child : group.children)
      parts_.push_back({child});
    replaced = true;
  }
  return replaced;
}

std::vector<client_request> coordinator::take_requests() {
  return std::exchange(unsent_, {});
}

void coordinator::begin_round(Command::Step step) {
  ENSURE(unsent_.empty(), "a round of a cut is answered before it was sent");
  ENSURE(awaited_ == 0 || step == Command::ABANDON, "a cut goes on before all groups have responded");
  step_ = step;
  round_from_ = requests_;
  Command command;
  command.set_step(step);
  command.set_id(id_);
  command.set_hold_ms(static_cast<std::uint32_t>(hold_max_.count()));
  asked_.clear();
  for (std::size_t i = 0; i < (step == Command::BEGIN ? 1 : parts_.size()); ++i)
    if (parts_[i].missing.empty())
      asked_.push_back(i);
  awaited_ = asked_.size();
  for (const auto i : asked_)
    unsent_.emplace_back(request_for(step == Command::BEGIN ? nullptr : parts_[i].row, command)).id =
        token{requests_++};
}

void coordinator::fail(failure why) {
  failed_ = std::move(why);
  if (step_ == Command::HOLD || step_ == Command::SEAL)
    begin_round(Command::ABANDON);
}

status coordinator::check(const part& group, const State& now) const {
  failure changed{errc::epoch_changed, "a keyspace was created, dropped, split or restored meanwhile"};
  if (now.group() != (group.row ? group.row->group() : 0))
    return changed;
  // A hold does not pause a seal, and the children are not held.
  if (now.has_children() && (step_ != Command::PROBE || group.children.empty()))
    return changed;
  if (step_ == Command::PROBE)
    return std::nullopt;
  if (now.id() != id_)
    return failure{errc::epoch_changed, "another backup began at the same time"};
  if (now.phase() != (step_ == Command::HOLD ? State::HELD : State::SEALED))
    return failure{errc::epoch_changed,
                   name_of_group(group.row) +
                       " resumed its writes before all others had paused; look for a slow node"};
  return step_ == Command::SEAL && !group.row && now.layout() != layout_ ? status{changed} : std::nullopt;
}

void coordinator::on(const client_reply& reply) {
  if (finished() || reply.id.value < round_from_)
    return;
  ENSURE(reply.id.value < requests_ && awaited_ > 0, "a cut gets a reply that it has not asked for");
  auto& group = parts_[asked_[reply.id.value - round_from_]];
  // A sealed parent opens no session. If it is gone for another reason, its children fail the cut.
  if (step_ == Command::PROBE && reply.code == errc::no_such_keyspace && !group.children.empty()) {
    group.state.set_has_children(true);
    return count_reply();
  }
  State now;
  if (reply.code != errc::ok || !now.ParseFromString(std::string{reply.body.view()})) {
    const std::string cause{reply.body.empty() ? to_string(reply.code) : reply.body.view()};
    if (allowed_ == omissions::unavailable && step_ == Command::PROBE && group.row) {
      group.missing = "it is unavailable: " + cause;
      group.is_gap = true;
      return count_reply();
    }
    const auto passes = reply.code == errc::unknown_outcome || reply.code == errc::no_such_keyspace;
    return fail({passes ? errc::epoch_changed : errc::no_quorum,
                 name_of_group(step_ == Command::BEGIN ? nullptr : group.row) + " is unavailable: " + cause});
  }
  if (step_ == Command::BEGIN) {
    id_ = now.issued();
  } else {
    if (auto wrong = check(group, now))
      return fail(std::move(*wrong));
    id_ = std::max(id_, now.id());
    group.state = std::move(now);
  }
  count_reply();
}

void coordinator::count_reply() {
  if (--awaited_ > 0 || step_ == Command::SEAL)
    return;
  const auto probes_again = step_ == Command::PROBE && replace_sealed_parents();
  begin_round(probes_again ? Command::PROBE : static_cast<Command::Step>(step_ + 1));
}

}  // namespace quorate::cuts
