// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/auth/guesses.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace quorate {

namespace {

constexpr duration forgotten_after = std::chrono::minutes{10};

std::string key_of(std::string_view user, std::string_view network) {
  return std::string{network}.append("\n").append(user);
}

}  // namespace

duration guesses::left(const std::string& key, time_point now) const {
  const auto found = known_.find(key);
  return found == known_.end() ? duration{0} : std::max(found->second.until - now, duration{0});
}

void guesses::count(const std::string& key, std::uint32_t free, time_point now) {
  auto& a = known_[key];
  if (a.failed > 0 && now - a.last > forgotten_after)
    a = {};
  a.last = now;
  if (++a.failed < free)
    return;
  a.until = now + std::min(wait_max, wait_min * (std::int64_t{1} << std::min(a.failed - free, 6U)));
}

void guesses::make_room(time_point now) {
  if (known_.size() < remembered_max)
    return;
  std::erase_if(known_, [&](const auto& one) { return now - one.second.last > forgotten_after; });
  // Somebody comes from very many networks: those who have waited longest are forgotten.
  // A quarter at a time, so that a flood does not scan the table for each attempt.
  std::vector<decltype(known_)::iterator> entries;
  for (auto i = known_.begin(); i != known_.end(); ++i)
    entries.push_back(i);
  std::ranges::stable_sort(entries, {}, [](const auto& i) { return i->second.last; });
  for (auto oldest = entries.begin(); known_.size() > remembered_max / 4 * 3; ++oldest)
    known_.erase(*oldest);
}

duration guesses::wait(std::string_view user, std::string_view network, time_point now) const {
  return std::max(left(key_of(user, network), now), left(key_of({}, network), now));
}

duration guesses::wait_of_user(std::string_view user, std::string_view network, time_point now) const {
  return left(key_of(user, network), now);
}

bool guesses::has_failed(std::string_view network, time_point now) const {
  const auto found = known_.find(key_of({}, network));
  return found != known_.end() && now - found->second.last <= forgotten_after;
}

void guesses::failed(std::string_view user, std::string_view network, std::string_view fingerprint,
                     time_point now) {
  make_room(now);
  if (!user.empty()) {
    const auto own = key_of(user, network);
    count(own, free_per_user, now);
    if (std::exchange(known_[own].fingerprint, fingerprint) == fingerprint && !fingerprint.empty())
      return;
  }
  count(key_of({}, network), free_per_network, now);
}

void guesses::reset(std::string_view user, std::string_view network) {
  known_.erase(key_of(user, network));
}

duration guesses::begin(std::string_view user, std::string_view network, time_point now) {
  const auto remaining = wait(user, network, now);
  if (remaining == duration{0})
    failed(user, network, {}, now);
  return remaining;
}

void guesses::succeeded(std::string_view user, std::string_view network) {
  reset(user, network);
  // Who knows one password may still guess others'.
  const auto all = known_.find(key_of({}, network));
  if (all == known_.end())
    return;
  --all->second.failed;
  all->second.until = {};
  if (all->second.failed == 0)
    known_.erase(all);
}

std::string network_of(std::string_view address) {
  constexpr std::string_view mapped = "::ffff:";
  if (address.starts_with(mapped) && address.find('.') != std::string_view::npos)
    return std::string{address.substr(mapped.size())};
  if (address.find(':') == std::string_view::npos)
    return std::string{address};
  // Four groups of eight; "::" stands for those that are left out.
  std::string out;
  for (int groups = 0; groups < 4; ++groups) {
    const auto colon = address.find(':');
    const auto group = address.substr(0, colon);
    if (group.empty() && !out.empty())
      break;
    out.append(group).append(":");
    if (colon == std::string_view::npos)
      break;
    address.remove_prefix(colon + 1);
  }
  return out;
}

bool user_rates::take(std::string_view user, const limits& most, std::size_t bytes, time_point now) {
  return charge(user, most, bytes, now) == duration{0};
}

duration user_rates::wait(std::string_view user, const limits& most, time_point now) {
  if (most.requests == 0 && most.bytes == 0)
    return duration{0};
  auto found = buckets_.find(user);
  const auto r = static_cast<double>(most.requests);
  const auto b = static_cast<double>(most.bytes);
  if (found == buckets_.end())
    found = buckets_.emplace(user, bucket{r, b, now}).first;
  auto& own = found->second;
  // Threads read the clock before they get here, so `now` may step back.
  now = std::max(now, own.filled);
  const auto passed = std::chrono::duration<double>(now - own.filled).count();
  own.filled = now;
  own.requests = std::min(r, own.requests + passed * r);
  own.bytes = std::min(b, own.bytes + passed * b);
  // A body that is longer than a second's worth has to wait for its debt to be paid, not for ever.
  if ((most.requests > 0 && own.requests < 1) || (most.bytes > 0 && own.bytes <= 0)) {
    const auto seconds =
        std::max(most.requests > 0 ? (1 - own.requests) / r : 0.0, most.bytes > 0 ? -own.bytes / b : 0.0);
    return std::max(std::chrono::ceil<duration>(std::chrono::duration<double>{seconds}), duration{1});
  }
  return duration{0};
}

duration user_rates::charge(std::string_view user, const limits& most, std::size_t bytes, time_point now) {
  if (const auto remaining = wait(user, most, now);
      remaining > duration{0} || (most.requests == 0 && most.bytes == 0))
    return remaining;
  auto& own = buckets_.find(user)->second;
  // Without a limit there is no debt, which a limit set later would inherit.
  own.requests -= most.requests > 0 ? 1 : 0;
  own.bytes -= most.bytes > 0 ? static_cast<double>(bytes) : 0;
  return duration{0};
}

}  // namespace quorate
