// SPDX-License-Identifier: BSD-3-Clause
// Turns a reconfiguration request into the configuration that it asks for.
#pragma once

#include "actors/errors.hpp"
#include "actors/messages.pb.h"
#include "runtime/messages/local_messages.hpp"
#include "runtime/replica/peer_progress.hpp"

#include <map>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

namespace quorate {

/// The target of a request. With a `newcomer`, the member list is incomplete until that node has an ID.
struct reconfiguration_plan {
  std::vector<std::uint32_t> members;  ///< sorted, without duplicates
  std::string protocol;
  std::map<std::string, std::string> options;
  std::uint32_t level = 0;
  std::optional<member> newcomer;          ///< a node to admit as an observer first
  std::optional<std::uint32_t> dismissed;  ///< an observer to remove
  /// The member to replace has been replaced before. The request repeats that one if the member still responds.
  bool presumed = false;

  /// Whether `record` already is the target.
  [[nodiscard]] bool is_reached(const wire::Epoch& record) const;
  /// The next command toward the target: ADMIT, DISMISS, or a RECONFIGURE that is valid only in epoch `current`.
  [[nodiscard]] wire::Change next_change(epoch_id current, const peer_progress& peers) const;
};

/// Decides what a request means for the current epoch record; `change_desk` carries the plan out. The planner
/// remembers what the record lacks: nodes that wait to join, and names that have been removed or replaced.
/// Invariant: planning changes nothing, so a request can be planned again whenever the record changes.
/// Durability: none. After a restart, repeating a finished removal or replacement is an error.
class reconfiguration_planner {
public:
  using decision = std::variant<reconfiguration_plan, failure>;

  /// A node counts as present for this long after a message. It sends them much more often.
  static constexpr duration present_for = std::chrono::seconds{5};

  /// `self` supplies this program's protocols and feature level. Empty values disable those checks.
  explicit reconfiguration_planner(member self) : self_(std::move(self)) {}

  /// A node with an empty disk has asked to join. At most `limits::observers_max` are remembered.
  void met(const member& blank, time_point now);
  void epoch_changed(const wire::Epoch& before, const wire::Epoch& after);
  /// An observer is being removed, so a repeated request for that succeeds.
  void dismissing(const std::string& name) { removed_.insert(name); }

  [[nodiscard]] decision plan(const cluster_wish& request, const wire::Epoch& record, time_point now) const;

  /// The members under whose names a disk is waiting that the cluster has never had.
  [[nodiscard]] std::vector<std::string> new_disks(const wire::Epoch& record, time_point now) const;
  /// The error for replacing a member whose successor has not appeared.
  [[nodiscard]] static failure no_new_disk(const std::string& name);

private:
  [[nodiscard]] decision plan_unsorted(const cluster_wish& request, const wire::Epoch& record,
                                       time_point now) const;
  /// Adds `node` to the plan. With `replace`, it may take the place of a member with its name and another disk.
  [[nodiscard]] decision include(reconfiguration_plan p, const wire::Epoch& record, const member& node,
                                 bool replace, time_point now) const;
  [[nodiscard]] const member* find_blank(const std::string& name, time_point now) const;

  struct blank_node {
    member node;
    time_point heard_at{};
  };

  member self_;
  std::map<std::string, blank_node> blanks_;  ///< by name
  std::set<std::string> replaced_;
  std::set<std::string> removed_;
};

}  // namespace quorate
