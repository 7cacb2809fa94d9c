// SPDX-License-Identifier: BSD-3-Clause
// Tries a call of user code where a crash does not end the node.
#pragma once

#include "actors/command.hpp"
#include "actors/store.hpp"

#include <functional>

namespace quorate {

/// Names the state machine of a group, so that a probe can make its own.
struct probed_machine {
  std::string name = {};
  std::string keyspace = {};
  std::uint32_t shard = 0;
  std::uint32_t shards = 0;  ///< 0: group 0
};

struct probe_request {
  enum class kind : std::uint8_t {
    apply,
    query,        ///< of the first command's body
    frees_space,  ///< of the first command
    /// The first command's key is "ACTOR/MESSAGE", and its body is converted from JSON, or as a response to JSON.
    read_json,
    write_json,
  };
  kind what = kind::apply;
  const probed_machine* machine = nullptr;  ///< may be null for a conversion
  std::span<const command_view> commands = {};
  const store_view* state = nullptr;  ///< for `apply` and `query`
  std::uint32_t level = 0;
  log_index index = {};
  bool stops_runs = false;  ///< see handler_guard::replay_refusal
  /// Asked now and then. If it returns true, the call counts as crashed.
  std::function<bool()> is_aborted = {};
  duration patience = duration::max();  ///< after which the probe ends without a verdict
};

struct probe_result {
  enum class kind : std::uint8_t { passed, crashed, unknown };
  kind what = kind::unknown;
  // The handler that was called last, if any:
  std::string actor = {};
  std::string message = {};
  std::string key = {};
};

/// A probe executes a request against a state that it cannot change. Thread-safe.
/// Invariant: a request has crashed only if it has ended a probe that had executed nothing else, or was aborted.
class call_prober {
public:
  virtual ~call_prober() = default;

  /// False if probes cannot be started. Both functions block.
  [[nodiscard]] virtual bool is_available() = 0;
  [[nodiscard]] virtual probe_result probe(const probe_request& request) = 0;
  /// The number of requests that have crashed.
  [[nodiscard]] virtual std::uint64_t crashes() const = 0;
};

}  // namespace quorate
