// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/capacity_meter.hpp"

#include <algorithm>
#include <bit>

namespace quorate {

namespace {

/// Rounds down by at most 3 %, so that small changes cause no reports.
std::uint64_t coarse_bytes(std::uint64_t bytes) {
  constexpr int bits_kept = 6;
  const auto dropped = std::max(static_cast<int>(std::bit_width(bytes)) - bits_kept, 0);
  return bytes >> dropped << dropped;
}

}  // namespace

disk_room room_for_shards(const disk_sample& sample, std::uint64_t log_bytes) {
  const auto& disk = sample.of_state;
  const auto needed_for = [&](std::uint64_t added) {
    return disk.reserve + disk.reserve / 2 + delete_headroom(sample.state_bytes + added) + added +
           std::min(added, log_bytes);
  };
  disk_room room{sample.level};
  if (sample.level >= disk_level::full) {
    room.free_bytes = 0;
    // If only the journal's disk is full, the node sheds one replica at a time.
    const auto excess = std::max(needed_for(0), disk.free + 1) - disk.free;
    room.excess_bytes = coarse_bytes(excess + excess / 16);
    return room;
  }
  std::uint64_t fits = 0;
  for (auto step = std::bit_floor(disk.free); step > 0; step /= 2)
    if (needed_for(fits + step) <= disk.free)
      fits += step;
  room.free_bytes = coarse_bytes(fits);
  return room;
}

void capacity_meter::connect(listeners to) {
  const std::lock_guard lock{mutex_};
  listeners_ = std::move(to);
}

void capacity_meter::on(const disk_sample& sample) {
  const auto now = std::chrono::steady_clock::now();
  std::optional<std::map<group_id, std::uint64_t>> sizes;
  if (now >= sizes_due_) {
    sizes_due_ = now + std::chrono::seconds{1};
    sizes = parts_.store_bytes();
    shared_bytes_ = parts_.shared_bytes ? parts_.shared_bytes() : 0;
  }
  const std::lock_guard lock{mutex_};
  if (sizes || sample.level != room_.level) {
    room_ = room_for_shards(sample, parts_.log_bytes);
    // The children of splits will write that much, so it is not free for anything else.
    if (auto& free = room_.free_bytes)
      free = coarse_bytes(*free - std::min(*free, shared_bytes_));
    room_.lacks_hard_links = parts_.lacks_hard_links && parts_.lacks_hard_links();
    room_.replicas_max = parts_.replicas_max;
    room_.cores = parts_.cores;
    room_told_ = false;
  }
  const auto update = [this](auto& field, auto value) {
    measured_told_ = measured_told_ && field == value;
    field = std::move(value);
  };
  const auto is_full = sample.level >= disk_level::full;
  update(measured_.level, sample.level);
  update(measured_.free_bytes, is_full ? coarse_bytes(sample.fullest.free) : 0);
  update(measured_.reserve_bytes, is_full ? sample.fullest.reserve : 0);
  if (sizes)
    update(measured_.store_bytes, std::move(*sizes));
  // The reconciler first, since it stops the writes.
  measured_told_ = measured_told_ || (listeners_.measured && listeners_.measured(measured_));
  room_told_ = room_told_ || (listeners_.room && listeners_.room(room_));
}

disk_room capacity_meter::room() const {
  const std::lock_guard lock{mutex_};
  return room_;
}

disk_measured capacity_meter::measured() const {
  const std::lock_guard lock{mutex_};
  return measured_;
}

}  // namespace quorate
