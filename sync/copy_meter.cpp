// SPDX-License-Identifier: BSD-3-Clause
#include "sync/copy_meter.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

namespace quorate::sync {

void copy_meter::begin_view(std::uint64_t row_bytes) {
  earlier_ += std::exchange(matched_, 0);
  // The value comes from a peer.
  row_bytes_ = std::min(row_bytes, std::uint64_t{1} << 60);
}

void copy_meter::fill_in(snapshot_progress& progress, time_point now) const {
  constexpr double left_max_s = 1e8;
  progress.done_bytes = done_bytes();
  progress.total_bytes = row_bytes_ == 0 ? 0 : earlier_ + std::max(row_bytes_, matched_);
  progress.left.reset();
  if (progress.total_bytes == 0 || progress.done_bytes == 0 || now <= began_)
    return;
  const auto left = std::chrono::duration<double>{now - began_}.count() *
                    static_cast<double>(progress.total_bytes - progress.done_bytes) /
                    static_cast<double>(progress.done_bytes);
  progress.left = std::chrono::seconds{std::llround(std::clamp(left, 1.0, left_max_s))};
}

bool copy_meter::log_due(time_point now) {
  // Often at first, then once a minute.
  const auto every =
      std::clamp<duration>((now - began_) / 4, std::chrono::seconds{2}, std::chrono::minutes{1});
  if (now - logged_ < every)
    return false;
  logged_ = now;
  return true;
}

std::string bytes_text(std::uint64_t bytes) {
  const auto small = bytes < (std::uint64_t{4} << 20);
  const std::uint64_t unit = small ? 1 << 10 : 1 << 20;
  return std::to_string(bytes / unit + (bytes % unit > 0 ? 1 : 0)) + (small ? " KiB" : " MiB");
}

std::string progress_text(const snapshot_progress& progress) {
  auto text = bytes_text(progress.done_bytes);
  text += progress.total_bytes == 0 ? " so far" : " of about " + bytes_text(progress.total_bytes);
  if (const auto left = progress.left)
    text += ", about " +
            (left->count() < 120 ? std::to_string(left->count()) + " s"
                                 : std::to_string(left->count() / 60) + " min") +
            " left";
  return text;
}

}  // namespace quorate::sync
