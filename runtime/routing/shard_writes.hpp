// SPDX-License-Identifier: BSD-3-Clause
// A router's session with one shard, and its commands.
#pragma once

#include "runtime/messages/session_window.hpp"
#include "runtime/routing/call_attempts.hpp"
#include "runtime/routing/router_messages.hpp"

#include <deque>

namespace quorate {

/// Opens a session at first use, numbers the commands in it, and sends each to holders under the same ID
/// until it has an outcome. The session is part of the shard's state, so it survives moves.
/// Invariant: a write is reported as not executed, or gets a new ID, only if no copy of it can ever be
/// executed.
/// Source: D. Ongaro, "Consensus: Bridging Theory and Practice" (2014), section 6.3.
class shard_writes {
public:
  shard_writes(routing_context& context, shard_holders& holders)
      : context_(context), holders_(holders), window_(context.setup.session_window) {}

  /// `body` is the request's body with its scope. It is sent by `flush`.
  void add(routed_request&& request, payload body);
  void on_outcome(node_id from, const outcome& result, time_point now);
  void on_refusal(node_id from, const outcome& refusal, time_point now);
  void lost(node_id node);
  /// The choice of holders may have changed.
  void retry_waiting() { resend_at_ = resend_at_ == distant_future ? resend_at_ : distant_past; }
  /// The group executes no new commands. Those that were sent are settled here, because only its sessions know
  /// whether they were executed. The others wait for that, and are then routed anew in their original order.
  void end() { ended_ = true; }
  /// The group is gone: what cannot have been executed is routed anew.
  void retire();
  /// Handles deadlines and timeouts.
  void tick(time_point now);
  void flush(time_point now);

  [[nodiscard]] time_point due() const { return size() == 0 ? distant_future : std::min(due_, resend_at_); }
  [[nodiscard]] std::size_t size() const { return queue_.size() + window_.size(); }
  /// The commands sent since the last call, without retries.
  [[nodiscard]] routing_stats::counts take_counts() { return std::exchange(counts_, {}); }
  void verify() const;

private:
  friend struct testing::spoil<shard_writes>;

  struct entry {
    routed_request routed;
    command what;  ///< the ID and the body; the rest is added from the request at each attempt
    call_attempts attempts = {};
    std::uint32_t copies = 0;        ///< that were sent and may be executed
    bool classified = false;         ///< the request's `frees_space` is final
    errc refusal = errc::no_quorum;  ///< the last one
    payload why = {};
    std::uint64_t rank = 0;  ///< in the order of `add`
    payload doubt = {};      ///< why a replica has last answered unknown_outcome
  };
  /// The holders for the two kinds of write.
  struct choices {
    shard_holders::choice growing;
    shard_holders::choice freeing;
  };

  [[nodiscard]] choices choose(time_point now, node_id after = {});
  [[nodiscard]] shard_holders::choice choice_for(entry& e, const choices& among);
  /// Whether a refusal by this node refers to exactly one copy.
  [[nodiscard]] bool trusts(node_id node) const;
  [[nodiscard]] bool can_send() const;
  void send(entry& e, node_id node, time_point now);
  void send_queued(time_point now);
  void resend(time_point now);
  void open_session(time_point now);
  /// When the back-off of the opening starts again.
  [[nodiscard]] time_point opening_restart() const;
  void on_opening(node_id from, const outcome& result, bool refused, time_point now);
  /// The shard has said that it will never execute the command under its ID, unless it did so earlier.
  void on_expired(entry& e, node_id from);
  /// Puts the write back in the queue. \pre no copy of it can ever be executed
  void requeue(entry& e);
  /// The group has ended without executing the write.
  void turn_away(entry& e);
  /// Replies with `code` if no copy can be executed, and else with unknown_outcome.
  void give_up(entry& e, errc code, const payload& why);
  void wake(time_point at) { due_ = std::min(due_, at); }
  void resend_from(time_point at) { resend_at_ = std::min(resend_at_, at); }

  routing_context& context_;
  shard_holders& holders_;
  std::deque<entry> queue_;  ///< without an ID, so never sent; by rank
  session_window<entry> window_;
  bool expired_ = false;  ///< the session takes no new commands, and is replaced once the window is empty
  bool ended_ = false;    ///< see `end`; until the window is empty
  std::uint64_t added_ = 0;
  std::optional<std::uint64_t> nonce_;  ///< of the session being opened
  call_attempts opening_;
  time_point due_ = distant_future;
  time_point resend_at_ = distant_future;  ///< when to look for numbered commands that no node has
  routing_stats::counts counts_;
};

}  // namespace quorate
