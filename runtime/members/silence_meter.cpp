// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/members/silence_meter.hpp"

#include <algorithm>
#include <cmath>

namespace quorate {

namespace {

constexpr std::size_t intervals_kept = 100;

}  // namespace

void silence_meter::heard(time_point now) {
  if (heard_ && learns_) {
    intervals_.push_back(std::chrono::duration<double>(now - last_).count());
    if (intervals_.size() > intervals_kept)
      intervals_.pop_front();
  }
  heard_ = true;
  last_ = now;
}

double silence_meter::phi(time_point now) const {
  // Few samples say little, so it begins with the configured interval. The deviation has a lower bound.
  const auto expected = std::chrono::duration<double>(expected_).count();
  auto mean = expected;
  auto deviation = expected / 2;
  if (intervals_.size() >= 10) {
    double sum = 0;
    for (const auto x : intervals_)
      sum += x;
    mean = sum / static_cast<double>(intervals_.size());
    double squares = 0;
    for (const auto x : intervals_)
      squares += (x - mean) * (x - mean);
    deviation = std::max(std::sqrt(squares / static_cast<double>(intervals_.size())), expected / 2);
  }
  const auto y = (std::chrono::duration<double>(silence(now)).count() - mean) / deviation;
  const auto e = std::exp(-y * (1.5976 + 0.070566 * y * y));
  return y > 0 ? -std::log10(e / (1.0 + e)) : -std::log10(1.0 - 1.0 / (1.0 + e));
}

}  // namespace quorate
