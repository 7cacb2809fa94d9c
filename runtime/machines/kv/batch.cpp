// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/machines/kv/batch.hpp"

#include "actors/joined_key.hpp"
#include "actors/limits.hpp"
#include "runtime/machines/kv/foreign_keys.hpp"
#include "runtime/machines/kv/import.hpp"
#include "runtime/machines/kv/large_requests.hpp"
#include "runtime/machines/kv/plain_put.hpp"
#include "runtime/machines/kv/quota_credit.hpp"
#include "runtime/machines/kv/refusals.hpp"
#include "runtime/machines/kv/values.hpp"

#include <algorithm>
#include <charconv>
#include <utility>

namespace quorate::kvs {

namespace {

failure too_many_keys(std::size_t bytes_max) {
  return {errc::too_large, "One command deletes, compares and reads at most " +
                               std::to_string(command_keys_max) + " keys, which have " +
                               std::to_string(bytes_max) + " bytes: do it in parts."};
}

failure too_many_rows() {
  return {errc::too_large, "One command passes at most " + std::to_string(looked_rows_max) +
                               " rows, with those of deleted keys: do it in parts, or compact the history."};
}

machine_answer batch_is_full() {
  return {errc::overloaded, "Too much is changed at the same time; this command was not executed."};
}

}  // namespace

batch::batch(machine_state& rows, const history_limits& history) : rows_(rows), head_(head_of(rows)) {
  // Written down with the first batch, so that they are the cluster's and not the program's.
  if (head_.revisions_max == 0)
    head_.revisions_max = history.revisions;
  if (head_.bytes_max == 0)
    head_.bytes_max = history.bytes;
  if (head_.layout == row_layout::converting)
    unconverted_from_ = rows_.get(conversion_key).value_or("");
  else if (head_.layout == row_layout::inline_values && rows_.level() >= value_rows_level)
    head_.layout = head_.keys == 0 ? row_layout::value_rows : row_layout::converting;
}

void batch::expect(std::span<const command_view> commands) {
  // A change holds the new entry and the old one.
  constexpr std::size_t metadata_bytes = 72;
  std::size_t bytes = 0;
  for (const auto& c : commands)
    bytes += std::min(metadata_bytes + 2 * c.body.size(), 2 * inline_value_bytes_max);
  changes_.reserve(std::min(bytes, change_row_bytes));
}

// --- changes of one key --------------------------------------------------------------------------

batch::pair batch::find(std::string_view key) const {
  pair out{rows_.get(joined_key{current_prefix, key}.view()), std::nullopt};
  if (!out.row)
    return out;
  if (const auto e = stored_entry(*out.row); !e.deleted)
    out.live = e;
  return out;
}

void batch::write(std::string_view key, entry next, const pair& before) {
  if (!changing_) {
    ++head_.revision;
    head_.rests_until_ms = 0;
    sub_ = 0;
    changing_ = true;
  }
  // Its last change is in the row that is being made, so that it can still be marked.
  // The limit is on the row as subscribers receive it, with all values.
  if (changes_.bytes() + referenced_ >= change_row_bytes)
    write_changes();
  next.mod = {head_.revision, sub_++};
  const auto written_before = written_;
  auto row = store(next);
  changes_.add({next.mod, false, key, row, before.row ? std::string_view{*before.row} : std::string_view{}});
  // The replaced value belongs to the history from now on.
  const std::size_t replaced = before.live ? before.live->referenced_bytes : 0;
  if (head_.measure == history_measure::stored_rows)
    head_.history_bytes += replaced;
  else if (head_.measure == history_measure::versions)
    head_.history_bytes += counted_bytes(key, next, before.live ? &*before.live : nullptr);
  replaced_ += replaced;
  referenced_ += replaced + (written_ - written_before);
  ++changed_;
  write_current(key, next, std::move(row), before);
}

std::string batch::store(entry e) {
  if (has_value_rows() && e.value.size() > inline_value_bytes_max) {
    rows_.put(value_key(e.mod), std::string{e.value});
    written_ += e.value.size();
    e.referenced_bytes = static_cast<std::uint32_t>(e.value.size());
    e.value = {};
  }
  return encode(e);
}

void batch::write_current(std::string_view key, const entry& next, std::string row, const pair& before) {
  if (!before.live && !next.deleted)
    empty_ranges_.exclude(key);
  if (!before.row || before.live.has_value() == next.deleted)
    counts_.note(key, {before.row ? 0 : 1, (next.deleted ? 0 : 1) - (before.live ? 1 : 0)});
  head_.keys += next.deleted ? 0 : 1;
  head_.keys -= before.live ? 1 : 0;
  if (head_.layout == row_layout::value_rows || key < unconverted_from_) {
    head_.live_bytes += next.deleted ? 0 : key.size() + next.value_bytes();
    head_.live_bytes -= before.live ? key.size() + before.live->value_bytes() : 0;
  }
  move_ties(key, before.live.value_or(entry{}), next);
  rows_.put(current_key(key), std::move(row));
}

void batch::erase(std::string_view key, const pair& before) {
  if (is_foreign(head_, key))
    return drop_foreign(key, before);
  entry gone;
  gone.deleted = true;
  write(key, gone, before);
}

void batch::move_ties(std::string_view key, const entry& before, const entry& next) {
  if (before.lease != next.lease) {
    if (before.lease != 0)
      rows_.erase(attached_key(before.lease, key));
    if (next.lease != 0)
      rows_.put(attached_key(next.lease, key), {});
  }
  if (before.expires_at != next.expires_at) {
    if (before.expires_at != 0)
      clear_due(before.expires_at, due_kind::key, key);
    if (next.expires_at != 0)
      set_due(next.expires_at, due_kind::key, key);
  }
}

void batch::end_revision() {
  if (std::exchange(changing_, false))
    changes_.end_revision();
}

void batch::write_changes() {
  if (changes_.empty())
    return;
  const auto first = changes_.first();
  auto row = changes_.finish();
  head_.history_bytes += head_.measure == history_measure::stored_rows ? row.size() : 0;
  written_ += row.size();
  referenced_ = 0;
  rows_.put(change_key(first), std::move(row));
}

// --- puts, deletions, numbers --------------------------------------------------------------------

std::optional<failure> check_key(std::string_view key) {
  if (key.empty() || key.size() > key_bytes_max)
    return key_length_refusal(key.size());
  return std::nullopt;
}

batch::refusal batch::check_quota() const {
  // A size that the end of this batch will replace may be far too high.
  if (!head_.is_over_quota() ||
      (head_.measure == history_measure::stored_rows && awaits_recount(head_, rows_.level())))
    return std::nullopt;
  return failure{errc::disk_full,
                 "The keys and their history have reached the quota of " + std::to_string(head_.quota_bytes) +
                     " bytes: delete keys and compact, or raise --quota-backend-bytes on all members."};
}

batch::refusal batch::check(const msg::Put& put) const {
  if (auto wrong = check_shape(put, is_large_))
    return wrong;
  if (auto full = check_quota())
    return full;
  if ((put.ignore_value() || put.ignore_lease()) && !find(put.key()).live)
    return refusal_for(refusal_reason::key_not_found);
  if (put.lease() != 0 && !find_lease(static_cast<std::uint64_t>(put.lease()), put.key()))
    return failure{errc::no_such_lease, "There is no lease " + std::to_string(put.lease()) + "."};
  return put.lease() != 0 ? check_contenders(put) : std::nullopt;
}

void batch::put(const msg::Put& put, msg::PutAnswer& out) {
  const auto before = find(put.key());
  if (put.lease() != 0 && !before.live)
    show_holder_to_contender(put);
  entry next;
  next.create = before.live ? before.live->create : next_revision();
  next.version = before.live ? before.live->version + 1 : 1;
  next.value = put.value();
  next.content_type = put.content_type();
  next.lease = static_cast<std::uint64_t>(put.lease());
  if (put.ttl_ms() > 0)
    next.expires_at = horizon_of(head_) + static_cast<std::uint64_t>(put.ttl_ms());
  std::string kept;
  if (put.ignore_value() && before.live) {
    next.value = with_value(rows_, *before.live, kept).value;
    next.content_type = before.live->content_type;
  }
  if (put.ignore_lease() && before.live) {
    next.lease = before.live->lease;
    next.expires_at = before.live->expires_at;
  }
  if (put.prev_kv() && before.live &&
      room_.take(put.key().size() + before.live->value_bytes() + before.live->content_type.size() + 64))
    *out.mutable_previous() = loaded_pair_of(rows_, put.key(), *before.live, head_.clock_ms);
  out.set_version(static_cast<std::int64_t>(next.version));
  out.set_create_revision(static_cast<std::int64_t>(next.create));
  write(put.key(), next, before);
}

machine_answer batch::put_plain(std::string_view key, std::string_view value) {
  if (history_written() >= batch_changes_max)
    return batch_is_full();
  if (head_.closed) {
    auto why = refusal_for(refusal_reason::importing);
    return {why.code, std::move(why.message)};
  }
  if (auto full = check_quota())
    return {full->code, std::move(full->message)};
  const auto before = find(key);
  entry next;
  next.create = before.live ? before.live->create : next_revision();
  next.version = before.live ? before.live->version + 1 : 1;
  next.value = value;
  write(key, next, before);
  end_revision();
  return {errc::ok, plain_put_answer(head_.revision, next.version, next.create)};
}

moment batch::moment_at(place before, row_budget* budget) const {
  moment at{rows_, before, &changes_, budget};
  at.hide_foreign(head_);
  if (rows_.level() >= empty_ranges_level)
    at.use_empty_ranges(empty_ranges_);
  return at;
}

batch::refusal batch::check(const extent& all) const {
  if (all.rows.exceeded)
    return too_many_rows();
  if (all.keys > command_keys_max || all.bytes > command_bytes_max())
    return too_many_keys(command_bytes_max());
  return std::nullopt;
}

batch::refusal batch::count(const key_range& range, extent& all, place before, found_rows* found) const {
  moment_at(before, &all.rows).scan_stored(range, [&](std::string_view key, std::string_view row) {
    if (found != nullptr)
      found->emplace_back(key, row);
    ++all.keys;
    all.bytes += key.size() + row.size() + stored_entry(row).referenced_bytes;
    return all.keys <= command_keys_max && all.bytes <= command_bytes_max();
  });
  return check(all);
}

batch::refusal batch::count_read(const msg::Range& range, extent& all) const {
  const auto limit = range.count_only() ? 0 : range.limit() > 0 ? range.limit() : INT64_MAX;
  const auto sorts_values = range.sort_target() == msg::Range::VALUE && !range.count_only();
  const auto stops_at_limit = range.no_count() && is_by_key(range);
  std::int64_t wanted = 0;
  const auto note = [&](std::string_view key, std::string_view row) {
    const auto e = stored_entry(row);
    const auto is_returned = is_wanted(range, e) && ++wanted <= limit;
    all.keys += is_returned ? 1 : 0;
    all.bytes += key.size() + row.size();
    all.bytes += sorts_values || (is_returned && !range.keys_only()) ? e.referenced_bytes : 0;
    return all.keys <= command_keys_max && all.bytes <= command_bytes_max() &&
           (wanted <= limit || !stops_at_limit);
  };
  moment_at(place_of(range.revision()), &all.rows)
      .scan_stored(key_range::of(range.key(), range.range_end()), note);
  return check(all);
}

batch::refusal batch::execute(const msg::Put& command, msg::Answer& out) {
  if (auto wrong = check(command))
    return wrong;
  put(command, *out.mutable_put());
  return std::nullopt;
}

batch::refusal batch::execute(const msg::Increment& command, msg::Answer& out) {
  if (auto wrong = check_key(command.key()))
    return wrong;
  const auto before = find(command.key());
  std::int64_t number = 0;
  if (before.live) {
    std::string buffer;
    const auto text = with_value(rows_, *before.live, buffer).value;
    const auto [end, failed] = std::from_chars(text.data(), text.data() + text.size(), number);
    if (failed != std::errc{} || end != text.data() + text.size())
      return invalid("The value is no number of 64 bits in decimal digits.");
  }
  std::int64_t sum = 0;
  if (__builtin_add_overflow(number, command.by(), &sum))
    return invalid("The sum does not fit into 64 bits.");
  const auto text = std::to_string(sum);
  entry next = before.live.value_or(entry{});
  next.create = before.live ? next.create : next_revision();
  ++next.version;
  next.value = text;
  next.referenced_bytes = 0;
  write(command.key(), next, before);
  out.set_number(sum);
  return std::nullopt;
}

// --- transactions --------------------------------------------------------------------------------

bool compares(const msg::Compare& asked, const std::optional<entry>& e) {
  const auto judge = [&](auto order) {
    switch (asked.result()) {
    case msg::Compare::EQUAL:
      return order == 0;
    case msg::Compare::GREATER:
      return order > 0;
    case msg::Compare::LESS:
      return order < 0;
    case msg::Compare::NOT_EQUAL:
      return order != 0;
    default:
      return false;
    }
  };
  const auto number = [&](std::uint64_t own, std::int64_t wanted) {
    return judge(static_cast<std::int64_t>(own) <=> wanted);
  };
  const auto there = e.value_or(entry{});
  switch (asked.target()) {
  case msg::Compare::VALUE:
    // What is not there has no value, which is not an empty one.
    return e && judge(there.value <=> std::string_view{asked.value()});
  case msg::Compare::VERSION:
    return number(there.version, asked.version());
  case msg::Compare::CREATE:
    return number(there.create, asked.create_revision());
  case msg::Compare::MOD:
    return number(there.mod.main, asked.mod_revision());
  case msg::Compare::LEASE:
    return number(there.lease, asked.lease());
  default:
    return false;
  }
}

void batch::decide(const msg::Txn& txn) {
  const auto yes =
      std::ranges::all_of(txn.compare(), [this](const auto& c) { return moment_at(now).satisfies(c); });
  path_.push_back(yes);
  for (const auto& op : yes ? txn.success() : txn.failure())
    if (op.has_txn())
      decide(op.txn());
}

batch::refusal batch::check(const msg::Range& range, extent& all) const {
  if (auto wrong = check_revision(range, head_))
    return wrong;
  if (rows_.level() >= large_ranges_level)
    return count_read(range, all);
  // As it was then: many more keys may have been there.
  return count(key_range::of(range.key(), range.range_end()), all, place_of(range.revision()));
}

batch::refusal batch::check_path(const msg::Txn& txn, extent& all) const {
  // What the comparisons read was counted before they were made.
  auto at = std::size_t{0};
  const std::function<refusal(const msg::Txn&)> look = [&](const msg::Txn& t) -> refusal {
    const auto yes = path_[at++];
    for (const auto& op : yes ? t.success() : t.failure()) {
      refusal wrong;
      if (op.has_put())
        wrong = check(op.put());
      else if (op.has_range())
        wrong = check(op.range(), all);
      else if (op.has_delete_range())
        wrong = count_delete(op.delete_range(), all);
      else if (op.has_txn())
        wrong = look(op.txn());
      if (wrong)
        return wrong;
    }
    return std::nullopt;
  };
  return look(txn);
}

void batch::run(const msg::Txn& txn, msg::TxnAnswer& out) {
  out.set_succeeded(path_[at_path_++]);
  for (const auto& op : out.succeeded() ? txn.success() : txn.failure()) {
    auto& answer = *out.add_responses();
    if (op.has_put()) {
      put(op.put(), *answer.mutable_put());
    } else if (op.has_delete_range()) {
      delete_range(op.delete_range(), *answer.mutable_delete_range());
    } else if (op.has_range()) {
      auto at = moment_at(place_of(op.range().revision()));
      *answer.mutable_range() =
          read_range(at, op.range(), head_, room_, {.sorts_in_room = !has_value_rows()});
    } else if (op.has_txn()) {
      run(op.txn(), *answer.mutable_txn());
    }
    answer.set_revision(static_cast<std::int64_t>(head_.revision));
  }
}

batch::refusal batch::execute(const msg::Txn& command, msg::Answer& out) {
  if (auto wrong = check_shape(command))
    return wrong;
  extent all;
  all.rows.counts_history = rows_.level() >= 4;
  const std::function<refusal(const msg::Txn&)> look = [&](const msg::Txn& t) -> refusal {
    for (const auto& c : t.compare())
      if (auto wrong = count(key_range::of(c.key(), c.range_end()), all))
        return wrong;
    for (const auto* branch : {&t.success(), &t.failure()})
      for (const auto& op : *branch)
        if (op.has_txn())
          if (auto wrong = look(op.txn()))
            return wrong;
    return std::nullopt;
  };
  if (auto wrong = look(command))
    return wrong;
  path_.clear();
  at_path_ = 0;
  decide(command);
  if (const auto& ops = path_.front() ? command.success() : command.failure();
      ops.size() == 1 && may_delete_in_parts(ops[0].delete_range())) {
    out.mutable_txn()->set_succeeded(path_.front());
    auto& answer = *out.mutable_txn()->add_responses();
    delete_in_parts(ops[0].delete_range(), *answer.mutable_delete_range());
    answer.set_revision(static_cast<std::int64_t>(head_.revision));
    return std::nullopt;
  }
  if (auto wrong = check_path(command, all))
    return wrong;
  run(command, *out.mutable_txn());
  return std::nullopt;
}

void batch::finish() {
  write_changes();
  empty_ranges_.save();
  if (awaits_recount(head_, rows_.level()))
    recount_some();
  forget_old();
  sweep();
  if (head_.layout == row_layout::converting)
    convert_some();
  counts_.save(rows_, head_.keys);
  rows_.put(std::string{head_key}, encode(head_));
}

// --- all of them ---------------------------------------------------------------------------------

batch::refusal batch::execute(const msg::Import& command, msg::Answer& out) {
  if (!has_value_rows())
    return unknown_command();
  // Not in needs_of, which must judge this command as older members do.
  if (!who_.name.empty() && !who_.is_admin)
    return failure{errc::forbidden, "Only an administrator may import keys."};
  return execute_import(*this, command, out);
}

batch::refusal batch::dispatch(const msg::Command& command, bool from_node, msg::Answer& out) {
  using what = msg::Command;
  if (head_.closed && !command.has_import_step() && !command.has_advance())
    return refusal_for(refusal_reason::importing);
  if (auto full = command.has_grant() || command.has_increment() ? check_quota() : std::nullopt)
    return full;
  switch (command.what_case()) {
  case what::kPut:
    return execute(command.put(), out);
  case what::kDeleteRange:
    return execute(command.delete_range(), out);
  case what::kTxn:
    return execute(command.txn(), out);
  case what::kCompact:
    return execute(command.compact(), out);
  case what::kGrant:
    return execute(command.grant(), out);
  case what::kRevoke:
    return execute(command.revoke(), out);
  case what::kKeepAlive:
    return execute(command.keep_alive(), out);
  case what::kIncrement:
    return execute(command.increment(), out);
  case what::kKeepHistory:
    if (from_node && rows_.level() >= large_requests_level && command.keep_history().has_quota_bytes())
      head_.quota_bytes = command.keep_history().quota_bytes();
    return execute(command.keep_history());
  case what::kAdvance:
    return from_node ? execute(command.advance(), out) : refusal{advance_of_client()};
  case what::kImportStep:
    return execute(command.import_step(), out);
  case what::WHAT_NOT_SET:
    break;
  }
  return unknown_command();
}

machine_answer batch::execute(const msg::Command& command, bool from_node, const principal_view& who) {
  who_ = who;
  named_key_ = command.lease_key();
  is_large_ = command.put().large() || command.txn().large();
  // All of it is in memory until the batch is written.
  if (history_written() >= batch_changes_max)
    return batch_is_full();
  const auto room = std::min(limits::shown_bytes_max / 2,
                             limits::shown_of_batch_max - std::min(shown_, limits::shown_of_batch_max));
  room_ = {room, false};
  msg::Answer answer;
  const auto wrong = dispatch(command, from_node, answer);
  end_revision();
  if (wrong)
    return {wrong->code, wrong->message};
  shown_ += room - room_.left;
  answer.set_revision(static_cast<std::int64_t>(head_.revision));
  machine_answer out;
  out.is_large = is_large_;
  auto whole = answer.SerializeAsString();
  if (strip(answer) || room_.exceeded) {
    out.body = answer.SerializeAsString();
    out.more = room_.exceeded;
    if (!out.more)
      out.shown = std::move(whole);
  } else {
    out.body = std::move(whole);
  }
  return out;
}

}  // namespace quorate::kvs
