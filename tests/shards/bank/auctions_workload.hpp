// SPDX-License-Identifier: BSD-3-Clause
// The clients and the worker of the bank's auctions, and the notes of what they are told.
#pragma once

#include "runtime/framework/effects/workflow_requests.hpp"
#include "tests/shards/bank/auctions.hpp"

namespace quorate::testing::bank::payments {

/// Has the auction's handlers note each message that they accept, and their response.
void note_auction_messages(replicated_actor& actor);
/// Returns the note for a response, which a command has returned or a run has published.
[[nodiscard]] Note note_of_response(const workflow_wire::Response& response);

class auction_clients {
public:
  /// `tasks` has each attempt that has been offered.
  [[nodiscard]] actor_request next(prng& random, std::int64_t id, std::span<const effect_wire::Event> tasks);

private:
  std::vector<Bid> bids_;
};

}  // namespace quorate::testing::bank::payments
