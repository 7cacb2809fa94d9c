// SPDX-License-Identifier: BSD-3-Clause
// quorate health: a readiness probe that needs no other program.
#include "runtime/cli/command.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/cli/verbs.hpp"

#include <nlohmann/json.hpp>

#include <thread>

namespace quorate::cli {

namespace {

/// Returns why the node fails the probe; empty if it passes.
std::string probe_node(const common& settings, const std::string& target) {
  try {
    auto node = settings.cluster();
    const auto response = node.ask({"GET", target, {}, {}, false, repetition::no_retry});
    // A node before version 0.3.0 refuses the parameter, and knows nothing of its shards' readiness.
    if (response.status == 400 && target.ends_with("?shards"))
      return "this version cannot check its shards; use --no-shards, and quorate doctor";
    return response.status == 200 ? "" : refused{response}.what();
  } catch (const unreachable& e) {
    return e.what();
  }
}

int run_health(const invocation& args) {
  const std::string target = args.has("--live")        ? "/livez"
                             : args.has("--no-shards") ? "/readyz"
                                                       : "/readyz?shards";
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::milliseconds{args.number("--wait")};
  auto settings = args.settings();
  progress_line progress;
  table rows{{"ENDPOINT", "STATE", "REASON"}};
  auto listing = nlohmann::json::array();
  auto code = done;
  for (const auto& node : http_client::parse_addresses(settings.nodes)) {
    settings.nodes = endpoint_text(node);
    auto fault = probe_node(settings, target);
    while (!fault.empty() && std::chrono::steady_clock::now() < deadline) {
      progress.show(node.text() + ": " + fault);
      std::this_thread::sleep_for(std::chrono::milliseconds{200});
      fault = probe_node(settings, target);
    }
    code = fault.empty() ? code : failed;
    rows.push_back({node.text(), fault.empty() ? "ok" : "failed", fault.empty() ? "-" : fault});
    listing.push_back({{"endpoint", node.text()}, {"ok", fault.empty()}, {"reason", fault}});
  }
  progress.clear();
  if (args.as_json())
    print_object({{"healthy", code == done}, {"nodes", listing}});
  else
    print_table(rows);
  return code;
}

}  // namespace

void add_health_command(command& root) {
  root.add(
      "health", "Check that each endpoint is ready and has caught up on its shards; exits with 1 if not",
      "quorate health --wait=10m",
      {flag("--live", "Check only that the process responds, as a liveness probe"),
       flag("--no-shards", "Do not check the node's shard replicas"),
       duration_value("--wait", "Keep checking for this long").by_default("0").between(0, 31'536'000'000)},
      run_health);
}

}  // namespace quorate::cli
