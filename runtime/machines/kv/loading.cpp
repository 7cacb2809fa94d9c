// SPDX-License-Identifier: BSD-3-Clause
// Writes keys with revisions that another store has given them, for an import.
#include "runtime/machines/kv/batch.hpp"
#include "runtime/machines/kv/quota_credit.hpp"

namespace quorate::kvs {

void batch::clear(std::uint64_t revision) {
  for (const auto prefix : {current_prefix, change_prefix, value_prefix, lease_prefix, owned_prefix,
                            attached_prefix, due_prefix, conversion_key})
    rows_.erase_range(std::string{prefix}, behind(prefix));
  for (const auto key : {quota_credit_key, recount_key})
    if (rows_.get(key))
      rows_.erase(std::string{key});
  empty_ranges_.clear();
  counts_.clear(rows_);
  changes_ = {};
  referenced_ = 0;
  changing_ = false;
  head_.keys = head_.leases = head_.due = head_.overdue = 0;
  head_.rests_until_ms = head_.overdue_from = 0;
  head_.history_bytes = head_.live_bytes = 0;
  head_.layout = row_layout::value_rows;
  head_.loaded = 0;
  ++head_.generation;
  skip_to(revision);
}

void batch::skip_to(std::uint64_t revision) {
  head_.revision = head_.compacted = head_.swept = revision;
  head_.sweeping = 0;
}

void batch::load(std::string_view key, entry e) {
  const auto before = find(key);
  if (before.live && before.live->referenced_bytes != 0)
    rows_.erase(value_key(before.live->mod));
  e.mod.sub = head_.loaded++;
  write_current(key, e, store(e), before);
}

void batch::unload(std::string_view key) {
  if (!find(key).live)
    return;
  entry gone;
  gone.deleted = true;
  load(key, gone);
  counts_.note(key, {.rows = -1});
  rows_.erase(current_key(key));
}

void batch::replay(std::string_view key, const entry& e) {
  if (changing_ && e.mod.main != head_.revision)
    end_revision();
  if (e.deleted)
    erase(key, find(key));
  else
    write(key, e, find(key));
}

std::uint32_t batch::suspend_revision() {
  changing_ = false;
  return sub_;
}

void batch::resume_revision(std::uint32_t changes) {
  changing_ = true;
  sub_ = changes;
}

}  // namespace quorate::kvs
