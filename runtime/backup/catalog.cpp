// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/backup/catalog.hpp"

#include "actors/wording.hpp"
#include "runtime/backup/backup_reader.hpp"
#include "runtime/backup/digests.hpp"
#include "runtime/backup/s3_client.hpp"
#include "runtime/encoding/hex.hpp"

#include <algorithm>
#include <set>
#include <tuple>

namespace quorate::backups {

namespace {

/// Enough for 64 keyspaces of 1,024 shards.
constexpr std::size_t manifest_bytes_max = std::size_t{32} << 20;

bool has_file(const std::vector<listed_file>& files, const std::string& path) {
  return std::ranges::find(files, path, &listed_file::path) != files.end();
}

manifest read_manifest(const target& place, const std::string& path) {
  std::string text;
  place.read(path, [&](std::string_view piece) {
    if (text.append(piece).size() > manifest_bytes_max)
      throw damaged_backup{place.location(path) + " is larger than 32 MiB, so it is not a manifest"};
  });
  return manifest::parse(text, place.location(path));
}

lineage_record lineage_in_snapshot(const backup_reader& backup) {
  constexpr std::size_t header_bytes_max = std::size_t{256} << 10;
  struct read_enough : std::exception {};
  std::string beginning;
  try {
    backup.read(cluster_file, [&](std::string_view piece) {
      if (beginning.append(piece).size() >= header_bytes_max)
        throw read_enough{};
    });
  } catch (const read_enough&) {
    beginning.resize(header_bytes_max);
  }
  return backup_origin::of_snapshot(beginning, backup.location()).lineage;
}

/// Returns false if the entry's folder has no file of a backup.
bool read_entry(const target& place, const std::optional<backup_key>& key, catalog_entry& entry) {
  const auto& folder = entry.folder;
  auto files = place.list(folder, listing::all_files);
  std::erase_if(files, [](const listed_file& file) { return !is_backup_file(file.path); });
  if (files.empty())
    return false;
  entry.modified_s = std::ranges::max(files, {}, &listed_file::modified_s).modified_s;
  const auto is_mark = [](const listed_file& file) { return file.path.starts_with(incomplete_file); };
  if (!has_file(files, manifest_file) && std::ranges::any_of(files, is_mark)) {
    entry.state = backup_state::incomplete;
    return true;
  }
  auto contents = read_manifest(place, folder + manifest_file);
  if (!folder.empty() && contents.name != entry.name)
    throw damaged_backup{entry.location + " holds the manifest of another backup, " + contents.name};
  entry.name = contents.name;
  entry.contents = std::move(contents);
  const auto& key_id = entry.contents->key_id;
  if (!entry.contents->lineage && (key_id.empty() || (key && key->id() == key_id)))
    entry.contents->lineage = lineage_in_snapshot({place, entry, key_id.empty() ? std::nullopt : key});
  check_files_present(*entry.contents, files, entry.location);
  entry.state = entry.contents->cut.gaps().empty() ? backup_state::complete : backup_state::partial;
  return true;
}

std::string time_in_name(const catalog_entry& entry) {
  return entry.name.substr(0, entry.name.find('-'));
}

auto position_in_history(const catalog_entry& entry) {
  const auto& contents = *entry.contents;
  const auto generation = contents.lineage ? std::int64_t{contents.lineage->recoveries} : -1;
  // The IDs of cuts rise within a lineage, also if only shards have changed.
  return std::tuple{generation, entry.lineage_id(), contents.cut.index, contents.cut.id};
}

/// Only the clock relates different clusters, and backups without a manifest.
void sort_catalog(std::vector<catalog_entry>& entries) {
  // A name has only whole seconds.
  std::ranges::stable_sort(entries, {}, [](const catalog_entry& one) {
    return std::tuple{time_in_name(one), one.contents ? one.contents->cut.taken_ms : UINT64_MAX};
  });
  for (const auto& cluster : clusters_in(entries)) {
    const auto is_own = [&](const catalog_entry& one) {
      return one.contents && one.contents->cluster_id == cluster.first;
    };
    std::vector<catalog_entry> own;
    std::ranges::copy_if(entries, std::back_inserter(own), is_own);
    std::ranges::stable_sort(own, {}, position_in_history);
    auto next = own.begin();
    for (auto& one : entries)
      if (is_own(one))
        one = std::move(*next++);
  }
}

std::string adoption_file(const std::string& lineage_id) {
  return "adopted-" + lineage_id;
}

void mark_adopted(std::vector<catalog_entry>& entries, const std::vector<listed_file>& children) {
  std::set<std::string> adopted;
  for (const auto& one : entries)
    if (one.contents &&
        (!one.contents->awaits_adoption || has_file(children, adoption_file(one.lineage_id()))))
      adopted.insert(one.lineage_id());
  for (auto& one : entries)
    one.is_adopted = !one.contents || adopted.contains(one.lineage_id());
}

/// The target's own error tells the caller whether another attempt may succeed.
void require_readable(const catalog_entry& entry) {
  if (entry.read_error)
    std::rethrow_exception(entry.read_error);
}

}  // namespace

std::string new_backup_name(std::uint64_t taken_ms) {
  return compact_time(static_cast<std::int64_t>(taken_ms / 1'000)) + "-" + encoding::to_hex(random_bytes(4));
}

bool is_backup_folder(std::string_view folder) {
  return std::ranges::equal(folder, std::string_view{"########T######Z-xxxxxxxx/"}, [](char c, char form) {
    const auto is_digit = c >= '0' && c <= '9';
    return form == '#' ? is_digit : form == 'x' ? is_digit || (c >= 'a' && c <= 'f') : c == form;
  });
}

void check_files_present(const manifest& contents, const std::vector<listed_file>& present,
                         const std::string& location) {
  std::map<std::string, std::uint64_t> sizes;
  for (const auto& file : present)
    sizes[file.path] = file.bytes;
  for (const auto& [path, file] : contents.files)
    if (const auto found = sizes.find(path); found == sizes.end() || found->second != file.bytes)
      throw damaged_backup{location + " is damaged: " + path +
                           (found == sizes.end() ? " is missing"
                                                 : " has " + std::to_string(found->second) +
                                                       " bytes instead of " + std::to_string(file.bytes))};
}

bool is_single_backup(const target& place) {
  const auto children = place.list("", listing::children);
  return has_file(children, manifest_file) && std::ranges::none_of(children, [](const listed_file& child) {
           return is_backup_folder(child.path);
         });
}

std::vector<catalog_entry> read_catalog(const target& place, const std::optional<backup_key>& key) {
  const auto children = place.list("", listing::children);
  // A store may repeat a folder on the next page.
  std::set<std::string> folders;
  for (const auto& child : children)
    if (is_backup_folder(child.path))
      folders.insert(child.path);
  if (folders.empty() && has_file(children, manifest_file))
    folders.emplace();
  std::vector<catalog_entry> entries;
  for (const auto& folder : folders) {
    catalog_entry entry;
    entry.folder = folder;
    entry.name = folder.substr(0, folder.find('/'));
    entry.location = place.location(entry.name);
    auto is_backup = true;
    examine_backup(place, entry, [&] { is_backup = read_entry(place, key, entry); });
    if (is_backup)
      entries.push_back(std::move(entry));
  }
  sort_catalog(entries);
  mark_adopted(entries, children);
  return entries;
}

void adopt_lineage(const target& place, const std::string& lineage_id) {
  place.put(adoption_file(lineage_id),
            "The backups of this lineage succeed those from which it was restored.\n");
}

bool is_adopted(const target& place, const std::string& lineage_id) {
  return has_file(place.list("", listing::children), adoption_file(lineage_id));
}

bool awaits_adoption(const std::vector<catalog_entry>& entries, const backup_origin& origin) {
  const auto tips = lineage_tips(entries, origin.cluster_id);
  const auto own = std::ranges::find(tips, origin.lineage.id, &catalog_entry::lineage_id);
  return origin.lineage.began_with_restore() && (own != tips.end() ? !own->is_adopted : !tips.empty());
}

std::vector<catalog_entry> finished_backups(const target& place, const std::optional<backup_key>& key) {
  auto entries = read_catalog(place, key);
  std::erase_if(entries, [](const catalog_entry& one) { return one.state == backup_state::incomplete; });
  if (entries.empty())
    throw std::runtime_error{"there is no complete backup in " + place.location("") +
                             "; name the target of quorate backup create, or a backup in it"};
  return entries;
}

catalog_entry newest_among(const target& place, const std::vector<catalog_entry>& entries) {
  const auto remedy = "; choose one from quorate backup list, and name it as " + place.location("NAME");
  const auto clusters = clusters_in(entries);
  if (clusters.size() > 1)
    throw std::runtime_error{place.location("") + " holds backups of several clusters" + remedy};
  if (clusters.empty()) {
    require_readable(entries.back());
    return entries.back();
  }
  const auto tips = lineage_tips(entries, clusters.begin()->first);
  if (const auto copy = std::ranges::find(tips, false, &catalog_entry::is_adopted);
      tips.size() == 2 && copy == tips.begin() + 1)
    throw std::runtime_error{
        place.location("") + " holds backups of a cluster and of a copy that was restored from it: " +
        lineages_text(tips) + remedy + ". If the copy has succeeded the cluster, run quorate backup adopt " +
        place.location("") + " --lineage=" + copy->lineage_id()};
  if (have_forked(tips)) {
    require_readable(tips.front());
    throw std::runtime_error{place.location("") +
                             " holds backups of lineages that have forked: " + lineages_text(tips) + remedy +
                             ", or remove a lineage with quorate backup prune --lineage=ID --keep=0"};
  }
  // A backup without a manifest has no index, so it may be the newest unless its name is older.
  const auto doubtful = std::find_if(entries.rbegin(), entries.rend(), [&](const catalog_entry& one) {
    return !one.contents && time_in_name(one) >= time_in_name(tips.back());
  });
  const auto& newest = doubtful != entries.rend() ? *doubtful : tips.back();
  require_readable(newest);
  return newest;
}

catalog_entry newest_backup(const target& place, const std::optional<backup_key>& key) {
  const auto entries = finished_backups(place, key);
  auto newest = newest_among(place, entries);
  if (newest.contents && !newest.contents->cut.gaps().empty() && !newest.is_named()) {
    const auto whole =
        std::ranges::find(entries.rbegin(), entries.rend(), backup_state::complete, &catalog_entry::state);
    throw std::runtime_error{"the newest backup is partial: it lacks the shards " +
                             listed(newest.contents->cut.gaps()) + "; name " + newest.location +
                             " to use what it has" +
                             (whole == entries.rend() ? "" : ", or the older, complete " + whole->location)};
  }
  return newest;
}

std::vector<catalog_entry> lineage_tips(const std::vector<catalog_entry>& entries,
                                        const std::string& cluster_id) {
  std::vector<catalog_entry> tips;
  for (auto one = entries.rbegin(); one != entries.rend(); ++one)
    if (one->contents && one->contents->cluster_id == cluster_id &&
        (tips.empty() || tips.back().lineage_id() != one->lineage_id()))
      tips.push_back(*one);
  std::ranges::reverse(tips);
  return tips;
}

bool have_forked(const std::vector<catalog_entry>& tips) {
  const auto diverge = [&](const catalog_entry& earlier, const catalog_entry& later) {
    const auto& parent = earlier.contents->lineage;
    const auto& child = later.contents->lineage;
    // Old backups under a retired key must not stand in the way of newer ones.
    if (!parent || !child)
      return !is_older_by_index_and_time(earlier, tips.back());
    return !later.is_adopted || !child->is_child_of(*parent) ||
           earlier.contents->cut.index > child->from_index;
  };
  return std::ranges::adjacent_find(tips, diverge) != tips.end();
}

std::string lineages_text(const std::vector<catalog_entry>& tips) {
  std::vector<std::string> texts;
  texts.reserve(tips.size());
  for (const auto& tip : tips)
    texts.push_back(tip.lineage_id() + " (newest backup " + tip.name +
                    (tip.contents->lineage || !tip.damage.empty() ? "" : ", identified only with its key") +
                    ")");
  return listed(texts);
}

bool is_older_by_index_and_time(const catalog_entry& one, const catalog_entry& other) {
  return one.contents->cut.index < other.contents->cut.index &&
         one.contents->cut.taken_ms <= other.contents->cut.taken_ms;
}

void examine_backup(const target& place, catalog_entry& entry, const std::function<void()>& read) {
  try {
    read();
  } catch (const damaged_backup& e) {
    entry.state = backup_state::damaged;
    entry.damage = e.what();
  } catch (const std::runtime_error& e) {
    // This throws if the cause is an outage.
    std::ignore = place.list("", listing::children);
    entry.state = backup_state::unreadable;
    entry.damage = e.what();
    entry.read_error = std::current_exception();
  }
}

std::map<std::string, std::string> clusters_in(const std::vector<catalog_entry>& entries) {
  std::map<std::string, std::string> names;
  for (const auto& one : entries)
    if (one.contents)
      names[one.contents->cluster_id] = one.contents->cut.cluster;
  return names;
}

}  // namespace quorate::backups
