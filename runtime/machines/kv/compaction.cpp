// SPDX-License-Identifier: BSD-3-Clause
// Compacts the history, and erases what has been compacted.
#include "actors/bytes.hpp"
#include "runtime/machines/kv/batch.hpp"
#include "runtime/machines/kv/inherited_history.hpp"
#include "runtime/machines/kv/large_requests.hpp"
#include "runtime/machines/kv/quota_credit.hpp"
#include "runtime/machines/kv/values.hpp"

#include <algorithm>

namespace quorate::kvs {

namespace {

// From feature level 5 on, history is compacted and erased in bursts, because finding the oldest row costs as
// much as several puts. Changing these numbers needs a new level.
constexpr std::uint64_t compaction_steps = 1'024;  ///< a burst is this fraction of the history's limit
// What a batch may erase even if it has written nothing.
constexpr std::size_t burst_row_bytes = 256 * 1024;  ///< of rows of changes
constexpr std::size_t burst_value_bytes = 4u << 20;  ///< of replaced values
constexpr std::size_t burst_released_rows = 1'024;   ///< replaced values and deleted keys
constexpr std::size_t recount_bytes = 1U << 20;      ///< of rows of changes that such a batch recounts

change change_in(const change_row& row, std::size_t i) {
  const auto c = i < row.size() ? row.at(i) : std::nullopt;
  if (!c)
    throw damaged{"a row of changes is damaged"};
  return *c;
}

std::uint64_t last_revision_in(const change_row& row) {
  return change_in(row, row.size() - 1).at.main;
}

/// The entry that a change has replaced; an empty one if there was none.
entry replaced_by(const change& c) {
  return c.before.empty() ? entry{} : stored_entry(c.before);
}

/// What a row's changes up to revision `upto` count in the history's size. A stored row counts only as a whole, with the
/// long values that it has replaced.
std::size_t retained_bytes(std::string_view bytes, const head& h, std::uint64_t upto = UINT64_MAX) {
  const change_row row{bytes};
  const auto as_stored = h.measure == history_measure::stored_rows;
  auto total = as_stored ? bytes.size() : 0;
  for (std::size_t i = 0; i < row.size(); ++i) {
    const auto c = change_in(row, i);
    if (c.at.main > upto)
      return as_stored ? 0 : total;
    if (c.is_blank())
      continue;
    const auto before = replaced_by(c);
    const auto* replaced = c.before.empty() || before.deleted ? nullptr : &before;
    total += as_stored ? before.referenced_bytes : counted_bytes(c.key, stored_entry(c.now), replaced);
  }
  return total;
}

/// Compacted rows of changes, and what can be erased with them.
struct compacted_rows {
  std::vector<std::string> rows;
  std::vector<std::string> values;
  std::vector<std::string> deleted_keys;  ///< their current rows
  std::vector<place> deleted_at;          ///< for each of `deleted_keys`
  std::size_t row_bytes = 0;
  std::size_t value_bytes = 0;
  std::uint64_t next_revision = 0;  ///< the first that has changes in later rows

  void add(std::string_view key, std::string_view bytes) {
    rows.emplace_back(key);
    row_bytes += bytes.size();
    const change_row row{bytes};
    for (std::size_t i = 0; i < row.size(); ++i) {
      const auto c = change_in(row, i);
      next_revision = c.at.main + (c.last ? 1 : 0);
      if (const auto before = replaced_by(c); before.referenced_bytes != 0) {
        values.push_back(value_key(before.mod));
        value_bytes += before.referenced_bytes;
      }
      if (!c.is_blank() && stored_entry(c.now).deleted) {
        deleted_keys.push_back(current_key(c.key));
        deleted_at.push_back(c.at);
      }
    }
  }

  /// Rows are erased one by one, because erasing a range makes the store read them again.
  void erase_from(machine_state& state, count_index& counts) && {
    if (deleted_keys.size() > 1)
      state.prefetch(deleted_keys);
    // A deleted key's row goes with its deletion, unless the key has been written again.
    for (std::size_t i = 0; i < deleted_keys.size(); ++i)
      if (const auto row = state.get(deleted_keys[i]); row && stored_entry(*row).mod == deleted_at[i]) {
        counts.note(std::string_view{deleted_keys[i]}.substr(current_prefix.size()), {.rows = -1});
        state.erase(std::move(deleted_keys[i]));
      }
    for (auto& key : rows)
      state.erase(std::move(key));
    for (auto& key : values)
      state.erase(std::move(key));
  }
};

/// Takes `erased` bytes off the history's size, and settles the credit of `quota_credit_key`.
void reduce_history(machine_state& state, head& h, std::uint64_t erased) {
  const auto row = state.level() >= large_requests_level ? state.get(quota_credit_key) : std::nullopt;
  const auto before = row ? byte_reader{*row}.big<std::uint64_t>() : 0;
  auto credit = before - std::min(before, erased);
  if ((h.quota_bytes != 0 || h.measure == history_measure::versions) && h.sweeping == 0) {
    credit = 0;
    state.scan(change_key({h.swept, 0}), behind(change_prefix), [&](auto, std::string_view bytes) {
      credit += retained_bytes(bytes, h, h.compacted);
      return last_revision_in(change_row{bytes}) <= h.compacted;
    });
  }
  h.history_bytes += before;
  h.history_bytes -= std::min(h.history_bytes, erased + credit);
  if (credit != before)
    state.put(std::string{quota_credit_key}, ordered_key(credit));
}

}  // namespace

batch::refusal batch::execute(const msg::Compact& command, msg::Answer&) {
  if (command.revision() > 0 && static_cast<std::uint64_t>(command.revision()) > head_.revision)
    return check_revision(command.revision(), head_);
  if (command.revision() <= 0 || static_cast<std::uint64_t>(command.revision()) <= head_.compacted)
    return failure{errc::compacted,
                   "What was before revision " + std::to_string(head_.compacted) + " is forgotten already."};
  head_.compacted = static_cast<std::uint64_t>(command.revision());
  head_.sweeping = 1;
  return std::nullopt;
}

batch::refusal batch::execute(const msg::KeepHistory& command) {
  if (auto wrong = check_shape(command))
    return wrong;
  if (command.revisions() > 0) {
    head_.revisions_max = static_cast<std::uint64_t>(command.revisions());
    head_.revisions_max_at_split = 0;
  }
  if (command.bytes() > 0) {
    head_.bytes_max = static_cast<std::uint64_t>(command.bytes());
    head_.bytes_max_at_split = 0;
  }
  return std::nullopt;
}

void batch::forget_old() {
  const auto step_of = [this](std::uint64_t limit) {
    return has_value_rows() ? limit / compaction_steps : 0;
  };
  lower_inherited_limits(head_, head_.history_bytes - std::min(head_.history_bytes, history_bytes_before_));
  const auto most = limits_in_effect(head_);
  auto upto = head_.compacted;
  if (head_.revision > most.revisions &&
      head_.revision - most.revisions > head_.compacted + step_of(head_.revisions_max))
    upto = head_.revision - most.revisions;
  // The size of the history is known only when no rows are waiting to be erased.
  if (head_.sweeping == 0 && head_.history_bytes > most.bytes) {
    auto excess = head_.history_bytes - most.bytes + step_of(head_.bytes_max);
    std::size_t rows = 0;
    std::size_t read = 0;
    rows_.scan(change_key({head_.swept, 0}), behind(change_prefix), [&](auto, std::string_view bytes) {
      // The newest revision stays readable, whatever its size.
      upto = std::max(upto, std::min(last_revision_in(change_row{bytes}) + 1, head_.revision));
      excess -= std::min<std::uint64_t>(excess, retained_bytes(bytes, head_));
      read += bytes.size();
      return excess > 0 && ++rows < swept_rows_max && read < swept_bytes_max;
    });
  }
  if (upto > head_.compacted) {
    head_.compacted = upto;
    head_.sweeping = 1;
  }
}

void batch::recount_some() {
  if (head_.measure == history_measure::stored_rows) {
    head_.history_bytes = 0;
    rows_.erase(std::string{quota_credit_key});
  }
  head_.measure = history_measure::versions;
  head_.sweeping = 1;  // the sweep settles the credit
  std::size_t read = 0;
  std::string next;
  const auto first = rows_.get(recount_key).value_or(change_key({head_.swept, 0}));
  rows_.scan(first, behind(change_prefix), [&](std::string_view key, std::string_view bytes) {
    if (read >= recount_bytes + 2 * written_)
      next = key;
    else
      head_.history_bytes += retained_bytes(bytes, head_);
    read += bytes.size();
    return next.empty();
  });
  if (next.empty())
    return rows_.erase(std::string{recount_key});
  head_.measure = history_measure::recounting;
  rows_.put(std::string{recount_key}, std::move(next));
}

void batch::shrink_changes(std::string key, std::string_view before, std::string after) {
  const auto erased = retained_bytes(before, head_) - retained_bytes(after, head_);
  rows_.put(std::move(key), std::move(after));
  reduce_history(rows_, head_, erased);
}

void batch::sweep() {
  if (head_.sweeping == 0 || head_.measure == history_measure::recounting)
    return;
  compacted_rows found;
  const auto as_stored = head_.measure == history_measure::stored_rows;
  std::size_t counted = 0;
  // Each batch may also erase twice what it has added, so that erasing keeps up with any load.
  const auto may_continue = [&] {
    if (found.rows.size() == swept_rows_max)
      return false;
    if (!has_value_rows())
      return found.rows.size() < swept_rows || found.row_bytes < 2 * written_;
    return found.row_bytes < burst_row_bytes + 2 * written_ &&
           found.value_bytes < burst_value_bytes + 2 * (written_ + replaced_) &&
           found.values.size() + found.deleted_keys.size() < burst_released_rows + 4 * changed_;
  };
  const auto collect = [&](std::string_view key, std::string_view bytes) {
    if (last_revision_in(change_row{bytes}) >= head_.compacted)
      return false;
    found.add(key, bytes);
    counted += as_stored ? 0 : retained_bytes(bytes, head_);
    head_.sweeping = may_continue() ? 0 : 1;
    return head_.sweeping == 0;
  };
  head_.sweeping = 0;
  rows_.scan(change_key({head_.swept, 0}), behind(change_prefix), collect);
  if (!found.rows.empty())
    head_.swept = found.next_revision;
  const auto erased = as_stored ? found.row_bytes + found.value_bytes : counted;
  std::move(found).erase_from(rows_, counts_);
  reduce_history(rows_, head_, erased);
}

}  // namespace quorate::kvs
