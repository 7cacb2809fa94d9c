// SPDX-License-Identifier: BSD-3-Clause
// The event streams that a client port has open at its node.
#pragma once

#include "actors/traffic.hpp"
#include "runtime/ports/gateway/fair_share.hpp"
#include "runtime/routing/shared_streams.hpp"

#include <functional>
#include <unordered_map>

namespace quorate {

class access_control;

/// For the port's thread. Streams with a key_filter go through shared_streams.
/// Invariant: each stream counts against its user's share until it is closed, and is stopped at the node once.
class stream_table {
public:
  using sink = std::function<void(feed_part)>;

  stream_table(edge_id edge, std::size_t streams_max, std::function<void(feed_subscribe)> subscribe,
               std::function<void(feed_credit)> credit, const access_control& access);
  stream_table(const stream_table&) = delete;
  stream_table& operator=(const stream_table&) = delete;

  /// Opens a stream and returns its ID; nothing if the port or the user has too many. `to` gets the parts,
  /// and may call `close`.
  [[nodiscard]] std::optional<token> open(feed_subscribe request, sink to);
  void credit(token stream, std::size_t bytes);
  /// No further part reaches the sink. Call it after a part with an error too.
  void close(token stream);
  void deliver(feed_part part);
  /// Call it periodically, if streams have a key_filter. It calls their sinks with recent positions: those of a few at
  /// a time, or of all if the port `is_closing`.
  void tick(time_point now, bool is_closing);

  /// Stops the streams whose tokens have expired, which the node does not notice, since replicas have no
  /// clock. Returns their last parts, for `deliver`.
  [[nodiscard]] std::vector<feed_part> expire(const access_control& access);

  [[nodiscard]] std::size_t size() const { return streams_.size(); }

private:
  struct stream {
    std::shared_ptr<sink> to;
    principal who;
    fair_share::ticket share;
    bool is_stopped = false;
  };

  void send(const feed_credit& credit);
  void pass_to_sink(feed_part part);
  void carry_out_shared();

  edge_id edge_;
  fair_share shares_;
  std::function<void(feed_subscribe)> subscribe_;
  std::function<void(feed_credit)> credit_;
  std::unordered_map<token, stream> streams_;
  std::uint64_t last_number_ = 0;
  const access_control& access_;
  std::uint64_t rules_version_ = 0;  ///< by which the shared streams were last checked
  shared_streams shared_;
};

}  // namespace quorate
