// SPDX-License-Identifier: BSD-3-Clause
// What the one who has started this process wants to know.
#pragma once

#include <chrono>
#include <string_view>

namespace quorate {

/// Tells systemd, or whoever else has given a NOTIFY_SOCKET, such as "READY=1". Where there is none nothing happens.
/// Source: sd_notify(3).
void tell_supervisor(std::string_view state);

/// Whether SIGTERM or SIGINT is pending. It stays so. \pre these signals are blocked
[[nodiscard]] bool is_stop_pending();

/// Sleeps for `time`. Returns false at once on SIGTERM or SIGINT. \pre these signals are blocked
[[nodiscard]] bool sleep_unless_stopped(std::chrono::nanoseconds time);

}  // namespace quorate
