// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/effects/event_table.hpp"

#include "runtime/state/store_keys.hpp"

#include <algorithm>

namespace quorate {

namespace {

bool is_full(const effect_wire::Head& head, const event_retention& retention) {
  return head.events() >= retention.events_max || head.event_bytes() >= retention.bytes_max;
}

std::string consumer_key(const std::string& actor, const std::string& name) {
  return std::string{effect_rows::consumer} + actor + '/' + name;
}

void clear_holder(effect_wire::Consumer& consumer) {
  consumer.clear_holder();
  consumer.clear_until_ms();
}

}  // namespace

bool blocks_publishing(const effect_wire::Head& head, std::uint64_t cursor) {
  return is_full(head, {}) && cursor <= head.event_erased();
}

bool event_table::make_room() {
  // Several at a time, so that the cursors are seldom read.
  constexpr std::size_t erased_together = 64;
  if (!is_full(head_, retention_))
    return true;
  auto consumed = head_.event_last();
  rows_.scan(effect_rows::consumer, store_keys::end_of(effect_rows::consumer),
             [&](std::string_view, std::string_view row) {
               consumed = std::min(consumed, effect_rows::parse<effect_wire::Consumer>(row).cursor());
               return true;
             });
  std::vector<std::string> erased;
  if (consumed > head_.event_erased())
    rows_.scan(effect_rows::key(effect_rows::event, head_.event_erased() + 1),
               effect_rows::key(effect_rows::event, consumed + 1),
               [&](std::string_view key, std::string_view row) {
                 ENSURE(head_.events() > 0 && head_.event_bytes() >= row.size(),
                        "there is an event that the head does not count");
                 erased.emplace_back(key);
                 head_.set_event_erased(effect_rows::number_in(key.substr(effect_rows::event.size())));
                 head_.set_events(head_.events() - 1);
                 head_.set_event_bytes(head_.event_bytes() - row.size());
                 return is_full(head_, retention_) ||
                        (erased.size() < erased_together &&
                         head_.events() >= retention_.events_max - retention_.events_max / 100);
               });
  for (auto& key : erased)
    rows_.erase(std::move(key));
  return !is_full(head_, retention_);
}

void event_table::append(effect_wire::Event event) {
  event.set_time_ms(head_.now_ms());
  event.set_previous(head_.event_last());
  event.set_position(std::max(head_.event_last() + 1, head_.now_ms() * 1'000));
  auto row = event.SerializeAsString();
  head_.set_event_last(event.position());
  head_.set_events(head_.events() + 1);
  head_.set_event_bytes(head_.event_bytes() + row.size());
  rows_.put(effect_rows::key(effect_rows::event, event.position()), std::move(row));
}

std::variant<effect_wire::Grant, failure> event_table::consume(const effect_wire::Request::Consume& request) {
  const auto of_actor = consumer_key(request.actor(), {});
  auto key = of_actor + request.name();
  effect_wire::Grant grant;
  if (request.remove()) {
    erase_consumer(request.actor(), request.name());
    return grant;
  }
  const auto row = rows_.get(key);
  auto consumer = effect_rows::parse<effect_wire::Consumer>(row.value_or(""));
  if (!row) {
    std::size_t count = 0;
    rows_.scan(of_actor, store_keys::end_of(of_actor),
               [&](std::string_view, std::string_view) { return ++count < consumers_of_actor_max; });
    if (count >= consumers_of_actor_max)
      return failure{errc::precondition_failed,
                     "An actor may have 64 consumers; remove one with remove_consumer."};
    consumer.set_cursor(head_.event_erased());
  }
  const auto is_holder = consumer.has_holder() && consumer.holder() == request.holder();
  const auto is_current = is_holder && consumer.epoch() == request.epoch();
  if (is_current) {
    consumer.set_cursor(std::max(consumer.cursor(), std::min(request.done(), head_.event_last())));
  } else if (!request.release() && (is_holder || consumer.until_ms() <= head_.now_ms())) {
    consumer.set_holder(request.holder());
    consumer.set_epoch(std::max(consumer.epoch() + 1, head_.now_ms()));
  } else {
    grant.set_cursor(consumer.cursor());
    grant.set_wait_ms(std::max(consumer.until_ms(), head_.now_ms()) - head_.now_ms());
    return grant;
  }
  consumer.set_until_ms(request.release() ? 0 : head_.now_ms() + consumer_lease_ms);
  rows_.put(std::move(key), consumer.SerializeAsString());
  grant.set_cursor(consumer.cursor());
  grant.set_epoch(consumer.epoch());
  return grant;
}

bool event_table::erase_consumer(const std::string& actor, const std::string& name) {
  auto key = consumer_key(actor, name);
  const auto exists = rows_.get(key).has_value();
  if (exists)
    rows_.erase(std::move(key));
  return exists;
}

bool event_table::skip(const std::string& actor, const std::string& name, std::uint64_t position) {
  auto key = consumer_key(actor, name);
  const auto row = rows_.get(key);
  auto consumer = effect_rows::parse<effect_wire::Consumer>(row.value_or(""));
  if (!row || position <= consumer.cursor() || !rows_.get(effect_rows::key(effect_rows::event, position)))
    return false;
  consumer.set_cursor(position);
  clear_holder(consumer);
  rows_.put(std::move(key), consumer.SerializeAsString());
  return true;
}

void event_table::change_consumers(const std::function<void(effect_wire::Consumer&)>& change) {
  std::vector<std::pair<std::string, std::string>> changed;
  rows_.scan(effect_rows::consumer, store_keys::end_of(effect_rows::consumer),
             [&](std::string_view key, std::string_view row) {
               auto consumer = effect_rows::parse<effect_wire::Consumer>(row);
               change(consumer);
               changed.emplace_back(key, consumer.SerializeAsString());
               return true;
             });
  for (auto& [key, row] : changed)
    rows_.put(std::move(key), std::move(row));
}

void event_table::shorten_leases() {
  change_consumers([&](effect_wire::Consumer& consumer) {
    consumer.set_until_ms(std::min(consumer.until_ms(), head_.now_ms() + consumer_lease_ms));
  });
}

void event_table::forget_holders() {
  change_consumers(clear_holder);
}

std::string redact_actor_event(std::string_view row, std::span<const access_need> readable) {
  const auto event = effect_rows::parse<effect_wire::Event>(row);
  // An event without a key needs the right to read all of its actor's keys.
  const auto from = qualified_key(event.from());
  const auto to = event.from().has_key() ? from + '\0' : store_keys::end_of(from);
  if (std::ranges::any_of(readable, [&](const access_need& range) {
        return range.from <= from && (range.to.empty() || to <= range.to);
      }))
    return std::string{row};
  effect_wire::Event place;
  place.set_position(event.position());
  place.set_previous(event.previous());
  return place.SerializeAsString();
}

}  // namespace quorate
