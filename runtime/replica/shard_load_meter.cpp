// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/shard_load_meter.hpp"

#include "runtime/state/machine_view.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

namespace quorate {

namespace {

constexpr duration load_sample_interval = std::chrono::seconds{1};

std::optional<std::uint64_t> count_keys(const state_machine& machine, const changing_state& state) {
  try {
    for (const auto& [name, value] : machine.figures(machine_view{state}))
      if (name == "kv_keys" && value >= 0 && value < 1e19)
        return static_cast<std::uint64_t>(value);
  } catch (const std::exception&) {
    return std::nullopt;  // a custom machine's figures are not worth the replica
  }
  return std::nullopt;
}

}  // namespace

void shard_load_meter::executed(std::span<const outcome> results, duration took) {
  busy_ += took;
  writes_ += static_cast<std::uint64_t>(std::ranges::count_if(results, [](const outcome& result) {
    return result.id.session != session_id{0} && result.id.session != no_session;
  }));
}

void shard_load_meter::sample(const state_machine& machine, const changing_state& state, log_index next,
                              bool resting, time_point now) {
  const auto elapsed = sampled_at_ ? now - *sampled_at_ : load_sample_interval;
  if (elapsed < load_sample_interval && !resting)
    return;
  sampled_at_ = now;
  const auto writes = static_cast<double>(std::exchange(writes_, 0));
  load_.writes_per_second =
      resting
          ? 0
          : static_cast<std::uint64_t>(std::ceil(writes / std::chrono::duration<double>(elapsed).count()));
  const auto busy = std::min(std::exchange(busy_, {}), elapsed);
  load_.busy_percent = resting ? 0 : 10 * static_cast<std::uint32_t>(10 * busy / elapsed);
  if (std::exchange(counted_at_, next) != next)
    load_.keys = count_keys(machine, state);
}

}  // namespace quorate
