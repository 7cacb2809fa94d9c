// SPDX-License-Identifier: BSD-3-Clause
// Where a role is within a node, and where a message goes.
#pragma once

#include "actors/ids.hpp"
#include "actors/message.hpp"

#include <compare>
#include <optional>
#include <string>

namespace quorate {

/// Whether each epoch of a group has a role of this kind of its own. All others outlive epochs, and their addresses
/// have epoch 0.
[[nodiscard]] constexpr bool lives_in_epoch(role_kind role) {
  return role == role_kind::proposer || role == role_kind::acceptor || role == role_kind::learner;
}

/// Whether a process has one role of this kind, for all its groups. Their addresses have group 0.
[[nodiscard]] constexpr bool lives_in_process(role_kind role) {
  return role == role_kind::node || role == role_kind::founding || role == role_kind::gateway ||
         role == role_kind::client_service || role == role_kind::router || role == role_kind::shard_service ||
         role == role_kind::planner || role == role_kind::reconciler || role == role_kind::pool_router ||
         role == role_kind::pool_service;
}

/// A role within a node: what messages are addressed to, and whose key space in the journal it is.
struct role_address {
  group_id group;
  epoch_id epoch;
  role_kind role = role_kind::node;
  friend constexpr auto operator<=>(const role_address&, const role_address&) = default;
};

/// The address of a role that outlives epochs: of this group, or of the process.
[[nodiscard]] constexpr role_address lasting_role(role_kind role, group_id group = group_id{0}) {
  return {lives_in_process(role) ? group_id{0} : group, epoch_id{0}, role};
}

/// Where a message goes, beside the kind of role that its type is for. What is not said is the sender's own.
struct aim {
  std::optional<group_id> group = std::nullopt;
  std::optional<epoch_id> epoch = std::nullopt;
};

/// The role that is meant when `sender` sends a message for a `to`: the one function that knows.
[[nodiscard]] constexpr role_address address_of(role_kind to, const role_address& sender,
                                                const aim& at = {}) {
  // A shard has no edge or gateway of its own: one role takes their messages for all shards of the node.
  if ((to == role_kind::edge || to == role_kind::gateway) && at.group.value_or(sender.group) != group_id{0})
    return lasting_role(role_kind::shard_service);
  const auto group = lives_in_process(to) ? group_id{0} : at.group.value_or(sender.group);
  return {group, lives_in_epoch(to) ? at.epoch.value_or(sender.epoch) : epoch_id{0}, to};
}

/// As logs say it: "acceptor g0 e0".
[[nodiscard]] inline std::string text(const role_address& address) {
  return std::string{to_string(address.role)} + " g" + std::to_string(address.group.value) + " e" +
         std::to_string(address.epoch.value);
}

}  // namespace quorate
