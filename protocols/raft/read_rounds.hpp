// SPDX-License-Identifier: BSD-3-Clause
// Questions to a leader how far the log is committed.
#pragma once

#include "protocols/quorum.hpp"

#include <cstdint>
#include <deque>
#include <utility>
#include <vector>

namespace quorate::raft {

/// Who asks a leader how far the log is committed is answered once a majority has heard, after the question, that it still
/// leads. A round of heartbeats does that for all who asked before it began; who asks later waits for the next one.
/// Over long links the next one begins at once, and a response to a round also counts for all earlier ones.
/// Source: D. Ongaro, "Consensus: Bridging Theory and Practice" (2014), section 6.4.
class read_rounds {
public:
  struct question {
    node_id from;
    std::uint64_t boot = 0;
    std::uint64_t token = 0;
    std::uint64_t commit = 0;  ///< the leader's when the round began
  };

  /// A member has one question at a time: a newer one takes its place.
  void ask(const question& q) {
    std::erase_if(waiting_, [&](const question& other) { return other.from == q.from; });
    waiting_.push_back(q);
  }
  /// \returns false if `open_max` rounds are already open, or no read is waiting
  [[nodiscard]] bool begin(std::size_t open_max = 1, std::uint64_t commit = 0) {
    if (open_.size() >= open_max || waiting_.empty())
      return false;
    for (auto& q : waiting_)
      q.commit = commit;
    open_.push_back({++round_, std::exchange(waiting_, {}), {}});
    return true;
  }
  /// The number of the last round that has begun, from 1 on.
  [[nodiscard]] std::uint64_t round() const { return round_; }
  /// This member has heard of the round. \returns the questions that are answered by that
  [[nodiscard]] std::vector<question> heard(node_id by, std::uint64_t round, const majority& quorum) {
    std::vector<question> answered;
    if (round > round_)
      return answered;
    for (auto& one : open_)
      if (one.number <= round)
        one.heard.add(by);
    for (; !open_.empty() && quorum.reached(open_.front().heard.size()); open_.pop_front())
      answered.insert(answered.end(), open_.front().asked.begin(), open_.front().asked.end());
    return answered;
  }
  void clear() {
    waiting_.clear();
    open_.clear();
  }

private:
  struct open_round {
    std::uint64_t number = 0;
    std::vector<question> asked;
    vote_count heard;
  };

  std::vector<question> waiting_;
  std::deque<open_round> open_;  ///< oldest first
  std::uint64_t round_ = 1;
};

}  // namespace quorate::raft
