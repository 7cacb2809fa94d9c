// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/workflows/schedule_times.hpp"

#include "actors/wording.hpp"
#include "runtime/encoding/utc_time.hpp"
#include "runtime/framework/replicated/actor_definition.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <map>
#include <ranges>
#include <vector>

namespace quorate {

namespace {

constexpr std::int64_t minute_ms = 60'000;
constexpr std::int64_t day_minutes = 1'440;
constexpr std::size_t cron_bytes_max = 1'024;

struct cron_field {
  std::string_view name;
  unsigned least = 0;
  unsigned most = 0;
  std::string_view words = {};  ///< the names of the values from `least` on
};

constexpr std::array cron_fields{
    cron_field{"minute", 0, 59}, cron_field{"hour", 0, 23}, cron_field{"day of the month", 1, 31},
    cron_field{"month", 1, 12,
               "january february march april may june july august september october november december"},
    cron_field{"day of the week", 0, 7, "sunday monday tuesday wednesday thursday friday saturday"}};

std::int64_t floor_divide(std::int64_t value, std::int64_t divisor) {
  return value / divisor - (value % divisor < 0 ? 1 : 0);
}

std::vector<std::string_view> split_text(std::string_view text, std::string_view separators) {
  std::vector<std::string_view> parts;
  for (auto end = text.find_first_of(separators);; end = text.find_first_of(separators)) {
    parts.push_back(text.substr(0, end));
    if (end == std::string_view::npos)
      return parts;
    text.remove_prefix(end + 1);
  }
}

[[noreturn]] void refuse_field(const cron_field& field, std::string_view text) {
  throw rejection{
      "The " + std::string{field.name} + " of the cron expression is " + quorate::quoted(text) +
      ". Use *, or values from " + std::to_string(field.least) + " to " + std::to_string(field.most) +
      " in lists, ascending ranges and steps, such as 1,3-5 or */2. A step has the same upper limit."};
}

std::optional<unsigned> number_in(std::string_view text) {
  unsigned number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  return error == std::errc{} && end == text.data() + text.size() ? std::optional{number} : std::nullopt;
}

std::optional<unsigned> value_in(const cron_field& field, std::string_view text) {
  for (auto value = field.least; const auto word : split_text(field.words, " ")) {
    if (text.size() >= 3 && word.starts_with(text))
      return value;
    ++value;
  }
  const auto number = number_in(text);
  return number && *number >= field.least && *number <= field.most ? number : std::nullopt;
}

std::bitset<64> values_in(const cron_field& field, std::string_view text) {
  std::bitset<64> values;
  for (const auto item : split_text(text, ",")) {
    const auto parts = split_text(item, "/");
    const auto ends = split_text(parts.front(), "-");
    const auto is_any = parts.front() == "*" || parts.front() == "?";
    const auto first = is_any ? field.least : value_in(field, ends.front());
    auto last = is_any || (ends.size() == 1 && parts.size() == 2) ? field.most : value_in(field, ends.back());
    // Sunday can also end a range.
    if (field.most == 7 && ends.size() == 2 && last == 0U && first > 0U)
      last = 7;
    const auto step = parts.size() == 2 ? number_in(parts.back()).value_or(0) : 1;
    if (parts.size() > 2 || ends.size() > 2 || !first || !last || *first > *last || step == 0 ||
        step > field.most)
      refuse_field(field, text);
    for (auto value = *first; value <= *last; value += step)
      values.set(value);
  }
  return values;
}

}  // namespace

schedule_times schedule_times::every(std::int64_t interval_ms) {
  if (interval_ms < 1'000 || interval_ms > 365 * day_minutes * minute_ms)
    throw rejection{"The field every_ms must be from 1000, a second, to 365 days."};
  schedule_times times;
  times.interval_ms_ = interval_ms;
  return times;
}

schedule_times schedule_times::cron(std::string_view expression) {
  if (expression.size() > cron_bytes_max)
    throw rejection{"A cron expression may have 1,024 bytes."};
  std::string text{expression};
  std::ranges::transform(text, text.begin(),
                         [](char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c; });
  auto words = split_text(text, " \t\r\n");
  std::erase(words, "");
  const std::map<std::string_view, std::string_view> shortcuts{
      {"@hourly", "0 * * * *"},  {"@daily", "0 0 * * *"},   {"@midnight", "0 0 * * *"},
      {"@weekly", "0 0 * * 0"},  {"@monthly", "0 0 1 * *"}, {"@yearly", "0 0 1 1 *"},
      {"@annually", "0 0 1 1 *"}};
  if (words.size() == 1 && shortcuts.contains(words.front()))
    words = split_text(shortcuts.at(words.front()), " ");
  if (words.size() != cron_fields.size())
    throw rejection{
        "A cron expression has five fields, without seconds: minute, hour, day of the month, month "
        "and day of the week. Or it is @hourly, @daily, @weekly, @monthly or @yearly."};
  schedule_times times;
  for (std::size_t index = 0;
       auto* values : {&times.minutes_, &times.hours_, &times.days_, &times.months_, &times.weekdays_}) {
    *values = values_in(cron_fields.at(index), words[index]);
    ++index;
  }
  times.weekdays_[0] = times.weekdays_[0] || times.weekdays_[7];
  times.is_either_day_ = words[2].find_first_of("*?") != 0 && words[4].find_first_of("*?") != 0;
  // Each date falls on each day of the week within 28 years.
  for (std::int64_t day = 0; !times.matches_day(day); ++day)
    if (day > std::int64_t{28} * 366)
      throw rejection{"The cron expression names no day that exists."};
  return times;
}

bool schedule_times::matches_day(std::int64_t day) const {
  const std::chrono::sys_days date{std::chrono::days{day}};
  const std::chrono::year_month_day parts{date};
  const auto is_day = days_[unsigned{parts.day()}];
  const auto is_weekday = weekdays_[std::chrono::weekday{date}.c_encoding()];
  return months_[unsigned{parts.month()}] && (is_either_day_ ? is_day || is_weekday : is_day && is_weekday);
}

std::int64_t schedule_times::search(std::int64_t minute, int direction) const {
  auto day = floor_divide(minute, day_minutes);
  for (auto of_day = minute - day * day_minutes;;
       day += direction, of_day = direction > 0 ? 0 : day_minutes - 1) {
    if (!matches_day(day))
      continue;
    for (; of_day >= 0 && of_day < day_minutes; of_day += direction)
      if (hours_[static_cast<std::size_t>(of_day / 60)] && minutes_[static_cast<std::size_t>(of_day % 60)])
        return day * day_minutes + of_day;
  }
}

std::size_t schedule_times::period_at(std::int64_t time_ms) const {
  const auto next = std::ranges::upper_bound(periods_, time_ms, {}, &period::begin_ms);
  return static_cast<std::size_t>(std::max<std::ptrdiff_t>(next - periods_.begin() - 1, 0));
}

std::int64_t schedule_times::offset_at(std::int64_t time_ms) const {
  return periods_.empty() ? 0 : periods_[period_at(time_ms)].offset_ms;
}

std::int64_t schedule_times::after_in_zone(std::int64_t time_ms) const {
  const auto has_fixed_hours = hours_.count() < 24;
  for (auto index = period_at(time_ms);; ++index) {
    const auto [begin_ms, offset_ms] = periods_[index];
    auto from_ms = time_ms;
    if (index > 0) {
      const auto repeated_ms = has_fixed_hours ? periods_[index - 1].offset_ms - offset_ms : 0;
      from_ms = std::max(from_ms, begin_ms + std::max<std::int64_t>(repeated_ms, 0) - 1);
    }
    const auto found_ms = search(floor_divide(from_ms + offset_ms, minute_ms) + 1, 1) * minute_ms - offset_ms;
    if (index + 1 == periods_.size() || found_ms < periods_[index + 1].begin_ms)
      return found_ms;
    if (const auto& next = periods_[index + 1];
        has_fixed_hours && found_ms < next.begin_ms + next.offset_ms - offset_ms)
      return next.begin_ms;
  }
}

std::int64_t schedule_times::after(std::int64_t time_ms) const {
  if (interval_ms_ != 0)
    return up_to(time_ms) + interval_ms_;
  return periods_.empty() ? search(floor_divide(time_ms, minute_ms) + 1, 1) * minute_ms
                          : after_in_zone(time_ms);
}

std::int64_t schedule_times::up_to(std::int64_t time_ms) const {
  if (interval_ms_ != 0)
    return floor_divide(time_ms, interval_ms_) * interval_ms_;
  if (periods_.empty())
    return search(floor_divide(time_ms, minute_ms), -1) * minute_ms;
  // By bisection, so that it cannot disagree with `after`.
  auto span_ms = minute_ms;
  while (after(time_ms - span_ms) > time_ms)
    span_ms *= 2;
  const auto earlier = std::views::iota(time_ms - span_ms, time_ms + 1);
  return *std::ranges::partition_point(earlier,
                                       [&](std::int64_t from_ms) { return after(from_ms) <= time_ms; });
}

std::uint64_t schedule_times::count(std::int64_t from_ms, std::int64_t to_ms) const {
  constexpr std::uint64_t counted_max = 100'000;
  if (interval_ms_ != 0)
    return static_cast<std::uint64_t>(std::max<std::int64_t>(up_to(to_ms) - up_to(from_ms), 0) /
                                      interval_ms_);
  std::uint64_t found = 0;
  for (auto time_ms = after(from_ms); time_ms <= to_ms && found < counted_max; time_ms = after(time_ms))
    ++found;
  return found;
}

std::string utc_text(std::int64_t time_ms) {
  constexpr std::string_view pattern = "{:%FT%TZ}";
  const encoding::utc_milliseconds time{std::chrono::milliseconds{time_ms}};
  const auto whole = std::chrono::floor<std::chrono::seconds>(time);
  return time == whole ? encoding::format_utc(pattern, whole) : encoding::format_utc(pattern, time);
}

}  // namespace quorate
