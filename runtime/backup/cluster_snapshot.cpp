// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/backup/cluster_snapshot.hpp"

#include "actors/wording.hpp"
#include "runtime/backup/backup_reader.hpp"
#include "runtime/backup/directory_target.hpp"
#include "runtime/backup/s3_response.hpp"
#include "runtime/backup/source_kind.hpp"

namespace quorate::backups {

namespace {

/// Ends a read with the failure of its sink.
struct sink_failure : std::exception {
  explicit sink_failure(failure why) : cause(std::move(why)) {}
  failure cause;
};

struct read_meter {
  void count(std::string_view piece) {
    bytes += piece.size();
    progress(std::to_string(bytes >> 20) + (total > 0 ? " of " + std::to_string(total >> 20) : "") +
             " MiB read");
  }

  std::function<void(const std::string&)> progress;
  std::uint64_t bytes = 0;
  std::uint64_t total = 0;  ///< 0 if unknown
};

void read_from_file(const snapshot_reading& reading, const byte_sink& sink, read_meter& meter) {
  const std::filesystem::path file{reading.source};
  std::error_code error;
  if (!std::filesystem::exists(file, error))
    throw std::invalid_argument{reading.source + " cannot be opened"};
  if (const auto size = std::filesystem::file_size(file, error); !error)
    meter.total = size;
  open_directory_target(file.parent_path(), reading.options)->read(file.filename(), sink);
}

void read_group_0(const backup_reader& backup, const byte_sink& sink) {
  const std::string remedy =
      "; quorate backup restore --keyspace can still put its keyspaces into a new cluster";
  try {
    backup.read(cluster_file, sink);
  } catch (const sink_failure& e) {
    if (e.cause.code != errc::corrupt)
      throw;
    throw damaged_backup{backup.location() + "/" + backup.contents().stored_path(cluster_file) +
                         " is damaged" + remedy};
  } catch (const damaged_backup& e) {
    throw damaged_backup{e.what() + remedy};
  }
}

/// Group 0 commits the cluster to this backup, so a damaged shard must be found while another backup can still be chosen.
void verify_shards(const backup_reader& backup, read_meter& meter) {
  try {
    for (const auto& path : backup.contents().snapshots())
      if (path != cluster_file)
        backup.read(path, [&](std::string_view piece) { meter.count(piece); });
  } catch (const damaged_backup& e) {
    throw damaged_backup{e.what() + ("; name " + backup.location() + " to restore what is intact in it")};
  }
}

void read_from_target(const snapshot_reading& reading, const byte_sink& sink, read_meter& meter) {
  const std::function on_retry = [&](const std::string& why) {
    reading.progress("waiting for the store: " + why);
  };
  auto options = reading.options;
  options.on_retry = &on_retry;
  require_source(reading.source, {source_kind::cluster_backups});
  const auto key = backup_key::read(reading.key_file);
  const auto place = open_target(reading.source, options);
  const backup_reader backup{*place, newest_backup(*place, key), key};
  if (const auto gaps = backup.contents().cut.gaps(); !gaps.empty())
    reading.warn(backup.location() + " is a partial backup; these shards will have no data: " + listed(gaps));
  const auto& files = backup.contents().files;
  const auto own_file = files.find(backup.contents().stored_path(cluster_file));
  meter.total =
      backup.is_named() && own_file != files.end() ? own_file->second.bytes : backup.contents().bytes();
  read_group_0(backup, sink);
  if (!backup.is_named())
    verify_shards(backup, meter);
}

}  // namespace

status read_cluster_snapshot(const snapshot_reading& reading,
                             const std::function<status(std::string_view)>& sink) {
  read_meter meter{reading.progress};
  const auto pass_on = [&](std::string_view piece) {
    meter.count(piece);
    if (auto failed = sink(piece))
      throw sink_failure{std::move(*failed)};
  };
  try {
    if (std::error_code ignored;
        is_s3_url(reading.source) || std::filesystem::is_directory(reading.source, ignored))
      read_from_target(reading, pass_on, meter);
    else
      read_from_file(reading, pass_on, meter);
    return {};
  } catch (const sink_failure& e) {
    return e.cause;
  } catch (const damaged_backup& e) {
    return failure{errc::bad_config,
                   std::string{e.what()} + "; quorate backup verify --all finds an intact backup"};
  } catch (const std::exception& e) {
    // Settings with which a read has begun are not at fault.
    const auto* of_store = dynamic_cast<const s3_error*>(&e);
    const auto may_pass = meter.bytes > 0 || (of_store != nullptr && of_store->is_transient);
    return failure{may_pass ? errc::io_failed : errc::bad_config, e.what()};
  }
}

}  // namespace quorate::backups
