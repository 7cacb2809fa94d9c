// SPDX-License-Identifier: BSD-3-Clause
// quorate backup create: saves a cut of the cluster, and applies --keep.
#include "runtime/backup/backup_writer.hpp"
#include "runtime/cli/backup_commands.hpp"
#include "runtime/cli/backup_manifest.hpp"
#include "runtime/cli/cut_download.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/cli/requests/keyspace_info.hpp"
#include "runtime/cli/verbs.hpp"

#include <nlohmann/json.hpp>

#include <system_error>
#include <tuple>
#include <utility>

namespace quorate::cli {

namespace {

using backups::catalog_entry;
using nlohmann::json;

void note_missing_shards(const backups::cut_description& cut) {
  for (const auto& keyspace : cut.keyspaces) {
    std::map<std::string, std::vector<std::string>> by_reason;
    for (std::size_t shard = 0; shard < keyspace.shards.size(); ++shard)
      by_reason[keyspace.shards[shard].missing].push_back(std::to_string(shard));
    by_reason.erase("");
    for (const auto& [reason, shards] : by_reason)
      print_note("not saved: shard " + comma_separated(shards) + " of the keyspace " + keyspace.name +
                 ", because " + reason);
  }
}

catalog_entry write_backup(const cut_download& cut, backups::backup_writer& writer,
                           const backups::backup_origin& origin, bool is_encrypted) {
  writer.mark_running();
  std::ignore = cut.download([&](const cut_part& part) { return writer.create(part.path()); },
                             [&] { writer.mark_running(); });
  if (!is_encrypted)
    for (const auto& keyspace : cut.description().keyspaces) {
      const auto file = writer.create(backups::keyspace_folder(keyspace.name) + backups::manifest_file);
      file->write(backup_manifest::of(keyspace).text());
      file->commit();
    }
  return writer.commit(origin);
}

void discard_failed_backup(const std::string& target, const std::string& folder) {
  try {
    backups::remove_backup(*backups::open_target(target, {.is_hurried = true}), folder);
  } catch (const std::runtime_error&) {
    print_note("files may be left in " + folder + "; quorate backup prune removes them after an hour");
  }
}

/// One run of `backup create`.
class backup_creation {
public:
  explicit backup_creation(const invocation& args) : args_(args) {}

  int run() {
    cut_request wanted{settings_, "", signals_.descriptor(),
                       std::chrono::milliseconds{args_.number("--wait")}};
    // Each upload also holds a part in memory.
    if (backups::is_s3_url(args_.text("target")))
      wanted.readers = 3;
    try {
      require_place_for_many(*place_);
      catalog_ = backups::read_catalog(*place_, key_);
      require_key_or_consent();
      with_cut(wanted, [&](cut_download& cut) { save(cut); });
    } catch (const std::runtime_error& e) {
      const auto* system = dynamic_cast<const std::system_error*>(&e);
      const auto is_full =
          system != nullptr && (system->code().value() == ENOSPC || system->code().value() == EDQUOT);
      throw std::runtime_error{
          std::string{"no backup was saved: "} + e.what() +
          (is_full ? "; the target needs room for one backup more than it keeps: enlarge it, or lower --keep"
                   : "")};
    }
    note_missing_shards(created_.contents->cut);
    if (created_.contents->awaits_adoption && !backups::is_adopted(*place_, created_.lineage_id()))
      print_note("this cluster was restored from another one whose backups the target has. If it has "
                 "succeeded that one, run "
                 "quorate backup adopt " +
                 args_.text("target") + "; until then, a restore must name its backup");
    const auto is_whole = created_.state == backups::backup_state::complete;
    if (rule_ && is_whole)
      prune_afterwards(*rule_);
    if (args_.has("--keep"))
      summary_["pruned"] = pruned_;
    print_fields(args_.as_json(), summary_);
    if (!is_whole)
      print_note(gaps_text(created_) + "; quorate doctor says how to bring them back");
    return is_whole ? done : failed;
  }

private:
  void require_key_or_consent() const {
    if (key_ || args_.has("--unencrypted"))
      return;
    const auto is_encrypted = [](const catalog_entry& one) {
      return one.contents && !one.contents->key_id.empty();
    };
    const std::string remedy = "; add --key-file, or --unencrypted to save the data in plain text";
    if (backups::is_s3_url(args_.text("target")))
      throw std::invalid_argument{"a backup in S3 needs a key from quorate backup key" + remedy};
    if (std::ranges::any_of(catalog_, is_encrypted))
      throw std::invalid_argument{args_.text("target") + " has encrypted backups" + remedy};
  }

  void save(cut_download& cut) {
    auto origin = cut.read_origin();
    origin.awaits_adoption = backups::awaits_adoption(catalog_, origin);
    const auto is_whole = cut.description().gaps().empty();
    if (args_.has("--keep") && is_whole) {
      const backups::retention rule{args_.number("--keep"), origin.cluster_id, origin.lineage.id,
                                    cut.description().index.value_or(0)};
      // Only once, since it may take so long that the cut expires.
      if (!std::exchange(rule_, rule))
        make_room(rule);
    }
    backups::backup_writer writer{*place_, cut.description(), key_};
    try {
      created_ = write_backup(cut, writer, origin, key_.has_value());
    } catch (const std::exception&) {
      discard_failed_backup(args_.text("target"), writer.folder());
      throw;
    }
    summary_ = backup_summary(created_);
    summary_["paused_ms"] = cut.paused_ms();
    if (is_whole)
      cut.record_backup(created_.contents->bytes());
  }

  /// Removes what has expired even without the new backup, so that a full target recovers.
  void make_room(const backups::retention& rule) {
    try {
      auto entries = backups::read_catalog(*place_, key_);
      const auto expired = backups::expired_backups(*place_, entries, rule);
      note_other_lineages(entries, expired, rule);
      pruned_ += backups::remove_expired(*place_, expired).removed.size();
    } catch (const std::runtime_error& e) {
      print_note(std::string{"pruning before the backup has failed: "} + e.what());
    }
  }

  void prune_afterwards(const backups::retention& rule) {
    try {
      auto entries = backups::read_catalog(*place_, key_);
      const auto expired = backups::expired_backups(*place_, entries, rule);
      if (const auto own = std::ranges::find(entries, created_.name, &catalog_entry::name);
          own != entries.end() && !own->damage.empty())
        throw backups::damaged_backup{own->damage};
      note_damaged_backups(entries);
      for (const auto& tip : backups::lineage_tips(entries, rule.cluster_id))
        if (tip.lineage_id() == rule.lineage_id && tip.contents->cut.index > rule.index_max)
          print_note(tip.location +
                     " is further in the log, and stays the newest backup; unless it was taken just now, "
                     "this cluster runs on copied or rolled-back volumes, and needs another target");
      const auto outcome = backups::remove_expired(*place_, expired);
      pruned_ += outcome.removed.size();
      if (outcome.has_failed)
        throw std::runtime_error{removal_errors_text(outcome)};
      if (!outcome.errors.empty()) {
        print_note(removal_errors_text(outcome));
        summary_["not_pruned"] = outcome.errors.size();
      }
    } catch (const std::runtime_error& e) {
      throw std::runtime_error{created_.location + " was written, but pruning has failed: " + e.what()};
    }
  }

  const invocation& args_;
  std::optional<backups::backup_key> key_ = chosen_backup_key(args_);
  common settings_ = args_.settings();
  caught_signals signals_;
  std::unique_ptr<backups::target> place_ =
      backups::open_target(args_.text("target"), {signals_.descriptor()});
  std::vector<catalog_entry> catalog_;      ///< before the backup
  std::optional<backups::retention> rule_;  ///< unset if nothing is to be pruned
  catalog_entry created_;
  json summary_;
  std::size_t pruned_ = 0;
};

}  // namespace

int run_backup_create(const invocation& args) {
  return backup_creation{args}.run();
}

}  // namespace quorate::cli
