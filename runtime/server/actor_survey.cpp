// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/actor_survey.hpp"

#include "actors/storage_failure.hpp"
#include "runtime/framework/effects/effect_admin.hpp"
#include "runtime/framework/effects/event_table.hpp"
#include "runtime/framework/replicated/actor_features.hpp"
#include "runtime/machines/actor_machine.hpp"
#include "runtime/machines/services.hpp"
#include "runtime/observe/console_feed.hpp"
#include "runtime/recovery/disk_shard_stores.hpp"
#include "runtime/state/machine_view.hpp"
#include "runtime/transport/accounts.hpp"

#include <algorithm>
#include <set>

namespace quorate {

namespace {

actor_figures::age age_between(std::uint64_t from_ms, std::uint64_t to_ms) {
  return actor_figures::age{static_cast<std::int64_t>(std::max(from_ms, to_ms) - from_ms)};
}

void add_oldest_messages(actor_figures::group& group, const store_view& rows, bool is_local,
                         std::uint64_t now_ms) {
  effect_wire::Inspection wanted;
  wanted.mutable_of()->set_table(is_local ? effect_wire::Selection::INBOX : effect_wire::Selection::OUTBOX);
  wanted.set_limit(16);
  const auto oldest = list_effects(rows, wanted);
  std::set<std::string_view> targets;
  for (const auto& letter : oldest.letters())
    if (targets.insert(letter.to().actor()).second)
      group.oldest_messages.push_back(
          {letter.to().actor(),
           is_local || letter.within_keyspace() ? group.keyspace : letter.to().keyspace(),
           age_between(letter.time_ms(), now_ms), is_local});
}

void add_consumers(actor_figures::group& group, const store_view& rows, const effect_wire::Head& head,
                   std::uint64_t now_ms) {
  effect_wire::Inspection wanted;
  wanted.mutable_of()->set_table(effect_wire::Selection::CONSUMERS);
  wanted.set_limit(limits::inspected_rows_max);
  const auto cursors = list_effects(rows, wanted);
  for (const auto& one : cursors.consumers())
    group.consumers.push_back(
        {one.actor(), one.name(),
         age_between(one.has_waiting_since_ms() ? one.waiting_since_ms() : now_ms, now_ms),
         blocks_publishing(head, one.state().cursor())});
}

/// Returns nothing if there is nothing to report.
std::optional<actor_figures::group> survey_group(actor_figures::group group, const rocks_store& state,
                                                 std::span<const replicated_actor> actors) {
  const auto rows = view_of_service(std::make_shared<machine_view>(state.recent_view()), actor_service);
  const auto head = read_effects_head(*rows);
  for (const auto& actor : actors)
    if (!actor.keyspace && std::ranges::count(head.unbound(), actor.name) > 0)
      group.unbound.push_back(actor.name);
    else if (actor.keyspace && *actor.keyspace != group.keyspace && !is_copy_of(head, *actor.keyspace) &&
             actor_features::has_rows(*rows, actor.name))
      group.misplaced.push_back(actor.name);
  if (head.now_ms() == 0)
    return group.misplaced.empty() ? std::nullopt : std::optional{std::move(group)};
  const auto now_ms = static_cast<std::uint64_t>(console_time());
  group.timers = head.timers();
  group.messages = head.letters();
  group.events = head.events();
  group.dead_letters = dead_letters_in(head);
  group.paused = head.paused();
  group.outbox_full = is_outbox_full(head);
  group.time_ahead = age_between(now_ms, head.now_ms());
  if (head.timers() > 0)
    group.timer_overdue = age_between(effect_rows::number_in(head.first_timer()), now_ms);
  if (head.outbox_first() < head.outbox_next())
    add_oldest_messages(group, *rows, false, now_ms);
  if (head.inbox_first() < head.inbox_next())
    add_oldest_messages(group, *rows, true, now_ms);
  add_consumers(group, *rows, head, now_ms);
  return group;
}

}  // namespace

actor_survey::actor_survey(const state_machine& machine, const node_storage& storage)
    : machine_(machine), storage_(storage) {
  if (auto* meters = meters_of(machine))
    meters->clock = &account_now;
}

std::vector<actor_figures::group> actor_survey::read_groups(const shard_board::contents& shards) const {
  std::vector<actor_figures::group> groups;
  const auto add = [&](const std::string& keyspace, std::uint32_t shard, const rocks_store& state) {
    try {
      if (auto group = survey_group({keyspace, shard}, state, actors_of(machine_)))
        groups.push_back(std::move(*group));
    } catch (const storage_failure&) {
      return;  // the store reports it, and the figures of the others are still of use
    }
  };
  add({}, 0, *storage_.state);
  if (!shards.view)
    return groups;
  const auto& keyspaces = shards.view->map->keyspaces();
  for (const auto& [id, replica] : shards.replicas) {
    const auto keyspace = keyspaces.find(replica.keyspace);
    if (keyspace == keyspaces.end() || keyspace->second.settings.machine() != actor_machine_name ||
        !replica.replica.epoch || !replica.replica.member)
      continue;
    // A parent's number is also that of one of the keyspace's present shards.
    if (const auto row = shards.view->map->find(id); !row || is_parent(*row))
      continue;
    if (const auto state = std::dynamic_pointer_cast<rocks_store>(storage_.shards->find(id)))
      add(replica.keyspace, replica.shard, *state);
  }
  return groups;
}

actor_figures actor_survey::figures(const shard_board::contents& shards) const {
  // Keeps the cost of polling independent of the number of shards.
  constexpr duration kept_per_shard = std::chrono::milliseconds{10};
  actor_figures figures;
  const auto actors = actors_of(machine_);
  if (actors.empty())
    return figures;
  const auto& meters = meters_of(machine_)->of;
  for (std::size_t i = 0; i < actors.size(); ++i)
    figures.actors.push_back({actors[i].name, actors[i].keyspace, meters[i].queries, meters[i].rejections,
                              meters[i].exceptions, meters[i].commands.get(),
                              meters[i].timer_lateness.get()});
  const std::lock_guard lock{mutex_};
  if (const auto now = std::chrono::steady_clock::now(); now >= groups_expire_) {
    groups_ = read_groups(shards);
    groups_expire_ = now + kept_per_shard * std::ssize(shards.replicas);
  }
  figures.groups = groups_;
  return figures;
}

}  // namespace quorate
