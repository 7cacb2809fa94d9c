// SPDX-License-Identifier: BSD-3-Clause
// Follows a simulated cluster's state machine as an event stream.
#pragma once

#include "runtime/machines/kv/watching.hpp"
#include "runtime/messages/feed_messages.hpp"
#include "tests/harness/core/sim_context.hpp"

#include <functional>
#include <map>

namespace quorate::testing {

/// Subscribes at one node, and goes on at another one from where it is when that node is gone or ends the stream. What it is sent
/// must be the log's entries, or the key-value store's changes, in order, each once: else the check "feed" fails.
class subscriber {
public:
  /// Hands a message to the node at a place. \returns false where nothing listens
  using way = std::function<bool(node_id place, const box&)>;
  /// `number`: no other one of this cluster has it.
  subscriber(sim_context& around, std::size_t places, way to, std::uint64_t number);

  /// Follows one shard of a keyspace instead of group 0, until that keyspace is dropped. `admin` returns the
  /// administrator as the node at a place knows it. In a scenario with splits, `shard` chooses a key, which is followed from
  /// parents to children.
  void follow(const keyspace_spec& keyspace, std::uint32_t shard,
              std::function<principal(node_id place)> admin);
  void begin();
  /// It no longer ends its stream by itself.
  void keep_stream() { keeps_stream_ = true; }
  /// The group that it has followed; 0 for group 0, and before its first subscription.
  [[nodiscard]] group_id group() const { return group_; }
  /// The highest position of a row that it was sent.
  [[nodiscard]] std::optional<std::uint64_t> position() const { return position_; }
  void on(node_id place, const feed_parts& message);
  /// The node at this place has stopped.
  void disconnected(node_id place);

private:
  void turn();
  void subscribe();
  void send(feed_credit credit);
  /// Whether its shard exists, and is the group that it has followed so far.
  [[nodiscard]] bool shard_is_live();
  void take(const feed_part& part);
  /// \returns what is wrong with a row
  std::string take_entries(const feed_row& row);
  std::string take_changes(const feed_row& row);
  std::string see(std::string_view key, std::uint64_t number, std::uint64_t hash);

  sim_context& around_;
  std::size_t places_;
  way to_;
  prng prng_;
  std::string machine_;
  shard_selector shard_;
  std::string key_;  ///< empty if it follows a whole group
  std::function<principal(node_id)> admin_;
  group_id group_;
  bool keeps_stream_ = false;
  bool answered_ = false;  ///< this subscription has had a part
  std::optional<std::uint64_t> position_;
  node_id at_{1};
  token id_;  ///< of its subscription; none: it has none
  std::uint64_t subscriptions_ = 0;
  bool first_ = false;                           ///< of this subscription nothing has come yet
  std::uint64_t next_ = 0;                       ///< the entry, or the revision, that it needs next
  std::uint64_t lowest_ = 0;                     ///< what is before that is lost
  std::optional<kvs::place> place_;              ///< in the store's history
  std::size_t taken_ = 0;                        ///< bytes that it has not given credits for
  std::map<std::uint64_t, std::uint64_t> seen_;  ///< hashes of the last entries or changes, by number
};

}  // namespace quorate::testing
