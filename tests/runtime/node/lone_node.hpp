// SPDX-License-Identifier: BSD-3-Clause
// One node that is a cluster of its own.
#pragma once

#include "actors/memory/memory_journal.hpp"
#include "actors/memory/memory_store.hpp"
#include "runtime/node/setup/node_of_spec.hpp"
#include "runtime/node/shell/node_host.hpp"

#include <memory>
#include <vector>

namespace quorate::testing {

/// What such a node, "n1", is hosted with, its journal and store in memory. Answers and what is fatal are the
/// caller's.
[[nodiscard]] inline node_host_setup lone_node_setup() {
  cluster_spec spec;
  spec.name = "lone";
  spec.machine = "append_log";
  spec.nodes.emplace_back().id = node_id{1};
  spec.nodes.back().name = "n1";
  const auto journal = std::make_shared<memory_journal>();
  const auto state = std::make_shared<memory_store>();
  node_host_setup h;
  h.node = node_of_spec(spec, spec.nodes.front(), disk_id{1}, boot_id{1});
  h.node.state = state.get();
  h.node.saved = journal.get();
  h.links = std::make_shared<links>(node_id{1}, std::vector{node_id{1}}, 1'000'000);
  h.target = journal;
  h.kept = {journal, state};
  h.log = [](severity, std::string_view, const std::string&) {};
  return h;
}

}  // namespace quorate::testing
