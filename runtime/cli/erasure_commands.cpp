// SPDX-License-Identifier: BSD-3-Clause
// `quorate erase` and `quorate purge`.
#include "runtime/cli/actor_scopes.hpp"
#include "runtime/cli/doctor/cluster_survey.hpp"
#include "runtime/cli/group_repairs.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/cli/verbs.hpp"

#include <map>
#include <set>
#include <thread>

namespace quorate::cli {

namespace {

int run_erase(const invocation& args) {
  if (args.has("key") == args.has("--prefix"))
    throw std::invalid_argument{"name either a key or --prefix"};
  if (args.text(args.has("key") ? "key" : "--prefix").empty())
    throw std::invalid_argument{"the key or prefix is empty"};
  const auto settings = actor_settings(args);
  const auto root = "/actors/" + args.segment("actor");
  if (args.has("--prefix"))
    return print_repaired(
        args, repair_groups(settings, "DELETE",
                            with_parameter(root + "/entities", "prefix", args.text("--prefix")), {}));
  auto to = settings.cluster();
  return print_repaired(
      args, repair_group(to, settings, "DELETE", with_parameter(root + "/entity", "key", args.text("key"))));
}

/// Asks the nodes of a cluster until each has finished a purge.
class purge_watch {
public:
  purge_watch(common settings, std::string id) : settings_(std::move(settings)), id_(std::move(id)) {}

  /// Finds the nodes, which may join or leave meanwhile.
  void survey() {
    auto reports = survey_cluster(settings_);
    if (std::ranges::none_of(reports, &node_report::responded))
      return;
    addresses_.clear();
    for (const auto& report : reports)
      for (const auto* list : {"members", "observers"})
        for (const auto& node : list_of(report.view, list))
          addresses_.try_emplace(text_of(node, "name"));
    for (const auto& report : reports)
      if (report.responded())
        addresses_[report.name()] = endpoint_text(report.address);
  }

  /// Returns what the unfinished nodes wait for.
  std::vector<std::string> ask_nodes() {
    std::vector<std::string> obstacles;
    if (addresses_.empty())
      obstacles.emplace_back("no node responds");
    for (const auto& [name, address] : addresses_)
      if (const auto obstacle = finished_.contains(name) ? "" : ask_node(name, address); !obstacle.empty())
        obstacles.push_back(name + ": " + obstacle);
    return obstacles;
  }

  /// The nodes that are done, with the copies that they have kept.
  [[nodiscard]] const std::map<std::string, nlohmann::json>& finished() const { return finished_; }

private:
  std::string ask_node(const std::string& name, const std::string& address) {
    constexpr auto absent =
        "it does not respond; start it, or remove it from the cluster and destroy its disk";
    if (address.empty())
      return absent;
    auto node = settings_;
    node.nodes = address;
    auto to = node.cluster();
    try {
      const auto progress =
          parse_object(ask(to, {"POST", "/purge?id=" + id_, {}, {}, false, repetition::no_retry}).body);
      if (progress.value("done", false))
        finished_[name] = list_of(progress, "kept");
      return text_of(progress, "waiting");
    } catch (const refused& e) {
      if (e.error == "forbidden" || e.error == "not_found")
        throw;
      return e.what();
    } catch (const std::runtime_error&) {
      return absent;
    }
  }

  common settings_;
  std::string id_;
  std::map<std::string, std::string> addresses_;  ///< by name; empty for a node that does not respond
  std::map<std::string, nlohmann::json> finished_;
};

int report_obstacles(const std::vector<std::string>& obstacles) {
  for (const auto& obstacle : obstacles)
    print_note("waiting for " + obstacle);
  print_note("the purge is not done; repeat the command");
  return failed;
}

int report_purge(const invocation& args, const purge_watch& watch) {
  auto nodes = nlohmann::json::array();
  auto has_copies = false;
  for (const auto& [name, kept] : watch.finished()) {
    nodes.push_back({{"name", name}, {"kept", kept}});
    for (const auto& copy : kept)
      print_note(name + " keeps a copy of earlier data in " + copy.get<std::string>() +
                 "; delete it from its data directory");
    has_copies = has_copies || !kept.empty();
  }
  if (args.as_json())
    print_object({{"nodes", nodes}});
  else
    for (const auto& [name, kept] : watch.finished())
      print_record({name, kept.empty() ? "purged" : "purged, except for its copies"});
  return has_copies ? failed : done;
}

int run_purge(const invocation& args) {
  using clock = std::chrono::steady_clock;
  constexpr std::chrono::seconds survey_every{5};
  const auto began = clock::now();
  const auto settings = args.settings();
  auto to = settings.cluster();
  const auto id = parse_object(ask(to, {"POST", "/actors/purge"}).body).at("id").dump();
  purge_watch watch{settings, id};
  std::vector<std::string> obstacles;
  std::set<std::string> told;
  for (auto next_survey = began;; std::this_thread::sleep_for(std::chrono::milliseconds{200})) {
    if (clock::now() >= next_survey) {
      for (const auto& obstacle : obstacles)
        if (told.insert(obstacle).second)
          print_note("waiting for " + obstacle);
      // Again each time, for keyspaces that have been created or restored since.
      for (const auto& scope : actor_scopes(args))
        if (!scope.keyspace.empty())
          repair_groups(scope, "POST", "/actors/purge?id=" + id, {});
      watch.survey();
      next_survey = clock::now() + survey_every;
    }
    obstacles = watch.ask_nodes();
    if (obstacles.empty())
      return report_purge(args, watch);
    if (clock::now() - began >= std::chrono::milliseconds{args.number("--max-wait")})
      return report_obstacles(obstacles);
  }
}

}  // namespace

void add_erasure_commands(command& root) {
  root.add_data("erase", "Erase an entity or an ended run with its events, and print how many there were",
                "quorate erase stock lamp",
                {text_value("actor", "Name of the actor or workflow").required(),
                 text_value("key", "Key of the entity or run"),
                 text_value("--prefix", "Instead, erase all whose keys begin with this")},
                run_erase);
  root.add("purge", "Remove the data of erased keys from the files of all nodes, and wait until it is gone",
           "quorate purge",
           {duration_value("--max-wait", "Fail if it takes longer").by_default("3600000").between(1)},
           run_purge);
}

}  // namespace quorate::cli
