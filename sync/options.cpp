// SPDX-License-Identifier: BSD-3-Clause
#include "sync/options.hpp"

#include "actors/ensure.hpp"
#include "actors/number_options.hpp"
#include "actors/wording.hpp"

#include <algorithm>
#include <charconv>
#include <optional>

namespace quorate::sync {

namespace {

using namespace std::chrono_literals;

constexpr duration interval_min = 10ms;
constexpr duration interval_max = 1h;

/// "500ms", "2s", "1min".
std::optional<duration> read_duration(std::string_view text) {
  std::uint64_t number = 0;
  const auto [end, failed] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (failed != std::errc{} || number > 3'600'000)
    return std::nullopt;
  const std::string_view unit{end, static_cast<std::size_t>(text.data() + text.size() - end)};
  for (const auto& [name, length] :
       {std::pair<std::string_view, duration>{"ms", 1ms}, {"s", 1s}, {"min", 1min}})
    if (unit == name)
      return length * static_cast<std::int64_t>(number);
  return std::nullopt;
}

std::vector<std::string> read_names(std::string_view text) {
  std::vector<std::string> names;
  while (!text.empty()) {
    const auto end = std::min(text.find_first_of(", "), text.size());
    if (end > 0)
      names.emplace_back(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  if (names == std::vector<std::string>{"any"})
    names.clear();
  return names;
}

status read(std::string_view strategy, std::span<const std::string_view> known, strategy_options from,
            chosen_options& out) {
  const auto knows = [&](std::string_view name) { return std::ranges::find(known, name) != known.end(); };
  for (const auto& [name, text] : from)
    if (!knows(name))
      return failure{errc::bad_config,
                     std::string{strategy} + ": unknown option " + shortened(name) +
                         " (known: " + listed(std::vector<std::string>{known.begin(), known.end()}) + ")"};
  if (const auto interval = knows("interval") ? from.extract("interval") : strategy_options::node_type{}) {
    const auto value = read_duration(interval.mapped());
    if (!value || *value < interval_min || *value > interval_max)
      return failure{errc::bad_config, "option interval of " + std::string{strategy} +
                                           " must be a duration from 10ms to 60min, not " +
                                           quoted(interval.mapped())};
    out.interval = *value;
  }
  if (const auto sources = from.extract("sources")) {
    out.sources = read_names(sources.mapped());
    if (out.sources.empty() && sources.mapped() != "any")
      return failure{errc::bad_config, "option sources of " + std::string{strategy} +
                                           " must be \"any\" or a comma-separated list of node names, not " +
                                           quoted(sources.mapped())};
  }
  std::vector<number_option> numbers;
  if (knows("jitter_percent"))
    numbers.push_back({"jitter_percent", 0, 100, number_into(out.jitter_percent)});
  if (knows("batch_ms"))
    numbers.push_back({"batch_ms", 0, 10'000, milliseconds_into(out.batch)});
  return read_number_options(strategy, numbers, from);
}

}  // namespace

status check_options(std::string_view strategy, std::span<const std::string_view> known,
                     const strategy_options& from) {
  chosen_options ignored;
  return read(strategy, known, from, ignored);
}

chosen_options read_options(std::string_view strategy, std::span<const std::string_view> known,
                            const strategy_options& from) {
  chosen_options out;
  const auto wrong = read(strategy, known, from, out);
  ENSURE(!wrong, wrong->message);
  return out;
}

}  // namespace quorate::sync
