// SPDX-License-Identifier: BSD-3-Clause
// The subcommands for the nodes' programs, and for faults of their handlers.
#include "runtime/cli/command.hpp"
#include "runtime/cli/doctor/program_diagnosis.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/cli/verbs.hpp"

#include <algorithm>
#include <functional>
#include <thread>

namespace quorate::cli {

namespace {

/// A node aborts no younger call.
constexpr std::chrono::seconds aborted_calls_age_min{1};

/// Throws if no node responds.
std::vector<node_report> survey_programs(const common& settings) {
  auto reports = survey_cluster(settings);
  if (std::ranges::any_of(reports, &node_report::responded))
    return reports;
  auto to = settings.cluster();
  ask(to, {"GET", "/programs"});
  throw std::runtime_error{reports.front().error};
}

using fault_finder = std::function<std::vector<finding>(std::vector<node_report>)>;

fault_finder faults_of_kind(std::vector<std::string_view> checks) {
  return [checks = std::move(checks)](const std::vector<node_report>& reports) {
    auto faults = diagnose_programs(reports, aborted_calls_age_min);
    std::erase_if(faults, [&](const finding& one) { return std::ranges::count(checks, one.check) == 0; });
    return faults;
  };
}

fault_finder disputes_open_to(std::string winner) {
  return [winner = std::move(winner)](std::vector<node_report> reports) {
    for (auto& node : reports) {
      if (!node.programs.is_object())
        continue;
      for (auto& group : node.programs["groups"]) {
        const auto& possible = list_of(group, "possible_winners");
        group["undecided"] = std::find(possible.begin(), possible.end(), winner) != possible.end();
      }
    }
    return faults_of_kind({program_checks::undecided})(std::move(reports));
  };
}

void post_to_nodes(common settings, const std::vector<node_report>& reports, const std::string& target) {
  for (const auto& node : reports) {
    if (!node.programs.is_object())
      continue;
    settings.nodes = endpoint_text(node.address);
    auto to = settings.cluster();
    try {
      ask(to, {"POST", target, {}, {}, false, repetition::no_retry});
    } catch (const refused&) {
      throw;
    } catch (const std::runtime_error&) {
      continue;  // it may have ended as it was told to; the next survey shows what is left
    }
  }
}

/// Sends the request to all nodes until these faults are gone, and prints them.
int repair_faults(const invocation& args, const std::string& target, const fault_finder& find_faults,
                  const std::string& without_fault) {
  const auto settings = args.settings();
  auto reports = survey_programs(settings);
  const auto faults = find_faults(reports);
  if (faults.empty())
    throw refusal(404, without_fault);
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::milliseconds{settings.timeout_ms};
  const auto is_old = [&](const finding& one) {
    return one.check == program_checks::hang ||
           std::ranges::count(faults, one.message, &finding::message) > 0;
  };
  for (auto left = faults; std::ranges::any_of(left, is_old); left = find_faults(reports)) {
    if (std::chrono::steady_clock::now() >= deadline)
      throw std::runtime_error{"the request was sent, but this still holds: " + left.front().message};
    post_to_nodes(settings, reports, target);
    std::this_thread::sleep_for(std::chrono::milliseconds{250});
    reports = survey_cluster(settings);
  }
  if (args.as_json())
    print_object({{"count", faults.size()}});
  else
    for (const auto& one : faults)
      print_record({"ended", one.message});
  return done;
}

int run_program_status(const invocation& args) {
  const auto reports = survey_programs(args.settings());
  const auto faults = diagnose_programs(reports, aborted_calls_age_min);
  nlohmann::json result{{"nodes", nlohmann::json::array()}, {"findings", nlohmann::json::array()}};
  table rows{{"NODE", "PROGRAM", "GROUPS", "CONFIRMING"}};
  for (const auto& node : reports) {
    const auto& groups = list_of(node.programs, "groups");
    const auto confirming = std::count_if(
        groups.begin(), groups.end(), [](const auto& one) { return one.value("confirms_results", false); });
    const auto program = node.programs.is_object() ? text_of(node.programs, "program") : "-";
    rows.push_back({node.name(), node.responded() ? program : "unreachable", std::to_string(groups.size()),
                    std::to_string(confirming)});
    result["nodes"].push_back(
        {{"name", node.name()}, {"responded", node.responded()}, {"programs", node.programs}});
  }
  for (const auto& one : faults)
    result["findings"].push_back({{"check", one.check}, {"message", one.message}, {"remedy", one.remedy}});
  print_listing(args.as_json(), result.dump(), rows);
  if (!args.as_json())
    for (const auto& one : faults)
      print("\n" + escaped(one.message) + "\n  remedy: " + escaped(one.remedy) + "\n");
  return std::ranges::contains(faults, program_checks::release, &finding::check) ? failed : done;
}

int run_program_abort(const invocation& args) {
  return repair_faults(args, "/programs/abort", faults_of_kind({program_checks::hang}),
                       "No handler has been running for a second, and no query for five.");
}

int run_program_force(const invocation& args) {
  return repair_faults(args, "/programs/force", faults_of_kind({program_checks::missing_voter}),
                       "No result waits for a missing member.");
}

int run_program_resume(const invocation& args) {
  return repair_faults(
      args, "/programs/resume",
      faults_of_kind({program_checks::suspension, program_checks::crash, program_checks::dispute}),
      "There is no suspension or dispute.");
}

int run_program_winner(const invocation& args) {
  const auto node = args.text("node");
  return repair_faults(args, "/programs/winner" + parameters({{"node", node}}), disputes_open_to(node),
                       "There is no undecided dispute that " + node +
                           " can win. The winner must be up, and have executed the "
                           "disputed command; see quorate program status.");
}

}  // namespace

void add_program_commands(command& root) {
  auto& program =
      root.add("program", "Show the nodes' programs, and deal with handlers that crash, hang or differ",
               "quorate program status");
  program.add("status", "Show each node's program, and the faults of handlers", "quorate program status", {},
              run_program_status);
  program.add("abort", "Refuse the calls that hang; the nodes that run them restart", "quorate program abort",
              {}, run_program_abort);
  program.add(
      "force",
      "Refuse a crashing command without a missing member; a result that only it has acknowledged may change",
      "quorate program force", {}, run_program_force);
  program.add(
      "resume",
      "End all suspensions and clear all disputes; a call that still crashes restarts the nodes again",
      "quorate program resume", {}, run_program_resume);
  program.add("winner", "Keep one node's state where replicas differ without a majority",
              "quorate program winner n1", {text_value("node", "The node whose state is kept").required()},
              run_program_winner);
}

}  // namespace quorate::cli
