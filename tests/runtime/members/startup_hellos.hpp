// SPDX-License-Identifier: BSD-3-Clause
// The hellos between the running nodes of the startup model.
#pragma once

#include "tests/runtime/members/startup_model.hpp"
#include "tests/runtime/members/startup_rules.hpp"

namespace quorate::testing::startup_model {

/// Passes hellos to the product's `history_arbiter`, and sets or lifts the fences that it decides on.
class hello_exchange {
public:
  hello_exchange(const abstract_cluster& cluster, rule_checker& rules, mutant fault,
                 std::map<std::string, int>& events)
      : cluster_(cluster), rules_(rules), fault_(fault), events_(events) {}

  void receive_hello(host& node, const host& peer) {
    if (node.key() == peer.key()) {
      node.mounted.state.has_peers = true;
      node.arbiter.heard(peer.self().name, peer.self().disk, peer.hello(), node.age);
      if (peer.works() && peer.self().record.number() > node.self().record.number() && accepts(node, peer))
        learn(node, peer.self().record);
      const auto& record = node.self().record;
      rules_.require(!cluster_.is_current(node) || find_disk(record, peer.self().disk) != nullptr ||
                         !accepts(node, peer),
                     "2: a removed node is let in");
      return;
    }
    rules_.require(!node.arbiter.is_ahead(node.hello(), peer.hello()), "2: another history's node is let in");
    auto theirs = peer.hello();
    if (fault_ == mutant::return_ends_by_the_clock && node.age >= history_arbiter::settling_time)
      theirs.mutable_standing()->set_running_ms(0);
    const auto withstands = [&] {
      return std::ranges::count(node.hello().standing().withstood(), peer.key()) > 0;
    };
    const auto has_withstood = withstands();
    auto fence = kind_of_fence(node.arbiter.meet(node.hello(), peer.self().name, theirs, node.age));
    rules_.require(node.returned_beside != &peer || node.key() == peer.key() || has_withstood ||
                       !withstands(),
                   "4: a node that returns overrules the recovery");
    if (fault_ == mutant::later_history_always_wins &&
        is_later_lineage(peer.self().lineage, node.self().lineage))
      fence = fence_kind::superseded;
    if (fence == fence_kind::none ||
        (fault_ == mutant::later_history_never_stops && fence == fence_kind::overruled))
      return;
    if (const auto& other = cluster_.histories.at(peer.key());
        other.order > cluster_.histories.at(node.key()).order) {
      rules_.require(node.served_for <= history_arbiter::settling_time, "1: a serving majority is overruled");
      rules_.require(other.origin != automatic_restore, "1: an automatic restore stops a node with data");
    }
    ++events_[fence == fence_kind::superseded ? "superseded" : "overruled"];
    node.mounted.state.fence = fence;
    node.mounted.fenced_by = peer.key();
    enter(node, host::stage::deciding);
  }

  void listen_while_fenced(host& node) {
    for (const auto& peer : cluster_.hosts) {
      if (!peer.shakes_hands() || peer.side != node.side)
        continue;
      if (peer.key() == node.key())
        node.arbiter.heard(peer.self().name, peer.self().disk, peer.hello(), node.age);
      if (peer.key() == node.mounted.fenced_by && node.arbiter.has_yielded(peer.hello())) {
        node.mounted.state.fence = fence_kind::none;
        return enter(node, host::stage::deciding);
      }
    }
  }

private:
  [[nodiscard]] bool accepts(const host& node, const host& peer) const {
    return fault_ == mutant::any_peer_is_let_in ||
           find_disk(node.self().record, peer.self().disk) != nullptr ||
           (fault_ != mutant::unknown_peers_are_refused && node.arbiter.is_ahead(node.hello(), peer.hello()));
  }

  const abstract_cluster& cluster_;
  rule_checker& rules_;
  mutant fault_;
  std::map<std::string, int>& events_;
};

}  // namespace quorate::testing::startup_model
