// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/actor_diagnosis.hpp"

#include <map>

namespace quorate::cli {

namespace {

/// A finding of one replica. Those with the same subject describe the same thing.
struct actor_symptom {
  std::string subject;
  std::int64_t size = 0;
  finding found;
};

std::string delay_text(std::int64_t ms) {
  const auto seconds = ms / 1'000;
  return seconds < 120       ? std::to_string(seconds) + " s"
         : seconds < 7'200   ? std::to_string(seconds / 60) + " min"
         : seconds < 172'800 ? std::to_string(seconds / 3'600) + " h"
                             : std::to_string(seconds / 86'400) + " days";
}

std::vector<actor_symptom> symptoms_of_group(const nlohmann::json& group, std::int64_t delay_ms_max) {
  const auto keyspace = text_of(group, "keyspace");
  const auto place =
      keyspace.empty() ? "group 0" : "shard " + text_of(group, "shard") + " of keyspace " + keyspace;
  const auto option = keyspace.empty() ? "" : " --keyspace=" + keyspace;
  const auto number = [](const nlohmann::json& object, const char* name) {
    return object.value(name, std::int64_t{0});
  };
  std::vector<actor_symptom> symptoms;
  const auto add = [&](const std::string& check, const std::string& about, std::int64_t size,
                       std::string message, std::string remedy, bool is_warning) {
    symptoms.push_back({keyspace + "/" + check + "/" + about,
                        size,
                        {check, "", std::move(message), std::move(remedy), is_warning, keyspace}});
  };
  if (const auto ahead = number(group, "time_ahead_ms"); ahead > delay_ms_max)
    add("actor_time", "", ahead,
        "the actors' time in " + place + " is " + delay_text(ahead) + " ahead, and stands still",
        "Correct the nodes' clocks, then run quorate actor reset-time" + option + ".", false);
  if (const auto overdue = number(group, "timer_overdue_ms"); overdue > delay_ms_max)
    add("actor_timers", "", overdue, "a timer in " + place + " has been due for " + delay_text(overdue),
        "Check that the group has a majority and disk space; see quorate actor timers" + option + ".", false);
  for (const auto& message : list_of(group, "oldest_messages"))
    if (const auto age = number(message, "age_ms"); age > delay_ms_max) {
      const auto target =
          text_of(message, "keyspace").empty() ? "group 0" : "keyspace " + text_of(message, "keyspace");
      add("actor_messages", text_of(message, "actor"), age,
          std::string{"a message from "}
              .append(place)
              .append(" to the actor ")
              .append(text_of(message, "actor"))
              .append(" in ")
              .append(target)
              .append(" has waited for ")
              .append(delay_text(age)),
          std::string{"Check that "}
              .append(target)
              .append(" exists and has a majority and disk space; see quorate actor outbox")
              .append(option)
              .append("."),
          false);
    }
  for (const auto& consumer : list_of(group, "consumers"))
    if (const auto lag = number(consumer, "lag_ms"); lag > delay_ms_max)
      add("actor_consumers", text_of(consumer, "actor") + "/" + text_of(consumer, "name"), lag,
          "the consumer " + text_of(consumer, "name") + " of the actor " + text_of(consumer, "actor") +
              " is " + delay_text(lag) + " behind in " + place,
          "Run its worker, or remove it with quorate actor consumers delete" + option + ".", true);
  if (const auto dead = number(group, "dead_letters"); dead > 0)
    add("actor_dead_letters", "", dead,
        place + " has " + count_text(static_cast<std::size_t>(dead), "dead letter"),
        "Review quorate actor dead-letters" + option + ", then retry or delete them.", true);
  for (const auto& actor : list_of(group, "misplaced"))
    add("actor_placement", actor.get<std::string>(), 0,
        place + " holds data of the actor " + actor.get<std::string>() +
            ", whose class names another keyspace",
        "Read it through a handle for that group, move it, and clear it there.", true);
  return symptoms;
}

}  // namespace

std::vector<finding> diagnose_actors(const std::vector<node_report>& reports,
                                     std::chrono::milliseconds delay_max) {
  std::map<std::pair<std::string, std::string>, std::vector<actor_symptom>> agreed;  // by keyspace and shard
  for (const auto& report : reports)
    for (const auto& group : list_of(report.actors, "groups")) {
      auto symptoms = symptoms_of_group(group, delay_max.count());
      const auto [known, is_first] =
          agreed.try_emplace({text_of(group, "keyspace"), text_of(group, "shard")}, symptoms);
      if (!is_first)
        std::erase_if(known->second, [&](const actor_symptom& one) {
          return std::ranges::count(symptoms, one.subject, &actor_symptom::subject) == 0;
        });
    }
  std::map<std::string, std::vector<const actor_symptom*>> by_subject;
  for (const auto& [group, symptoms] : agreed)
    for (const auto& one : symptoms)
      by_subject[one.subject].push_back(&one);
  std::vector<finding> findings;
  for (const auto& [subject, all] : by_subject) {
    findings.push_back(std::ranges::max(all, {}, &actor_symptom::size)->found);
    if (all.size() > 1)
      findings.back().message += "; likewise in " + count_text(all.size() - 1, "other shard");
  }
  return findings;
}

}  // namespace quorate::cli
