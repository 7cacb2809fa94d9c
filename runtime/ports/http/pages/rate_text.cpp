// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/http/pages/rate_text.hpp"

#include "actors/spelling.hpp"
#include "runtime/framework/queues/queue_requests.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <format>
#include <numeric>
#include <utility>

namespace quorate::pages {

namespace {

std::string_view without_outer_spaces(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(' '), text.size()));
  return text.substr(0, text.find_last_not_of(' ') + 1);
}

/// Returns the numerator and the denominator of a decimal number, in lowest terms.
std::optional<std::pair<std::uint64_t, std::uint64_t>> parse_decimal_fraction(std::string digits) {
  constexpr std::size_t digits_max = 10;
  if (digits.size() > digits_max)
    return std::nullopt;
  std::uint64_t denominator = 1;
  if (const auto point = digits.find('.'); point != std::string::npos) {
    digits.erase(point, 1);
    for (auto place = point; place < digits.size(); ++place)
      denominator *= 10;
  }
  std::uint64_t numerator = 0;
  const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), numerator);
  if (error != std::errc{} || end != digits.data() + digits.size())
    return std::nullopt;
  const auto common = std::gcd(numerator, denominator);
  return std::pair{numerator / common, denominator / common};
}

}  // namespace

std::optional<queue_wire::Rate> parse_rate(std::string_view text) {
  const std::string_view separator = text.contains('/') ? "/" : " per ";
  const auto at = text.find(separator);
  if (at == std::string_view::npos)
    return std::nullopt;
  const auto count = parse_decimal_fraction(std::string{without_outer_spaces(text.substr(0, at))});
  const std::string period{without_outer_spaces(text.substr(at + separator.size()))};
  const auto has_number = period.find_first_of("0123456789") == 0;
  const auto period_ms = spelling::parse_milliseconds("period_ms", has_number ? period : "1" + period);
  if (!count || !period_ms || *period_ms == 0)
    return std::nullopt;
  const auto [tasks, periods] = *count;
  if (tasks == 0 || tasks > limits::queue_rate_max || *period_ms > limits::queue_rate_period_ms_max / periods)
    return std::nullopt;
  queue_wire::Rate rate;
  rate.set_count(static_cast<std::uint32_t>(tasks));
  rate.set_period_ms(*period_ms * periods);
  return rate;
}

std::string rate_text(const queue_wire::Rate& rate) {
  constexpr auto units = std::to_array<std::pair<std::uint64_t, std::string_view>>(
      {{86'400'000, "d"}, {3'600'000, "h"}, {60'000, "min"}, {1'000, "s"}, {1, "ms"}});
  const auto [unit_ms, name] =
      *std::ranges::find_if(units, [&](const auto& unit) { return rate.period_ms() % unit.first == 0; });
  const auto multiple = rate.period_ms() / unit_ms;
  return std::format("{}/{}{}", rate.count(), multiple == 1 ? "" : std::to_string(multiple), name);
}

}  // namespace quorate::pages
