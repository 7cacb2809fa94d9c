// SPDX-License-Identifier: BSD-3-Clause
// Migrates a data directory to the current format.
#pragma once

#include "runtime/storage/data_directory.hpp"
#include "runtime/storage/segment_journal.hpp"

namespace quorate::migration {

/// The oldest data directory format that `migrate` accepts.
inline constexpr std::uint32_t oldest_format = 1;

/// Migrates `directory`, or completes an interrupted migration. Does nothing to a current directory.
///
///  1. Copy the live rows of the journal into a new journal in `journal/migration.staged`.
///  2. Add the first epoch's record to the state. Format 1 ignores this row; all other rows stay as they are.
///  3. Commit: replace `identity` with one that names the new format.
///  4. Delete the old journal, then rename the staged one to `journal/migration.ready`.
///  5. Move its files into `journal`, which is never renamed because it may be a mount point or a link.
///
/// Durability: each step is durable before the next begins. After an interruption, the next call starts over
/// if step 3 was not reached, and resumes otherwise.
/// Errors: corrupt, in_use, io_failed. \pre neither the journal nor the state is open
[[nodiscard]] status migrate(data_directory& directory, const segment_journal::tuning& sizes);

/// Whether a migration was interrupted after its commit. The journal cannot be opened until `migrate` has run.
[[nodiscard]] bool is_interrupted(const data_directory& directory);

}  // namespace quorate::migration
