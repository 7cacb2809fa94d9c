// SPDX-License-Identifier: BSD-3-Clause
// Adds the traffic of the etcd port to the node's figures.
#include "etcd/api/gateway.hpp"
#include "etcd/node/etcd_metrics.hpp"
#include "etcd/node/etcd_module.hpp"

#include <algorithm>

namespace quorate::etcd {

namespace {

time_counts sum_of(const time_counts& a, const time_counts& b) {
  auto counts = a.counts();
  for (std::size_t i = 0; i < counts.size(); ++i)
    counts[i] += b.counts()[i];
  return {counts, a.sum() + b.sum()};
}

/// Adds the figures that are reported for both ports together.
void add_write_figures(http_traffic& all, const etcd_traffic& etcd) {
  all.writes = sum_of(all.writes, etcd.writes);
  all.refused += etcd.refused;
  all.gaps = sum_of(all.gaps, etcd.gaps);
  all.open_gap = std::max(all.open_gap, etcd.open_gap);
  all.recent_gap = std::max(all.recent_gap, etcd.recent_gap);
  all.longest_gap = std::max(all.longest_gap, etcd.longest_gap);
}

void add_etcd_calls(figures_sampler::counters& totals, const etcd_traffic& etcd) {
  totals.gauges.set_watches(totals.gauges.watches() + static_cast<std::uint32_t>(etcd.watchers));
  for (const auto& [name, method] : etcd.methods)
    for (const auto& [code, count] : method.codes) {
      totals.etcd_requests += count;
      totals.reads += name == "etcdserverpb.KV/Range" && code == "OK" ? count : 0;
    }
}

}  // namespace

port_figures figures_of(const gateway& port) {
  return {
      .add_to_metrics =
          [&port](metric_facts& facts) { add_write_figures(facts.http, facts.etcd.emplace(port.traffic())); },
      .add_to_sample =
          [&port](http_traffic& all, figures_sampler::counters& totals) {
            const auto calls = port.traffic(true);
            add_write_figures(all, calls);
            for (const auto& [code, count] : calls.commands)
              all.commands[code] += count;
            add_etcd_calls(totals, calls);
          },
      .own_series = etcd_metrics_page};
}

}  // namespace quorate::etcd
