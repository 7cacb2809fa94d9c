// SPDX-License-Identifier: BSD-3-Clause
// A node's end of the channel from one boot of a router.
#pragma once

#include "runtime/framework/pools/pool_setup.hpp"
#include "runtime/framework/pools/resend_horizon.hpp"

#include <deque>
#include <map>
#include <optional>
#include <vector>

namespace quorate {

/// Accepts calls once and in the order of their numbers, and keeps their results until the router has them.
/// Invariants: `next_` only grows, and no call below it is accepted. `held_bytes_` counts the results in `calls_`, and
/// `sent_bytes_` those of them that were sent.
class router_session {
public:
  /// `setup` outlives the session.
  router_session(node_id router, boot_id boot, const pool_role_setup& setup)
      : router_(router), boot_(boot), setup_(&setup) {}

  /// Passes each call that is due to `accept`, which must see to its `finish`, and returns an ID or 0. `cancel` gets the IDs of
  /// cancelled calls that have no result. \pre the message is from `boot()`
  void receive(const channel_calls& msg, time_point now,
               const std::function<std::uint64_t(const channel_call&)>& accept,
               const std::function<void(std::uint64_t)>& cancel);
  void finish(channel_result result);
  /// Forgets all but the number of the next call, after a long silence.
  void forget_calls();

  /// Whether the router has polled since the last `take`.
  [[nodiscard]] bool wants_status() const { return wants_status_; }
  /// Returns what has to be sent, if anything. `status` may be empty.
  [[nodiscard]] std::optional<channel_results> take(std::string status);

  [[nodiscard]] boot_id boot() const { return boot_; }
  [[nodiscard]] time_point heard_at() const { return heard_at_; }
  [[nodiscard]] bool has_left() const { return has_left_; }
  [[nodiscard]] bool has_calls() const { return !calls_.empty() || !early_.empty(); }
  [[nodiscard]] std::size_t held_bytes() const { return held_bytes_; }

  void verify() const;

  /// Of this router at one pool or partition.
  struct pool_state {
    std::uint32_t load = 0;
    std::uint64_t refused_round = 0;
  };
  std::map<std::size_t, pool_state> pools;

private:
  struct accepted_call {
    std::optional<channel_result> result = {};
    std::optional<std::uint64_t> sent_after = {};  ///< this many polls
    std::uint64_t id = 0;                          ///< from `accept`
  };
  using call_table = std::map<std::uint64_t, accepted_call>;

  void take_poll(const channel_calls& msg);
  call_table::iterator forget(call_table::iterator call);

  node_id router_;
  boot_id boot_;
  const pool_role_setup* setup_;
  time_point heard_at_ = long_ago;
  bool has_left_ = false;

  std::uint64_t next_ = 0;
  std::map<std::uint64_t, channel_call> early_;  ///< behind a gap
  call_table calls_;
  std::deque<std::uint64_t> unsent_;
  std::size_t held_bytes_ = 0;
  std::size_t sent_bytes_ = 0;
  std::uint64_t polls_ = 0;  ///< received
  resend_horizon horizon_;

  // Since the last `take`:
  std::uint64_t last_poll_ = 0;
  bool wants_status_ = false;
  std::size_t received_bytes_ = 0;
};

}  // namespace quorate
