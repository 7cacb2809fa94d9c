// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/members/peer_clocks.hpp"

#include "actors/ensure.hpp"
#include "protocols/quorum.hpp"

#include <algorithm>
#include <vector>

namespace quorate {

void peer_clocks::set_voters(std::span<const disk_id> voters) {
  std::erase_if(voters_, [&](const auto& known) { return std::ranges::count(voters, known.first) == 0; });
  for (const auto disk : voters)
    voters_.try_emplace(disk);
}

void peer_clocks::heard(disk_id peer, duration calendar, time_point now) {
  if (const auto voter = voters_.find(peer); voter != voters_.end() && peer != self_)
    voter->second = {calendar, now};
}

peer_clocks::verdict peer_clocks::judge(duration own_calendar, time_point now) const {
  std::vector<duration> clocks;
  auto has_witness = voters_.size() == 1 && voters_.contains(self_);
  for (const auto& [disk, last] : voters_) {
    if (disk == self_)
      clocks.push_back(own_calendar);
    if (!last || now - last->at > report_lifetime)
      continue;
    has_witness = true;
    if (last->calendar != duration{})
      clocks.push_back(last->calendar + (now - last->at));
  }
  if (clocks.empty())
    return {.passed = has_witness ? own_calendar : duration{}};

  std::ranges::sort(clocks, std::greater{});
  const majority needed{voters_.size()};
  // If a majority agrees, the median is one of its clocks.
  const auto median = clocks[clocks.size() / 2];
  const auto is_near_median = [&](duration clock) { return std::chrono::abs(clock - median) <= tolerance; };
  const auto distance = [&](duration clock) { return std::chrono::abs(own_calendar - clock); };
  verdict out;
  if (needed.reached(static_cast<std::size_t>(std::ranges::count_if(clocks, is_near_median))))
    out.agreed = median;
  out.offset = own_calendar - out.agreed.value_or(std::ranges::max(clocks, {}, distance));
  if (needed.reached(clocks.size()))
    out.passed = clocks[needed.size() - 1];
  else if (has_witness)
    out.passed = std::min(own_calendar, clocks.back());
  ENSURE(!out.agreed || out.passed <= *out.agreed, "a time that has passed is after the agreed one");
  return out;
}

}  // namespace quorate
