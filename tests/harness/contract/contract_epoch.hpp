// SPDX-License-Identifier: BSD-3-Clause
// Takes the members of one epoch through faults, and through each duty of a protocol.
#pragma once

#include "tests/harness/contract/contract_contest.hpp"

namespace quorate::testing {

/// Failures go to the world's verdict, after which time stands still.
class contract_epoch {
public:
  /// Starts a member for each of `context.members`.
  contract_epoch(contract_world& world, const protocol_context& context);
  ~contract_epoch() { world_.events.clear(); }
  contract_epoch(const contract_epoch&) = delete;
  contract_epoch& operator=(const contract_epoch&) = delete;

  /// Every member that is up orders a command and reaches a barrier. `when` ends the sentence of a failure.
  void check_service(const std::string& when);
  /// Makes random requests during faults, and then repairs the network.
  void run_faults();
  /// Lets two sides compete that reach each other only through one member, which keeps losing power. Agreement then rests
  /// on that member's journal alone.
  void run_duel();
  /// Hands the timers and the network to a `contract_contest` for about `steps` events.
  void run_contest(std::uint64_t steps);
  /// Checks the service while the largest minority is down, and after its return.
  void check_majority();
  /// A restarted member that has missed writes receives only the responses to a barrier of its previous boot.
  void check_stale_responses();
  /// A member returns without sync to positions that the others have forgotten. They may have restarted since, and have
  /// been told to forget less.
  void check_floor();
  void check_delivery_after_sync();
  void check_repeated_proposal();
  /// Proposes `count` commands of `bytes` at once.
  void check_burst(std::size_t count, std::size_t bytes);
  void check_truncation();
  void check_stop();

  [[nodiscard]] std::size_t batches() const { return log_.size(); }

private:
  void transmit(const origin& from, node_id to, const box& message);
  void draw_conditions(duration pace);
  void make_request(contract_member& at);
  void strike(contract_member& at, duration pace);
  void maintain(contract_member& at);
  void propose_new(contract_member& at, std::size_t count, std::size_t bytes = 1);
  void run_for(duration span);
  /// Waits until all requests are served and all replicas have the whole log.
  void settle(const std::string& when);
  [[nodiscard]] bool is_settled();
  [[nodiscard]] std::size_t furthest_position();
  [[nodiscard]] contract_member& any_member() { return members_[world_.random.below(members_.size())]; }

  contract_world& world_;
  contract_log log_;
  std::deque<contract_member> members_;
  contract_contest contest_{world_, log_, members_};
  bool is_contested_ = false;
  std::set<std::pair<node_id, node_id>> cut_links_;
  node_id recorded_receiver_;
  std::vector<std::pair<origin, box>> recorded_;
};

}  // namespace quorate::testing
