// SPDX-License-Identifier: BSD-3-Clause
// How a rocks_store sends its files, and takes those of another one.
#include "actors/ensure.hpp"
#include "actors/fatal_storage_error.hpp"
#include "runtime/storage/checkpoint_sink.hpp"
#include "runtime/storage/checkpoint_source.hpp"
#include "runtime/storage/rocks_store.hpp"
#include "runtime/storage/space_reclaimer.hpp"

namespace quorate {

std::shared_ptr<file_source> rocks_store::offer_files() {
  // The checkpoint keeps files that compactions replace meanwhile, in the worst case all of them.
  const auto disk = space();
  if (!own_sizes_ || is_blank_ || other_begun_ || disk.state < own_sizes_->sent_files_bytes_min ||
      disk.free < disk_bytes() + 2 * disk.reserve + disk.headroom)
    return nullptr;
  return make_checkpoint_source({database_, outgoing() / std::to_string(++others_), pins_,
                                 [pacer = pacer_] { pacer->watch(nullptr); }});
}

std::shared_ptr<file_sink> rocks_store::expect_files(std::uint64_t floor) {
  return own_sizes_ && is_blank_ ? make_checkpoint_sink(arriving(), floor) : nullptr;
}

bool rocks_store::take_files() {
  // Even a blank database has a table, with tombstones, and its name may be among the new ones.
  const auto drop_own_files = [this] {
    rocksdb::CompactRangeOptions options;
    options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForce;
    return database_->db().CompactRange(options, nullptr, nullptr).ok() && database_->files().file_count == 0;
  };
  if (!own_sizes_ || !is_blank_ || failed_ || database_.use_count() > 1 || !drop_own_files()) {
    own_sizes_.reset();  // the next attempt copies rows
    std::error_code ignored;
    std::filesystem::remove_all(arriving(), ignored);
    return false;
  }
  {
    const std::scoped_lock guard{reopening_, switching_};
    pacer_->watch(nullptr);
    scrub_.reset();
    reclaimer_.reset();
    writer_.reset();
    database_.reset();
    empty_->clear();
    other_begun_ = false;
    flush_asked_ = 0;
    failed_ = install_checkpoint(arriving(), directory_);
    if (!failed_)
      failed_ = open_database(database::must_exist, *own_sizes_);
  }
  if (failed_)
    fatal_storage_error("the copied state cannot be installed: " + failed_->message);
  ENSURE(!is_blank_, "the copied files hold no state");
  return true;
}

void rocks_store::end_blank() {
  if (std::error_code ignored; is_blank_ && !failed_ && is_blank_.exchange(false))
    std::filesystem::remove_all(arriving(), ignored);
}

}  // namespace quorate
