// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/cluster_clock.hpp"

#include <algorithm>
#include <ctime>
#include <utility>

namespace quorate {

namespace {

/// A peer's time is cut off here, in the year 2200, so that no sum of times overflows.
constexpr std::uint64_t calendar_ms_max = 7'258'118'400'000;

/// Unlike the steady clock, this one runs on while the machine is suspended, as the peers' clocks do.
time_point time_since_boot() {
  timespec now{};
  ::clock_gettime(CLOCK_BOOTTIME, &now);
  return std::chrono::seconds{now.tv_sec} + std::chrono::nanoseconds{now.tv_nsec};
}

duration system_calendar() {
  return std::chrono::system_clock::now().time_since_epoch();
}

std::uint64_t calendar_ms_of(duration time) {
  return static_cast<std::uint64_t>(std::max(time, duration{}) / std::chrono::milliseconds{1});
}

std::string wrong_clock_warning(const peer_clocks::verdict& found) {
  return "this machine's clock is " +
         std::to_string(std::chrono::abs(found.offset) / std::chrono::seconds{1}) +
         (found.offset > duration{} ? " s ahead of " : " s behind ") +
         (found.agreed ? "the majority's, whose time the node now uses for tokens and backups"
                       : "that of another member, and no majority agrees on the time") +
         "; synchronize the clocks";
}

}  // namespace

void cluster_clock::set_voters(const wire::Epoch& record) {
  std::vector<disk_id> voters;
  for (const auto& member : record.members())
    voters.push_back(disk_id{member.disk()});
  const std::lock_guard lock{mutex_};
  peers_.set_voters(voters);
}

void cluster_clock::heard(disk_id peer, std::uint64_t calendar_ms) {
  {
    const std::lock_guard lock{mutex_};
    peers_.heard(peer, std::chrono::milliseconds{std::min(calendar_ms, calendar_ms_max)}, time_since_boot());
  }
  // The first request may follow the first hello at once.
  if (agreed_boot_time_.load() == unknown)
    compare();
}

void cluster_clock::compare() {
  std::unique_lock lock{mutex_};
  const auto now = time_since_boot();
  const auto found = peers_.judge(system_calendar(), now);
  agreed_boot_time_ = found.agreed ? *found.agreed - now : unknown;
  // A dispute that a third clock decides is news too.
  const auto warned = !found.is_wrong() ? warning::none
                      : found.agreed    ? warning::corrected
                                        : warning::disputed;
  if (std::exchange(warned_, warned) == warned)
    return;
  lock.unlock();
  if (found.is_wrong())
    log_.write(severity::warning, "node", wrong_clock_warning(found));
  else
    log_.write(severity::info, "node", "this machine's clock no longer differs from the members'");
}

std::uint64_t cluster_clock::now_ms() const {
  const auto own = system_calendar();
  const auto boot_time = agreed_boot_time_.load();
  const auto agreed = boot_time == unknown ? own : boot_time + time_since_boot();
  return calendar_ms_of(std::chrono::abs(own - agreed) > peer_clocks::tolerance ? agreed : own);
}

std::uint64_t cluster_clock::passed_ms() const {
  return calendar_ms_of(verdict().passed);
}

peer_clocks::verdict cluster_clock::verdict() const {
  const std::lock_guard lock{mutex_};
  return peers_.judge(system_calendar(), time_since_boot());
}

}  // namespace quorate
