// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/doctor/queue_diagnosis.hpp"

#include "actors/wording.hpp"
#include "runtime/cli/requests/value_texts.hpp"
#include "runtime/cli/requests/workflow_lists.hpp"

#include <algorithm>
#include <map>
#include <thread>

namespace quorate::cli {

namespace {

using nlohmann::json;

// For each workflow and keyspace:
constexpr std::size_t queue_findings_max = 10;
constexpr std::uint64_t examined_runs_max = 1'000;
constexpr std::size_t task_lookups_max = 1'000;

/// The time that a run's offer gets to reach its queue.
constexpr std::chrono::milliseconds offer_grace{1'000};

class queue_examiner {
public:
  queue_examiner(const common& settings, const std::string& workflow, std::chrono::milliseconds delay_max)
      : settings_(settings), workflow_(workflow), to_(settings.cluster()),
        waited_ms_min_(static_cast<std::uint64_t>(std::max<std::int64_t>(delay_max.count(), 1))) {}

  void check_queue(const json& queue) {
    const auto name = text_of(queue, "name");
    const auto subject = "the queue " + quorate::quoted(name) + " of the workflow " + workflow_;
    const auto set = "quorate queue set " + workflow_arguments(settings_, workflow_) + " " + shell_word(name);
    if (queue.value("full", false))
      add("queue_full", name,
          subject + " is full with " + count_text(queue.value("waiting", std::size_t{0}), "waiting task") +
              " in " + size_text(queue.value("bytes", std::uint64_t{0})) + ", so clients cannot start runs",
          "Add workers, or raise its limits with " + set + ".", false);
    const auto oldest_ms = oldest_ms_[name] = queue.value("oldest_ms", std::uint64_t{0});
    if (queue.at("waiting") == 0 || oldest_ms < waited_ms_min_)
      return;
    const auto oldest = "; its oldest task, of the run \"" + text_of(queue, "oldest_key") +
                        "\", has waited for " + span_text(oldest_ms / 1000);
    if (is_queue_paused(queue))
      return add("queue_paused", name, subject + " is paused" + oldest,
                 "Run " + set + " --concurrency=none, or with a number.", true);
    for (const auto& type : list_of(queue, "types"))
      if (type.at("waiting") != 0 && type.at("workers") == 0)
        add("workflow_tasks", name, subject + " has no worker for " + text_of(type, "name") + oldest,
            "Start a worker for this type and queue.", true);
  }

  /// \pre `check_queue` has seen all queues
  void check_open_tasks() {
    const auto suspects = runs_with_unqueued_tasks();
    if (!suspects.empty())
      std::this_thread::sleep_for(offer_grace);
    for (const auto& [run, token] : suspects) {
      const auto& step = run.at("waiting");
      // In this order, a task that ends meanwhile is no finding.
      if (is_queued(step, token) || !is_awaited(token))
        continue;
      add("workflow_tasks", text_of(step, "queue"),
          "the run \"" + text_of(run, "key") + "\" of the workflow " + workflow_ + " has waited for " +
              span_text(step.value("waited_ms", std::uint64_t{0}) / 1000) + " in " + text_of(step, "step") +
              ", but the queue " + quorate::quoted(text_of(step, "queue")) + " lacks that task",
          "Run quorate workflow retry " + workflow_arguments(settings_, workflow_) +
              " --resend with the key.",
          false);
    }
  }

  /// Returns the first findings, problems before warnings.
  [[nodiscard]] std::vector<finding> findings() && {
    std::ranges::stable_sort(findings_, {}, &finding::is_warning);
    if (findings_.size() > queue_findings_max) {
      const auto omitted = findings_.size() - queue_findings_max;
      findings_.resize(queue_findings_max);
      findings_.back().message += "; this workflow's queues have " + count_text(omitted, "further finding");
    }
    return std::move(findings_);
  }

private:
  void add(std::string check, const std::string& queue, std::string message, std::string remedy,
           bool is_warning) {
    findings_.push_back({std::move(check),
                         "",
                         std::move(message),
                         std::move(remedy),
                         is_warning,
                         settings_.keyspace,
                         {{"workflow", workflow_}, {"queue", queue}}});
  }

  /// Returns each run with the token of one such task.
  std::vector<std::pair<json, std::string>> runs_with_unqueued_tasks() {
    std::vector<std::pair<json, std::string>> found;
    std::size_t lookups = 0;
    for (const auto& run : fetch_runs(
             settings_, workflow_, {{"task_waited_ms", std::to_string(waited_ms_min_)}}, examined_runs_max)) {
      const auto step = run.value("waiting", json::object());
      // A task behind the oldest one of its queue would be waiting anyway.
      if (step.value("waited_ms", std::uint64_t{0}) < oldest_ms_[text_of(step, "queue")])
        continue;
      for (const auto& token : list_of(step, "queued_tasks")) {
        if (++lookups > task_lookups_max || found.size() > queue_findings_max)
          return found;
        if (!is_queued(step, token.get<std::string>())) {
          found.emplace_back(run, token.get<std::string>());
          break;
        }
      }
    }
    return found;
  }

  json query(const std::string& route) {
    return parse_object(ask(to_, {"GET", settings_.scoped("/workflows/" + workflow_ + route)}).body);
  }

  bool is_queued(const json& step, const std::string& token) {
    return query("/queue" + parameters({{"queue", text_of(step, "queue")}, {"task", token}}))
        .value("queued", true);
  }

  /// Whether the run waits for a worker to take this attempt.
  bool is_awaited(const std::string& token) {
    const auto state = query("/tasks" + parameters({{"task", token}}));
    return !state.value("abandoned", true) && !state.value("running", false);
  }

  const common& settings_;
  const std::string& workflow_;
  endpoints to_;
  std::uint64_t waited_ms_min_;
  std::map<std::string, std::uint64_t> oldest_ms_;  ///< by queue
  std::vector<finding> findings_;
};

/// Whether all replicas of some group in the keyspace have a late message to the workflow, which may be an offer.
bool may_offers_be_late(const std::vector<node_report>& reports, const std::string& keyspace,
                        const std::string& workflow) {
  const auto is_late = [&](const json& message) {
    return text_of(message, "actor") == workflow &&
           message.value("age_ms", std::int64_t{0}) >= offer_grace.count();
  };
  std::map<std::string, bool> by_shard;
  for (const auto& report : reports)
    for (const auto& group : list_of(report.actors, "groups"))
      if (text_of(group, "keyspace") == keyspace) {
        const auto& messages = list_of(group, "oldest_messages");
        auto& agreed = by_shard.try_emplace(text_of(group, "shard"), true).first->second;
        agreed = agreed &&
                 (group.value("paused", false) || std::any_of(messages.begin(), messages.end(), is_late));
      }
  return std::ranges::any_of(by_shard, [](const auto& shard) { return shard.second; });
}

}  // namespace

void check_queues(const common& settings, const std::string& workflow,
                  const std::vector<node_report>& reports, std::chrono::milliseconds delay_max,
                  std::vector<finding>& findings) {
  queue_examiner examiner{settings, workflow, delay_max};
  for (const auto& queue : fetch_queues(settings, workflow))
    examiner.check_queue(queue);
  // The checks of actors report a paused group and late messages.
  if (!may_offers_be_late(reports, settings.keyspace, workflow))
    examiner.check_open_tasks();
  std::ranges::move(std::move(examiner).findings(), std::back_inserter(findings));
}

std::vector<finding> diagnose_outdated_workers(const std::vector<node_report>& reports) {
  std::set<std::pair<std::string, std::string>> consumers;
  for (const auto& report : reports)
    for (const auto& worker : list_of(report.actors, "outdated_workers"))
      consumers.emplace(text_of(worker, "workflow"), text_of(worker, "consumer"));
  std::vector<finding> findings;
  findings.reserve(consumers.size());
  for (const auto& [workflow, consumer] : consumers)
    findings.push_back(
        {"outdated_worker",
         "",
         "a worker of the consumer " + quorate::quoted(consumer) + " of the workflow " + workflow +
             " reads tasks as events, so the feature level does not rise by itself",
         "Replace it with a worker of this release before you raise the level, or it will get no more "
         "tasks. A worker over plain HTTP must then claim them from their queue.",
         true,
         "",
         {{"workflow", workflow}, {"consumer", consumer}}});
  return findings;
}

}  // namespace quorate::cli
