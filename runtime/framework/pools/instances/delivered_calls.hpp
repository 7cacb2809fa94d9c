// SPDX-License-Identifier: BSD-3-Clause
// The deadlines and cancellations of the calls that an instance has open.
#pragma once

#include "actors/errors.hpp"
#include "actors/ids.hpp"

#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

namespace quorate {

/// The supervisor writes it, and the instance reads it. Thread-safe.
/// Invariant: a call that `begin` has refused is reported as not executed, and no other.
class delivered_calls {
public:
  struct call {
    std::uint64_t id = 0;
    time_point deadline{};
    std::string_view message = {};     ///< its name in the pool's definition
    std::uint64_t guard_id = 0;        ///< see guarded_call::id
    bool ignores_late_cancel = false;  ///< a cancellation counts only before it has begun
    bool is_cancelled = false;
    bool is_skipped = false;
    bool has_begun = false;
    bool is_removed = false;
  };

  /// \pre IDs ascend
  void add(const call& added);
  /// These two are for the trace_link of a call that has one.
  void set_trace(std::uint64_t id, std::string link);
  [[nodiscard]] std::string trace_of(std::uint64_t id);
  void cancel(std::uint64_t id);
  /// Returns whether the call's handler may start.
  [[nodiscard]] bool begin(std::uint64_t id, time_point now);
  /// Returns nothing once the call has been removed.
  [[nodiscard]] std::optional<call> find(std::uint64_t id);
  void remove(std::uint64_t id);

private:
  [[nodiscard]] call* locate(std::uint64_t id);

  std::mutex mutex_;
  std::vector<call> calls_;  ///< by ID, so that a call needs no allocation; at most half are removed ones
  std::size_t removed_ = 0;
  std::map<std::uint64_t, std::string> traces_;
};

}  // namespace quorate
