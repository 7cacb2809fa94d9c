// SPDX-License-Identifier: BSD-3-Clause
// Backups under a prefix in a bucket of an S3-compatible store.
#pragma once

#include "runtime/backup/s3_settings.hpp"
#include "runtime/backup/target.hpp"

namespace quorate::backups {

/// A writer keeps one part in memory: by default 5 MiB for the first 19 GiB of a file, which has at most 634 GiB.
[[nodiscard]] std::unique_ptr<target> open_s3_target(s3_settings settings, target_options options);

}  // namespace quorate::backups
