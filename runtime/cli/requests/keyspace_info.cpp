// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/requests/keyspace_info.hpp"

#include "actors/wording.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <map>

namespace quorate::cli {

namespace {

std::vector<std::string> node_names_in(const nlohmann::json& shard, const std::string& field) {
  std::vector<std::string> names;
  for (const auto& name : list_of(shard, field))
    names.push_back(name.get<std::string>());
  return names;
}

std::optional<std::uint64_t> figure_in(const nlohmann::json& shard, const std::string& field) {
  return shard.contains(field) ? std::optional{shard.at(field).get<std::uint64_t>()} : std::nullopt;
}

std::vector<replica_info> replicas_in(const nlohmann::json& shard) {
  std::vector<replica_info> replicas;
  for (const auto& one : list_of(shard, "replicas"))
    replicas.push_back({text_of(one, "node"), one.value("member", false), text_of(one, "state")});
  return replicas;
}

split_info split_in(const nlohmann::json& keyspace) {
  const auto split = keyspace.value("split", nlohmann::json::object());
  return {split.value("shards", 0U), split.value("why", ""), split.value("blocked", false),
          keyspace.value("split_refusal", "")};
}

bool is_impaired(const replica_info& replica) {
  return replica.member && replica.state != "serving" && replica.state != "starting";
}

}  // namespace

bool shard_info::is_settling() const {
  return std::ranges::any_of(replicas, [](const replica_info& one) {
    return one.member && (one.state == "starting" || one.state == "catching_up");
  });
}

std::string shard_info::detail() const {
  if (!why.empty())
    return why;
  std::vector<std::string> parts;
  for (const auto& one : replicas)
    if (is_impaired(one))
      parts.push_back(one.node + " is " + (one.state == "catching_up" ? "catching up" : one.state));
  return parts.empty() ? "" : listed(parts);
}

bool shard_info::is_moving() const {
  // A replaced node has the name of its predecessor.
  const auto is_leaving_or_joining = [](const replica_info& one) { return !one.member; };
  return !std::ranges::is_permutation(members, target) ||
         std::ranges::any_of(replicas, is_leaving_or_joining);
}

std::string shard_info::state() const {
  if (!available)
    return "unavailable";
  if (is_moving())
    return "moving";
  if (std::ranges::any_of(replicas, is_impaired))
    return "degraded";
  if (is_splitting())
    return taking_over ? "splitting" : "pruning";
  return why.empty() ? "stable" : "pending";
}

std::string shard_info::description() const {
  return "shard " + std::to_string(shard) + " (" + comma_separated(members) +
         (is_moving() ? " -> " + comma_separated(target) : "") +
         "): " + (detail().empty() ? state() : detail());
}

bool keyspace_info::is_settled() const {
  return stable && !dropping && std::ranges::all_of(shards, [](const shard_info& one) {
           return one.available && !one.is_moving() && one.why.empty() && !one.is_settling();
         });
}

std::string keyspace_info::remedy_for_few_nodes() const {
  if (std::ranges::count(shards, shard_wait::replica_node, &shard_info::waits_for) == 0)
    return {};
  return "; add nodes, or run quorate keyspace create " + name + " --replicas=N";
}

std::string keyspace_info::state() const {
  if (dropping)
    return "dropping";
  std::map<std::string, std::size_t> counts;
  for (const auto& one : shards)
    ++counts[one.state()];
  counts.erase("stable");
  if (counts.empty() && split.shards == 0)
    return stable ? "stable" : "pending";
  std::vector<std::string> parts;
  parts.reserve(counts.size() + 1);
  if (split.shards != 0) {
    parts.push_back("splitting into " + std::to_string(split.shards));
    counts.erase("splitting");
    counts.erase("pruning");
  }
  for (const auto& [word, count] : counts)
    parts.push_back(std::to_string(count) + " " + word);
  return listed(parts);
}

std::string keyspace_info::summary() const {
  // Ordering by length first puts n2 before n10.
  std::map<std::pair<std::size_t, std::string>, std::size_t> by_node;
  for (const auto& one : shards)
    for (const auto& node : one.members)
      ++by_node[{node.size(), node}];
  std::vector<std::string> parts;
  parts.reserve(by_node.size());
  for (const auto& [node, count] : by_node)
    parts.push_back(node.second + " " + std::to_string(count));
  return count_text(shards.size(), "shard") + (auto_shards ? " (auto), " : ", ") +
         count_text(replicas, "replica") + " each, " + state() + "; replicas by node: " + listed(parts);
}

std::string keyspace_path(const std::string& name) {
  // An unset shell variable must not select other data.
  if (name.empty())
    throw std::invalid_argument{"the keyspace must not be empty"};
  return "/keyspaces/" + percent_encoded(name);
}

keyspace_info parse_keyspace(const nlohmann::json& keyspace) {
  keyspace_info out{.name = text_of(keyspace, "name"),
                    .machine = text_of(keyspace, "machine"),
                    .protocol = text_of(keyspace, "protocol"),
                    .replicas = keyspace.at("replicas").get<std::uint32_t>(),
                    .stable = keyspace.value("stable", false),
                    .dropping = keyspace.value("dropping", false),
                    .shards = {},
                    .auto_shards = keyspace.value("auto_shards", false),
                    .split = split_in(keyspace),
                    .node_cores = keyspace.value("node_cores", 0U),
                    .parents_kept_for = node_names_in(keyspace, "parents_kept_for")};
  for (const auto& shard : list_of(keyspace, "shards")) {
    out.shards.push_back({.shard = shard.at("shard").get<std::uint32_t>(),
                          .members = node_names_in(shard, "members"),
                          .target = node_names_in(shard, "target"),
                          .why = text_of(shard, "why"),
                          .available = shard.value("available", true),
                          .replicas = replicas_in(shard),
                          .bytes = figure_in(shard, "bytes"),
                          .keys = figure_in(shard, "keys"),
                          .writes_per_second = figure_in(shard, "writes_per_second"),
                          .busy_percent = shard.value("busy_percent", 0U),
                          .taking_over = shard.value("taking_over", false),
                          .pruning = shard.value("pruning", false),
                          .waits_for = shard_wait_named(text_of(shard, "waits_for")),
                          .restoring = shard.value("restoring", false),
                          .lost = shard.value("lost", false)});
  }
  return out;
}

std::vector<keyspace_info> parse_keyspaces(const nlohmann::json& listing) {
  std::vector<keyspace_info> all;
  for (const auto& keyspace : list_of(listing, "keyspaces"))
    all.push_back(parse_keyspace(keyspace));
  return all;
}

std::vector<waiting_keyspace_info> parse_waiting_keyspaces(const nlohmann::json& listing) {
  std::vector<waiting_keyspace_info> all;
  for (const auto& one : list_of(listing, "waiting"))
    all.push_back({.name = text_of(one, "name"),
                   .machine = text_of(one, "machine"),
                   .protocol = text_of(one, "protocol"),
                   .shards = one.at("shards").get<std::uint32_t>(),
                   .replicas = one.at("replicas").get<std::uint32_t>(),
                   .why = text_of(one, "why")});
  return all;
}

nlohmann::json local_keyspaces(endpoints& node) {
  const auto response =
      node.ask({"GET", "/keyspaces?consistency=local", {}, {}, false, repetition::no_retry});
  return response.status == 200 ? parse_object(response.body) : nlohmann::json::object();
}

std::string drain_progress(const std::vector<keyspace_info>& keyspaces, const std::string& node) {
  std::size_t left = 0;
  std::string example;
  for (const auto& keyspace : keyspaces)
    for (const auto& shard : keyspace.shards) {
      if (std::ranges::find(shard.members, node) == shard.members.end())
        continue;
      ++left;
      // A shard without a majority holds up the removal for longest.
      if (example.empty() || !shard.available)
        example = keyspace.name + " " + shard.description();
    }
  return left == 0 ? "" : count_text(left, "replica") + " left on " + node + "; " + example;
}

std::string comma_separated(const std::vector<std::string>& names) {
  std::string text;
  for (const auto& name : names)
    text.append(text.empty() ? "" : ",").append(name);
  return text.empty() ? "-" : text;
}

std::string count_text(std::size_t count, const std::string& noun) {
  return std::to_string(count) + " " + noun + (count == 1 ? "" : "s");
}

}  // namespace quorate::cli
