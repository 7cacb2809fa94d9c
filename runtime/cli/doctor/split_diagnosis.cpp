// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/doctor/split_diagnosis.hpp"

#include "actors/wording.hpp"
#include "runtime/shards/split_rule.hpp"

#include <algorithm>

namespace quorate::cli {

namespace {

/// Applies the planner's rule to one of `all` keyspaces.
split_advice split_advice_for(const keyspace_info& keyspace, const std::vector<keyspace_info>& all,
                              std::size_t nodes) {
  split_facts facts{keyspace.replicas, nodes};
  facts.cores = keyspace.node_cores;
  for (const auto& shard : keyspace.shards)
    facts.add_shard(shard.bytes.value_or(0), shard.busy_percent, shard.pruning);
  for (const auto& other : all)
    for (const auto& shard : other.shards)
      for (const auto& node : shard.target)
        if (other.name != keyspace.name)
          facts.add_other(node);
  return advise_split(std::move(facts));
}

std::string split_command_text(const std::string& keyspace, std::size_t shards) {
  return "quorate keyspace split " + keyspace + " --shards=" + std::to_string(shards);
}

}  // namespace

void check_split(const keyspace_info& keyspace, std::vector<finding>& findings) {
  const auto& name = keyspace.name;
  const auto& split = keyspace.split;
  const auto subject = "the split of " + name + " into " + count_text(split.shards, "shard");
  const auto cancel = "quorate keyspace split " + name + " --cancel";
  const auto report = [&](std::string message, std::string remedy) {
    findings.push_back({"shard_split", "", std::move(message), std::move(remedy), !split.blocked, name});
  };
  for (const auto& node : keyspace.parents_kept_for)
    findings.push_back(
        {"shard_split", node,
         node + " has missed a split of " + name + ", so the old shards are kept and take disk space",
         "Start it, so that it catches up from them, or run quorate member remove " + node + ".", true,
         name});
  const std::string unblock =
      std::ranges::all_of(keyspace.shards, &shard_info::available)
          ? "Make room or add nodes, and it continues by itself."
          : "Follow the remedy for the shards without a majority, and it continues by itself.";
  if (split.blocked)
    report(subject + " is blocked: " + split.why,
           unblock + (split.shards > keyspace.shards.size()
                          ? " To give up the remaining doublings, run " + cancel + "."
                          : ""));
  else if (split.shards != 0)
    report(subject + " is in progress: " + split.why,
           "Wait for it with " + split_command_text(name, split.shards) + " --wait.");
  else if (!split.refusal.empty())
    report("the last split of " + name + " was refused: " + split.refusal,
           "Remove the cause and split it again, or dismiss this warning with " + cancel + ".");
}

void check_unused_nodes(const std::vector<keyspace_info>& keyspaces, const std::set<std::string>& holders,
                        std::vector<finding>& findings) {
  const auto replicas_of = [](const keyspace_info& one) {
    return one.dropping ? 0 : one.shards.size() * one.replicas;
  };
  std::size_t replicas = 0;
  auto unused = holders;
  for (const auto& keyspace : keyspaces) {
    replicas += replicas_of(keyspace);
    for (const auto& shard : keyspace.shards)
      for (const auto& node : shard.target)
        unused.erase(node);
  }
  if (replicas == 0 || replicas >= holders.size() || unused.empty())
    return;
  const auto& largest = *std::ranges::max_element(keyspaces, {}, replicas_of);
  if (largest.split.shards != 0)
    return;
  const auto shards = std::max<std::size_t>(2 * largest.shards.size(),
                                            split_advice_for(largest, keyspaces, holders.size()).shards);
  const auto& name = largest.name;
  findings.push_back(
      {"unused_nodes", "",
       "the keyspaces have too few shards for " + count_text(holders.size(), "node") + ", so " +
           listed(std::vector<std::string>(unused.begin(), unused.end())) + " can get no replica",
       "To use them, " + (largest.auto_shards ? "wait until " + name + " splits by itself, or " : "") +
           "run " + split_command_text(name, shards) + ". Or create further keyspaces.",
       true, name});
}

void check_shard_counts(const std::vector<keyspace_info>& keyspaces, std::size_t nodes,
                        std::vector<finding>& findings) {
  for (const auto& keyspace : keyspaces) {
    const auto& name = keyspace.name;
    const auto is_advised = [&](const finding& one) {
      return one.check == "unused_nodes" && one.keyspace == name;
    };
    if (keyspace.dropping || keyspace.auto_shards || keyspace.split.shards != 0 ||
        std::ranges::any_of(findings, is_advised))
      continue;
    if (const auto advice = split_advice_for(keyspace, keyspaces, nodes); !advice.why.empty())
      findings.push_back({"few_shards", "", "the keyspace " + name + " has too few shards: " + advice.why,
                          "Run " + split_command_text(name, advice.shards) +
                              ", or let it split by itself with quorate keyspace create " + name +
                              " --shards=auto.",
                          true, name});
  }
}

}  // namespace quorate::cli
