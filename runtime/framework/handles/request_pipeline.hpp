// SPDX-License-Identifier: BSD-3-Clause
// Keeps each sender's requests in order while many of them are in flight.
#pragma once

#include "runtime/client/backend.hpp"

#include <deque>
#include <optional>
#include <unordered_map>
#include <unordered_set>
#include <vector>

namespace quorate {

/// Decides when the requests of a handle are sent. It has no thread or clock.
///
/// Consecutive commands of a sender are numbered and sent together. The cluster rejects one whose predecessor has
/// not been executed (sequenced_services), and it is sent again when no other is in flight. Consecutive queries
/// are also sent together; one is repeated unless the node that responded to its predecessor responds to it
/// afterwards. A query waits for earlier commands, and a command for earlier queries. If the cluster cannot
/// sequence commands, each waits for the previous one.
///
/// Invariant: a sender's requests take effect, and get their results, in the order of `add`. A command is sent
/// again only if it was certainly not executed.
/// Source: go-back-N retransmission with an additive-increase, multiplicative-decrease window.
class request_pipeline {
public:
  using sender_id = std::uint64_t;

  struct request {
    token id;  ///< the caller's
    bool is_query = false;
    std::string routing_key;
    payload body;
    time_point deadline{};  ///< it is not sent after this
    std::string idempotency = {};
    bool linearizable = true;
  };
  /// Identifies a transmission to `on_response`.
  struct ticket {
    sender_id sender = 0;
    std::uint64_t position = 0;
  };
  struct transmission {
    ticket id;
    bool is_query = false;
    std::string routing_key;
    payload body;
    std::string idempotency = {};
    bool linearizable = true;
  };
  struct result {
    token id;
    backend::response response;
  };
  struct effects {
    std::vector<transmission> transmissions;
    std::vector<result> results;
  };

  /// `seed` must differ between all pipelines of a cluster.
  explicit request_pipeline(std::uint64_t seed) : seed_(seed) {}

  void add(sender_id sender, request next);
  /// \pre called once per transmission
  void on_response(ticket id, backend::response response, time_point now);
  /// Returns what is due after the calls above.
  [[nodiscard]] effects take(time_point now);

private:
  /// How a request was last sent.
  enum class mode : std::uint8_t { plain, first, follower };

  struct entry {
    request what;
    mode sent_as = mode::plain;
    std::optional<backend::response> response = {};  ///< final
  };
  struct queue {
    std::deque<entry> entries;
    std::uint64_t front = 0;  ///< the position of the first entry
    std::size_t sent = 0;     ///< entries that the current round has passed
    std::size_t in_flight = 0;
    std::size_t window = 1U << 16;  ///< the limit for `in_flight`
    bool reading = false;           ///< those in flight are queries
    bool sequenced = false;         ///< those in flight are numbered commands
    bool repeat = false;            ///< a new round begins when none is in flight
    bool due = false;               ///< listed in `due_`
    std::uint64_t next_number = 0;
    std::optional<std::size_t> responder;  ///< of the last query
  };

  void mark_due(sender_id sender, queue& q);
  [[nodiscard]] bool must_repeat(queue& q, const entry& e, const backend::response& response, time_point now);
  void send_ready(sender_id sender, queue& q, time_point now);
  void send(sender_id sender, queue& q, entry& e, time_point now);
  [[nodiscard]] bool should_sequence(sender_id sender, const queue& q, time_point now);
  void pop_finished(queue& q);

  std::uint64_t seed_;
  std::unordered_map<sender_id, queue> queues_;  ///< of senders with open requests
  std::vector<sender_id> due_;
  std::unordered_set<sender_id> pipelining_;  ///< senders that have had several open requests
  std::uint64_t numbers_used_ = 0;
  time_point sequence_again_at_ = time_point::min();  ///< the cluster may have been upgraded by then
  effects effects_;
};

}  // namespace quorate
