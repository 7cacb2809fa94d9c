// SPDX-License-Identifier: BSD-3-Clause
// quorate backup list, verify and prune: the subcommands that work on stored backups and need no cluster.
#include "actors/spelling.hpp"
#include "actors/wording.hpp"
#include "runtime/backup/source_kind.hpp"
#include "runtime/cli/backup_commands.hpp"
#include "runtime/cli/cut_parts.hpp"
#include "runtime/cli/keyspace_backup.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/cli/requests/keyspace_info.hpp"
#include "runtime/cli/verbs.hpp"

#include <nlohmann/json.hpp>

#include <array>

namespace quorate::cli {

namespace {

using backups::catalog_entry;
using nlohmann::json;

/// Returns whether the backup is valid, which it is unless `result` has an error.
bool print_verdict(const invocation& args, json result) {
  const auto is_valid = !result.contains("error");
  result["valid"] = is_valid;
  if (!is_valid)
    print_note(text_of(result, "error"));
  args.as_json() ? print_object(result)
                 : print_record({text_of(result, "name"), is_valid ? "ok" : result.value("state", "failed")});
  flush_output();
  return is_valid;
}

json verify_snapshot_or_keyspace(const std::string& path) {
  json result{{"name", path}, {"location", path}};
  try {
    result.update(std::filesystem::is_directory(path) ? verify_keyspace_backup(path)
                                                      : inspect_snapshot_file(path));
    if (result.contains("gaps"))
      result.update({{"error", path + " is partial: it lacks " + count_text(result["gaps"].size(), "shard")},
                     {"state", "partial"}});
    else if (result.contains("lacks_keyspaces"))
      result.update({{"error", path + " is partial: it lacks the keyspaces " +
                                   text_of(result, "keyspaces_not_included")},
                     {"state", "partial"}});
  } catch (const std::runtime_error& e) {
    result["error"] = e.what();
  }
  return result;
}

void print_backups(bool as_json, const std::string& field, const std::vector<catalog_entry>& entries) {
  auto list = json::array();
  table rows{{"NAME", "STATE", "TAKEN", "CLUSTER", "ID", "BYTES", "KEY", "KEYSPACES", "LINEAGE", "INDEX"}};
  for (const auto& entry : entries) {
    const auto& one = list.emplace_back(backup_summary(entry));
    rows.push_back(
        {entry.name, text_of(one, "state"), text_of(one, "taken"), text_of(one, "cluster"),
         text_of(one, "cluster_id"),
         entry.contents && on_terminal() ? size_text(entry.contents->bytes()) : text_of(one, "bytes"),
         text_of(one, "key_id"), joined(one, "keyspaces"), text_of(one, "lineage"), text_of(one, "index")});
    std::ranges::replace(rows.back(), std::string{}, std::string{"-"});
  }
  if (as_json)
    print_object({{field, list}});
  else
    print_table(rows);
}

std::string cluster_to_prune(const invocation& args, const std::vector<catalog_entry>& entries) {
  std::vector<std::string> all;
  std::vector<std::string> chosen;
  for (const auto& [id, name] : backups::clusters_in(entries)) {
    all.push_back(id + " (" + name + ")");
    if (!args.has("--cluster") || args.text("--cluster") == id || args.text("--cluster") == name)
      chosen.push_back(id);
  }
  if (!all.empty() && chosen.size() != 1)
    throw std::runtime_error{"nothing was removed: " + args.text("target") + " holds backups of " +
                             comma_separated(all) + "; choose one with --cluster=ID"};
  return chosen.empty() ? "" : chosen.front();
}

std::string lineage_to_prune(const invocation& args, const std::vector<catalog_entry>& tips) {
  if (tips.empty())
    return {};
  if (!args.has("--lineage") && !backups::have_forked(tips))
    return tips.back().lineage_id();
  auto wanted = spelling::folded(args.text("--lineage"));
  if (std::ranges::find(tips, wanted, &catalog_entry::lineage_id) == tips.end())
    throw std::runtime_error{"nothing was removed: " + args.text("target") +
                             " holds backups of the lineages " + backups::lineages_text(tips) +
                             (wanted.empty() ? "" : ", but none of " + quorate::quoted(wanted)) +
                             "; choose one with --lineage=ID"};
  return wanted;
}

}  // namespace

json backup_summary(const catalog_entry& entry) {
  constexpr std::array states{"complete", "incomplete", "damaged", "partial", "unreadable"};
  json out{{"name", entry.name},
           {"location", entry.location},
           {"state", states.at(static_cast<std::size_t>(entry.state))}};
  if (!entry.damage.empty())
    out["error"] = entry.damage;
  if (!entry.contents)
    return out;
  const auto& cut = entry.contents->cut;
  out.update({{"cluster", cut.cluster},
              {"cluster_id", entry.contents->cluster_id},
              {"lineage", entry.lineage_id()},
              {"taken", time_text(static_cast<std::int64_t>(cut.taken_ms / 1'000))},
              {"index", cut.index.value_or(0)},
              {"bytes", entry.contents->bytes()},
              {"keyspaces", json::array()}});
  for (const auto& keyspace : cut.keyspaces) {
    if (std::ranges::any_of(keyspace.shards, [](const auto& one) { return one.missing.empty(); }))
      out["keyspaces"].push_back(keyspace.name);
    for (std::size_t shard = 0; shard < keyspace.shards.size(); ++shard)
      if (const auto& one = keyspace.shards[shard]; !one.missing.empty())
        out[one.is_gap ? "gaps" : "skipped"].push_back(
            {{"keyspace", keyspace.name}, {"shard", shard}, {"reason", one.missing}});
  }
  if (!entry.contents->key_id.empty())
    out["key_id"] = entry.contents->key_id;
  return out;
}

std::string gaps_text(const catalog_entry& entry) {
  return entry.location + " is partial: it lacks the shards " + comma_separated(entry.contents->cut.gaps());
}

void note_damaged_backups(const std::vector<catalog_entry>& entries) {
  for (const auto& entry : entries)
    if (!entry.damage.empty())
      print_note(entry.damage);
    else if (entry.state == backups::backup_state::partial)
      print_note(gaps_text(entry));
}

void note_other_lineages(std::vector<catalog_entry> entries, const std::vector<catalog_entry>& expired,
                         const backups::retention& rule) {
  std::erase_if(entries, [&](const catalog_entry& one) {
    return !one.contents || one.lineage_id() == rule.lineage_id ||
           std::ranges::find(expired, one.name, &catalog_entry::name) != expired.end();
  });
  if (const auto tips = backups::lineage_tips(entries, rule.cluster_id); !tips.empty())
    print_note("the backups of other lineages stay: " + backups::lineages_text(tips) +
               "; remove one that is no longer needed with quorate backup prune --lineage=ID --keep=0");
}

std::string removal_errors_text(const backups::removal& outcome) {
  return count_text(outcome.errors.size(), "expired backup") +
         " cannot be removed: " + outcome.errors.front();
}

int run_backup_list(const invocation& args) {
  const auto entries = backups::read_catalog(*existing_backup_target(args), chosen_backup_key(args));
  note_damaged_backups(entries);
  print_backups(args.as_json(), "backups", entries);
  return done;
}

int run_backup_verify(const invocation& args) {
  const auto key = chosen_backup_key(args);
  const auto source = args.text("target");
  if (std::error_code ignored; std::filesystem::is_regular_file(source, ignored) ||
                               backups::identify_source(source) == backups::source_kind::keyspace_backup) {
    if (key)
      throw std::runtime_error{source + " is not an encrypted backup of a whole cluster; omit --key-file"};
    return print_verdict(args, verify_snapshot_or_keyspace(source)) ? done : failed;
  }
  const auto place = existing_backup_target(args);
  auto code = done;
  auto entries = backups::finished_backups(*place, key);
  if (!args.has("--all"))
    entries = {backups::newest_among(*place, entries)};
  for (const auto& entry : entries) {
    auto result = backup_summary(entry);
    result.erase("state");
    try {
      verify_backup({*place, entry, key});
      if (entry.state == backups::backup_state::partial)
        result.update({{"error", gaps_text(entry) + "; its other data is intact"}, {"state", "partial"}});
    } catch (const std::runtime_error& e) {
      result["error"] = e.what();
    }
    if (!print_verdict(args, result))
      code = failed;
  }
  return code;
}

int run_backup_prune(const invocation& args) {
  if (args.number("--keep") == 0 && !args.has("--lineage"))
    throw std::invalid_argument{"--keep must be at least 1, unless --lineage names a lineage to remove"};
  const auto place = existing_backup_target(args);
  require_place_for_many(*place);
  auto entries = backups::read_catalog(*place, chosen_backup_key(args));
  const auto cluster = cluster_to_prune(args, entries);
  if (const auto unreadable =
          std::ranges::find(entries, backups::backup_state::unreadable, &catalog_entry::state);
      cluster.empty() && unreadable != entries.end())
    throw std::runtime_error{"nothing was removed, because no manifest can be read: " + unreadable->damage};
  const backups::retention rule{args.number("--keep"), cluster,
                                lineage_to_prune(args, backups::lineage_tips(entries, cluster))};
  const auto expired = backups::expired_backups(*place, entries, rule);
  if (!args.has("--lineage"))
    note_other_lineages(entries, expired, rule);
  note_damaged_backups(entries);
  if (args.has("--dry-run")) {
    print_backups(args.as_json(), "would_remove", expired);
    return done;
  }
  const auto outcome = backups::remove_expired(*place, expired);
  print_backups(args.as_json(), "removed", outcome.removed);
  if (!outcome.errors.empty())
    throw std::runtime_error{removal_errors_text(outcome)};
  return done;
}

}  // namespace quorate::cli
