// SPDX-License-Identifier: BSD-3-Clause
// The hosts of the startup model, their network and their abstract consensus.
#pragma once

#include "runtime/members/epoch_lookup.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/members/history_arbiter.hpp"
#include "runtime/members/start_decision.hpp"

#include <algorithm>
#include <array>
#include <map>

namespace quorate::testing::startup_model {

inline constexpr duration tick = std::chrono::seconds{1};
inline constexpr std::size_t hosts_max = 5;

struct volume {
  start_state state;
  std::size_t count = 0;        ///< the highest that it has run with, until the surplus nodes are gone
  std::uint64_t fenced_by = 0;  ///< the key of a history
  bool force_was_needless = false;
};

struct host {
  enum class stage : std::uint8_t { down, deciding, downloading, running };

  volume mounted;
  volume unmounted;
  start_flags flags;
  std::size_t file_count = 0;
  bool side = false;  ///< of a partition
  // Of its process:
  stage at = stage::down;
  std::size_t count = 0;
  duration age{};         ///< of the stage
  duration served_for{};  ///< without interruption
  duration loads_for{};   ///< it opens its data or replays its log, and answers only surveys
  bool watches = false;
  /// A node of a later history that has served within reach ever since before this process began.
  const host* returned_beside = nullptr;
  history_arbiter arbiter{{}, {}};

  [[nodiscard]] const start_state& self() const { return mounted.state; }
  [[nodiscard]] bool has_data() const { return self().phase == wire::Hello::FOUNDED; }
  [[nodiscard]] bool is_loading() const { return loads_for > duration{}; }
  [[nodiscard]] bool says_loading() const {
    return is_loading() && (at == stage::running || flags.join.empty());
  }
  [[nodiscard]] bool shakes_hands() const { return at == stage::running && !is_loading(); }
  [[nodiscard]] bool works() const {
    return shakes_hands() && has_data() && self().fence == fence_kind::none;
  }
  [[nodiscard]] std::uint64_t key() const { return history_key(self().lineage); }

  [[nodiscard]] wire::History hello() const {
    wire::History out;
    *out.mutable_lineage() = self().lineage;
    out.set_has_peers(self().has_peers);
    *out.mutable_standing() = arbiter.standing(!works(), age);
    return out;
  }
};

/// The true state of a history, which the nodes cannot read.
struct history {
  wire::Epoch record;
  std::size_t order = 0;
  std::string origin;
};

inline void enter(host& node, host::stage next) {
  node.at = next;
  node.age = node.served_for = node.loads_for = {};
}

[[nodiscard]] inline bool are_together(const host& one, const host& other) {
  return one.works() && other.works() && one.side == other.side && one.key() == other.key();
}

inline void learn(host& node, const wire::Epoch& record) {
  node.mounted.state.record = record;
  node.arbiter.set_record(record);
}

inline void add_voter(wire::Epoch& record, const host& node) {
  *record.add_members() = to_wire({node_id{record.next_node()}, node.self().name, node.self().disk});
  record.set_next_node(record.next_node() + 1);
}

/// Connected nodes of one history copy its epoch record from one another, and a connected majority can change it.
/// Invariant: `histories` has the history of every host with data.
struct abstract_cluster {
  std::array<host, hosts_max> hosts;
  std::map<std::uint64_t, history> histories;  ///< by `history_key`

  [[nodiscard]] std::size_t number_of(const host& node) const {
    return static_cast<std::size_t>(&node - hosts.data());
  }

  [[nodiscard]] bool surveys(const host& node, const host& peer) const {
    return &peer != &node && (number_of(peer) < node.count || peer.self().name == node.flags.join);
  }

  /// Whether a majority of the voters of the node's history runs beside it, and satisfies `counts`.
  template <class Predicate>
  [[nodiscard]] bool has_majority(const host& node, Predicate counts) const {
    if (!node.works())
      return false;
    const auto& record = histories.at(node.key()).record;
    const auto voters = std::ranges::count_if(hosts, [&](const host& peer) {
      return are_together(node, peer) && find_disk(record, peer.self().disk) != nullptr && counts(peer);
    });
    return find_disk(record, node.self().disk) != nullptr && 2 * voters > record.members_size();
  }

  [[nodiscard]] bool is_current(const host& node) const {
    return node.self().record.number() == histories.at(node.key()).record.number();
  }

  [[nodiscard]] bool serves(const host& node) const {
    return has_majority(node, [&](const host& peer) { return is_current(peer); }) && is_current(node);
  }

  /// Removes the voter `name` if there is one, and adds `added` unless it is null.
  void reconfigure(const host& via, const std::string& name, const host* added) {
    auto& record = histories.at(via.key()).record;
    auto& members = *record.mutable_members();
    if (const auto old = std::ranges::find(members, name, &wire::Member::name); old != members.end()) {
      *record.add_former() = *old;
      members.erase(old);
    }
    if (added != nullptr)
      add_voter(record, *added);
    record.set_number(record.number() + 1);
    for (auto& node : hosts)
      if (are_together(node, via) && node.self().record.number() + 1 == record.number())
        learn(node, record);
  }
};

}  // namespace quorate::testing::startup_model
