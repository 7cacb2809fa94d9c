// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/executed_log.hpp"

#include "actors/fatal_storage_error.hpp"
#include "actors/hash.hpp"
#include "actors/rare.hpp"
#include "runtime/replica/copy_space.hpp"
#include "runtime/replica/earlier_forced_epochs.hpp"
#include "runtime/replica/log_rows.hpp"

#include <algorithm>

namespace quorate {

namespace {

/// The journal keeps about 250 bytes in memory for each batch.
constexpr std::uint64_t held_batches_max = 500'000;

log_index flushed_index(const store& state) {
  return state.flushed().value_or(log_index{0});
}

void force_due_epochs(const std::vector<wire::Epoch>& records, executor& state) {
  for (const auto& record : records)
    if (record.start() == state.point().next.value && state.record().number() < record.number())
      if (const auto failed = state.force(record))
        fatal_storage_error(failed->message);
}

}  // namespace

executed_log::executed_log(const replica_setup& setup)
    : log_(setup.limits), replay_(*setup.machine), flushes_(setup.timings.flush_every, setup.limits),
      server_(setup.memory) {}

void executed_log::recover(const journal_view& saved, const replica_setup& setup, executor& state,
                           bool checked) {
  const auto next = [&] { return state.point().next; };
  replay_.recover(saved, next(), checked);
  // The first epoch of a restored shard follows the snapshot's state, as a forced one does.
  const auto restored = setup.shard && setup.shard->row->first().start() > 0;
  const auto forced =
      restored ? std::optional{setup.shard->row->first()} : epoch_lifecycle::forced_epoch_in(saved);
  auto all_forced = earlier_forced_epochs(saved);
  if (forced)
    all_forced.push_back(*forced);
  force_due_epochs(all_forced, state);
  bool first = true;
  saved.scan(log_rows::prefix, log_rows::end, [&](journal_row&& row) {
    const auto index = log_rows::index_of(row);
    if (std::exchange(first, false))
      log_.restart(index);
    const auto entry = log_rows::read(std::move(row));
    // A hole can only come from an installed snapshot, and the rows after it do not fit the state.
    leftover_ = index != log_.next() || index > next();
    if (leftover_)
      return false;
    if (index == next())
      replay_.replay(state, entry);
    force_due_epochs(all_forced, state);
    log_.append({entry.epoch, entry.at, entry.value.body.size()});
    return true;
  });
  if (log_.next() != next()) {
    log_.restart(next());
    leftover_ = leftover_ || !first;
  }
  // No command of the log begins that epoch, so a node that comes from below needs a snapshot.
  forced_ = forced && forced->start() > log_.first().value && forced->start() <= log_.next().value;
  if (forced_)
    log_.drop_below(log_index{forced->start()});
}

void executed_log::start(const store& state, effects& o) {
  if (leftover_) {
    rare(o, "replica: finds rows that do not belong to its log");
    o.erase(log_.first() == log_.next() ? std::string{log_rows::prefix} : log_rows::key(log_.next()),
            std::string{log_rows::end});
  }
  replay_.start(o);
  flushes_.begin(flushed_index(state), o.now());
  for (auto i = std::max(log_.first(), flushed_index(state)); i < log_.next(); i = i.next())
    flushes_.wrote(log_.at(i).bytes);
}

void executed_log::append(const placed_batch& entry, const executor& state, effects& o,
                          const payload& record) {
  const auto& [epoch, at, value] = entry;
  const auto index = log_.next();
  ENSURE(index.next() == state.point().next, "a batch is logged at another index than it was executed");
  log_.append({epoch, at, value.body.size() + record.size()});
  flushes_.wrote(value.body.size() + record.size());
  server_.applied(index, entry);
  o.save_lazy(log_rows::key(index), log_rows::value(epoch, at), batch_ref{value.id, value.body});
  replay_.applied(state, o, record);
}

void executed_log::state_replaced(log_index next, effects& o) {
  replay_check::drop_all(o);
  flushes_.replaced();
  const auto before = log_.next();
  if (next == before)
    return;
  rare(o, "replica: takes over a snapshot");
  o.count("snapshots_taken");
  log_.restart(next);
  o.erase(std::string{log_rows::prefix}, std::string{log_rows::end});
  o.note(severity::info, "advanced from index " + std::to_string(before.value) + " to " +
                             std::to_string(next.value) + " by installing a snapshot");
}

void executed_log::serve(const fetch_log& msg, const replica_view& group, replica_out& o) {
  if (msg.hold)
    return server_.renew_hold(msg.peer, msg.from, o.now());
  server_.advance_hold(msg.peer, msg.from, o.now());
  auto answer = server_.asked(msg, log_, group.next());
  if (auto* part = std::get_if<log_part>(&answer)) {
    o.send_now(group.self(), std::move(*part));
  } else if (const auto* rows = std::get_if<log_server::read>(&answer)) {
    o.read(rows->id, rows->from, rows->to, rows->bytes_max);
  } else if (std::holds_alternative<log_server::cut>(answer)) {
    rare(o, "replica: is asked for what its log has lost");
    if (!msg.beside)
      server_.hold_for(msg.peer, group.next(), o.now());
    log_gone gone{msg.peer, msg.transfer, group.state.view(), group.next()};
    // A forced epoch changes the state without a batch.
    gone.history = hash_bytes(group.epoch().value, encode(group.state.point())) | 1;
    if (auto* disk = disk_backed::of(*group.setup.state)) {
      gone.files = disk->offer_files();
      gone.size = [disk] { return disk->size(); };
      gone.is_disk_nearly_full = [disk] {
        const auto space = disk->space();
        return space.free < 2 * space.reserve + space.headroom;
      };
    }
    o.send_now(group.self(), std::move(gone));
  }
}

void executed_log::flush_when_due(store& state, time_point now) {
  if (flushes_.due(log_.next(), flushed_index(state), now, state.advise_flush()))
    state.start_flush();
}

bool executed_log::flush_at_rest(store& state, time_point now) {
  const auto flushed = flushed_index(state);
  if (flushes_.due_at_rest(log_.next(), flushed, now, state.advise_flush()))
    state.start_flush();
  return !flushes_.running(flushed);
}

bool executed_log::purge_below(log_index index, store& state) {
  if (index <= log_.first())
    return false;
  if (std::exchange(purged_below_, index) != index)
    state.start_flush();
  return true;
}

void executed_log::trim(const replica_view& group, replica_out& o) {
  const auto forgettable = log_.forgettable(group.peers.durable());
  if (forgettable > forgotten_ && forgettable > log_.first() && forgettable <= log_.next()) {
    const auto& last = log_.at(log_index{forgettable.value - 1});
    forgotten_ = forgettable;
    if (last.epoch == group.epoch() && group.epochs.is_open())
      o.send_now(group.to_epoch(), group.self(), forget{last.at});
  }
  const auto needed = server_.with_holds(group.peers.durable(), o.now());
  const auto flushed = flushed_index(*group.setup.state);
  auto purged = std::min({purged_below_, flushed, forgotten_});
  for (const auto& [node, index] : needed)
    purged = std::min(purged, index);
  const auto droppable =
      keep_for_snapshots(std::max(log_.droppable(flushed, needed), purged), group, o.now());
  if (droppable > log_.first()) {
    // The rows that a start needed to reach the forced epoch go with the first ones after it.
    o.erase(std::exchange(forced_, false) ? std::string{log_rows::prefix} : log_rows::key(log_.first()),
            log_rows::key(droppable));
    log_.drop_below(droppable);
    replay_check::drop_below(droppable, o);
  }
}

log_index executed_log::keep_for_snapshots(log_index droppable, const replica_view& group,
                                           time_point now) const {
  const log_index oldest{log_.next().value - std::min(log_.next().value, held_batches_max)};
  const auto held = server_.held_from(std::max(log_.first(), oldest), group.peers, now);
  if (!held || *held >= droppable)
    return droppable;
  const auto* disk = disk_backed::of(*group.setup.state);
  const auto has_room = disk != nullptr ? copy_space::may_hold_log(disk->space())
                                        : log_.bytes() < copy_space::in_memory_bytes_max;
  return has_room ? *held : droppable;
}

void executed_log::verify(const replica_view& group) const {
  const auto at = [](log_index index) { return std::to_string(index.value); };
  log_.verify();
  ENSURE(log_.next() == group.next(),
         "a replica has applied up to index " + at(group.next()) + ", its log ends at " + at(log_.next()));
  ENSURE(forgotten_ <= group.next(), "a replica has let go of what it has not applied");
  ENSURE(forced_ || log_.first() <= flushed_index(*group.setup.state),
         "a replica's log begins at index " + at(log_.first()) + ", behind what its store has flushed");
}

}  // namespace quorate
