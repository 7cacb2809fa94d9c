// SPDX-License-Identifier: BSD-3-Clause
// How much of a disk is to stay free, and how near that is.
#pragma once

#include "runtime/messages/local_messages.hpp"

namespace quorate {

/// The bytes of a file system of this size that writes leave free. `wanted`: of the spec; 0: 1 GiB, or 2 % where that is
/// more, but of a small file system not more than an eighth.
[[nodiscard]] std::uint64_t disk_reserve_for(std::uint64_t total, std::uint64_t wanted);

/// The bytes that writes leave free in addition to the reserve, so that a state of this size can always be deleted. A batch
/// of deletes copies up to 64 MiB into the history, and that copy is written twice before the original is freed. Whole MiB.
[[nodiscard]] std::uint64_t delete_headroom(std::uint64_t state_bytes);

/// Turns free bytes into a level. A level that was reached is left only when a quarter more than its bound is free, so
/// that a disk at a bound does not flip.
class disk_gauge {
public:
  /// `headroom` is kept from growing commands only.
  disk_level measure(std::uint64_t free, std::uint64_t reserve, std::uint64_t headroom = 0);

private:
  disk_level level_ = disk_level::roomy;
};

}  // namespace quorate
