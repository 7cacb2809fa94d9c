// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/grpc/read_pacer.hpp"

#include <algorithm>
#include <ctime>

namespace quorate {

namespace {

constexpr std::chrono::microseconds pacer_slice{100};
/// A connection is cheap up to this cost, plus one part in `cheap_age_divisor` of its age.
constexpr std::chrono::milliseconds cheap_time{3};
constexpr int cheap_age_divisor = 5'000;
/// Costly connections get one part in this many of the time.
constexpr int costly_time_divisor = 20;
/// Unused time is kept for this long, because the loop sleeps in whole milliseconds.
constexpr std::chrono::milliseconds costly_credit_max{2};
constexpr std::size_t cheap_backlog_max = 32;

/// More connections than this that end without credentials within `flood_period` are a flood.
constexpr std::size_t wasted_connections_max = 50;
constexpr std::chrono::seconds flood_period{1};
/// During a flood, a slice is followed by a pause this many times as long. Requests extend the pause.
constexpr int flood_pause_factor = 3;
constexpr std::chrono::milliseconds flood_pause_max{10};
constexpr std::chrono::milliseconds pause_after_request{1};
constexpr std::chrono::milliseconds pause_extension_max{2};

grpc_connection& take_first_connection(std::deque<grpc_connection*>& queue) {
  auto* const first = queue.front();
  queue.pop_front();
  return *first;
}

}  // namespace

read_pacer::clock::duration read_pacer::thread_time() {
  timespec time{};
  ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
  return std::chrono::seconds{time.tv_sec} + std::chrono::nanoseconds{time.tv_nsec};
}

void read_pacer::add(grpc_connection& connection, clock::duration spent, clock::duration age) {
  (spent <= cheap_time + age / cheap_age_divisor ? cheap_ : costly_).push_back(&connection);
}

void read_pacer::remove(grpc_connection& connection) {
  std::erase(cheap_, &connection);
  std::erase(costly_, &connection);
}

void read_pacer::note_waste(clock::time_point now) {
  if (now - wasted_since_ > flood_period) {
    wasted_since_ = now;
    wasted_ = 0;
  }
  if (++wasted_ > wasted_connections_max)
    flood_until_ = now + flood_period;
}

read_pacer::clock::time_point read_pacer::next_slice() const {
  if (flood_until_ <= rested_at_)
    return {};
  return std::clamp(request_at_ + pause_after_request, rested_at_, rested_at_ + pause_extension_max);
}

void read_pacer::run(clock::time_point began, const reader& read) {
  if (!costly_.empty())
    flood_until_ = began + flood_period;
  while (!costly_.empty() && costly_from_ <= began) {
    const auto cost = read(take_first_connection(costly_));
    costly_from_ = std::max(costly_from_, began - costly_credit_max) + cost * costly_time_divisor;
  }
  for (auto spent = clock::duration::zero(); !cheap_.empty() && spent < pacer_slice;)
    spent += read(take_first_connection(cheap_));
  const auto now = clock::now();
  rested_at_ = now + std::min<clock::duration>(flood_pause_factor * (now - began), flood_pause_max);
}

read_pacer::clock::time_point read_pacer::next_run() const {
  if (!cheap_.empty())
    return next_slice();
  return costly_.empty() ? clock::time_point::max() : std::max(costly_from_, next_slice());
}

bool read_pacer::is_behind() const {
  return cheap_.size() > cheap_backlog_max;
}

}  // namespace quorate
