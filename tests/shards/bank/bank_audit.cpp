// SPDX-License-Identifier: BSD-3-Clause
#include "tests/shards/bank/bank_audit.hpp"

#include "runtime/framework/effects/effect_tables.hpp"

#include <algorithm>

namespace quorate::testing::bank {

namespace {

/// Estimates of other clocks suffer from delays, and from the drift and jumps of monotonic clocks.
constexpr duration time_error_max = std::chrono::minutes{1};

std::string label(const Entry& entry) {
  return "entry " + std::to_string(entry.id) + " of " + entry.account;
}

/// Returns the ID under which a client's command is recorded.
std::optional<std::uint64_t> recorded_id(const operation& op) {
  const auto envelope = parse_envelope(std::string_view{op.argument}.substr(1));
  if (!envelope || op.kind != request_kind::write)
    return std::nullopt;
  if (envelope->message_name == message_name<Hold>())
    return decode_value<Hold>(envelope->message).value_or(Hold{}).transfer.id;
  if (envelope->message_name == message_name<Release>())
    return decode_value<Release>(envelope->message).value_or(Release{}).id;
  return decode_value<Transfer>(envelope->message).value_or(Transfer{}).id;
}

void audit_time_order(const std::vector<Entry>& history, verdict& result) {
  if (const auto back = std::ranges::is_sorted_until(history, {}, &Entry::now_ms); back != history.end())
    result.fail("time", "the time decreases at " + label(*back));
}

void audit_time(const group_books& books, const time_bounds& bounds, verdict& result) {
  const auto& history = books.statement.history;
  std::map<std::string, std::vector<Entry>> ordered;
  for (const auto& entry : history)
    ordered[books.is_joined ? entry.account : ""].push_back(entry);
  for (const auto& [account, entries] : ordered)
    audit_time_order(entries, result);
  for (const auto& op : books.operations) {
    const auto id = op.code == errc::ok ? recorded_id(op) : std::nullopt;
    if (!id)
      continue;
    const auto entry = std::ranges::find(history, *id, &Entry::id);
    if (entry == history.end())
      return result.fail("atomicity", "operation " + std::to_string(op.number) + " has left no entry");
    const auto seen = std::chrono::milliseconds{entry->now_ms} - simulated_calendar_start;
    if (bounds.all_right && seen < std::chrono::floor<std::chrono::milliseconds>(op.invoked))
      result.fail("real time", label(*entry) + " has a time before its request");
    if (const auto ran = bounds.first_runs_ms.find(*id);
        bounds.all_right && ran != bounds.first_runs_ms.end() && ran->second < entry->due_ms)
      result.fail("real time", "the timer of " + label(*entry) + " has run early");
    if (bounds.never_ahead && seen > op.returned.value_or(op.invoked) + time_error_max)
      result.fail("time", label(*entry) + " is ahead of a majority's clocks");
    if (bounds.never_behind && seen < op.invoked - time_error_max)
      result.fail("time", label(*entry) + " is behind a majority's clocks, so its timer would run early");
  }
}

void audit_timers(const group_books& books, verdict& result) {
  std::map<std::pair<std::string, std::string>, const Entry*> pending;
  for (const auto& entry : books.statement.history) {
    const std::pair name{entry.account, entry.other};
    if (entry.what == step::held) {
      pending[name] = &entry;
    } else if (entry.what == step::expired) {
      const auto timer = pending.extract(name);
      if (!timer || timer.mapped()->id != entry.id)
        result.fail("timers", label(entry) + " is of a timer that was cancelled or replaced, or has run");
      else if (entry.now_ms < timer.mapped()->due_ms)
        result.fail("timers", label(entry) + " is early");
    } else if (entry.what == step::released || entry.what == step::not_released) {
      if ((pending.erase(name) == 1) != (entry.what == step::released))
        result.fail("timers", "cancel has returned the wrong result at " + label(entry));
    }
  }
  for (const auto& dead : books.dead.letters()) {
    const auto timer = pending.extract({dead.to().key(), dead.timer()});
    if (!dead.has_timer())
      result.fail("messages", "there is a dead letter");
    else if (!timer || !meets_bug(timer.mapped()->id))
      result.fail("timers", "a dead letter is of a timer that was cancelled or replaced, or cannot fail");
  }
  if (pending.size() != books.head.timers())
    result.fail("timers", "the group has " + std::to_string(books.head.timers()) + " timers instead of " +
                              std::to_string(pending.size()));
}

void audit_events(const group_books& books, verdict& result) {
  std::vector<std::uint64_t> published;
  for (const auto& entry : books.statement.history)
    if (entry.what == step::received)
      published.push_back(entry.id);
  for (const auto id : books.events)
    if (std::ranges::count(published, id) == 0)
      result.fail("atomicity", "event " + std::to_string(id) + " exists without its handler's rows");
  // No run publishes enough for retention to erase any.
  if (books.is_joined ? !std::ranges::is_permutation(books.events, published) : books.events != published)
    result.fail("events", "the stored events are not the published ones, in their order");
}

void audit_consumer(const group_books& books, verdict& result) {
  std::vector<std::pair<const operation*, std::uint64_t>> cursors;
  std::vector<std::pair<const operation*, std::uint64_t>> moves;  // that may have had the current epoch
  std::map<std::uint64_t, std::uint64_t> holders;                 // by epoch
  for (const auto& op : books.operations) {
    const auto request = consume_of(op);
    if (!request || op.fate() == fate::refused)
      continue;
    effect_wire::Grant grant;
    const auto is_answered = op.code == errc::ok && grant.ParseFromString(op.result);
    if (!is_answered || (grant.epoch() != 0 && grant.epoch() == request->epoch()))
      moves.emplace_back(&op, request->done());
    if (is_answered && grant.cursor() > 0)
      cursors.emplace_back(&op, grant.cursor());
    // Different shards may give out the same epoch.
    if (grant.epoch() != 0 && !books.is_joined &&
        holders.try_emplace(grant.epoch(), request->holder()).first->second != request->holder())
      result.fail("consumers", "two workers have epoch " + std::to_string(grant.epoch()));
  }
  for (const auto& seen : cursors)
    if (std::ranges::none_of(moves, [&](const auto& move) {
          return move.second >= seen.second && move.first->invoked <= seen.first->returned;
        }))
      result.fail("consumers", "operation " + std::to_string(seen.first->number) +
                                   " sees a cursor that no worker with the current epoch has reached");
}

/// Where one kind of step happened: the entry and its group, by ID. Entries of one group are ordered by their addresses.
using steps_by_id = std::map<std::uint64_t, std::pair<const Entry*, const group_books*>>;

steps_by_id find_steps(std::span<const group_books> groups, step what) {
  steps_by_id found;
  for (const auto& books : groups)
    for (const auto& entry : books.statement.history)
      if (entry.what == what)
        found.try_emplace(entry.id, &entry, &books);
  return found;
}

}  // namespace

std::optional<effect_wire::Request::Consume> consume_of(const operation& op) {
  if (op.kind != request_kind::write)
    return std::nullopt;
  const auto request = parse_effects_request(std::string_view{op.argument}.substr(1));
  return request && request->has_consume() ? std::optional{request->consume()} : std::nullopt;
}

void audit_group(const group_books& books, const time_bounds& bounds, verdict& result) {
  audit_time(books, bounds, result);
  audit_timers(books, result);
  audit_events(books, result);
  audit_consumer(books, result);
}

group_books audit_split_keyspace(std::span<const group_books> shards, const time_bounds& bounds,
                                 verdict& result) {
  group_books all;
  all.is_joined = true;
  for (const auto& one : shards) {
    all.statement.balance += one.statement.balance;
    std::ranges::copy(one.statement.history, std::back_inserter(all.statement.history));
    std::ranges::copy(one.events, std::back_inserter(all.events));
    std::ranges::copy(one.operations, std::back_inserter(all.operations));
    all.head.set_timers(all.head.timers() + one.head.timers());
    all.head.set_dead_next(all.head.dead_next() + one.head.dead_next());
    all.dead.mutable_letters()->MergeFrom(one.dead.letters());
  }
  audit_group(all, bounds, result);
  return all;
}

void audit_transfers(std::span<const group_books> groups,
                     const std::function<bool(const std::string&)>& is_restored, verdict& result) {
  const auto sent = find_steps(groups, step::sent);
  std::map<std::uint64_t, int> arrivals;  // at the target, or back at the sender
  // By source, sender and target. After a split, only the messages of one sender are in order.
  std::map<std::tuple<const group_books*, std::string, std::string>, const Entry*> last_sent;
  std::int64_t money = 0;
  auto is_whole = true;
  for (const auto& books : groups) {
    money += books.statement.balance;
    for (const auto& entry : books.statement.history) {
      if (entry.what != step::received && entry.what != step::refunded)
        continue;
      // A restored target rejects again what it had not executed before its backup.
      if (++arrivals[entry.id] > 1 && !(entry.what == step::refunded && is_restored(entry.other)))
        result.fail("messages", label(entry) + " has arrived twice");
      if (entry.what == step::received && is_closed(entry.account))
        result.fail("atomicity", label(entry) + " is of a handler that has rejected its message");
      if (entry.what == step::refunded && entry.rejected == meets_bug(entry.id))
        result.fail("failures", label(entry) + " confuses an exception with a rejection");
      const auto origin = sent.find(entry.id);
      if (origin != sent.end() && entry.version < origin->second.first->version)
        result.fail("versions", label(entry) + " has run under an older version than its sender");
      if (origin == sent.end()) {
        is_whole = false;
        if (!is_restored(entry.what == step::received ? entry.other : entry.account))
          result.fail("messages", label(entry) + " was never sent");
      } else if (const auto& [sending, source] = origin->second;
                 entry.what == step::received &&
                 std::greater{}(
                     std::exchange(
                         last_sent[{source, source->is_joined ? sending->account : "", entry.account}],
                         sending),
                     sending)) {
        result.fail("messages", label(entry) + " was overtaken by a later message");
      }
    }
  }
  for (const auto& [id, origin] : sent) {
    const auto& entry = *origin.first;
    is_whole = is_whole && arrivals[id] == 1;
    // A restored group loses what it has received since its backup.
    if (arrivals[id] == 0 && !is_restored(entry.other) &&
        !(is_closed(entry.other) && is_restored(entry.account)))
      result.fail("messages", label(entry) + " has never reached " + entry.other);
  }
  if (is_whole && money != 0)
    result.fail("money", "the balances add up to " + std::to_string(money));
}

}  // namespace quorate::testing::bank
