// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/recovery/discovery.hpp"

#include "actors/ensure.hpp"
#include "runtime/recovery/backup.hpp"
#include "runtime/recovery/waiting_room.hpp"

#include <algorithm>
#include <future>
#include <span>

namespace quorate {

namespace {

constexpr std::size_t probes_at_once_max = 16;
constexpr unsigned join_attempts_per_probe = 4;
constexpr duration probed_every = std::chrono::milliseconds{300};

using node_list = std::vector<const node_spec*>;

/// Voters come first.
node_list other_configured_nodes(const join_setup& setup) {
  node_list others;
  for (const auto& node : setup.spec.nodes)
    if (node.name != setup.self.name)
      others.push_back(&node);
  std::ranges::stable_sort(others, std::greater{}, &node_spec::votes);
  return others;
}

std::span<const node_spec* const> batch_of_nodes(const node_list& nodes, std::size_t from) {
  return std::span{nodes}.subspan(from, std::min(probes_at_once_max, nodes.size() - from));
}

/// Returns `has_cluster` if any node has one, and `empty` if all are.
node_probe probe_all(const node_list& nodes, member_to_ask how) {
  for (std::size_t from = 0; from < nodes.size(); from += probes_at_once_max) {
    std::vector<std::future<node_probe>> responses;
    for (const auto* node : batch_of_nodes(nodes, from)) {
      how.at = client_address_of(*node);
      responses.push_back(std::async(std::launch::async, probe_node, how, node->name));
    }
    std::string why;
    for (std::size_t i = 0; i < responses.size(); ++i) {
      auto one = responses[i].get();
      if (one.what == node_probe::finding::has_cluster)
        return one;
      if (one.what == node_probe::finding::unknown && why.empty())
        why = nodes[from + i]->name + " at " + client_address_of(*nodes[from + i]) + ": " + one.why;
    }
    if (!why.empty())
      return {.why = "a new cluster needs a response from every configured node; waiting for " + why};
  }
  return {node_probe::finding::empty};
}

/// Returns whether there is a cluster to join.
std::variant<bool, failure> await_decision(const join_setup& setup, const node_list& others,
                                           const std::function<status()>& restore, node_logger& log) {
  const auto precedes = [&](const node_spec* node) { return node->votes && node->name < setup.self.name; };
  const auto may_begin = setup.self.votes && (!restore || std::ranges::none_of(others, precedes));
  const auto how = members_to_ask(setup, log);
  // It answers the other nodes, and liveness probes during a long restore.
  waiting_room status_port{setup.http_port.share(), setup.facts, streams_while_waiting(setup)};
  if (const auto& failed = status_port.failed())
    return *failed;
  std::string told;
  do {
    auto found = probe_all(others, how);
    if (found.what == node_probe::finding::has_cluster)
      return true;
    if (found.what == node_probe::finding::empty && may_begin) {
      status_port.say(restore ? "restoring a backup" : "bootstrapping");
      if (auto failed = restore ? restore() : std::nullopt)
        return std::move(*failed);
      return false;
    }
    if (found.what == node_probe::finding::empty)
      found.why = restore ? "waiting for the first voting node to restore the backup"
                          : "waiting for the voting nodes to bootstrap";
    if (std::exchange(told, found.why) != found.why) {
      log.write(severity::info, "node", told);
      status_port.say(told);
    }
  } while (setup.wait(probed_every));
  return failure{errc::shutting_down, "stopped before this node had a cluster: " + told};
}

}  // namespace

status discover_cluster(const node_storage& storage, join_setup setup, const std::function<status()>& restore,
                        node_logger& log) {
  ENSURE(setup.member.empty(), "a node that has been told where to join looks for a cluster");
  const auto others = other_configured_nodes(setup);
  setup.discovered = true;
  for (const auto* node : batch_of_nodes(others, 0))
    setup.member.append(setup.member.empty() ? "" : ",").append(client_address_of(*node));
  if (const auto saved = storage.bootstrap(); !saved || saved->phase() != wire::Hello::BLANK)
    return others.empty() ? std::nullopt : join(storage, setup, log);
  for (;;) {
    auto joins = await_decision(setup, others, restore, log);
    if (auto* failed = std::get_if<failure>(&joins))
      return std::move(*failed);
    if (!std::get<bool>(joins)) {
      // The others may still bootstrap without this disk, or be restored.
      if (!restore && !others.empty() && setup.ask_later)
        setup.ask_later(members_to_ask(setup, log));
      return std::nullopt;
    }
    if (auto failed = check_restore_finished(storage))
      return failed;
    // The cluster may vanish meanwhile, as when the nodes are emptied one by one for a restore.
    auto all_empty = false;
    auto watchful = setup;
    watchful.wait = [&, attempts = 0U](duration time) mutable {
      all_empty = ++attempts % join_attempts_per_probe == 0 &&
                  probe_all(others, members_to_ask(setup, log)).what == node_probe::finding::empty;
      return !all_empty && setup.wait(time);
    };
    if (auto failed = join(storage, watchful, log); !all_empty)
      return failed;
  }
}

}  // namespace quorate
