// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/storage/rocks_other.hpp"

#include "actors/ensure.hpp"

#include <system_error>

namespace quorate {

rocks_other::rocks_other(std::shared_ptr<rocks_database> database, char generation,
                         std::shared_ptr<std::mutex> order, std::filesystem::path files)
    : database_(std::move(database)), generation_(generation), order_(std::move(order)),
      folder_(std::move(files)), reader_(*database_, generation, nullptr), writer_(*database_),
      file_bytes_max_(2 * database_->db().GetOptions(database_->family(0)).target_file_size_base) {}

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

rocksdb::Status rocks_other::add(const store_batch::op& op) {
  auto key = full_key(generation_, op.key);
  if (file_ && (file_->FileSize() >= file_bytes_max_ || key <= last_key_)) {
    const auto again = key <= last_key_;
    if (const auto s = end_file(); !s.ok())
      return s;
    // The files of one run do not overlap, and go in together.
    if (again)
      if (const auto failed = settle())
        return rocksdb::Status::IOError(failed->message);
  }
  if (!file_) {
    auto options = database_->db().GetOptions(database_->family(0));
    // Its blocks are compressed when they are next rewritten; until then speed counts.
    options.compression_per_level.clear();
    options.compression = rocksdb::kNoCompression;
    options.table_properties_collector_factories.clear();
    // A little at a time, so that no sync of the journal waits behind a whole file.
    rocksdb::EnvOptions writing;
    writing.bytes_per_sync = 1u << 20;
    writing.strict_bytes_per_sync = true;
    file_ = std::make_unique<rocksdb::SstFileWriter>(writing, options, database_->family(0),
                                                     /*invalidate_page_cache=*/false);
    whole_.push_back((folder_ / (std::to_string(++files_) + ".sst")).string());
    if (const auto s = file_->Open(whole_.back()); !s.ok())
      return s;
  }
  const auto s = op.what == store_batch::op::kind::put ? file_->Put(key, op.value) : file_->Delete(key);
  last_key_ = std::move(key);
  return s;
}

status rocks_other::fill(const store_batch& changes) {
  for (const auto& op : changes.ops()) {
    ENSURE(op.what != store_batch::op::kind::erase_range, "a range is erased from what only ascends");
    if (const auto s = add(op); !s.ok())
      return database_->describe(s);
  }
  return std::nullopt;
}

rocksdb::Status rocks_other::end_file() {
  if (!file_)
    return {};
  const auto s = file_->Finish();
  file_.reset();
  return s;
}

status rocks_other::settle() {
  if (const auto s = end_file(); !s.ok())
    return database_->describe(s);
  if (whole_.empty())
    return std::nullopt;
  rocksdb::IngestExternalFileOptions options;
  options.move_files = true;
  options.write_global_seqno = false;
  // No view that is held has these keys; with numbers of their own the files would all be rewritten soon.
  options.snapshot_consistency = false;
  const std::lock_guard guard{*order_};
  const auto s = database_->db().IngestExternalFile(database_->family(0), whole_, options);
  whole_.clear();
  last_key_.clear();
  return s.ok() ? std::nullopt : status{database_->describe(s)};
}

}  // namespace quorate
