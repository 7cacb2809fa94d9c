// SPDX-License-Identifier: BSD-3-Clause
// The subcommands of `quorate backup`, and the functions that they share.
#pragma once

#include "runtime/backup/retention.hpp"
#include "runtime/cli/command.hpp"

namespace quorate::cli {

/// Each returns the exit code, or throws.
[[nodiscard]] int run_backup_create(const invocation& args);
[[nodiscard]] int run_backup_list(const invocation& args);
[[nodiscard]] int run_backup_verify(const invocation& args);
[[nodiscard]] int run_backup_prune(const invocation& args);
[[nodiscard]] int run_backup_restore(const invocation& args);
[[nodiscard]] int run_backup_adopt(const invocation& args);
[[nodiscard]] int run_backup_key(const invocation& args);

/// Reads --key-file; unset without that option.
[[nodiscard]] std::optional<backups::backup_key> chosen_backup_key(const invocation& args);
/// Opens the target. Throws if its directory is missing, since a mistyped or unmounted one must not look empty.
[[nodiscard]] std::unique_ptr<backups::target> existing_backup_target(const invocation& args);
/// Throws if the target is a single backup.
void require_place_for_many(const backups::target& place);

[[nodiscard]] nlohmann::json backup_summary(const backups::catalog_entry& entry);
/// \pre the entry has contents
[[nodiscard]] std::string gaps_text(const backups::catalog_entry& entry);
void note_damaged_backups(const std::vector<backups::catalog_entry>& entries);
/// No rule removes the backups of other lineages, so they would take up room unnoticed.
void note_other_lineages(std::vector<backups::catalog_entry> entries,
                         const std::vector<backups::catalog_entry>& expired, const backups::retention& rule);
/// \pre the outcome has errors
[[nodiscard]] std::string removal_errors_text(const backups::removal& outcome);

}  // namespace quorate::cli
