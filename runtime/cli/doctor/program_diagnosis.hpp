// SPDX-License-Identifier: BSD-3-Clause
// The rules of `quorate doctor` for programs, and for handlers that crash, hang or are not deterministic.
#pragma once

#include "runtime/cli/doctor/diagnosis.hpp"

namespace quorate::cli {

/// The names of the checks, which also say which subcommand of `quorate program` applies.
namespace program_checks {

inline constexpr std::string_view differing = "programs";
inline constexpr std::string_view suspension = "suspension";
inline constexpr std::string_view crash = "member_crash";
inline constexpr std::string_view dispute = "dispute";
inline constexpr std::string_view undecided = "undecided_dispute";
inline constexpr std::string_view release = "crashing_release";
inline constexpr std::string_view hang = "hanging_handler";
inline constexpr std::string_view missing_voter = "unconfirmed_result";

}  // namespace program_checks

/// Each fault is listed once, however many replicas report it. Calls that have been running for less than `hang_min` are left out.
[[nodiscard]] std::vector<finding> diagnose_programs(const std::vector<node_report>& reports,
                                                     std::chrono::seconds hang_min);

}  // namespace quorate::cli
