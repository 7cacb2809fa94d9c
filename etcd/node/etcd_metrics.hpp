// SPDX-License-Identifier: BSD-3-Clause
// The node's figures under the names that etcd's alerts and dashboards use.
// Internal header: it may change in any release.
#pragma once

#include "runtime/observe/metrics_page.hpp"

namespace quorate {

/// In Prometheus' text format, to follow `metrics_page`. \pre `facts.etcd` is set
[[nodiscard]] std::string etcd_metrics_page(const metric_facts& facts);

}  // namespace quorate
