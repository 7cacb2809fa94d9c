// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/keyspace_backup.hpp"

#include "runtime/cli/backup_manifest.hpp"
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
  if (shard < previous.shards.size() && previous.shards[shard].group == now.group &&
      previous.shards[shard].index > now.index)
    throw std::runtime_error{"shard " + std::to_string(shard) +
                             ": its replicas that respond are older than the backup in this directory"};
}

/// A shard that was restored, recovered or emptied since the previous backup may lack data of which that is the only copy.
bool has_replaced_shard(const backup_manifest& manifest, const backup_manifest& previous) {
  return !std::ranges::equal(manifest.shards, previous.shards, [](const auto& now, const auto& before) {
    return before.group == 0 || before.group == now.group;
  });
}

int run_keyspace_backup(const invocation& args) {
  const std::filesystem::path directory = args.text("directory");
  if (directory.empty())
    throw std::invalid_argument{"the directory name must not be empty"};
  const auto local = args.has("--local");
  const auto path = keyspace_path(args.text("name"));
  // A node that has just learned of the keyspace lists its replicas only afterwards, so the survey comes second.
  const auto described = local ? json{} : parse_object(args.send({"GET", path}).body);
  auto nodes = survey_cluster(args.settings());
  if (std::ranges::none_of(nodes, &node_report::responded))
    args.send({"GET", path + "?consistency=local"});  // throws the cause
  const auto keyspace = local ? newest_layout(nodes, args.text("name")) : keyspace_layout::parse(described);
  std::error_code not_created;
  std::filesystem::create_directories(directory, not_created);
  if (not_created)
    throw std::runtime_error{"the directory " + directory.string() +
                             " cannot be created: " + not_created.message() + "; name another one"};
  const backup_lock lock{directory, true};
  const auto previous = replaceable_backup(directory, keyspace);

  backup_manifest manifest{keyspace.info.name, keyspace.id, keyspace.info.machine, keyspace.info.replicas};
  const auto suffix = unused_suffix(previous);
  shard_sources sources{args.settings(), keyspace, std::move(nodes), local};
  auto saved = json::array();
  table rows{{"SHARD", "NODE", "INDEX", "BYTES", "FILE"}};
  for (std::uint32_t shard = 0; shard < keyspace.shards.size(); ++shard) {
    auto& entry = manifest.shards.emplace_back();
    entry.file = "shard-" + std::to_string(shard) + suffix;
    try {
      auto summary = sources.save(shard, directory / entry.file);
      entry.group = sources.group_of(shard);
      entry.index = summary.at("index").get<std::uint64_t>();
      if (previous && local)
        check_not_older(manifest, *previous);
      summary["file"] = entry.file;
      rows.push_back({std::to_string(shard), text_of(summary, "node"), text_of(summary, "index"),
                      text_of(summary, "bytes"), entry.file});
      saved.push_back(std::move(summary));
    } catch (const std::runtime_error& e) {
      // After a disaster the other shards are worth saving, but not in place of a complete backup.
      if (!local || previous || dynamic_cast<const cancelled*>(&e) != nullptr) {
        manifest.remove_files(directory);
        throw std::runtime_error{"no backup was saved: " + std::string{e.what()} +
                                 (previous ? "; the previous backup is intact" : "") +
                                 "; if a shard has no majority, --local with a new directory saves those "
                                 "that have a replica left"};
      }
      print_note(std::string{e.what()} + "; the backup lacks this shard");
      entry = {};
    }
  }
  if (saved.empty())
    throw std::runtime_error{"no backup was saved: no shard has a replica on a node that responds"};
  if (previous && has_replaced_shard(manifest, *previous)) {
    const auto kept = (directory / ("earlier" + suffix)).replace_extension();
    previous->copy(directory, kept);
    print_note("shards have been replaced since the previous backup, so it is kept in " + kept.string());
  }
  manifest.write(directory);
  if (previous)
    previous->remove_files(directory);
  // Without a manifest, the files that were here may be all that is left of a backup.
  if (previous && lock.is_held())
    manifest.remove_unlisted_files(directory);
  print_listing(args.as_json(), json{{"keyspace", keyspace.info.name}, {"shards", saved}}.dump(), rows);
  return saved.size() == manifest.shards.size() ? done : failed;
}

}  // namespace

void add_keyspace_backup_commands(command& keyspace) {
  keyspace.add("backup", "Save a verified snapshot of each shard, and a manifest, in a directory",
               "quorate keyspace backup users backups/users",
               {text_value("name", "Name of the keyspace").required(),
                text_value("directory", "Directory of the backup").required(),
                flag("--local",
                     "Take each shard's most advanced replica, which may be stale, even without a majority")},
               run_keyspace_backup);
  add_keyspace_restore_commands(keyspace);
}

}  // namespace quorate::cli
