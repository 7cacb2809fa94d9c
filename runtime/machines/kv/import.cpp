// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/machines/kv/import.hpp"

#include "runtime/machines/kv/batch.hpp"

#include <algorithm>
#include <map>
#include <utility>

namespace quorate::kvs {

namespace {

using import_refusal = std::optional<failure>;

constexpr std::string_view import_state_key = "i";
/// A step replays no further event once it has written this much history.
constexpr std::size_t replayed_bytes_max = 16u << 20;
/// Leaves room for all later revisions.
constexpr std::int64_t imported_revision_max = INT64_MAX / 2;

msg::ImportState import_state_of(const store_view& rows) {
  msg::ImportState state;
  if (const auto row = rows.get(import_state_key); row && !state.ParseFromString(*row))
    throw damaged{"the progress of an import is damaged"};
  return state;
}

bool is_importing(const msg::ImportState& state) {
  return state.phase() == msg::ImportState::COPYING || state.phase() == msg::ImportState::FOLLOWING;
}

failure import_conflict(std::string message) {
  return {errc::precondition_failed, std::move(message)};
}

import_refusal check_import_step(std::uint64_t step, const msg::ImportState& state) {
  if (step == state.step())
    return std::nullopt;
  return import_conflict("The import is at step " + std::to_string(state.step()) + ", not " +
                         std::to_string(step) + ": read its state again.");
}

/// The start of a key, as ASCII text for a message.
std::string quoted_import_key(std::string_view key) {
  constexpr std::size_t shown_bytes_max = 200;
  constexpr std::string_view digits = "0123456789ABCDEF";
  std::string out = "'";
  for (const auto c : key.substr(0, shown_bytes_max)) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte >= ' ' && byte <= '~' && byte != '%')
      out += c;
    else
      out.append({'%', digits[byte >> 4U], digits[byte & 15U]});
  }
  return out + (key.size() > shown_bytes_max ? "...'" : "'");
}

import_refusal check_imported(const msg::KeyValue& kv, std::int64_t revision_max) {
  if (kv.key().size() > key_bytes_max || kv.key().size() + kv.value().size() > pair_bytes_max)
    return failure{errc::too_large,
                   "The key " + quoted_import_key(kv.key()) + " is too large: a key has at most " +
                       std::to_string(key_bytes_max) + " bytes, and " + std::to_string(pair_bytes_max) +
                       " with its value. Remove it from the source, abandon the import and start again."};
  if (kv.key().empty() || kv.version() < 1 || kv.create_revision() < 1 ||
      kv.create_revision() > kv.mod_revision() || kv.mod_revision() > revision_max)
    return invalid("The key " + quoted_import_key(kv.key()) + " has an impossible revision or version.");
  return std::nullopt;
}

/// The result points into `kv`.
entry imported_entry(const msg::KeyValue& kv) {
  entry e;
  e.mod.main = static_cast<std::uint64_t>(kv.mod_revision());
  e.create = static_cast<std::uint64_t>(kv.create_revision());
  e.version = static_cast<std::uint64_t>(kv.version());
  e.lease = static_cast<std::uint64_t>(kv.lease());
  e.value = kv.value();
  return e;
}

/// Does not load the value, which may be long.
bool has_live_row(const store_view& rows, std::string_view key) {
  const auto row = rows.get(current_key(key));
  const auto e = row ? decode_entry(*row) : std::nullopt;
  return e && !e->deleted;
}

/// One step. Each function checks all of its input before it changes anything.
class import_step {
public:
  import_step(batch& store, msg::ImportState& state) : store_(store), state_(state) {}

  [[nodiscard]] import_refusal execute(const msg::Import& step) {
    if (step.has_begin())
      return begin(step.begin());
    const auto copying = state_.phase() == msg::ImportState::COPYING;
    const auto following = state_.phase() == msg::ImportState::FOLLOWING;
    if (!copying && !following)
      return import_conflict("No import is in progress.");
    if (step.abandon())
      return abandon();
    if (step.has_copy() && copying)
      return copy(step.copy());
    if (step.has_replay() && following)
      return replay(step.replay());
    if (step.has_leases() && following)
      return grant(step.leases());
    if (step.finish() && following && state_.open_events() == 0)
      return finish();
    return import_conflict("This step does not follow from the import's state: read that again.");
  }

  [[nodiscard]] std::uint32_t events_taken() const { return events_taken_; }

private:
  [[nodiscard]] import_refusal begin(const msg::Import::Begin& step) {
    const auto own = store_.state();
    if (step.revision() < 1 || step.revision() > imported_revision_max)
      return invalid("An import cannot begin at revision " + std::to_string(step.revision()) + ".");
    if (!is_importing(state_) && (own.keys > 0 || own.leases > 0))
      return import_conflict("The store is not empty: it has " + std::to_string(own.keys) + " keys and " +
                             std::to_string(own.leases) + " leases. Import into a new cluster.");
    if (std::cmp_less(step.revision(), own.revision))
      return import_conflict("The store has reached revision " + std::to_string(own.revision) +
                             " and cannot go back to the source's " + std::to_string(step.revision()) +
                             ". Import into a new cluster.");
    reset(msg::ImportState::COPYING);
    state_.set_source(step.source());
    state_.set_revision(step.revision());
    return std::nullopt;
  }

  [[nodiscard]] import_refusal copy(const msg::Import::Copy& step) {
    const auto* previous = &state_.last_key();
    for (const auto& kv : step.entries()) {
      if (auto wrong = check_imported(kv, state_.revision()))
        return wrong;
      if (kv.key() <= *previous)
        return invalid("The key " + quoted_import_key(kv.key()) + " is not in ascending order.");
      previous = &kv.key();
    }
    for (const auto& kv : step.entries())
      store_.load(kv.key(), imported_entry(kv));
    if (step.last()) {
      store_.skip_to(static_cast<std::uint64_t>(state_.revision()));
      state_.set_phase(msg::ImportState::FOLLOWING);
      state_.clear_last_key();
    } else if (!step.entries().empty()) {
      state_.set_last_key(*previous);
    }
    return std::nullopt;
  }

  [[nodiscard]] import_refusal check(const msg::Import::Replay& step) const {
    if (step.events().empty())
      return invalid("A replay needs at least one event.");
    // A restored backup has skipped revisions.
    if (std::cmp_not_equal(state_.revision(), store_.state().revision))
      return import_conflict("The store was restored during the import. Import into a new cluster.");
    auto revision = state_.revision() + (state_.open_events() > 0 ? 0 : 1);
    std::map<std::string_view, bool> exists;
    for (const auto& event : step.events()) {
      const auto& kv = event.kv();
      if (!exists.empty() && kv.mod_revision() == revision + 1)
        ++revision;
      if (kv.mod_revision() != revision)
        return failure{errc::compacted, "An event of revision " + std::to_string(kv.mod_revision()) +
                                            " cannot follow in place of revision " +
                                            std::to_string(revision) + ": start the import again."};
      const auto is_put = event.type() != msg::Event::DELETE;
      if (auto wrong = is_put ? check_imported(kv, revision) : check_key(kv.key()))
        return wrong;
      const auto known = exists.find(kv.key());
      if (!is_put && !(known != exists.end() ? known->second : has_live_row(store_.rows(), kv.key())))
        return failure{errc::compacted, "The deleted key " + quoted_import_key(kv.key()) +
                                            " was never imported: start the import again."};
      exists[kv.key()] = is_put;
    }
    return std::nullopt;
  }

  [[nodiscard]] import_refusal replay(const msg::Import::Replay& step) {
    if (auto wrong = check(step))
      return wrong;
    if (state_.open_events() > 0)
      store_.resume_revision(state_.open_events());
    const auto written_before = store_.history_written();
    auto is_open = false;
    auto next = step.events().begin();
    while (next != step.events().end() && store_.history_written() - written_before < replayed_bytes_max) {
      const auto& event = *next++;
      auto e = imported_entry(event.kv());
      if (event.type() == msg::Event::DELETE) {
        const auto at = e.mod;
        e = {};
        e.mod = at;
        e.deleted = true;
      }
      store_.replay(event.kv().key(), e);
      ++events_taken_;
      state_.set_revision(event.kv().mod_revision());
      is_open = next == step.events().end() ? step.more() : next->kv().mod_revision() == state_.revision();
      if (!is_open)
        store_.end_revision();
    }
    state_.set_open_events(is_open ? store_.suspend_revision() : 0);
    return std::nullopt;
  }

  [[nodiscard]] import_refusal grant(const msg::Import::Leases& step) {
    for (const auto& lease : step.list())
      if (lease.id() == 0 || lease.ttl() < 1 || std::cmp_greater(lease.ttl(), ttl_ms_max / 1'000))
        return invalid("The lease " + std::to_string(lease.id()) + " has an impossible ID or TTL.");
    const auto added = std::ranges::count_if(step.list(), [this](const msg::LeaseGrant& lease) {
      return !store_.rows().get(lease_key(static_cast<std::uint64_t>(lease.id())));
    });
    if (store_.state().leases + static_cast<std::uint64_t>(added) > leases_max)
      return failure{errc::too_large, "The source has more than " + std::to_string(leases_max) +
                                          " leases. Revoke some, abandon the import and start again."};
    // The only refusal left is for a lease that an earlier attempt to finish has copied.
    for (const auto& lease : step.list())
      static_cast<void>(store_.grant(lease.id(), lease.ttl()));
    return std::nullopt;
  }

  [[nodiscard]] import_refusal finish() {
    state_.set_phase(msg::ImportState::FINISHED);
    store_.set_closed(false);
    return std::nullopt;
  }

  [[nodiscard]] import_refusal abandon() {
    reset(msg::ImportState::NONE);
    return std::nullopt;
  }

  void reset(msg::ImportState::Phase phase) {
    store_.clear(store_.state().revision);
    store_.set_closed(phase != msg::ImportState::NONE);
    const auto step = state_.step();
    state_.Clear();
    state_.set_step(step);
    state_.set_phase(phase);
  }

  batch& store_;
  msg::ImportState& state_;
  std::uint32_t events_taken_ = 0;
};

/// Names what differs between the store and `kv`, or returns an empty string.
std::string_view difference_from(const msg::KeyValue& kv, const store_view& rows) {
  const auto row = moment{rows, now}.get(kv.key());
  const auto stored = row ? decode_entry(*row) : std::nullopt;
  if (!stored)
    return "is missing";
  const auto& own = *stored;
  const auto wanted = imported_entry(kv);
  if (own.mod.main != wanted.mod.main || own.create != wanted.create || own.version != wanted.version)
    return "has another revision or version";
  if (own.lease != wanted.lease)
    return "has another lease";
  return own.value == wanted.value ? "" : "has another value";
}

}  // namespace

std::optional<failure> execute_import(batch& store, const msg::Import& step, msg::Answer& out) {
  auto state = import_state_of(store.rows());
  if (auto wrong = check_import_step(step.step(), state))
    return wrong;
  import_step executed{store, state};
  if (auto wrong = executed.execute(step))
    return wrong;
  state.set_step(state.step() + 1);
  store.rows().put(std::string{import_state_key}, state.SerializeAsString());
  // Answers are stored with the session, and the sender knows the key.
  state.clear_last_key();
  state.set_keys(static_cast<std::int64_t>(store.state().keys));
  state.set_taken(executed.events_taken());
  *out.mutable_import_state() = std::move(state);
  return std::nullopt;
}

machine_answer query_import(const msg::ImportQuery& query, const store_view& rows, const head& h) {
  auto state = import_state_of(rows);
  if (const auto wrong = query.entries().empty() ? std::nullopt : check_import_step(query.step(), state))
    return {wrong->code, wrong->message};
  for (const auto& kv : query.entries())
    if (const auto difference = difference_from(kv, rows); !difference.empty())
      return {errc::precondition_failed, "The key " + quoted_import_key(kv.key()) + " " +
                                             std::string{difference} +
                                             " in this cluster. Abandon the import and start again."};
  if (state.phase() == msg::ImportState::NONE)
    state.set_revision(static_cast<std::int64_t>(h.revision));
  state.set_keys(static_cast<std::int64_t>(h.keys));
  return {errc::ok, state.SerializeAsString()};
}

}  // namespace quorate::kvs
