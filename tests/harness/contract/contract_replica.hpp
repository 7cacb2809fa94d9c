// SPDX-License-Identifier: BSD-3-Clause
// A model of a replica, which makes a protocol's requests and checks the responses.
#pragma once

#include "tests/harness/contract/contract_log.hpp"

namespace quorate::testing {

/// One boot of a replica. It asks only what a real one may ask, but at any moment.
class contract_replica {
public:
  /// Starts with `position` batches of the log. `send` passes a request to the member's protocol.
  contract_replica(node_id self, std::size_t position, contract_log& log, verdict& result,
                   std::function<void(const box&)> send)
      : self_(self), position_(position), log_(log), result_(result), send_(std::move(send)) {}

  void request_order(std::vector<command> commands);
  /// Asks for some of the latest commands back.
  void request_withdrawal(prng& random);
  void propose_withdrawn_again();
  /// Opens a barrier, and keeps as many earlier ones as `open_max` allows.
  void request_barrier(std::size_t open_max);
  void repeat_barrier();
  void cancel_barriers();
  void request_step_aside();
  /// Sync has supplied the log up to `position`.
  void skip_to(std::size_t position);
  void forget_up_to(std::size_t position);

  void on(const box& message);

  [[nodiscard]] std::size_t position() const { return position_; }
  [[nodiscard]] std::size_t deliveries() const { return deliveries_; }
  [[nodiscard]] bool has_open_requests() const {
    return !barriers_.empty() || !withdrawals_.empty() || !stops_.empty();
  }
  /// Fails for a request that has no response.
  void expect_responses(const std::string& when);

private:
  void on(const delivered& next);
  void on(const reached& response);
  void on(const proposal_withdrawn& response);

  node_id self_;
  std::size_t position_;
  contract_log& log_;
  verdict& result_;
  std::function<void(const box&)> send_;
  std::uint64_t generation_ = 0;
  std::uint64_t tokens_ = 0;  ///< they start again in each boot, as a real replica's do
  std::size_t deliveries_ = 0;
  std::size_t forgotten_ = 0;
  std::vector<command_id> withdrawable_;
  std::vector<command> withdrawn_;
  std::map<token, std::set<command_id>> withdrawals_;
  barrier newest_barrier_;
  std::map<token, std::size_t> barriers_;  ///< the open ones, each with the log's size at its request
  std::set<token> stops_;
};

}  // namespace quorate::testing
