// SPDX-License-Identifier: BSD-3-Clause
// What can be done with a node's data while no node runs on them.
#pragma once

#include "actors/errors.hpp"

#include <string>

namespace quorate {

/// Prints what the data directory holds: whose it is, the cluster's epoch, and up to where its log goes.
/// Only reads, also where the directory has an older format.
/// Errors: in_use (a node runs on it), bad_config (it is none), corrupt, io_failed.
[[nodiscard]] status show_data(const std::string& data_dir);

/// Has the cluster go on with this disk alone, after it has asked for the cluster's name on stdin. What this disk has applied
/// stays; what others have acknowledged beyond it is lost. Nobody can promise that the others are dead: if they are not,
/// there are two clusters, whose messages do not count with one another.
/// Errors: as above, and bad_config where the answer is another one.
[[nodiscard]] status force_new_epoch(const std::string& data_dir);

}  // namespace quorate
