// SPDX-License-Identifier: BSD-3-Clause
// Converts counted times to Prometheus' form.
#pragma once

#include "actors/time_counts.hpp"

#include <prometheus/client_metric.h>

#include <limits>

namespace quorate {

[[nodiscard]] inline prometheus::ClientMetric::Histogram histogram_of(const time_counts& times) {
  using in_seconds = std::chrono::duration<double>;
  prometheus::ClientMetric::Histogram out;
  for (std::size_t i = 0; i < times.counts().size(); ++i) {
    out.sample_count += times.counts()[i];
    out.bucket.push_back({out.sample_count, i < time_counts::bounds
                                                ? in_seconds{time_counts::bound(i)}.count()
                                                : std::numeric_limits<double>::infinity()});
  }
  out.sample_sum = in_seconds{times.sum()}.count();
  return out;
}

}  // namespace quorate
