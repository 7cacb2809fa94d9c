// SPDX-License-Identifier: BSD-3-Clause
// Delivers other nodes' messages to the roles of this node's shards.
#pragma once

#include "actors/origin.hpp"
#include "actors/shell/links.hpp"

#include <caf/fwd.hpp>
#include <caf/mailbox_element.hpp>

#include <array>
#include <deque>
#include <optional>
#include <set>

namespace quorate {

/// The origin with which a role's message travels to a shard's role on another node: its group and epoch name the destination.
/// The relay restores the sender's own. Nothing if the destination would drop the message.
[[nodiscard]] std::optional<origin> relayed_origin(origin sender, const role_address& destination);

/// A node publishes one handle per kind of role instead of one per role, however many shards it has. These handles have no
/// mailbox: they put a message into its role's mailbox on the caller's thread. Thread-safe.
/// Invariants: a role gets messages in the order in which they reached the relay; the bytes of each message are acknowledged
/// on its link, whether or not its role exists.
class shard_relay : public std::enable_shared_from_this<shard_relay> {
public:
  /// The roles of a shard that other nodes send to.
  static constexpr std::array kinds{role_kind::replica, role_kind::sync, role_kind::proposer,
                                    role_kind::acceptor, role_kind::learner};
  /// Nodes start a group or an epoch at slightly different times, so messages for a missing role are held within these limits.
  static constexpr duration held_for = std::chrono::seconds{1};
  static constexpr std::size_t held_messages_max = 1'024;
  static constexpr std::size_t held_bytes_max = 4 * limits::long_batch_bytes;

  shard_relay(caf::actor_system& system, std::shared_ptr<const links> peers)
      : system_(system), links_(std::move(peers)) {}

  /// A handle to publish at `relay_address(kind)`. It drops messages once the relay is gone. \pre a shared_ptr owns the relay
  [[nodiscard]] caf::strong_actor_ptr make_handle(role_kind kind);
  /// The role gets what was held for it, and from now on what arrives.
  void add(const role_address& role, const caf::strong_actor_ptr& actor);
  /// Call it before the role is told to end, so that it still handles and acknowledges all that it was given.
  void remove(const role_address& role);
  /// Messages for a muted group are dropped.
  void mute(group_id group, bool muted);

private:
  class entrance;
  struct held_message {
    role_address role;
    caf::mailbox_element_ptr element;
    std::size_t bytes = 0;
    time_point at{};
  };

  void deliver(role_kind kind, caf::mailbox_element_ptr element, caf::execution_unit* context);
  [[nodiscard]] time_point now() const;
  /// \pre the mutex is held
  void drop_expired();

  caf::actor_system& system_;
  const std::shared_ptr<const links> links_;
  std::mutex mutex_;
  std::map<role_address, caf::strong_actor_ptr> roles_;
  std::set<group_id> muted_;
  std::deque<held_message> held_;  ///< oldest first
  std::size_t held_bytes_ = 0;
};

}  // namespace quorate
