// SPDX-License-Identifier: BSD-3-Clause
// What a module's client port adds to the node's metrics and console.
// Internal header: it may change in any release.
#pragma once

#include "runtime/observe/figures_sampler.hpp"

#include <functional>
#include <string>

namespace quorate {

struct metric_facts;

/// None of the functions is null. They are called on the threads of the node's servers.
struct port_figures {
  std::function<void(metric_facts& facts)> add_to_metrics;
  /// `all` is the object that `totals.http` refers to.
  std::function<void(http_traffic& all, figures_sampler::counters& totals)> add_to_sample;
  /// Returns further series, in Prometheus' text format, for monitor_backend::sampled_metrics.
  std::function<std::string(const metric_facts& facts)> own_series;
};

}  // namespace quorate
