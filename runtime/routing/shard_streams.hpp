// SPDX-License-Identifier: BSD-3-Clause
// A router's event streams from one shard.
#pragma once

#include "runtime/routing/shard_holders.hpp"

#include <functional>
#include <map>
#include <optional>

namespace quorate {

/// Subscribes at a member, and at another one behind the last row if that member is lost, leaves, or a part
/// goes missing.
/// Invariants: an owner gets the rows in order and each once, and misses only those that were compacted
/// meanwhile. No more than its credits is granted to a member.
class shard_streams {
public:
  shard_streams(routing_context& context, shard_holders& holders) : context_(context), holders_(holders) {}

  void begin(routed_stream routed, time_point now);
  void credit(const feed_credit& credit);
  void on(node_id from, const stream_part& part, time_point now);
  void lost(node_id node, time_point now);
  /// Ends the streams for which `judge` returns a failure.
  void end_if(const std::function<routing_policy::verdict(const feed_subscribe&)>& judge);
  /// The group is a parent that is sealed or gone. Its streams are routed anew, and continue behind their last rows.
  void hand_over();
  /// The group is gone. Streams that have not delivered anything are routed anew, and the others end with
  /// `why`.
  void retire(const failure& why);
  void tick(time_point now);

  [[nodiscard]] time_point due() const { return streams_.empty() ? distant_future : due_; }
  [[nodiscard]] std::size_t size() const { return streams_.size(); }
  void verify() const;

private:
  /// A stream's state at one member.
  struct subscription {
    token id;
    node_id node;
    std::uint64_t name = 0;     ///< see stream_part::subscription; 0 until a part has arrived
    std::uint64_t next = 0;     ///< the number of the part that is expected
    std::int64_t received = 0;  ///< bytes, as credits count them
    time_point advanced{};      ///< when it began, or the last part was taken
    time_point renewed{};
    std::map<std::uint64_t, feed_part> early = {};  ///< parts that have overtaken others
  };
  struct stream : routed_stream {
    std::optional<subscription> at = {};
    node_id left{};  ///< the node of the previous subscription
    std::uint32_t failures = 0;
    time_point retry_at{};
    std::optional<time_point> unserved_since = {};
    bool stall_reported = false;
    payload refusal = {};  ///< the last member's reason
  };
  using table = std::map<token, stream>;

  // These may end the stream, and so erase it.
  void subscribe(stream& s, time_point now);
  void check(stream& s, time_point now);
  /// Returns false if it has.
  bool take(stream& s, feed_part part, time_point now);

  void deliver(stream& s, feed_part part);
  void send(const stream& s, stream_call::step what);
  void unsubscribe(stream& s);
  void leave(stream& s, time_point now);
  void end(stream& s, errc code, payload why);
  /// Erases the stream, and has it routed anew.
  void reroute(stream& s, group_id ended);
  void wake(time_point at) { due_ = std::min(due_, at); }

  routing_context& context_;
  shard_holders& holders_;
  table streams_;                  ///< by the owner's ID
  std::map<token, token> owners_;  ///< by a subscription's ID
  time_point due_ = distant_future;
};

}  // namespace quorate
