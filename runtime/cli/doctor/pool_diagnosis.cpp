// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/doctor/pool_diagnosis.hpp"

#include <span>
#include <thread>

namespace quorate::cli {

namespace {

/// `pools_level` of the nodes, whose headers the command line does not use.
constexpr int level_with_pools = 8;
constexpr int level_with_virtual_actors = 9;
constexpr int pool_surveys_max = 3;

bool has_running_instance(const nlohmann::json& pool) {
  return std::ranges::any_of(list_of(pool, "nodes"),
                             [](const nlohmann::json& node) { return node.value("running", 0) > 0; });
}

/// Of virtual actors.
int unheld_partitions(const nlohmann::json& pool) {
  auto left = pool.value("partitions", 0);
  for (const auto& node : list_of(pool, "nodes"))
    left -= node.value("instances", 0);
  return std::max(left, 0);
}

bool is_fully_served(const nlohmann::json& pool) {
  return has_running_instance(pool) && unheld_partitions(pool) == 0;
}

void check_pool(const nlohmann::json& pool, std::vector<finding>& findings) {
  const auto is_singleton = pool.value("singleton", false);
  const auto subject = (is_singleton ? "the singleton " : "the pool ") + text_of(pool, "name");
  const auto& nodes = list_of(pool, "nodes");
  const auto is_served = has_running_instance(pool);
  if (!is_served)
    findings.push_back(
        {"pool_instances", "", subject + " has no running instance",
         nodes.empty() ? "No node runs it. Check its name and its nodes, in the program and in cluster.pools."
                       : std::string{"Start its nodes, and look for failures in their logs."} +
                             (is_singleton ? " A singleton also needs a majority." : "")});
  else if (const auto unheld = unheld_partitions(pool); unheld > 0)
    findings.push_back(
        {"pool_instances", "",
         subject + " has " + count_text(static_cast<std::uint64_t>(unheld), "partition") + " without a node",
         "The other nodes take them within the pool's lease, if they have a majority. Otherwise see their "
         "logs."});
  for (const auto& node : nodes) {
    const auto name = text_of(node, "name");
    // A node keeps its count of failures after a singleton has moved on.
    const auto has_moved = is_singleton && is_served && !node.contains("token");
    if (!node.value("reachable", false))
      findings.push_back({"pool_node", name, name + " is selected for " + subject + ", but is unreachable",
                          "Start it, or take it out with quorate member remove.", true});
    else if (node.value("stuck", false))
      findings.push_back(
          {"pool_stuck", name,
           name + " starts no further instance of " + subject +
               ", because earlier ones are stuck in their handlers",
           "Only a restart of " + name + " frees their threads. Give blocking calls a timeout."});
    else if (node.value("hanging", false))
      findings.push_back(
          {"pool_failures", name,
           "all instances of " + subject + " on " + name + " are busy with calls whose deadlines have passed",
           "They are replaced after the pool's handler-timeout.", true});
    else if (const auto failures = node.value("failures_in_a_row", 0); failures > 1 && !has_moved)
      findings.push_back({"pool_failures", name,
                          "instances of " + subject + " have failed " + std::to_string(failures) +
                              " times in a row on " + name + "; the last one " +
                              text_of(node, "last_failure"),
                          "Correct the cause; the node keeps restarting them.", true});
    else if (const auto calls = node.value("failed_calls_in_a_row", 0);
             calls >= failed_calls_min && !has_moved)
      findings.push_back(
          {"pool_failures", name,
           "the last " + std::to_string(calls) + " calls of " + subject + " on " + name + " have failed",
           "Correct the cause, which their callers' errors name. A handler should reject a wrong call.",
           true});
  }
}

void check_waiting_calls(const std::vector<node_report>& reports, std::vector<finding>& findings) {
  std::map<std::string, std::uint64_t> waiting;
  for (const auto& report : reports)
    for (const auto& [pool, calls] : report.pool_calls_waiting)
      waiting[pool] += calls;
  for (const auto& [pool, calls] : waiting)
    if (calls > 0)
      findings.push_back(
          {"pool_waiting",
           "",
           "the pool " + pool + " has " + count_text(calls, "call") + " waiting for an instance",
           "If this lasts, raise its instances or concurrency, or add nodes.",
           true,
           "",
           {{"pool", pool}}});
}

/// A start or a hand-over takes a moment, so it asks again while a pool has no instance.
nlohmann::json settled_pools(endpoints to) {
  for (int surveys = 1;; ++surveys) {
    auto page = parse_object(ask(to, {"GET", "/pools", {}, {}, false, repetition::no_retry}).body);
    if (surveys == pool_surveys_max || std::ranges::all_of(list_of(page, "pools"), is_fully_served))
      return page;
    std::this_thread::sleep_for(std::chrono::milliseconds{500});
  }
}

}  // namespace

std::vector<finding> diagnose_pools(common settings, const std::vector<node_report>& reports) {
  const node_report* source = nullptr;
  for (const auto& report : reports)
    if (report.responded() && report.view.value("founded", false) && !report.pool_calls_waiting.empty() &&
        (source == nullptr || !source->view.value("majority", false)))
      source = &report;
  if (source == nullptr)
    return {};
  if (const auto level = source->view.value("level", level_with_pools); level < level_with_pools)
    return {{"pool_level", "",
             "pools need feature level " + std::to_string(level_with_pools) + ", and the cluster is at " +
                 std::to_string(level),
             "Upgrade all nodes, then raise it with quorate level."}};
  std::vector<finding> findings;
  settings.nodes = endpoint_text(source->address);
  try {
    const auto page = settled_pools(settings.cluster());
    for (const auto& pool : list_of(page, "pools")) {
      const auto earlier = findings.size();
      if (pool.contains("partitions") &&
          source->view.value("level", level_with_virtual_actors) < level_with_virtual_actors)
        findings.push_back({"pool_level", "",
                            "the virtual actors " + text_of(pool, "name") + " need feature level 9",
                            "Upgrade all nodes, then raise it with quorate level."});
      else
        check_pool(pool, findings);
      for (auto& added : std::span{findings}.subspan(earlier))
        added.subject["pool"] = text_of(pool, "name");
    }
  } catch (const std::runtime_error& e) {
    findings.push_back({"unchecked", "", std::string{"the pools were not checked: "} + e.what(),
                        "Run quorate doctor again.", true});
  }
  check_waiting_calls(reports, findings);
  return findings;
}

}  // namespace quorate::cli
