// SPDX-License-Identifier: BSD-3-Clause
// What a store on a disk can tell about its size and the space around it.
// Internal header: it may change in any release.
#pragma once

#include "actors/store.hpp"

#include <cstdint>

namespace quorate {

/// All in bytes. The sizes of states are estimates.
struct disk_space {
  std::uint64_t free = 0;          ///< on the state's file system
  std::uint64_t journal_free = 0;  ///< on the journal's, which is usually the same
  std::uint64_t reserve = 0;       ///< the disk reserve
  std::uint64_t headroom = 0;      ///< the node rejects writes this far above the reserve
  std::uint64_t state = 0;         ///< the files of the current state
  std::uint64_t staged = 0;        ///< the files of the other state
};

/// Estimates, which include rows that compaction has not removed yet.
struct state_size {
  std::uint64_t disk_bytes = 0;
  std::uint64_t row_bytes = 0;  ///< keys and values, uncompressed
};

/// An optional interface of a `store`. A store without it has unlimited space, and begins every other state empty.
class disk_backed {
public:
  virtual ~disk_backed() = default;
  /// Returns null if the store does not have this interface.
  [[nodiscard]] static disk_backed* of(store& state) { return dynamic_cast<disk_backed*>(&state); }

  /// From any thread.
  [[nodiscard]] virtual disk_space space() const = 0;
  /// May read a few blocks. From any thread.
  [[nodiscard]] virtual state_size size() const = 0;
  /// Like `store::begin_other`, but the other state starts with the settled rows of an unfinished one, which may come from an
  /// earlier process. Its `fill` fails with `disk_full` instead of leaving less than `floor` bytes free.
  [[nodiscard]] virtual store::begun resume_other(std::uint64_t floor) = 0;
};

}  // namespace quorate
