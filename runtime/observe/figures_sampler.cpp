// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/observe/figures_sampler.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

namespace {

std::uint64_t acknowledged_in(const std::map<errc, std::uint64_t>& outcomes) {
  const auto found = outcomes.find(errc::ok);
  return found == outcomes.end() ? 0 : found->second;
}

}  // namespace

bool figures_sampler::add(const counters& now) {
  const auto acknowledged = acknowledged_in(now.http.commands) + acknowledged_in(now.client_commands);
  const auto last = std::exchange(previous_, totals{now.at, now.http.writes, now.journal_syncs, acknowledged,
                                                    now.http.refused, now.process.cpu_seconds, now.reads,
                                                    now.etcd_requests});
  if (!last)
    return false;
  const auto seconds = std::chrono::duration<double>(now.at - last->at).count();
  const auto rate = [&](double more) { return static_cast<float>(more / seconds); };
  const auto ms = [](duration time) { return std::chrono::duration<float, std::milli>(time).count(); };
  const auto took = now.http.writes.since(last->writes);
  latest_ = now.gauges;
  latest_.set_reads(rate(static_cast<double>(now.reads - last->reads)));
  latest_.set_etcd_requests(rate(static_cast<double>(now.etcd_requests - last->etcd_requests)));
  latest_.set_writes(rate(static_cast<double>(acknowledged - last->acknowledged)));
  latest_.set_p50_ms(ms(took.quantile(0.5)));
  latest_.set_p99_ms(ms(took.quantile(0.99)));
  latest_.set_refused(rate(static_cast<double>(now.http.refused - last->refused)));
  latest_.set_gap_ms(ms(now.http.longest_gap));
  latest_.set_sync_p99_ms(ms(now.journal_syncs.since(last->syncs).quantile(0.99)));
  latest_.set_processors(rate(now.process.cpu_seconds - last->cpu_seconds));
  latest_.set_memory_bytes(now.process.resident_bytes);
  latest_.set_certificate_days(no_certificate);
  if (now.certificate_left) {
    const auto left = std::max(*now.certificate_left, std::chrono::seconds{0});
    latest_.set_certificate_days(
        static_cast<std::int32_t>(std::chrono::floor<std::chrono::days>(left).count()));
  }
  return true;
}

}  // namespace quorate
