// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/effects/effect_tables.hpp"

#include "runtime/framework/effects/erasure_table.hpp"
#include "runtime/framework/effects/shard_lineage.hpp"
#include "runtime/framework/replicated/ordered_keys.hpp"
#include "runtime/state/store_keys.hpp"

#include <algorithm>

namespace quorate {

namespace {

std::string stored_row(const store_view& rows, const std::string& key) {
  auto row = rows.get(key);
  ENSURE(row, "a timer or letter is missing that the head of its table counts");
  return std::move(*row);
}

std::uint64_t local_letters_in(const effect_wire::Head& head) {
  return head.inbox_next() - head.inbox_first() - head.inbox_holes();
}

}  // namespace

std::string timer_names_of(std::string_view actor) {
  std::string prefix{effect_rows::timer_name};
  detail::append_key_string(prefix, actor);
  return prefix;
}

std::string timer_names_of(const effect_wire::Address& owner) {
  auto prefix = timer_names_of(owner.actor());
  detail::append_key_string(prefix, owner.key());
  prefix.push_back(owner.has_key() ? 'k' : 'a');
  return prefix;
}

effect_wire::Head read_effects_head(const store_view& rows) {
  return effect_rows::parse<effect_wire::Head>(rows.get(effect_rows::head).value_or(""));
}

effect_wire::DeadLetters read_dead_letters(const store_view& rows) {
  constexpr std::size_t bytes_max = std::size_t{1} << 20;
  const auto head = read_effects_head(rows);
  const erasure_marks marks{rows, head};
  effect_wire::DeadLetters found;
  std::size_t bytes = 0;
  for (auto end = head.dead_next(); end > head.dead_first() && bytes < bytes_max;) {
    const auto row = rows.last(effect_rows::key(effect_rows::dead, head.dead_first()),
                               effect_rows::key(effect_rows::dead, end - 1));
    ENSURE(row, "the first dead letter is missing");
    end = effect_rows::number_in(row->first.substr(effect_rows::dead.size()));
    bytes += row->second.size();
    auto letter = effect_rows::parse<effect_wire::Letter>(row->second);
    if (!is_foreign_letter(head, effect_wire::Selection::DEAD_LETTERS, end, letter.to()) &&
        !marks.hides_dead_letter(end, letter))
      *found.add_letters() = std::move(letter);
  }
  std::reverse(found.mutable_letters()->pointer_begin(), found.mutable_letters()->pointer_end());
  return found;
}

effect_tables::effect_tables(machine_state& rows) : rows_(rows), head_(read_effects_head(rows)) {}

void effect_tables::save() {
  rows_.put(std::string{effect_rows::head}, head_.SerializeAsString());
}

std::uint64_t effect_tables::advance_time(std::uint64_t time_ms) {
  head_.set_now_ms(std::max(head_.now_ms(), time_ms));
  return head_.now_ms();
}

std::string effect_tables::first_key(std::string_view table, std::string_view from) const {
  std::string found;
  rows_.scan(std::string{table}.append(from), store_keys::end_of(table),
             [&](std::string_view key, std::string_view) {
               found = key.substr(table.size());
               return false;
             });
  ENSURE(!found.empty(), "a table of timers or letters is empty although its head counts rows");
  return found;
}

std::uint64_t effect_tables::first_after(std::string_view table, std::uint64_t erased, std::uint64_t next,
                                         std::uint64_t holes) const {
  if (holes == 1 || erased + holes == next)
    return erased + holes;
  const auto first = effect_rows::number_in(first_key(table, ordered_key(erased + 1)));
  ENSURE(first - erased <= holes, "a letter is missing that was not deleted");
  return first;
}

// --- timers --------------------------------------------------------------------------------------

void effect_tables::schedule(letter timer) {
  cancel(timer.to(), timer.timer());
  timer.set_number(head_.timer_next());
  head_.set_timer_next(timer.number() + 1);
  insert_timer(timer);
}

void effect_tables::insert_timer(const letter& timer) {
  const auto position = ordered_key(timer.time_ms()) + ordered_key(timer.number());
  rows_.put(timer_names_of(timer.to()) + timer.timer(), position);
  rows_.put(std::string{effect_rows::timer} + position, timer.SerializeAsString());
  if (head_.timers() == 0 || position < head_.first_timer())
    head_.set_first_timer(position);
  head_.set_timers(head_.timers() + 1);
}

void effect_tables::erase_timer(const std::string& name_key, const std::string& position) {
  if (has_timer_failed(position)) {
    const auto was_named = erase_dead_letter(effect_rows::number_in(position));
    ENSURE(was_named, "the name of a timer refers to another dead letter");
    return;
  }
  ENSURE(head_.timers() > 0, "there is a timer that the head does not count");
  rows_.erase(name_key);
  rows_.erase(std::string{effect_rows::timer} + position);
  head_.set_timers(head_.timers() - 1);
  if (position == head_.first_timer())
    head_.set_first_timer(head_.timers() == 0 ? std::string{} : first_key(effect_rows::timer, position));
}

bool effect_tables::cancel(const effect_wire::Address& owner, std::string_view name) {
  const auto name_key = timer_names_of(owner).append(name);
  const auto position = rows_.get(name_key);
  if (!position)
    return false;
  erase_timer(name_key, *position);
  const auto table =
      has_timer_failed(*position) ? effect_wire::Selection::DEAD_LETTERS : effect_wire::Selection::TIMERS;
  const auto number = std::string_view{*position}.substr(position->size() - sizeof(std::uint64_t));
  return !is_foreign_letter(head_, table, effect_rows::number_in(number), owner);
}

void effect_tables::cancel_all(const effect_wire::Address& owner) {
  const auto prefix = timer_names_of(owner);
  std::vector<std::pair<std::string, std::string>> timers;
  rows_.scan(prefix, store_keys::end_of(prefix), [&](std::string_view name_key, std::string_view position) {
    timers.emplace_back(name_key, position);
    return true;
  });
  for (const auto& [name_key, position] : timers)
    erase_timer(name_key, position);
}

std::optional<effect_tables::letter> effect_tables::take_due_timer(std::uint64_t set_before) {
  if (head_.timers() == 0 || effect_rows::number_in(head_.first_timer()) > head_.now_ms())
    return std::nullopt;
  const auto position = head_.first_timer();
  if (effect_rows::number_in(std::string_view{position}.substr(sizeof(std::uint64_t))) >= set_before)
    return std::nullopt;
  auto timer = effect_rows::parse<letter>(stored_row(rows_, std::string{effect_rows::timer} + position));
  erase_timer(timer_names_of(timer.to()) + timer.timer(), position);
  return timer;
}

// --- letters -------------------------------------------------------------------------------------

void effect_tables::post(letter message, bool is_local) {
  ENSURE(head_.source() != 0, "a letter is posted without a source");
  message.set_source(head_.source());
  message.set_time_ms(head_.now_ms());
  message.set_number(is_local ? head_.inbox_next() : head_.outbox_next());
  if (is_local)
    head_.set_inbox_next(message.number() + 1);
  else
    head_.set_outbox_next(message.number() + 1);
  auto row = message.SerializeAsString();
  head_.set_letters(head_.letters() + 1);
  head_.set_letter_bytes(head_.letter_bytes() + row.size());
  rows_.put(effect_rows::key(is_local ? effect_rows::inbox : effect_rows::outbox, message.number()),
            std::move(row));
}

void effect_tables::erase_letter(std::string key, std::size_t bytes) {
  ENSURE(head_.letters() > 0 && head_.letter_bytes() >= bytes,
         "there is a letter that the head does not count");
  rows_.erase(std::move(key));
  head_.set_letters(head_.letters() - 1);
  head_.set_letter_bytes(head_.letter_bytes() - bytes);
}

std::optional<effect_tables::letter> effect_tables::take_local_letter() {
  if (head_.inbox_first() == head_.inbox_next())
    return std::nullopt;
  const auto row = stored_row(rows_, effect_rows::key(effect_rows::inbox, head_.inbox_first()));
  erase_local_letter(head_.inbox_first(), row.size());
  return effect_rows::parse<letter>(row);
}

void effect_tables::put_back(const letter& taken, bool is_timer) {
  if (is_timer)
    return insert_timer(taken);
  ENSURE(taken.number() < head_.inbox_first(), "a letter is put back that was not taken");
  auto row = taken.SerializeAsString();
  head_.set_inbox_holes(head_.inbox_holes() + (head_.inbox_first() - taken.number() - 1));
  head_.set_inbox_first(taken.number());
  head_.set_letters(head_.letters() + 1);
  head_.set_letter_bytes(head_.letter_bytes() + row.size());
  rows_.put(effect_rows::key(effect_rows::inbox, taken.number()), std::move(row));
}

void effect_tables::erase_local_letter(std::uint64_t number, std::size_t bytes) {
  erase_letter(effect_rows::key(effect_rows::inbox, number), bytes);
  head_.set_inbox_holes(head_.inbox_holes() + 1);
  if (number != head_.inbox_first())
    return;
  const auto first = first_after(effect_rows::inbox, number, head_.inbox_next(), head_.inbox_holes());
  head_.set_inbox_holes(head_.inbox_holes() - (first - number));
  head_.set_inbox_first(first);
}

bool effect_tables::acknowledge(std::span<const std::uint64_t> numbers) {
  const auto before = head_.letters();
  auto first_erased = false;
  for (const auto number : numbers) {
    auto key = effect_rows::key(effect_rows::outbox, number);
    if (const auto row = rows_.get(key)) {
      erase_letter(std::move(key), row->size());
      first_erased = first_erased || number == head_.outbox_first();
    }
  }
  if (head_.letters() == local_letters_in(head_))
    head_.set_outbox_first(head_.outbox_next());
  else if (first_erased)
    head_.set_outbox_first(
        effect_rows::number_in(first_key(effect_rows::outbox, ordered_key(head_.outbox_first()))));
  return head_.letters() < before;
}

void effect_tables::add_dead_letter(const letter& dead) {
  auto row = dead.SerializeAsString();
  head_.set_dead_bytes(head_.dead_bytes() + row.size());
  rows_.put(effect_rows::key(effect_rows::dead, head_.dead_next()), std::move(row));
  head_.set_dead_next(head_.dead_next() + 1);
  if (rows_.level() >= actor_lifecycle_level) {
    if (dead.has_timer() && !rows_.get(timer_names_of(dead.to()) + dead.timer()))
      rows_.put(timer_names_of(dead.to()) + dead.timer(), ordered_key(head_.dead_next() - 1));
    return;
  }
  while (head_.dead_next() - head_.dead_first() > limits::dead_letters_max ||
         head_.dead_bytes() > limits::dead_letter_bytes_max)
    erase_dead_letter(head_.dead_first());
}

bool effect_tables::erase_dead_letter(std::uint64_t number) {
  auto key = effect_rows::key(effect_rows::dead, number);
  const auto row = stored_row(rows_, key);
  head_.set_dead_bytes(head_.dead_bytes() - row.size());
  rows_.erase(std::move(key));
  head_.set_dead_holes(head_.dead_holes() + 1);
  if (number == head_.dead_first()) {
    const auto first = first_after(effect_rows::dead, number, head_.dead_next(), head_.dead_holes());
    head_.set_dead_holes(head_.dead_holes() - (first - number));
    head_.set_dead_first(first);
  }
  const auto dead = effect_rows::parse<letter>(row);
  auto name_key = timer_names_of(dead.to()) + dead.timer();
  if (!dead.has_timer() || rows_.get(name_key) != ordered_key(number))
    return false;
  rows_.erase(std::move(name_key));
  return true;
}

}  // namespace quorate
