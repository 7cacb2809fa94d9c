// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/storage/table_scrub.hpp"

#include <rocksdb/file_system.h>
#include <rocksdb/sst_file_reader.h>
#include <rocksdb/table.h>

#include <algorithm>
#include <condition_variable>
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
  table.no_block_cache = true;
  rocksdb::Options options;
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  options.env = &environment;
  options.use_direct_reads = direct;
  rocksdb::SstFileReader reader{options};
  const auto s = reader.Open(path);
  return s.ok() ? reader.VerifyChecksum() : s;
}

std::vector<std::string> table_paths(const rocks_database& database) {
  std::vector<rocksdb::LiveFileMetaData> files;
  database.db().GetLiveFilesMetaData(&files);
  std::vector<std::string> paths;
  paths.reserve(files.size());
  for (const auto& file : files)
    paths.push_back(file.directory + "/" + file.relative_filename);
  return paths;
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
  for (const auto& path : table_paths(database)) {
    auto s = verify_table(path, *environment, true);
    // Not every file system supports direct reads.
    if (!s.ok() && !rocks_database::is_damage(s))
      s = verify_table(path, *environment, false);
    if (cancelled)
      break;
    // A compaction may have deleted the file in the meantime.
    if (!s.ok() && std::ranges::count(table_paths(database), path) > 0)
      return database.describe_read(s);
  }
  return std::nullopt;
}

table_scrub::table_scrub(const rocks_database& database, const scrub_pace& pace,
                         const std::shared_ptr<job_thread>& thread)
    : job_(thread, pace.pause * static_cast<duration::rep>(thread->jobs() + 1),
           [&database, pace, &shared = *thread](const std::stop_token& stop) {
             const auto took = scrub_once(stop, database, pace);
             return (pace.pause + 4 * took) * static_cast<duration::rep>(shared.jobs());
           }) {}

}  // namespace quorate
