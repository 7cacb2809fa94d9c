// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/members/round_trip_meter.hpp"

#include <algorithm>

namespace quorate {

namespace {

/// A longer sample has waited for a frozen process, or echoes the clock of an earlier boot.
constexpr duration round_trip_sample_max = std::chrono::seconds{2};

}  // namespace

std::optional<duration> round_trip_meter::heard(node_id from, const wire::Heartbeat& msg, time_point now) {
  timestamps_[from] = {msg.clock_ns(), now};
  for (int i = 0; i < std::min({msg.hears_size(), msg.echoes_ns_size(), msg.held_ns_size()}); ++i) {
    if (node_id{msg.hears(i)} != self_ || msg.echoes_ns(i) == 0)
      continue;
    // Unsigned, because the peer's numbers may be anything.
    const auto took_ns = static_cast<std::uint64_t>(now.count()) - msg.echoes_ns(i) - msg.held_ns(i);
    if (took_ns == 0 || took_ns >= static_cast<std::uint64_t>(round_trip_sample_max.count()))
      return std::nullopt;
    const duration took{static_cast<duration::rep>(took_ns)};
    account_->record_round_trip(from, took);
    return took;
  }
  return std::nullopt;
}

void round_trip_meter::add_echo(node_id node, wire::Heartbeat& msg, time_point now) const {
  const auto found = timestamps_.find(node);
  const auto last = found == timestamps_.end() ? timestamp{} : found->second;
  msg.add_echoes_ns(last.clock_ns);
  msg.add_held_ns(static_cast<std::uint64_t>((now - last.received).count()));
}

void round_trip_meter::add_to(wire::Figures& figures, node_id node) const {
  const auto round_trip = to(node);
  if (round_trip == duration{})
    return;
  auto& entry = *figures.add_round_trips();
  entry.set_node(node.value);
  entry.set_microseconds(
      static_cast<std::uint32_t>(std::chrono::ceil<std::chrono::microseconds>(round_trip).count()));
}

}  // namespace quorate
