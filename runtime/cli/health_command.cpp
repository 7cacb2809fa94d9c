// SPDX-License-Identifier: BSD-3-Clause
// quorate health: a readiness probe that needs no other program.
#include "runtime/cli/command.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/cli/verbs.hpp"

#include <nlohmann/json.hpp>

#include <set>
#include <thread>

namespace quorate::cli {

namespace {

/// Returns why the node fails the probe; empty if it passes. Adds the warnings of a passed probe to `warnings`.
std::string probe_node(const common& settings, const std::string& target, std::set<std::string>& warnings) {
  try {
    auto node = settings.cluster();
    const auto response = node.ask({"GET", target, {}, {}, false, repetition::no_retry});
    if (response.status != 200)
      return refused{response}.what();
    // The etcd port responds with plain text.
    if (const auto body = nlohmann::json::parse(response.body, nullptr, false); body.contains("warnings"))
      for (const auto& warning : body.at("warnings"))
        if (warning.is_string())
          warnings.insert(warning.get<std::string>());
    return "";
  } catch (const unreachable& e) {
    return e.what();
  }
}

int run_health(const invocation& args) {
  if (args.has("--restored") && (args.has("--live") || args.has("--no-shards")))
    throw std::invalid_argument{"--restored checks the shards: omit --live and --no-shards"};
  const std::string target = args.has("--live")        ? "/livez"
                             : args.has("--no-shards") ? "/readyz"
                             : args.has("--restored")  ? "/readyz?shards=restored"
                                                       : "/readyz?shards";
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::milliseconds{args.number("--wait")};
  auto settings = args.settings();
  settings.pin = nullptr;  // Each node answers for itself.
  progress_line progress;
  table rows{{"ENDPOINT", "STATE", "REASON"}};
  auto listing = nlohmann::json::array();
  std::set<std::string> warnings;
  auto code = done;
  for (const auto& node : http_client::parse_addresses(settings.nodes)) {
    settings.nodes = endpoint_text(node);
    auto fault = probe_node(settings, target, warnings);
    while (!fault.empty() && std::chrono::steady_clock::now() < deadline) {
      progress.show(node.text() + ": " + fault);
      std::this_thread::sleep_for(std::chrono::milliseconds{200});
      fault = probe_node(settings, target, warnings);
    }
    code = fault.empty() ? code : failed;
    rows.push_back({node.text(), fault.empty() ? "ok" : "failed", fault.empty() ? "-" : fault});
    listing.push_back({{"endpoint", node.text()}, {"ok", fault.empty()}, {"reason", fault}});
  }
  progress.clear();
  for (const auto& warning : warnings)
    print_note(warning);
  if (args.as_json())
    print_object({{"healthy", code == done}, {"nodes", listing}, {"warnings", warnings}});
  else
    print_table(rows);
  return code;
}

}  // namespace

void add_health_command(command& root) {
  root.add("health", "Check that each endpoint is ready and has caught up on its shards; exits with 1 if not",
           "quorate health --wait=10m",
           {flag("--live", "Check only that the process responds, as a liveness probe"),
            flag("--no-shards", "Do not check the node's shard replicas"),
            flag("--restored", "Also fail while any shard waits to be restored or recovered"),
            duration_value("--wait", "Keep checking for this long")
                .by_default("0")
                .between(0, 31'536'000'000)},
           run_health)
      .with_details("A node that has not finished joining fails the check.");
}

}  // namespace quorate::cli
