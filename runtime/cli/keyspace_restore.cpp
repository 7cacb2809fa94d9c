// SPDX-License-Identifier: BSD-3-Clause
// The subcommands that bring back shards: from a backup, from a surviving replica, or empty.
#include "actors/wording.hpp"
#include "runtime/backup/source_kind.hpp"
#include "runtime/cli/backup_manifest.hpp"
#include "runtime/cli/keyspace_backup.hpp"
#include "runtime/cli/restored_shards.hpp"
#include "runtime/cli/scratch_directory.hpp"
#include "runtime/cli/shard_replacer.hpp"
#include "runtime/cli/verbs.hpp"
#include "runtime/shards/map_identity.hpp"
#include "runtime/shards/shard_ancestry.hpp"
#include "runtime/shards/shard_limits.hpp"

#include <algorithm>
#include <map>
#include <numeric>

namespace quorate::cli {

namespace {

using nlohmann::json;

std::string shard_label(std::uint32_t shard) {
  return "shard " + std::to_string(shard) + ": ";
}

/// The shard's nodes that do not respond. Their replicas may have any writes.
std::vector<std::string> silent_holders(const shard_replacer& cluster, std::uint32_t shard) {
  const auto& placed = cluster.keyspace()->info.shards[shard];
  auto names = placed.members.empty() ? placed.target : placed.members;
  std::erase_if(names, [&](const std::string& name) {
    return std::ranges::any_of(
        cluster.nodes(), [&](const node_report& node) { return node.responded() && node.name() == name; });
  });
  return names;
}

// --- restore -------------------------------------------------------------------------------------

/// Below level 6, a keyspace does not record the backup that created it. But no data is replaced if none has served yet.
bool may_continue_restore(const shard_replacer& cluster, const std::vector<std::uint32_t>& shards) {
  const auto records_source = [](const node_report& node) {
    return node.responded() && node.view.value("level", 0U) >= keyspace_identity_level;
  };
  return std::ranges::none_of(cluster.nodes(), records_source) &&
         std::ranges::all_of(shards, [&](std::uint32_t shard) {
           const auto& one = cluster.keyspace()->shards[shard];
           return one.restoring || one.group == 0U;
         });
}

/// Returns all shards if the keyspace does not exist, and otherwise those that cannot serve.
std::vector<std::uint32_t> shards_to_restore(const invocation& args, const shard_replacer& cluster,
                                             const backup_manifest& backup, std::uint32_t count) {
  if (!cluster.keyspace()) {
    std::vector<std::uint32_t> all(count);
    std::iota(all.begin(), all.end(), 0U);
    return all;
  }
  const auto& keyspace = *cluster.keyspace();
  const auto& name = keyspace.info.name;
  const auto remedy = "; restore under another name";
  auto shards = cluster.restorable_shards();
  if (shards.empty())
    throw std::runtime_error{"nothing was restored: every shard of the keyspace " + name + " has a majority" +
                             remedy + ", or drop it first if its data is not needed"};
  if (!backup.is_of(name, keyspace.id, keyspace.restored_from) && !args.has("--other-keyspace") &&
      !may_continue_restore(cluster, shards))
    throw std::runtime_error{"nothing was restored: " + args.text("directory") + " is a backup of " +
                             (backup.keyspace == name ? "another keyspace named " : "the keyspace ") +
                             backup.keyspace + ", not of this one" + remedy +
                             ", or add --other-keyspace to put its data into " + name};
  return shards;
}

/// Returns the file's summary.
json verify_shard_file(const std::filesystem::path& path, std::uint32_t shard,
                       const backup_manifest& backup) {
  auto summary = inspect_snapshot_file(path);
  const auto id = text_of(summary, "keyspace_id");
  const auto parent = backup.shards[shard].parent;
  const auto group = parent != 0 ? parent : backup.shards[shard].group;
  const auto served = backup.shards[shard].shards_in_file();
  if (text_of(summary, "keyspace") != backup.keyspace ||
      text_of(summary, "shard") != std::to_string(shard / served) ||
      text_of(summary, "shards") != std::to_string(backup.shards.size() / served) ||
      (!id.empty() && !backup.id.empty() && id != backup.id) ||
      (group != 0 && summary.value("group", group) != group))
    throw std::runtime_error{path.string() + " is not the snapshot of shard " + std::to_string(shard) +
                             " that the manifest lists"};
  return summary;
}

/// Describes the writes that a restore from the summarized file could discard; empty if no replica can have any.
std::string loss_by_restore(const shard_replacer& cluster, const shard_sources& sources, std::uint32_t shard,
                            const json& file) {
  if (cluster.keyspace()->shards[shard].restoring)
    return {};
  const auto lead = shard_label(shard) + "the writes since the backup" +
                    (file.contains("taken") ? " of " + text_of(file, "taken") : "") + " will be lost; ";
  const auto parent = sources.parent_in_use(shard);
  const auto same_group =
      file.value("group", std::uint32_t{0}) == (parent != 0 ? parent : sources.group_of(shard));
  const auto saved = same_group ? file.at("index").get<std::uint64_t>() : 0;
  if (const auto replicas = sources.of(shard); !replicas.empty() && replicas.front().applied > saved)
    return lead + replicas.front().node->name() + " has a replica at index " +
           std::to_string(replicas.front().applied) +
           (same_group ? ", the backup is at " + std::to_string(saved) : "") +
           ", and quorate keyspace recover would continue from that replica";
  const auto silent = silent_holders(cluster, shard);
  return silent.empty() ? "" : lead + "they may still be on " + listed(silent) + ", which cannot be reached";
}

}  // namespace

json verify_keyspace_backup(const std::filesystem::path& directory) {
  const backup_lock lock{directory, false};
  const auto backup = backup_manifest::read(directory);
  json summary{{"keyspace", backup.keyspace}, {"shards", backup.shards.size()}};
  for (std::uint32_t shard = 0; shard < backup.shards.size(); ++shard) {
    const auto& one = backup.shards[shard];
    if (one.file.empty())
      summary["gaps"].push_back({{"keyspace", backup.keyspace}, {"shard", shard}});
    else if (verify_shard_file(directory / one.file, shard, backup).at("index") != one.index &&
             one.group != 0)
      throw std::runtime_error{(directory / one.file).string() +
                               " is a snapshot of another moment than the manifest says"};
  }
  return summary;
}

int restore_keyspace(const invocation& args, const backup_manifest& backup,
                     const std::filesystem::path& directory) {
  shard_replacer cluster{args};
  const auto count = restored_shard_count(args, cluster, backup);
  const auto saved = static_cast<std::uint32_t>(backup.shards.size());
  const auto divided = [&](std::uint32_t shard) {
    return count == saved && backup.shards[shard].parent == 0 ? 0 : count;
  };
  const auto file_of = [&](std::uint32_t shard) {
    return backup.shards[ancestor_shard(shard, count, saved)].file;
  };
  auto shards = shards_to_restore(args, cluster, backup, count);
  const auto lacking = std::erase_if(shards, [&](std::uint32_t shard) { return file_of(shard).empty(); });
  std::optional<shard_sources> sources;
  if (cluster.keyspace())
    sources.emplace(args.settings(), *cluster.keyspace(), cluster.nodes(), true);
  std::vector<std::string> losses;
  std::map<std::uint32_t, json> files;
  for (const auto shard : shards) {
    const auto [file, is_new] = files.try_emplace(ancestor_shard(shard, count, saved));
    if (is_new)
      file->second = verify_shard_file(directory / file_of(shard), file->first, backup);
    // Any shard's rows may keep the machine from splitting, and the keyspace must not be left half restored.
    if (is_new && divided(shard) != 0 && !cluster.keyspace() && backup.machine != keyspace_defaults::machine)
      cluster.check(shard, directory / file_of(shard), divided(shard));
    if (auto loss = sources ? loss_by_restore(cluster, *sources, shard, file->second) : ""; !loss.empty())
      losses.push_back(std::move(loss));
  }
  cluster.confirm(losses);
  const auto may_return = [&](std::uint32_t shard) {
    const auto& one = cluster.keyspace()->shards[shard];
    return one.lost && one.group != 0U && cluster.keyspace()->info.shards[shard].target.empty();
  };
  if (cluster.keyspace() && std::ranges::any_of(shards, may_return))
    print_note("nodes from before the cluster's recovery may have later writes; if they return with --join, "
               "their replicas appear in a keyspace whose name ends in -recovered");
  for (const auto shard : shards)
    cluster.replace(shard, directory / file_of(shard), backup.replicas, divided(shard));
  cluster.finish(lacking == 0);
  if (backup.machine == actor_keyspace_machine && backup.keyspace != args.text("name"))
    print_note("shards with pending timers or messages of actors are paused until you run quorate actor "
               "resume --keyspace=" +
               args.text("name") + "; messages to actors outside " + backup.keyspace +
               " reach the live ones");
  if (backup.machine == actor_keyspace_machine)
    print_note("if the backup is of another cluster, its fences may refuse this one's singletons; erase them "
               "with quorate pool "
               "reset-fences SINGLETON --keyspace=" +
               args.text("name"));
  if (lacking == 0)
    return done;
  print_note(
      "still unavailable, because the backup lacks them: " + count_text(lacking, "shard") +
      "; repeat the command with another backup, or, if no copy is left, run quorate keyspace recover " +
      args.text("name") + " --empty");
  return failed;
}

namespace {

int run_keyspace_restore(const invocation& args) {
  const std::filesystem::path directory = args.text("directory");
  if (!backup_manifest::exists_in(directory))
    backups::require_source(directory, {backups::source_kind::keyspace_backup});
  // Without a manifest, its error is the clearer one.
  const auto lock =
      backup_manifest::exists_in(directory) ? std::optional{backup_lock{directory, false}} : std::nullopt;
  return restore_keyspace(args, backup_manifest::read(directory), directory);
}

// --- recover -------------------------------------------------------------------------------------

std::string loss_by_recovery(const shard_replacer& cluster, const shard_sources& sources,
                             std::uint32_t shard) {
  const auto replicas = sources.of(shard);
  const auto silent = silent_holders(cluster, shard);
  return shard_label(shard) +
         (replicas.empty()
              ? "it becomes empty, and all its data will be lost"
              : std::string{"it continues from "} +
                    (sources.parent_in_use(shard) != 0 ? "its parent's" : "the") + " replica on " +
                    replicas.front().node->name() + " at index " + std::to_string(replicas.front().applied) +
                    ", and any later writes will be lost") +
         (sources.parent_in_use(shard) != 0 ? "; a backup from after the split is newer" : "") +
         (silent.empty() ? "" : "; they may still be on " + listed(silent) + ", which cannot be reached");
}

/// Each shard comes with whether it has a replica; otherwise it becomes empty.
void replace_from_replicas(shard_replacer& cluster, shard_sources& sources,
                           const std::vector<std::pair<std::uint32_t, bool>>& shards) {
  const auto replicas = cluster.keyspace()->info.replicas;
  const auto count = static_cast<std::uint32_t>(cluster.keyspace()->shards.size());
  std::optional<scratch_directory> scratch;
  std::string file;
  std::uint32_t saved_parent = 0;
  for (const auto& [shard, survives] : shards) {
    if (!survives) {
      cluster.replace(shard, {}, replicas);
      continue;
    }
    // One snapshot fills all shards of an ancestor, so that they agree on its last state.
    if (saved_parent == 0 || saved_parent != sources.parent_in_use(shard)) {
      file = scratch.emplace().path() + "/shard-" + std::to_string(shard) + ".snapshot";
      sources.save(shard, file);
      saved_parent = sources.parent_in_use(shard);
    }
    cluster.replace(shard, file, replicas, saved_parent != 0 ? count : 0);
  }
}

int run_keyspace_recover(const invocation& args) {
  const auto name = args.text("name");
  shard_replacer cluster{args};
  if (!cluster.keyspace())
    throw refusal(404, "the keyspace " + name +
                           " does not exist; quorate keyspace restore creates it from a backup");
  shard_sources sources{args.settings(), *cluster.keyspace(), cluster.nodes(), true};
  std::vector<std::pair<std::uint32_t, bool>> has_replica;
  std::vector<std::string> losses;
  std::size_t lacking = 0;
  for (const auto shard : cluster.restorable_shards()) {
    const auto survives = !sources.of(shard).empty();
    if (!survives && !args.has("--empty")) {
      ++lacking;
      continue;
    }
    has_replica.emplace_back(shard, survives);
    losses.push_back(loss_by_recovery(cluster, sources, shard));
  }
  const auto needless = has_replica.empty() && lacking == 0;
  if (needless)
    print_note("nothing was changed: every shard of the keyspace " + name + " has a majority");
  cluster.confirm(losses);
  replace_from_replicas(cluster, sources, has_replica);
  cluster.finish(lacking == 0 && !needless);
  if (lacking == 0)
    return done;
  print_note(
      "still unavailable, because no node that responds has a replica: " + count_text(lacking, "shard") +
      "; start their nodes, name fenced ones in --endpoints, restore a backup, or give up their data with "
      "--empty");
  return failed;
}

}  // namespace

void add_keyspace_restore_commands(command& keyspace) {
  const auto name = text_value("name", "Name of the keyspace").required();
  const auto replicas =
      number_value("--replicas", "Replicas of each shard (default: the keyspace's, or else the backup's)")
          .between(1, 9);
  const auto yes = flag("--yes", "Do not ask before writes are lost");
  const auto wait =
      duration_value("--wait", "Wait this long until the shards serve; then exit with 4. 0: do not wait")
          .between(0, 31'536'000'000)
          .by_default("10m");
  keyspace.add("restore", "Create a keyspace from a backup, or replace its shards that have no majority",
               "quorate keyspace restore users backups/users",
               {name, text_value("directory", "Directory of the backup").required(), replicas,
                restored_shards_option(), yes,
                flag("--paused", "Hold the actors' timers and messages until quorate actor resume"),
                flag("--other-keyspace", "Allow the backup of another keyspace"), wait},
               run_keyspace_restore);
  keyspace.add(
      "recover", "Rebuild each shard that has no majority from its most advanced surviving replica",
      "quorate keyspace recover users",
      {name, flag("--empty", "Declare the shards empty that have no replica left"), replicas, yes, wait},
      run_keyspace_recover);
}

}  // namespace quorate::cli
