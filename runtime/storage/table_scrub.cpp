// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/storage/table_scrub.hpp"

#include "runtime/storage/blob_files.hpp"

#include <rocksdb/cache.h>
#include <rocksdb/file_system.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/sst_file_reader.h>
#include <rocksdb/table.h>

#include <algorithm>
#include <condition_variable>
#include <map>
#include <mutex>

namespace quorate {

namespace {

class throttled_file final : public rocksdb::FSRandomAccessFileOwnerWrapper {
public:
  throttled_file(std::unique_ptr<rocksdb::FSRandomAccessFile> file, const read_throttle& throttle)
      : FSRandomAccessFileOwnerWrapper(std::move(file)), throttle_(throttle) {}

  rocksdb::IOStatus Read(std::uint64_t offset, std::size_t bytes, const rocksdb::IOOptions& options,
                         rocksdb::Slice* result, char* scratch,
                         rocksdb::IODebugContext* debug) const override {
    if (!throttle_(bytes))
      return rocksdb::IOStatus::IOError("cancelled");
    return target()->Read(offset, bytes, options, result, scratch, debug);
  }

private:
  const read_throttle& throttle_;
};

class throttled_file_system final : public rocksdb::FileSystemWrapper {
public:
  explicit throttled_file_system(read_throttle throttle)
      : FileSystemWrapper(rocksdb::FileSystem::Default()), throttle_(std::move(throttle)) {}

  [[nodiscard]] const char* Name() const override { return "throttled_file_system"; }
  rocksdb::IOStatus NewRandomAccessFile(const std::string& path, const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* result,
                                        rocksdb::IODebugContext* debug) override {
    auto s = target()->NewRandomAccessFile(path, options, result, debug);
    if (s.ok())
      *result = std::make_unique<throttled_file>(std::move(*result), throttle_);
    return s;
  }

private:
  read_throttle throttle_;
};

rocksdb::Status verify_table(const std::string& path, rocksdb::Env& environment, bool direct) {
  rocksdb::BlockBasedTableOptions table;
  // VerifyChecksum skips the partitions of the filter. With these options, opening the table reads them.
  table.block_cache = rocksdb::NewLRUCache(0, 0);
  table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
  rocksdb::Options options;
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  options.env = &environment;
  options.use_direct_reads = direct;
  rocksdb::SstFileReader reader{options};
  const auto s = reader.Open(path);
  return s.ok() ? reader.VerifyChecksum() : s;
}

/// The sizes of the table and blob files, by path.
std::map<std::string, std::uint64_t> live_files(const rocks_database& database) {
  const auto files = database.files();
  std::map<std::string, std::uint64_t> sizes;
  for (const auto& level : files.levels)
    for (const auto& table : level.files)
      sizes.emplace(table.directory + "/" + table.relative_filename, table.size);
  for (const auto& blob : files.blob_files)
    sizes.emplace(std::filesystem::path{blob.blob_file_path} /
                      std::filesystem::path{blob.blob_file_name}.filename(),
                  blob.blob_file_size);
  return sizes;
}

rocksdb::Status verify_file(const std::string& path, std::uint64_t size, rocksdb::Env& environment,
                            bool direct) {
  return path.ends_with(".blob") ? verify_blob_file(*environment.GetFileSystem(), path, size, direct)
                                 : verify_table(path, environment, direct);
}

/// Returns false if the thread was asked to stop.
bool sleep_unless_stopped(const std::stop_token& stop, duration time) {
  std::mutex mutex;
  std::unique_lock lock{mutex};
  std::condition_variable_any{}.wait_for(lock, stop, time, [] { return false; });
  return !stop.stop_requested();
}

/// Returns how long it took.
duration scrub_once(const std::stop_token& stop, const rocks_database& database, const scrub_pace& pace) {
  const auto began = std::chrono::steady_clock::now();
  // Other failures, such as a lack of descriptors, say nothing about the data. The next pass tries again.
  static_cast<void>(verify_tables(database, [&](std::size_t bytes) {
    return sleep_unless_stopped(stop, duration{bytes * std::nano::den / pace.bytes_per_second});
  }));
  return std::chrono::steady_clock::now() - began;
}

}  // namespace

status verify_tables(const rocks_database& database, const read_throttle& throttle) {
  auto cancelled = false;
  const auto environment =
      rocksdb::NewCompositeEnv(std::make_shared<throttled_file_system>([&](std::size_t bytes) {
        cancelled = cancelled || !throttle(bytes);
        return !cancelled;
      }));
  for (const auto& [path, size] : live_files(database)) {
    auto s = verify_file(path, size, *environment, true);
    // Not every file system supports direct reads.
    if (!s.ok() && !rocks_database::is_damage(s))
      s = verify_file(path, size, *environment, false);
    if (cancelled)
      break;
    // A compaction may have deleted the file in the meantime.
    if (!s.ok() && live_files(database).contains(path))
      return database.describe_read(s);
  }
  return std::nullopt;
}

status verify_data_file(const std::string& path, std::uint64_t size) {
  const auto s = verify_file(path, size, *rocksdb::Env::Default(), false);
  return s.ok() ? std::nullopt : status{failure{errc::corrupt, s.ToString()}};
}

table_scrub::table_scrub(const rocks_database& database, const scrub_pace& pace,
                         const std::shared_ptr<job_thread>& thread)
    : job_(thread, pace.pause * static_cast<duration::rep>(thread->jobs() + 1),
           [&database, pace, &shared = *thread](const std::stop_token& stop) {
             const auto took = scrub_once(stop, database, pace);
             return (pace.pause + 4 * took) * static_cast<duration::rep>(shared.jobs());
           }) {}

}  // namespace quorate
