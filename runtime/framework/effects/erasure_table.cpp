// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/effects/erasure_table.hpp"

#include "actors/hash.hpp"
#include "actors/idempotency_key.hpp"
#include "runtime/state/store_keys.hpp"

#include <algorithm>

namespace quorate {

namespace {

std::string mark_row_of(std::string_view key) {
  return std::string{effect_rows::erasure_mark}.append(key);
}

std::string signal_row_of(const effect_wire::Address& owner, std::string_view id) {
  return mark_row_of('/' + ordered_key(hash_bytes(hash_bytes(0, qualified_key(owner)), id)));
}

effect_wire::Erasures read_erasures(const store_view& rows, const effect_wire::Head& head) {
  return effect_rows::parse<effect_wire::Erasures>(
      head.has_erasures() ? rows.get(effect_rows::erasures).value_or("") : "");
}

}  // namespace

effect_wire::Erasures erasure_table::read() const {
  return read_erasures(rows_, head_);
}

void erasure_table::save(const effect_wire::Erasures& summary) {
  head_.set_has_erasures(true);
  rows_.put(std::string{effect_rows::erasures}, summary.SerializeAsString());
}

void erasure_table::renew_streams() {
  rows_.put(std::string{effect_rows::hidden_version}, ordered_key(index_.value));
}

effect_wire::ErasureMark::Bound erasure_table::bound_at(std::uint64_t event_last) const {
  effect_wire::ErasureMark::Bound bound;
  bound.set_index(index_.value);
  bound.set_event_last(event_last);
  bound.set_dead_next(head_.dead_next());
  bound.set_time_ms(head_.now_ms());
  return bound;
}

effect_wire::ErasureMark erasure_table::mark_of(const std::string& row,
                                                effect_wire::Erasures& summary) const {
  const auto stored = rows_.get(row);
  summary.set_marks(summary.marks() + (stored ? 0 : 1));
  return effect_rows::parse<effect_wire::ErasureMark>(stored.value_or(""));
}

void erasure_table::clear(const effect_wire::Address& owner, std::uint64_t event_last) {
  if (event_last <= head_.event_erased())
    return;
  auto summary = read();
  auto row = mark_row_of(qualified_key(owner));
  auto mark = mark_of(row, summary);
  *mark.mutable_cleared() = bound_at(event_last);
  rows_.put(std::move(row), mark.SerializeAsString());
  summary.set_cleared_ms(head_.now_ms());
  save(summary);
}

void erasure_table::save_erasure(effect_wire::Erasures& summary) {
  summary.set_erased_below(index_.next().value);
  save(summary);
  renew_streams();
}

void erasure_table::erase(const effect_wire::Address& owner) {
  auto summary = read();
  auto row = mark_row_of(qualified_key(owner));
  auto mark = mark_of(row, summary);
  mark.clear_cleared();
  *mark.mutable_erased() = bound_at(head_.event_last());
  rows_.put(std::move(row), mark.SerializeAsString());
  save_erasure(summary);
}

bool erasure_table::erase_prefix(const std::string& actor, const std::string& prefix) {
  auto summary = read();
  if (summary.prefixes_size() >= limits::erased_prefixes_max)
    return false;
  auto& mark = *summary.add_prefixes();
  mark.set_prefix(actor + '/' + prefix);
  *mark.mutable_erased() = bound_at(head_.event_last());
  save_erasure(summary);
  return true;
}

void erasure_table::keep_signal_id(const effect_wire::Address& owner, std::string_view id) {
  effect_wire::ErasureMark mark;
  mark.set_kept_until_ms(head_.now_ms() + idempotency_key::kept_ms);
  rows_.put(signal_row_of(owner, id), mark.SerializeAsString());
}

bool erasure_table::has_signal_id(const effect_wire::Address& owner, std::string_view id) const {
  const auto row = head_.has_erasures() ? rows_.get(signal_row_of(owner, id)) : std::nullopt;
  return row && effect_rows::parse<effect_wire::ErasureMark>(*row).kept_until_ms() > head_.now_ms();
}

erasure_marks::erasure_marks(const store_view& rows, const effect_wire::Head& head)
    : rows_(rows), summary_(read_erasures(rows, head)) {}

effect_wire::ErasureMark::Bound erasure_marks::bound_of_prefixes(std::string_view key) const {
  effect_wire::ErasureMark::Bound latest;
  for (const auto& mark : summary_.prefixes())
    if (key.starts_with(mark.prefix()))
      latest = mark.erased();
  return latest;
}

effect_wire::ErasureMark erasure_marks::mark_of(std::string_view key) const {
  auto mark = effect_rows::parse<effect_wire::ErasureMark>(
      summary_.marks() != 0 ? rows_.get(mark_row_of(key)).value_or("") : "");
  if (const auto wider = bound_of_prefixes(key); wider.time_ms() != 0) {
    auto& own = *mark.mutable_erased();
    own.set_index(std::max(own.index(), wider.index()));
    own.set_event_last(std::max(own.event_last(), wider.event_last()));
    own.set_dead_next(std::max(own.dead_next(), wider.dead_next()));
  }
  return mark;
}

effect_wire::Event::Visibility erasure_marks::visibility_of(const effect_wire::Event& event) const {
  if (!event.from().has_key() || event.visibility() == effect_wire::Event::ERASED)
    return event.visibility();
  const auto mark = mark_of(qualified_key(event.from()));
  if (event.position() <= mark.erased().event_last())
    return effect_wire::Event::ERASED;
  const auto is_cleared =
      event.position() <= mark.cleared().event_last() && event.time_ms() <= summary_.hides_upto_ms();
  return is_cleared ? effect_wire::Event::CLEARED : event.visibility();
}

bool erasure_marks::hides_dead_letter(std::uint64_t number, const effect_wire::Letter& letter) const {
  return letter.to().has_key() && number < mark_of(qualified_key(letter.to())).erased().dead_next();
}

bool erasure_marks::hides_response(std::string_view key, log_index index) const {
  const auto mark = mark_of(key);
  return mark.has_erased() && index.value <= mark.erased().index();
}

std::optional<std::string> erasure_marks::consumer_of(const effect_wire::Event& event) const {
  const auto of_actor = std::string{effect_rows::consumer} + event.from().actor() + '/';
  const auto& type = event.has_retried() ? event.retried().type() : event.type();
  std::optional<std::string> found;
  rows_.scan(of_actor, store_keys::end_of(of_actor), [&](std::string_view key, std::string_view row) {
    const auto consumer = effect_rows::parse<effect_wire::Consumer>(row);
    if (consumer.cursor() < event.position() &&
        (consumer.types().empty() || std::ranges::contains(consumer.types(), type)))
      found = key.substr(effect_rows::consumer.size());
    return !found;
  });
  return found;
}

}  // namespace quorate
