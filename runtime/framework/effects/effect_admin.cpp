// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/effects/effect_admin.hpp"

#include "runtime/framework/effects/erasure_table.hpp"
#include "runtime/framework/effects/event_retention.hpp"
#include "runtime/framework/effects/event_table.hpp"
#include "runtime/framework/effects/shard_lineage.hpp"
#include "runtime/framework/effects/singleton_leases.hpp"
#include "runtime/framework/replicated/pool_interface.hpp"
#include "runtime/state/store_keys.hpp"

#include <algorithm>

namespace quorate {

namespace {

using effect_wire::Repair;
using effect_wire::Selection;

bool is_selected(const Selection& selection, const effect_wire::Address& address) {
  return (selection.actor().empty() || selection.actor() == address.actor()) &&
         (!selection.has_key() || (address.has_key() && selection.key() == address.key()));
}

effect_wire::Address selected_owner(const Selection& selection) {
  effect_wire::Address owner;
  owner.set_actor(selection.actor());
  if (selection.has_key())
    owner.set_key(selection.key());
  return owner;
}

/// Calls `visit` for the rows with this prefix from `from` on, with their keys after the prefix. It returns the bytes that
/// it has read. Returns the key at which the limits have stopped it.
template <class Visit>
std::optional<std::string> scan_page(const store_view& rows, const std::string& prefix, std::string_view from,
                                     std::size_t rows_max, Visit visit) {
  std::optional<std::string> next;
  std::size_t count = 0;
  std::size_t bytes = 0;
  rows.scan(prefix + std::string{from}, store_keys::end_of(prefix),
            [&](std::string_view key, std::string_view row) {
              key.remove_prefix(prefix.size());
              if (count++ >= rows_max || bytes >= limits::inspected_bytes_max)
                next = key;
              else
                bytes += visit(key, row);
              return !next;
            });
  return next;
}

effect_wire::Listing::Cursor describe_consumer(const store_view& rows, const effect_wire::Head& head,
                                               std::string_view actor_and_name, std::string_view row) {
  effect_wire::Listing::Cursor found;
  const auto slash = actor_and_name.find('/');
  found.set_actor(std::string{actor_and_name.substr(0, slash)});
  found.set_name(std::string{actor_and_name.substr(slash + 1)});
  *found.mutable_state() = effect_rows::parse<effect_wire::Consumer>(row);
  if (found.state().cursor() < head.event_last())
    rows.scan(effect_rows::key(effect_rows::event, found.state().cursor() + 1),
              store_keys::end_of(effect_rows::event), [&](std::string_view, std::string_view event) {
                const auto waiting = effect_rows::parse<effect_wire::Event>(event);
                found.set_waiting_since_ms(waiting.time_ms());
                found.set_waiting_position(waiting.position());
                return false;
              });
  return found;
}

/// The rows of the inbox, the outbox or the dead letters have some of the numbers [first, next).
struct letter_table {
  std::string prefix;
  std::uint64_t first = 0;
  std::uint64_t next = 0;
};

std::optional<letter_table> letter_table_of(Selection::Table table, const effect_wire::Head& head) {
  switch (table) {
  case Selection::INBOX:
    return {{std::string{effect_rows::inbox}, head.inbox_first(), head.inbox_next()}};
  case Selection::OUTBOX:
    return {{std::string{effect_rows::outbox}, head.outbox_first(), head.outbox_next()}};
  case Selection::DEAD_LETTERS:
    return {{std::string{effect_rows::dead}, head.dead_first(), head.dead_next()}};
  default:
    return std::nullopt;
  }
}

void retry_dead_letter(effect_tables& tables, std::uint64_t number, effect_wire::Letter letter) {
  letter.clear_reason();
  letter.set_time_ms(tables.head().now_ms());
  // In the inbox, a timer could no longer be cancelled.
  if (tables.erase_dead_letter(number))
    tables.schedule(std::move(letter));
  else
    tables.post(std::move(letter), true);
}

effect_wire::Repaired repair_letters(machine_state& rows, effect_tables& tables, const letter_table& table,
                                     const effect_wire::Repair& repair) {
  effect_wire::Repaired result;
  // Letters that fail again get later numbers, so a series of retries ends.
  result.set_before(repair.has_before() ? repair.before() : table.next);
  const auto from = std::max(repair.from(), table.first);
  if (from >= result.before())
    return result;
  std::vector<std::tuple<std::uint64_t, std::size_t, effect_wire::Letter>> chosen;  // number, bytes
  const erasure_marks marks{rows, tables.head()};
  const auto next =
      scan_page(rows, table.prefix, ordered_key(from),
                std::min<std::uint64_t>(limits::inspected_rows_max, result.before() - from),
                [&](std::string_view key, std::string_view row) {
                  const auto number = effect_rows::number_in(key);
                  auto letter = effect_rows::parse<effect_wire::Letter>(row);
                  if (number < result.before() && is_selected(repair.of(), letter.to()) &&
                      !is_foreign_letter(tables.head(), repair.of().table(), number, letter.to()) &&
                      (repair.action() != Repair::RETRY || !marks.hides_dead_letter(number, letter)))
                    chosen.emplace_back(number, row.size(), std::move(letter));
                  return row.size();
                });
  if (next && effect_rows::number_in(*next) < result.before())
    result.set_next(effect_rows::number_in(*next));
  result.set_count(chosen.size());
  for (auto& [number, bytes, letter] : chosen) {
    if (repair.of().table() == Selection::INBOX) {
      tables.erase_local_letter(number, bytes);
    } else if (repair.of().table() == Selection::OUTBOX) {
      const auto erased = tables.acknowledge({&number, 1});
      ENSURE(erased, "a letter has left the outbox during a repair");
    } else if (repair.action() == Repair::RETRY && letter.has_job()) {
      if (event_table{rows, tables.head()}.retry(std::move(letter)))
        tables.erase_dead_letter(number);
      else
        result.set_count(result.count() - 1);
    } else if (repair.action() == Repair::RETRY) {
      retry_dead_letter(tables, number, std::move(letter));
    } else {
      tables.erase_dead_letter(number);
    }
  }
  return result;
}

/// Applies a repair that concerns no letters. Returns whether it has changed anything.
bool repair_one(machine_state& rows, effect_tables& tables, const Repair& repair, std::uint64_t time_ms) {
  auto& head = tables.head();
  event_table events{rows, head};
  const auto& of = repair.of();
  switch (repair.action()) {
  case Repair::RESET_TIME:
    if (head.now_ms() <= time_ms)
      return false;
    head.set_now_ms(time_ms);
    events.shorten_leases();
    return true;
  case Repair::PAUSE:
  case Repair::RESUME:
    if (head.paused() == (repair.action() == Repair::PAUSE))
      return false;
    head.set_paused(!head.paused());
    return true;
  case Repair::CONNECT:
    if (!head.is_isolated())
      return false;
    head.clear_is_isolated();
    return true;
  case Repair::RESET_FENCES:
    return rows.level() >= pools_level && reset_fences(rows, repair.name());
  case Repair::SKIP:
    return events.skip(of.actor(), repair.name(), repair.from());
  case Repair::ERASE:
    return of.table() == Selection::TIMERS
               ? tables.cancel(selected_owner(of), repair.name())
               : of.table() == Selection::CONSUMERS && events.erase_consumer(of.actor(), repair.name());
  default:
    return false;
  }
}

}  // namespace

effect_wire::Listing list_effects(const store_view& rows, const effect_wire::Inspection& wanted) {
  const auto head = read_effects_head(rows);
  const auto& of = wanted.of();
  const erasure_marks marks{rows, head};
  effect_wire::Listing page;
  const auto scan = [&](const std::string& prefix, const std::string& lowest, auto visit) {
    const auto limit = std::clamp<std::size_t>(wanted.limit(), 1, limits::inspected_rows_max);
    if (auto next = scan_page(rows, prefix, std::max(lowest, wanted.from()), limit, visit))
      page.set_next(std::move(*next));
  };
  const auto add_letter = [&](std::string_view key, std::string_view row) {
    auto letter = effect_rows::parse<effect_wire::Letter>(row);
    if (of.table() == Selection::DEAD_LETTERS)
      letter.set_number(effect_rows::number_in(key));
    if (is_selected(of, letter.to()) && !is_foreign_letter(head, of.table(), letter.number(), letter.to()) &&
        (of.table() != Selection::DEAD_LETTERS || !marks.hides_dead_letter(letter.number(), letter)))
      *page.add_letters() = std::move(letter);
    return row.size();
  };
  if (of.table() == Selection::CONSUMERS) {
    const auto actor = of.actor().empty() ? "" : of.actor() + '/';
    scan(std::string{effect_rows::consumer} + actor, {}, [&](std::string_view key, std::string_view row) {
      *page.add_consumers() = describe_consumer(rows, head, actor + std::string{key}, row);
      return row.size();
    });
  } else if (const auto letters = letter_table_of(of.table(), head)) {
    scan(letters->prefix, ordered_key(letters->first), add_letter);
  } else if (head.timers() > 0 && of.actor().empty()) {
    scan(std::string{effect_rows::timer}, head.first_timer(), add_letter);
  } else if (head.timers() > 0) {
    scan(of.has_key() ? timer_names_of(selected_owner(of)) : timer_names_of(of.actor()), {},
         [&](std::string_view, std::string_view position) {
           if (has_timer_failed(position))
             return position.size();
           const auto row = rows.get(std::string{effect_rows::timer}.append(position));
           ENSURE(row, "a timer has a name but no due time");
           return add_letter(position, *row);
         });
  }
  return page;
}

effect_wire::Repaired repair_effects(machine_state& rows, effect_tables& tables,
                                     const effect_wire::Repair& repair, std::uint64_t time_ms) {
  tables.advance_time(time_ms);
  if (repair.action() == Repair::SET_RETENTION || repair.action() == Repair::TRIM_EVENTS)
    return repair_events(rows, tables.head(), repair);
  const auto table = repair.of().table();
  const auto is_retry = repair.action() == Repair::RETRY && table == Selection::DEAD_LETTERS;
  if (const auto letters = letter_table_of(table, tables.head());
      letters && (is_retry || repair.action() == Repair::ERASE))
    return repair_letters(rows, tables, *letters, repair);
  effect_wire::Repaired result;
  result.set_count(repair_one(rows, tables, repair, time_ms) ? 1 : 0);
  return result;
}

}  // namespace quorate
