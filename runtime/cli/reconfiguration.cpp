// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/reconfiguration.hpp"

#include "runtime/cli/doctor/diagnosis.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/cli/requests/keyspace_info.hpp"

#include <nlohmann/json.hpp>

#include <thread>
#include <utility>

namespace quorate::cli {

namespace {

using nlohmann::json;
using std::chrono::milliseconds;
using std::chrono::steady_clock;

constexpr milliseconds change_wait_default{600'000};
constexpr milliseconds change_poll_interval{200};
constexpr milliseconds majority_check_interval{5'000};

/// Returns the node's report on an accepted change, or nothing if it has restarted or does not respond.
std::optional<json> report_on_change(endpoints& node, const std::string& id) {
  try {
    const auto response = node.ask({"GET", "/cluster/changes/" + percent_encoded(id)});
    return response.status == 200 ? std::optional{parse_object(response.body)} : std::nullopt;
  } catch (const unreachable&) {
    return std::nullopt;
  }
}

/// Returns what the request would have returned, had it waited, with the fields in the same order.
std::string completed_change(endpoints& node) {
  const auto view = parse_object(ask(node, {"GET", "/cluster"}).body);
  nlohmann::ordered_json result{{"status", "success"}, {"state", "closed"}};
  result["epoch"] = view.at("epoch").get<std::uint64_t>();
  result["protocol"] = text_of(view, "protocol");
  result["members"] = nlohmann::ordered_json::array();
  for (const auto& member : list_of(view, "members"))
    result["members"].push_back(text_of(member, "name"));
  return result.dump();
}

std::string step_text(const json& report) {
  auto step = text_of(report, "state");
  std::ranges::replace(step, '_', ' ');
  const auto detail = text_of(report, report.contains("detail") ? "detail" : "message");
  return detail.empty() ? step : step + ": " + detail;
}

/// Returns the step of a removal that waits for shard replicas to move away from `node`.
std::string drain_step_text(endpoints& cluster, const json& report, const std::string& node) {
  try {
    const auto left = drain_progress(parse_keyspaces(local_keyspaces(cluster)), node);
    return left.empty() ? step_text(report) : "draining: " + left;
  } catch (const unreachable&) {
    return step_text(report);
  }
}

/// Returns the cause and the remedy if the node in use reports that it has no majority.
std::optional<std::string> missing_majority(endpoints& cluster) {
  try {
    const auto view =
        parse_object(cluster.ask({"GET", "/cluster", {}, {}, false, repetition::no_retry}).body);
    if (view.value("majority", true))
      return std::nullopt;
    return text_of(view, "node") +
           " reaches no majority, which every change needs: start the missing members "
           "on their old data directories, or, if these are lost, recover with " +
           (is_etcd_mode(view) ? "etcd --force-new-cluster" : "node_runtime --force-new-epoch") +
           " (see quorate doctor)";
  } catch (const std::runtime_error&) {
    return std::nullopt;
  }
}

/// Returns when to check again, which is never after a warning.
steady_clock::time_point warn_without_majority(endpoints& cluster, progress_line& progress) {
  const auto cause = missing_majority(cluster);
  if (!cause)
    return steady_clock::now() + majority_check_interval;
  progress.clear();
  print_note("still waiting: " + *cause);
  return steady_clock::time_point::max();
}

}  // namespace

request resumable_change(const invocation& args, request change) {
  // The node responds with 202 well before this client would give up on it.
  const auto slice = std::clamp<std::uint64_t>(args.number("--timeout") / 2, 1, 2'500);
  change.target.append(change.target.contains('?') ? "&" : "?")
      .append("timeout_ms=")
      .append(std::to_string(slice));
  // Repeating a change resumes it. That is also how it is followed after its node has restarted.
  change.repeat = repetition::harmless;
  change.long_answer = true;
  return change;
}

std::string reconfigure(const invocation& args, request change) {
  const auto settings = args.settings();
  auto cluster = settings.cluster();
  const auto began = steady_clock::now();
  const auto wait = args.has("--wait") ? milliseconds{args.number("--wait")} : change_wait_default;
  // A node that has just been started needs a moment to connect, but a mistyped name should fail soon.
  const auto wait_for_node = args.has("--wait") ? wait : milliseconds{settings.timeout_ms};
  change.target +=
      parameters({{"expect", args.text("--expect")}, {"force", args.has("--force") ? "true" : ""}});
  change = resumable_change(args, std::move(change));

  progress_line progress;
  std::string step;
  std::string id;
  auto majority_check_at = began + majority_check_interval;
  auto resuming = false;
  std::optional<endpoints> coordinator;
  for (;; std::this_thread::sleep_for(change_poll_interval)) {
    const auto report = coordinator ? report_on_change(*coordinator, id) : std::nullopt;
    if (report && text_of(*report, "status") == "success")
      return completed_change(*coordinator);
    if (report && text_of(*report, "status") == "failed")
      throw refused{reply{409, report->dump(), {}}};
    if (report) {
      step = step_text(*report);
    } else {
      coordinator.reset();
      reply response;
      try {
        response = cluster.ask(change);
      } catch (const unreachable& e) {
        if (step.empty())
          throw;
        throw unanswered{"the change was accepted, but its result is unknown: " + std::string{e.what()}};
      }
      if (response.status == 200)
        return response.body;
      if (response.status == 202) {
        const auto accepted = parse_object(response.body);
        step = text_of(accepted, "state") == "draining"
                   ? drain_step_text(cluster, accepted, args.text("name"))
                   : step_text(accepted);
        // Otherwise a repetition would begin the drain again after it has been cancelled.
        if (accepted.value("resumable", false) && !std::exchange(resuming, true))
          change.target += "&resume=true";
        id = text_of(accepted, "change");
        if (!id.empty())
          coordinator.emplace(cluster.current(), milliseconds{settings.timeout_ms}, settings.who);
      } else if (!step.empty() && error_code_of(response) != "precondition_failed") {
        // This rejects the repetition; the original request may still be in progress.
        throw unanswered{"the change was accepted, but its result is unknown: " +
                         std::string{refused{response}.what()} + "; check quorate member list"};
      } else if (error_code_of(response) == "not_following" && steady_clock::now() - began < wait_for_node) {
        progress.show("waiting: " + std::string{refused{response}.what()});
        continue;
      } else {
        throw refused{response};
      }
    }
    const auto elapsed = steady_clock::now() - began;
    if (elapsed >= wait)
      throw unanswered{"the change continues (" + step + "); " +
                       missing_majority(cluster).value_or("repeat the command to wait for it")};
    if (steady_clock::now() >= majority_check_at)
      majority_check_at = warn_without_majority(cluster, progress);
    progress.show(step + " (" + std::to_string(elapsed / std::chrono::seconds{1}) + " s)");
  }
}

}  // namespace quorate::cli
