// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/effects/erasure_sweep.hpp"

#include "actors/wording.hpp"
#include "runtime/framework/effects/event_table.hpp"
#include "runtime/state/store_keys.hpp"

namespace quorate {

namespace {

using effect_wire::Erasures;

// One command examines this much.
constexpr std::size_t swept_rows_max = 2'048;
constexpr std::size_t swept_bytes_max = std::size_t{4} << 20;
/// A cleared key's events stay visible for at least this long.
constexpr std::uint64_t clearing_delay_ms = 10'000;

bool has_new_erasures(const Erasures& summary) {
  return std::max(summary.erased_below(), summary.purge_below()) > summary.pass();
}

bool has_due_clearings(const Erasures& summary, std::uint64_t now_ms) {
  return summary.cleared_ms() > summary.hides_upto_ms() &&
         now_ms >= summary.hides_upto_ms() + 2 * clearing_delay_ms;
}

/// Returns the consumer that needs the oldest of the erased events that still have their content.
std::optional<std::string> awaited_consumer(const store_view& rows, const erasure_marks& marks) {
  const auto row = rows.get(effect_rows::key(effect_rows::event, marks.summary().waiting_first()));
  return row ? marks.consumer_of(effect_rows::parse<effect_wire::Event>(*row)) : std::nullopt;
}

/// One command's share of the work.
class sweep_step {
public:
  sweep_step(machine_state& rows, effect_tables& tables, log_index index)
      : rows_(rows), tables_(tables), table_(rows, tables.head(), index), marks_(rows, tables.head()),
        summary_(marks_.summary()), index_(index) {}

  void run(std::uint64_t responses_pass) {
    const auto hides_more = has_due_clearings(summary_, head().now_ms());
    if (hides_more) {
      summary_.set_hides_upto_ms(head().now_ms() - clearing_delay_ms);
      table_.renew_streams();
    }
    strip_handled_events();
    // A pass for clearings alone then examines at most four events for each mark.
    const auto is_crowded = hides_more && summary_.marks() > swept_rows_max / 2 + head().events() / 4;
    if (summary_.phase() == Erasures::IDLE && (has_new_erasures(summary_) || is_crowded))
      begin_pass();
    else if (summary_.phase() == Erasures::DEAD_LETTERS)
      sweep_dead_letters();
    else if (summary_.phase() == Erasures::EVENTS)
      sweep_events();
    else if (summary_.phase() == Erasures::RESPONSES && responses_pass == summary_.pass())
      enter(Erasures::MARKS, std::string{effect_rows::erasure_mark});
    else if (summary_.phase() == Erasures::MARKS)
      sweep_marks();
    table_.save(summary_);
  }

private:
  using page = std::vector<std::pair<std::string, std::string>>;

  [[nodiscard]] effect_wire::Head& head() { return tables_.head(); }

  /// Reads rows of [from, to), and moves `from` behind them. It reaches `to` with the last page.
  [[nodiscard]] page read_page(std::string& from, const std::string& to) const {
    page found;
    std::size_t bytes = 0;
    auto next = to;
    if (from < to)
      rows_.scan(from, to, [&](std::string_view key, std::string_view row) {
        if (found.size() == swept_rows_max || bytes >= swept_bytes_max) {
          next = key;
          return false;
        }
        bytes += row.size();
        found.emplace_back(key, row);
        return true;
      });
    from = next;
    return found;
  }

  void enter(Erasures::Phase phase, std::string from, std::uint64_t end = 0) {
    summary_.set_phase(phase);
    summary_.set_from(std::move(from));
    summary_.set_end(end);
  }

  void begin_pass() {
    summary_.set_has_erased(has_new_erasures(summary_));
    summary_.set_pass(index_.value);
    summary_.set_pass_hides_ms(summary_.hides_upto_ms());
    enter(Erasures::DEAD_LETTERS, effect_rows::key(effect_rows::dead, head().dead_first()),
          summary_.has_erased() ? head().dead_next() : 0);
  }

  void sweep_dead_letters() {
    const auto to = effect_rows::key(effect_rows::dead, summary_.end());
    for (const auto& [key, row] : read_page(*summary_.mutable_from(), to))
      if (const auto number = effect_rows::number_in(std::string_view{key}.substr(effect_rows::dead.size()));
          marks_.hides_dead_letter(number, effect_rows::parse<effect_wire::Letter>(row)))
        tables_.erase_dead_letter(number);
    if (summary_.from() == to)
      enter(Erasures::EVENTS, effect_rows::key(effect_rows::event, head().event_erased() + 1),
            head().event_last() + 1);
  }

  void sweep_events() {
    const auto to = effect_rows::key(effect_rows::event, summary_.end());
    for (const auto& [key, row] : read_page(*summary_.mutable_from(), to)) {
      auto event = effect_rows::parse<effect_wire::Event>(row);
      const auto visibility = marks_.visibility_of(event);
      if (visibility == event.visibility())
        continue;
      event.set_visibility(visibility);
      if (visibility == effect_wire::Event::ERASED && !marks_.consumer_of(event))
        event = without_content(event);
      else if (visibility == effect_wire::Event::ERASED)
        note_waiting(event.position());
      replace_event(rows_, head(), event, row.size());
    }
    if (summary_.from() == to)
      enter(summary_.has_erased() ? Erasures::RESPONSES : Erasures::MARKS,
            std::string{effect_rows::erasure_mark});
  }

  void note_waiting(std::uint64_t position) {
    const auto first = summary_.waiting_first();
    summary_.set_waiting_first(first == 0 ? position : std::min(first, position));
    summary_.set_waiting_last(std::max(summary_.waiting_last(), position));
  }

  void strip_handled_events() {
    if (summary_.waiting_first() == 0 || awaited_consumer(rows_, marks_))
      return;
    auto from = effect_rows::key(effect_rows::event, summary_.waiting_first());
    const auto to = effect_rows::key(effect_rows::event, summary_.waiting_last() + 1);
    for (const auto& [key, row] : read_page(from, to)) {
      const auto event = effect_rows::parse<effect_wire::Event>(row);
      summary_.set_waiting_first(event.position());
      if (event.visibility() == effect_wire::Event::ERASED && marks_.consumer_of(event))
        return;
      if (event.visibility() == effect_wire::Event::ERASED)
        replace_event(rows_, head(), without_content(event), row.size());
    }
    if (from == to) {
      summary_.clear_waiting_first();
      summary_.clear_waiting_last();
    }
  }

  void sweep_marks() {
    const auto to = store_keys::end_of(effect_rows::erasure_mark);
    for (auto& [key, row] : read_page(*summary_.mutable_from(), to)) {
      const auto mark = effect_rows::parse<effect_wire::ErasureMark>(row);
      const auto& cleared = mark.cleared();
      const auto wider =
          marks_.bound_of_prefixes(std::string_view{key}.substr(effect_rows::erasure_mark.size()));
      const auto is_cleared =
          cleared.time_ms() <= summary_.pass_hides_ms() || cleared.event_last() <= wider.event_last();
      if (mark.erased().index() >= summary_.pass() || !is_cleared || mark.kept_until_ms() > head().now_ms())
        continue;
      rows_.erase(std::move(key));
      summary_.set_marks(summary_.marks() - (mark.kept_until_ms() == 0 ? 1 : 0));
    }
    if (summary_.from() != to)
      return;
    auto& prefixes = *summary_.mutable_prefixes();
    prefixes.erase(prefixes.begin(), std::ranges::find_if(prefixes, [&](const auto& mark) {
                     return mark.erased().index() >= summary_.pass();
                   }));
    summary_.set_swept_below(summary_.pass());
    enter(Erasures::IDLE, {});
  }

  machine_state& rows_;
  effect_tables& tables_;
  erasure_table table_;
  erasure_marks marks_;  ///< as they were before this step
  Erasures summary_;
  log_index index_;
};

}  // namespace

std::uint64_t continue_erasures(const effect_wire::Repair& request, machine_state& rows,
                                std::uint64_t time_ms, log_index index) {
  effect_tables tables{rows};
  tables.advance_time(time_ms);
  erasure_table table{rows, tables.head(), index};
  auto summary = table.read();
  // With the time, IDs also rise across a restore.
  const auto id = request.version() != 0 ? request.version() : std::max(summary.purge() + 1, time_ms);
  if (request.action() == effect_wire::Repair::SWEEP) {
    sweep_step{rows, tables, index}.run(request.from());
  } else if (id > summary.purge()) {
    summary.set_purge(id);
    summary.set_purge_below(index.next().value);
    summary.set_purge_event(tables.head().event_last());
    table.save(summary);
  }
  tables.save();
  return summary.purge();
}

std::optional<std::string> unfinished_erasure(const store_view& rows) {
  const erasure_marks marks{rows, read_effects_head(rows)};
  const auto& summary = marks.summary();
  const auto has_waiting = summary.waiting_first() != 0 && summary.waiting_first() <= summary.purge_event();
  if (const auto consumer = has_waiting ? awaited_consumer(rows, marks) : std::nullopt)
    return "the consumer " + quoted(*consumer) +
           " has yet to handle an erased event; start its worker, or delete the consumer";
  // Later erasures do not count, so that a purge ends while they go on.
  if (summary.swept_below() < summary.purge_below() || has_waiting)
    return "it is still removing erased data";
  if (effect_rows::parse<effect_wire::Pruning>(rows.get(effect_rows::pruning).value_or("")).has_from())
    return "it is still removing the rows of other shards after a split";
  return std::nullopt;
}

erasure_duty next_erasure_duty(const store_view& rows, const effect_wire::ResponseErasure& responses,
                               std::uint64_t time_ms) {
  const auto head = read_effects_head(rows);
  const erasure_marks marks{rows, head};
  const auto& summary = marks.summary();
  const auto has_responses = responses.pass() != summary.pass() || responses.has_from();
  const auto awaits_purge = responses.purge() != summary.purge();
  if ((summary.phase() == Erasures::RESPONSES && has_responses) ||
      (awaits_purge && !unfinished_erasure(rows)))
    return {.erases_responses = true, .watches = true};
  if (summary.phase() == Erasures::IDLE && !has_new_erasures(summary) &&
      !has_due_clearings(summary, std::max(head.now_ms(), time_ms)) &&
      (summary.waiting_first() == 0 || awaited_consumer(rows, marks)))
    return {.watches = awaits_purge || summary.cleared_ms() > summary.hides_upto_ms()};
  effect_wire::Request request;
  request.mutable_repair()->set_action(effect_wire::Repair::SWEEP);
  request.mutable_repair()->set_from(has_responses ? 0 : responses.pass());
  return {.sweep = encode_effects_request(request), .watches = true};
}

}  // namespace quorate
