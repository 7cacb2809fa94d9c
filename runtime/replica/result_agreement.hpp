// SPDX-License-Identifier: BSD-3-Clause
// Obtains the result of a batch that a replica may not execute by itself.
#pragma once

#include "runtime/replica/result_leader.hpp"

#include <set>
#include <utility>

namespace quorate {

/// The result is the one that another replica has applied, or else the one that the members vote for. A majority is enough
/// where the state says that they agree on results. Elsewhere a member may have executed the batch and acknowledged it by
/// itself, so all must vote, unless it shows only confirmed results.
/// Invariant: a replica that has voted on a batch does not execute it by itself, and one that has executed it does not vote.
/// Source: docs/internals/programs.md.
class result_agreement {
public:
  struct situation : result_position {
    shared_programs programs;           ///< not null
    std::vector<node_id> sources = {};  ///< other nodes that may have applied more
    bool is_sound = true;
    bool is_stopping = false;
    bool shows_only_confirmed = false;  ///< by the state before the batch
    bool hands_over_state = false;      ///< so it needs the votes of a majority
    duration patience{};                ///< after which a member counts as absent
    duration round_trip{};
  };
  struct advice {
    enum class kind : std::uint8_t {
      wait,      ///< and ask again at `again_at`, or after a message
      follow,    ///< apply `record`
      try_out,   ///< run a trial, and call `add_tried`
      snapshot,  ///< the others have gone on, and have no record. Meanwhile, wait
    };
    kind what = kind::wait;
    payload record = {};
    std::uint64_t output = 0;
    time_point again_at = {};
  };

  result_agreement(node_id self, std::uint64_t program)
      : self_(self), program_(program), votes_(self), leader_(self, program) {}

  [[nodiscard]] result_votes& votes() { return votes_; }
  [[nodiscard]] const result_votes& votes() const { return votes_; }
  /// The replica has executed all batches below `next`.
  void advance(log_index next);

  /// Call it while the next batch, which has this input, waits.
  [[nodiscard]] advice decide(std::uint64_t input, const situation& at, effects& o);
  void add_tried(const std::vector<tried_result>& results, const situation& at, effects& o);
  /// Takes the kinds from STATUS to VOTE. A FETCH still needs its APPLIED.
  void on(node_id from, const wire::ResultExchange& msg, const situation& at, effects& o);
  /// A message with this replica's status.
  [[nodiscard]] wire::ResultExchange message(wire::ResultExchange::Kind kind, const situation& at) const;

  /// For the batches below `end`, a majority decides without the silent members. That may undo a result which only they have shown.
  /// Returns whether that is new for the waiting batch.
  bool waive_below(log_index end) {
    const auto before = std::exchange(waived_below_, end);
    return wait_ && before <= wait_->key.index;
  }
  /// How long the next batch has been waiting.
  [[nodiscard]] duration waited(time_point now) const { return wait_ ? now - wait_->since : duration{}; }
  /// The silent members whose votes the waiting batch needs.
  [[nodiscard]] std::vector<node_id> missing_voters(const situation& at) const;
  /// The record that this replica has voted for, while it waits.
  [[nodiscard]] payload awaited_record() const { return wait_ ? votes_.own_record(wait_->key) : payload{}; }

private:
  struct waiting {
    result_key key;
    time_point since;
    time_point ask_at;
    duration pause{};
    std::optional<node_id> source = {};  ///< of the last FETCH
    std::set<node_id> without_record = {};
    bool is_overdue = false;  ///< it has lasted for `patience`
  };

  [[nodiscard]] std::size_t quorum(const situation& at) const;
  /// Returns whether the next batch needs a trial.
  [[nodiscard]] bool lead(const situation& at, effects& o);
  void ask(const situation& at, const std::vector<node_id>& ahead, effects& o);
  void cast_votes(const situation& at, effects& o);
  void send_votes(node_id to, const std::vector<result_key>& keys, bool with_records, const situation& at,
                  effects& o) const;
  void send_promise(node_id to, std::uint64_t ballot, const situation& at, effects& o) const;
  void send_prepare(const situation& at, effects& o) const;

  node_id self_;
  std::uint64_t program_;
  result_votes votes_;
  result_leader leader_;
  std::optional<waiting> wait_;
  std::optional<time_point> ballot_began_;
  log_index waived_below_;
  std::size_t fetches_ = 0;
};

}  // namespace quorate
