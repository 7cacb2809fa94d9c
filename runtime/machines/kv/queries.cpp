// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/machines/kv/queries.hpp"

#include "actors/bytes.hpp"
#include "actors/cached_view.hpp"
#include "runtime/machines/kv/arrival.hpp"
#include "runtime/machines/kv/batch.hpp"
#include "runtime/machines/kv/deleted_ranges.hpp"
#include "runtime/machines/kv/foreign_keys.hpp"
#include "runtime/machines/kv/import.hpp"
#include "runtime/machines/kv/key_hash.hpp"
#include "runtime/machines/kv/open_lists.hpp"
#include "runtime/machines/kv/page_counts.hpp"
#include "runtime/machines/kv/range_merge.hpp"
#include "runtime/machines/kv/refusals.hpp"
#include "runtime/machines/kv/tagged_leases.hpp"
#include "runtime/machines/kv/values.hpp"

#include <algorithm>
#include <utility>

namespace quorate::kvs {

namespace {

machine_answer answered(const google::protobuf::MessageLite& answer) {
  return {errc::ok, answer.SerializeAsString()};
}

/// Results that later queries can reuse.
struct query_cache {
  std::uint32_t generation = 0;
  deleted_ranges deleted;
  page_counts counts;
  open_lists lists;
};

/// Null if the view has no cache.
query_cache* cache_in(const store_view& rows, const head& h) {
  auto* cache = cached_view::cache_of<query_cache>(rows);
  if (cache != nullptr && cache->generation != h.generation)
    *cache = {h.generation, {}, {}, {}};
  if (cache != nullptr)
    cache->lists.forget_before(h.compacted);
  return cache;
}

range_options options_of_query(const store_view& rows, const head& h) {
  auto* cache = cache_in(rows, h);
  return {.is_query = true, .counts = cache != nullptr ? &cache->counts : nullptr};
}

/// The store at `revision`, or now if that is 0, for a query.
moment moment_of_query(const store_view& rows, const head& h, std::int64_t revision, row_budget* budget) {
  moment at{rows, std::cmp_equal(revision, h.revision) ? now : place_of(revision), nullptr, budget};
  at.hide_foreign(h);
  if (auto* cache = cache_in(rows, h))
    at.use_cache(&cache->deleted, h);
  return at;
}

/// Answers a range query. The notes of unfinished lists may take `list_bytes_max` afterwards.
msg::RangeAnswer read_page(const msg::Range& asked, const store_view& rows, const head& h,
                           std::size_t list_bytes_max) {
  auto at = moment_of_query(rows, h, asked.revision(), nullptr);
  const auto options = options_of_query(rows, h);
  const auto is_past_list =
      asked.revision() > 0 && std::cmp_less(asked.revision(), h.revision) && !asked.range_end().empty();
  auto* cache = is_past_list ? cache_in(rows, h) : nullptr;
  if (cache != nullptr)
    at.use_notes(cache->lists.notes_of(static_cast<std::uint64_t>(asked.revision()),
                                       key_range::of(asked.key(), asked.range_end())));
  answer_room room{read_bytes_max, false};
  auto page = read_range(at, asked, h, room, options);
  if (cache != nullptr)
    cache->lists.end_page(page.more(), list_bytes_max);
  return page;
}

/// A transaction that only reads, at one moment.
std::optional<failure> read(const msg::Txn& txn, const store_view& rows, const head& h, answer_room& room,
                            row_budget& budget, msg::TxnAnswer& out) {
  out.set_succeeded(std::ranges::all_of(txn.compare(), [&](const msg::Compare& c) {
    return moment_of_query(rows, h, 0, &budget).satisfies(c);
  }));
  for (const auto& op : out.succeeded() ? txn.success() : txn.failure()) {
    auto& answer = *out.add_responses();
    answer.set_revision(static_cast<std::int64_t>(h.revision));
    if (op.has_txn()) {
      if (auto wrong = read(op.txn(), rows, h, room, budget, *answer.mutable_txn()))
        return wrong;
      continue;
    }
    if (!op.has_range())
      return failure{errc::invalid_command,
                     "A transaction that writes must be sent as a command, not as a query."};
    if (auto wrong = check_revision(op.range(), h))
      return wrong;
    auto at = moment_of_query(rows, h, op.range().revision(), &budget);
    *answer.mutable_range() = read_range(at, op.range(), h, room, {.is_query = true});
  }
  if (budget.exceeded)
    return failure{errc::too_large, "A multi-part query may scan at most " + std::to_string(looked_rows_max) +
                                        " rows: split it into smaller queries."};
  return std::nullopt;
}

/// Makes again what a command has shown, from what was remembered of it.
class repetition {
public:
  repetition(const store_view& rows, head h, std::int64_t revision, std::size_t bytes_max)
      : rows_(rows), head_(h), at_{static_cast<std::uint64_t>(revision), 0}, room_{bytes_max, false} {
    head_.revision = static_cast<std::uint64_t>(revision);
  }

  void put(const msg::Put& asked, msg::PutAnswer& out) {
    if (asked.prev_kv() && out.version() > 1)
      if (const auto row = moment{rows_, at_}.hide_foreign(head_).get(asked.key());
          row && room_.take(row->size() + 64))
        *out.mutable_previous() = pair_of(asked.key(), *decode_entry(*row), head_.clock_ms);
    ++at_.sub;
  }
  void delete_range(const msg::DeleteRange& asked, msg::DeleteAnswer& out) {
    const auto keys = key_range::of(asked.key(), asked.range_end());
    const auto shows = asked.prev_kv() && out.deleted() > 0;
    forgotten_ = forgotten_ || (shows && precedes_split(head_, keys, at_));
    if (shows && !forgotten_)
      moment{rows_, at_, nullptr, &budget_}.hide_foreign(head_).scan(
          keys, [&](auto key, std::string_view row) {
            if (room_.take(key.size() + row.size() + 64))
              *out.add_previous() = pair_of(key, *decode_entry(row), head_.clock_ms);
            return !room_.exceeded;
          });
    at_.sub += static_cast<std::uint32_t>(out.deleted());
  }
  void txn(const msg::Txn& asked, msg::TxnAnswer& out) {
    const auto& ops = out.succeeded() ? asked.success() : asked.failure();
    for (int i = 0; i < std::min(ops.size(), out.responses_size()); ++i) {
      const auto& op = ops.Get(i);
      auto& answer = *out.mutable_responses(i);
      if (op.has_put())
        put(op.put(), *answer.mutable_put());
      else if (op.has_delete_range())
        delete_range(op.delete_range(), *answer.mutable_delete_range());
      else if (op.has_txn())
        txn(op.txn(), *answer.mutable_txn());
      else if (op.has_range())
        range(op.range(), *answer.mutable_range());
    }
  }
  /// Whether the command has changed anything: then its revision is its own.
  static bool changes(const msg::TxnAnswer& answer) {
    return std::ranges::any_of(answer.responses(), [](const msg::OpAnswer& one) {
      return one.has_put() || (one.has_delete_range() && one.delete_range().deleted() > 0) ||
             (one.has_txn() && changes(one.txn()));
    });
  }
  /// Whether a part of it can be read no more.
  [[nodiscard]] bool forgotten() const { return forgotten_; }
  /// Whether it is too much for one answer.
  [[nodiscard]] bool too_much() const { return room_.exceeded || budget_.exceeded; }
  /// Nothing of it was changed: it has seen all of its revision.
  void see_all() { at_ = place_of(static_cast<std::int64_t>(at_.main)); }

private:
  void range(const msg::Range& asked, msg::RangeAnswer& out) {
    const auto before = asked.revision() > 0 ? place_of(asked.revision()) : at_;
    forgotten_ = forgotten_ || precedes_split(head_, key_range::of(asked.key(), asked.range_end()), before) ||
                 (asked.revision() > 0 && static_cast<std::uint64_t>(asked.revision()) < head_.compacted);
    if (forgotten_)
      return;
    moment at{rows_, before, nullptr, &budget_};
    at.hide_foreign(head_);
    const auto revision = out.revision();
    const auto moment_of = out.moment();
    out = read_range(at, asked, head_, room_);
    out.set_revision(revision);
    out.set_moment(moment_of);
  }

  const store_view& rows_;
  head head_;
  place at_;
  answer_room room_;
  row_budget budget_;
  bool forgotten_ = false;
};

machine_answer repeat(const msg::Again& asked, const store_view& rows, const head& h) {
  msg::Command command;
  msg::Answer answer;
  if (!command.ParseFromString(asked.command()) || !answer.ParseFromString(asked.answer()))
    return {errc::invalid_command, "The command or its result cannot be parsed."};
  // Anybody may ask this, also of a command that was never executed.
  if (command.has_txn())
    if (auto wrong = check_shape(command.txn()))
      return refusal_answer(*wrong);
  machine_answer forgotten{
      errc::unknown_outcome,
      "The command was executed, but its result has been compacted: read the keys instead."};
  // What it has read is the state in front of it.
  if (static_cast<std::uint64_t>(std::max<std::int64_t>(answer.revision(), 0)) < h.compacted)
    return forgotten;
  if (auto wrong = check_revision(answer.revision(), h))
    return refusal_answer(*wrong);
  repetition again{rows, h, answer.revision(), asked.large() ? large_again_bytes_max : read_bytes_max};
  if (answer.has_put() && command.has_put())
    again.put(command.put(), *answer.mutable_put());
  else if (answer.has_delete_range() && command.has_delete_range())
    again.delete_range(command.delete_range(), *answer.mutable_delete_range());
  else if (answer.has_txn() && command.has_txn()) {
    if (!repetition::changes(answer.txn()))
      again.see_all();
    again.txn(command.txn(), *answer.mutable_txn());
  }
  if (again.too_much())
    return {errc::unknown_outcome,
            "The command was executed, but its result is too large to return again: read the keys instead."};
  return again.forgotten() ? forgotten : answered(answer);
}

machine_answer status_of(const head& h) {
  msg::Status out;
  out.set_revision(static_cast<std::int64_t>(h.revision));
  out.set_compacted(static_cast<std::int64_t>(h.compacted));
  out.set_swept(static_cast<std::int64_t>(h.sweeping != 0 ? h.swept : h.compacted));
  out.set_keys(static_cast<std::int64_t>(h.keys));
  out.set_leases(static_cast<std::int64_t>(h.leases));
  out.set_clock_ms(static_cast<std::int64_t>(h.clock_ms));
  out.set_due(static_cast<std::int64_t>(h.due));
  out.set_history_bytes(static_cast<std::int64_t>(h.history_bytes));
  out.set_history_revisions_max(static_cast<std::int64_t>(h.revisions_max));
  out.set_history_bytes_max(static_cast<std::int64_t>(h.bytes_max));
  out.set_quota_bytes(static_cast<std::int64_t>(h.quota_bytes));
  out.set_live_bytes(static_cast<std::int64_t>(h.live_bytes));
  out.set_converting(h.layout == row_layout::converting);
  out.set_closed(h.closed);
  return answered(out);
}

}  // namespace

machine_answer answer_lease_query(const msg::LeaseQuery& asked, const store_view& rows, const head& h) {
  msg::LeaseAnswers out;
  out.set_revision(static_cast<std::int64_t>(h.revision));
  const auto add = [&](std::uint64_t id, const std::optional<lease_row>& lease) {
    auto& one = *out.add_list();
    one.set_id(static_cast<std::int64_t>(id));
    one.set_ttl_ms(-1);
    if (!lease || lease->expires_at == 0 || !selects_lease(asked, *lease, h))
      return;
    one.set_routing_key(lease->routing_key);
    // As it was promised: the clock may have been nearly a step behind then.
    one.set_ttl_ms(static_cast<std::int64_t>(lease->expires_at - std::min(lease->expires_at, horizon_of(h))));
    one.set_granted_ms(static_cast<std::int64_t>(lease->ttl_ms));
    const auto prefix = attached_key(id, {});
    if (asked.keys())
      rows.scan(prefix, behind(prefix), [&](std::string_view key, auto) {
        one.add_keys(std::string{key.substr(prefix.size())});
        return true;
      });
  };
  if (asked.id() != 0 || asked.single()) {
    const auto id = static_cast<std::uint64_t>(asked.id());
    const auto row = rows.get(lease_key(id));
    add(id, row ? decode_lease(*row) : std::nullopt);
    return answered(out);
  }
  rows.scan(lease_prefix, behind(lease_prefix), [&](std::string_view key, std::string_view row) {
    std::uint64_t id = 0;
    for (const auto c : key.substr(lease_prefix.size()))
      id = id << 8 | static_cast<std::uint8_t>(c);
    if (const auto lease = decode_lease(row); selects_lease(asked, lease.value_or(lease_row{}), h))
      add(id, lease);
    return true;
  });
  return answered(out);
}

machine_answer answer_query(const msg::Query& asked, const store_view& rows, std::size_t list_bytes_max) {
  const auto h = head_of(rows);
  if (h.closed && asked.what_case() != msg::Query::kStatus && !asked.has_import_query())
    return refusal_answer(refusal_for(refusal_reason::importing));
  switch (asked.what_case()) {
  case msg::Query::kRange: {
    // The next page of a range begins at the last key plus a zero byte, which may be one byte longer than a key.
    std::string_view first = asked.range().key();
    if (first.size() > key_bytes_max && first.back() == '\0' && !asked.range().range_end().empty())
      first.remove_suffix(1);
    if (auto wrong = check_key(first))
      return refusal_answer(*wrong);
    if (auto wrong = check_revision(asked.range(), h))
      return refusal_answer(*wrong);
    const auto read_entries = [&](const msg::Range& range) {
      return read_page(range, rows, h, list_bytes_max);
    };
    return answered(asked.has_merge() ? read_for_merge(asked, read_entries) : read_entries(asked.range()));
  }
  case msg::Query::kTxn: {
    if (auto wrong = check_shape(asked.txn()))
      return refusal_answer(*wrong);
    msg::TxnAnswer out;
    answer_room room{read_bytes_max, false};
    row_budget budget{.counts_history = true};
    if (auto wrong = read(asked.txn(), rows, h, room, budget, out))
      return refusal_answer(*wrong);
    if (room.exceeded)
      return {errc::too_large, "A read-only transaction returns at most " + std::to_string(read_bytes_max) +
                                   " bytes of entries: set limits, or split it into smaller transactions."};
    out.set_revision(static_cast<std::int64_t>(h.revision));
    return answered(out);
  }
  case msg::Query::kLease:
    return answer_lease_query(asked.lease(), rows, h);
  case msg::Query::kAgain:
    return repeat(asked.again(), rows, h);
  case msg::Query::kStatus:
    return status_of(with_own_totals(h, rows));
  case msg::Query::kHash: {
    msg::Range all;
    key_range{}.name(all);
    all.set_revision(asked.hash().revision());
    if (auto wrong = check_revision(all, h))
      return refusal_answer(*wrong);
    return answered(hash_keys(asked.hash(), rows, h));
  }
  case msg::Query::kImportQuery:
    return query_import(asked.import_query(), rows, h);
  case msg::Query::WHAT_NOT_SET:
    break;
  }
  return {errc::invalid_command, "Unknown key-value query."};
}

}  // namespace quorate::kvs
