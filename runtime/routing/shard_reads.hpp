// SPDX-License-Identifier: BSD-3-Clause
// A router's queries to one shard.
#pragma once

#include "runtime/routing/call_attempts.hpp"

#include <map>

namespace quorate {

/// Sends each query to a member, and to the next one if it gets no answer. The first answer counts.
class shard_reads {
public:
  shard_reads(routing_context& context, shard_holders& holders) : context_(context), holders_(holders) {}

  /// `body` is the request's body with its scope.
  void add(routed_request&& request, payload body, time_point now);
  void on(node_id from, const query_result& answer, time_point now);
  void lost(node_id node);
  /// The choice of holders may have changed.
  void retry_waiting() { resend_at_ = resend_at_ == distant_future ? resend_at_ : distant_past; }
  /// The group is gone: all are routed anew.
  void retire();
  /// Handles deadlines and timeouts.
  void tick(time_point now);
  void flush(time_point now);

  [[nodiscard]] time_point due() const { return open_.empty() ? distant_future : std::min(due_, resend_at_); }
  [[nodiscard]] std::size_t size() const { return open_.size(); }

private:
  struct entry {
    routed_request routed;
    payload body;
    call_attempts attempts = {};
    errc refusal = errc::no_quorum;  ///< the last one
    payload why = {};
    node_id running_at = {};                  ///< the sender of the last query_notice
    time_point running_until = distant_past;  ///< until then it is not sent again
  };

  /// Returns false if the read has been refused.
  [[nodiscard]] bool send(token id, entry& e, time_point now);

  routing_context& context_;
  shard_holders& holders_;
  std::map<token, entry> open_;
  time_point due_ = distant_future;
  time_point resend_at_ = distant_future;  ///< when to look for reads that no node has
};

}  // namespace quorate
