// SPDX-License-Identifier: BSD-3-Clause
// The subscriptions that routers and clients have at this node's shard feeds.
#pragma once

#include "actors/outbox.hpp"
#include "runtime/routing/message_batches.hpp"
#include "runtime/routing/shard_calls.hpp"

#include <compare>
#include <map>
#include <variant>

namespace quorate {

/// A node's router in one boot, or a client of this node.
struct shard_caller {
  node_id node;
  std::uint64_t number = 0;  ///< see shard_calls::caller
  bool external = false;
  friend auto operator<=>(const shard_caller&, const shard_caller&) = default;
};

using reply_batches = message_batches<shard_caller, shard_replies>;

/// Adapts a feed, whose messages are never lost, to callers across the network: it numbers the parts, turns
/// credit totals into increments, and ends subscriptions that are not renewed.
class served_streams {
public:
  static constexpr std::size_t streams_max = 65'536;

  /// To be sent to the feeds of these groups, in order.
  using feed_messages = std::vector<std::pair<group_id, std::variant<feed_subscribe, feed_credit>>>;

  served_streams(boot_id boot, reply_batches& replies) : boot_(boot), replies_(replies) {}

  /// `verdict` is the replica's status for reads.
  void on(const shard_caller& from, group_id group, const stream_call& call, errc verdict, time_point now);
  void on(const feed_part& part);
  /// Ends all subscriptions to a replica that serves no longer.
  void end_group(group_id group);
  void expire(time_point now);

  [[nodiscard]] feed_messages take() { return std::exchange(to_feeds_, {}); }
  [[nodiscard]] bool empty() const { return streams_.empty(); }
  void verify() const;

private:
  struct stream {
    shard_caller caller;
    token id;  ///< the caller's
    group_id group;
    std::uint64_t credits = 0;  ///< the total that the feed has been given
    std::uint64_t parts = 0;    ///< sent
    time_point renewed{};
  };
  using table = std::map<token, stream>;

  void begin(const shard_caller& from, group_id group, const stream_call& call, time_point now);
  void send(table::value_type& to, feed_part part);
  /// Sends a last part, unless `code` is ok.
  table::iterator end(table::iterator one, errc code);

  boot_id boot_;
  reply_batches& replies_;
  table streams_;  ///< by the ID that the feed knows, which also names the subscription
  std::map<std::pair<shard_caller, token>, token> by_caller_;
  std::uint64_t count_ = 0;
  feed_messages to_feeds_;
};

}  // namespace quorate
