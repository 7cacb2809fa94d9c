// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/backup_restore.hpp"

#include "actors/wording.hpp"
#include "runtime/backup/directory_target.hpp"
#include "runtime/backup/s3_response.hpp"
#include "runtime/cli/backup_shards.hpp"
#include "runtime/cli/keyspace_backup.hpp"
#include "runtime/cli/keyspace_poll.hpp"
#include "runtime/cli/scratch_directory.hpp"
#include "runtime/cli/shard_replacer.hpp"
#include "runtime/cli/transfer_progress.hpp"
#include "runtime/cli/verbs.hpp"
#include "runtime/shards/shard_ancestry.hpp"

#include <algorithm>

namespace quorate::cli {

namespace {

using nlohmann::json;

/// Whether the shard has no data, and no node is loading its snapshot.
bool awaits_snapshot(const keyspace_layout& keyspace, std::uint32_t shard) {
  const auto is_dead = [](const replica_info& one) {
    return !one.member || one.state == "gone" || one.state == "unreachable" || one.state == "stopped" ||
           one.state == "quarantined";
  };
  const auto& state = keyspace.shards[shard];
  return !keyspace.info.dropping &&
         (state.lost ||
          (state.restoring && std::ranges::all_of(keyspace.info.shards[shard].replicas, is_dead)));
}

bool lacks_data(const keyspace_layout& keyspace) {
  return !keyspace.info.dropping &&
         std::ranges::any_of(keyspace.shards, [](const auto& one) { return one.lost || one.restoring; });
}

/// Reports a wrong key or manifest before the wait for the cluster. Keys may have changed, so one backup that opens is enough.
void check_any_opens(const backups::target& place, const std::vector<backups::catalog_entry>& entries,
                     const std::optional<backups::backup_key>& key) {
  for (const auto& entry : entries)
    try {
      const backups::backup_reader opened{place, entry, key};
      return;
    } catch (const std::runtime_error&) {
      if (&entry == &entries.back())
        throw;
    }
}

/// Repeats `read` for as long as --wait while the store is unavailable.
template <class Read>
auto through_outages(const invocation& args, const Read& read) {
  for (keyspace_poll poll{args};;)
    try {
      return read();
    } catch (const backups::s3_error& e) {
      if (!e.is_transient)
        throw;
      print_note(e.what());
      poll.pause("the store is unavailable", "repeat the command");
    }
}

class whole_restore {
public:
  whole_restore(const invocation& args, const backups::target& place)
      : args_(args), place_(place), cluster_(args.settings().cluster()), poll_(args) {}

  /// Returns the backup that group 0 was restored from, or null if it is not needed any more.
  const backups::catalog_entry* find_origin(const std::vector<backups::catalog_entry>& entries) {
    refresh();
    const std::string remedy = "; start empty nodes with --restore-if-empty=" + args_.text("target") +
                               " first, or restore one keyspace with --keyspace=NAME";
    if (!view_.contains("recovered_index"))
      throw std::runtime_error{"nothing was restored: this cluster was not started from a backup" + remedy};
    const auto found = std::find_if(entries.rbegin(), entries.rend(), [&](const auto& one) {
      return one.contents && is_origin(one.contents->cut);
    });
    const auto is_rival = [&](const backups::catalog_entry& one) {
      return one.contents && is_origin(one.contents->cut) && one.lineage_id() != found->lineage_id();
    };
    if (std::ranges::any_of(entries, is_rival) && std::ranges::any_of(keyspaces_, lacks_data))
      throw std::runtime_error{"nothing was restored: backups of several lineages fit this cluster; name the "
                               "one that the nodes started from as " +
                               place_.location("NAME")};
    if (found != entries.rend())
      return &*found;
    // It may have been pruned since.
    if (!entries.back().is_named() && std::ranges::none_of(keyspaces_, lacks_data))
      return nullptr;
    throw std::runtime_error{"nothing was restored: the data outside keyspaces is from another backup or a "
                             "forced recovery, at index " +
                             text_of(view_, "recovered_index") + ", and would not fit these keyspaces" +
                             remedy};
  }

  void restore(const backups::backup_reader& backup) {
    const auto& all = backup.contents().cut.keyspaces;
    for (const auto& saved : all)
      choose_shards(saved);
    // A directory costs no download.
    if (!backups::is_s3_url(backup.location()) && !args_.has("--yes"))
      verify_first(backup, "repair the backup, or restore its intact shards with --yes");
    for (const auto& saved : all)
      wait_for_nodes(saved);
    check_all_survivors(backup);
    for (auto why = advance(backup); !why.empty(); why = advance(backup))
      pause(why);
    refresh();
    for (const auto& saved : all)
      count_unavailable(saved);
  }

  /// Returns the exit code.
  [[nodiscard]] int print_outcome(const std::string& name) const {
    table rows{{"KEYSPACE", "SHARDS"}};
    auto list = json::array();
    for (const auto& [keyspace, plan] : plans_)
      if (!plan.restored.empty()) {
        rows.push_back({keyspace, std::to_string(plan.restored.size())});
        list.push_back({{"keyspace", keyspace}, {"shards", plan.restored.size()}});
      }
    if (list.empty() && unavailable_ == 0)
      print_note("nothing is left to restore; data that serves is never replaced");
    print_listing(args_.as_json(), json{{"name", name}, {"restored", list}}.dump(), rows);
    if (unavailable_ > 0)
      print_note("still unavailable: " + count_text(unavailable_, "shard") +
                 "; repeat the command once the cause is removed, take them from another backup with "
                 "--keyspace=NAME, or give up their data with quorate keyspace recover NAME --empty");
    return unavailable_ == 0 ? done : failed;
  }

private:
  /// Surviving replicas can bring a later split, so a keyspace may have more shards than in the backup.
  struct keyspace_plan {
    std::uint32_t count = 0;         ///< that the numbers below refer to
    std::set<std::uint32_t> wanted;  ///< to upload and wait for
    std::set<std::uint32_t> restored;
  };

  void pause(const std::string& why) { poll_.pause(why, "repeat the command to continue the restore"); }

  /// Returns what the cluster lacks to give its current state, or an empty string.
  std::string try_refresh() {
    try {
      const auto listing = cluster_.ask({"GET", "/keyspaces"});
      const auto page = listing.status == 200 ? cluster_.ask({"GET", "/cluster"}) : listing;
      if (page.status >= 500)
        return refused{page}.what();
      if (page.status != 200)
        throw refused{page};
      view_ = parse_object(page.body);
      if (listing.field("x-quorate-consistency") != "linearizable" || !view_.value("founded", false))
        return text_of(view_, "node") + " is not part of a cluster with a majority";
      const auto all = parse_object(listing.body);
      keyspaces_.clear();
      for (const auto& one : list_of(all, "keyspaces"))
        keyspaces_.push_back(keyspace_layout::parse(one));
      return {};
    } catch (const unusable_endpoints&) {
      throw;
    } catch (const unreachable& e) {
      return e.what();
    }
  }

  void refresh() {
    for (auto why = try_refresh(); !why.empty(); why = try_refresh()) {
      pause(why);
      // Another connection may reach a node that has joined.
      cluster_.use_next();
    }
  }

  /// Null if the keyspace has been dropped. Valid until the next refresh.
  [[nodiscard]] const keyspace_layout* current(const saved_keyspace& saved) const {
    const auto found = std::ranges::find(keyspaces_, saved.id, &keyspace_layout::id);
    return found != keyspaces_.end() && !found->info.dropping ? &*found : nullptr;
  }

  /// Another cluster or history can have reached the same index, but not with the same keyspaces and groups.
  [[nodiscard]] bool is_origin(const backups::cut_description& cut) const {
    if (cut.cluster != text_of(view_, "name") ||
        cut.index != view_.at("recovered_index").get<std::uint64_t>())
      return false;
    return std::ranges::all_of(keyspaces_, [&](const keyspace_layout& now) {
      const auto saved = std::ranges::find(cut.keyspaces, now.id, &saved_keyspace::id);
      // A later split has replaced all of its groups.
      if (saved != cut.keyspaces.end() && now.shards.size() > saved->shards.size() &&
          descends_from(now.shards.size(), saved->shards.size()))
        return true;
      for (std::size_t i = 0; i < now.shards.size(); ++i) {
        const auto is_untouched =
            now.shards[i].lost && now.shards[i].group != 0U && now.info.shards[i].target.empty();
        if (is_untouched && (saved == cut.keyspaces.end() || i >= saved->shards.size() ||
                             saved->shards[i].group != now.shards[i].group))
          return false;
      }
      return true;
    });
  }

  /// Plans the keyspace's restore, unless there is a plan for its present number of shards. Returns whether it did.
  bool choose_shards(const saved_keyspace& saved) {
    const auto* now = current(saved);
    auto& plan = plans_[saved.name];
    if (now == nullptr || now->shards.size() == plan.count)
      return false;
    const auto earlier = std::exchange(plan, {static_cast<std::uint32_t>(now->shards.size()), {}, {}});
    if (!descends_from(plan.count, saved.shards.size())) {
      print_note("the keyspace " + saved.name + " has " + count_text(plan.count, "shard") +
                 ", which the backup's " + std::to_string(saved.shards.size()) +
                 " cannot fill; restore it under another name with --keyspace and --as");
      return false;
    }
    for (std::uint32_t shard = 0; shard < plan.count; ++shard) {
      if (!now->shards[shard].lost && !now->shards[shard].restoring) {
        if (descends_from(plan.count, earlier.count) &&
            earlier.restored.contains(ancestor_shard(shard, plan.count, earlier.count)))
          plan.restored.insert(shard);
        continue;
      }
      const auto& position = saved_ancestor(saved, shard, plan.count);
      if (position.missing.empty()) {
        plan.wanted.insert(shard);
        continue;
      }
      print_note("the backup lacks shard " + std::to_string(shard) + " of the keyspace " + saved.name + ": " +
                 position.missing +
                 (position.is_gap
                      ? ""
                      : "; finish that keyspace's own restore, or run quorate keyspace drop " + saved.name));
    }
    return true;
  }

  /// The cluster's state decides the exit code, whatever the steps before have done or skipped.
  void count_unavailable(const saved_keyspace& saved) {
    const auto* now = current(saved);
    if (now == nullptr)
      return print_note("the keyspace " + saved.name + " has been dropped, and is not restored");
    const auto& plan = plans_[saved.name];
    const auto fits = descends_from(now->shards.size(), saved.shards.size());
    for (std::uint32_t i = 0; i < now->shards.size(); ++i) {
      // It had no data at the time of the backup either.
      if (fits)
        if (const auto& position = saved_ancestor(saved, i, now->shards.size());
            !position.missing.empty() && !position.is_gap)
          continue;
      // With --wait=0, these may still be loading.
      const auto is_sent = plan.count == now->shards.size() && plan.restored.contains(i);
      const auto& shard = now->shards[i];
      if (shard.lost || (!is_sent && (shard.restoring ? awaits_snapshot(*now, i) : shard.restorable)))
        ++unavailable_;
    }
  }

  void verify_first(const backups::backup_reader& backup, const std::string& remedy) {
    for (const auto& saved : backup.contents().cut.keyspaces) {
      auto& plan = plans_[saved.name];
      std::map<std::string, bool> is_damaged;  // by file, since several shards may share one
      std::erase_if(plan.wanted, [&](std::uint32_t shard) {
        try {
          const auto content = content_for_shard(backup, saved, shard, plan.count);
          const auto [file, is_new] = is_damaged.try_emplace(content.name, true);
          if (is_new) {
            transfer_progress progress{content.name, content.bytes, "verified"};
            content.read([&](std::string_view piece) { progress.add(piece.size()); });
            file->second = false;
          }
          return file->second;
        } catch (const std::runtime_error& e) {
          if (skips_shard(backup, saved.name, e))
            return true;
          throw std::runtime_error{outcome_so_far() + e.what() + "; " + remedy};
        }
      });
    }
    poll_.restart();
  }

  [[nodiscard]] std::string outcome_so_far() const {
    const auto is_begun =
        std::ranges::any_of(plans_, [](const auto& one) { return !one.second.restored.empty(); });
    return is_begun ? "the restore is incomplete: " : "nothing was restored: ";
  }

  /// Otherwise the first node would receive all shards.
  void wait_for_nodes(const saved_keyspace& saved) {
    if (plans_[saved.name].wanted.empty())
      return;
    for (refresh(); args_.number("--wait") > 0 && current(saved) != nullptr; refresh()) {
      const auto needed =
          args_.has("--replicas") ? args_.number("--replicas") : current(saved)->info.replicas;
      std::uint64_t holders = 0;
      for (const auto* list : {"members", "observers"})
        for (const auto& node : list_of(view_, list))
          holders += node.value("holds_shards", false) && text_of(node, "purpose") != "joining" ? 1U : 0U;
      if (holders >= needed)
        return;
      pause("the keyspace " + saved.name + " needs " + count_text(needed, "node") + ", and the cluster has " +
            std::to_string(holders) + "; let the others join, or lower --replicas");
    }
  }

  void check_all_survivors(const backups::backup_reader& backup) {
    auto discards = false;
    for (const auto& saved : backup.contents().cut.keyspaces) {
      choose_shards(saved);
      discards = check_survivors(saved) || discards;
    }
    if (discards)
      verify_first(backup,
                   "keep the surviving replicas with quorate keyspace recover, and repeat the command");
  }

  /// Whether replicas from before the disaster have brought the shard back.
  [[nodiscard]] bool has_returned(const saved_keyspace& saved, const keyspace_layout& now,
                                  std::uint32_t shard) {
    const auto& state = now.shards[shard];
    return !state.lost &&
           (now.shards.size() == saved.shards.size()
                ? state.group == saved.shards[shard].group
                : state.parent != 0 && !state.restoring && !plans_[saved.name].restored.contains(shard));
  }

  /// Nodes that have joined on their old directories bring replicas that are newer than the backup.
  /// Returns whether the restore will discard any.
  [[nodiscard]] bool check_survivors(const saved_keyspace& saved) {
    const auto* now = current(saved);
    if (now == nullptr)
      return false;
    const auto& wanted = plans_[saved.name].wanted;
    // After a split, the survivor may be a replica of the shard's parent.
    std::optional<shard_sources> sources;
    if (now->shards.size() != saved.shards.size() && !wanted.empty())
      sources.emplace(args_.settings(), *now, survey_cluster(args_.settings()), true);
    auto discards = false;
    for (std::uint32_t i = 0; i < now->shards.size(); ++i) {
      const auto shard = "shard " + std::to_string(i) + " of the keyspace " + saved.name;
      if (has_returned(saved, *now, i))
        print_note(shard + " serves from surviving replicas, and may be newer than the backup");
      discards = discards || (wanted.contains(i) && now->shards[i].lost &&
                              (!now->info.shards[i].target.empty() || (sources && !sources->of(i).empty())));
      if (discards && !args_.has("--yes"))
        throw std::runtime_error{outcome_so_far() + shard +
                                 " has a surviving replica, which may be newer than the backup; "
                                 "keep its writes with quorate keyspace recover, or discard them with --yes"};
    }
    return discards;
  }

  /// Tries each shard that still needs its snapshot. Returns what is left to wait for, or an empty string.
  std::string advance(const backups::backup_reader& backup) {
    std::string why;
    refresh();
    const auto& all = backup.contents().cut.keyspaces;
    if (std::ranges::any_of(all, [&](const auto& saved) { return choose_shards(saved); }))
      check_all_survivors(backup);
    for (const auto& saved : all) {
      const auto* now = current(saved);
      auto& shards = plans_[saved.name].wanted;
      if (now == nullptr)
        continue;
      std::erase_if(shards, [&](auto shard) { return has_returned(saved, *now, shard); });
      const auto needs_upload =
          std::ranges::any_of(shards, [&](auto shard) { return awaits_snapshot(*now, shard); });
      if (auto obstacle = needs_upload ? upload(backup, saved) : ""; !obstacle.empty())
        why = std::move(obstacle);
      if (why.empty() && args_.number("--wait") > 0)
        why = first_unsettled(now->info, shards);
    }
    return why;
  }

  /// Returns why it must be repeated, or an empty string.
  std::string upload(const backups::backup_reader& backup, const saved_keyspace& saved) {
    auto scoped = args_;
    scoped.values["name"] = {saved.name};
    auto& plan = plans_[saved.name];
    std::string why;
    try {
      shard_replacer replacer{scoped};
      const auto& now = replacer.keyspace();
      if (!now || now->id != saved.id)
        throw keyspace_rejected{"it was dropped during the restore"};
      if (now->shards.size() != plan.count)
        return "the keyspace " + saved.name + " has just been split";
      replacer.apply_replicas_option();
      for (std::uint32_t shard = 0; shard < plan.count; ++shard)
        if (plan.wanted.contains(shard) && awaits_snapshot(*now, shard))
          if (auto obstacle = upload_shard(replacer, backup, saved, shard); !obstacle.empty())
            why = std::move(obstacle);
    } catch (const std::runtime_error& e) {
      why = "the keyspace " + saved.name + ": " + e.what();
      if (!may_pass_by_itself(e)) {
        print_note(std::exchange(why, {}));
        plan.wanted.clear();
      }
    }
    return why;
  }

  /// Like `upload`, but throws what concerns more than this shard.
  std::string upload_shard(shard_replacer& replacer, const backups::backup_reader& backup,
                           const saved_keyspace& saved, std::uint32_t shard) {
    auto& plan = plans_[saved.name];
    try {
      if (replacer.send(shard, content_for_shard(backup, saved, shard, plan.count), saved.replicas) &&
          plan.restored.insert(shard).second)
        poll_.restart();
    } catch (const keyspace_rejected&) {
      throw;
    } catch (const std::runtime_error& e) {
      auto why = "the keyspace " + saved.name + ": " + e.what();
      if (noted_.insert(why).second)
        print_note(why);
      if (may_pass_by_itself(e)) {
        // These throw if the whole cluster or store is gone, which spares each further shard its timeouts.
        ask(cluster_, {"GET", "/cluster"});
        static_cast<void>(place_.list("", backups::listing::children));
        return why;
      }
      plan.wanted.erase(shard);
    }
    return {};
  }

  const invocation& args_;
  const backups::target& place_;
  endpoints cluster_;
  keyspace_poll poll_;
  json view_;  ///< GET /cluster
  std::vector<keyspace_layout> keyspaces_;
  std::map<std::string, keyspace_plan> plans_;  ///< by keyspace
  std::size_t unavailable_ = 0;                 ///< shards that are without data at the end
  std::set<std::string> noted_;                 ///< errors that have been printed
};

}  // namespace

int restore_all_keyspaces(const invocation& args, const backups::target& place,
                          const std::optional<backups::backup_key>& key) {
  // The first process of a container ignores a signal that has no handler.
  for (const auto signal : {SIGINT, SIGTERM})
    static_cast<void>(std::signal(signal, [](int number) { ::_exit(128 + number); }));
  const auto entries = through_outages(args, [&] { return backups::finished_backups(place, key); });
  check_any_opens(place, entries, key);
  whole_restore cluster{args, place};
  const auto* origin = cluster.find_origin(entries);
  if (origin != nullptr)
    cluster.restore({place, *origin, key});
  return cluster.print_outcome(origin != nullptr ? origin->name : "");
}

int restore_one_keyspace(const invocation& args, const backups::target& place,
                         const std::optional<backups::backup_key>& key) {
  const backups::backup_reader backup{
      place, through_outages(args, [&] { return backups::newest_backup(place, key); }), key};
  const auto name = args.text("--keyspace");
  const auto& all = backup.contents().cut.keyspaces;
  const auto saved = std::ranges::find(all, name, &saved_keyspace::name);
  if (saved == all.end()) {
    std::vector<std::string> names(all.size());
    std::ranges::transform(all, names.begin(), &saved_keyspace::name);
    throw refusal(404, backup.location() + " has no keyspace " + name + "; it has " + listed(names) +
                           ". See quorate backup list for others");
  }
  auto manifest = backup_manifest::of(*saved);
  const scratch_directory scratch;
  auto scoped = args;
  scoped.values["name"] = {args.has("--as") ? args.text("--as") : name};
  scoped.values["directory"] = {backup.location()};
  const auto directory = backups::open_directory_target(scratch.path());
  for (std::uint32_t shard = 0; shard < manifest.shards.size(); ++shard) {
    auto& file = manifest.shards[shard].file;
    try {
      // Two children may share their parent's file.
      if (!file.empty() && !std::filesystem::exists(std::filesystem::path{scratch.path()} / file))
        through_outages(args,
                        [&] { save_content(content_in_backup(backup, *saved, shard), *directory, file); });
    } catch (const std::runtime_error& e) {
      if (skips_shard(backup, name, e))
        file.clear();
      else if (dynamic_cast<const backups::damaged_backup*>(&e) != nullptr)
        throw backups::damaged_backup{e.what() +
                                      ("; name " + backup.location() + " to restore the intact shards")};
      else
        throw;
    }
  }
  return restore_keyspace(scoped, manifest, scratch.path());
}

}  // namespace quorate::cli
