// SPDX-License-Identifier: BSD-3-Clause
// Checks that the clients of one lock never held it at the same time.
#pragma once

#include "tests/harness/checks/linearizability.hpp"

namespace quorate::testing {

/// A mutex. Calls that ended without a grant are not operations: they must not affect any holder.
struct lock_model {
  enum class kind : std::uint8_t {
    acquire,
    release,
    find_key,  ///< the session has read its key
    miss_key,  ///< the session has found its key missing
  };
  struct operation {
    kind what = kind::acquire;
    std::int64_t session = 0;  ///< its lease, which is not 0
  };
  using state = std::int64_t;  ///< the holder's session, or 0

  [[nodiscard]] state initial() const { return 0; }
  [[nodiscard]] std::optional<state> apply(const state& holder, const operation& op, bool known) const;
  [[nodiscard]] std::uint64_t hash(const state& holder) const { return static_cast<std::uint64_t>(holder); }
};

using lock_history = std::vector<timed<lock_model::operation>>;

/// Returns one line if the history is not linearizable, and otherwise an empty string.
[[nodiscard]] std::string lock_violations(const lock_history& history);

}  // namespace quorate::testing
