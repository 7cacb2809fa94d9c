// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/actor_survey.hpp"

#include "actors/storage_failure.hpp"
#include "runtime/framework/effects/effect_admin.hpp"
#include "runtime/framework/effects/event_table.hpp"
#include "runtime/framework/effects/workflow_requests.hpp"
#include "runtime/framework/host/actor_placement.hpp"
#include "runtime/framework/host/actor_split.hpp"
#include "runtime/framework/replicated/actor_features.hpp"
#include "runtime/machines/actor_machine.hpp"
#include "runtime/machines/services.hpp"
#include "runtime/observe/console_feed.hpp"
#include "runtime/recovery/disk_shard_stores.hpp"
#include "runtime/server/queue_survey.hpp"
#include "runtime/state/machine_view.hpp"
#include "runtime/transport/accounts.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace quorate {

namespace {

/// What all groups together may spend on counting runs in one second: 65,536 stopped runs, or about 3,500 with tasks.
constexpr std::int64_t census_budget_per_second = 65'536;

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
        {one.actor(),
         one.name(),
         age_between(one.has_waiting_since_ms() ? one.waiting_since_ms() : now_ms, now_ms),
         blocks_publishing(head, one.state().cursor()),
         {one.state().types().begin(), one.state().types().end()}});
}

auto actor_rows_in(const rocks_store& state) {
  return view_of_service(std::make_shared<machine_view>(state.recent_view()), actor_service);
}

void add_placement(actor_figures::group& group, const replicated_actor& actor, const store_view& rows,
                   const effect_wire::Head& head) {
  const auto lacks_rule = [&](const std::string& name) {
    return !std::ranges::contains(actor.splits, name, &detail::collection_split::name);
  };
  if (!group.keyspace.empty() && std::ranges::any_of(own_collections(rows, actor.name), lacks_rule))
    group.without_rule.push_back(actor.name);
  if (!is_elsewhere(actor, group.keyspace) ||
      (!group.keyspace.empty() && actor_features::read(rows, actor.name).has_moved))
    return;
  const auto has_rows = actor_features::has_rows(rows, actor.name);
  if (!actor.keyspace && (has_rows || std::ranges::contains(head.unbound(), actor.name)))
    group.unbound.push_back(actor.name);
  else if (actor.keyspace && has_rows && !is_copy_of(head, *actor.keyspace))
    group.misplaced.push_back(actor.name);
}

/// Returns nothing if there is nothing to report.
std::optional<actor_figures::group> survey_group(actor_figures::group group, std::uint32_t shards,
                                                 const rocks_store& state,
                                                 std::span<const replicated_actor> actors) {
  const auto rows = actor_rows_in(state);
  const auto head = read_effects_head(*rows);
  for (const auto& actor : actors)
    add_placement(group, actor, *rows, head);
  if (head.now_ms() == 0)
    return group.misplaced.empty() && group.unbound.empty() && group.without_rule.empty()
               ? std::nullopt
               : std::optional{std::move(group)};
  group.isolated = head.is_isolated();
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
  for (const auto& actor : actors)
    if (actor.workflow != nullptr)
      add_queues(group, shards, *rows, actor.name, now_ms);
  return group;
}

void add_workflows(actor_figures::group& group, const run_census& census, bool has_queues) {
  for (auto& [name, counts] : census.result()) {
    if (has_queues)
      counts.tasks_by_type.clear();
    if (counts.stopped == 0 && counts.tasks_by_type.empty())
      continue;
    group.workflows.push_back({name, counts.stopped});
    for (const auto& [type, tasks] : counts.tasks_by_type)
      group.workflows.back().tasks.push_back({type, tasks.overdue, tasks.longest_wait});
  }
  add_tasks_without_workers(group);
}

void add_outdated_workers(actor_figures& figures, const outdated_workers& workers) {
  const auto now_ms = static_cast<std::uint64_t>(console_time());
  for (const auto& [names, seen_ms] : workers.seen())
    if (const auto silent = age_between(seen_ms, now_ms);
        silent < actor_figures::outdated_worker::silence_max)
      figures.outdated_workers.push_back({names.first, names.second, silent});
}

actor_figures::actor read_meter(const replicated_actor& actor, const actor_meter& meter) {
  actor_figures::actor load{actor.name,
                            actor.keyspace,
                            meter.queries,
                            meter.rejections,
                            meter.exceptions,
                            meter.commands.get(),
                            meter.timer_lateness.get()};
  load.is_workflow = actor.workflow != nullptr;
  for (std::size_t i = 0; i < actor.handlers.size(); ++i) {
    const auto& calls = meter.messages[i];
    load.messages.push_back({actor.handlers[i].name, calls.successes, calls.rejections, calls.exceptions,
                             duration{calls.time.load()}});
  }
  return load;
}

}  // namespace

struct actor_survey::held_group {
  group_id id;
  std::string keyspace;
  std::uint32_t shard = 0;
  std::uint32_t shards = 1;
  const rocks_store* state = nullptr;
  std::shared_ptr<rocks_store> owner = {};  ///< keeps the store of a shard open
};

actor_survey::actor_survey(const state_machine& machine, const node_storage& storage)
    : machine_(machine), storage_(storage) {
  if (auto* meters = meters_of(machine))
    meters->clock = &account_now;
}

std::vector<actor_survey::held_group> actor_survey::held_groups(const shard_board::contents& shards) const {
  std::vector<held_group> held{{{}, {}, 0, 1, &*storage_.state}};
  if (!shards.view)
    return held;
  const auto& keyspaces = shards.view->map->keyspaces();
  for (const auto& [id, replica] : shards.replicas) {
    const auto keyspace = keyspaces.find(replica.keyspace);
    if (keyspace == keyspaces.end() || keyspace->second.settings.machine() != actor_machine_name ||
        !replica.replica.epoch || !replica.replica.member)
      continue;
    // A parent's number is also that of one of the keyspace's present shards.
    const auto row = shards.view->map->find(id);
    if (!row || is_parent(*row))
      continue;
    if (const auto state = std::dynamic_pointer_cast<rocks_store>(storage_.shards->find(id)))
      held.push_back({id, replica.keyspace, replica.shard, row->shards(), state.get(), state});
  }
  return held;
}

void actor_survey::read_groups(const std::vector<held_group>& held) const {
  auto before = std::exchange(groups_, {});
  for (const auto& one : held) {
    try {
      if (auto group = survey_group({one.keyspace, one.shard}, one.shards, *one.state, actors_of(machine_))) {
        auto& census = before[one.id].census;
        census.begin();
        groups_[one.id] = {std::move(*group), std::move(census)};
      }
    } catch (const storage_failure&) {
      continue;  // the store reports it, and the figures of the others are still of use
    }
  }
}

void actor_survey::count_runs(std::vector<held_group> held) const {
  if (const auto now = std::chrono::steady_clock::now(); now >= census_budget_expires_) {
    census_budget_ = census_budget_per_second;
    // A little early, so that a caller with a period of one second finds a new budget each time.
    census_budget_expires_ = now + std::chrono::milliseconds{950};
  }
  // The groups take turns, so that one with many runs does not keep the others from being counted.
  std::rotate(held.begin(), std::ranges::upper_bound(held, last_counted_, std::less{}, &held_group::id),
              held.end());
  auto is_unfinished = false;
  for (const auto& one : held) {
    const auto group = groups_.find(one.id);
    if (group == groups_.end())
      continue;
    auto& census = group->second.census;
    try {
      if (census.is_counting() && census_budget_ > 0) {
        const auto rows = actor_rows_in(*one.state);
        const auto now_ms = static_cast<std::uint64_t>(console_time());
        census.advance({actors_of(machine_), *rows, one.shard, one.shards, now_ms, !has_queues_},
                       census_budget_);
        if (census_budget_ <= 0)
          last_counted_ = one.id;
      }
    } catch (const storage_failure&) {
      continue;  // as in `read_groups`
    }
    is_unfinished = is_unfinished || census.is_counting();
  }
  is_counting_runs_ = is_unfinished;
}

void actor_survey::count_more_runs(const shard_board::contents& shards) const {
  const std::lock_guard lock{mutex_};
  count_runs(held_groups(shards));
}

actor_figures actor_survey::figures(const shard_board::contents& shards, std::uint32_t level) const {
  // Keeps the cost of polling independent of the number of shards.
  constexpr duration kept_per_shard = std::chrono::milliseconds{10};
  actor_figures figures;
  const auto actors = actors_of(machine_);
  if (actors.empty())
    return figures;
  const auto& meters = meters_of(machine_)->of;
  for (std::size_t i = 0; i < actors.size(); ++i)
    figures.actors.push_back(read_meter(actors[i], meters[i]));
  if (level < task_queues_level)
    add_outdated_workers(figures, meters_of(machine_)->outdated);
  const std::lock_guard lock{mutex_};
  has_queues_ = level >= task_queues_level;
  if (const auto now = std::chrono::steady_clock::now(); now >= groups_expire_) {
    auto held = held_groups(shards);
    read_groups(held);
    count_runs(std::move(held));
    groups_expire_ = now + kept_per_shard * std::ssize(shards.replicas);
  }
  for (const auto& [id, group] : groups_)
    add_workflows(figures.groups.emplace_back(group.backlog), group.census, has_queues_);
  return figures;
}

}  // namespace quorate
