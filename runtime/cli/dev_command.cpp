// SPDX-License-Identifier: BSD-3-Clause
// quorate dev: a cluster on this machine, for as long as the command runs.
#include "runtime/cli/command.hpp"
#include "runtime/cli/dev_cluster.hpp"
#include "runtime/cli/dev_program.hpp"
#include "runtime/cli/verbs.hpp"

#include <nlohmann/json.hpp>

#include <unistd.h>

#include <algorithm>

namespace quorate::cli {

namespace {

std::string find_node_runtime() {
  namespace fs = std::filesystem;
  std::error_code ignored;
  const auto* path = std::getenv("PATH");
  auto folders = split_words(path == nullptr ? "" : path, ":");
  folders.insert(folders.begin(), fs::read_symlink("/proc/self/exe", ignored).parent_path());
  for (const auto& folder : folders)
    if (const auto file = fs::path{folder} / "node_runtime";
        fs::is_regular_file(file, ignored) && ::access(file.c_str(), X_OK) == 0)
      return fs::absolute(file);
  throw std::runtime_error{"node_runtime is neither in " + folders.front() +
                           " nor on the PATH: install or build it"};
}

int run_dev_node_runtime(const invocation& args) {
  dev_cluster cluster{args, find_node_runtime()};
  if (!cluster.restart(cluster.nodes(), dev_start_timeout))
    return failed;
  cluster.print_instructions(args.as_json(), "quorate put greeting hello", nlohmann::json::object());
  // Goes on when a node is killed, so that failover can be tried.
  for (cluster.report_exits(); std::ranges::any_of(cluster.nodes(), &dev_node::runs); cluster.report_exits())
    cluster.pause(std::chrono::milliseconds::max());
  return failed;
}

int run_dev(const invocation& args) try {
  return args.has("--program") ? run_dev_program(args) : run_dev_node_runtime(args);
} catch (const cancelled&) {
  return done;
}

}  // namespace

void add_dev_command(command& root) {
  root.add("dev", "Run a local cluster, without a config file, until Ctrl-C",
           "quorate dev --program=build/shop --dir=dev-data",
           {text_value("--program",
                       "Run this program in place of node_runtime, create its actors' keyspaces, and "
                       "restart the nodes one by one when it is rebuilt"),
            text_value("--dir",
                       "Keep the data in this directory (default: a temporary one, removed at the end)"),
            flag("--reset", "First erase the cluster that --dir holds"),
            number_value("--nodes", "Run this many nodes (default: 3)").between(1, 9),
            number_value("--port", "Use HTTP ports from this one on (default: the first free ones from 8101)")
                .between(1, 65'527),
            text_value("--protocol", "Bootstrap with this consensus protocol")
                .one_of("mencius paxos raft")
                .by_default("mencius"),
            flag("--tls", "Create certificates, and require TLS and a user"),
            text_value("--allow-origin",
                       "Let web pages of this origin, such as http://localhost:5173, call the HTTP API")
                .repeated()},
           run_dev)
      .with_details("It prints how to connect.");
}

}  // namespace quorate::cli
