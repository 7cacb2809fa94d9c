// SPDX-License-Identifier: BSD-3-Clause
// Starts the process's own program again, without a supervisor.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <expected>
#include <string>

namespace quorate {

/// After this many restarts in a row that each came within `crash_restart_window` of the last, a crash ends the process.
inline constexpr unsigned quick_crash_restarts_max = 20;
inline constexpr std::chrono::seconds crash_restart_window{60};

/// Records what the functions below need. Call it on the main thread, before stderr is redirected.
void prepare_self_restart();

/// How often this process ID has called `restart_process` since its last `restart_after_crash`.
[[nodiscard]] unsigned self_restarts();
/// How often it has called `restart_after_crash`.
[[nodiscard]] unsigned crash_restarts();

/// Executes the same program with the same arguments under the same process ID. To the data directory and to peers this is
/// a crash. May be called from any thread, but by one at a time. Returns only if it fails, and the caller must then
/// end the process.
void restart_process();

/// The same for `on_handler_crash`, and async-signal-safe. Unless `signal` is 0, a child first ends by it, which leaves a core file
/// where the system keeps them.
void restart_after_crash(int signal) noexcept;

/// Starts the same program with the same arguments in a child, which also has this "NAME=VALUE" in its environment. It gets only
/// `descriptor`, as `number`, and no terminal. Returns the child's ID, or an errno.
[[nodiscard]] std::expected<pid_t, int> spawn_own_program(const std::string& variable, int descriptor,
                                                          int number);

}  // namespace quorate
