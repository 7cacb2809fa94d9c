// SPDX-License-Identifier: BSD-3-Clause
// Limits how long timers and messages keep a group from its clients' commands.
#pragma once

#include "actors/hash.hpp"
#include "actors/traffic.hpp"
#include "runtime/framework/effects/effect_rows.hpp"

#include <algorithm>
#include <map>

namespace quorate {

/// Counts and times the handlers of one Tick or Deliver. All replicas must stop at the same letter, so the command brings
/// counts instead of a deadline, and its response has the counts for the next one. Each actor and message type has its own,
/// so that cheap handlers earn no allowance for costly ones.
/// Invariant: the result of `add` does not depend on any duration.
class handler_pace {
public:
  /// Without `granted`, there is no limit.
  explicit handler_pace(const effect_wire::Pace* granted) : is_limited_(granted != nullptr) {
    if (granted != nullptr)
      for (const auto& one : granted->allowances())
        kinds_[one.kind()].allowed = one.count();
  }

  /// Records that the letter's handler has run, or without `took` that it ran earlier. That counts too, so that a
  /// repeated Deliver ends at the same letter. Returns whether another one may follow.
  [[nodiscard]] bool add(const effect_wire::Letter& letter, std::optional<duration> took) {
    auto& used =
        kinds_[hash_bytes(hash_bytes(letter.has_timer() ? 1 : 0, letter.to().actor()), letter.type())];
    used.took += took.value_or(duration{});
    used.measured += took ? 1 : 0;
    return ++used.count < used.allowed || !is_limited_;
  }

  /// `client_time` is what clients' handlers have taken meanwhile. Effects get as much, so that busy clients cannot starve them.
  [[nodiscard]] effect_wire::Pace next(duration client_time) const {
    const auto budget = turn + std::min(client_time, client_time_max);
    effect_wire::Pace pace;
    for (const auto& [kind, used] : kinds_) {
      if (used.count == 0)
        continue;
      const auto fitting =
          used.measured == 0 ? 2 * used.count
                             : budget / std::ssize(kinds_) * used.measured / std::max(used.took, duration{1});
      auto& allowance = *pace.add_allowances();
      allowance.set_kind(kind);
      allowance.set_count(
          static_cast<std::uint32_t>(std::clamp<std::int64_t>(fitting, 1, growth_max * used.count)));
    }
    return pace;
  }

  static constexpr std::int64_t growth_max = 4;  ///< from one command to the next

private:
  static constexpr duration turn = std::chrono::milliseconds{25};
  static constexpr duration client_time_max = std::chrono::milliseconds{500};

  struct usage {
    std::int64_t allowed = 2;  ///< while the cost is unknown
    std::int64_t count = 0;
    std::int64_t measured = 0;
    duration took{};
  };

  bool is_limited_;
  std::map<std::uint64_t, usage> kinds_;
};

/// The pace in a group's last response. It expires, because the next burst of the same messages may cost more.
struct recent_pace {
  effect_wire::Pace pace;
  time_point heard_at{};

  /// Returns whether the group paces its handlers.
  bool hear(const client_reply& reply, time_point now) {
    effect_wire::TurnReport report;
    if (!report.ParseFromString(std::string{reply.shown.view()}) || !report.has_pace())
      return false;
    *this = {report.pace(), now};
    return true;
  }

  [[nodiscard]] effect_wire::Pace at(time_point now) const {
    const std::chrono::milliseconds lifetime{pace.unfinished() ? 2'000 : 100};
    return now - heard_at <= lifetime ? pace : effect_wire::Pace{};
  }
};

}  // namespace quorate
