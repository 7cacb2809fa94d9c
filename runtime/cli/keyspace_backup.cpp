// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/keyspace_backup.hpp"

#include "runtime/backup/directory_target.hpp"
#include "runtime/cli/cut_download.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/cli/shard_sources.hpp"
#include "runtime/cli/verbs.hpp"

#include <algorithm>
#include <filesystem>

namespace quorate::cli {

namespace {

using nlohmann::json;

/// Returns the backup that the new one will replace. Throws std::runtime_error if it must stay.
std::optional<backup_manifest> replaceable_backup(const std::filesystem::path& directory,
                                                  const keyspace_layout& keyspace) {
  if (!backup_manifest::exists_in(directory))
    return std::nullopt;
  auto previous = backup_manifest::read(directory);
  const auto same_name = previous.keyspace == keyspace.info.name;
  if (!same_name || !previous.is_of(keyspace.info.name, keyspace.id, keyspace.restored_from))
    throw std::runtime_error{directory.string() + " holds a backup of " +
                             (same_name ? "an earlier keyspace named " : "the keyspace ") +
                             previous.keyspace + "; use another directory"};
  return previous;
}

/// New names leave the previous backup intact until the manifest is replaced.
std::string unused_suffix(const std::optional<backup_manifest>& previous) {
  for (;;) {
    auto suffix = "." + std::to_string(random_upload_id() % 100'000'000) + ".snapshot";
    if (!previous ||
        std::ranges::none_of(previous->shards, [&](const auto& one) { return one.file.ends_with(suffix); }))
      return suffix;
  }
}

/// A stale replica must not take the place of a newer snapshot.
void check_not_older(const backup_manifest& manifest, const backup_manifest& previous) {
  const auto shard = manifest.shards.size() - 1;
  const auto& now = manifest.shards[shard];
  if (shard >= previous.shards.size() || previous.shards[shard].group != now.group)
    return;
  // A child is newer than its parent, whatever their indices.
  if (const auto& before = previous.shards[shard];
      before.parent == now.parent ? before.index > now.index : now.shards_in_file() > before.shards_in_file())
    throw std::runtime_error{"shard " + std::to_string(shard) +
                             ": its replicas that respond are older than the backup in this directory"};
}

/// A shard that was restored, recovered or emptied since the previous backup may lack data of which that is the only copy.
bool has_replaced_shard(const backup_manifest& manifest, const backup_manifest& previous) {
  return !std::ranges::equal(manifest.shards, previous.shards, [](const auto& now, const auto& before) {
    return before.group == 0 || before.group == now.group;
  });
}

/// A backup that is being written. `saved` has the summary of each file.
struct keyspace_draft {
  std::filesystem::path directory;
  keyspace_layout keyspace;
  std::optional<backup_manifest> previous;
  std::string suffix = unused_suffix(previous);
  backup_manifest manifest{keyspace.info.name, keyspace.id, keyspace.info.machine, keyspace.info.replicas};
  std::vector<json> saved = {};

  [[nodiscard]] std::string file_of(std::size_t shard) const {
    return "shard-" + std::to_string(shard) + suffix;
  }
};

/// Returns false if the feature level is too low for cuts.
bool save_at_one_moment(const common& settings, keyspace_draft& draft) {
  const caught_signals signals;
  const auto place = backups::open_directory_target(draft.directory);
  const auto save = [&](const cut_download& cut) {
    const auto& held = cut.description().keyspaces;
    if (held.size() != 1 || held.front().id != draft.keyspace.id)
      throw std::runtime_error{"the keyspace has been dropped or restored since this command began"};
    // After a split, an earlier attempt's files are not all overwritten.
    draft.manifest.remove_files(draft.directory);
    draft.manifest = backup_manifest::of(held.front());
    for (std::uint32_t shard = 0; shard < draft.manifest.shards.size(); ++shard)
      draft.manifest.shards[shard].file = draft.file_of(held.front().file_of(shard));
    draft.saved = cut.download([&](const cut_part& part) { return place->create(draft.file_of(part.file)); });
    const auto parts = parts_of_cut(cut.description());
    for (std::size_t i = 0; i < parts.size(); ++i)
      draft.saved[i]["file"] = draft.file_of(parts[i].file);
  };
  try {
    with_cut({settings, draft.keyspace.info.name, signals.descriptor()}, save);
    return true;
  } catch (const cuts_unsupported&) {
    draft.manifest.shards.clear();
    return false;
  }
}

void save_shard_by_shard(const common& settings, std::vector<node_report> nodes, bool local,
                         keyspace_draft& draft) {
  shard_sources sources{settings, draft.keyspace, std::move(nodes), local};
  for (std::uint32_t shard = 0; shard < draft.keyspace.shards.size(); ++shard) {
    auto& entry = draft.manifest.shards.emplace_back();
    entry.file = draft.file_of(shard);
    try {
      const auto parent = sources.parent_in_use(shard);
      if (const auto same = std::ranges::find(draft.manifest.shards, parent, &backup_manifest::shard::parent);
          parent != 0 && same != draft.manifest.shards.end()) {
        entry = *same;
      } else {
        auto summary = sources.save(shard, draft.directory / entry.file);
        entry.index = summary.at("index").get<std::uint64_t>();
        entry.parent = sources.parent_in_use(shard);
        if (entry.parent != 0)
          entry.descendants =
              static_cast<std::uint32_t>(draft.keyspace.shards.size()) / sources.origin_of(shard).shards;
        summary["file"] = entry.file;
        draft.saved.push_back(std::move(summary));
      }
      entry.group = sources.group_of(shard);
      if (draft.previous && local)
        check_not_older(draft.manifest, *draft.previous);
    } catch (const std::runtime_error& e) {
      // After a disaster the other shards are worth saving, but not in place of a complete backup.
      if (!local || draft.previous || dynamic_cast<const cancelled*>(&e) != nullptr)
        throw;
      print_note(std::string{e.what()} + "; the backup lacks this shard");
      entry = {};
    }
  }
}

void replace_previous_backup(const keyspace_draft& draft, bool is_locked) {
  const auto& previous = draft.previous;
  if (previous && has_replaced_shard(draft.manifest, *previous)) {
    const auto kept = (draft.directory / ("earlier" + draft.suffix)).replace_extension();
    previous->copy(draft.directory, kept);
    print_note("shards have been replaced or split since the previous backup, so it is kept in " +
               kept.string());
  }
  draft.manifest.write(draft.directory);
  if (previous)
    previous->remove_files(draft.directory);
  // Without a manifest, the files that were here may be all that is left of a backup.
  if (previous && is_locked)
    draft.manifest.remove_unlisted_files(draft.directory);
}

int run_keyspace_backup(const invocation& args) {
  const std::filesystem::path directory = args.text("directory");
  if (directory.empty())
    throw std::invalid_argument{"the directory name must not be empty"};
  const auto local = args.has("--local");
  const auto path = keyspace_path(args.text("name"));
  const auto settings = args.settings();
  const auto nodes = local ? survey_cluster(settings) : std::vector<node_report>{};
  if (local && std::ranges::none_of(nodes, &node_report::responded))
    args.send({"GET", path + "?consistency=local"});  // throws the cause
  const auto keyspace = local ? newest_layout(nodes, args.text("name"))
                              : keyspace_layout::parse(parse_object(args.send({"GET", path}).body));
  std::error_code not_created;
  std::filesystem::create_directories(directory, not_created);
  if (not_created)
    throw std::runtime_error{"the directory " + directory.string() +
                             " cannot be created: " + not_created.message() + "; name another one"};
  const backup_lock lock{directory, true};
  keyspace_draft draft{directory, keyspace, replaceable_backup(directory, keyspace)};
  try {
    if (local || !save_at_one_moment(settings, draft))
      save_shard_by_shard(settings, local ? nodes : survey_cluster(settings), local, draft);
  } catch (const std::runtime_error& e) {
    draft.manifest.remove_files(directory);
    throw std::runtime_error{"no backup was saved: " + std::string{e.what()} +
                             (draft.previous ? "; the previous backup is intact" : "") +
                             "; if a shard has no majority, --local with a new directory saves those "
                             "that have a replica left"};
  }
  if (draft.saved.empty())
    throw std::runtime_error{"no backup was saved: no shard has a replica on a node that responds"};
  replace_previous_backup(draft, lock.is_held());
  table rows{{"SHARD", "NODE", "INDEX", "BYTES", "FILE"}};
  for (const auto& one : draft.saved)
    rows.push_back({text_of(one, "shard"), text_of(one, "node"), text_of(one, "index"), text_of(one, "bytes"),
                    text_of(one, "file")});
  print_listing(args.as_json(), json{{"keyspace", keyspace.info.name}, {"shards", draft.saved}}.dump(), rows);
  return std::ranges::any_of(draft.manifest.shards, [](const auto& one) { return one.file.empty(); }) ? failed
                                                                                                      : done;
}

}  // namespace

void add_keyspace_backup_commands(command& keyspace) {
  keyspace
      .add("backup", "Save a verified snapshot of each shard, and a manifest, in a directory",
           "quorate keyspace backup users backups/users",
           {text_value("name", "Name of the keyspace").required(),
            text_value("directory", "Directory of the backup").required(),
            flag("--local",
                 "Take each shard's most advanced replica, which may be stale, even without a majority")},
           run_keyspace_backup)
      .with_details("All shards are saved at one moment, unless --local is given.");
  add_keyspace_restore_commands(keyspace);
}

}  // namespace quorate::cli
