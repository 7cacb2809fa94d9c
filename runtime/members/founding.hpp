// SPDX-License-Identifier: BSD-3-Clause
// Agrees, once, on who the members of a new cluster are.
#pragma once

#include "actors/messages.pb.h"
#include "actors/origin.hpp"
#include "actors/outbox.hpp"
#include "actors/program_features.hpp"
#include "actors/role.hpp"
#include "actors/traffic.hpp"
#include "runtime/members/address_history.hpp"
#include "runtime/messages/local_messages.hpp"
#include "runtime/messages/timings.hpp"

#include <map>
#include <optional>
#include <set>

namespace quorate {

template <>
inline constexpr role_kind destination_of<wire::Hello> = role_kind::founding;

struct founding_setup {
  /// Members without disks; no epoch. Where this node has confirmed or founded, it is what was confirmed
  /// (founded_spec.hpp); else the spec's, numbered by name.
  wire::Founding spec;
  /// Nodes of the spec that were not founded. They are told.
  std::vector<member> unfounded;
  /// Where the spec says that nodes are, by name; only to say what has changed since the last start.
  std::map<std::string, std::string> addresses;
  node_id self;
  std::string name;  ///< of this node, which the list may not have: then it was admitted later
  disk_id disk;
  std::string http = {};  ///< where clients reach this node
  duration hello_every{};
  observer_purpose purpose = observer_purpose::joining;  ///< of a node that has no vote
  /// Ends the process if members with other imported data keep it from founding. Otherwise it waits for their restore.
  bool exits_on_other_snapshot = false;
};

/// Blank -> confirmed -> founded. A node confirms the list of all members' disks once it has heard them all,
/// and founds once every member has confirmed that same list.
/// Invariant: a node never confirms two lists; so no two nodes ever found with different ones, even when a
/// disk is wiped between two messages. (With one step instead of two, a member wiped after another has
/// founded could let the rest found without it: see docs/internals/reconfiguration.md.) A hello counts by
/// the name in it: until founding has given the numbers to the names for good, nodes whose specs differ may
/// call the same node by different ones.
/// A blank node whose disk has a number in the newest epoch's record joins what the others have founded, under that number.
/// A majority that has imported the same etcd snapshot need not wait for the others (reserved_disks.hpp). Such a node may
/// confirm a second list, but only once its first can no longer be founded.
/// Durability: a confirmation and the founding are saved before anybody hears of them.
class founding {
public:
  /// The number that a node of this name has, by what it has saved; none: it has no cluster.
  [[nodiscard]] static node_id number_in(const wire::Hello& saved, const std::string& name);
  /// The same cluster, going on without others' leave from `at` on: messages of its earlier members do not count any more.
  [[nodiscard]] static wire::Founding forced(wire::Founding list, std::uint64_t lineage, log_index at);

  using out = outbox<wire::Hello, founded, not_founded, newcomer>;
  using handles = messages<wire::Hello>;
  static constexpr role_kind kind = role_kind::founding;

  explicit founding(founding_setup setup);

  /// What this role has saved: phase and list; BLANK where it has saved nothing, and nothing where it cannot
  /// be read.
  [[nodiscard]] static std::optional<wire::Hello> saved_in(const journal_view& saved);

  /// What a node that joins has on its disk before it starts: a row of this role's, whose answer `welcome` is.
  [[nodiscard]] static journal_op saved_as(const wire::Hello& welcome);

  /// Why this node has stopped serving (history_guard.hpp); empty if it has not. A fenced node starts no other role.
  [[nodiscard]] static std::string fence_in(const journal_view& saved);
  /// The row that saves a fence, or lifts it if `reason` is empty.
  [[nodiscard]] static journal_op fence_row(const std::string& reason);

  void recover(const journal_view& saved);
  void start(out& o);
  void on(node_id from, const wire::Hello& msg, out& o);
  void on(timer_tag tag, out& o);
  /// Who has a number by now.
  void adopt(const epoch_view& newest, out& o);

  void verify() const;

private:
  friend struct testing::spoil<founding>;

  void join(const wire::Hello& msg, out& o);
  /// Whether this program supports the feature level of `list`. Reports an error if not.
  [[nodiscard]] bool supports(const wire::Founding& list, out& o);

  void say_hello(std::span<const node_id> to, out& o);
  void confirm_when_complete(out& o);
  void confirm(wire::Founding list, out& o);
  /// Whether this node should confirm the list that the sender of `msg` has confirmed.
  [[nodiscard]] bool follows(const wire::Hello& msg) const;
  [[nodiscard]] bool has_same_origin(node_id node, const std::string& name, const wire::Founding& list,
                                     out& o);
  void found_when_agreed(out& o);
  void found(const wire::Founding& list, out& o);
  void save(out& o);
  void announce(out& o);
  [[nodiscard]] bool stands_by(node_id node, const wire::Founding& list, out& o);
  void tell_why(node_id because_of, const std::string& reason, severity level, out& o);
  void hear_of_founded(const std::string& who, const wire::Founding& list, out& o);
  void answer(node_id node, const wire::Hello& msg, out& o);
  /// Our number for a node of that name; nothing for ourselves and for whom we do not know.
  [[nodiscard]] std::optional<node_id> number_of(const std::string& name) const;
  [[nodiscard]] std::vector<node_id> others() const;
  [[nodiscard]] std::string name_of_node(node_id id) const;

  founding_setup setup_;
  wire::Hello::Phase phase_ = wire::Hello::BLANK;
  wire::Founding list_;         ///< confirmed or founded
  std::uint32_t admitted_ = 0;  ///< this node's number, where it joined later
  wire::Epoch joined_;          ///< the epoch that it was told of then
  std::string fence_;
  epoch_view newest_;
  std::optional<time_point> majority_heard_at_;
  std::optional<time_point> exits_at_;
  address_history addresses_;
  std::map<node_id, disk_id> disks_;
  std::map<node_id, std::uint32_t> levels_;   ///< the feature level in each member's latest hello
  std::map<node_id, feature_set> features_;   ///< the program features in each member's latest hello
  std::map<node_id, std::string> confirmed_;  ///< the lists that others stand by, serialized
  std::map<node_id, disk_id> strangers_;      ///< disks that are no member's and have been warned of
  std::map<node_id, std::string> told_;       ///< why there is no cluster yet, by who gave the reason
};

/// The members' names, sorted, for a message.
[[nodiscard]] std::string founder_names(const wire::Founding& list);

/// The first difference between two specs that nodes of one cluster must agree on, as a sentence; empty if there is none.
[[nodiscard]] std::string founding_difference(const wire::Founding& ours, const wire::Founding& theirs);
/// Why two nodes in etcd mode cannot bootstrap one cluster; empty if they can.
[[nodiscard]] std::string origin_difference(const wire::Founding& ours, const wire::Founding& theirs);
/// Why a node with the spec `ours` cannot join the cluster that was bootstrapped with `theirs`; empty if it can.
[[nodiscard]] std::string joining_difference(const wire::Founding& ours, const wire::Founding& theirs);

/// Stamped on messages before the cluster is founded.
[[nodiscard]] std::uint64_t cluster_hash(std::string_view name);

}  // namespace quorate
