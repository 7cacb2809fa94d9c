// SPDX-License-Identifier: BSD-3-Clause
// The feature level that a cluster was bootstrapped with, and the errors about feature levels.
#pragma once

#include "actors/messages.pb.h"

#include <cstdint>
#include <string>
#include <string_view>

namespace quorate {

/// The level of a bootstrap record that names none. Release 4716c50 fixed this value: it must never change.
inline constexpr std::uint32_t level_implied = 3;

/// The feature level of the cluster's first epoch, whichever program reads the record.
[[nodiscard]] inline std::uint32_t founding_level(const wire::Founding& record) {
  return record.level() == 0 ? level_implied : record.level();
}

/// Omits `level_implied`: members compare records byte for byte, and release 4716c50 does not write the field.
inline void set_founding_level(wire::Founding& record, std::uint32_t level) {
  record.set_level(level == level_implied ? 0 : level);
}

/// The error for a request that uses `feature` before the cluster has reached `level`.
[[nodiscard]] inline std::string level_required(std::string_view feature, std::uint32_t level) {
  const auto number = std::to_string(level);
  return std::string{feature} + " needs feature level " + number +
         R"(. Upgrade all nodes, then raise the level: PUT /cluster/level {"level":)" + number + "}";
}

/// The error for a program that supports levels up to `supported` in a cluster at `level`.
[[nodiscard]] inline std::string level_unsupported(std::uint32_t level, std::uint32_t supported) {
  return "the cluster is at feature level " + std::to_string(level) + ", but this program supports at most " +
         std::to_string(supported) + "; upgrade this node";
}

}  // namespace quorate
