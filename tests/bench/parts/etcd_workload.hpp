// SPDX-License-Identifier: BSD-3-Clause
// The requests of the gRPC benchmarks. They are encoded here, so the generator shares no code with either server.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

namespace quorate::bench {

struct workload_plan {
  /// put, get, txn, ycsb-a, ycsb-b, ycsb-c, fill, list, page, pages or count
  std::string mix;
  std::size_t keys = 0;
  std::size_t value_bytes = 0;
  std::size_t clients = 0;
  std::uint64_t seed = 0;
  std::string prefix = "/bench/";  ///< of all keys
};

struct etcd_request {
  std::string_view path;  ///< empty if the client has nothing left to send
  std::string body;
};

/// Each client has one request in flight.
class etcd_workload {
public:
  virtual ~etcd_workload() = default;
  [[nodiscard]] virtual etcd_request next(std::size_t client) = 0;
  /// Takes the response to the client's request, and returns whether it completes an operation.
  /// Throws std::runtime_error if the response is wrong.
  [[nodiscard]] virtual bool completes(std::size_t client, std::string_view response) = 0;
};

/// Throws std::runtime_error for an unknown mix.
[[nodiscard]] std::unique_ptr<etcd_workload> make_workload(const workload_plan& plan);
[[nodiscard]] etcd_request compact_request(std::uint64_t revision);
/// Creates a watcher for one of `parts` equal ranges of the plan's keys, with previous values, as kube-apiserver does.
[[nodiscard]] etcd_request watch_request(const workload_plan& plan, std::size_t part, std::size_t parts);
/// The number of events in a watch response. Throws std::runtime_error if the watcher was cancelled.
[[nodiscard]] std::size_t events_in(std::string_view response);
/// The revision in a response's header.
[[nodiscard]] std::uint64_t revision_of(std::string_view response);

}  // namespace quorate::bench
