// SPDX-License-Identifier: BSD-3-Clause
// Compacts the history, and erases what has been compacted.
#include "runtime/machines/kv/batch.hpp"
#include "runtime/machines/kv/values.hpp"

#include <algorithm>

namespace quorate::kvs {

namespace {

// From feature level 5 on, history is compacted and erased in bursts, because finding the oldest row costs as
// much as several puts. Changing these numbers needs a new level.
constexpr std::uint64_t compaction_steps = 1'024;       ///< a burst is this fraction of the history's limit
constexpr std::size_t burst_bytes_min = 2u << 20;       ///< that a batch may erase
constexpr std::size_t burst_released_rows_min = 1'024;  ///< deleted keys and replaced values, likewise
constexpr std::size_t range_erasure_rows_min = 16;      ///< fewer rows are erased one by one

change change_in(const change_row& row, std::size_t i) {
  const auto c = i < row.size() ? row.at(i) : std::nullopt;
  if (!c)
    throw damaged{"a row of changes is damaged"};
  return *c;
}

std::uint64_t last_revision_in(const change_row& row) {
  return change_in(row, row.size() - 1).at.main;
}

/// What a row of changes keeps from being erased.
struct retained {
  std::size_t bytes = 0;  ///< its own, and those of the long values that it has replaced
  std::size_t rows = 0;   ///< of these values, and of deleted keys
};

retained retained_by(std::string_view bytes) {
  const change_row row{bytes};
  retained out{bytes.size(), 0};
  for (std::size_t i = 0; i < row.size(); ++i) {
    const auto c = change_in(row, i);
    const auto replaced = c.before.empty() ? 0 : stored_entry(c.before).referenced_bytes;
    out.bytes += replaced;
    out.rows += replaced != 0 ? 1 : 0;
    out.rows += stored_entry(c.now).deleted ? 1 : 0;
  }
  return out;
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
  if (command.revisions() < 0 || command.bytes() < 0 ||
      (command.bytes() > 0 && static_cast<std::uint64_t>(command.bytes()) < history_bytes_min))
    return invalid("The history keeps at least one revision, and at least " +
                   std::to_string(history_bytes_min) + " bytes.");
  if (command.revisions() > 0)
    head_.revisions_max = static_cast<std::uint64_t>(command.revisions());
  if (command.bytes() > 0)
    head_.bytes_max = static_cast<std::uint64_t>(command.bytes());
  return std::nullopt;
}

void batch::forget_old() {
  const auto step_of = [this](std::uint64_t limit) {
    return has_value_rows() ? limit / compaction_steps : 0;
  };
  auto upto = head_.compacted;
  if (head_.revision > head_.revisions_max &&
      head_.revision - head_.revisions_max > head_.compacted + step_of(head_.revisions_max))
    upto = head_.revision - head_.revisions_max;
  // The size of the history is known only when no rows are waiting to be erased.
  if (head_.sweeping == 0 && head_.history_bytes > head_.bytes_max) {
    auto excess = head_.history_bytes - head_.bytes_max + step_of(head_.bytes_max);
    std::size_t rows = 0;
    std::size_t read = 0;
    rows_.scan(change_key({head_.swept, 0}), behind(change_prefix), [&](auto, std::string_view bytes) {
      // The newest revision stays readable, whatever its size.
      upto = std::max(upto, std::min(last_revision_in(change_row{bytes}) + 1, head_.revision));
      excess -= std::min<std::uint64_t>(excess, retained_by(bytes).bytes);
      read += bytes.size();
      return excess > 0 && ++rows < swept_rows_max && read < swept_bytes_max;
    });
  }
  if (upto > head_.compacted) {
    head_.compacted = upto;
    head_.sweeping = 1;
  }
}

void batch::sweep() {
  if (head_.sweeping == 0)
    return;
  std::vector<std::pair<std::string, std::string>> compacted;
  retained freed;
  // Each batch may erase twice what it has added, so that erasing keeps up with any load.
  const auto may_continue = [&] {
    if (compacted.size() == swept_rows_max)
      return false;
    if (!has_value_rows())
      return compacted.size() < swept_rows || freed.bytes < 2 * written_;
    return freed.bytes < burst_bytes_min + 2 * (written_ + replaced_) &&
           freed.rows < burst_released_rows_min + 4 * changed_;
  };
  head_.sweeping = 0;
  rows_.scan(change_key({head_.swept, 0}), behind(change_prefix),
             [&](std::string_view key, std::string_view bytes) {
               if (last_revision_in(change_row{bytes}) >= head_.compacted)
                 return false;
               compacted.emplace_back(key, bytes);
               const auto more = retained_by(bytes);
               freed.bytes += more.bytes;
               freed.rows += more.rows;
               head_.sweeping = may_continue() ? 0 : 1;
               return head_.sweeping == 0;
             });
  head_.history_bytes -= std::min<std::uint64_t>(head_.history_bytes, freed.bytes);
  for (const auto& row : compacted)
    release(change_row{row.second});
  if (has_value_rows() && compacted.size() >= range_erasure_rows_min) {
    rows_.erase_range(std::move(compacted.front().first), compacted.back().first + '\0');
    return;
  }
  for (auto& row : compacted)
    rows_.erase(std::move(row.first));
}

void batch::release(const change_row& row) {
  std::vector<std::string> deleted_keys;
  std::vector<place> deleted_at;
  for (std::size_t i = 0; i < row.size(); ++i) {
    const auto c = change_in(row, i);
    head_.swept = c.at.main + (c.last ? 1 : 0);
    if (const auto before = c.before.empty() ? entry{} : stored_entry(c.before); before.referenced_bytes != 0)
      rows_.erase(value_key(before.mod));
    if (stored_entry(c.now).deleted) {
      deleted_keys.push_back(current_key(c.key));
      deleted_at.push_back(c.at);
    }
  }
  if (deleted_keys.size() > 1)
    rows_.prefetch(deleted_keys);
  // A deleted key's row goes with its deletion, unless the key has been written again.
  for (std::size_t i = 0; i < deleted_keys.size(); ++i)
    if (const auto current = rows_.get(deleted_keys[i]);
        current && stored_entry(*current).mod == deleted_at[i])
      rows_.erase(std::move(deleted_keys[i]));
}

}  // namespace quorate::kvs
