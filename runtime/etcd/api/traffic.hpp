// SPDX-License-Identifier: BSD-3-Clause
// Counts the etcd gateway's calls and writes for the node's metrics.
#pragma once

#include "runtime/etcd/grpc/grpc_method.hpp"
#include "runtime/messages/etcd_traffic.hpp"
#include "runtime/ports/gateway/cluster_status.hpp"
#include "runtime/ports/gateway/write_meter.hpp"

#include <array>
#include <memory>
#include <mutex>
#include <unordered_map>
#include <unordered_set>

namespace quorate::etcd {

/// `get` is thread-safe; the other functions are for the server's thread.
class traffic_counter {
public:
  traffic_counter() = default;
  /// Reports the writes that `writes` counts.
  explicit traffic_counter(std::shared_ptr<write_meter> writes) : writes_(std::move(writes)) {}

  /// `method` must outlive the object.
  void count_call(const grpc_method& method, grpc_code code, duration took);
  /// Reports the method before its first call.
  void add_method(const grpc_method& method);
  /// These two do nothing for a unary call.
  void begin_stream(const grpc_call& call);
  void end_stream(const grpc_call& call);
  /// Call it periodically.
  void observe(const cluster_status& cluster);
  void begin_write(time_point now) { writes_->begin(now); }
  void end_write(errc code, duration took) { writes_->end(code, took); }
  /// The writes that have ended since the last call end one write gap together.
  void end_turn(time_point now) { writes_->end_turn(now); }
  void count_operations(std::string_view txn_answer);
  void set_watchers(std::size_t count);

  /// `sample`: the longest write gap starts over.
  [[nodiscard]] etcd_traffic get(time_point now, bool sample);

private:
  struct method_counts {
    std::array<std::uint64_t, 17> by_code{};
    time_counts took;
    std::unordered_set<const grpc_call*> open_streams;
  };

  std::shared_ptr<write_meter> writes_ = std::make_shared<write_meter>();
  std::mutex mutex_;  ///< guards what follows
  std::unordered_map<const grpc_method*, method_counts> methods_;
  etcd_traffic totals_;
  std::uint64_t last_leader_ = 0;
};

}  // namespace quorate::etcd
