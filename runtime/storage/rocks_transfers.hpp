// SPDX-License-Identifier: BSD-3-Clause
// The snapshots and file copies that enter or leave a rocks_store.
#pragma once

#include "actors/store.hpp"
#include "runtime/storage/checkpoint_sink.hpp"
#include "runtime/storage/rocks_database.hpp"
#include "runtime/storage/table_pacer.hpp"

#include <atomic>
#include <mutex>

namespace quorate {

/// Tracks a store's unfinished transfers and owns their folders. A state arrives as rows, which are staged in the unused
/// generation, or as a checkpoint's files. The store decides when a transfer may begin, and switches to its result.
/// Only `count_pin_change` and `received_file_bytes` may be called from any thread.
/// Invariant: no two row transfers or sent checkpoints share a folder, because an obsolete one may still be in use.
/// Durability: received files survive a restart, and so do staged rows if `keeps_staged` is positive.
class rocks_transfers {
public:
  /// `directory` is the database's. `shares_parent` is true if other stores have the same parent directory.
  rocks_transfers(std::filesystem::path directory, std::shared_ptr<table_pacer> pacer, duration keeps_staged,
                  bool shares_parent)
      : directory_(std::move(directory)),
        copy_prefix_(shares_parent ? directory_.filename().string() + "." : ""), pacer_(std::move(pacer)),
        keeps_staged_(keeps_staged) {}

  /// Deletes the temporary files of an earlier process.
  void remove_leftovers() const;

  /// Continues staging if an interrupted transfer has left rows in `generation` and they are to be kept.
  [[nodiscard]] status find_staged_rows(const rocks_database& database, char generation);
  /// Returns a writer for `generation`; see rocks_other for the arguments. Errors: disk_full, io_failed.
  [[nodiscard]] store::begun stage_rows(const std::shared_ptr<rocks_database>& database, char generation,
                                        const std::shared_ptr<std::mutex>& order, std::uint64_t floor);
  void end_staging() { is_staging_ = false; }
  [[nodiscard]] bool is_staging() const { return is_staging_; }
  /// Whether staged rows exist that no transfer has used for `keeps_staged`, counted from when that was first noticed.
  [[nodiscard]] bool is_abandoned() const;

  /// Call whenever the store pins or releases a view; see checkpoint_setup.
  void count_pin_change() { ++*pins_; }
  [[nodiscard]] std::shared_ptr<file_source> send_files(const std::shared_ptr<rocks_database>& database);
  /// The sink leaves `floor` bytes free.
  [[nodiscard]] std::shared_ptr<file_sink> receive_files(std::uint64_t floor) const {
    return make_checkpoint_sink(arriving(), floor);
  }
  [[nodiscard]] std::uint64_t received_file_bytes() const { return checkpoint_bytes(arriving()); }
  /// \pre the database is closed and has no table or blob files
  [[nodiscard]] status install_received_files() const { return install_checkpoint(arriving(), directory_); }
  void discard_received_files() const;

  /// Creates a checkpoint beside the database's directory. Errors: io_failed.
  [[nodiscard]] status keep_copy(rocks_database& database, const std::string& name) const;

private:
  // The folders for staged rows, received files and sent files.
  [[nodiscard]] std::filesystem::path incoming() const { return directory_ / "incoming"; }
  [[nodiscard]] std::filesystem::path arriving() const { return directory_ / "arriving"; }
  [[nodiscard]] std::filesystem::path outgoing() const { return directory_ / "outgoing"; }

  std::filesystem::path directory_;
  std::string copy_prefix_;  ///< keeps the copies of stores with the same parent directory apart
  std::shared_ptr<table_pacer> pacer_;
  std::uint64_t folders_ = 0;  ///< the number of the last transfer's folder
  duration keeps_staged_;
  bool is_staging_ = false;
  std::weak_ptr<other_state> staged_;
  mutable std::optional<std::chrono::steady_clock::time_point> unused_since_;
  std::shared_ptr<std::atomic<std::uint64_t>> pins_ = std::make_shared<std::atomic<std::uint64_t>>(0);
};

}  // namespace quorate
