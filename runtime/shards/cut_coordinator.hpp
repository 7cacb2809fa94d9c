// SPDX-License-Identifier: BSD-3-Clause
// Brings all groups to a consistent cut.
#pragma once

#include "actors/traffic.hpp"
#include "runtime/shards/cut_omissions.hpp"
#include "runtime/shards/cut_state.hpp"

#include <vector>

namespace quorate::cuts {

/// Returns a request that orders `command` in the shard, or in group 0 if `row` is null. It lacks ID and timeout.
[[nodiscard]] client_request request_for(const shard_row& row, const Command& command);

/// One attempt at a cut. Its owner sends the requests of each round, and passes it one reply for each; see cuts.proto.
/// Invariant: if it succeeds, there was a moment at which all its groups were held. Their views then have every write that
/// was acknowledged or read before that moment, and none that began after it. No clock is needed for that.
/// A parent stands in for its children only if it is still unsealed when its hold ends.
/// Durability: none. Groups end their holds by themselves if the coordinator is gone.
class coordinator {
public:
  struct part {
    shard_row row;  ///< null for group 0
    State state = {};
    std::string missing = {};  ///< why the cut leaves the shard out; empty if it does not
    bool is_gap = false;       ///< it is missing, and may have acknowledged writes
    /// If `row` is a parent: the shards whose data it has.
    std::vector<shard_row> children = {};
  };

  /// Covers only `keyspace` unless that is empty. Groups stay held for about `hold_max` at most.
  coordinator(const shard_map& map, std::string_view keyspace, std::chrono::milliseconds hold_max,
              omissions allowed = omissions::none);

  /// Returns the requests of a new round, or none. Their IDs count up from 0, and they lack a timeout.
  [[nodiscard]] std::vector<client_request> take_requests();
  /// Replies to earlier rounds are ignored. \pre each request is answered at most once
  void on(const client_reply& reply);

  [[nodiscard]] Command::Step step() const { return step_; }
  /// After a failure, `take_requests` may have a last round, whose replies are not needed.
  [[nodiscard]] bool finished() const { return failed_ || (step_ == Command::SEAL && awaited_ == 0); }
  /// With `epoch_changed`, another attempt is likely to succeed.
  [[nodiscard]] const status& failed() const { return failed_; }
  [[nodiscard]] std::uint64_t id() const { return id_; }
  [[nodiscard]] const std::vector<part>& parts() const { return parts_; }

private:
  void add_keyspace(const shard_map& map, const keyspace_entry& keyspace);
  /// Replaces the parents that have reported a seal by their children. Returns whether there were any.
  [[nodiscard]] bool replace_sealed_parents();
  void begin_round(Command::Step step);
  void count_reply();
  void fail(failure why);
  /// Why the group's response to this round makes the cut invalid.
  [[nodiscard]] status check(const part& group, const State& now) const;

  std::vector<part> parts_;
  std::uint64_t layout_;
  std::chrono::milliseconds hold_max_;
  omissions allowed_;
  std::vector<std::size_t> asked_;  ///< the index in `parts_` for each request of this round
  Command::Step step_ = Command::PROBE;
  std::uint64_t id_ = 0;          ///< until BEGIN has returned, the highest that a group has reported
  std::uint64_t round_from_ = 0;  ///< the ID of this round's first request
  std::uint64_t requests_ = 0;
  std::size_t awaited_ = 0;
  std::vector<client_request> unsent_;
  status failed_;
};

}  // namespace quorate::cuts
