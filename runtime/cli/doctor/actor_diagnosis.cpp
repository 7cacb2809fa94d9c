// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/doctor/actor_diagnosis.hpp"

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

std::int64_t number_of(const nlohmann::json& object, const char* name) {
  return object.value(name, std::int64_t{0});
}

/// Finds the symptoms in one replica's entry of /actors/status.
class group_examiner {
public:
  group_examiner(const nlohmann::json& group, std::int64_t delay_ms_max)
      : group_(group), delay_ms_max_(delay_ms_max), keyspace_(text_of(group, "keyspace")),
        place_(keyspace_.empty() ? "group 0"
                                 : "shard " + text_of(group, "shard") + " of keyspace " + keyspace_) {}

  [[nodiscard]] std::vector<actor_symptom> symptoms() && {
    if (group_.value("paused", false))
      add("actor_paused", "", 0, "the timers and messages of " + place_ + " are paused",
          "Delete those that must not run, then run " + command("resume") + ".", true);
    else
      check_delays();
    if (const auto ahead = number_of(group_, "time_ahead_ms"); ahead > delay_ms_max_)
      add("actor_time", "", ahead,
          "the actors' time in " + place_ + " is " + delay_text(ahead) + " ahead, and stands still",
          "Correct the nodes' clocks, then run " + command("reset-time") + ".", false);
    for (const auto& consumer : list_of(group_, "consumers"))
      check_consumer(consumer);
    if (const auto dead = number_of(group_, "dead_letters"); dead > 0)
      add("actor_dead_letters", "", dead,
          place_ + " has " + count_text(static_cast<std::size_t>(dead), "dead letter"),
          "Review " + command("dead-letters") + ", then retry or delete them.", true);
    for (const auto& actor : list_of(group_, "misplaced"))
      add("actor_placement", actor.get<std::string>(), 0,
          place_ + " holds data of the actor " + actor.get<std::string>() +
              ", whose class names another keyspace",
          keyspace_.empty() ? "Run quorate actor move " + actor.get<std::string>() + " with that keyspace."
                            : "Read it through a handle for that group, move it, and clear it there.",
          true, {{"actor", actor.get<std::string>()}});
    for (const auto& actor : list_of(group_, "unbound"))
      add("actor_placement", actor.get<std::string>(), 0,
          "the actor " + actor.get<std::string>() + " has no keyspace, but a second instance in " + place_ +
              ", besides the one in group 0",
          "Give its class `keyspace`: this one to keep that instance, or an empty name for group 0. To keep "
          "both, "
          "give it `in_every_keyspace`.",
          false, {{"actor", actor.get<std::string>()}});
    for (const auto& name : list_of(group_, "without_rule"))
      add("actor_placement", "rule/" + name.get<std::string>(), 0,
          "the actor " + name.get<std::string>() + " has a map or value without a split rule in " + place_ +
              ", which its handlers cannot write from feature level 10 on",
          "Declare a rule in its class's `split`. First see " +
              command("misplaced " + name.get<std::string>()) + ".",
          false, {{"actor", name.get<std::string>()}});
    return std::move(symptoms_);
  }

private:
  [[nodiscard]] std::string command(const std::string& words) const {
    return "quorate actor " + words + (keyspace_.empty() ? "" : " --keyspace=" + keyspace_);
  }

  void add(const std::string& check, const std::string& about, std::int64_t size, std::string message,
           std::string remedy, bool is_warning, decltype(finding::subject) subject = {}) {
    symptoms_.push_back(
        {keyspace_ + "/" + check + "/" + about,
         size,
         {check, "", std::move(message), std::move(remedy), is_warning, keyspace_, std::move(subject)}});
  }

  void check_delays() {
    if (const auto overdue = number_of(group_, "timer_overdue_ms"); overdue > delay_ms_max_)
      add("actor_timers", "", overdue, "a timer in " + place_ + " has been due for " + delay_text(overdue),
          "Check that the group has a majority and disk space; see " + command("timers") + ".", false);
    for (const auto& message : list_of(group_, "oldest_messages"))
      check_message(message);
  }

  void check_message(const nlohmann::json& message) {
    const auto age = number_of(message, "age_ms");
    const auto is_full = group_.value("outbox_full", false);
    if (age <= delay_ms_max_ && !is_full)
      return;
    const auto is_local = message.value("local", false);
    if (group_.value("isolated", false) && text_of(message, "keyspace") != keyspace_)
      return add("actor_isolated", "", age,
                 place_ + " is a restored copy, so its messages to other keyspaces wait",
                 "If it replaces its original, run " + command("connect") + ". Otherwise delete them; see " +
                     command("outbox") + ".",
                 true);
    const auto actor = text_of(message, "actor");
    const auto target =
        text_of(message, "keyspace").empty() ? "group 0" : "keyspace " + text_of(message, "keyspace");
    add("actor_messages", actor + (is_local ? "/local" : ""), age,
        "a message from " + place_ + " to the actor " + actor + " in " +
            (is_local ? "the same group" : target) + " has waited for " + delay_text(age) +
            (is_full ? "; with " + text_of(group_, "messages") + " waiting, commands that send are refused"
                     : ""),
        is_local
            ? "If handlers send in a loop, run " + command("pause") + ", and see " + command("inbox") + "."
            : "Check that " + target +
                  " exists, runs actors, is not paused, has finished any upgrade, and has a majority and "
                  "disk space; see " +
                  command("outbox") + ".",
        false, {{"actor", actor}});
  }

  void check_consumer(const nlohmann::json& consumer) {
    const auto lag = number_of(consumer, "lag_ms");
    const auto blocks = consumer.value("blocks_publishing", false);
    if (lag <= delay_ms_max_ && !blocks)
      return;
    add("actor_consumers",
        text_of(consumer, "actor") + "/" + text_of(consumer, "name") + (blocks ? "/blocks" : ""), lag,
        "the consumer " + text_of(consumer, "name") + " of the actor " + text_of(consumer, "actor") + " is " +
            delay_text(lag) + " behind in " + place_ +
            (blocks ? ", so commands that publish are refused" : ""),
        "Check that its worker runs and succeeds. " + command("consumers") +
            " can skip an event or delete the consumer.",
        !blocks, {{"actor", text_of(consumer, "actor")}, {"consumer", text_of(consumer, "name")}});
  }

  const nlohmann::json& group_;
  std::int64_t delay_ms_max_;
  std::string keyspace_;
  std::string place_;
  std::vector<actor_symptom> symptoms_;
};

}  // namespace

std::vector<finding> diagnose_actors(const std::vector<node_report>& reports,
                                     std::chrono::milliseconds delay_max) {
  std::map<std::pair<std::string, std::string>, std::vector<actor_symptom>> agreed;  // by keyspace and shard
  for (const auto& report : reports)
    for (const auto& group : list_of(report.actors, "groups")) {
      auto symptoms = group_examiner{group, delay_max.count()}.symptoms();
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
  if (const auto* reference = reference_report(reports))
    for (const auto& fault : list_of(reference->actors, "keyspace_faults"))
      // A program may have actors that this cluster does not use.
      findings.push_back({"actor_keyspace", "", text_of(fault, "message"), text_of(fault, "remedy"),
                          fault.value("missing", false), text_of(fault, "keyspace")});
  for (const auto& [subject, all] : by_subject) {
    findings.push_back(std::ranges::max(all, {}, &actor_symptom::size)->found);
    if (all.size() > 1)
      findings.back().message += "; likewise in " + count_text(all.size() - 1, "other shard");
  }
  return findings;
}

}  // namespace quorate::cli
