// SPDX-License-Identifier: BSD-3-Clause
#include "tests/harness/core/delay_matrix.hpp"

#include "actors/ensure.hpp"
#include "protocols/quorum.hpp"

#include <algorithm>
#include <charconv>

namespace quorate::testing {

delay_matrix delay_matrix::of_round_trips(const std::vector<int>& milliseconds) {
  std::size_t sites = 1;
  while (sites * (sites - 1) / 2 < milliseconds.size())
    ++sites;
  ENSURE(sites * (sites - 1) / 2 == milliseconds.size(), "a delay matrix needs one round trip for each pair");
  delay_matrix result{sites};
  auto next = milliseconds.begin();
  for (std::uint32_t a = 1; a <= sites; ++a)
    for (auto b = a + 1; b <= sites; ++b) {
      const auto half = duration{std::chrono::milliseconds{*next++}} / 2;
      result.set(node_id{a}, node_id{b}, half);
      result.set(node_id{b}, node_id{a}, half);
    }
  return result;
}

delay_matrix delay_matrix::named(std::string_view name) {
  if (name == "equal")
    return of_round_trips({60, 60, 60});
  if (name == "far")
    return of_round_trips({2, 80, 80});
  if (name == "unequal")
    return of_round_trips({20, 70, 90});
  ENSURE(name == "five", "there is no topology \"" + std::string{name} + "\"");
  return of_round_trips({136, 176, 72, 181, 173, 79, 173, 206, 321, 124});
}

delay_matrix delay_matrix::random(std::size_t sites, duration longest, bool skewed, prng& random) {
  delay_matrix result{sites};
  const auto longest_us = static_cast<std::uint64_t>(longest / std::chrono::microseconds{1});
  for (std::uint32_t a = 1; a <= sites; ++a)
    for (auto b = a + 1; b <= sites; ++b) {
      const auto both = random.between(longest_us / 100, longest_us);
      const auto there = skewed ? both * random.between(10, 90) / 100 : both / 2;
      result.set(node_id{a}, node_id{b}, std::chrono::microseconds(there));
      result.set(node_id{b}, node_id{a}, std::chrono::microseconds(both - there));
    }
  return result;
}

std::optional<delay_matrix> delay_matrix::parse(std::string_view text) {
  delay_matrix result;
  if (text == "none")
    return result;
  while (!text.empty()) {
    const auto field = text.substr(0, text.find(','));
    std::uint32_t microseconds = 0;
    const auto [rest, error] = std::from_chars(field.data(), field.data() + field.size(), microseconds);
    if (error != std::errc{} || rest != field.data() + field.size())
      return std::nullopt;
    result.delays_.emplace_back(std::chrono::microseconds{microseconds});
    text.remove_prefix(std::min(field.size() + 1, text.size()));
  }
  while (result.sites_ * result.sites_ < result.delays_.size())
    ++result.sites_;
  if (result.sites_ == 0 || result.sites_ * result.sites_ != result.delays_.size())
    return std::nullopt;
  return result;
}

duration delay_matrix::quorum_round_trip(node_id site) const {
  std::vector<duration> trips;
  for (std::uint32_t other = 1; other <= sites_; ++other)
    trips.push_back(round_trip(site, node_id{other}));
  std::ranges::sort(trips);
  return trips.empty() ? duration{} : trips[majority{sites_}.size() - 1];
}

duration delay_matrix::longest_round_trip() const {
  duration longest{};
  for (std::uint32_t a = 1; a <= sites_; ++a)
    for (auto b = a + 1; b <= sites_; ++b)
      longest = std::max(longest, round_trip(node_id{a}, node_id{b}));
  return longest;
}

std::string delay_matrix::text() const {
  std::string out;
  for (const auto delay : delays_)
    out += (out.empty() ? "" : ",") + std::to_string(delay / std::chrono::microseconds{1});
  return out.empty() ? "none" : out;
}

}  // namespace quorate::testing
