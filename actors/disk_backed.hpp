// SPDX-License-Identifier: BSD-3-Clause
// What a store on a disk can tell about its size and the space around it.
#pragma once

#include "actors/store.hpp"

#include <cstdint>

namespace quorate {

class file_sink;
class file_source;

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
  /// Whether the next write may have to wait for a flush or a compaction. Does not block.
  [[nodiscard]] virtual bool may_stall() const { return false; }
  /// Makes `store::view` return this view on all threads, and so hides later writes. Null ends that.
  virtual void pin_view(const std::shared_ptr<const store_view>& /*view*/) {}

  /// The files of the present state or a later one. Costs nothing until it is used. Null if the rows should be sent.
  [[nodiscard]] virtual std::shared_ptr<file_source> offer_files() { return nullptr; }
  /// Null unless the store has never been written. The sink leaves `floor` bytes free.
  [[nodiscard]] virtual std::shared_ptr<file_sink> expect_files(std::uint64_t /*floor*/) { return nullptr; }
  /// Makes the finished sink's files the state, atomically and durably. Returns false, and changes nothing, if the store has
  /// been written meanwhile or another state is still in use. A failure of the disk is fatal.
  [[nodiscard]] virtual bool take_files() { return false; }

  /// Compacts the whole store in the background after the next write. Call it on the thread that writes.
  virtual void compact_after_next_write() {}
};

}  // namespace quorate
