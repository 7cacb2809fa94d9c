// SPDX-License-Identifier: BSD-3-Clause
// The journal on preallocated files of our own.
#pragma once

#include "actors/journal.hpp"
#include "actors/key_less.hpp"
#include "actors/time_counts.hpp"
#include "runtime/storage/segment_directory.hpp"
#include "runtime/storage/segment_index.hpp"

#include <atomic>
#include <chrono>
#include <map>
#include <mutex>
#include <set>
#include <span>
#include <unordered_map>

namespace quorate {

/// A node's journal on disk: a log of commits in files of one size, used again and again; rows and the places
/// of batches are kept in memory, batches' bytes on disk, each stored once while any row of its group refers to it.
/// Invariant: one commit is one record, so it survives whole or not at all, and only with all those before
/// it; a file is given up only when what is still wanted of it stands in a later one, durably.
/// Durability: a commit with sync, and everything before it, is on disk when it returns; everything that
/// `open` has found is when that returns. A torn tail is cut off at the start; any other damage refuses to
/// open. The files take at most about twice what is wanted of them, and a few files more, however often it is
/// opened.
class segment_journal : public journal {
public:
  using tuning = segment_directory::tuning;
  using opened = std::variant<std::unique_ptr<segment_journal>, failure>;

  /// Opens, or makes, the journal in `directory`. Writes nothing before all of it has been read and is right.
  /// Errors: corrupt, bad_config (of another format), io_failed.
  [[nodiscard]] static opened open(const std::filesystem::path& directory, database presence,
                                   const tuning& sizes);
  [[nodiscard]] static opened open(const std::filesystem::path& directory,
                                   database presence = database::may_be_new) {
    return open(directory, presence, tuning{});
  }

  /// After the first failure every commit fails: what is in memory is ahead of the disk.
  [[nodiscard]] status commit(std::vector<journal_op> ops, bool sync) override;
  status scan(std::string_view from, std::string_view to,
              const std::function<bool(journal_row&&)>& row) const override;

  /// What a person should know of what `open` has found, a sentence each.
  [[nodiscard]] const std::vector<std::string>& notes() const { return directory_.notes(); }
  /// Batches whose bytes are kept. From any thread.
  [[nodiscard]] std::size_t batches() const { return batches_count_.load(std::memory_order_relaxed); }
  /// Bytes of all files. From any thread.
  [[nodiscard]] std::uint64_t disk_bytes() const { return disk_bytes_.load(std::memory_order_relaxed); }
  /// How long commits have waited for the disk. From any thread.
  [[nodiscard]] time_counts syncs() const { return syncs_.get(); }
  /// How long the one under way has waited; 0: there is none. From any thread.
  [[nodiscard]] duration syncing_for() const;
  [[nodiscard]] std::uint64_t written_bytes() const { return written_.load(std::memory_order_relaxed); }
  /// Grows with every commit that becomes durable, and never goes back, also across restarts. From any thread.
  [[nodiscard]] std::uint64_t durable_commits() const { return synced_; }
  /// Where the next commit goes. Not while another thread commits.
  [[nodiscard]] std::pair<std::filesystem::path, std::size_t> tail() const {
    return {head_->path(), head_->end()};
  }

  // For `journal_scrub`, from any thread. They wait for a commit in progress.

  /// The files in use, the oldest first.
  [[nodiscard]] std::vector<segment_file::outline> outlines() const;
  [[nodiscard]] std::uint64_t oldest_generation() const;
  /// See segment_file::verify. A failure means nothing if the file is no longer in use afterwards.
  [[nodiscard]] status verify(const segment_file::outline& outline, segment_file::position& from,
                              std::size_t bytes) const {
    return segment_file::verify(directory_.disk(), outline, from, bytes);
  }
  /// Checks the directory and NEWEST. Errors: corrupt, and io_failed if that is unknown.
  [[nodiscard]] status check_directory();
  /// Writes NEWEST again, unless the directory itself is gone. A failure leaves the journal usable.
  [[nodiscard]] status repair_directory();
  /// Reads the live batches of one file, and returns their size.
  [[nodiscard]] std::variant<std::uint64_t, failure> check_batches(std::uint64_t generation) const;
  /// Moves the live data of the oldest file and gives that up, unless it is newer than all `damaged` generations. Returns
  /// the bytes moved. Unreadable data or a lack of space leave the journal usable; a failed write counts like that of a commit.
  [[nodiscard]] std::variant<std::uint64_t, failure> replace_oldest(const std::set<std::uint64_t>& damaged);

  // For a purge, from any thread.

  /// The group's batches to which no row in these ranges [from, to) refers.
  [[nodiscard]] std::set<batch_id>
  batches_outside(group_id group, std::span<const std::pair<std::string, std::string>> ranges) const;
  /// Makes sure that later generations get new files, and returns the current one. Erased rows are then gone from all files
  /// once `replace_oldest` has removed that. Errors: io_failed.
  [[nodiscard]] std::variant<std::uint64_t, failure> stop_reusing_files();

private:
  /// The data that has to be written again before a file is given up.
  struct live_data {
    std::vector<std::pair<std::string, segment_index::stored_row>> rows;
    std::vector<std::pair<group_batch_id, std::string>> bodies;
    std::size_t record_bytes_max = 16;
  };
  using file = segment_directory::file;
  using stored_row = segment_index::stored_row;
  using stored_batch = segment_index::stored_batch;

  explicit segment_journal(std::filesystem::path directory, const tuning& sizes)
      : sizes_(sizes), directory_(std::move(directory), sizes) {}

  [[nodiscard]] status load(database presence);
  [[nodiscard]] std::variant<segment_file::replayed, failure> replay(const file& from, std::uint64_t until);
  [[nodiscard]] bool apply(const file& from, std::size_t at, std::string_view body);
  [[nodiscard]] status check_replayed() const;
  [[nodiscard]] status go_on_behind(const segment_file::replayed& found);

  /// Appends a batch's bytes to `buffer_`, and records where they will be in the newest file.
  void encode_batch(const group_batch_id& id, std::string_view bytes, stored_batch& place);
  [[nodiscard]] status write(std::string_view body, bool sync);
  [[nodiscard]] status sync_head();
  [[nodiscard]] status make_room(std::size_t body_bytes);
  [[nodiscard]] status next_segment(std::size_t body_bytes);
  /// `early`: before the newest file is full. Then only files with little live data go, since the rest may still be erased.
  [[nodiscard]] status give_up_old(bool early = false);
  [[nodiscard]] bool crowded() const;
  [[nodiscard]] std::variant<live_data, failure> live_data_of(const segment_file& oldest) const;
  [[nodiscard]] status move_on(const segment_file& oldest, const live_data& data);
  [[nodiscard]] static std::variant<std::string, failure> body_of(const stored_batch& b,
                                                                  const group_batch_id& id);
  void count();

  const tuning sizes_;

  // Changed by the writer, under the mutex; read by readers under it.
  mutable std::mutex mutex_;
  segment_index index_;

  // The writer's. It holds this mutex throughout a commit, and takes it before the other.
  mutable std::mutex writer_mutex_;
  segment_directory directory_;
  file head_;
  std::uint64_t next_seq_ = 1;
  std::atomic<std::uint64_t> synced_ = 1;  ///< records below this are durable
  std::uint64_t oldest_ = 1;               ///< generations below this were given up
  std::string buffer_;
  std::atomic<std::size_t> batches_count_ = 0;
  std::atomic<std::uint64_t> disk_bytes_ = 0;
  status failed_;

  // For metrics.
  shared_time_counts syncs_;
  std::atomic<std::chrono::steady_clock::rep> syncing_since_ = 0;
  std::atomic<std::uint64_t> written_ = 0;
};

}  // namespace quorate
