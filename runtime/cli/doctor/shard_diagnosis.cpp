// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/doctor/shard_diagnosis.hpp"

#include "actors/wording.hpp"
#include "runtime/cli/doctor/split_diagnosis.hpp"
#include "runtime/cli/requests/keyspace_info.hpp"

#include <algorithm>
#include <iterator>
#include <map>

namespace quorate::cli {

namespace {

using shard_numbers = std::vector<std::uint32_t>;

/// "shard 4 of users", or "9 shards of users (0, 1, 2, 3, 5, 8, ...)".
std::string shards_text(const shard_numbers& shards, const std::string& keyspace) {
  constexpr std::size_t named_max = 6;
  if (shards.size() == 1)
    return "shard " + std::to_string(shards.front()) + " of " + keyspace;
  std::vector<std::string> numbers;
  for (std::size_t i = 0; i < std::min(shards.size(), named_max + 1); ++i)
    numbers.push_back(i < named_max ? std::to_string(shards[i]) : "...");
  return count_text(shards.size(), "shard") + " of " + keyspace + " (" + listed(numbers) + ")";
}

/// Whether the node reports a replica of a shard that was split.
bool holds_split_shard(const node_report& node) {
  return std::ranges::any_of(list_of(node.view, "shards"),
                             [](const nlohmann::json& replica) { return replica.value("parent", false); });
}

class shard_examination {
public:
  shard_examination(const node_report& reference, const std::vector<const node_report*>& nodes,
                    const std::vector<node_report>& all)
      : has_majority_(reference.view.value("majority", true)) {
    for (const auto& report : all)
      if (report.loading)
        loading_.insert(report.name());
    for (const auto* node : nodes)
      for (const auto& replica : list_of(node->view, "shards"))
        if (replica.value("quarantined", false))
          quarantined_groups_.insert(text_of(replica, "group"));
    for (const auto* list : {"members", "observers"})
      for (const auto& node : list_of(reference.view, list)) {
        const auto name = text_of(node, "name");
        const auto is_named = [&](const node_report& r) { return r.name() == name && !r.rejected; };
        // Without the cluster's verdict, a node counts as up unless this client has failed to find it.
        const auto found = std::ranges::any_of(nodes, [&](const node_report* r) { return is_named(*r); });
        if (node.value("reachable", found || std::ranges::none_of(all, is_named)))
          up_.insert(name);
        else
          all_up_ = false;
        if (node.value("holds_shards", false) && !node.value("draining", false) && up_.contains(name))
          holders_.insert(name);
        zones_[name] = text_of(node, "zone");
        const auto has_parents = [&](const node_report* r) { return is_named(*r) && holds_split_shard(*r); };
        if (node.value("draining", false))
          warn("draining", name,
               name + " is being removed, once its shard replicas have moved" +
                   (std::ranges::any_of(nodes, has_parents)
                        ? " and the old shards of a split are erased, 70 s after it or later"
                        : ""),
               "Wait for it, or keep the node with quorate member cancel-removal " + name + ".");
      }
  }

  void check(const keyspace_info& keyspace) {
    keyspace_ = keyspace.name;
    check_majorities(keyspace);
    if (keyspace.dropping)
      return warn("shard_move", "", "the keyspace " + keyspace_ + " is being dropped",
                  "Wait for it. If a shard has no majority, run quorate keyspace drop " + keyspace_ +
                      " --force.");
    check_tolerance(keyspace);
    check_split(keyspace, findings_);
    check_moves(keyspace);
    check_zones(keyspace);
  }

  void check_sizes(const std::vector<keyspace_info>& keyspaces) {
    check_unused_nodes(keyspaces, holders_, findings_);
    if (all_up_)
      check_shard_counts(keyspaces, holders_.size(), findings_);
  }

  void report_waiting(const waiting_keyspace_info& keyspace) {
    keyspace_ = keyspace.name;
    warn("keyspace_waiting", "",
         "the configured keyspace " + keyspace_ + " is not created yet: " + keyspace.why,
         "It is created by itself once that changes. Add nodes with votes = false and --join, or create it "
         "now with other settings: quorate keyspace create " +
             keyspace_ + ".");
  }

  /// A majority has then decided which state is right.
  [[nodiscard]] bool is_quarantined_somewhere(const nlohmann::json& replica) const {
    return quarantined_groups_.contains(text_of(replica, "group"));
  }

  void check_replicas(const node_report& node, bool is_in_cluster) {
    const auto name = node.name();
    const auto& replicas = list_of(node.view, "shards");
    std::map<std::string, shard_numbers> quarantined;
    std::map<std::string, shard_numbers> disputed;
    for (const auto& replica : replicas)
      if (replica.value("quarantined", false))
        quarantined[text_of(replica, "keyspace")].push_back(replica.at("shard").get<std::uint32_t>());
      else if (replica.value("divergences", 0) > 0 && !is_quarantined_somewhere(replica))
        disputed[text_of(replica, "keyspace")].push_back(replica.at("shard").get<std::uint32_t>());
    for (const auto& [keyspace, shards] : disputed) {
      keyspace_ = keyspace;
      fail("diverged", name,
           "the state of " + name + " differs from other members in " + shards_text(shards, keyspace),
           "If a member is down, start it, so that a majority can decide which state is right. Look for a "
           "nondeterministic handler, a different build or a faulty disk.");
    }
    for (const auto& [keyspace, shards] : quarantined) {
      keyspace_ = keyspace;
      fail("diverged", name, name + " has a quarantined replica of " + shards_text(shards, keyspace),
           "It repairs itself from another replica. Look for a nondeterministic state machine, a different "
           "build or a faulty disk.");
    }
    check_stores(node);
    keyspace_.clear();
    if (node.view.contains("shard_capacity"))
      if (const auto why = text_of(node.view.at("shard_capacity"), "why"); !why.empty())
        warn("shard_capacity", name, name + " " + why,
             node.view.at("shard_capacity").value("lacks_open_files", false)
                 ? "Raise its limit on open files and restart it, or add nodes."
                 : "Free or enlarge its disk, or add nodes.");
    if (const auto kept =
            node.view.contains("storage") ? node.view.at("storage").value("replicas_set_aside", 0U) : 0U;
        kept > 0)
      warn("set_aside", name,
           name + " keeps the files of " + count_text(kept, "replica") + " of replaced or dropped shards",
           "They may have writes that were given up. Delete the folders shards/*.set-aside-* in its data "
           "directory once these are not needed.");
    if (!is_in_cluster && !replicas.empty())
      warn("safe_to_stop", name,
           name + " is not safe to stop: it is outside the cluster, but still holds " +
               count_text(replicas.size(), "shard replica"),
           "Keep its data directory until quorate keyspace list shows no unavailable shard.");
  }

  [[nodiscard]] std::vector<finding> take() { return std::move(findings_); }

private:
  void fail(const char* check, const std::string& node, std::string message, std::string remedy) {
    findings_.push_back({check, node, std::move(message), std::move(remedy), false, keyspace_});
  }

  void warn(const char* check, const std::string& node, std::string message, std::string remedy) {
    findings_.push_back({check, node, std::move(message), std::move(remedy), true, keyspace_});
  }

  void check_stores(const node_report& node) {
    std::map<std::string, std::pair<shard_numbers, std::string>>
        failed;  // by keyspace, with one of the causes
    for (const auto& one : list_of(node.view, "shard_failures")) {
      auto& [shards, why] = failed[text_of(one, "keyspace")];
      shards.push_back(one.value("shard", std::uint32_t{0}));
      why = text_of(one, "why");
    }
    for (const auto& [keyspace, failure] : failed) {
      keyspace_ = keyspace;
      fail("shard_store", node.name(),
           node.name() + " cannot open its replica of " + shards_text(failure.first, keyspace) + ": " +
               failure.second,
           "Remove that cause. The node keeps trying, and needs no restart.");
    }
  }

  /// The members with their states.
  [[nodiscard]] static std::vector<replica_info> members_of(const shard_info& shard) {
    std::vector<replica_info> members;
    std::ranges::copy_if(shard.replicas, std::back_inserter(members), &replica_info::member);
    return members;
  }

  /// Whether a majority of the shard's members serves after so many more failures.
  [[nodiscard]] static bool survives(const shard_info& shard, std::ptrdiff_t failures) {
    if (failures == 0)
      return shard.available;
    const auto members = members_of(shard);
    const auto serving = std::ranges::count(members, "serving", &replica_info::state);
    return shard.available && 2 * (serving - failures) > std::ssize(members);
  }

  void check_majorities(const keyspace_info& keyspace) {
    shard_numbers stopped;
    std::set<std::string> missing;
    const shard_info* last = nullptr;
    std::string faulty;            // of a shard that lacks more than reachable nodes
    std::set<std::string> halted;  // nodes whose replicas have their data, but do not run
    for (const auto& shard : keyspace.shards) {
      if (survives(shard, 0))
        continue;
      stopped.push_back(shard.shard);
      last = &shard;
      for (const auto& one : members_of(shard)) {
        if (one.state == "unreachable")
          missing.insert(one.node);
        if (one.state == "stopped")
          halted.insert(one.node);
        if (one.state == "quarantined" || one.state == "stopped" || one.state == "gone")
          faulty = shard.why;
      }
    }
    if (last == nullptr)
      return;
    auto remedy = "Start the missing nodes. If their disks are lost for good, run quorate keyspace recover " +
                  keyspace_ + ", or quorate keyspace restore " + keyspace_ + " DIR.";
    if (!missing.empty() && std::ranges::includes(loading_, missing))
      remedy = wait_for_loading({missing.begin(), missing.end()});
    else if (!has_majority_)
      remedy = "Bring back the cluster's majority first; no shard can be recovered or restored without it.";
    else if (!halted.empty())
      remedy =
          "Free disk space on " + listed(std::vector<std::string>(halted.begin(), halted.end())) +
          ", or remove the other cause that the log names. Stopped replicas keep their data, and resume.";
    else if (missing.empty() && last->restoring)
      remedy = "A restored shard serves once it has all its replicas. If there are too few nodes, add some, "
               "or run quorate keyspace create " +
               keyspace_ + " --replicas=N.";
    else if (last->lost)
      remedy = "If the nodes were restored from a backup, run quorate backup restore TARGET. "
               "Repeat a quorate keyspace restore that was interrupted. Otherwise start the surviving nodes "
               "on their old data directories with --join. For the shards that stay "
               "unavailable, run quorate keyspace recover " +
               keyspace_ + ", or quorate keyspace restore " + keyspace_ + " DIR.";
    else if (missing.empty())
      remedy = "Read the nodes' logs. Quarantined replicas repair themselves while one replica is sound. "
               "Otherwise quorate keyspace recover " +
               keyspace_ +
               " continues from the best replica. If there is none, run "
               "quorate keyspace restore " +
               keyspace_ + " DIR, or without a backup recover with --empty.";
    fail("shard_majority", "",
         "there is no majority in " + shards_text(stopped, keyspace_) +
             ", so requests for those keys fail: " +
             (!faulty.empty()   ? faulty
              : missing.empty() ? last->why
                                : listed(std::vector<std::string>(missing.begin(), missing.end())) +
                                      (missing.size() == 1 ? " is" : " are") + " unreachable"),
         remedy);
  }

  /// How to get the replicas of a node rebuilt. A removal is refused unless the other nodes can hold them.
  [[nodiscard]] std::string rebuild_advice(const std::string& node, const keyspace_info& keyspace) const {
    if (!has_majority_)
      return "bring back the cluster's majority.";
    const auto others = up_.size() - up_.count(node);
    return std::string{others < keyspace.replicas ? "add a node with --join, and then " : ""} +
           "run quorate member remove " + node + " to rebuild its replicas on other nodes.";
  }

  void report_replicas(const keyspace_info& keyspace, const std::string& node, const std::string& state,
                       const std::string& shards) {
    const auto wait = "Stop no other node until quorate keyspace show " + keyspace_ + " --wait=10m returns.";
    if (state == "unreachable" && loading_.contains(node))
      fail("shard_replica", node, node + " is loading its data, with a replica of " + shards,
           wait_for_loading({node}));
    else if (state == "unreachable")
      fail("shard_replica", node, node + " is unreachable, with a replica of " + shards,
           "Start it or repair its links, or " + rebuild_advice(node, keyspace));
    else if (state == "gone")
      fail("shard_replica", node, "the former disk of " + node + " still counts as a replica of " + shards,
           wait);
    else if (state == "quarantined" || state == "stopped")
      fail("shard_replica", node, "the replica of " + shards + " on " + node + " is " + state,
           "The log of " + node + " has the cause. If it stays so, " + rebuild_advice(node, keyspace));
    else
      fail("shard_replica", node, node + " has not caught up on " + shards, wait);
  }

  void check_tolerance(const keyspace_info& keyspace) {
    std::map<std::pair<std::string, std::string>, shard_numbers> not_serving;  // by node and state
    std::map<std::string, shard_numbers> dependent;
    for (const auto& shard : keyspace.shards) {
      if (!survives(shard, 0))
        continue;
      for (const auto& one : members_of(shard))
        if (one.state != "serving")
          not_serving[{one.node, one.state}].push_back(shard.shard);
        else if (!survives(shard, 1))
          dependent[one.node].push_back(shard.shard);
    }
    for (const auto& [replica, shards] : not_serving)
      report_replicas(keyspace, replica.first, replica.second, shards_text(shards, keyspace_));
    const auto remedy =
        keyspace.replicas < 3
            ? "To tolerate a failure, run quorate keyspace create " + keyspace_ + " --replicas=3."
            : std::string{"Wait until all replicas serve, or remove the unreachable nodes, before any "
                          "restart or upgrade."};
    for (const auto& [node, shards] : dependent)
      warn("safe_to_stop", node,
           node + " is not safe to stop: " + shards_text(shards, keyspace_) + " would have no majority",
           remedy);
  }

  void check_moves(const keyspace_info& keyspace) {
    std::map<std::pair<std::string, bool>, shard_numbers> by_cause;  // with whether it needs an operator
    for (const auto& shard : keyspace.shards) {
      const auto is_reported_elsewhere = shard.is_splitting() || shard.waits_for == shard_wait::repair;
      const auto is_blocked = needs_operator(shard.waits_for);
      if (survives(shard, 0) && (shard.is_moving() || !shard.why.empty()) &&
          (is_blocked || !is_reported_elsewhere))
        by_cause[{shard.why.empty() ? shard.state() : shard.why, is_blocked}].push_back(shard.shard);
    }
    for (const auto& [cause, shards] : by_cause)
      if (const auto& [why, is_blocked] = cause; is_blocked)
        fail("shard_move", "", "a move is blocked in " + shards_text(shards, keyspace_) + ": " + why,
             "Start the node that it waits for or free its disk, or add a node with votes = false and "
             "--join.");
      else
        warn("shard_move", "", "a move is in progress in " + shards_text(shards, keyspace_) + ": " + why,
             "Wait for it with quorate keyspace show " + keyspace_ + " --wait=10m.");
  }

  /// Looks at the targets, since a move may already be correcting the members.
  void check_zones(const keyspace_info& keyspace) {
    std::map<std::string, shard_numbers> crowded;
    std::map<std::string, std::size_t> majorities;
    for (const auto& shard : keyspace.shards) {
      std::map<std::string, std::size_t> replicas;
      for (const auto& node : shard.target)
        if (const auto& zone = zones_[node]; !zone.empty())
          ++replicas[zone];
      for (const auto& [zone, count] : replicas)
        if (count > 1) {
          crowded[zone].push_back(shard.shard);
          majorities[zone] += 2 * count >= shard.target.size() ? 1U : 0U;
        }
    }
    for (const auto& [zone, shards] : crowded)
      warn("shard_zone", "",
           "the zone " + zone + " has several replicas of " + shards_text(shards, keyspace_) +
               (majorities[zone] == 0 ? ""
                                      : "; its failure would stop " + count_text(majorities[zone], "shard")),
           "Run nodes in at least " + std::to_string(keyspace.replicas) +
               " zones; the replicas then spread by themselves.");
  }

  bool has_majority_;  ///< group 0, without which no replica can be moved or replaced
  bool all_up_ = true;
  std::set<std::string> up_;
  std::set<std::string> quarantined_groups_;
  std::set<std::string> loading_;
  std::set<std::string> holders_;             ///< the nodes that are up and take replicas
  std::map<std::string, std::string> zones_;  ///< by node
  std::string keyspace_;                      ///< that the next finding is about
  std::vector<finding> findings_;
};

}  // namespace

std::vector<finding> diagnose_shards(const node_report& reference,
                                     const std::vector<const node_report*>& nodes,
                                     const std::vector<node_report>& all) {
  shard_examination examined{reference, nodes, all};
  for (const auto& keyspace : reference.keyspaces)
    examined.check(keyspace);
  examined.check_sizes(reference.keyspaces);
  // The nodes' config files may differ, and a node that lags may wait for a keyspace that exists.
  std::set<std::string> seen;
  for (const auto& keyspace : reference.keyspaces)
    seen.insert(keyspace.name);
  for (const auto* node : nodes)
    for (const auto& keyspace : node->waiting_keyspaces)
      if (seen.insert(keyspace.name).second)
        examined.report_waiting(keyspace);
  for (const auto& report : all)
    examined.check_replicas(report, std::ranges::find(nodes, &report) != nodes.end());
  return examined.take();
}

}  // namespace quorate::cli
