// SPDX-License-Identifier: BSD-3-Clause
// What a replica remembers of a batch's execution, in order to check a replay.
#pragma once

#include <cstdint>
#include <stdexcept>
#include <string>

namespace quorate {

/// Two points of the state's hash chain.
struct batch_digest {
  std::uint64_t input = 0;   ///< covers all earlier batches and their writes, and this batch's commands
  std::uint64_t output = 0;  ///< also covers this batch's writes, which include its responses
  friend bool operator==(const batch_digest&, const batch_digest&) = default;

  /// Executions with different inputs say nothing about each other: the state may have come from a peer, or
  /// the digest from another history.
  [[nodiscard]] bool contradicts(const batch_digest& other) const {
    return input == other.input && output != other.output;
  }
};

/// A batch has another result than when this node first executed it. The node must stop.
class replay_mismatch : public std::runtime_error {
public:
  /// `batch` is an `execution_scope::summary`.
  explicit replay_mismatch(const std::string& batch)
      : std::runtime_error{
            "this program replays the log differently than it was first executed, at " + batch +
            ". No data has been changed. Start the program that ran here before: it recovers everything. "
            "Stop "
            "it cleanly before you start another. If that program is stopped here too, "
            "a handler is not deterministic: see --accept-replay, or embedded_node::accept_replay"} {}
};

}  // namespace quorate
