// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/recovery/shard_uploads.hpp"

#include "runtime/recovery/snapshot_file.hpp"
#include "runtime/replica/executor.hpp"
#include "runtime/state/store_keys.hpp"
#include "runtime/storage/disk_gauge.hpp"

#include <fcntl.h>

namespace quorate {

namespace {

constexpr std::size_t uploads_max = 256;
constexpr auto upload_abandoned_after = std::chrono::hours{1};

/// Passes all rows of a shard's snapshot to `take`, and returns its header if the file is intact and
/// complete.
std::variant<wire::SnapshotHead, failure>
read_shard_snapshot(const std::filesystem::path& path,
                    const std::function<status(const store_batch&)>& take) {
  const auto unusable = [&](const std::string& why) {
    return failure{errc::corrupt, path.string() + ": " + why};
  };
  auto opened = snapshot_file::open(path.string());
  if (auto* failed = std::get_if<failure>(&opened))
    return std::move(*failed);
  auto& file = std::get<snapshot_file>(opened);
  const auto& head = file.head();
  if (head.keyspace().empty() || head.shard() >= head.shards())
    return unusable(
        "not the snapshot of a shard; a cluster's snapshot is restored with node_runtime --restore");
  applied_point point;
  wire::Epoch record;
  for (auto more = true; more;) {
    auto rows = file.next();
    if (auto* failed = std::get_if<failure>(&rows))
      return std::move(*failed);
    store_batch changes;
    for (auto& [key, value] : std::get<0>(rows)) {
      if (key == store_keys::applied)
        point = decode_applied_point(value).value_or(applied_point{});
      if (key == store_keys::epoch && !record.ParseFromString(value))
        return unusable("the epoch record cannot be read");
      changes.put(std::move(key), std::move(value));
    }
    more = !changes.empty();
    if (auto failed = more ? take(changes) : std::nullopt)
      return std::move(*failed);
  }
  if (point.next.value != head.next() || (head.next() > 0 && record.number() != head.epoch().number()))
    return unusable("the snapshot is incomplete");
  return head;
}

}  // namespace

std::filesystem::path shard_uploads::path_of(std::uint64_t id, bool finished) const {
  return path_ / (std::to_string(id) + (finished ? ".snapshot" : ".part"));
}

status shard_uploads::write(std::uint64_t id, std::uint64_t offset, std::string_view piece) const {
  const auto path = path_of(id, false);
  std::error_code missing;
  const auto size = std::filesystem::file_size(path, missing);
  if (const auto have = missing ? 0 : size; offset > have)
    return failure{errc::invalid_command,
                   "this node has " + std::to_string(have) +
                       " bytes of the upload; send all its pieces to one node, in order"};
  if (missing && remove_abandoned() >= uploads_max)
    return failure{errc::overloaded, "this node has " + std::to_string(uploads_max) +
                                         " uploads; those that are not used are deleted after an hour"};
  if (auto failed = files_.make_directories(path_))
    return failed;
  std::error_code error;
  const auto space = std::filesystem::space(path_, error);
  // The store that is made from the upload takes as much again.
  const auto needed = offset + 2 * piece.size() + disk_reserve_for(space.capacity, disk_reserve_);
  if (!error && space.available < needed)
    return failure{errc::disk_full, "this node's disk has no room for the snapshot and its store: " +
                                        std::to_string(space.available) + " bytes are free, and at least " +
                                        std::to_string(needed) + " are needed with the disk reserve"};
  const auto file = files_.open(path, O_WRONLY | O_CREAT);
  if (!file.is_open())
    return durable_files::cannot(path, "created");
  std::filesystem::resize_file(path, offset, error);
  if (error)
    return failure{errc::io_failed, path.string() + " cannot be truncated: " + error.message()};
  return files_.write(file, path, offset, piece);
}

bool shard_uploads::is_finished(std::uint64_t id) const {
  std::error_code error;
  return std::filesystem::exists(path_of(id, true), error);
}

std::variant<wire::SnapshotHead, failure> shard_uploads::finish(std::uint64_t id) const {
  const auto path = path_of(id, is_finished(id));
  const auto file = files_.open(path, O_RDONLY);
  if (!file.is_open())
    return failure{errc::invalid_command,
                   "this node has no upload " + std::to_string(id) + "; upload the file first"};
  auto head = read_shard_snapshot(path, [](const store_batch&) { return status{}; });
  if (const auto* failed = std::get_if<failure>(&head)) {
    remove(id);
    const auto prefix = path.string() + ": ";
    const auto& why = failed->message;
    return failure{errc::invalid_command,
                   "the upload is not usable: " + why.substr(why.starts_with(prefix) ? prefix.size() : 0)};
  }
  if (auto failed = files_.sync(file, path))
    return std::move(*failed);
  if (files_.calls().rename(path, path_of(id, true)) != 0)
    return durable_files::cannot(path, "renamed");
  if (auto failed = files_.sync_directory(path_))
    return std::move(*failed);
  return head;
}

status shard_uploads::load(std::uint64_t id, store& state) const {
  auto begun = state.begin_other();
  if (auto* failed = std::get_if<failure>(&begun))
    return std::move(*failed);
  auto& other = *std::get<0>(begun);
  auto read =
      read_shard_snapshot(path_of(id, true), [&](const store_batch& rows) { return other.fill(rows); });
  if (auto* failed = std::get_if<failure>(&read))
    return std::move(*failed);
  const auto& head = std::get<wire::SnapshotHead>(read);
  // A shard that never executed a batch has no rows.
  if (head.next() == 0) {
    store_batch rows;
    rows.put(std::string{store_keys::applied}, encode(applied_point{start_of(head), {}, {}}));
    rows.put(std::string{store_keys::epoch}, head.epoch().SerializeAsString());
    if (auto failed = other.fill(rows))
      return failed;
  }
  if (auto failed = other.settle())
    return failed;
  if (auto failed = state.take_other(start_of(head)))
    return failed;
  remove(id);
  return {};
}

void shard_uploads::remove(std::uint64_t id) const {
  std::error_code ignored;
  for (const auto finished : {false, true})
    std::filesystem::remove(path_of(id, finished), ignored);
}

std::size_t shard_uploads::remove_abandoned() const {
  const auto limit = std::filesystem::file_time_type::clock::now() - upload_abandoned_after;
  std::size_t left = 0;
  std::error_code error;
  for (std::filesystem::directory_iterator it{path_, error}, end; !error && it != end; it.increment(error)) {
    std::error_code ignored;
    if (it->last_write_time(ignored) >= limit || !std::filesystem::remove(it->path(), ignored))
      ++left;
  }
  return left;
}

}  // namespace quorate
