// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/storage/segment_index.hpp"

#include "actors/ensure.hpp"

#include <algorithm>

namespace quorate {

std::string batch_name(const group_batch_id& id) {
  return "batch " + text(id.batch) +
         (id.group == group_id{0} ? "" : " of group " + std::to_string(id.group.value));
}

void segment_index::put(std::string key, stored_row row) {
  ENSURE(row.home != nullptr, "a journal row belongs to no file");
  if (row.batch)
    ++batches_[*row.batch].rows;
  if (!replaying_)
    row.home->live_bytes += row_bytes(key, row.value);
  const auto kind = std::string_view{key}.substr(0, key_prefix_bytes + 1);
  auto& known = hints_[std::hash<std::string_view>{}(kind) % hints_.size()];
  known = rows_.try_emplace(known, std::move(key));
  if (known->second.home != nullptr) {
    if (!replaying_)
      known->second.home->live_bytes -= row_bytes(known->first, known->second.value);
    release(known->second);
  }
  known->second = std::move(row);
}

void segment_index::erase(const std::string& from, const std::string& to) {
  if (from >= to)
    return;
  std::ranges::fill(hints_, rows_.end());
  auto it = rows_.lower_bound(from);
  while (it != rows_.end() && it->first < to) {
    if (!replaying_)
      it->second.home->live_bytes -= row_bytes(it->first, it->second.value);
    release(it->second);
    it = rows_.erase(it);
  }
}

void segment_index::release(const stored_row& row) {
  if (!row.batch)
    return;
  const auto found = batches_.find(*row.batch);
  ENSURE(found != batches_.end() && found->second.rows > 0,
         batch_name(*row.batch) + " is released more often than it was referred to");
  --found->second.rows;
  // During the replay, a later row may still refer to the batch.
  if (found->second.rows > 0 || replaying_)
    return;
  found->second.home->live_bytes -= found->second.size;
  batches_.erase(found);
}

void segment_index::move_row(const std::string& key, segment_file& home) {
  auto& row = rows_.at(key);
  row.home = &home;
  home.live_bytes += row_bytes(key, row.value);
}

void segment_index::locate(stored_batch& batch, const std::shared_ptr<segment_file>& home, std::size_t at,
                           std::size_t size) {
  batch.home = home;
  batch.at = at;
  batch.size = static_cast<std::uint32_t>(size);
  if (!replaying_)
    home->live_bytes += batch.size;
}

void segment_index::end_replay() {
  ENSURE(replaying_, "a journal's replay ends twice");
  replaying_ = false;
  std::erase_if(batches_, [](const auto& entry) { return entry.second.rows == 0; });
  for (const auto& [key, row] : rows_)
    row.home->live_bytes += row_bytes(key, row.value);
  for (const auto& [id, b] : batches_) {
    ENSURE(b.home != nullptr, batch_name(id) + " has no location after the replay");
    b.home->live_bytes += b.size;
  }
}

}  // namespace quorate
