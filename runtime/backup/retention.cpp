// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/backup/retention.hpp"

#include "actors/ensure.hpp"
#include "runtime/backup/backup_reader.hpp"
#include "runtime/backup/s3_client.hpp"

#include <algorithm>
#include <ctime>
#include <set>
#include <tuple>

namespace quorate::backups {

namespace {

/// A shard that stays down must not fill the target with partial backups that nothing can remove.
bool has_all_shards_of(const catalog_entry& partial, const catalog_entry& other) {
  const auto lacking = other.contents->cut.gaps();
  return std::ranges::all_of(partial.contents->cut.gaps(), [&](const std::string& gap) {
    return std::ranges::find(lacking, gap) != lacking.end();
  });
}

/// Whether `later` was taken while a keyspace's restore lacked a shard that `earlier` has. That may be the only copy.
bool can_finish_restore(const catalog_entry& earlier, const catalog_entry& later) {
  const auto& sources = earlier.contents->cut.keyspaces;
  for (const auto& keyspace : later.contents->cut.keyspaces) {
    const auto source = std::ranges::find(sources, keyspace.name, &cut_description::keyspace::name);
    if (source == sources.end() || source->shards.size() != keyspace.shards.size())
      continue;
    for (std::size_t shard = 0; shard < keyspace.shards.size(); ++shard)
      if (keyspace.shards[shard].awaits_restore && source->shards[shard].missing.empty())
        return true;
  }
  return false;
}

/// Applies one rule to a catalog. Reads each backup at most once, and only if another would be removed in its favour.
class retention_judge {
public:
  retention_judge(const target& place, std::vector<catalog_entry>& entries, const retention& rule)
      : place_(place), entries_(entries), rule_(rule) {
    const auto tips = lineage_tips(entries, rule.cluster_id);
    // If no backup shows a restore, those of unknown lineage belong to the first.
    adopts_unknown_ = rule.keep > 0 && !tips.empty() && tips.back().lineage_id() == rule.lineage_id &&
                      tips.back().contents->lineage && tips.back().contents->lineage->recoveries == 0;
  }

  [[nodiscard]] bool has_expired(const catalog_entry& entry) {
    if (entry.state == backup_state::incomplete)
      return entry.modified_s < abandoned_before_;
    if (!is_own(entry))
      return false;
    std::vector<catalog_entry*> successors;
    for (auto& other : entries_)
      if (can_replace(other, entry))
        successors.push_back(&other);
    for (; !successors.empty() && successors.size() >= rule_.keep; successors.pop_back())
      if (is_intact(*successors.back()))
        return true;
    if (rule_.keep == 0)
      throw std::runtime_error{
          "nothing was removed: no other lineage of the cluster has an intact backup in " +
          place_.location("") + "; take one first"};
    return false;
  }

private:
  [[nodiscard]] bool is_own(const catalog_entry& one) const {
    return one.contents && one.contents->cluster_id == rule_.cluster_id &&
           one.contents->cut.index <= rule_.index_max &&
           (one.lineage_id() == rule_.lineage_id || (adopts_unknown_ && !one.contents->lineage));
  }

  [[nodiscard]] bool can_replace(const catalog_entry& other, const catalog_entry& entry) const {
    if (other.state != backup_state::complete &&
        (other.state != backup_state::partial || rule_.keep == 0 || !has_all_shards_of(other, entry)))
      return false;
    if (rule_.keep == 0)
      return other.contents->cluster_id == rule_.cluster_id && !is_own(other);
    return is_own(other) && &other > &entry && !can_finish_restore(entry, other) &&
           (entry.contents->lineage || is_older_by_index_and_time(entry, other));
  }

  [[nodiscard]] bool is_intact(catalog_entry& entry) {
    if (verified_.insert(entry.name).second)
      examine_backup(place_, entry, [&] { verify_checksums(place_, entry); });
    return entry.damage.empty();
  }

  const target& place_;
  std::vector<catalog_entry>& entries_;
  const retention& rule_;
  std::int64_t abandoned_before_ = std::time(nullptr) - abandoned_after.count();
  bool adopts_unknown_ = false;
  std::set<std::string> verified_;
};

/// Returns false if there is no room for the mark, as on a full disk, where removing matters most.
bool mark_as_removed(const target& place, const std::string& folder) {
  try {
    place.put(folder + incomplete_file, "");
    return true;
  } catch (const std::runtime_error&) {
    return false;
  }
}

bool lists_file(const std::vector<listed_file>& files, const char* path) {
  return std::ranges::find(files, path, &listed_file::path) != files.end();
}

}  // namespace

std::vector<catalog_entry> expired_backups(const target& place, std::vector<catalog_entry>& entries,
                                           const retention& rule) {
  retention_judge judge{place, entries, rule};
  std::vector<catalog_entry> expired;
  for (const auto& entry : entries)
    if (judge.has_expired(entry))
      expired.push_back(entry);
  return expired;
}

void remove_backup(const target& place, const std::string& folder) {
  ENSURE(!folder.empty(), "a whole target would be removed");
  const auto files = place.list(folder, listing::all_files);
  // Without the mark, the manifest goes last, so that the next prune still recognizes the folder.
  if (lists_file(files, manifest_file) &&
      (lists_file(files, incomplete_file) || mark_as_removed(place, folder)))
    place.remove(folder + manifest_file);
  for (const auto& file : files)
    if (is_backup_file(file.path) && file.path != incomplete_file && file.path != manifest_file)
      place.remove(folder + file.path);
  place.discard_unfinished(folder);
  place.remove(folder + manifest_file);
  place.remove(folder + incomplete_file);
}

removal remove_expired(const target& place, const std::vector<catalog_entry>& expired) {
  removal outcome;
  for (const auto& entry : expired) {
    // A wrong clock makes a running backup look abandoned, and it may have finished since.
    if (entry.state == backup_state::incomplete &&
        lists_file(place.list(entry.folder, listing::children), manifest_file))
      continue;
    try {
      remove_backup(place, entry.folder);
      outcome.removed.push_back(entry);
    } catch (const std::runtime_error& e) {
      // This throws if the cause is an outage.
      std::ignore = place.list("", listing::children);
      const auto* response = dynamic_cast<const s3_error*>(&e);
      outcome.has_failed = outcome.has_failed || response == nullptr || response->status / 100 != 4;
      outcome.errors.emplace_back(e.what());
    }
  }
  return outcome;
}

}  // namespace quorate::backups
