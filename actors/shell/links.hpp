// SPDX-License-Identifier: BSD-3-Clause
// Where a node's roles find one another's actors, on this node and on others.
#pragma once

#include "actors/address.hpp"
#include "actors/limits.hpp"

#include <caf/actor_control_block.hpp>
#include <caf/message.hpp>

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

namespace quorate {

/// The address under which a node publishes its relay for the roles of this kind in all its shards (shard_relay.hpp).
[[nodiscard]] constexpr role_address relay_address(role_kind role) {
  return {group_id{UINT32_MAX}, epoch_id{0}, role};
}

/// The way to one node: its roles' actors while it is connected, and how much is on its way to it.
/// Thread-safe.
/// Invariant: the bytes in flight never exceed the limit by more than one message.
class link {
public:
  using handle_map = std::map<role_address, caf::strong_actor_ptr>;

  /// `bytes_max`: unacknowledged bytes at which messages are dropped; 0 for no limit (the own node).
  explicit link(std::size_t bytes_max = 0) : bytes_max_(bytes_max) {}

  /// The actor of a role there, or null while there is none. For a shard's role on another node, that node's relay.
  [[nodiscard]] caf::strong_actor_ptr find(const role_address& role) const;
  /// One role more, on this node or told by the other one. It gets what was held for it.
  void add(const role_address& role, caf::strong_actor_ptr handle);
  /// A role there is no more.
  void remove(const role_address& role);
  /// Keeps a message for a role of a new epoch, which that node has not started or not told of yet: the epoch's first round need
  /// not wait for a repetition. Drops it where too much is held.
  void hold(const role_address& role, const caf::strong_actor_ptr& sender, const caf::message& content,
            std::size_t bytes, time_point now);
  /// Drops the messages that have been held for too long.
  void expire_held(time_point now);
  /// The other process is gone: no handles, nothing in flight. An on-demand link keeps its held messages.
  void reset();
  /// An on-demand link also holds messages while its node is not connected, and for any role.
  void set_on_demand(bool on_demand) { on_demand_ = on_demand; }
  [[nodiscard]] bool on_demand() const { return on_demand_; }
  [[nodiscard]] handle_map handles() const;
  /// Those of one group's roles.
  [[nodiscard]] handle_map handles(group_id group) const;

  /// May a message of this size be sent? Counts it as in flight if so, as dropped if not.
  [[nodiscard]] bool admit(std::size_t bytes);
  /// The other side has received this many bytes.
  void acknowledged(std::size_t bytes);
  /// This many bytes have come from the other side. \returns how many are now unacknowledged by us.
  std::size_t received(std::size_t bytes) { return received_.fetch_add(bytes) + bytes; }
  /// The bytes that came since the last call: to be acknowledged.
  [[nodiscard]] std::size_t take_received() { return received_.exchange(0); }

  [[nodiscard]] std::size_t in_flight() const { return in_flight_; }
  [[nodiscard]] std::uint64_t dropped() const { return dropped_; }

private:
  struct held {
    role_address role;
    caf::strong_actor_ptr sender;
    caf::message content;
    std::size_t bytes = 0;
    time_point at{};
  };

  /// \pre `mutex_` is locked
  [[nodiscard]] caf::strong_actor_ptr handle_of(const role_address& role) const;

  const std::size_t bytes_max_;
  mutable std::mutex mutex_;
  using entry = std::pair<role_address, caf::strong_actor_ptr>;
  std::vector<entry> handles_;  ///< sorted by address
  std::vector<held> held_;
  std::atomic<bool> on_demand_{false};
  std::atomic<std::size_t> in_flight_{0};
  std::atomic<std::size_t> received_{0};
  std::atomic<std::uint64_t> dropped_{0};
};

/// All links of a node. One that is there stays, for as long as this lives. Thread-safe; finding one takes no lock.
class links {
public:
  links(node_id self, const std::vector<node_id>& nodes, std::size_t bytes_max);

  [[nodiscard]] link& own() const { return *find(self_); }
  /// Null for a node that nobody has made known.
  [[nodiscard]] link* find(node_id node) const {
    return node.value < limits::node_numbers_max ? table_[node.value].load(std::memory_order_acquire)
                                                 : nullptr;
  }
  /// The link to this node, made where there is none. \pre its number is below limits::node_numbers_max
  link& know(node_id node);
  /// Counts bytes from another node as received, so that they are acknowledged.
  void received(node_id from, std::size_t bytes) const;
  /// But for the own one.
  [[nodiscard]] std::vector<std::pair<node_id, const link*>> others() const;
  [[nodiscard]] node_id self() const { return self_; }

  /// Called when much has come from a node since it was last told so: set by the transport before any role
  /// runs.
  std::function<void(node_id)> acknowledge_soon;
  /// Called when an on-demand link holds a message for this node. The transport sets it likewise.
  std::function<void(node_id)> connect_soon;

private:
  node_id self_;
  const std::size_t bytes_max_;
  mutable std::mutex mutex_;
  std::map<node_id, std::unique_ptr<link>> links_;  ///< guarded by `mutex_`
  std::vector<std::atomic<link*>> table_;           ///< the same, by number
};

}  // namespace quorate
