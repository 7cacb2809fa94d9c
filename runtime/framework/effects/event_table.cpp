// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/effects/event_table.hpp"

#include "actors/wording.hpp"
#include "runtime/access/workflow_message_names.hpp"
#include "runtime/framework/effects/erasure_table.hpp"
#include "runtime/framework/effects/service_rows.hpp"
#include "runtime/framework/effects/shard_lineage.hpp"
#include "runtime/framework/replicated/event_types.hpp"
#include "runtime/framework/schema/stored_type.hpp"
#include "runtime/state/store_keys.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace quorate {

namespace {

constexpr int consumer_types_max = 256;
/// A released lease is reserved for its successor this long.
constexpr std::uint64_t hand_over_ms = 2'000;
// One command looks at this many events for a consumer, and offers it this much again.
constexpr std::size_t examined_events_max = 20'000;
constexpr std::size_t backfilled_bytes_max = std::size_t{1} << 20;

bool is_full(const effect_wire::Head& head, const event_retention& retention) {
  return head.events() >= std::max(retention.events_max, head.retention().events_max()) ||
         head.event_bytes() >= std::max(retention.bytes_max, head.retention().bytes_max());
}

std::string consumer_key(const std::string& actor, const std::string& name) {
  return std::string{effect_rows::consumer} + actor + '/' + name;
}

void clear_holder(effect_wire::Consumer& consumer) {
  consumer.clear_holder();
  consumer.clear_until_ms();
  consumer.clear_successor();
}

/// Of a retry, it is the position of the retried event.
std::uint64_t first_position_of(const effect_wire::Event& event) {
  return event.has_retried() ? event.retried().job().position() : event.position();
}

/// Returns the dead letter for a stored event; nothing if the event is not for this consumer.
std::optional<effect_wire::Letter> as_dead_letter(const effect_wire::Event& event,
                                                  const effect_wire::Consumer& consumer,
                                                  const effect_wire::Request::Consume& request) {
  auto letter = event.retried();
  if (!event.has_retried()) {
    *letter.mutable_to() = event.from();
    letter.set_type(event.type());
    letter.set_body(event.body());
    letter.set_time_ms(event.time_ms());
    letter.mutable_job()->set_consumer(request.name());
    letter.mutable_job()->set_position(event.position());
    if (event.has_task())
      *letter.mutable_ask()->mutable_ticket() = event.task().ticket();
  }
  if (letter.to().actor() != request.actor() || letter.job().consumer() != request.name() ||
      std::ranges::count(consumer.types(), letter.type()) == 0)
    return std::nullopt;
  return letter;
}

}  // namespace

bool blocks_publishing(const effect_wire::Head& head, std::uint64_t cursor) {
  return is_full(head, {}) && cursor <= head.event_erased();
}

std::uint64_t handled_position(const store_view& rows, const effect_wire::Head& head) {
  auto handled = head.event_last();
  rows.scan(effect_rows::consumer, store_keys::end_of(effect_rows::consumer),
            [&](std::string_view, std::string_view row) {
              const auto consumer = effect_rows::parse<effect_wire::Consumer>(row);
              handled = std::min(handled, consumer.cursor());
              for (const auto& backfill : consumer.backfills())
                handled = std::min(handled, backfill.after());
              return true;
            });
  return handled;
}

void count_erased_event(effect_wire::Head& head, std::string_view key, std::string_view row) {
  ENSURE(head.events() > 0 && head.event_bytes() >= row.size(),
         "there is an event that the head does not count");
  head.set_event_erased(effect_rows::number_in(key.substr(effect_rows::event.size())));
  head.set_events(head.events() - 1);
  head.set_event_bytes(head.event_bytes() - row.size());
}

std::string encode_stream_position(std::uint64_t after, std::uint32_t shard, std::uint64_t wait) {
  effect_wire::StreamPosition position;
  position.set_wait(wait);
  position.set_after(after);
  position.set_shard(shard);
  return position.SerializeAsString();
}

bool ends_wait(const effect_wire::Event& event, std::uint64_t wait) {
  return wait == 0 || event.wait() == wait || event.type() == workflow_messages::ended;
}

bool event_table::make_room() {
  // Several at a time, so that the cursors are seldom read.
  constexpr std::size_t erased_together = 64;
  if (!is_full(head_, retention_))
    return true;
  // After a high retention was lowered, the event_trimmer erases the rest in steps.
  const auto erased_max = head_.has_retention() ? erased_together : SIZE_MAX;
  const auto consumed = handled_position(rows_, head_);
  std::vector<std::string> erased;
  if (consumed > head_.event_erased())
    rows_.scan(effect_rows::key(effect_rows::event, head_.event_erased() + 1),
               effect_rows::key(effect_rows::event, consumed + 1),
               [&](std::string_view key, std::string_view row) {
                 erased.emplace_back(key);
                 count_erased_event(head_, key, row);
                 return (is_full(head_, retention_) && erased.size() < erased_max) ||
                        (erased.size() < erased_together &&
                         head_.events() >= retention_.events_max - retention_.events_max / 100);
               });
  for (auto& key : erased)
    rows_.erase(std::move(key));
  return !is_full(head_, retention_) || erased.size() == erased_max;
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

std::vector<event_table::cursor_row>
event_table::cursors_of(const effect_wire::Request::Consume& request) const {
  const auto name = consumer_key(request.actor(), request.name());
  std::vector<cursor_row> found;
  rows_.scan(name, store_keys::end_of(name + '#'), [&](std::string_view key, std::string_view row) {
    auto consumer = effect_rows::parse<effect_wire::Consumer>(row);
    if (key == name ||
        std::ranges::any_of(consumer.types(), [&](const auto& type) { return key == name + '#' + type; }))
      found.emplace_back(key, std::move(consumer));
    return true;
  });
  return found;
}

std::optional<std::string> event_table::add_recorded_types(effect_wire::Request::Consume& request) const {
  std::set<std::string> recorded;
  for (const auto& [key, consumer] : cursors_of(request))
    recorded.insert(consumer.types().begin(), consumer.types().end());
  for (const auto& name : request.recorded_types()) {
    const auto type = find_event_type(recorded, name);
    if (!type)
      return name;
    request.add_types(*type);
  }
  return std::nullopt;
}

std::optional<std::string> event_table::stranded_type(const std::string& actor,
                                                      const effect_wire::Consumer& consumer) const {
  std::set<std::string> gone{consumer.types().begin(), consumer.types().end()};
  for (const auto name : event_type_names())
    gone.erase(name());
  std::optional<std::string> found;
  if (std::size_t examined = 0; !gone.empty() && consumer.cursor() < head_.event_last())
    rows_.scan(effect_rows::key(effect_rows::event, consumer.cursor() + 1),
               store_keys::end_of(effect_rows::event), [&](std::string_view, std::string_view row) {
                 const auto event = effect_rows::parse<effect_wire::Event>(row);
                 if (event.from().actor() == actor && gone.contains(event.type()))
                   found = event.type();
                 return !found && ++examined < examined_events_max;
               });
  return found;
}

void event_table::backfill(effect_wire::Consumer& consumer, const effect_wire::Request::Consume& request) {
  auto& todo = *consumer.mutable_backfills(0);
  std::vector<effect_wire::Letter> missed;
  std::size_t examined = 0;
  std::size_t bytes = 0;
  auto reached = todo.last();
  const erasure_marks marks{rows_, head_};
  rows_.scan(effect_rows::key(effect_rows::event, todo.after() + 1),
             effect_rows::key(effect_rows::event, todo.last() + 1),
             [&](std::string_view, std::string_view row) {
               const auto event = effect_rows::parse<effect_wire::Event>(row);
               if (std::ranges::contains(todo.types(), event.type()) && !is_foreign_event(head_, event) &&
                   marks.visibility_of(event) != effect_wire::Event::ERASED)
                 if (auto letter = as_dead_letter(event, consumer, request)) {
                   bytes += row.size();
                   missed.push_back(std::move(*letter));
                 }
               if (++examined < examined_events_max && missed.size() < consumer_jobs_max &&
                   bytes < backfilled_bytes_max)
                 return true;
               reached = event.position();
               return false;
             });
  for (auto& letter : missed)
    offer_again(consumer, std::move(letter));
  todo.set_after(reached);
  if (reached == todo.last())
    consumer.mutable_backfills()->DeleteSubrange(0, 1);
}

void event_table::offer_again(effect_wire::Consumer& consumer, effect_wire::Letter letter) {
  letter.clear_reason();
  effect_wire::Event event;
  *event.mutable_from() = letter.to();
  *event.mutable_retried() = std::move(letter);
  append(std::move(event));
  consumer.set_retried_last(head_.event_last());
}

std::variant<event_table::cursor_row, failure>
event_table::find_cursor(const effect_wire::Request::Consume& request) const {
  const auto& types = request.types();
  const auto of_actor = consumer_key(request.actor(), {});
  auto key = of_actor + request.name();
  auto cursors = cursors_of(request);
  if (!cursors.empty() && !types.empty())
    key += '#' + types[0];
  const auto siblings = cursors;
  std::erase_if(cursors, [&](const cursor_row& row) {
    const auto& recorded = row.second.types();
    return types.empty() ? row.first != key
                         : !recorded.empty() && std::ranges::find_first_of(types, recorded) == types.end();
  });
  if (cursors.size() == 1 && (types.empty() || std::ranges::includes(types, cursors[0].second.types())))
    return std::move(cursors[0]);
  if (!cursors.empty() || rows_.get(key))
    return failure{errc::precondition_failed,
                   "The consumer " + quoted(request.name()) +
                       " has other event types, so this worker would skip events. Take all types of one "
                       "cursor in quorate actor consumers, or use another name."};
  for (const auto& [other, consumer] : rows_.level() >= schema_level ? siblings : std::vector<cursor_row>{})
    if (const auto type = stranded_type(request.actor(), consumer))
      return failure{
          errc::precondition_failed,
          "The consumer " + quoted(request.name()) + " has not handled all events of the type " +
              quoted(*type) +
              ", which this program no longer publishes. If it was renamed, keep its `message_name`. "
              "Otherwise let a worker for that type finish them."};
  std::size_t count = 0;
  rows_.scan(of_actor, store_keys::end_of(of_actor),
             [&](std::string_view, std::string_view) { return ++count < consumers_of_actor_max; });
  if (count >= consumers_of_actor_max)
    return failure{errc::precondition_failed,
                   "An actor may have 64 consumers; remove one with remove_consumer."};
  cursor_row created{std::move(key), effect_wire::Consumer{}};
  created.second.set_cursor(std::clamp(request.start_after(), head_.event_erased(), head_.event_last()));
  return created;
}

effect_wire::Grant event_table::update_lease(effect_wire::Consumer& consumer,
                                             const effect_wire::Request::Consume& request) const {
  const auto now_ms = head_.now_ms();
  const auto is_holder = consumer.has_holder() && consumer.holder() == request.holder();
  effect_wire::Grant grant;
  if (is_holder && consumer.epoch() == request.epoch()) {
    consumer.set_cursor(std::max(consumer.cursor(), std::min(request.done(), head_.event_last())));
  } else if (!request.release() && (is_holder || consumer.until_ms() <= now_ms)) {
    consumer.set_holder(request.holder());
    consumer.set_epoch(std::max(consumer.epoch() + 1, now_ms));
    consumer.clear_successor();
  } else {
    if (request.take_over() && !request.release() && !consumer.has_successor())
      consumer.set_successor(request.holder());
    grant.set_wait_ms(std::max(consumer.until_ms(), now_ms) - now_ms);
    return grant;
  }
  consumer.set_until_ms(request.release() ? 0 : now_ms + consumer_lease_ms);
  if (request.release() && consumer.has_successor()) {
    consumer.set_holder(consumer.successor());
    consumer.set_until_ms(now_ms + hand_over_ms);
    consumer.clear_successor();
  }
  grant.set_epoch(consumer.epoch());
  return grant;
}

status event_table::update_jobs(effect_wire::Consumer& consumer, const effect_wire::Request::Consume& request,
                                std::uint64_t before) {
  if (request.has_set_aside() && request.done() > before && request.done() == consumer.cursor()) {
    const auto row = rows_.get(effect_rows::key(effect_rows::event, request.done()));
    const auto event = effect_rows::parse<effect_wire::Event>(row.value_or(""));
    // A worker that took the event before a split reports it to each of the new shards.
    const auto is_erased = erasure_marks{rows_, head_}.visibility_of(event) == effect_wire::Event::ERASED;
    if (!row || (!is_foreign_event(head_, event) && !is_erased)) {
      auto letter = row ? as_dead_letter(event, consumer, request) : std::nullopt;
      if (!letter)
        return failure{errc::precondition_failed, "The consumer has no event at the position " +
                                                      std::to_string(request.done()) + " to set aside."};
      letter->set_reason(request.set_aside().substr(0, set_aside_reason_bytes_max));
      set_aside_.push_back(std::move(*letter));
    }
  }
  const auto last = std::min(consumer.cursor(), consumer.retried_last());
  if (!request.reports_jobs() && before < last)
    rows_.scan(effect_rows::key(effect_rows::event, before + 1),
               effect_rows::key(effect_rows::event, last + 1),
               [&](std::string_view key, std::string_view row) {
                 const auto event = effect_rows::parse<effect_wire::Event>(row);
                 auto letter = as_dead_letter(event, consumer, request);
                 if (letter && !is_foreign_event(head_, event) &&
                     key != effect_rows::key(effect_rows::event, letter->job().position())) {
                   letter->set_reason("the worker does not support retried events; upgrade it and retry");
                   set_aside_.push_back(std::move(*letter));
                 }
                 return true;
               });
  const auto jobs = request.reports_jobs() ? request.jobs() : consumer.jobs();
  consumer.clear_jobs();
  for (const auto& job : jobs)
    if (job.position() > consumer.cursor() && std::cmp_less(consumer.jobs_size(), consumer_jobs_max)) {
      *consumer.add_jobs() = job;
      consumer.mutable_jobs()->rbegin()->DiscardUnknownFields();
    }
  return {};
}

bool event_table::retry(effect_wire::Letter dead) {
  effect_wire::Request::Consume owner;
  owner.set_actor(dead.to().actor());
  owner.set_name(dead.job().consumer());
  for (auto& [key, consumer] : cursors_of(owner)) {
    if (std::ranges::count(consumer.types(), dead.type()) == 0)
      continue;
    // A full table takes it too: it only moves within the group.
    static_cast<void>(make_room());
    offer_again(consumer, std::move(dead));
    rows_.put(std::move(key), consumer.SerializeAsString());
    return true;
  }
  return false;
}

std::variant<effect_wire::Grant, failure> event_table::consume(effect_wire::Request::Consume request) {
  const auto is_shared = rows_.level() >= shared_consumers_level;
  if (!is_shared) {
    request.clear_types();
    request.clear_start_after();
    request.clear_take_over();
  }
  if (request.remove()) {
    for (auto& [key, consumer] : cursors_of(request))
      rows_.erase(std::move(key));
    return effect_wire::Grant{};
  }
  const auto has_recorded_types = rows_.level() >= consumer_jobs_level && !request.recorded_types().empty();
  if (auto unknown = has_recorded_types ? add_recorded_types(request) : std::nullopt) {
    effect_wire::Grant refusal;
    refusal.set_unknown_type(std::move(*unknown));
    return refusal;
  }
  const std::set types(request.types().begin(), request.types().end());
  if (std::ssize(types) > consumer_types_max ||
      std::ranges::any_of(types, [](const auto& type) { return type.size() > consumer_name_bytes_max; }))
    return failure{errc::precondition_failed,
                   "A consumer may take 256 event types, with names of up to 255 bytes."};
  request.mutable_types()->Assign(types.begin(), types.end());
  auto found = find_cursor(request);
  if (auto* failed = std::get_if<failure>(&found))
    return std::move(*failed);
  auto& [key, consumer] = std::get<cursor_row>(found);
  const auto before = consumer.cursor();
  const auto epoch_before = consumer.epoch();
  auto grant = update_lease(consumer, request);
  if (rows_.level() >= schema_level && !consumer.types().empty() &&
      request.types_size() > consumer.types_size()) {
    auto& gained = *consumer.add_backfills();
    for (const auto& type : types)
      if (!std::ranges::contains(consumer.types(), type))
        gained.add_types(type);
    gained.set_after(std::min(std::max(request.start_after(), head_.event_erased()), before));
    gained.set_last(before);
  }
  if (!types.empty())
    *consumer.mutable_types() = request.types();
  if (has_recorded_types)
    *grant.mutable_types() = request.types();
  grant.set_keeps_jobs(rows_.level() >= consumer_jobs_level);
  if (grant.keeps_jobs() && grant.epoch() != 0) {
    consumer.set_omits_shards(request.shards() == 0);
    if (grant.epoch() == epoch_before)
      if (auto failed = update_jobs(consumer, request, before))
        return std::move(*failed);
    *grant.mutable_jobs() = consumer.jobs();
    if (!consumer.backfills().empty())
      backfill(consumer, request);
  }
  if (grant.epoch() != 0 || (is_shared && !request.release()))
    rows_.put(std::move(key), consumer.SerializeAsString());
  grant.set_cursor(consumer.cursor());
  if (is_shared) {
    grant.set_owner(consumer.has_successor() ? consumer.successor() : consumer.holder());
    grant.set_time_ms(head_.now_ms());
  }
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

std::optional<std::string> find_event_type(const std::set<std::string>& types, const std::string& name) {
  if (types.contains(name))
    return name;
  const auto has_name = [&](const std::string& type) {
    return type.substr(type.find_last_of(".:") + 1) == name;
  };
  if (std::ranges::count_if(types, has_name) != 1)
    return std::nullopt;
  return *std::ranges::find_if(types, has_name);
}

std::optional<row_outline> outline_of_actor_event(std::string_view row) {
  effect_wire::Event event;
  if (!event.ParseFromArray(row.data(), static_cast<int>(row.size())))
    return std::nullopt;
  return row_outline{{qualified_key(event.from())}, {event.previous(), 0}, {event.position(), 0}};
}

effect_wire::Event place_of_event(const effect_wire::Event& event) {
  effect_wire::Event place;
  place.set_position(event.position());
  place.set_previous(event.previous());
  return place;
}

effect_wire::Event without_content(const effect_wire::Event& event) {
  auto place = place_of_event(event);
  place.set_time_ms(event.time_ms());  // for the retention
  return place;
}

void replace_event(machine_state& rows, effect_wire::Head& head, const effect_wire::Event& event,
                   std::size_t earlier_bytes) {
  auto row = event.SerializeAsString();
  ENSURE(head.event_bytes() >= earlier_bytes, "there is an event that the head does not count");
  head.set_event_bytes(head.event_bytes() - earlier_bytes + row.size());
  rows.put(effect_rows::key(effect_rows::event, event.position()), std::move(row));
}

std::optional<std::string> expand_actor_event(std::string_view prefix, std::string_view row,
                                              const store_view& state, const event_filter&) {
  prefix.remove_suffix(effect_rows::event.size());
  const prefixed_rows rows{state, std::string{prefix}};
  const auto head = read_effects_head(rows);
  auto event = effect_rows::parse<effect_wire::Event>(row);
  const erasure_marks marks{rows, head};
  event.set_visibility(marks.visibility_of(event));
  if (is_foreign_event(head, event) ||
      (event.visibility() == effect_wire::Event::ERASED && !marks.consumer_of(event)))
    return place_of_event(event).SerializeAsString();
  if (head.has_lineage())
    *event.mutable_origin() = origin_of_event(head, first_position_of(event));
  return event.SerializeAsString();
}

bool is_task_event(const effect_wire::Event& event) {
  return event.has_task() || event.retried().has_ask();
}

std::string event_id(std::string_view keyspace, std::uint32_t shard, const effect_wire::Event& event) {
  auto id = std::string{keyspace} + '/' + std::to_string(event.has_origin() ? event.origin().shard() : shard);
  // Positions come from the clock, so shards with one number before and after a split can give out the same.
  if (event.origin().shards() != 0)
    id += "of" + std::to_string(event.origin().shards());
  return id + '/' + std::to_string(first_position_of(event));
}

std::string redact_actor_event(std::string_view row, std::span<const access_need> readable) {
  const auto event = effect_rows::parse<effect_wire::Event>(row);
  const auto is_for_key =
      event.from().has_key() && !is_task_event(event) && event.visibility() == effect_wire::Event::OPEN;
  const auto from = is_for_key ? qualified_key(event.from()) : event.from().actor() + '/';
  const auto to = is_for_key ? from + '\0' : store_keys::end_of(from);
  if (std::ranges::any_of(readable, [&](const access_need& range) {
        return range.from <= from && (range.to.empty() || to <= range.to);
      }))
    return std::string{row};
  return place_of_event(event).SerializeAsString();
}

}  // namespace quorate
