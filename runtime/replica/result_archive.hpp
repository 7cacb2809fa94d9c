// SPDX-License-Identifier: BSD-3-Clause
// Keeps the results of executed batches for the replicas that cannot execute them.
#pragma once

#include "actors/role_limits.hpp"
#include "runtime/messages/program_messages.hpp"
#include "runtime/replica/replay_check.hpp"

#include <deque>

namespace quorate {

/// The records of the last moments are in memory, and older ones are read from the journal.
/// Durability: none is needed. Without a record, a replica tries its own handlers against the digest, and then takes a snapshot.
class result_archive {
public:
  explicit result_archive(const role_limits& memory);

  void add(replay_check::saved_result result, time_point now);
  /// Drops the records that are older than `before`, or exceed the memory.
  void expire(time_point before);

  struct request {
    node_id peer;
    wire::ResultExchange::Kind kind = wire::ResultExchange::APPLIED;  ///< of the response
    log_index from;
  };
  struct response {
    request to;
    std::vector<replay_check::saved_result> results;
  };
  /// Responds from memory, or reads the journal for `take_rows`. A request at or beyond `next` waits for `take_due`.
  [[nodiscard]] std::optional<response> serve(const request& asked, log_index next, effects& o);
  /// The waiting requests below `next`.
  [[nodiscard]] std::vector<request> take_due(log_index next);
  [[nodiscard]] static bool is_own_read(token id);
  [[nodiscard]] std::optional<response> take_rows(journal_rows rows);

private:
  struct entry {
    replay_check::saved_result result;
    time_point added_at;
  };

  [[nodiscard]] std::deque<entry>::const_iterator first_from(log_index index) const;

  memory_share share_;
  std::size_t bytes_max_;
  std::deque<entry> recent_;
  std::size_t bytes_ = 0;
  std::map<node_id, request> waiting_;
  std::map<token, request> reading_;
};

}  // namespace quorate
