// SPDX-License-Identifier: BSD-3-Clause
// The times of an interval or of a cron expression. Replicas must agree on them, so it reads no node's time zones.
#pragma once

#include <bitset>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace quorate {

/// Times are milliseconds since 1970, from 0 to `last_ms`.
class schedule_times {
public:
  static constexpr std::int64_t last_ms = 221'845'392'000'000;  ///< the beginning of the year 9000

  /// These two throw a `rejection` for an invalid argument, or one that never matches.
  [[nodiscard]] static schedule_times every(std::int64_t interval_ms);
  [[nodiscard]] static schedule_times cron(std::string_view expression);

  /// From `begin_ms` on, local time is `offset_ms` ahead of UTC.
  struct period {
    std::int64_t begin_ms = 0;
    std::int64_t offset_ms = 0;
  };
  /// Reads a cron expression in the local time of these ascending periods. Unless it names all hours, a time that the clocks
  /// repeat counts once, and one that they skip counts when they do.
  void set_zone(std::vector<period> periods) { periods_ = std::move(periods); }
  [[nodiscard]] std::int64_t offset_at(std::int64_t time_ms) const;

  /// Returns the first time after this one.
  [[nodiscard]] std::int64_t after(std::int64_t time_ms) const;
  /// Returns the last time that is not after this one. It may be negative.
  [[nodiscard]] std::int64_t up_to(std::int64_t time_ms) const;
  /// Counts the times in (from_ms, to_ms], those of a cron expression up to 100,000.
  [[nodiscard]] std::uint64_t count(std::int64_t from_ms, std::int64_t to_ms) const;

private:
  using field = std::bitset<64>;

  /// \pre it has a zone
  [[nodiscard]] std::size_t period_at(std::int64_t time_ms) const;
  [[nodiscard]] std::int64_t after_in_zone(std::int64_t time_ms) const;
  [[nodiscard]] bool matches_day(std::int64_t day) const;
  /// Returns the nearest matching minute in the direction 1 or -1, beginning with this one.
  [[nodiscard]] std::int64_t search(std::int64_t minute, int direction) const;

  std::int64_t interval_ms_ = 0;  ///< 0: the fields count
  field minutes_, hours_, days_, months_, weekdays_;
  bool is_either_day_ = false;   ///< both fields of days are restricted, and one of them has to match
  std::vector<period> periods_;  ///< empty: UTC
};

/// Returns a text such as 2027-01-05T06:00:00Z, with milliseconds if it has any.
[[nodiscard]] std::string utc_text(std::int64_t time_ms);

}  // namespace quorate
