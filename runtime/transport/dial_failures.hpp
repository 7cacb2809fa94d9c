// SPDX-License-Identifier: BSD-3-Clause
// Decides which failed attempts to connect to a peer are logged.
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <string>

namespace quorate {

/// The failures of one outage. Each reason is reported once a minute, after a grace period that covers nodes
/// which start or restart together.
class dial_failures {
public:
  using clock = std::chrono::steady_clock;

  static constexpr std::chrono::seconds grace{3};
  static constexpr std::chrono::seconds repeat_after{60};

  explicit dial_failures(clock::time_point began) : began_(began) {}

  /// Returns the line to log, if this failure is to be reported.
  [[nodiscard]] std::optional<std::string> add(const std::string& peer, const std::string& reason,
                                               clock::time_point now) {
    std::erase_if(reported_, [&](const auto& entry) { return now - entry.second >= repeat_after; });
    if (now - began_ < grace || !reported_.emplace(reason, now).second)
      return std::nullopt;
    const auto seconds = std::chrono::floor<std::chrono::seconds>(now - began_).count();
    return "cannot connect to " + peer + " (trying for " + std::to_string(seconds) + " s): " + reason;
  }

private:
  clock::time_point began_;
  std::map<std::string, clock::time_point> reported_;
};

}  // namespace quorate
