// SPDX-License-Identifier: BSD-3-Clause
// quorate backup: the subcommands and their arguments.
#include "runtime/cli/backup_commands.hpp"

#include "runtime/backup/source_kind.hpp"
#include "runtime/cli/backup_file.hpp"
#include "runtime/cli/backup_restore.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/cli/restored_shards.hpp"
#include "runtime/cli/verbs.hpp"

#include <nlohmann/json.hpp>

namespace quorate::cli {

int run_backup_restore(const invocation& args) {
  for (const std::string option : {"--as", "--other-keyspace", "--shards"})
    if (args.has(option) && !args.has("--keyspace"))
      throw std::invalid_argument{option + " needs --keyspace"};
  const auto key = chosen_backup_key(args);
  return (args.has("--keyspace") ? restore_one_keyspace
                                 : restore_all_keyspaces)(args, *existing_backup_target(args), key);
}

int run_backup_key(const invocation& args) {
  const auto path = args.text("file");
  if (args.has("--show") && path.empty())
    throw std::invalid_argument{"the file name must not be empty"};
  const auto key = args.has("--show") ? *backups::backup_key::read(path) : backups::backup_key::generate();
  if (!args.has("--show")) {
    if (path == "-") {
      print(key.text());
      return done;
    }
    if (std::filesystem::exists(path))
      throw std::runtime_error{path + " exists, and backups may need it; name a new file"};
    backup_file file{path};
    file.write(key.text());
    file.commit();
    print_note("keep a copy of " + path +
               " apart from the cluster and its backups: they cannot be restored without it");
  }
  print_fields(args.as_json(), {{"file", path}, {"key_id", key.id()}});
  return done;
}

std::optional<backups::backup_key> chosen_backup_key(const invocation& args) {
  // An unset shell variable must not turn encryption off.
  if (args.has("--key-file") && args.text("--key-file").empty())
    throw std::invalid_argument{"--key-file must not be empty"};
  return backups::backup_key::read(args.text("--key-file"));
}

std::unique_ptr<backups::target> existing_backup_target(const invocation& args) {
  const auto text = args.text("target");
  auto place = backups::open_target(text);
  backups::require_source(text, {backups::source_kind::cluster_backups});
  if (!backups::is_s3_url(text) && !std::filesystem::is_directory(text))
    throw refusal(404, "there is no directory " + text + "; name the target of quorate backup create");
  return place;
}

void require_place_for_many(const backups::target& place) {
  if (backups::is_single_backup(place))
    throw std::runtime_error{
        place.location("") +
        " has a manifest.json, so it is one backup; name the directory or prefix that holds the backups"};
}

void add_backup_commands(command& root) {
  const auto target = text_value("target", "Directory, or s3://BUCKET/PREFIX").required();
  const auto source =
      text_value("target", "Directory or s3://BUCKET/PREFIX; add /NAME for a certain backup").required();
  const auto key = text_value("--key-file", "File with the encryption key");
  const auto old_key =
      text_value("--key-file", "Key with which to identify backups whose lineage is unknown");
  const auto keep =
      number_value("--keep", "Keep this many of the lineage's newest backups, and remove its older ones");
  const auto wait = [](std::string_view help) {
    return duration_value("--wait", help).between(0, 31'536'000'000);
  };

  auto& backup = root.add("backup", "Back up and restore the whole cluster, with all keyspaces",
                          "quorate backup create backups")
                     .with_details("list, verify and prune need no cluster.");
  backup
      .add("create", "Add a backup of all data at one moment to the target",
           "quorate backup create s3://bucket/shop --key-file=backup.key --keep=7",
           {target, key,
            flag("--unencrypted", "Without a key, save to S3 or beside encrypted backups all the same"),
            keep.between(1),
            wait("Wait this long for all shards; then save the available ones, and exit with 1")
                .by_default("1m")},
           run_backup_create)
      .with_details("If shards are unavailable, it saves the rest as a partial backup and exits with 1. With "
                    "--key-file, the backup is encrypted.");
  backup.add("list", "List the backups, the oldest first", "quorate backup list backups", {target, old_key},
             run_backup_list);
  backup.add("verify", "Read and check the newest backup, a keyspace's backup or a snapshot file",
             "quorate backup verify backups",
             {source, key, flag("--all", "Verify every backup in the target")}, run_backup_verify);
  backup
      .add("prune", "Remove old backups, and what interrupted ones have left",
           "quorate backup prune backups --keep=7",
           {target, keep.required(),
            text_value("--cluster", "Name or ID of the cluster, if the target has backups of several"),
            text_value("--lineage",
                       "ID of the lineage (default: the newest); --keep=0 removes all its backups"),
            old_key, flag("--dry-run", "Only list what would be removed")},
           run_backup_prune)
      .with_details("Each restore or forced recovery begins a new lineage, which never prunes another.");
  backup
      .add("restore", "Restore the keyspaces of a cluster that was started from a backup",
           "quorate backup restore backups",
           {source, key, text_value("--keyspace", "Restore only this keyspace, into any cluster"),
            text_value("--as", "Give that keyspace this name"), restored_shards_option(),
            flag("--paused", "Hold the actors' timers and messages until quorate actor resume"),
            flag("--other-keyspace", "Allow its data in the unavailable shards of another keyspace"),
            number_value("--replicas", "Replicas of each shard (default: the keyspace's)").between(1, 9),
            flag("--yes", "Discard the writes of surviving replicas that have no majority"),
            wait("Wait this long for nodes and until the shards serve; then exit with 4. 0: do not wait")
                .by_default("10m")},
           run_backup_restore)
      .with_details("Start the nodes with --restore-if-empty first. Repeat the command to resume.");
  backup
      .add("adopt", "Make a restored cluster's backups the successors of those from which it was restored",
           "quorate backup adopt backups",
           {target, text_value("--lineage", "ID from backup list (default: that of the running cluster)"),
            wait("Wait this long for the cluster")},
           run_backup_adopt)
      .with_details("Until then, a restore from the target must name a backup, because the cluster may be a "
                    "rehearsal.");
  backup.add("key", "Create an encryption key", "quorate backup key backup.key",
             {text_value("file", "New file, or - for standard output").required(),
              flag("--show", "Only print the ID of an existing key")},
             run_backup_key);
}

}  // namespace quorate::cli
