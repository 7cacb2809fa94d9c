// SPDX-License-Identifier: BSD-3-Clause
// Returns the space of erased rows to the file system.
#pragma once

#include "runtime/storage/blob_files.hpp"
#include "runtime/storage/disk_gauge.hpp"
#include "runtime/storage/job_thread.hpp"
#include "runtime/storage/rocks_database.hpp"

#include <atomic>
#include <condition_variable>
#include <mutex>
#include <thread>

namespace quorate {

/// Starts the compactions that RocksDB would not: it compacts when levels grow, and erasing makes nothing grow.
///
/// - A large erased range is compacted at once.
/// - While few writes arrive, the live rows are counted, and the store is compacted if a quarter of it is garbage.
/// - Blob files are rewritten after each of these, and under load once half of their bytes are garbage.
/// - Below the disk reserve, every change is compacted.
/// - Small blob files are merged, and levels that the store does not need are emptied.
///
/// Invariant: these compactions never fill the disk. One that comes close is cancelled and tried again later. Files that
/// are shared with other stores are rewritten only as `floor_of_rewrite` allows.
class space_reclaimer {
public:
  /// `database` outlives the reclaimer. `reserve` is the disk reserve in bytes, and `scale` the one that the database's
  /// files are sized for (see rocks_options.hpp). `thread` may be shared with other reclaimers. `measured` gets the free
  /// space in each round. `all_bytes`, if set, is the size of all stores on this disk.
  space_reclaimer(const rocks_database& database, std::filesystem::path directory, std::uint64_t reserve,
                  std::uint64_t scale, std::shared_ptr<job_thread> thread = std::make_shared<job_thread>(),
                  std::function<void(std::uint64_t free)> measured = {},
                  std::shared_ptr<const std::atomic<std::uint64_t>> all_bytes = nullptr);
  space_reclaimer(const space_reclaimer&) = delete;
  space_reclaimer& operator=(const space_reclaimer&) = delete;

  /// Reports a write to the database. From any thread.
  void wrote(const rocksdb::WriteBatch& changes);
  /// Reports that a write has erased the database's keys in [from, to). From any thread.
  void erased(std::string from, std::string to);
  /// Asks for a flush and a compaction of the whole database, whatever its size and load. From any thread.
  void compact_soon();
  /// Has all present files replaced by ones without erased rows, unless that has been asked for with this ID or a higher one.
  /// Returns what it still waits for, or an empty text. From any thread.
  [[nodiscard]] std::string_view purge(std::uint64_t id);
  /// Called by the writing thread before a write. Deletes first add to the history, so they can outrun compaction; if the
  /// write would leave too little space to compact it, this waits for a compaction, for a few seconds at most.
  void make_room_for(std::uint64_t bytes);
  /// Starts no further compaction. From any thread.
  void keep_files() { keeps_files_ = true; }
  /// Whether free space is so low that `make_room_for` may wait. From any thread.
  [[nodiscard]] bool may_delay_writes() const { return is_short_; }

private:
  using clock = std::chrono::steady_clock;
  using key_range = std::pair<std::string, std::string>;

  /// A count of the live rows, which takes many slices of time.
  struct census {
    std::uint64_t written_before = 0;
    std::int64_t slices = 0;
    std::string next_key = {};
    std::uint64_t live_bytes = 0;
  };

  /// Returns the pause before the next round.
  [[nodiscard]] duration run_round(const std::stop_token& stop);
  void look(const std::stop_token& stop, bool writer_waits);
  void compact_erased_ranges(const std::stop_token& stop);
  void compact_if_asked(const std::stop_token& stop);
  void purge_if_asked(const std::stop_token& stop);
  /// Continues the census. Returns true when it ends with much garbage.
  [[nodiscard]] bool finds_garbage();
  /// Takes one step against garbage in blob files, if there is enough to be worth it under load.
  void limit_blob_garbage(const std::stop_token& stop);
  /// Takes one step that merges small blob files or empties a level, if there is one to take.
  void reshape(const std::stop_token& stop);
  /// Each of these two returns whether it has completed a step.
  [[nodiscard]] bool merge_blob_files(const std::stop_token& stop, const blob_survey& blobs);
  [[nodiscard]] bool empty_level(const rocksdb::ColumnFamilyMetaData& files);
  /// Rewrites blob files until at most `garbage_share` of their bytes, or a negligible amount, is known garbage.
  /// Returns false if a compaction was not completed.
  bool collect_blob_garbage(const std::stop_token& stop, double garbage_share);
  /// A null `range` is the whole database. `rewrite_last_level` includes files with nothing above them. Returns whether the
  /// compaction was completed. `blob_age_cutoff`: see blob_compaction.
  bool compact(const std::stop_token& stop, const key_range* range, bool rewrite_last_level,
               double blob_age_cutoff = 0);
  /// The free space that a compaction must leave for the sake of shared files: 0 if there are none, and nothing if it must
  /// not begin. `writes_live_rows`: it is not just of an erased range.
  [[nodiscard]] std::optional<std::uint64_t> floor_for_shared_files(bool writes_live_rows = true) const;
  [[nodiscard]] std::uint64_t free_bytes() const;

  const rocks_database& database_;
  const std::filesystem::path directory_;
  const std::uint64_t reserve_;
  const std::uint64_t scale_;
  const std::function<void(std::uint64_t)> measured_;
  const std::shared_ptr<const std::atomic<std::uint64_t>> all_bytes_;

  std::atomic<std::uint64_t> written_bytes_ = 0;
  // An earlier process may have left garbage.
  std::atomic<bool> changed_ = true;       ///< since the last compaction below the reserve
  std::atomic<bool> has_erasures_ = true;  ///< since the last census began
  std::atomic<bool> is_asked_ = false;     ///< by `compact_soon`
  std::atomic<bool> is_short_ = false;
  std::atomic<std::uint64_t> purge_asked_ = 0;
  std::atomic<std::uint64_t> purge_done_ = 0;
  std::atomic<bool> is_purge_stuck_ = false;
  std::atomic<bool> keeps_files_ = false;
  std::atomic<bool> resting_ = false;  ///< in a long pause, which a write ends

  // Used by the writing thread: values of `written_bytes_`.
  std::uint64_t checked_at_bytes_ = 0;
  std::uint64_t waited_at_bytes_ = 0;

  std::mutex mutex_;  ///< guards the next three
  std::vector<key_range> ranges_;
  std::uint64_t requests_ = 0;
  std::uint64_t requests_served_ = 0;
  std::condition_variable_any wakeup_;

  // Used by the reclaimer's thread.
  disk_gauge gauge_;
  std::uint64_t seen_bytes_ = 0;
  clock::time_point next_full_compaction_;
  clock::time_point next_range_compaction_;
  clock::time_point next_asked_compaction_;
  clock::time_point next_census_;
  clock::time_point eager_until_;  ///< a while after the disk was last full
  std::optional<census> census_;
  /// What the last census found alive, in bytes on disk, and `written_bytes_` at its start.
  std::optional<std::pair<std::uint64_t, std::uint64_t>> counted_;
  clock::time_point next_blob_compaction_;
  clock::time_point next_reshape_;
  std::uint64_t purging_ = 0;  ///< the purge that waits for `purged_files_` to go
  std::vector<std::filesystem::path> purged_files_;
  std::uint64_t merge_upto_ = 0;  ///< the number of the last blob file that is being merged
  std::uint64_t blob_bytes_low_ =
      0;  ///< the least that blob files took since the last search for their garbage

  std::shared_ptr<job_thread> thread_;
  job_thread::job job_;
};

}  // namespace quorate
