// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/pools/hosted_pool.hpp"

#include <algorithm>

namespace quorate {

bool hosted_pool::is_stuck() const {
  std::size_t count = 0;
  for (const auto& [of_term, instances] : killed)
    count += instances;
  return count > known->options.instances;
}

pool_wire::Pool hosted_pool::describe() const {
  const auto& options = known->options;
  pool_wire::Pool status;
  status.set_singleton(has_lease());
  status.set_lease(has_lease() ? term : 0);
  status.set_load(load);
  status.set_cancels_abandoned(options.cancel_abandoned);
  // Under a lease, calls may as well wait here while their instance starts.
  status.set_accepting(is_open && (has_lease() || counts.running > 0));
  if (known->is_virtual) {
    status.set_name(partition_name(known->name, partition));
    // Each key has a queue here, so that a slow one holds up no other.
    status.set_concurrency(limits::pool_concurrency_max);
    return status;
  }
  status.set_name(known->name);
  status.set_balancer(options.balancer);
  status.set_instances(is_singleton() && term == 0 ? 0 : options.instances);
  status.set_running(counts.running);
  status.set_concurrency(options.concurrency);
  status.set_completed(completed);
  status.set_restarts(earlier_failures + counts.failures);
  status.set_last_failure(counts.last_failure);
  status.set_failures_in_a_row(counts.failures_in_a_row);
  status.set_stall(static_cast<pool_wire::Pool::Stall>(counts.stall));
  status.set_stuck(is_stuck());
  status.set_failed_calls_in_a_row(failed_calls_in_a_row);
  return status;
}

pool_wire::Pool summary_of(std::span<const hosted_pool> units) {
  const auto& pool = *units.front().known;
  if (!pool.is_virtual)
    return units.front().describe();
  pool_wire::Pool sum;
  sum.set_name(pool.listed_name());
  sum.set_concurrency(pool.options.concurrency);
  auto last_failed_at = long_ago;
  for (const auto& one : units) {
    sum.set_instances(sum.instances() + (one.term != 0 ? 1 : 0));
    sum.set_running(sum.running() + (one.is_open ? 1 : 0));
    sum.set_keys(sum.keys() + one.counts.running);
    sum.set_load(sum.load() + one.load);
    sum.set_completed(sum.completed() + one.completed);
    sum.set_restarts(sum.restarts() + one.earlier_failures + one.counts.failures);
    if (!one.counts.last_failure.empty() && one.failed_at >= last_failed_at) {
      sum.set_last_failure(one.counts.last_failure);
      last_failed_at = one.failed_at;
    }
    if (one.term == 0)
      continue;
    sum.set_failures_in_a_row(one.counts.failures_in_a_row);
    sum.set_stuck(one.counts.is_stuck);
  }
  sum.set_failed_calls_in_a_row(units.front().failed_calls_in_a_row);
  return sum;
}

hosted_pool_figures figures_of(std::span<const hosted_pool> units) {
  const auto& first = units.front();
  const auto status = summary_of(units);
  const std::uint64_t instances = first.known->is_virtual ? status.keys() : status.running();
  hosted_pool_figures figures{.is_singleton = first.is_singleton(),
                              .instances = status.instances(),
                              .running = status.running(),
                              .capacity = instances * status.concurrency(),
                              .load = status.load(),
                              .completed = status.completed(),
                              .restarts = status.restarts(),
                              .is_starting = first.starting_since.has_value(),
                              .has_failed_to_start = first.counts.failures > 0,
                              .is_start_overdue = first.is_start_overdue,
                              .is_virtual = first.known->is_virtual,
                              .keys = status.keys()};
  for (const auto& one : units) {
    figures.leases += one.has_lease() ? one.terms : 0;
    figures.partitions |= std::uint64_t{figures.is_virtual && one.is_open ? 1U : 0U} << one.partition;
  }
  return figures;
}

}  // namespace quorate
