// SPDX-License-Identifier: BSD-3-Clause
// Runs all checks of `quorate doctor` and GET /doctor.
#pragma once

#include "runtime/cli/doctor/diagnosis.hpp"

#include <chrono>
#include <functional>

namespace quorate::cli {

inline constexpr std::chrono::days certificate_notice{30};
inline constexpr std::chrono::seconds default_actor_delay_max{60};
inline constexpr std::chrono::hours default_backup_age_max{26};
inline constexpr std::chrono::seconds default_stuck_after{5};

/// See the flags of `quorate doctor`.
struct examination_options {
  diagnosis_limits limits;
  std::chrono::milliseconds actor_delay_max = default_actor_delay_max;
  std::chrono::milliseconds backup_age_max = default_backup_age_max;
  std::chrono::milliseconds stuck_after = default_stuck_after;
  std::function<void(const std::string&)> show_progress = [](const std::string&) {};
  std::vector<finding> client_findings = {};  ///< about the caller's own credentials; they join the result
};

struct examination_result {
  std::vector<node_report> reports;
  std::vector<finding> findings;

  [[nodiscard]] bool is_healthy() const;
  [[nodiscard]] nlohmann::json to_json() const;
};

/// Blocks, for several seconds if a node hangs or a reconfiguration is in progress.
[[nodiscard]] examination_result examine_cluster(const common& settings, const examination_options& options);

/// Returns the keyspaces of the most current report.
[[nodiscard]] const std::vector<keyspace_info>& keyspaces_in(const std::vector<node_report>& reports);
/// Returns null if no backup is recorded.
[[nodiscard]] nlohmann::json last_backup_in(const std::vector<node_report>& reports);
[[nodiscard]] std::string last_backup_text(const nlohmann::json& backup);

}  // namespace quorate::cli
