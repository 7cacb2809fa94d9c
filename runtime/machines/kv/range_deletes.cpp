// SPDX-License-Identifier: BSD-3-Clause
// Deletes a range of keys, at once or in parts.
#include "runtime/machines/kv/batch.hpp"
#include "runtime/machines/kv/values.hpp"

namespace quorate::kvs {

namespace {

/// From this feature level on, a part observes `max_mod_revision`, and reports `next_key`.
constexpr std::uint32_t bounded_parts_level = 7;

}  // namespace

void batch::delete_range(const msg::DeleteRange& range, msg::DeleteAnswer& out) {
  found_rows keys;
  moment_at(now).scan_stored(key_range::of(range.key(), range.range_end()),
                             [&](std::string_view key, std::string_view row) {
                               keys.emplace_back(key, row);
                               return true;
                             });
  delete_found(range, std::move(keys), out);
}

batch::refusal batch::count_delete(const msg::DeleteRange& range, extent& all, found_rows* found) const {
  const auto keys = key_range::of(range.key(), range.range_end());
  if (rows_.level() < large_deletes_level || range.prev_kv())
    return count(keys, all, now, found);
  const auto fits = [&] { return all.deleted_keys <= deleted_keys_max && all.bytes <= command_bytes_max(); };
  moment_at(now, &all.rows).scan_stored(keys, [&](std::string_view key, std::string_view row) {
    if (found != nullptr)
      found->emplace_back(key, row);
    ++all.deleted_keys;
    all.bytes += key.size() + row.size();
    return fits();
  });
  if (fits())
    return check(all);
  return failure{errc::too_large, "One command deletes at most " + std::to_string(deleted_keys_max) +
                                      " keys, which have " + std::to_string(command_bytes_max()) +
                                      " bytes without their long values: delete smaller ranges."};
}

batch::refusal batch::delete_whole(const msg::DeleteRange& range, msg::DeleteAnswer& out) {
  extent all;
  found_rows keys;
  auto wrong = count_delete(range, all, &keys);
  if (!wrong)
    delete_found(range, std::move(keys), out);
  return wrong;
}

void batch::delete_found(const msg::DeleteRange& range, found_rows keys, msg::DeleteAnswer& out) {
  for (auto& found : keys) {
    const auto& key = found.first;
    pair before{std::move(found.second), std::nullopt};
    before.live = decode_entry(*before.row);
    if (range.prev_kv() &&
        room_.take(key.size() + before.live->value_bytes() + before.live->content_type.size() + 64))
      *out.add_previous() = loaded_pair_of(rows_, key, *before.live, head_.clock_ms);
    erase(key, before);
  }
  out.set_deleted(static_cast<std::int64_t>(keys.size()));
}

bool batch::may_delete_in_parts(const msg::DeleteRange& range) const {
  return rows_.level() >= large_ranges_level && !range.prev_kv() && !range.range_end().empty() &&
         (range.parts() == msg::DeleteRange::IF_TOO_LARGE || range.parts() == msg::DeleteRange::NEXT);
}

void batch::delete_in_parts(const msg::DeleteRange& range, msg::DeleteAnswer& out) {
  const auto keys = key_range::of(range.key(), range.range_end());
  if (range.parts() == msg::DeleteRange::IF_TOO_LARGE && !delete_whole(range, out))
    return;
  const auto is_bounded = rows_.level() >= bounded_parts_level;
  const auto revision_max =
      is_bounded && range.parts() == msg::DeleteRange::NEXT && range.max_mod_revision() > 0
          ? static_cast<std::uint64_t>(range.max_mod_revision())
          : UINT64_MAX;
  extent part;
  std::vector<std::string> doomed;
  auto next_key = range.key();
  moment_at(now, &part.rows).scan_stored(keys, [&](std::string_view key, std::string_view row) {
    out.set_more(part.keys++ == part_keys_max || part.bytes >= part_bytes_max);
    next_key = key;
    if (!out.more() && stored_entry(row).mod.main <= revision_max)
      doomed.emplace_back(key);
    part.bytes += key.size() + row.size() + stored_entry(row).referenced_bytes;
    return !out.more();
  });
  // The next part skips the deleted keys that this one has passed.
  out.set_more(out.more() || part.rows.exceeded);
  if (is_bounded && out.more())
    out.set_next_key(std::move(next_key));
  for (const auto& key : doomed)
    erase(key, find(key));
  out.set_deleted(static_cast<std::int64_t>(doomed.size()));
}

batch::refusal batch::execute(const msg::DeleteRange& command, msg::Answer& out) {
  if (auto wrong = check_key(command.key()))
    return wrong;
  if (may_delete_in_parts(command)) {
    delete_in_parts(command, *out.mutable_delete_range());
    return std::nullopt;
  }
  return delete_whole(command, *out.mutable_delete_range());
}

}  // namespace quorate::kvs
