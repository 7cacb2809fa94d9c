// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/run_filter_options.hpp"

#include "actors/spelling.hpp"
#include "actors/wording.hpp"
#include "runtime/base/sockets/url.hpp"
#include "runtime/encoding/utc_time.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <chrono>
#include <ranges>

namespace quorate::cli {

namespace {

struct time_option {
  std::string_view name;
  std::string_view parameter;
  std::string_view help;
};

constexpr std::array time_options{
    time_option{
        "--started-from", "started_from_ms",
        "Only runs that started from this time on, such as 2027-01-05 (UTC), or 2h for two hours ago"},
    time_option{"--started-before", "started_before_ms", "Only runs that started before this time"},
    time_option{"--ended-from", "ended_from_ms", "Only runs that ended from this time on"},
    time_option{"--ended-before", "ended_before_ms", "Only runs that ended before this time"}};

std::uint64_t time_ms_of(const std::string& option, const std::string& text) {
  const auto since_1970 = [](auto time) {
    const auto span = std::chrono::floor<std::chrono::milliseconds>(time.time_since_epoch());
    return static_cast<std::uint64_t>(std::max<std::int64_t>(span.count(), 0));
  };
  if (const auto time = encoding::parse_date_and_time(text))
    return since_1970(*time);
  // A number without a unit could be either.
  const auto has_unit = !text.empty() && std::isalpha(static_cast<unsigned char>(text.back())) != 0;
  const auto ago_ms = has_unit ? spelling::parse_milliseconds("ago_ms", text) : std::nullopt;
  if (!ago_ms)
    throw std::invalid_argument{option +
                                " must be a time such as 2027-01-05T06:00:00Z, or a duration such as " +
                                "2h, not " + quoted(text)};
  const auto now_ms = since_1970(std::chrono::system_clock::now());
  return now_ms - std::min(now_ms, *ago_ms);
}

}  // namespace

void add_run_filter(command& to) {
  to.accepts.push_back(text_value("--status", "Only runs with one of these comma-separated statuses")
                           .suggest("running stopped completed failed cancelled terminated")
                           .repeated());
  to.accepts.push_back(text_value("--prefix", "Only runs whose key begins with this").repeated());
  to.accepts.push_back(text_value("--attribute", "Only runs with this attribute, as NAME=VALUE").repeated());
  for (const auto& option : time_options)
    to.accepts.push_back(text_value(option.name, option.help));
}

std::vector<std::pair<std::string, std::string>> run_filter_of(const invocation& args) {
  std::vector<std::pair<std::string, std::string>> filter;
  if (args.has("--status"))
    filter.emplace_back("status",
                        args.list("--status") | std::views::join_with(',') | std::ranges::to<std::string>());
  // The last one would win silently.
  if (args.list("--prefix").size() > 1)
    throw std::invalid_argument{"--prefix must be given at most once"};
  if (args.has("--prefix"))
    filter.emplace_back("prefix", args.text("--prefix"));
  for (const auto& text : args.list("--attribute")) {
    const auto equals = text.find('=');
    if (equals == 0 || equals >= text.size() - 1 || text.empty())
      throw std::invalid_argument{"--attribute must be NAME=VALUE, not " + quoted(text)};
    filter.emplace_back("attribute." + percent_encoded(text.substr(0, equals)), text.substr(equals + 1));
  }
  for (const auto& option : time_options)
    if (const std::string name{option.name}; args.has(name))
      filter.emplace_back(option.parameter, std::to_string(time_ms_of(name, args.text(name))));
  return filter;
}

}  // namespace quorate::cli
