// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/doctor/program_diagnosis.hpp"

#include "actors/suspension_limits.hpp"
#include "actors/wording.hpp"

#include <algorithm>

namespace quorate::cli {

namespace {

std::string handler_call_text(const nlohmann::json& call) {
  const auto key =
      call.contains("key_base64") ? "base64:" + text_of(call, "key_base64") : text_of(call, "key");
  const auto with_key = key.empty() ? "" : " with the key \"" + key + "\"";
  if (text_of(call, "actor").empty())
    return "a request to the state machine" + with_key;
  return "the message " + text_of(call, "message") + " of the actor " + text_of(call, "actor") + with_key;
}

std::string program_group_text(const nlohmann::json& group) {
  const auto keyspace = text_of(group, "keyspace");
  return keyspace.empty() ? "group 0" : "shard " + text_of(group, "shard") + " of the keyspace " + keyspace;
}

std::string consequence_of(const std::string& scope) {
  return scope == "none"
             ? "; calls of this type now run in a probe first, and those that crash there are refused"
         : scope == "clients" ? ", and is suspended for all keys, except in timers and actors' messages"
         : scope == "all"     ? ", and is suspended for all keys"
                              : ", and is suspended";
}

class program_diagnosis {
public:
  explicit program_diagnosis(std::chrono::seconds hang_min) : hang_min_(hang_min) {}

  void check(const node_report& node) {
    for (const auto& group : list_of(node.programs, "groups")) {
      check_faults(group);
      check_progress(node, group);
      for (const auto& member : list_of(group, "members"))
        if (group.value("programs_differ", false) && !text_of(member, "program").empty())
          nodes_by_program_[text_of(member, "program")].insert(text_of(member, "name"));
    }
    for (const auto& query : list_of(node.programs, "queries"))
      add(program_checks::suspension, node.name(), {}, query,
          handler_call_text(query) + " has crashed " + node.name() + " outside a command" +
              (node.programs.value("has_probes", false) && !text_of(query, "actor").empty()
                   ? ""
                   : ", and is suspended there"),
          after_fix);
    for (const auto& query : list_of(node.programs, "slow_queries"))
      add(program_checks::hang, node.name(), {}, query,
          handler_call_text(query) + " is a query that has been running on " + node.name() + " for " +
              span_text(query.value("running_s", std::uint64_t{0})),
          if_it_hangs);
  }

  [[nodiscard]] std::vector<finding> finish() && {
    std::string sides;
    for (const auto& [program, nodes] : nodes_by_program_)
      sides +=
          (sides.empty() ? "" : "; ") + program + " on " + listed(std::vector(nodes.begin(), nodes.end()));
    if (!sides.empty())
      findings_.push_back(
          {std::string{program_checks::differing}, "",
           "the members run different programs, so a majority confirms each result: " + sides,
           "Finish the rollout, or remove a member that is gone. If the builds are meant to be equal, "
           "set cluster.program-id.",
           true});
    return std::move(findings_);
  }

private:
  static constexpr std::string_view after_fix =
      "The nodes' logs have the cause. Roll out a program with the fix, and retry any dead letters. To try "
      "again without a fix, run quorate program resume.";
  static constexpr std::string_view if_it_hangs = "If it hangs, run quorate program abort.";

  void check_faults(const nlohmann::json& group) {
    const auto where = program_group_text(group);
    // It tells a fault that has returned from the one that `program resume` has ended.
    const auto at_index = [](const nlohmann::json& call) { return " at index " + text_of(call, "index"); };
    for (const auto& call : list_of(group, "suspensions"))
      add(program_checks::suspension, "", group, call,
          handler_call_text(call) + " has crashed or hung in " + where + at_index(call) +
              consequence_of(text_of(call, "scope")),
          after_fix);
    if (!group.value("shows_only_confirmed", false))
      check_suspended_types(group);
    for (const auto& call : list_of(group, "crashes"))
      add(program_checks::crash, text_of(call, "node"), group, call,
          handler_call_text(call) + " has crashed or hung only on " + text_of(call, "node") + ", in " +
              where + at_index(call) + "; that node now takes the others' results there",
          "Check that machine and its settings, and look for undefined behaviour in the handler. Then run "
          "quorate program resume.");
    for (const auto& call : list_of(group, "disputes"))
      add(program_checks::dispute, "", group, call,
          handler_call_text(call) + " has had different results on different nodes, in " + where +
              at_index(call) + "; a majority now confirms each result there",
          "Look for a clock, a random number or a global variable in the handler, and roll out the fix. If "
          "a disk was at fault instead, or a setting differed between the nodes, correct that and run "
          "quorate program resume.");
    if (group.value("undecided", false))
      add(program_checks::undecided, "", group, {},
          "the replicas of " + where + " differ, and no majority agrees, so its results wait",
          "Start the missing members. If they are gone, keep the state of one of these with quorate program "
          "winner NODE: " +
              joined(group, "possible_winners") + "." +
              (group.value("shows_only_confirmed", false)
                   ? ""
                   : " What only the others have acknowledged is lost."));
  }

  void check_suspended_types(const nlohmann::json& group) {
    std::map<std::string, std::size_t> keys_by_type;
    for (const auto& call : list_of(group, "suspensions"))
      if (!text_of(call, "actor").empty() && call.value("scope", "key") == "key")
        ++keys_by_type[handler_call_text({{"actor", call["actor"]}, {"message", text_of(call, "message")}})];
    for (const auto& [type, keys] : keys_by_type)
      if (keys >= suspended_keys_for_clients)
        add(program_checks::suspension, "", group, {},
            type + " is suspended for all keys of " + program_group_text(group) +
                (keys >= suspended_keys_for_all ? "" : ", except in timers and actors' messages"),
            after_fix);
  }

  void check_progress(const node_report& node, const nlohmann::json& group) {
    const auto where = program_group_text(group);
    if (const auto call = group.find("slow_call");
        call != group.end() && call->value("running_s", std::int64_t{0}) >= hang_min_.count())
      add(program_checks::hang, node.name(), group, *call,
          handler_call_text(*call) + " has been running on " + node.name() + " for " +
              span_text(call->value("running_s", std::uint64_t{0})) + ", and " + where + " waits for it",
          if_it_hangs);
    if (const auto call = group.find("failed_sample"); call != group.end())
      add(program_checks::release, node.name(), group, *call,
          handler_call_text(*call) + " crashes the program of " + node.name() + ", but not that of " + where,
          "Roll this node back, and give this program to no other.");
    if (const auto missing = joined(group, "waits_for"); !missing.empty())
      add(program_checks::missing_voter, "", group, {},
          where + " waits for " + missing + ", which may have executed a command that the others cannot",
          "Start " + missing + ". If that is impossible, run quorate program force; a result that only " +
              missing + " has acknowledged may then change.");
  }

  void add(std::string_view check, std::string node, const nlohmann::json& group, const nlohmann::json& call,
           std::string message, std::string_view remedy) {
    if (!seen_.insert(message).second)
      return;
    findings_.push_back({std::string{check}, std::move(node), std::move(message), std::string{remedy}, false,
                         group.is_object() ? text_of(group, "keyspace") : ""});
    if (const auto actor = text_of(call, "actor"); !actor.empty())
      findings_.back().subject["actor"] = actor;
  }

  std::chrono::seconds hang_min_;
  std::vector<finding> findings_;
  std::set<std::string> seen_;
  std::map<std::string, std::set<std::string>> nodes_by_program_;
};

}  // namespace

std::vector<finding> diagnose_programs(const std::vector<node_report>& reports,
                                       std::chrono::seconds hang_min) {
  program_diagnosis diagnosis{hang_min};
  for (const auto& node : reports)
    diagnosis.check(node);
  return std::move(diagnosis).finish();
}

}  // namespace quorate::cli
