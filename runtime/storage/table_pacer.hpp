// SPDX-License-Identifier: BSD-3-Clause
// Flushes and compactions in slices, so that commands get the processor and the disk in between.
#pragma once

#include "actors/ids.hpp"

#include <rocksdb/db.h>
#include <rocksdb/table_properties.h>

#include <algorithm>
#include <atomic>
#include <mutex>

namespace quorate {

/// Lets the threads that write a database's tables pause after each slice of work. Unpaced, one keeps its core for tens of
/// milliseconds. A low priority would starve it on a busy machine, until writes stall.
/// Invariant: no pause brings a thread below a fifth of a core, and there is none while a backlog builds up.
class table_pacer final : public rocksdb::TablePropertiesCollectorFactory {
public:
  static constexpr duration slice = std::chrono::microseconds{200};

  /// For a thread that has used so much processor time within `passed`.
  [[nodiscard]] static constexpr duration pause_after(duration worked, duration passed) {
    return std::clamp(5 * worked - passed, duration{0}, 10 * slice);
  }

  /// Whose backlog counts, until the next call. Null: nothing is paced, since somebody waits for it. From any thread.
  void watch(rocksdb::DB* database);
  /// From any thread.
  [[nodiscard]] bool may_pause() const;
  /// Sets the number of files at which level 0 is compacted.
  void expect_level_0_files(int files) { level_0_trigger_ = static_cast<std::uint64_t>(files); }

  rocksdb::TablePropertiesCollector* CreateTablePropertiesCollector(Context context) override;
  [[nodiscard]] const char* Name() const override { return "table_pacer"; }

private:
  mutable std::mutex mutex_;
  rocksdb::DB* database_ = nullptr;
  std::atomic<std::uint64_t> level_0_trigger_ = 4;
};

}  // namespace quorate
