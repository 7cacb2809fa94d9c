// SPDX-License-Identifier: BSD-3-Clause
// Non-blocking TCP connect with a timeout.
#pragma once

#include "actors/errors.hpp"

#include <atomic>
#include <chrono>
#include <cstdint>
#include <string>
#include <variant>

namespace quorate {

/// A TCP connection to this host that came about, non-blocking and the caller's to close; -1 where none did. A name
/// is looked up, for a second at most; each of its first addresses gets `timeout`.
[[nodiscard]] int connect_to(const std::string& host, std::uint16_t port, std::chrono::milliseconds timeout);

/// The same, but returns the reason if it fails, and gives up soon after `cancelled` becomes true.
[[nodiscard]] std::variant<int, failure> try_connect(const std::string& host, std::uint16_t port,
                                                     std::chrono::milliseconds timeout,
                                                     const std::atomic<bool>& cancelled);

}  // namespace quorate
