// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/queues/task_order.hpp"

#include "actors/ensure.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

namespace {

using queue_wire::Lane;
using queue_wire::Ring;

/// Lanes leave their ring when their turn finds their group at a limit. One message takes out this many.
constexpr std::size_t passed_lanes_max = 1'000;
constexpr std::uint64_t confirmation_ms = 10'000;

/// The suspects of a priority have a rank of their own, so that a worker can pass over them.
int rank_of(const queue_wire::Task& task) {
  return 2 * task.priority() + (task.is_suspect() ? 1 : 0);
}

bool is_rank_of_suspects(int rank) {
  return rank % 2 != 0;
}

auto find_lane(queue_wire::Group& group, std::string_view type, int rank) {
  return std::ranges::find_if(*group.mutable_lanes(),
                              [&](const Lane& lane) { return lane.rank() == rank && lane.type() == type; });
}

Lane& lane_of(queue_wire::Group& group, std::string_view type, int rank) {
  const auto found = find_lane(group, type, rank);
  ENSURE(found != group.mutable_lanes()->end(), "a task of a queue has no lane");
  return *found;
}

Ring& ring_of(queue_wire::Section& section, int rank) {
  auto& rings = *section.mutable_rings();
  const auto at =
      std::ranges::find_if(rings, [&](const Ring& ring) { return ring.rank() <= rank; }) - rings.begin();
  if (at == rings.size() || rings[static_cast<int>(at)].rank() != rank) {
    rings.Add()->set_rank(rank);
    std::rotate(rings.pointer_begin() + at, rings.pointer_end() - 1, rings.pointer_end());
  }
  return rings[static_cast<int>(at)];
}

}  // namespace

// --- limits ----------------------------------------------------------------------------------------

rate_limit task_order::queue_rate() const {
  return {head_.settings().limits().rate(), head_.paced_until_ns(), store_.now_ms()};
}

rate_limit task_order::rate_of(const queue_wire::Group& of) const {
  const auto& chosen = of.own_limits().has_rate() ? of.own_limits() : head_.settings().group_limits();
  return {chosen.rate(), of.paced_until_ns(), store_.now_ms()};
}

bool task_order::has_free_slot(const queue_wire::Group& of) const {
  const auto& chosen = of.own_limits().has_concurrency() ? of.own_limits() : head_.settings().group_limits();
  return !chosen.has_concurrency() || of.running() < chosen.concurrency();
}

bool task_order::may_begin(const queue_wire::Group& of) const {
  return has_free_slot(of) && rate_of(of).allowance() > 0;
}

std::uint64_t task_order::capacity() const {
  const auto& own = head_.settings().limits();
  const auto slots_max = own.has_concurrency() ? std::uint64_t{own.concurrency()} : UINT64_MAX;
  return std::min(slots_max - std::min(slots_max, head_.running()), queue_rate().allowance());
}

std::optional<std::uint64_t> task_order::rate_allows_ms() const {
  const auto has_ready =
      std::ranges::any_of(head_.sections(), [](const auto& one) { return !one.rings().empty(); });
  return has_ready && queue_rate().allowance() == 0 ? std::optional{queue_rate().allowed_ms()} : std::nullopt;
}

bool task_order::yields(queue_wire::Section& section) {
  if (head_.sections_size() == 1 || (!has_limit(head_.settings().limits()) && !has_group_limits(head_)))
    return false;
  const auto place_of = [this](queue_wire::Section& one) {
    auto& ring = *one.mutable_rings(0);
    return std::pair{-ring.rank(),
                     effect_rows::parse<queue_wire::Turn>(store_.front(*ring.mutable_turns())).serial()};
  };
  const auto own = place_of(section);
  for (auto& other : *head_.mutable_sections())
    if (!other.rings().empty() && (other.idle().count() > 0 || other.woken_slots() > 0) &&
        place_of(other) < own)
      return true;
  return false;
}

std::uint64_t task_order::ready_tasks(queue_wire::Section& section) {
  if (section.rings().empty() || yields(section))
    return 0;
  // A lane may be good for only one task.
  std::uint64_t lanes = 0;
  for (const auto& ring : section.rings())
    lanes += ring.turns().count();
  return std::min(has_group_limits(head_) ? lanes : section.waiting(), capacity());
}

// --- groups and rings ------------------------------------------------------------------------------

queue_wire::Group& task_order::group(const std::string& name) {
  const auto [entry, is_new] = groups_.try_emplace(name);
  if (auto stored = is_new ? store_.read<queue_wire::Group>(queue_table::group, name) : std::nullopt)
    entry->second = {std::move(*stored), true};
  return entry->second.row;
}

void task_order::join_rings(const std::string& name, queue_wire::Group& of) {
  if (!may_begin(of))
    return;
  for (auto& lane : *of.mutable_lanes()) {
    if (lane.has_turn() || lane.waiting().count() == 0)
      continue;
    queue_wire::Turn turn;
    turn.set_group(name);
    turn.set_serial(store_.next_number());
    auto& turns = *ring_of(store_.section(lane.type()), lane.rank()).mutable_turns();
    lane.set_turn(turns.next());
    store_.insert(turns, lane.turn(), turn.SerializeAsString());
  }
}

void task_order::join_rings() {
  for (auto& [name, one] : groups_)
    join_rings(name, one.row);
}

void task_order::leave_ring(Lane& lane) {
  auto& rings = *store_.section(lane.type()).mutable_rings();
  const auto ring = std::ranges::find(rings, lane.rank(), &Ring::rank);
  ENSURE(lane.has_turn() && ring != rings.end(), "a lane leaves a ring that it is not in");
  store_.remove(*ring->mutable_turns(), lane.turn());
  lane.clear_turn();
  if (ring->turns().count() == 0)
    rings.erase(ring);
}

std::uint64_t task_order::deadline_of(const queue_wire::Group& of) const {
  const auto rate = rate_of(of);
  const auto is_parked = [](const Lane& lane) { return lane.waiting().count() > 0 && !lane.has_turn(); };
  if (has_free_slot(of) && std::ranges::any_of(of.lanes(), is_parked))
    return rate.allowed_ms();
  return of.lanes().empty() && of.running() == 0 && rate.state_ns() != 0 ? rate.rested_ms() : 0;
}

void task_order::save_groups() {
  for (auto& [name, one] : std::exchange(groups_, {})) {
    auto& row = one.row;
    row.set_paced_until_ns(rate_of(row).state_ns());
    join_rings(name, row);
    const auto check_ms = deadline_of(row);
    store_.move_deadline(queue_table::group, name, row.check_ms(), check_ms);
    row.set_check_ms(check_ms);
    const auto is_needed =
        !row.lanes().empty() || row.running() > 0 || check_ms != 0 || has_limit(row.own_limits());
    head_.set_groups(head_.groups() + (is_needed ? 1 : 0) - (one.is_stored ? 1 : 0));
    if (is_needed)
      store_.put(queue_table::group, name, row.SerializeAsString());
    else if (one.is_stored)
      store_.erase(queue_table::group, name);
  }
  head_.set_paced_until_ns(queue_rate().state_ns());
}

// --- tasks -----------------------------------------------------------------------------------------

void task_order::begin_waiting(const queue_wire::Task& task, const std::string& id) {
  auto& of = group(task.group());
  store_.insert(*lane_of(of, task.event().type(), rank_of(task)).mutable_waiting(), task.slot(), id);
  store_.put(queue_table::age, ordered_key(task.serial()), id);
  auto& section = store_.section(task.event().type());
  section.set_waiting(section.waiting() + 1);
}

void task_order::end_waiting(const queue_wire::Task& task) {
  auto& lane = lane_of(group(task.group()), task.event().type(), rank_of(task));
  store_.remove(*lane.mutable_waiting(), task.slot());
  store_.erase(queue_table::age, ordered_key(task.serial()));
  auto& section = store_.section(task.event().type());
  ENSURE(section.waiting() > 0, "a queue does not count one of its waiting tasks");
  section.set_waiting(section.waiting() - 1);
  if (lane.has_turn() && lane.waiting().count() == 0)
    leave_ring(lane);
}

void task_order::forget(const queue_wire::Task& task, const std::string& id) {
  auto& of = group(task.group());
  auto& lane = lane_of(of, task.event().type(), rank_of(task));
  ENSURE(lane.open() > lane.waiting().count() && head_.bytes() >= task.ByteSizeLong(),
         "a queue erases a task that waits, or that it does not count");
  lane.set_open(lane.open() - 1);
  if (lane.open() == 0)
    of.mutable_lanes()->erase(find_lane(of, task.event().type(), rank_of(task)));
  head_.set_bytes(head_.bytes() - task.ByteSizeLong());
  store_.erase(queue_table::task, id);
}

void task_order::add(queue_wire::Task task) {
  const auto id = task_row_id(task.event().task().ticket());
  if (store_.get(queue_table::task, id))
    return;
  auto& of = group(task.group());
  if (find_lane(of, task.event().type(), rank_of(task)) == of.mutable_lanes()->end()) {
    auto& added = *of.add_lanes();
    added.set_type(task.event().type());
    added.set_rank(rank_of(task));
  }
  auto& lane = lane_of(of, task.event().type(), rank_of(task));
  lane.set_open(lane.open() + 1);
  task.set_serial(store_.next_number());
  task.set_slot(lane.waiting().next());
  auto row = task.SerializeAsString();
  head_.set_bytes(head_.bytes() + row.size());
  store_.put(queue_table::task, id, std::move(row));
  begin_waiting(task, id);
}

std::optional<queue_wire::Task> task_order::remove(const effect_wire::Ticket& ticket, bool only_if_waiting) {
  const auto id = task_row_id(ticket);
  auto task = store_.read<queue_wire::Task>(queue_table::task, id);
  if (!task)
    return std::nullopt;
  if (store_.get(queue_table::age, ordered_key(task->serial()))) {
    end_waiting(*task);
  } else if (only_if_waiting) {
    return std::nullopt;
  } else if (const auto deadline = store_.get(queue_table::finished, id)) {
    store_.move_deadline(queue_table::finished, id, effect_rows::number_in(*deadline), 0);
    store_.erase(queue_table::finished, id);
  }
  forget(*task, id);
  return task;
}

queue_wire::Task task_order::take_from(const std::string& name, Lane& lane, bool has_rivals) {
  auto task = store_.read<queue_wire::Task>(queue_table::task, store_.front(*lane.mutable_waiting()));
  ENSURE(task, "a lane of a queue names a task that is missing");
  end_waiting(*task);
  auto& of = group(name);
  of.set_running(of.running() + 1);
  of.set_paced_until_ns(rate_of(of).state_ns(1));
  head_.set_running(head_.running() + 1);
  head_.set_paced_until_ns(queue_rate().state_ns(1));
  // A lane that is alone need not move to the end of its ring.
  if (lane.has_turn() && (has_rivals || !may_begin(of)))
    leave_ring(lane);
  auto& lanes = *of.mutable_lanes();
  const auto served = std::find(lanes.pointer_begin(), lanes.pointer_end(), &lane);
  std::rotate(served, served + 1, lanes.pointer_end());
  join_rings(name, of);
  return std::move(*task);
}

std::optional<queue_wire::Task> task_order::take(queue_wire::Section& section, bool with_suspects) {
  auto& rings = *section.mutable_rings();
  for (; !rings.empty() && capacity() > 0 && !yields(section) && passed_lanes_ < passed_lanes_max;
       ++passed_lanes_) {
    const auto ring = std::ranges::find_if(
        rings, [&](const Ring& one) { return with_suspects || !is_rank_of_suspects(one.rank()); });
    if (ring == rings.end())
      break;
    const auto turn = effect_rows::parse<queue_wire::Turn>(store_.front(*ring->mutable_turns()));
    auto& of = group(turn.group());
    auto& lane = lane_of(of, section.type(), ring->rank());
    if (may_begin(of))
      return take_from(turn.group(), lane, ring->turns().count() > 1 || head_.sections_size() > 1);
    leave_ring(lane);
  }
  return std::nullopt;
}

std::optional<queue_wire::Task> task_order::task_in(const queue_wire::Worker::Slot& slot) const {
  auto task = store_.read<queue_wire::Task>(queue_table::task, slot.task());
  return task && task->serial() == slot.serial() ? std::move(task) : std::nullopt;
}

std::optional<queue_wire::Task> task_order::release(const queue_wire::Worker::Slot& slot, claim_end how) {
  auto& of = group(slot.group());
  ENSURE(of.running() > 0 && head_.running() > 0, "a queue does not count a worker's slot");
  of.set_running(of.running() - 1);
  head_.set_running(head_.running() - 1);
  auto task = task_in(slot);
  if (!task)
    return task;
  if (how == claim_end::returned) {
    begin_waiting(*task, slot.task());
  } else if (how == claim_end::lost) {
    forget(*task, slot.task());
  } else {
    const auto due_ms = store_.now_ms() + confirmation_ms;
    store_.put(queue_table::finished, slot.task(), ordered_key(due_ms));
    store_.move_deadline(queue_table::finished, slot.task(), 0, due_ms);
  }
  return task;
}

void task_order::return_unconfirmed(const std::string& id) {
  const auto task = store_.read<queue_wire::Task>(queue_table::task, id);
  ENSURE(task, "a deadline of a queue names a task that is missing");
  store_.erase(queue_table::finished, id);
  begin_waiting(*task, id);
}

}  // namespace quorate
