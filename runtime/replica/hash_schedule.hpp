// SPDX-License-Identifier: BSD-3-Clause
// When a replica's state is hashed as a whole.
#pragma once

#include "actors/ids.hpp"
#include "actors/role_limits.hpp"

#include <optional>

namespace quorate {

/// Has the state hashed at indices that are multiples of a power of two, so that replicas meet at the same ones however fast each
/// of them is, and now and then where the log is at rest. The larger the state, the rarer: hashing takes about a hundredth of one
/// core's time. One at a time.
class hash_schedule {
public:
  explicit hash_schedule(const role_limits& memory = {});

  /// A batch has been applied. \returns whether to hash the state that stands at `next`; then it has begun
  [[nodiscard]] bool due(log_index next, time_point now);
  /// The same now and then, of a state at rest.
  [[nodiscard]] bool due_at_rest(log_index next, time_point now);
  /// Reports whether hashes differ without a majority. When that begins, the next hash at rest does not wait for its share of
  /// the time: it may be the missing vote, and a stalled process overestimates what the last one cost.
  void set_disputed(bool disputed);
  /// The name of what has begun last.
  [[nodiscard]] token id() const { return id_; }
  /// \returns whether that was what is under way; if not, nobody wants the hash any more
  /// \param rested of the time since it began
  [[nodiscard]] bool done(token id, time_point now, duration rested);
  [[nodiscard]] bool running() const { return hashing_.has_value(); }
  /// Another state has taken the place of the one that is hashed.
  void replaced();

private:
  bool begin(log_index at, time_point now);

  std::uint64_t step_min_;
  duration again_;
  std::uint64_t step_;
  token id_;
  std::optional<log_index> hashing_;
  time_point began_{};
  time_point ended_{};
  duration took_{};
  std::optional<log_index> last_;  ///< hashed
  log_index stands_;
  time_point stands_since_{};
  bool disputed_ = false;
  bool urgent_ = false;  ///< no hash has begun since the dispute did
};

}  // namespace quorate
