// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/backup/retention.hpp"

#include "actors/ensure.hpp"
#include "runtime/backup/backup_reader.hpp"

#include <algorithm>
#include <ctime>

namespace quorate::backups {

namespace {

void mark_if_damaged(const target& place, catalog_entry& entry) {
  try {
    verify_checksums(place, entry);
  } catch (const damaged_backup& e) {
    entry.state = backup_state::damaged;
    entry.damage = e.what();
  }
}

/// Returns false if there is no room for the mark, as on a full disk, where removing matters most.
bool mark_as_removed(const target& place, const std::string& folder) {
  try {
    place.put(folder + incomplete_file, "");
    return true;
  } catch (const std::runtime_error&) {
    return false;
  }
}

}  // namespace

std::vector<catalog_entry> expired_backups(const target& place, std::vector<catalog_entry>& entries,
                                           const retention& rule) {
  ENSURE(rule.keep > 0, "a prune would remove every backup");
  const auto is_own = [&](const catalog_entry& one) {
    return one.contents && one.contents->cluster_id == rule.cluster_id;
  };
  const auto has_surplus = static_cast<std::uint64_t>(std::ranges::count_if(entries, is_own)) > rule.keep;
  const auto abandoned_before = std::time(nullptr) - abandoned_after.count();
  std::vector<catalog_entry> expired;
  std::uint64_t kept = 0;
  for (auto one = entries.rbegin(); one != entries.rend(); ++one) {
    if (one->state == backup_state::incomplete && one->modified_s < abandoned_before)
      expired.push_back(*one);
    if (!has_surplus || !is_own(*one))
      continue;
    if (kept == 0 && one->state == backup_state::complete)
      mark_if_damaged(place, *one);
    if (kept < rule.keep)
      kept += one->state == backup_state::complete ? 1U : 0U;
    else if (one->name != rule.just_created)
      expired.push_back(*one);
  }
  std::ranges::reverse(expired);
  return expired;
}

void remove_backup(const target& place, const std::string& folder) {
  ENSURE(!folder.empty(), "a whole target would be removed");
  const auto files = place.list(folder, listing::all_files);
  // Without the mark, the manifest goes last, so that the next prune still recognizes the folder.
  if (std::ranges::find(files, manifest_file, &listed_file::path) != files.end() &&
      mark_as_removed(place, folder))
    place.remove(folder + manifest_file);
  for (const auto& file : files)
    if (is_backup_file(file.path) && file.path != incomplete_file && file.path != manifest_file)
      place.remove(folder + file.path);
  place.discard_unfinished(folder);
  place.remove(folder + manifest_file);
  place.remove(folder + incomplete_file);
}

}  // namespace quorate::backups
