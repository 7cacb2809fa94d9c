// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/storage/rocks_database.hpp"

#include "runtime/base/files/process_limits.hpp"
#include "runtime/storage/checked_iterator.hpp"
#include "runtime/storage/rocks_environment.hpp"
#include "runtime/storage/rocks_log.hpp"
#include "runtime/storage/table_format.hpp"

#include <rocksdb/listener.h>
#include <rocksdb/utilities/checkpoint.h>

#include <cerrno>

namespace quorate {

namespace {

/// Reports damage that a flush or a compaction finds. Otherwise only the next write would.
class background_damage_listener final : public rocksdb::EventListener {
public:
  background_damage_listener(std::string what, damage_listener on_damage)
      : what_(std::move(what)), on_damage_(std::move(on_damage)) {}

  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* s) override {
    // A compaction also reads. Verification shows whether its I/O error came from an input file.
    if ((s->IsCorruption() || (reason == rocksdb::BackgroundErrorReason::kCompaction && s->IsIOError())) &&
        rocks_database::is_damage(*s))
      on_damage_(what_ + ": " + s->ToString());
  }

private:
  std::string what_;
  damage_listener on_damage_;
};

}  // namespace

rocksdb::DBOptions rocks_database::small_options() {
  rocksdb::DBOptions options;
  fix_disk_format(options);
  options.env = rocks_environment();
  // A quarter of them flush, at least one, and the others compact.
  options.max_background_jobs = static_cast<int>(std::clamp(own_limits().cpus / 2, 2U, 8U));
  options.max_open_files = 128;
  // Each shard of the table cache has its own part of that limit.
  options.table_cache_numshardbits = 0;
  // Otherwise the last reader of a file or memtable deletes it, which may be the event loop.
  options.avoid_unnecessary_blocking_io = true;
  options.max_file_opening_threads = 1;
  options.info_log = std::make_shared<rocks_log>();
  if constexpr (ROCKSDB_MAJOR < 9)
    options.statistics = make_failed_read_counter();
  options.stats_dump_period_sec = 0;
  options.stats_persist_period_sec = 0;
  // One thread writes.
  options.allow_concurrent_memtable_write = false;
  options.enable_write_thread_adaptive_yield = false;
  // Spread the disk's work, so that no fsync waits behind a whole file.
  options.bytes_per_sync = 256 * 1024;
  options.strict_bytes_per_sync = true;
  // A larger buffer is fresh memory for each file, and does not fit the CPU's cache.
  options.writable_file_max_buffer_size = 128 * 1024;
  return options;
}

failure rocks_database::describe(const std::string& what, const rocksdb::Status& s) {
  const auto text = s.ToString();
  if (is_unsupported_format(s))
    return unsupported_format(what + ": " + text);
  auto code = errc::io_failed;
  if (s.IsCorruption())
    code = errc::corrupt;
  else if (s.IsIOError() &&
           (text.find("lock file") != std::string::npos || text.find("lock ") != std::string::npos))
    code = errc::in_use;
  return {code, what + ": " + text};
}

failure rocks_database::describe(const rocksdb::Status& s) const {
  auto failed = describe(what_, s);
  if (failed.code == errc::corrupt && on_damage_)
    on_damage_(failed.message);
  return failed;
}

failure rocks_database::describe_read(const rocksdb::Status& s) const {
  auto failed = describe(what_, s);
  if (!is_damage(s))
    return failed;
  if (on_damage_)
    on_damage_(failed.message);
  return {errc::corrupt, std::move(failed.message)};
}

bool rocks_database::is_damage(const rocksdb::Status& s) {
  if (is_unsupported_format(s))
    return false;
  if (!s.IsIOError())
    return s.IsCorruption() || s.IsNotFound() || s.IsNotSupported() || s.IsInvalidArgument();
  // RocksDB keeps only the text of errno.
  const auto is = [&](int error) {
    return s.ToString().find(std::generic_category().message(error)) != std::string::npos;
  };
  return is(ENOENT) || is(EIO);
}

std::uint64_t rocks_database::property(const std::string& name) const {
  std::uint64_t value = 0;
  db_->GetIntProperty(family(0), name, &value);
  return value;
}

std::uint64_t rocks_database::disk_bytes() const {
  using names = rocksdb::DB::Properties;
  return property(names::kTotalSstFilesSize) + property(names::kTotalBlobFileSize);
}

rocksdb::ColumnFamilyMetaData rocks_database::files() const {
  rocksdb::ColumnFamilyMetaData out;
  db_->GetColumnFamilyMetaData(family(0), &out);
  return out;
}

rocksdb::Status rocks_database::create_checkpoint(const std::filesystem::path& folder) const {
  rocksdb::Checkpoint* made = nullptr;
  const auto s = rocksdb::Checkpoint::Create(db_.get(), &made);
  const std::unique_ptr<rocksdb::Checkpoint> copy{made};
  return s.ok() ? copy->CreateCheckpoint(folder.string()) : s;
}

rocks_database::opened rocks_database::open(const std::string& what, const std::filesystem::path& directory,
                                            database presence, rocksdb::DBOptions options,
                                            const std::vector<rocksdb::ColumnFamilyDescriptor>& families,
                                            damage_listener on_damage) {
  const auto name = what + " in " + directory.string();
  std::error_code error;
  // CURRENT names the newest manifest: without it RocksDB would take whatever is there for nothing.
  if (presence != database::may_be_new && !std::filesystem::exists(directory / "CURRENT", error))
    return error ? failure{errc::io_failed, name + " cannot be accessed: " + error.message()}
                 : failure{errc::corrupt, name + " is missing"};
  if (on_damage)
    options.listeners.push_back(std::make_shared<background_damage_listener>(name, on_damage));
  options.create_if_missing = presence == database::may_be_new;
  options.create_missing_column_families = true;
  opened_database db = nullptr;
  std::shared_ptr<rocks_database> result{new rocks_database};
  result->what_ = name;
  const auto s =
      presence == database::read_only
          ? rocksdb::DB::OpenForReadOnly(options, directory.string(), families, &result->families_, &db)
          : rocksdb::DB::Open(options, directory.string(), families, &result->families_, &db);
  result->db_ = std::unique_ptr<rocksdb::DB>{std::exchange(db, nullptr)};
  if (!s.ok())
    return presence == database::read_only ? result->describe_read(s) : describe(name, s);
  result->on_damage_ = std::move(on_damage);
  return result;
}

rocks_database::~rocks_database() {
  if (!db_)
    return;
  for (auto* family : families_)
    db_->DestroyColumnFamilyHandle(family).PermitUncheckedError();
  db_->Close().PermitUncheckedError();
}

}  // namespace quorate
