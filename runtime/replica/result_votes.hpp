// SPDX-License-Identifier: BSD-3-Clause
// Paxos on the results of batches.
#pragma once

#include "actors/journal.hpp"
#include "runtime/messages/program_messages.hpp"
#include "runtime/replica/batch_digest.hpp"

#include <map>

namespace quorate {

/// A batch together with the state before it.
struct result_key {
  log_index index;
  std::uint64_t input = 0;  ///< see batch_digest
  friend constexpr auto operator<=>(const result_key&, const result_key&) = default;
};

/// What a trial of one batch has led to.
struct tried_result {
  result_key key;
  std::uint64_t before = 0;  ///< the hashes of the state
  std::uint64_t output = 0;
  payload record;
  epoch_id epoch = {};
  bool needs_all = false;  ///< see wire::BatchResult
};

/// Where a replica stands, for the agreement on results.
struct result_position {
  log_index next;
  std::uint64_t hash = 0;
  epoch_id epoch;
  std::vector<node_id> members;
  bool votes = false;
};

/// One instance of Paxos for each `result_key`, with one ballot for all. This class is the proposer, the acceptor and the learner,
/// and sends nothing itself.
/// Invariants: at most one result of an instance is chosen. A vote is cast only for a result that continues this replica's state,
/// so a chosen result also confirms all batches before it.
/// Durability: promises and votes are saved, so the caller must send them with `send`. A vote is erased only after the row of
/// the executed batch has been saved.
/// Source: L. Lamport, "Paxos Made Simple" (2001), section 3.
class result_votes {
public:
  explicit result_votes(node_id self) : self_(self) {}

  void recover(const journal_view& saved);
  /// Forgets the batches below `next`.
  void advance(log_index next);
  /// Erases their rows.
  void erase_rows(effects& o);

  [[nodiscard]] std::uint64_t highest_ballot() const { return highest_; }
  /// The owner of that ballot; 0 if there is none.
  [[nodiscard]] node_id leader() const;
  void heard_ballot(std::uint64_t ballot) { highest_ = std::max(highest_, ballot); }

  // --- the acceptor
  /// Returns false if a higher ballot has been promised.
  [[nodiscard]] bool promise(std::uint64_t ballot, effects& o);
  /// Votes for all offered results that it may, and returns their keys. `is_waiting`: this replica will not execute its next batch
  /// by itself, so it may vote on one that needs all members.
  [[nodiscard]] std::vector<result_key> vote(const result_position& at, bool is_waiting, effects& o);
  [[nodiscard]] bool has_voted_at(log_index index) const;
  /// The record for which this replica has voted; empty if it has not.
  [[nodiscard]] payload own_record(const result_key& key) const;
  [[nodiscard]] std::vector<result_key> own_votes() const;
  /// This replica's vote. It has the record only if `for_peer` is set and not known to have it. \pre there is such a vote
  [[nodiscard]] wire::BatchResult describe(const result_key& key, std::optional<node_id> for_peer) const;

  // --- the learner
  void learn_vote(node_id from, const wire::BatchResult& vote, bool is_in_promise);
  /// Another replica has applied this result.
  void learn_applied(const wire::BatchResult& result);
  struct choice {
    payload record;  ///< empty if it is unknown
    std::uint64_t output = 0;
    bool is_applied = false;  ///< by another replica
    bool is_tried = false;    ///< this replica has had a trial
  };
  /// The result that another replica has applied, or for which `quorum` members have voted in one ballot.
  [[nodiscard]] std::optional<choice> chosen(const result_key& key, const std::vector<node_id>& members,
                                             std::size_t quorum) const;
  /// Whether a result has been proposed in a ballot that this replica knows of.
  [[nodiscard]] bool has_offer(const result_key& key) const;

  // --- the proposer
  /// Begins phase 1 with a new ballot, which this replica promises.
  void begin_ballot(epoch_id epoch, effects& o);
  /// Whether its ballot is the highest, and was begun for this epoch.
  [[nodiscard]] bool has_ballot(epoch_id epoch) const;
  /// Call it after `learn_vote` for all votes in the promise. `next` is the sender's, which has forgotten its earlier votes.
  void learn_promise(node_id from, std::uint64_t ballot, log_index next);
  /// Whether phase 1 is complete for the batches from `at.next` on.
  [[nodiscard]] bool leads(const result_position& at) const;
  /// Offers the results of earlier ballots again. \pre leads(at)
  void propose_again(const result_position& at);
  /// Keeps a trial's record, and offers it if this replica leads and nothing else has been offered.
  void add_tried(const tried_result& tried, const result_position& at);

private:
  struct ballot_vote {
    std::uint64_t ballot = 0;  ///< 0: none
    std::uint64_t output = 0;
    friend bool operator==(const ballot_vote&, const ballot_vote&) = default;
  };
  struct instance {
    std::uint64_t before = 0;
    epoch_id epoch;
    bool needs_all = false;
    std::map<std::uint64_t, payload> records;  ///< by output
    ballot_vote offer;                         ///< with the highest ballot
    ballot_vote own;
    std::map<node_id, ballot_vote> votes;  ///< this replica's is here once it is durable
    std::optional<std::uint64_t> applied;
    bool is_tried = false;
  };

  /// Returns null for a batch that has been executed or is too far ahead.
  [[nodiscard]] instance* instance_of(const wire::BatchResult& result, bool at_any_distance);
  void add_record(instance& to, std::uint64_t output, payload record);
  [[nodiscard]] bool continues_state(const result_key& key, const instance& one, const result_position& at,
                                     bool is_waiting) const;

  node_id self_;
  log_index next_;
  std::map<result_key, instance> instances_;
  std::size_t record_bytes_ = 0;
  std::optional<log_index> first_row_;  ///< unset if the journal has no vote
  std::uint64_t promised_ = 0;
  std::uint64_t highest_ = 0;

  std::uint64_t ballot_ = 0;  ///< this replica's newest since its start
  epoch_id ballot_epoch_;
  std::map<node_id, log_index> promises_;
};

}  // namespace quorate
