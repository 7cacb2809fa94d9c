// SPDX-License-Identifier: BSD-3-Clause
// A router's end of the channel to one node.
#pragma once

#include "runtime/framework/pools/pool_setup.hpp"
#include "runtime/framework/pools/resend_horizon.hpp"
#include "runtime/messages/pools.pb.h"

#include <map>
#include <optional>
#include <vector>

namespace quorate {

class pool_queue;

/// A call from its arrival at a router until its result.
struct routed_call {
  pool_queue* pool = nullptr;
  std::uint64_t sequence = 0;  ///< of its arrival
  std::uint64_t client = 0;    ///< these three are as in pool_requests
  std::uint64_t client_round = 0;
  std::uint64_t id = 0;
  time_point arrived{};
  time_point deadline{};
  std::string user;
  payload body;
  bool is_idempotent = false;
  bool may_have_run = false;  ///< at a node that has failed since
  bool is_cancelled = false;
  node_id addressee = {};             ///< of a part of a broadcast, which has the broadcast's `sequence`
  std::vector<node_id> lacking = {};  ///< nodes whose programs lack its message, or cannot decode it
  std::shared_ptr<const std::string> undecodable = {};  ///< the error of such a node, if it has the message

  [[nodiscard]] bool is_part_of_broadcast() const { return addressee != node_id{}; }
  [[nodiscard]] std::size_t bytes() const { return channel_entry_bytes + user.size() + body.size(); }
};

struct sent_call {
  routed_call call;
  std::uint64_t lease = 0;  ///< these two are as in channel_call
  std::uint64_t round = 0;
  time_point sent_at{};
  std::uint64_t polls_before = 0;  ///< when it was last sent
};

/// Numbers calls for one boot of the node, and resends lost ones.
/// Invariants: a number is given once per boot of both nodes. `unreceived_bytes_` counts the open calls from `received_` on.
class pool_channel {
public:
  /// `setup` outlives the channel.
  pool_channel(node_id node, const pool_role_setup& setup) : node_(node), setup_(setup) {}

  [[nodiscard]] bool has_room(const routed_call& call) const {
    return unreceived_bytes_ == 0 || unreceived_bytes_ + call.bytes() <= setup_.window_bytes();
  }
  /// \pre the node has been heard
  void send(sent_call sent);
  void poll(time_point now);
  /// Returns what has to be sent, if anything.
  [[nodiscard]] std::optional<channel_calls> take(time_point now);

  /// The node has a later boot. Returns the calls that were open at the earlier one.
  [[nodiscard]] std::vector<sent_call> restart(boot_id boot);
  /// Takes all but the results. Returns whether the status is new. \pre the message is from `boot()`
  bool hear(const channel_results& msg, time_point now);
  /// Returns the call of a result, unless it is no longer open.
  [[nodiscard]] std::optional<sent_call> settle(const channel_result& result);
  /// Tells the node until these calls have their results.
  void cancel_if(const std::function<bool(const routed_call&)>& selected, time_point now);
  /// Gives up on these calls. The node may still run them.
  [[nodiscard]] std::vector<sent_call> abandon_if(const std::function<bool(const sent_call&)>& selected);

  [[nodiscard]] boot_id boot() const { return boot_; }
  [[nodiscard]] time_point heard_at() const { return heard_at_; }
  [[nodiscard]] time_point polled_at() const { return polled_at_; }
  [[nodiscard]] bool is_responsive(time_point now) const { return now - heard_at_ < setup_.suspect_after; }
  [[nodiscard]] bool is_draining() const { return status_.draining(); }
  /// Returns null if the node has not reported this pool.
  [[nodiscard]] const pool_wire::Pool* status_of(std::string_view pool) const;
  [[nodiscard]] std::size_t open_calls() const { return open_.size(); }
  [[nodiscard]] duration round_trip() const { return setup_.account->round_trip(node_); }

  void verify() const;

private:
  using call_table = std::map<std::uint64_t, sent_call>;

  void transmit(std::uint64_t number, sent_call& sent, time_point now);
  [[nodiscard]] sent_call close(call_table::iterator entry);

  node_id node_;
  const pool_role_setup& setup_;
  boot_id boot_;  ///< 0 until the node has been heard
  time_point heard_at_ = long_ago;
  time_point polled_at_ = long_ago;
  pool_wire::Status status_;

  call_table open_;
  std::uint64_t next_ = 0;
  std::uint64_t received_ = 0;  ///< channel_results::next
  std::size_t unreceived_bytes_ = 0;
  std::uint64_t polls_ = 0;
  resend_horizon horizon_;

  channel_calls pending_;
  std::size_t settled_bytes_ = 0;  ///< of the results in `pending_.settled`
  bool has_left_ = false;          ///< a poll has said so
};

}  // namespace quorate
