// SPDX-License-Identifier: BSD-3-Clause
// A program written against 0.2.0 (9d0d5fa) that owns its node, which must serve the etcd API. Do not update it to current
// paths or names.
#include "runtime/edges/etcd/etcd.pb.h"
#include "runtime/edges/etcd/options.hpp"
#include "runtime/server/running_node.hpp"
#include "runtime/setup/registered_names.hpp"

#include <cstdlib>
#include <iostream>

/// The arguments are a config file with the node n1, a data directory, and a shell command to run while it serves.
int main(int argc, char** argv) {
  if (argc != 4)
    return 2;
  quorate::running_node::register_messages();
  const auto spec = quorate::load_spec(argv[1], quorate::registered_names());
  const auto fail = [](const std::string& why) {
    std::cerr << why << "\n";
    std::_Exit(1);
  };
  quorate::running_node node{
      {.spec = std::get<quorate::cluster_spec>(spec), .node = "n1", .data_dir = argv[2]},
      {.log = quorate::process_logger(), .fatal = fail, .damaged = fail, .restart = [] {}}};
  if (const auto failed = node.start())
    fail(failed->message);
  std::cout << quorate::etcd::server_version << std::endl;
  return std::system(argv[3]) == 0 ? 0 : 1;
}
