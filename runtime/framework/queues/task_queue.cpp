// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/queues/task_queue.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

namespace {

using queue_wire::Configure;

/// While tasks run, the timer is due this often. A longer silence is thus an outage, in which workers could not renew.
constexpr std::uint64_t queue_pulse_ms = 2'000;
constexpr std::uint64_t outage_min_ms = 3'500;
/// One message examines so many deadlines, and as many groups.
constexpr std::size_t checked_rows_max = 256;

bool is_valid_rate(const queue_wire::Limits& given) {
  const auto& rate = given.rate();
  return !given.has_rate() || (rate.count() > 0 && rate.count() <= limits::queue_rate_max &&
                               rate.period_ms() > 0 && rate.period_ms() <= limits::queue_rate_period_ms_max);
}

status check_change(const Configure& change) {
  const auto& values = change.values();
  const auto is_for_groups = [](int field) {
    return field != Configure::CONCURRENCY && field != Configure::RATE;
  };
  const char* fault = nullptr;
  if (!is_valid_rate(values.limits()) || !is_valid_rate(values.group_limits()))
    fault = "A rate must have 1 to 1,000,000 tasks, in a period of 1 ms to 24 hours.";
  else if (values.has_waiting_max() && values.waiting_max() == 0)
    fault = "The limit of waiting tasks must be at least 1.";
  else if (change.group().size() > limits::queue_name_bytes_max)
    fault = "The name of a group may have 255 bytes.";
  else if (change.has_group() && (has_limit(values.group_limits()) || values.has_waiting_max() ||
                                  std::ranges::any_of(change.removed(), is_for_groups)))
    fault = "A single group has only a concurrency and a rate.";
  return fault != nullptr ? status{failure{errc::precondition_failed, fault}} : status{};
}

void change_limits(queue_wire::Limits& stored, const queue_wire::Limits& given, const Configure& change,
                   Configure::Field concurrency, Configure::Field rate) {
  if (std::ranges::contains(change.removed(), static_cast<int>(concurrency)))
    stored.clear_concurrency();
  if (std::ranges::contains(change.removed(), static_cast<int>(rate)))
    stored.clear_rate();
  stored.MergeFrom(given);
  stored.DiscardUnknownFields();
}

}  // namespace

task_queue::task_queue(machine_state& rows, std::string_view workflow, std::string_view name,
                       std::uint64_t group_time_ms, bool is_paused)
    : name_(name), is_paused_(is_paused), store_(rows, workflow, name, group_time_ms) {
  if (head_.running() > 0 && store_.gap_ms() > outage_min_ms)
    head_.set_spared_until_ms(store_.now_ms() + worker_table::lease_ms);
}

void task_queue::tell_full(const std::string& run) {
  effects_.letters.emplace_back(run).message.set_full(std::string{name_});
}

void task_queue::offer(queue_wire::Task task, std::uint32_t shard) {
  const auto run = task.event().from().key();
  order_.add(std::move(task));
  if (!is_queue_full(head_) || std::ranges::contains(head_.told(), shard, &queue_wire::Head::Source::shard))
    return;
  if (head_.told().empty())
    head_.set_told_ms(store_.now_ms());
  auto& source = *head_.add_told();
  source.set_shard(shard);
  source.set_key(run);
  tell_full(run);
}

void task_queue::done(const queue_wire::Message::Done& message) {
  if (const auto task = order_.remove(message.ticket(), message.only_if_waiting());
      task && message.only_if_waiting())
    effects_.report_lost(*task);
}

void task_queue::recheck_groups() {
  std::vector<std::string> names;
  store_.scan(queue_table::group, head_.recheck_from(), [&](std::string_view name, std::string_view) {
    names.emplace_back(name);
    return names.size() <= checked_rows_max;
  });
  head_.clear_recheck_from();
  if (names.size() > checked_rows_max)
    head_.set_recheck_from(names.back());
  for (const auto& name : names)
    static_cast<void>(order_.group(name));
}

void task_queue::run_timer() {
  head_.clear_timer_ms();
  for (const auto& [table, name] : store_.take_due_deadlines(checked_rows_max)) {
    if (table == queue_table::group)
      order_.group(name).clear_check_ms();
    else if (table == queue_table::finished)
      order_.return_unconfirmed(name);
    else
      workers_.check_lease(name);
  }
  if (head_.has_recheck_from())
    recheck_groups();
  if (head_.told_ms() + queue_pulse_ms > store_.now_ms() || !is_queue_full(head_))
    return;
  head_.set_told_ms(store_.now_ms());
  for (const auto& source : head_.told())
    tell_full(source.key());
}

status task_queue::configure(const Configure& change) {
  if (auto refusal = check_change(change))
    return refusal;
  const auto& values = change.values();
  if (change.has_group()) {
    auto& own = *order_.group(change.group()).mutable_own_limits();
    const auto others = head_.groups_with_limits() - (has_limit(own) ? 1 : 0);
    change_limits(own, values.limits(), change, Configure::CONCURRENCY, Configure::RATE);
    head_.set_groups_with_limits(others + (has_limit(own) ? 1 : 0));
    return {};
  }
  auto& settings = *head_.mutable_settings();
  change_limits(*settings.mutable_limits(), values.limits(), change, Configure::CONCURRENCY, Configure::RATE);
  change_limits(*settings.mutable_group_limits(), values.group_limits(), change, Configure::GROUP_CONCURRENCY,
                Configure::GROUP_RATE);
  if (values.has_waiting_max())
    settings.set_waiting_max(values.waiting_max());
  else if (std::ranges::contains(change.removed(), static_cast<int>(Configure::WAITING_MAX)))
    settings.clear_waiting_max();
  head_.set_recheck_from("");
  recheck_groups();
  return {};
}

std::uint64_t task_queue::next_timer_ms() const {
  auto due_ms = order_.rate_allows_ms().value_or(UINT64_MAX);
  const auto not_after = [&](bool applies, std::uint64_t time_ms) {
    due_ms = applies ? std::min(due_ms, time_ms) : due_ms;
  };
  not_after(head_.check_ms() != 0, head_.check_ms());
  not_after(head_.running() > 0, store_.now_ms() + queue_pulse_ms);
  not_after(!head_.told().empty(), head_.told_ms() + queue_pulse_ms);
  // The timer of a paused group runs when that resumes, and wakes the workers.
  not_after(head_.has_recheck_from() || (is_paused_ && waiting_tasks(head_) > 0), store_.now_ms());
  for (const auto& section : head_.sections())
    not_after(section.woken_slots() > 0, section.woken_until_ms());
  return due_ms == UINT64_MAX ? 0 : std::max(due_ms, store_.now_ms());
}

queue_effects task_queue::finish() {
  order_.save_groups();
  if (!is_paused_)
    workers_.wake();
  auto& sections = *head_.mutable_sections();
  for (auto section = sections.begin(); section != sections.end();)
    section = section->waiting() == 0 && section->workers() == 0 ? sections.erase(section) : section + 1;
  if (!is_queue_full(head_))
    head_.clear_told();
  if (const auto& settings = head_.settings();
      sections.empty() && head_.groups() == 0 && !has_limit(settings.limits()) &&
      !has_limit(settings.group_limits()) && !settings.has_waiting_max()) {
    store_.erase(queue_table::head);
    effects_.timer_ms = 0;
    return std::move(effects_);
  }
  // An earlier timer stays, and sets the next one when it is due. An administrator may have deleted one that is long overdue.
  const auto due_ms = next_timer_ms();
  const auto is_set = head_.timer_ms() != 0 && head_.timer_ms() + outage_min_ms > store_.now_ms();
  if (due_ms != 0 && (!is_set || due_ms < head_.timer_ms())) {
    head_.set_timer_ms(due_ms);
    effects_.timer_ms = due_ms - head_.shift_ms();
  }
  store_.put(queue_table::head, {}, head_.SerializeAsString());
  return std::move(effects_);
}

}  // namespace quorate
