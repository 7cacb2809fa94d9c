// SPDX-License-Identifier: BSD-3-Clause
// Counts the etcd gateway's calls and writes for the node's metrics.
#pragma once

#include "runtime/edges/grpc/grpc_method.hpp"
#include "runtime/edges/write_gaps.hpp"
#include "runtime/messages/etcd_traffic.hpp"

#include <array>
#include <mutex>
#include <unordered_map>

namespace quorate::etcd {

/// `get` is thread-safe; the other functions are for the server's thread.
class traffic_counter {
public:
  /// `method` must outlive the object.
  void count_call(const grpc_method& method, grpc_code code, duration took);
  void begin_write(time_point now);
  void end_write(errc code, duration took);
  /// The writes that have ended since the last call end one write gap together.
  void end_turn(time_point now);
  void set_watchers(std::size_t count);

  /// `sample`: the longest write gap starts over.
  [[nodiscard]] etcd_traffic get(time_point now, bool sample);

private:
  struct method_counts {
    std::array<std::uint64_t, 17> by_code{};
    time_counts took;
  };

  std::size_t acknowledged_ = 0;
  std::size_t failed_ = 0;
  std::mutex mutex_;  ///< guards what follows
  std::unordered_map<const grpc_method*, method_counts> methods_;
  etcd_traffic totals_;
  write_gaps gaps_;
};

}  // namespace quorate::etcd
