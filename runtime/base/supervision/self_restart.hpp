// SPDX-License-Identifier: BSD-3-Clause
// Restarts the process without a supervisor.
#pragma once

namespace quorate {

/// Records what `restart_process` needs. Call it on the main thread, before stderr is redirected.
void prepare_self_restart();

/// How often this process ID has called `restart_process`.
[[nodiscard]] unsigned self_restarts();

/// Executes the same program with the same arguments under the same process ID. To the data directory and to peers this is
/// a crash. May be called from any thread, but by one at a time. Returns only if it fails, and the caller must then
/// end the process.
void restart_process();

}  // namespace quorate
