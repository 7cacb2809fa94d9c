// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/storage/rocks_other.hpp"

#include "actors/ensure.hpp"

#include <system_error>
#include <utility>

namespace quorate {

rocks_other::rocks_other(std::shared_ptr<rocks_database> database, char generation,
                         std::shared_ptr<std::mutex> order, std::filesystem::path files, std::uint64_t floor)
    : database_(std::move(database)), generation_(generation), order_(std::move(order)),
      folder_(std::move(files)), reader_(*database_, generation, nullptr), writer_(*database_),
      file_bytes_max_(2 * database_->db().GetOptions(database_->family(0)).target_file_size_base),
      floor_(floor) {}

rocks_other::~rocks_other() {
  file_.reset();
  std::error_code ignored;
  std::filesystem::remove_all(folder_, ignored);
}

status rocks_other::write(const store_batch& changes, log_index) {
  if (auto failed = settle())
    return failed;
  rocksdb::WriteBatch out;
  if (auto failed = writer_.put(generation_, changes, out))
    return failed;
  rocksdb::WriteOptions options;
  options.disableWAL = true;
  const std::lock_guard guard{*order_};
  const auto s = database_->db().Write(options, &out);
  return s.ok() ? std::nullopt : status{database_->describe(s)};
}

status rocks_other::add(const store_batch::op& op) {
  auto key = full_key(generation_, op.key);
  if (file_ && (file_->FileSize() >= file_bytes_max_ || key <= last_key_))
    if (auto failed = settle())
      return failed;
  if (!file_) {
    // The writer compresses as the family's last level does.
    auto options = database_->db().GetOptions(database_->family(0));
    options.table_properties_collector_factories.clear();
    // A little at a time, so that no sync of the journal waits behind a whole file.
    rocksdb::EnvOptions writing;
    writing.bytes_per_sync = 1u << 20;
    writing.strict_bytes_per_sync = true;
    file_ = std::make_unique<rocksdb::SstFileWriter>(writing, options, database_->family(0),
                                                     /*invalidate_page_cache=*/false);
    ++files_;
    if (const auto s = file_->Open(file_path().string()); !s.ok())
      return give_up_file(s);
  }
  const auto s = op.what == store_batch::op::kind::put ? file_->Put(key, op.value) : file_->Delete(key);
  last_key_ = std::move(key);
  return s.ok() ? std::nullopt : status{give_up_file(s)};
}

failure rocks_other::give_up_file(const rocksdb::Status& why) {
  file_.reset();
  std::error_code ignored;
  std::filesystem::remove(file_path(), ignored);
  auto failed = database_->describe(why);
  if (why.IsNoSpace())
    failed.code = errc::disk_full;
  return failed;
}

status rocks_other::check_space(std::size_t bytes) {
  constexpr std::size_t unchecked_bytes_max = 1u << 20;
  unchecked_bytes_ += bytes;
  if (floor_ == 0 || unchecked_bytes_ < unchecked_bytes_max)
    return std::nullopt;
  std::error_code error;
  const auto free = std::filesystem::space(folder_, error).available;
  if (error || free >= floor_ + std::exchange(unchecked_bytes_, 0))
    return std::nullopt;
  if (auto failed = settle())
    return failed;
  return failure{errc::disk_full,
                 "only " + std::to_string(free >> 20) + " MiB are free in " + folder_.string()};
}

status rocks_other::fill(const store_batch& changes) {
  for (const auto& op : changes.ops()) {
    ENSURE(op.what != store_batch::op::kind::erase_range, "a range is erased from what only ascends");
    if (auto failed = check_space(op.key.size() + op.value.size()))
      return failed;
    if (auto failed = add(op))
      return failed;
  }
  return std::nullopt;
}

status rocks_other::settle() {
  if (!file_)
    return std::nullopt;
  if (const auto s = file_->Finish(); !s.ok())
    return give_up_file(s);
  file_.reset();
  rocksdb::IngestExternalFileOptions options;
  options.move_files = true;
  options.write_global_seqno = false;
  // No view that is held has these keys; with numbers of their own the files would all be rewritten soon.
  options.snapshot_consistency = false;
  const std::lock_guard guard{*order_};
  const auto s = database_->db().IngestExternalFile(database_->family(0), {file_path().string()}, options);
  return s.ok() ? std::nullopt : status{give_up_file(s)};
}

}  // namespace quorate
