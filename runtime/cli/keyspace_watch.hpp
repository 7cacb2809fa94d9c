// SPDX-License-Identifier: BSD-3-Clause
// `quorate watch` for all shards of a keyspace.
#pragma once

#include "runtime/cli/keys.hpp"

namespace quorate::cli {

/// Prints the cursor that has the newest revision of every shard.
void print_cursor(const common& c, const std::string& prefix);

/// Prints the changes of all shards, with a thread and a connection for each. If `cursor_file` is not empty, it resumes from that
/// file, and saves its position there every second and at its end. Returns the exit code after a signal, and throws otherwise.
[[nodiscard]] int watch_keyspace(const common& c, const watch_options& o, const std::string& cursor_file);

}  // namespace quorate::cli
