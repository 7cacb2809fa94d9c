// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/queues/queue_store.hpp"

#include "actors/ensure.hpp"

#include <algorithm>

namespace quorate {

namespace {

std::string line_entry_key(const queue_wire::Line& line, std::uint64_t number) {
  return ordered_key(line.id()) + ordered_key(number);
}

std::string deadline_key(std::uint64_t time_ms, queue_table table, std::string_view name) {
  return ordered_key(time_ms).append(1, static_cast<char>(table)).append(name);
}

}  // namespace

queue_store::queue_store(machine_state& rows, std::string_view workflow, std::string_view name,
                         std::uint64_t group_time_ms)
    : queue_rows(rows, workflow, name), state_(rows),
      head_(read<queue_wire::Head>(queue_table::head).value_or(queue_wire::Head{})) {
  if (group_time_ms + head_.shift_ms() < head_.now_ms()) {
    head_.set_shift_ms(head_.now_ms() - group_time_ms);
    head_.clear_timer_ms();  // it has to be set again
  }
  gap_ms_ = group_time_ms + head_.shift_ms() - head_.now_ms();
  head_.set_now_ms(head_.now_ms() + gap_ms_);
}

std::uint64_t queue_store::next_number() {
  const auto number = std::max(head_.next_number(), now_ms() * 1'000);
  head_.set_next_number(number + 1);
  return number;
}

queue_wire::Section* queue_store::find_section(std::string_view type) {
  for (auto& one : *head_.mutable_sections())
    if (one.type() == type)
      return &one;
  return nullptr;
}

queue_wire::Section& queue_store::section(const std::string& type) {
  if (auto* found = find_section(type))
    return *found;
  auto& added = *head_.add_sections();
  added.set_type(type);
  return added;
}

void queue_store::insert(queue_wire::Line& line, std::uint64_t number, std::string entry) {
  if (line.id() == 0)
    line.set_id(next_number());
  line.set_first(line.count() == 0 ? number : std::min(line.first(), number));
  line.set_next(std::max(line.next(), number + 1));
  line.set_count(line.count() + 1);
  put(queue_table::entry, line_entry_key(line, number), std::move(entry));
}

void queue_store::remove(queue_wire::Line& line, std::uint64_t number) {
  ENSURE(line.count() > 0 && line.first() <= number && number < line.next(),
         "an entry is removed from a queue's line that does not have it");
  erase(queue_table::entry, line_entry_key(line, number));
  line.set_count(line.count() - 1);
  if (number == line.first())
    line.set_first(number + 1);
}

std::string queue_store::front(queue_wire::Line& line) const {
  // A scan would first make the store write out the rows that it gathers.
  auto entry = get(queue_table::entry, line_entry_key(line, line.first()));
  if (!entry)
    scan(queue_table::entry, line_entry_key(line, line.first()),
         [&](std::string_view rest, std::string_view row) {
           if (effect_rows::number_in(rest) == line.id()) {
             line.set_first(effect_rows::number_in(rest.substr(sizeof(std::uint64_t))));
             entry = row;
           }
           return false;
         });
  ENSURE(entry, "a queue's line is empty although it counts entries");
  return std::move(*entry);
}

void queue_store::move_deadline(queue_table table, std::string_view name, std::uint64_t from_ms,
                                std::uint64_t to_ms) {
  if (from_ms == to_ms)
    return;
  if (from_ms != 0)
    erase(queue_table::deadline, deadline_key(from_ms, table, name));
  if (to_ms == 0)
    return;
  put(queue_table::deadline, deadline_key(to_ms, table, name), {});
  if (head_.check_ms() == 0 || to_ms < head_.check_ms())
    head_.set_check_ms(to_ms);
}

std::vector<queue_store::deadline> queue_store::take_due_deadlines(std::size_t count_max) {
  if (head_.check_ms() == 0 || head_.check_ms() > now_ms())
    return {};
  std::vector<std::string> keys;
  std::uint64_t next_ms = 0;
  scan(queue_table::deadline, ordered_key(head_.check_ms()), [&](std::string_view rest, std::string_view) {
    if (keys.size() == count_max || effect_rows::number_in(rest) > now_ms())
      next_ms = effect_rows::number_in(rest);
    else
      keys.emplace_back(rest);
    return next_ms == 0;
  });
  head_.set_check_ms(next_ms);
  std::vector<deadline> due;
  for (const auto& rest : keys) {
    erase(queue_table::deadline, rest);
    due.push_back(
        {static_cast<queue_table>(rest[sizeof(std::uint64_t)]), rest.substr(sizeof(std::uint64_t) + 1)});
  }
  return due;
}

}  // namespace quorate
