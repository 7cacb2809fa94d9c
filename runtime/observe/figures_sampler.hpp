// SPDX-License-Identifier: BSD-3-Clause
// Turns a node's cumulative counters into the rates and quantiles that consoles show.
#pragma once

#include "actors/messages.pb.h"
#include "runtime/messages/traffic_counts.hpp"
#include "runtime/observe/process_figures.hpp"

#include <chrono>
#include <optional>

namespace quorate {

/// Computes figures for the interval between two samples. Not thread-safe.
class figures_sampler {
public:
  figures_sampler() { latest_.set_certificate_days(no_certificate); }

  /// Totals since the node started.
  struct counters {
    std::chrono::steady_clock::time_point at;
    const http_traffic& http;
    std::map<errc, std::uint64_t> client_commands = {};  ///< outcomes on the native client port
    time_counts journal_syncs = {};
    process_figures process = {};
    std::optional<std::chrono::seconds> certificate_left = std::nullopt;  ///< empty without TLS
    std::uint64_t reads = 0;
    std::uint64_t etcd_requests = 0;
    wire::Figures gauges = {};  ///< the fields that need no interval, which are passed on unchanged
  };

  /// Returns whether `latest` has new figures, which it does from the second call on.
  bool add(const counters& now);
  [[nodiscard]] const wire::Figures& latest() const { return latest_; }

private:
  static constexpr std::int32_t no_certificate = -1;  ///< 0 would mean that it expires today

  struct totals {
    std::chrono::steady_clock::time_point at;
    time_counts writes;
    time_counts syncs;
    std::uint64_t acknowledged = 0;
    std::uint64_t refused = 0;
    double cpu_seconds = 0;
    std::uint64_t reads = 0;
    std::uint64_t etcd_requests = 0;
  };

  std::optional<totals> previous_;
  wire::Figures latest_;
};

}  // namespace quorate
