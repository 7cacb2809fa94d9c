// SPDX-License-Identifier: BSD-3-Clause
// What etcd mode does to a used data directory before the node starts.
// Internal header: it may change in any release.
#pragma once

#include "actors/journal.hpp"
#include "etcd/mode/bootstrap.hpp"

namespace quorate {

/// The key of etcd_mode::Bootstrap among the bootstrap rows.
inline constexpr std::string_view etcd_plan_key = "i";

/// Reads the saved plan. Fails if the node has begun to bootstrap outside etcd mode, or with other data than etcd's
/// database now has.
[[nodiscard]] status load_etcd_plan(const journal& saved, const etcd_mode::settings& resolved,
                                    etcd_mode::Bootstrap& plan);

/// Migrates a directory of 0.3.0, and may add to the warnings. New files get the directory's owner from here on.
[[nodiscard]] status upgrade_etcd_directory(etcd_mode::settings& resolved);

/// Carries out --force-new-cluster if it is given. \pre the directory has an identity
[[nodiscard]] status force_new_cluster(const etcd_mode::settings& resolved,
                                       std::vector<std::string>& warnings);

}  // namespace quorate
