// SPDX-License-Identifier: BSD-3-Clause
// From which severity on the parts of a node log, and until when.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

namespace quorate {

enum class log_level : std::uint8_t;

/// One level for all, others for some parts ("areas", the first word of their lines), each perhaps for some time only.
/// Thread-safe.
class log_levels {
public:
  using clock = std::chrono::steady_clock;

  explicit log_levels(log_level usual) : usual_(usual) {}

  /// `area` empty: for all that have none of their own. `until`: afterwards it is as it was at the start.
  void set(std::string_view area, log_level level, std::optional<clock::time_point> until);
  /// Takes back whose time is over. \returns whether anything was
  bool refresh(clock::time_point now);
  [[nodiscard]] log_level of(std::string_view area) const;
  /// The lowest of all: what is below nobody logs.
  [[nodiscard]] log_level lowest() const;
  /// {"level":"info","areas":{"transport":"debug"}}
  [[nodiscard]] std::string text() const;

private:
  struct setting {
    log_level level;
    std::optional<clock::time_point> until;
  };
  [[nodiscard]] log_level of_all() const;

  mutable std::mutex mutex_;
  log_level usual_;
  std::map<std::string, setting, std::less<>> set_;
};

}  // namespace quorate
