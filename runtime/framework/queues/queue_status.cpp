// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/queues/queue_status.hpp"

#include "runtime/framework/queues/queue_rows.hpp"
#include "runtime/framework/replicated/collection.hpp"
#include "runtime/framework/replicated/ordered_keys.hpp"
#include "runtime/state/store_keys.hpp"

#include <algorithm>
#include <vector>

namespace quorate {

namespace {

using queue_wire::Details;

/// A list of the oldest tasks ends once this much has been read for it.
constexpr std::size_t shown_task_bytes_max = std::size_t{8} << 20;

queue_wire::Head head_of(const queue_rows& queue) {
  return queue.read<queue_wire::Head>(queue_table::head).value_or(queue_wire::Head{});
}

std::uint64_t age_ms(std::uint64_t since_ms, std::uint64_t now_ms) {
  return now_ms - std::min(since_ms, now_ms);
}

/// Without their bodies.
std::vector<queue_wire::Task> oldest_tasks(const queue_rows& queue, std::size_t count_max) {
  std::vector<std::string> ids;
  queue.scan(queue_table::age, {}, [&](std::string_view, std::string_view id) {
    ids.emplace_back(id);
    return ids.size() < count_max;
  });
  std::vector<queue_wire::Task> tasks;
  for (std::size_t bytes = 0; const auto& id : ids)
    if (auto task = bytes < shown_task_bytes_max ? queue.read<queue_wire::Task>(queue_table::task, id)
                                                 : std::nullopt) {
      bytes += task->event().body().size();
      task->mutable_event()->clear_body();
      tasks.push_back(std::move(*task));
    }
  return tasks;
}

Details::GroupState group_state(std::string_view name, const queue_wire::Group& group) {
  Details::GroupState state;
  state.set_name(std::string{name});
  state.set_running(group.running());
  *state.mutable_own_limits() = group.own_limits();
  for (const auto& lane : group.lanes())
    state.set_waiting(state.waiting() + lane.waiting().count());
  return state;
}

void add_workers(Details& details, const queue_rows& queue, std::uint64_t now_ms, int count_max) {
  queue.scan(queue_table::worker, {}, [&](std::string_view id, std::string_view row) {
    const auto worker = effect_rows::parse<queue_wire::Worker>(row);
    if (worker.has_left())
      return true;
    auto& state = *details.add_workers();
    state.set_id(std::string{id});
    state.set_name(worker.name());
    state.set_type(worker.type());
    state.set_running(static_cast<std::uint32_t>(worker.slots_size()));
    state.set_free_slots(worker.free_slots());
    state.set_silent_ms(age_ms(worker.seen_ms(), now_ms));
    return details.workers_size() < count_max;
  });
}

}  // namespace

queue_wire::Summary summarize_queue(const queue_source& from, std::string_view name) {
  const queue_rows queue{from.rows, from.workflow, name};
  const auto head = head_of(queue);
  queue_wire::Summary summary;
  summary.set_name(std::string{name});
  summary.set_waiting(waiting_tasks(head));
  summary.set_running(head.running());
  summary.set_groups(head.groups());
  summary.set_bytes(head.bytes());
  *summary.mutable_settings() = head.settings();
  summary.mutable_settings()->set_waiting_max(waiting_max(head));
  summary.set_is_full(is_queue_full(head));
  summary.set_has_group_limits(has_group_limits(head));
  for (const auto& section : head.sections()) {
    auto& type = *summary.add_types();
    type.set_name(section.type());
    type.set_waiting(section.waiting());
    type.set_workers(section.workers() - section.departed());
    summary.set_workers(summary.workers() + type.workers());
    summary.set_idle_workers(summary.idle_workers() + static_cast<std::uint32_t>(section.idle().count()));
  }
  if (summary.waiting() > 0)
    for (const auto& oldest : oldest_tasks(queue, 1)) {
      summary.set_oldest_ms(age_ms(oldest.event().time_ms(), from.now_ms));
      summary.set_oldest_key(oldest.event().from().key());
    }
  return summary;
}

Details show_queue(const queue_source& from, std::string_view name, const queue_wire::Show& wanted) {
  const queue_rows queue{from.rows, from.workflow, name};
  Details details;
  details.set_now_ms(from.now_ms);
  for (int i = 0; i < wanted.tasks_size(); ++i)
    if (!queue.get(queue_table::task, task_row_id(wanted.tasks(i))))
      details.add_missing(static_cast<std::uint32_t>(i));
  if (!wanted.tasks().empty())
    return details;
  const auto count_max = static_cast<int>(std::clamp(wanted.limit(), 1U, limits::listed_queue_rows_max));
  *details.mutable_summary() = summarize_queue(from, name);
  add_workers(details, queue, from.now_ms + head_of(queue).shift_ms(), count_max);
  queue.scan(queue_table::group, wanted.from(), [&](std::string_view group, std::string_view row) {
    if (details.groups_size() == count_max)
      details.set_next(std::string{group});
    else
      *details.add_groups() = group_state(group, effect_rows::parse<queue_wire::Group>(row));
    return !details.has_next();
  });
  for (auto& task : oldest_tasks(queue, static_cast<std::size_t>(count_max)))
    *details.add_oldest() = std::move(task);
  return details;
}

queue_wire::Listing list_queues(const queue_source& from, const queue_wire::List& wanted) {
  const auto all = detail::collection::queues_of(from.workflow);
  const auto prefix_of = [&](std::string_view key) {
    auto prefix = all;
    detail::append_key_string(prefix, key);
    return prefix;
  };
  const auto count_max = static_cast<int>(std::clamp(wanted.limit(), 1U, limits::listed_queue_rows_max));
  queue_wire::Listing page;
  for (auto next = prefix_of(queue_key(wanted.from())); !page.has_next();) {
    std::string row;
    from.rows.scan(next, store_keys::end_of(all), [&](std::string_view first, std::string_view) {
      row = first;
      return false;
    });
    if (row.empty())
      break;
    auto rest = std::string_view{row}.substr(all.size());
    const auto key = detail::take_key_string(rest);
    next = store_keys::end_of(prefix_of(key));
    const auto name = queue_name_in(key);
    if (!name || (from.is_foreign && from.is_foreign(row)))
      continue;
    if (page.queues_size() == count_max)
      page.set_next(std::string{*name});
    else
      *page.add_queues() = summarize_queue(from, *name);
  }
  return page;
}

Details::GroupState describe_group(const queue_source& from, std::string_view queue, std::string_view group) {
  const auto row =
      queue_rows{from.rows, from.workflow, queue}.read<queue_wire::Group>(queue_table::group, group);
  return group_state(group, row.value_or(queue_wire::Group{}));
}

bool is_claim_due(const queue_source& from, std::string_view queue, std::string_view worker) {
  const auto row =
      queue_rows{from.rows, from.workflow, queue}.read<queue_wire::Worker>(queue_table::worker, worker);
  return !row || row->woken_until_ms() != 0;
}

}  // namespace quorate
