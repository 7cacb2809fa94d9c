// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/storage/disk_watch.hpp"

#include <sys/statvfs.h>

#include <algorithm>
#include <optional>

namespace quorate {

namespace {

constexpr std::chrono::seconds tell_every{1};
/// With less free space, writes could use it up between two looks, so the watch looks ten times as often.
constexpr std::uint64_t looks_often_below = 128u << 20;

std::optional<disk_stats> figures_of(const std::filesystem::path& directory, std::uint64_t wanted) {
  struct statvfs facts {};
  if (::statvfs(directory.c_str(), &facts) != 0)
    return std::nullopt;
  const std::uint64_t block = facts.f_frsize;
  disk_stats out{facts.f_bavail * block, facts.f_blocks * block, 0};
  out.reserve = disk_reserve_for(out.total, wanted);
  return out;
}

std::string mebibytes(std::uint64_t bytes) {
  return std::to_string(bytes >> 20) + " MiB";
}

}  // namespace

disk_watch::disk_watch(disk_watch_setup setup)
    : setup_(std::move(setup)), gauges_(setup_.directories.size()) {
  look();
  thread_ = std::thread{[this] { run(); }};
}

disk_watch::~disk_watch() {
  {
    std::lock_guard lock{mutex_};
    stopping_ = true;
  }
  changed_.notify_all();
  thread_.join();
}

disk_stats disk_watch::figures() const {
  std::lock_guard lock{mutex_};
  return figures_;
}

void disk_watch::run() {
  std::unique_lock lock{mutex_};
  while (!changed_.wait_for(lock, pause_, [&] { return stopping_; })) {
    lock.unlock();
    look();
    lock.lock();
  }
}

void disk_watch::look() {
  auto level = disk_level::roomy;
  std::optional<disk_stats> fullest;
  disk_sample sample;
  for (std::size_t i = 0; i < gauges_.size(); ++i) {
    auto found = figures_of(setup_.directories[i], setup_.reserve);
    if (!found)
      continue;  // whoever writes there finds out what is wrong
    const auto holds_state = i + 1 == gauges_.size() && setup_.state_bytes;
    sample.of_state = *found;
    sample.state_bytes = holds_state ? setup_.state_bytes() : 0;
    const auto headroom = delete_headroom(sample.state_bytes);
    level = std::max(level, gauges_[i].measure(found->free, found->reserve, headroom));
    // Metrics and alerts show the bound at which writes stop.
    found->reserve += headroom;
    if (!fullest || found->free < fullest->free + headroom)
      fullest = found;
  }
  if (!fullest)
    return;
  {
    std::lock_guard lock{mutex_};
    figures_ = *fullest;
  }
  if (level_ == disk_level::roomy && level != disk_level::roomy)
    setup_.log(severity::warning, "the disk is nearly full: " + mebibytes(fullest->free) +
                                      " are free; below " + mebibytes(fullest->reserve) +
                                      " (cluster.limits.disk-reserve) this node rejects writes");
  sample.level = level;
  sample.fullest = *fullest;
  if (setup_.sampled)
    setup_.sampled(sample);
  untold_ += pause_;
  pause_ = fullest->free < looks_often_below ? std::max(setup_.every / 10, std::chrono::milliseconds{1})
                                             : setup_.every;
  if (level == level_ && untold_ < tell_every)
    return;
  level_ = level;
  untold_ = {};
  if (setup_.tell)
    setup_.tell(level);
}

}  // namespace quorate
